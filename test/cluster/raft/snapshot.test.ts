import { expect, test } from 'vitest'
import type { Disk } from '../../../src/base/lib/env.ts'
import type { NewTopic } from '../../../src/cluster/controller/commands.ts'
import { imageRecords } from '../../../src/cluster/metadata/image-records.ts'
import { makeSnapshot } from '../../../src/cluster/raft/store/make-snapshot.ts'
import { MetadataDecoder } from '../../../src/cluster/raft/store/record-codec.ts'
import { recoverMetadata } from '../../../src/cluster/raft/store/recovery.ts'
import { readLatestSnapshot, snapshotName, writeSnapshot } from '../../../src/cluster/raft/store/snapshot.ts'
import { ControlPlane } from '../../../src/server/broker/control/control-plane.ts'
import { seededRandom } from '../../kit/random.ts'
import { partitionRecord, topicRecord, uuid } from '../metadata/records.ts'
import { crc32c } from './crc32c.ts'
import { FakeDisk, fakeEnv, untilCut } from './fake-disk.ts'

const FOLDER = '/data/__cluster_metadata-0'

const settings = {
  partitionCountDefault: 1,
  replicationFactorDefault: 1,
  deleteTopicEnable: true,
  partitionsPerCommandMax: 10_000,
}

/** With a log of 0 bytes allowed, each commit has a snapshot made, if none is being made. */
function start(disk: Disk, snapshotLogBytes = 0): Promise<ControlPlane> {
  const env = fakeEnv(disk, 1)
  return ControlPlane.start({
    env,
    logDirectory: '/data',
    nodeId: 1,
    directoryId: uuid(1),
    clusterId: 'test',
    crc32c,
    settings,
    snapshotLogBytes,
  })
}

async function create(plane: ControlPlane, incarnation: number, name: string): Promise<void> {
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
  const topic: NewTopic = {
    name,
    topicId: uuid(100 + incarnation),
    partitionCount: 3,
    replicationFactor: 1,
    assignments: [],
    configs: [{ name: 'retention.ms', value: '1000' }],
  }
  const [response] = await plane.submit('create-topics', { topics: [topic], validateOnly: false })
  if (response!.error !== null) throw new Error(response!.error.message)
}

const files = async (disk: FakeDisk) =>
  (await disk.list(FOLDER)).filter((name) => name.endsWith('.log') || name.includes('.checkpoint'))

test('a snapshot stands for the log before it', async () => {
  const disk = new FakeDisk()
  const first = await start(disk)
  await create(first, 1, 'a')
  await create(first, 2, 'b')
  const before = [...imageRecords(first.image)]
  const { offset } = first.image
  await first.close()
  const offsetsOf = async (ending: string) =>
    (await files(disk)).filter((name) => name.endsWith(ending)).map((name) => Number.parseInt(name, 10))
  const [snapshot, ...others] = await offsetsOf('.checkpoint')
  expect(others).toEqual([])
  const [logStart] = await offsetsOf('.log')
  expect(logStart).toBeGreaterThan(0)
  expect(logStart).toBeLessThanOrEqual(snapshot!)

  const second = await start(disk, 1_000_000)
  expect([...imageRecords(second.image)]).toEqual(before)
  expect([second.epoch, second.image.offset]).toEqual([2, offset + 1])
  await second.close()
})

test('the epoch goes on from the snapshot, even if vote and log are lost', async () => {
  const disk = new FakeDisk()
  for (const life of [1, 2, 3]) {
    const plane = await start(disk)
    expect(plane.epoch).toBe(life)
    await plane.close()
  }
  disk.drop(`${FOLDER}/quorum-state`)
  for (const name of await disk.list(FOLDER)) if (name.endsWith('.log')) disk.drop(`${FOLDER}/${name}`)
  const plane = await start(disk, 1_000_000)
  expect(plane.epoch).toBe(4)
  expect(Object.fromEntries(plane.image.features)).toEqual({
    'group.version': 1,
    'share.version': 1,
    'streams.version': 1,
    'metadata.version': 25,
    'transaction.version': 2,
  })
})

