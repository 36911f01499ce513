import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { millraceCommand } from '../../../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../../../kit/directories.ts'
import { freePort } from '../../../kit/ports.ts'
import { millrace } from '../millrace.ts'

const root = temporaryDirectory('try')
const data = join(root, 'data')
afterAll(() => removeDirectory(root))

function tried(options: string) {
  const small = '-o millrace.shards=1 -o millrace.journal.bytes=16777216'
  const [program, ...words] = millraceCommand(`cluster try ${options} ${small}`.split(' '))
  const child = spawn(program!, words)
  onTestFinished(() => void child.kill())
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text))
  const closed = once(child, 'close').then(([code]) => `${code} ${output}`)
  /** Types the line, and resolves to the output that follows, once that matches. */
  const type = async (line: string, pattern: RegExp) => {
    const from = output.length
    child.stdin.write(`${line}\n`)
    await expect.poll(() => output.slice(from)).toMatch(pattern)
    return pattern.exec(output.slice(from))!
  }
  return { child, closed, type }
}

test('a node is killed, stopped and started by typed lines, and the data outlives the command', async () => {
  const port = await freePort([1000])
  const first = tried(`--nodes 1 --port ${port} --data ${data}`)
  const [, pid] = await first.type('', /their pids: (\d+);/)
  expect(await millrace('produce orders', `127.0.0.1:${port}`, { input: ['a kettle\n'] })).toContain('exit 0')
  await first.type('start 1', /node 1 is already running/)
  await first.type('stop 2', /where N is 1 to 1/)
  await first.type('kill 1', /node 1 has exited/)
  expect(() => process.kill(Number(pid), 0)).toThrow('ESRCH')
  await first.type('start 1', /node 1 serves, with pid \d+/)
  await first.type('stop 1', /node 1 has exited/)
  first.child.kill('SIGINT')
  expect(await first.closed).toMatch(/^0 /)

  const second = tried(`--data ${data}`)
  await second.type('', new RegExp(`1 nodes serve 127.0.0.1:${port} `))
  expect(await millrace('consume orders --until-end', `127.0.0.1:${port}`)).toEqual(['exit 0', 'a kettle'])
  second.child.kill('SIGINT')
  expect(await second.closed).toMatch(/^0 /)
  expect(await tried(`--data ${data} --nodes 3`).closed).toMatch(/^1 .*was made with --nodes 1/)
  expect(await tried(`--data ${root}`).closed).toMatch(/^1 .*has files that `cluster try` did not make/)
})

test('a first start that fails leaves the directory empty', async () => {
  expect(await tried(`--data ${root}/failed -o num.partitions=many`).closed).toMatch(/^1 .*num.partitions/s)
  expect(readdirSync(join(root, 'failed'))).toEqual([])
})
