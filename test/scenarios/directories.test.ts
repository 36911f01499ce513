// Several log directories: the placement of partitions, restarts, and the failure of one directory.

import { mkdir, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { batchOf } from '../kit/batches.ts'
import { type BrokerProcess, startBroker } from '../kit/broker-process.ts'
import { Client, createTopic, fetch, metadata, produceAll, readAll } from '../kit/client.ts'
import { temporaryDirectory } from '../kit/directories.ts'
import { DiskFaults } from '../kit/disk-faults.ts'
import { TestBroker } from '../kit/test-broker.ts'

const { None, KafkaStorageError } = ErrorCode
const NAMES = ['first', 'second', 'third']
const PARTITIONS = [0, 1, 2, 3, 4, 5]

let root: string
let closes: (() => Promise<unknown>)[]

beforeEach(async () => {
  root = temporaryDirectory('directories')
  closes = []
})

afterEach(async () => {
  for (const close of closes) await close()
  await rm(root, { recursive: true })
})

const settingsOf = (names: readonly string[]) => ({
  'log.dirs': names.map((name) => join(root, name)).join(),
  'millrace.journal.bytes': 4 << 20,
  'message.max.bytes': 400_000,
})

async function begin(options: Record<string, string | number>): Promise<TestBroker> {
  const broker = await TestBroker.start(options)
  closes.push(() => broker.destroy())
  return broker
}

/** Resolves to the error code of each partition. */
async function append(client: Client, topic: string, value: string): Promise<number[]> {
  const responses = await produceAll(
    client,
    topic,
    PARTITIONS.map((partition) => [partition, batchOf([value])] as const),
  )
  return responses.map(({ errorCode }) => errorCode)
}

async function partitionsIn(name: string): Promise<string[]> {
  return (await readdir(join(root, name))).filter((entry) => /^[a-z]+-\d+$/.test(entry))
}

test('partitions go to the directory with the fewest, and stay there when the number of shards changes', async () => {
  const broker = await begin({ ...settingsOf(NAMES), 'millrace.shards': 4 })
  let client = await broker.connect()
  await createTopic(client, 'one', 2)
  await createTopic(client, 'all', PARTITIONS.length)
  expect(await append(client, 'all', 'a')).toEqual(PARTITIONS.map(() => None))
  const places: string[][][] = []
  for (const [shards, end] of [
    [1, 'stop'],
    [5, 'crash'],
    [3, 'stop'],
  ] as const) {
    await broker[end]()
    places.push(await Promise.all(NAMES.map(partitionsIn)))
    await broker.start({ ...settingsOf(NAMES), 'millrace.shards': shards })
    client = await broker.connect()
    expect(await append(client, 'all', 'b')).toEqual(PARTITIONS.map(() => None))
  }
  expect(await readAll(client, 'all', 3)).toEqual(['a', 'b', 'b', 'b'])
  await broker.stop()
  places.push(await Promise.all(NAMES.map(partitionsIn)))
  // The two partitions of `one` were placed first.
  expect(places.at(-1)!.map((names) => names.filter((name) => name.startsWith('all')).length)).toEqual([2, 2, 2])
  expect(places.at(-1)).toEqual(places[0])
})

test('the directory with the metadata log stays the first', async () => {
  const broker = await begin(settingsOf(NAMES))
  await broker.stop()
  await expect(broker.start(settingsOf([...NAMES].reverse()))).rejects.toThrow('log.dirs must name it first')
  await broker.start(settingsOf(NAMES))
})

test('the partitions of a missing directory are offline, and come back with it', async () => {
  const broker = await begin(settingsOf(NAMES))
  let client = await broker.connect()
  await createTopic(client, 'all', PARTITIONS.length)
  await append(client, 'all', 'kept')
  await broker.stop()
  await rename(join(root, 'second'), join(root, 'away'))
  await mkdir(join(root, 'second'))
  await broker.start(settingsOf(NAMES))
  client = await broker.connect()
  const errors = await append(client, 'all', 'more')
  expect(errors.filter((error) => error === KafkaStorageError)).toHaveLength(2)
  expect(errors.filter((error) => error === None)).toHaveLength(4)
  const lost = errors.indexOf(KafkaStorageError)
  expect((await fetch(client, 'all', lost, 0)).errorCode).toBe(KafkaStorageError)
  // Metadata must name no leader, or clients would retry there for ever.
  const { topics } = await metadata(client, ['all'])
  const offline = topics[0]!.partitions.filter(({ leaderId }) => leaderId < 0)
  expect(offline.map(({ errorCode, offlineReplicas }) => [errorCode, offlineReplicas])).toEqual([
    [ErrorCode.LeaderNotAvailable, [1]],
    [ErrorCode.LeaderNotAvailable, [1]],
  ])
  await broker.stop()
  await rm(join(root, 'second'), { recursive: true })
  await rename(join(root, 'away'), join(root, 'second'))
  await broker.start(settingsOf(NAMES))
  expect(await readAll(await broker.connect(), 'all', lost)).toEqual(['kept'])
})

test('a failed directory takes its partitions offline, and a failed first directory stops the broker', async () => {
  const faults = new DiskFaults(root, root)
  const start = async (): Promise<[BrokerProcess, Client]> => {
    const options = { directory: join(root, 'broker'), shards: 3, settings: settingsOf(NAMES) }
    const broker = await startBroker({ ...options, environment: faults.environment })
    closes.unshift(() => broker.kill())
    return [broker, await Client.connect(broker.port)]
  }
  let [broker, client] = await start()
  await createTopic(client, 'all', PARTITIONS.length)
  expect(await append(client, 'all', 'kept')).toEqual(PARTITIONS.map(() => None))
  faults.arm({ action: 'EIO', calls: ['sync'], path: 'second/*', lasting: true })
  const errors = await append(client, 'all', 'more')
  expect(errors.filter((error) => error === KafkaStorageError)).toHaveLength(2)
  expect(await append(client, 'all', 'more')).toEqual(errors)
  expect(broker.log).toContain('second has failed: its partitions are offline')
  // New partitions go to the other directories.
  await createTopic(client, 'later', PARTITIONS.length)
  expect(await append(client, 'later', 'a')).toEqual(PARTITIONS.map(() => None))
  faults.disarm()
  await broker.stop()
  ;[broker, client] = await start()
  expect((await readAll(client, 'all', errors.indexOf(KafkaStorageError)))[0]).toBe('kept')
  faults.arm({ action: 'EIO', calls: ['sync'], path: 'first/*', lasting: true })
  await expect(append(client, 'all', 'last')).rejects.toThrow()
  expect(await broker.exited).toBe(1)
})
