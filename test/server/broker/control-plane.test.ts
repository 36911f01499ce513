import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Disk } from '../../../src/base/lib/env.ts'
import { realDisk } from '../../../src/base/lib/real-env.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { NewTopic } from '../../../src/cluster/controller/commands.ts'
import { featureRanges } from '../../../src/cluster/controller/feature-levels.ts'
import { type MetadataBatch, MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { imageRecords } from '../../../src/cluster/metadata/image-records.ts'
import { openLogDirectory } from '../../../src/cluster/raft/store/log-directory.ts'
import { ControlPlane } from '../../../src/server/broker/control/control-plane.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { FakeDisk, fakeEnv, PowerCut } from '../../cluster/raft/fake-disk.ts'
import { seededRandom } from '../../kit/random.ts'

const settings = {
  partitionCountDefault: 1,
  replicationFactorDefault: 1,
  deleteTopicEnable: true,
  partitionsPerCommandMax: 200_000,
}

function start(disk: Disk, logDirectory = '/data', onBatch?: (batch: MetadataBatch) => void): Promise<ControlPlane> {
  return ControlPlane.start({
    env: fakeEnv(disk, 1),
    logDirectory,
    nodeId: 1,
    directoryId: uuid(1),
    clusterId: 'test',
    crc32c,
    settings,
    ...(onBatch === undefined ? {} : { onBatch }),
  })
}

async function joinCluster(plane: ControlPlane, incarnation = 1): Promise<number> {
  const registration = {
    brokerId: 1,
    incarnationId: uuid(incarnation),
    endPoints: [],
    features: [],
    rack: null,
    logDirs: [],
  }
  const registered = await plane.submit('register-broker', registration)
  if (registered.error !== null) throw new Error(registered.error.message)
  await plane.submit('renew-leaderships', { brokerId: 1 })
  await plane.submit('unfence-broker', { brokerId: 1, brokerEpoch: registered.brokerEpoch })
  return registered.brokerEpoch
}

const topic = (name: string, id: number, partitionCount = 1): NewTopic => ({
  name,
  topicId: uuid(id),
  partitionCount,
  replicationFactor: -1,
  assignments: [],
  configs: [{ name: 'retention.ms', value: '1000' }],
})

const create = (plane: ControlPlane, ...topics: NewTopic[]) =>
  plane.submit('create-topics', { topics, validateOnly: false })

test('a caller finds the effect of its command in the image, and another thread gets the same image', async () => {
  const other = new MetadataImage()
  const plane = await start(new FakeDisk(), '/data', (batch) => other.apply(structuredClone(batch)))
  other.apply({ offset: plane.image.offset, epoch: plane.image.epoch, records: [...imageRecords(plane.image)] })
  await joinCluster(plane)
  expect((await create(plane, topic('a', 1, 3)))[0]!.error).toBeNull()
  expect(plane.image.topics.byName('a')?.partitions).toHaveLength(3)
  expect([...imageRecords(other)]).toEqual([...imageRecords(plane.image)])
  expect(other.offset).toBe(plane.image.offset)
})

test('an error waits for the commit of the records that it depends on', async () => {
  const disk = new FakeDisk()
  const plane = await start(disk)
  await joinCluster(plane)
  const order: string[] = []
  const first = create(plane, topic('a', 1)).then(() => order.push('created'))
  const second = create(plane, topic('a', 2)).then(([result]) => {
    order.push('rejected')
    expect(result!.error?.code).toBe(ErrorCode.TopicAlreadyExists)
  })
  await Promise.all([second, first])
  expect(order).toEqual(['created', 'rejected'])
})

test('a restart brings back topics, configs and producer ids; the broker leads in a new epoch', async () => {
  const disk = new FakeDisk()
  const first = await start(disk)
  const brokerEpoch = await joinCluster(first)
  await create(first, topic('a', 1, 2), topic('b', 2))
  await first.submit('delete-topics', { topics: [{ name: 'b', topicId: null }] })
  const block = (await first.submit('allocate-producer-ids', { brokerId: 1, brokerEpoch })) as { first: number }
  await first.close()

  const second = await start(disk)
  expect([...second.image.topics.all()].map(({ name }) => name)).toEqual(['a'])
  expect(second.image.configs.ofTopic('a')?.get('retention.ms')).toBe('1000')
  expect([second.epoch, second.image.nextProducerId]).toEqual([2, block.first + 1000])
  expect(await joinCluster(second, 2)).toBeGreaterThan(brokerEpoch)
  expect(second.image.topics.byName('a')?.partitions.map(({ leaderEpoch }) => leaderEpoch)).toEqual([1, 1])
})

test('a cluster with a metadata version that this node does not know is rejected', async () => {
  const disk = new FakeDisk()
  const plane = await start(disk)
  await plane.close()
  const path = '/data/__cluster_metadata-0/00000000000000000000.log'
  const bytes = disk.bytesOf(path)
  const name = 'metadata.version'
  const at = Buffer.from(bytes).indexOf(name) + name.length
  expect([...bytes.subarray(at, at + 2)], 'its level').toEqual([0, 25])
  const newer = bytes.slice()
  newer[at + 1] = 34
  const batch = newer.subarray(lastBatch(newer))
  new DataView(batch.buffer, batch.byteOffset).setUint32(17, crc32c(batch, 21, batch.length - 21, 0))
  disk.setBytes(path, newer)
  await expect(start(disk)).rejects.toThrow('requires metadata.version=34')
})

function lastBatch(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  let at = 0
  while (at + 12 + view.getInt32(at + 8) < bytes.length) at += 12 + view.getInt32(at + 8)
  return at
}

test('a controller that has stalled fences no broker for it, because heartbeats of that time may still be queued', async () => {
  let nowMs = 0
  const env = fakeEnv(new FakeDisk(), 1)
  const cluster = {
    clusterId: 'test',
    nodeId: 1,
    sessionTimeoutMs: 9000,
    balanceIntervalMs: Infinity,
    uncleanElectionIntervalMs: Infinity,
    inSyncMinDefault: 1,
    isUncleanElectionDefault: false,
  }
  const plane = await ControlPlane.start({
    env: { ...env, clock: { ...env.clock, nowMs: () => nowMs } },
    logDirectory: '/data',
    nodeId: 1,
    directoryId: uuid(1),
    clusterId: 'test',
    crc32c,
    settings: { ...settings, cluster },
  })
  const beat = async (brokerId: number) => {
    const state = { wantFence: false, wantShutDown: false, offlineLogDirs: [], cordonedLogDirs: null }
    const brokerEpoch = plane.image.brokers.get(brokerId)!.epoch
    await plane.submit('heartbeat', { brokerId, brokerEpoch, currentMetadataOffset: plane.image.offset, ...state })
  }
  for (const brokerId of [1, 2]) {
    const identity = { clusterId: 'test', brokerId, incarnationId: uuid(brokerId), logDirs: [uuid(10 + brokerId)] }
    await plane.submit('register-broker', { ...identity, endPoints: [], features: featureRanges(), rack: null })
    await beat(brokerId)
  }
  const isAlive = () => [1, 2].map((id) => plane.image.brokers.isAlive(id))
  nowMs = 60_000
  // The second command sees the effect of the first.
  await beat(1)
  await beat(1)
  expect(isAlive()).toEqual([true, true])
  for (; nowMs <= 70_000; nowMs += 1000) await beat(1)
  expect(isAlive()).toEqual([true, false])
  // A controller that is late every time still detects the timeout.
  await beat(2)
  await beat(2)
  expect(isAlive()).toEqual([true, true])
  for (let looks = 0; looks < 12; looks++) {
    nowMs += 1700
    await beat(1)
  }
  expect(isAlive()).toEqual([true, false])
  await plane.close()
})

test('after a power cut within a large command, all of it is there or nothing', async () => {
  const disk = new FakeDisk()
  const plane = await start(disk)
  await joinCluster(plane)
  const before = disk.operations
  await create(plane, topic('large', 1, 12_000))
  const steps = disk.operations - before
  await plane.close()
  expect(steps).toBeGreaterThanOrEqual(4)
  const outcomes = new Set<string>()
  for (let step = 0; step < steps; step++) {
    const cut = new FakeDisk()
    const node = await start(cut)
    await joinCluster(node)
    cut.operationsLeft = step
    await expect(create(node, topic('large', 1, 12_000))).rejects.toThrow(PowerCut)
    expect(await node.failed).toBeInstanceOf(PowerCut)
    const next = await start(cut.afterPowerCut(seededRandom(step)))
    const partitions = next.image.topics.byName('large')?.partitions.length ?? 0
    expect([0, 12_000]).toContain(partitions)
    outcomes.add(`${partitions}`)
    await joinCluster(next, 2)
    const again = await create(next, topic('large', 3, 1), topic('other', 4, 1))
    expect(again.map(({ error }) => error?.code ?? 0)).toEqual([partitions > 0 ? ErrorCode.TopicAlreadyExists : 0, 0])
  }
  expect(outcomes.has('0')).toBe(true)
})

test('100,000 partitions are there after a restart', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'millrace-control-'))
  try {
    const plane = await start(realDisk, folder)
    await joinCluster(plane)
    await create(plane, ...Array.from({ length: 100 }, (_, index) => topic(`topic-${index}`, index + 10, 1000)))
    expect(plane.image.topics.partitionCount).toBe(100_000)
    await plane.close()
    const again = await start(realDisk, folder)
    expect(again.image.topics.partitionCount).toBe(100_000)
    await again.close()
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test('the topics of one command become batches that every thread applies quickly', async () => {
  const sizes: number[] = []
  const plane = await start(new FakeDisk(), '/data', ({ records }) => sizes.push(records.length))
  await joinCluster(plane)
  const created = await create(plane, ...Array.from({ length: 30 }, (_, index) => topic(`t-${index}`, index + 10, 500)))
  expect(created.filter(({ error }) => error === null)).toHaveLength(30)
  expect(plane.image.topics.partitionCount).toBe(15_000)
  expect(Math.max(...sizes)).toBeLessThanOrEqual(1002)
  await plane.close()
})

test('a log directory gets its cluster id once, and keeps its node id', async () => {
  const disk = new FakeDisk()
  const created = await openLogDirectory(fakeEnv(disk, 3), '/data', 1)
  expect(await openLogDirectory(fakeEnv(disk, 4), '/data', 1)).toEqual(created)
  expect(new TextDecoder().decode(disk.bytesOf('/data/meta.properties'))).toBe(
    `version=1\ncluster.id=${created.clusterId}\nnode.id=1\ndirectory.id=${created.directoryId}\n`,
  )
  await expect(openLogDirectory(fakeEnv(disk, 5), '/data', 2)).rejects.toThrow('belongs to node 1, but this is node 2')
  disk.drop('/data/meta.properties')
  await (await disk.open('/data/topic-0/00000000000000000000.log', 'new')).close()
  await expect(openLogDirectory(fakeEnv(disk, 6), '/data', 1)).rejects.toThrow('is not empty: it holds topic-0')
})

test('a log directory that Apache Kafka has formatted is read', async () => {
  const disk = new FakeDisk()
  const file = await disk.open('/data/meta.properties', 'new')
  const text = `#\n#Sun Nov 22 19:32:09 UTC 2026\nnode.id=7\ndirectory.id=${uuid(9)}\nversion=1\ncluster.id=c1\n`
  await file.write(new TextEncoder().encode(text), 0)
  expect(await openLogDirectory(fakeEnv(disk, 1), '/data', 7)).toEqual({
    path: '/data',
    clusterId: 'c1',
    nodeId: 7,
    directoryId: uuid(9),
  })
})
