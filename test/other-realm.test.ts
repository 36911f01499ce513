// The package where Jest and vitest's vm pools load it: in a realm of its own, whose Error and Uint8Array are not those
// of Node's modules, and by a `require` that knows no ES modules.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { compileFunction, createContext, runInContext } from 'node:vm'
import { afterAll, expect, test } from 'vitest'

type Package = typeof import('../src/index.ts')
type ClientPackage = typeof import('../src/apps/node-api/index.ts')

/** All that is no part of the language comes from outside. */
const realm = createContext({})
for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(globalThis))) {
  if (!Object.hasOwn(realm, name) && !/^__/.test(name) && !isOfLanguage(name))
    Object.defineProperty(realm, name, property)
}
const loaded = new Map<string, { exports: unknown }>()
const { Broker, Engine, LogDirectoryError } = load(
  fileURLToPath(import.meta.resolve('../dist/cjs/index.cjs')),
) as Package
const { apis, Client, fetchRecords, produceRecords } = load(
  fileURLToPath(import.meta.resolve('../dist/cjs/client.cjs')),
) as ClientPackage
const directory = mkdtempSync(join(tmpdir(), 'millrace-realm-'))

afterAll(() => rmSync(directory, { recursive: true }))

function isOfLanguage(name: string): boolean {
  return runInContext(`typeof ${name} !== 'undefined'`, realm)
}

function load(path: string): unknown {
  const known = loaded.get(path)
  if (known !== undefined) return known.exports
  const module = { exports: {} }
  loaded.set(path, module)
  const fromNode = createRequire(path)
  const require = (name: string) => (name.startsWith('.') ? load(join(dirname(path), name)) : fromNode(name))
  const names = ['module', 'exports', 'require', '__filename']
  const run = compileFunction(readFileSync(path, 'utf8'), names, { parsingContext: realm, filename: path })
  run(module, module.exports, require, path)
  return module.exports
}

/** Time that stands still, and timers that never go off. */
function stopTime(): void {
  runInContext(
    `Date.now = () => 0
     Object.defineProperty(globalThis, 'performance', { value: { now: () => 0 } })
     setTimeout = setInterval = setImmediate = () => ({ ref() {}, unref() {} })`,
    realm,
  )
  expect(performance.now(), 'time goes on for the other tests of this process').toBeGreaterThan(0)
}

test('another realm is one', () => {
  expect(runInContext('new Uint8Array(1)', realm)).not.toBeInstanceOf(Uint8Array)
  expect(new LogDirectoryError('')).not.toBeInstanceOf(Error)
})

test('an engine takes bytes of either realm, while a test has stopped the time', async () => {
  const engine = await Engine.open({ dir: join(directory, 'new'), shards: 0 })
  stopTime()
  const log = await engine.topic('letters')
  await log.appendMany(0, [{ value: Buffer.from('a') }, { value: runInContext('new Uint8Array([98])', realm) }])
  const values: string[] = []
  for await (const batch of log.read(0)) for (const { value } of batch) values.push(`${value}`)
  expect(values).toEqual(['a', 'b'])
  await engine.close()
})

test('a broker in memory serves clients, and recompresses what they send', async () => {
  const broker = await Broker.start({ memory: true, settings: { 'compression.type': 'gzip' } })
  const client = await Client.connect({ host: '127.0.0.1', port: broker.port })
  await client.request(apis.createTopics, {
    topics: [{ name: 'letters', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
    timeoutMs: 5000,
    validateOnly: false,
  })
  await produceRecords(client, 'letters', 0, [{ value: 'a' }])
  const [record] = await fetchRecords(client, 'letters', 0, 0)
  expect(`${Buffer.from(record!.value!)}`).toBe('a')
  client.close()
  await broker.close()
})
