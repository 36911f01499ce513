// Tests `Broker.start` from dist/, as a dependent package gets it.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { apis, Client, fetchRecords, produceRecords } from '../../../src/apps/node-api/index.ts'

type Package = typeof import('../../../src/index.ts')
const root = new URL('../../../dist/esm/index.js', import.meta.url).href
const { Broker, SettingsError } = (await import(root)) as Package

const memoryDirectories = (processId = process.pid) =>
  readdirSync('/dev/shm').filter((name) => new RegExp(`^millrace-scratch-\\d+-${processId}-`).test(name))

async function roundTrip(port: number, topic: string, values: string[]): Promise<string[]> {
  const client = await Client.connect({ host: '127.0.0.1', port })
  try {
    await client.request(apis.metadata, {
      topics: [{ name: topic, topicId: 'AAAAAAAAAAAAAAAAAAAAAA' }],
      allowAutoTopicCreation: true,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    })
    const last =
      (await produceRecords(
        client,
        topic,
        0,
        values.map((value) => ({ value })),
      )) +
      values.length -
      1
    const found: string[] = []
    while (found.length <= last) {
      const records = await fetchRecords(client, topic, 0, found.length)
      found.push(...records.map(({ value }) => Buffer.from(value!).toString()))
    }
    return found
  } finally {
    client.close()
  }
}

/** Starts another process with `Broker` in scope. Its standard input stays open. */
function program(text: string) {
  const script = `import { Broker } from '${root}'; ${text}`
  return spawn(process.execPath, ['--input-type=module', '-e', script], { stdio: ['pipe', 'pipe', 'inherit'] })
}

test.each([0, 2])('in memory, with %d worker threads: serves, and leaves nothing behind', async (shards) => {
  const broker = await Broker.start({ memory: true, shards })
  expect(broker.bootstrap).toBe(`127.0.0.1:${broker.port}`)
  expect(memoryDirectories()).toHaveLength(1)
  expect(await roundTrip(broker.port, 'letters', ['a', 'b', 'c'])).toEqual(['a', 'b', 'c'])
  await broker.close()
  await broker.close()
  expect(memoryDirectories()).toEqual([])
})

test('in memory it takes less than a megabyte, beside its records', async () => {
  const broker = await Broker.start({ memory: true })
  await roundTrip(broker.port, 'letters', ['a'])
  const [directory] = memoryDirectories()
  const files = readdirSync(`/dev/shm/${directory}`, { recursive: true, encoding: 'utf8' })
  const blocks = files.map((name) => statSync(`/dev/shm/${directory}/${name}`).blocks)
  expect(blocks.reduce((sum, count) => sum + count * 512, 0)).toBeLessThan(1 << 20)
  await broker.close()
})

test('an option that is misspelt starts nothing', async () => {
  await expect(Broker.start({ memry: true } as never)).rejects.toThrow(
    'Broker.start has no option memry: did you mean memory?',
  )
  await expect(Broker.start({ memory: 'false' } as never)).rejects.toThrow(TypeError)
})

test('two brokers in one process are independent', async () => {
  const [one, other] = await Promise.all([Broker.start({ memory: true }), Broker.start({ memory: true })])
  expect(await roundTrip(one.port, 'letters', ['a'])).toEqual(['a'])
  expect(await roundTrip(other.port, 'letters', ['b'])).toEqual(['b'])
  await Promise.all([one.close(), other.close()])
})

test('on disk the records are there after close and start', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'millrace-embedded-'))
  const settings = { 'log.dirs': directory, 'millrace.journal.bytes': 12 << 20 }
  try {
    for (const expected of [['a'], ['a', 'a']]) {
      const broker = await Broker.start({ shards: 0, settings })
      expect(await roundTrip(broker.port, 'letters', ['a'])).toEqual(expected)
      await broker.close()
    }
  } finally {
    rmSync(directory, { recursive: true })
  }
})

test('invalid settings reject with every problem, and leave nothing behind', async () => {
  const settings = { 'num.partitions': 'x', 'millrace.shard': 1 }
  const failure = await Broker.start({ memory: true, settings }).catch((error) => error)
  expect(failure).toBeInstanceOf(SettingsError)
  expect(failure.problems).toHaveLength(2)
  expect(memoryDirectories()).toEqual([])
})

test('a port that is taken rejects, and leaves nothing behind', async () => {
  const first = await Broker.start({ memory: true })
  await expect(Broker.start({ memory: true, port: first.port })).rejects.toThrow('the address is in use')
  expect(await roundTrip(first.port, 'letters', ['a'])).toEqual(['a'])
  await first.close()
  expect(memoryDirectories()).toEqual([])
})

test('the next start removes the files that a killed process left in memory', async () => {
  const host = program(`await Broker.start({ memory: true }); console.log('ready'); process.stdin.resume()`)
  await once(host.stdout, 'data')
  expect(memoryDirectories(host.pid)).toHaveLength(1)
  host.kill('SIGKILL')
  await once(host, 'exit')
  expect(memoryDirectories(host.pid)).toHaveLength(1)
  const broker = await Broker.start({ memory: true })
  expect(memoryDirectories(host.pid)).toEqual([])
  await broker.close()
})

test.each([0, 1])('a broker in memory, with %d threads, ends with the program that forgets it', async (shards) => {
  const host = program(`await Broker.start({ memory: true, shards: ${shards} }); console.log('started')`)
  const said = once(host.stdout, 'data')
  expect(await once(host, 'exit')).toEqual([0, null])
  expect(`${await said}`).toBe('started\n')
  expect(memoryDirectories(host.pid)).toEqual([])
})

test('closing a broker in memory completes, even if its program has nothing else to do', async () => {
  const host = program(`await (await Broker.start({ memory: true, shards: 1 })).close(); console.log('closed')`)
  const said = once(host.stdout, 'data')
  expect(await once(host, 'exit')).toEqual([0, null])
  expect(`${await said}`).toBe('closed\n')
})

test('a broker on disk keeps its program alive', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'millrace-embedded-'))
  const settings = JSON.stringify({ 'log.dirs': directory, 'millrace.journal.bytes': 12 << 20 })
  const host = program(`console.log((await Broker.start({ shards: 1, settings: ${settings} })).port)`)
  const exited = once(host, 'exit')
  const [port] = await once(host.stdout, 'data')
  expect(await roundTrip(Number(port), 'letters', ['a'])).toEqual(['a'])
  host.kill('SIGKILL')
  expect(await exited).toEqual([null, 'SIGKILL'])
  rmSync(directory, { recursive: true })
})

test('`await using` closes it', async () => {
  const broker = await Broker.start({ memory: true })
  await broker[Symbol.asyncDispose]()
  expect(memoryDirectories()).toEqual([])
})

test.each([
  ['0 in memory', {}, '0'],
  ['what is set', { 'group.initial.rebalance.delay.ms': 20 }, '20'],
])("a group's first consumer waits for others for %s", async (_, settings, expected) => {
  const broker = await Broker.start({ memory: true, settings })
  const client = await Client.connect({ host: '127.0.0.1', port: broker.port })
  const { results } = await client.request(apis.describeConfigs, {
    resources: [{ resourceType: 4, resourceName: '1', configurationKeys: ['group.initial.rebalance.delay.ms'] }],
    includeSynonyms: false,
    includeDocumentation: false,
  })
  expect(results[0]!.configs[0]!.value).toBe(expected)
  client.close()
  await broker.close()
})
