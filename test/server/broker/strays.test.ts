// Stray partitions, which the metadata does not have, are set aside and logged. Departed ones go after a day.
import { expect, test } from 'vitest'
import type { Log } from '../../../src/base/observe/log.ts'
import { type MetadataBatch, MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { LastKnownReplicas } from '../../../src/server/broker/control/last-known-replicas.ts'
import type { DataDirectories } from '../../../src/server/broker/directories/data-directories.ts'
import { Strays } from '../../../src/server/broker/directories/strays.ts'
import { LogDirectories } from '../../../src/storage/shard-storage/disk/log-directories.ts'
import { removeDirectory } from '../../../src/storage/shard-storage/disk/renamed-directories.ts'
import { brokerRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { FakeDisk, fakeEnv } from '../../cluster/raft/fake-disk.ts'
import { imageOf } from '../api/harness.ts'

const HOUR_MS = 3_600_000
const KAFKAS = 'theirs-0.0123456789ab4cdef0123456789abcde-stray'
const UNKNOWN = uuid(1)
const DELETED = uuid(2)
const THEIRS = uuid(3)

async function diskWith(directories: Record<string, string>): Promise<FakeDisk> {
  const disk = new FakeDisk()
  for (const [name, topicId] of Object.entries(directories)) {
    await new LogDirectories(disk, 'data').ensure({ topic: '', topicId, partition: 0, directory: `data/${name}` })
    const segment = await disk.open(`data/${name}/00000000000000000000.log`, 'write')
    await segment.write(new Uint8Array(100), 0)
  }
  return disk
}

function straysOn(disk: FakeDisk, image: MetadataImage, sleep = async (_ms: number) => {}, options = {}) {
  const lines: Record<string, unknown>[] = []
  const note = (fields: Record<string, unknown>) => void lines.push(fields)
  const directories: Partial<DataDirectories> = {
    ids: [uuid(50)],
    metadata: { path: 'data', clusterId: '', nodeId: 1, directoryId: uuid(50) },
    each: (action) => action({ path: 'data' } as never, 0),
  }
  const clock = { nowMs: () => 0, wallMs: () => wallMs, sleep }
  const strays = new Strays({
    env: { ...fakeEnv(disk, 1), clock },
    time: { stampMs: clock.wallMs, expiryMs: clock.wallMs },
    directories: directories as DataDirectories,
    image,
    deletedTopics: new Set([DELETED]),
    wasReplica: () => true,
    log: { info: note, warn: note } as unknown as Log,
    ...options,
  })
  return { strays, lines }
}

let wallMs = Date.UTC(2026, 0, 1)

test("a stray is logged, and kept for a day after the start that found it; Apache Kafka's own strays stay", async () => {
  const disk = await diskWith({ 't-0': UNKNOWN, 'gone-0': DELETED, [KAFKAS]: THEIRS })
  let hours = 0
  const { strays, lines } = straysOn(disk, imageOf(brokerRecord(1)), async (ms) => {
    wallMs += ms
    hours += ms / HOUR_MS
  })
  await strays.settle()
  expect(await disk.list('data')).toEqual(['t-0.', 'theirs-0.'].map((name) => expect.stringContaining(name)))
  await strays.keep()
  expect(lines).toEqual([
    { directories: 1 },
    {
      directory: 'data',
      partitions: 1,
      bytes: 100,
      until: '2026-01-02T00:00:00.000Z',
      names: [expect.stringMatching(/^t-0\.[0-9a-f]{12}7[0-9a-f]{19}-stray$/)],
    },
  ])
  while ((await disk.list('data')).length > 1) await new Promise((resolve) => setImmediate(resolve))
  expect([await disk.list('data'), hours]).toEqual([[KAFKAS], 24])
})

test('a clock that was behind at the start does not shorten the day', async () => {
  const disk = await diskWith({ 't-0': UNKNOWN })
  let hours = 0
  const { strays } = straysOn(disk, imageOf(brokerRecord(1)), async (ms) => {
    wallMs += hours === 0 ? 1000 * HOUR_MS : ms
    hours += ms / HOUR_MS
  })
  await strays.settle()
  await strays.keep()
  while ((await disk.list('data')).length > 0) await new Promise((resolve) => setImmediate(resolve))
  expect(hours).toBe(24)
})

test('a stray stays beyond its day while its tier needs it, or cannot be checked', async () => {
  const disk = await diskWith({ 't-0': UNKNOWN })
  let hours = 0
  const sleep = async (ms: number) => {
    wallMs += ms
    hours += ms / HOUR_MS
  }
  const whyNeeded = async (_: unknown, firstOffset: number) => {
    if (hours < 26) throw new Error('the store is down')
    return hours < 30 && firstOffset === 0 ? 'it may be the last copy' : null
  }
  const { strays } = straysOn(disk, imageOf(brokerRecord(1)), sleep, { whyNeeded })
  await strays.settle()
  await strays.keep()
  while ((await disk.list('data')).length > 0) await new Promise((resolve) => setImmediate(resolve))
  expect(hours).toBe(30)
})

test('metadata that does not know this broker sets nothing aside', async () => {
  const disk = await diskWith({ 't-0': UNKNOWN })
  const { strays } = straysOn(disk, new MetadataImage())
  await expect(strays.settle()).rejects.toThrow(
    'data/t-0 is of a topic that is not in the metadata, and neither is this broker',
  )
  expect(await disk.list('data')).toEqual(['t-0'])
})

test('a partition that only other brokers have is set aside', async () => {
  const disk = await diskWith({ 't-0': UNKNOWN, 't-1': UNKNOWN })
  const partitions = [partitionRecord(1, 0, { replicas: [2, 1] }), partitionRecord(1, 1, { replicas: [2, 3] })]
  const { strays } = straysOn(disk, imageOf(brokerRecord(1), topicRecord('t', 1), ...partitions))
  await strays.settle()
  expect(await disk.list('data')).toEqual(['t-0', expect.stringMatching(/^t-1\..*-stray$/)])
})

const OF_OLD_RELEASE = 'old-0.0000000000017000800000000000000a-stray'

test('what an older copy of the metadata lacks stays, and is reported until the operator removes it', async () => {
  const disk = await diskWith({ 't-0': UNKNOWN, [OF_OLD_RELEASE]: THEIRS })
  const start = async () => {
    const sleep = () => expect.unreachable('nothing is to be removed')
    const { strays, lines } = straysOn(disk, imageOf(brokerRecord(1)), sleep, { wasReplica: () => false })
    await strays.settle()
    await strays.keep()
    expect(lines).toEqual([{ directory: 'data', partitions: 2, bytes: 200, names: expect.any(Array) }])
    return strays
  }
  await start()
  const names = await disk.list('data')
  wallMs += 1000 * HOUR_MS
  const strays = await start()
  expect(await disk.list('data')).toEqual(names)
  expect(await strays.warnings()).toEqual([expect.stringContaining('data has 2 stray partitions')])

  for (const name of names) await removeDirectory(disk, `data/${name}`, UNKNOWN)
  expect(await strays.warnings()).toEqual([])
})

test('a partition that came here after the backup stays until its topic is deleted', async () => {
  const disk = await diskWith({ 't-0': UNKNOWN, 't-1': UNKNOWN })
  const image = imageOf(brokerRecord(1), topicRecord('t', 1), partitionRecord(1, 0, { replicas: [2, 3] }))
  let hours = 0
  const sleep = async (ms: number) => {
    wallMs += ms
    if (++hours < 100) return
    image.apply({ offset: 100, epoch: 1, records: [{ type: 'RemoveTopicRecord', topicId: UNKNOWN }] })
  }
  const { strays } = straysOn(disk, image, sleep, { wasReplica: () => false })
  await strays.settle()
  await strays.keep()
  while ((await disk.list('data')).length > 0) await new Promise((resolve) => setImmediate(resolve))
  expect(hours).toBe(100)
})

const CREATION = { offset: 9, epoch: 1, records: [topicRecord('t', 1), partitionRecord(1, 0, { replicas: [1] })] }
const LATER = { offset: 20, epoch: 2, records: [] }

test.each<[string, MetadataBatch[], MetadataBatch[], boolean]>([
  ['its own log has, and the cluster confirms', [CREATION], [CREATION, LATER], true],
  ['its own log has, when a snapshot replaces that', [CREATION], [], true],
  ['only the history of the cluster has', [], [CREATION, LATER], false],
  ['its own log has, and the history of the cluster lacks', [CREATION], [{ ...LATER, offset: 5 }], false],
])('did the node know a replica that %s?', (_, own, committed, isKnown) => {
  const replicas = new LastKnownReplicas(1, own, (own.at(-1)?.offset ?? -1) + 1)
  const image = new MetadataImage()
  for (const batch of committed) {
    replicas.beforeBatch(image, batch)
    image.apply(batch)
  }
  replicas.beforeSnapshot(image, 50)
  expect(replicas.has(UNKNOWN, 0)).toBe(isKnown)
})
