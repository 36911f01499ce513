import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { withSlashes } from '../../kit/directories.ts'
import { millrace } from './millrace.ts'

type Package = typeof import('../../../src/index.ts')
const { Broker } = (await import(new URL('../../../dist/esm/index.js', import.meta.url).href)) as Package
let broker: Awaited<ReturnType<typeof Broker.start>>
const folder = mkdtempSync(join(tmpdir(), 'bundle-'))
const out = join(folder, 'bundle.json.gz')

beforeAll(async () => {
  broker = await Broker.start({ memory: true })
})
afterAll(async () => {
  await broker.close()
  rmSync(folder, { recursive: true })
})

async function bundle(line: string, bootstrap: string) {
  writeFileSync(out, '', { mode: 0o644 })
  expect(await millrace(`bundle ${line} --out ${out}`, bootstrap)).toEqual(['exit 0', out])
  return JSON.parse(gunzipSync(readFileSync(out)).toString())
}

test('a bundle has the state, the settings and the end of the log, and no secret', async () => {
  const settings = join(folder, 'server.properties')
  writeFileSync(settings, `log.dirs=${withSlashes(folder)}\nnum.partitions=3\nssl.keystore.password=hidden\n`)
  const log = join(folder, 'log')
  writeFileSync(log, 'console: http://localhost/console/#token=0a1b\nthe last words\n')
  await millrace('topic create orders', broker.bootstrap)
  const made = await bundle(`${settings} --log ${log}`, broker.bootstrap)
  expect(made).toMatchObject({
    settings: { given: { 'num.partitions': '3' } },
    status: { exitCode: 0, errors: [] },
    topics: { answer: [{ topic: 'orders' }] },
    log: 'console: http://localhost/console/\nthe last words\n',
  })
  expect(made.machine.answer.length).toBeGreaterThan(5)
  expect(JSON.stringify(made)).not.toContain('hidden')
})

test('without a broker, the bundle records the connection error', async () => {
  const made = await bundle('', '127.0.0.1:1')
  expect(made.status).toEqual({
    exitCode: 1,
    answer: null,
    errors: ['millrace: cannot connect to 127.0.0.1:1: connection refused'],
  })
})

test('only its owner may read a bundle, with a broker or without', async () => {
  for (const bootstrap of [broker.bootstrap, '127.0.0.1:1']) {
    rmSync(out, { force: true })
    await bundle('', bootstrap)
    expect(statSync(out).mode & 0o777).toBe(0o600)
  }
})
