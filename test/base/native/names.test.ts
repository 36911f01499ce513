// The table of names of the add-on and of the stand-in, each in a process whose name server is the test's.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { Names } from '../../kit/names.ts'
import { killNodes, NodeProcess } from '../../kit/node-process.ts'
import { until } from '../../kit/until.ts'

const base = mkdtempSync(join(tmpdir(), 'millrace-names-'))
const names = new Names(base)

afterAll(async () => {
  await killNodes()
  rmSync(base, { recursive: true, force: true })
})

/** The process resolves the names again and again, and prints the result for the last whenever it changes. */
function resolver(native: string, hosts: readonly string[]): NodeProcess {
  const program = `
    const { resolveName } = (await import('${new URL('../../../dist/base/native/load.js', import.meta.url)}')).loadNative()
    let last
    setInterval(() => {
      const { addresses, error } = ${JSON.stringify(hosts)}.map((host) => resolveName(host)).at(-1)
      const line = \`\${addresses} \${error === null ? 'found' : 'failed'}\`
      if (line !== last) console.log(line)
      last = line
    }, 5)`
  // In a sanitized run, the sanitizers' libraries must stay first.
  const preloaded = `${process.env.LD_PRELOAD ?? ''} ${names.environment.LD_PRELOAD}`
  const environment = { ...names.environment, LD_PRELOAD: preloaded, MILLRACE_NATIVE: native }
  const command = [process.execPath, '--input-type=module', '-e', program]
  return new NodeProcess(command, { stderrPath: join(base, `${hosts.at(-1)}.log`), environment })
}

test.each(['on', 'off'])(
  'a name resolves late, keeps its last address, and gets a new one: add-on %s',
  async (native) => {
    const host = `late-${native}`
    const child = resolver(native, [host])
    await child.waitForOutput(/^ failed$/m)
    names.set(host, '127.0.0.2')
    await child.waitForOutput(/^127.0.0.2 found$/m)
    names.set(host, null)
    await child.waitForOutput(/^127.0.0.2 failed$/m)
    names.set(host, '127.0.0.3')
    await child.waitForOutput(/^127.0.0.3 found$/m)
  },
)

test('names whose lookups hang delay no other, and each has one lookup in flight', async () => {
  const silent = ['a', 'b', 'c', 'd', 'e']
  for (const host of silent) names.set(host, 'silent')
  const child = resolver('on', [...silent, 'living'])
  await child.waitForOutput(/^ failed$/m)
  names.set('living', '127.0.0.2')
  await child.waitForOutput(/^127.0.0.2 found$/m)
  const inFlight = () => silent.map((host) => names.inFlight(host, child.pid))
  await until(() => !inFlight().includes(0))
  expect(inFlight()).toEqual([1, 1, 1, 1, 1])
})