test('a corrupt snapshot, or a log that does not reach it, is an error', async () => {
  const disk = new FakeDisk()
  const plane = await start(disk, 1_000_000)
  await plane.close()
  const id = { endOffset: plane.image.offset + 1, epoch: 1 }
  expect(await makeSnapshot(disk, crc32c, { directory: FOLDER, id, wallMs: 0 })).toBe(true)
  const path = `${FOLDER}/${snapshotName(id)}`
  const log = (offset: number) => `${FOLDER}/${String(offset).padStart(20, '0')}.log`
  disk.setBytes(log(0), new Uint8Array())
  await disk.rename(log(0), log(id.endOffset))

  const bytes = disk.bytesOf(path).slice()
  for (let at = 0; at < bytes.length; at++) {
    const damaged = bytes.slice()
    damaged[at]! ^= 0x10
    disk.setBytes(path, damaged)
    await expect(start(disk), `byte ${at}`).rejects.toThrow(`${path} is corrupt`)
    disk.setBytes(path, bytes.slice(0, at))
    await expect(start(disk), `length ${at}`).rejects.toThrow(`${path} is corrupt`)
  }
  disk.setBytes(path, bytes)
  await disk.rename(log(id.endOffset), log(1))
  await expect(start(disk)).rejects.toThrow(`the log ends at 1, the snapshot at ${id.endOffset}`)
  await disk.rename(log(1), log(99))
  await expect(start(disk)).rejects.toThrow('no snapshot that reaches it')
})

test('power is cut at every step while snapshots are made: nothing is lost', async () => {
  const before = new FakeDisk()
  const first = await start(before)
  await create(first, 1, 'a')
  await first.close()
  const live = async (disk: FakeDisk) => {
    const plane = await start(disk)
    await create(plane, 2, 'b')
    await plane.close()
  }
  const whole = before.afterPowerCut(seededRandom(0))
  await live(whole)
  const steps = whole.operations
  expect(steps).toBeGreaterThan(50)
  for (let step = 0; step < steps; step++) {
    const seed = step + 1
    const label = `step ${step}`
    const disk = before.afterPowerCut(seededRandom(seed))
    disk.operationsLeft = step
    await untilCut(() => live(disk))
    const after = disk.afterPowerCut(seededRandom(seed * 1000 + step))
    const plane = await start(after, 1_000_000)
    expect(plane.image.topics.byName('a')?.partitions.length, label).toBe(3)
    expect(plane.image.configs.ofTopic('a')?.size, label).toBe(1)
    await create(plane, 3, 'c')
    await plane.close()
  }
})

test('a long snapshot gives its records at each walk, and holds no partition as an object', async () => {
  const disk = new FakeDisk()
  await disk.makeDirectory(FOLDER)
  const topics = [topicRecord('a', 1), topicRecord('b', 2)]
  const records = topics.flatMap((topic, i) => [
    topic,
    ...Array.from({ length: 2500 }, (_, partition) => partitionRecord(i + 1, partition)),
  ])
  await writeSnapshot(disk, FOLDER, { endOffset: 9000, epoch: 2 }, { records, voters: null }, crc32c, 0)
  const snapshot = (await readLatestSnapshot(disk, FOLDER, crc32c, new MetadataDecoder()))!
  expect(snapshot).toMatchObject({ offset: 8999, epoch: 2, outline: topics })
  expect([...snapshot.records]).toEqual(records)
  expect([...snapshot.records]).toEqual(records)
})

test("the snapshot of Kafka's format step need not name voters, and its records reach no later snapshot", async () => {
  const disk = new FakeDisk()
  const plane = await start(disk, 1 << 30)
  const id = { endOffset: plane.image.offset + 1, epoch: 1 }
  await plane.close()
  await writeSnapshot(
    disk,
    FOLDER,
    { endOffset: 0, epoch: 0 },
    { records: [topicRecord('stray', 9)], voters: null },
    crc32c,
    0,
  )
  await makeSnapshot(disk, crc32c, { directory: FOLDER, id, wallMs: 0 })
  const recovered = await recoverMetadata({ disk, logDirectory: '/data', crc32c })
  expect(recovered).toMatchObject({ isFormatted: true, isFormattedWithVoters: false })
  expect(recovered.snapshot!.outline.map(({ type }) => type)).not.toContain('TopicRecord')
})
