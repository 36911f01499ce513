import { describe, expect, test } from 'vitest'
import type { Disk } from '../../../src/base/lib/env.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { writeSnapshotFooterRecord, writeVotersRecord } from '../../../src/base/wire/generated/raft-records.ts'
import { ControlType } from '../../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import type { MetadataBatch } from '../../../src/cluster/metadata/image.ts'
import { Absences } from '../../../src/cluster/raft/absences.ts'
import { QuorumDriver } from '../../../src/cluster/raft/quorum-driver.ts'
import { ControlEncoder } from '../../../src/cluster/raft/store/control-batches.ts'
import { LogDirectoryError } from '../../../src/cluster/raft/store/log-directory.ts'
import { CorruptLogError } from '../../../src/cluster/raft/store/log-scan.ts'
import { makeSnapshot } from '../../../src/cluster/raft/store/make-snapshot.ts'
import { seededRandom } from '../../kit/random.ts'
import { topicRecord, uuid } from '../metadata/records.ts'
import { crc32c } from './crc32c.ts'
import { FakeDisk, fakeEnv, PowerCut } from './fake-disk.ts'

const LOG = '/data/__cluster_metadata-0/00000000000000000000.log'
const self = { id: 1, directoryId: uuid(1) }

interface Node {
  readonly raft: QuorumDriver
  /** While it leads. */
  append(records: readonly MetadataRecord[]): Promise<void>
  readonly batches: MetadataBatch[]
  /** Names of the topics committed, in order. */
  names(): string[]
}

async function start(disk: Disk, seed = 1, segmentBytesMax?: number): Promise<Node> {
  const batches: MetadataBatch[] = []
  const raft = await QuorumDriver.start({
    env: fakeEnv(disk, seed),
    logDirectory: '/data',
    self,
    clusterId: 'a cluster',
    crc32c,
    cluster: null,
    onCommitted: (batch) => batches.push(batch),
    onSnapshot: ({ offset, epoch, records }) => batches.push({ offset, epoch, records: [...records] }),
    onLeader: () => undefined,
    ...(segmentBytesMax === undefined ? {} : { segmentBytesMax }),
  })
  const append = (records: readonly MetadataRecord[]) => raft.append(raft.epoch, records)
  const names = () => batches.flatMap(({ records }) => records.flatMap((each) => ('name' in each ? [each.name!] : [])))
  return { raft, append, batches, names }
}

const topics = (...names: string[]): MetadataRecord[] => names.map((name, index) => topicRecord(name, index))
const text = (disk: FakeDisk, name: string) =>
  new TextDecoder().decode(disk.bytesOf(`/data/__cluster_metadata-0/${name}`))

test("a new node leads in epoch 1; its files are Kafka's", async () => {
  const disk = new FakeDisk()
  const { raft, batches } = await start(disk)
  expect([raft.epoch, raft.endOffset]).toEqual([1, 1])
  expect(batches).toEqual([{ offset: 0, epoch: 1, records: [] }])
  expect(JSON.parse(text(disk, 'quorum-state'))).toEqual({
    leaderId: 1,
    leaderEpoch: 1,
    votedId: 1,
    votedDirectoryId: uuid(1),
    data_version: 1,
    crc: expect.any(Number),
  })
  expect(text(disk, 'partition.metadata')).toBe('version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ\n')
  expect(text(disk, 'leader-epoch-checkpoint')).toBe('0\n1\n1 0\n')
})

test('what was committed is handed over again after a restart, in a new epoch', async () => {
  const disk = new FakeDisk()
  const first = await start(disk)
  await first.append(topics('a', 'b'))
  await first.append(topics('c'))
  await first.raft.close()
  const second = await start(disk)
  expect(second.names()).toEqual(['a', 'b', 'c'])
  expect(second.batches.map(({ offset, epoch }) => [offset, epoch])).toEqual([
    [0, 1],
    [2, 1],
    [3, 1],
    [4, 2],
  ])
  expect([second.raft.epoch, second.raft.endOffset]).toEqual([2, 5])
  expect(text(disk, 'leader-epoch-checkpoint')).toBe('0\n2\n1 0\n2 4\n')
})

test('commands that come while an fsync is in flight share the next one', async () => {
  const disk = new FakeDisk()
  const { append, batches } = await start(disk)
  const syncs = disk.syncs
  let open = () => {}
  disk.gate = new Promise((resolve) => {
    open = resolve
  })
  const appended = ['a', 'b', 'c', 'd'].map((name) => append(topics(name)))
  const acknowledged: number[] = []
  for (const [index, each] of appended.entries()) each.then(() => acknowledged.push(index))
  open()
  await Promise.all(appended)
  expect(disk.syncs - syncs).toBe(2)
  expect(batches.slice(1).map(({ offset, records }) => [offset, records.length])).toEqual([
    [1, 1],
    [4, 3],
  ])
  expect(acknowledged).toEqual([0, 1, 2, 3])
})

test('an append of nothing waits for those before it', async () => {
  const { append, names } = await start(new FakeDisk())
  append(topics('a'))
  expect(names()).toEqual([])
  await append([])
  expect(names()).toEqual(['a'])
  await append([])
})

test('a failed fsync is final: nothing is acknowledged, and nothing is retried', async () => {
  const disk = new FakeDisk()
  const { raft, append, names } = await start(disk)
  await append(topics('a'))
  disk.fault = (operation, path) => (operation === 'fdatasync' && path.endsWith('.log') ? 'EIO' : null)
  const appended = [append(topics('b')), append(topics('c'))]
  for (const each of appended) await expect(each).rejects.toMatchObject({ code: 'EIO', operation: 'fdatasync' })
  expect(await raft.failed).toMatchObject({ code: 'EIO', path: LOG })
  const operations = disk.operations
  disk.fault = null
  await expect(append(topics('d'))).rejects.toMatchObject({ code: 'EIO' })
  expect(disk.operations).toBe(operations)
  expect(names()).toEqual(['a'])
})

test('more than a batch holds goes out in several, in order', async () => {
  const disk = new FakeDisk()
  const { append, batches } = await start(disk)
  const many = Array.from({ length: 25_000 }, (_, index) => topicRecord(`topic-${index}`, index))
  await Promise.all([append(many), append(topics('last'))])
  expect(batches.slice(1).map(({ records }) => records.length)).toEqual([10_000, 10_000, 5_000, 1])
  const again = await start(disk)
  expect(again.names()).toHaveLength(25_001)
  expect(again.names().at(-1)).toBe('last')
})

test('a full segment is followed by another', async () => {
  const disk = new FakeDisk()
  const { raft, append } = await start(disk, 1, 300)
  for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) await append(topics(name))
  await raft.close()
  const segments = (await disk.list('/data/__cluster_metadata-0')).filter((name) => name.endsWith('.log'))
  expect(segments.length).toBeGreaterThan(2)
  expect((await start(disk, 1, 300)).names()).toEqual(['a', 'b', 'c', 'd', 'e', 'f'])
  for (const name of [segments[1], `${segments[1]}.copy`]) disk.drop(`/data/__cluster_metadata-0/${name}`)
  await expect(start(disk)).rejects.toThrow('the segment before it is missing')
})

/** A stopped node's disk with three commands in its log, and where each batch begins. Its files have no copies. */
async function stopped(): Promise<{ disk: FakeDisk; bytes: Uint8Array; starts: number[] }> {
  const disk = new FakeDisk()
  const { raft, append } = await start(disk)
  const starts: number[] = []
  for (const name of ['a', 'b', 'c']) {
    starts.push(disk.bytesOf(LOG).length)
    await append(topics(name))
  }
  await raft.close()
  dropCopies(disk)
  return { disk, bytes: disk.bytesOf(LOG).slice(), starts }
}

function dropCopies(disk: FakeDisk): void {
  for (const path of disk.names.keys()) if (path.endsWith('.copy')) disk.drop(path)
}

test('a torn tail is truncated, wherever it is torn', async () => {
  const { disk, bytes, starts } = await stopped()
  for (let length = starts[2]!; length < bytes.length; length++) {
    disk.setBytes(LOG, bytes.slice(0, length))
    dropCopies(disk)
    const node = await start(disk)
    expect(node.names()).toEqual(['a', 'b'])
    await node.append(topics('d'))
    await node.raft.close()
    expect((await start(disk)).names()).toEqual(['a', 'b', 'd'])
  }
})

test('a tail of zeros or of other garbage is truncated', async () => {
  const { disk, bytes } = await stopped()
  const random = seededRandom(7)
  for (const tail of [new Uint8Array(5000), Uint8Array.from({ length: 5000 }, () => random())]) {
    disk.setBytes(LOG, Buffer.concat([bytes, tail]))
    dropCopies(disk)
    expect((await start(disk)).names()).toEqual(['a', 'b', 'c'])
  }
})

test('corruption before the last batch is an error that names file and position, and truncates nothing', async () => {
  const { disk, bytes, starts } = await stopped()
  for (let at = starts[1]!; at < starts[2]!; at++) {
    const damaged = bytes.slice()
    damaged[at]! ^= 0x10
    disk.setBytes(LOG, damaged)
    const failure = await start(disk).then(
      () => null,
      (error: unknown) => error,
    )
    expect(failure, `byte ${at}`).toBeInstanceOf(CorruptLogError)
    expect(failure).toMatchObject({ file: LOG, position: starts[1] })
    expect(disk.bytesOf(LOG)).toEqual(damaged)
  }
})

describe('a file with a copy', () => {
  const NAMES = ['a', 'b', 'c', 'd', 'e', 'f']
  const DIRECTORY = '/data/__cluster_metadata-0'

  async function written(): Promise<FakeDisk> {
    const disk = new FakeDisk()
    const { raft, append } = await start(disk, 1, 300)
    for (const [i, name] of NAMES.entries()) await append([topicRecord(name, i)])
    await raft.close()
    return disk
  }

  test('is mended, whichever bit is flipped, wherever it is cut, and if it is removed', async () => {
    const whole = await written()
    const paths = [...whole.names.keys()].filter((path) => /(\.log|quorum-state)(\.copy)?$/.test(path))
    expect(paths.length).toBeGreaterThan(7)
    for (const path of paths) {
      const bytes = whole.bytesOf(path)
      const harms: ((disk: FakeDisk) => void)[] = [(disk) => disk.drop(path)]
      for (let at = 0; at < bytes.length; at += 3) {
        harms.push((disk) => disk.setBytes(path, bytes.slice(0, at)))
        harms.push((disk) =>
          disk.setBytes(
            path,
            bytes.map((byte, i) => (i === at ? byte ^ (2 << (at % 7)) : byte)),
          ),
        )
      }
      for (const [i, harm] of harms.entries()) {
        const disk = whole.afterProcessKill()
        harm(disk)
        const node = await start(disk, 1, 300)
        expect([node.raft.epoch, ...node.names()], `${path}, harm ${i}`).toEqual([2, ...NAMES])
        await node.raft.close()
        const original = path.replace(/\.copy$/, '')
        expect(disk.bytesOf(`${original}.copy`)).toEqual(disk.bytesOf(original))
      }
    }
  })

  /** The file's first block can be neither read nor written in part, for as long as the file is the same. */
  function spoil(disk: FakeDisk, path: string): void {
    const inode = disk.names.get(path)
    const isSpoilt = (other: string) => other === path && disk.names.get(path) === inode
    disk.isUnreadable = isSpoilt
    disk.fault = (operation, other) => (operation === 'write' && isSpoilt(other) ? 'EIO' : null)
  }

  test('is replaced by a new file if it has a bad block', async () => {
    const whole = await written()
    for (const path of [...whole.names.keys()].filter((each) => /(\.log|quorum-state)(\.copy)?$/.test(each))) {
      const disk = whole.afterProcessKill()
      spoil(disk, path)
      const node = await start(disk, 1, 300)
      expect(node.names(), path).toEqual(NAMES)
      expect(disk.isUnreadable!(path, 0, 1), path).toBe(false)
    }
  })

  test('is replaced while the node runs, and the log goes on in the new file', async () => {
    const disk = new FakeDisk()
    const { raft, append } = await start(disk)
    await append([topicRecord('a', 0)])
    spoil(disk, LOG)
    const replica = { id: 2, directoryId: uuid(2) }
    await raft.handle({ type: 'fetch', epoch: 1, replica, offset: 0, lastEpoch: 0, highWatermark: 0, waitMs: 0 })
    await append([topicRecord('b', 1)])
    await raft.close()
    dropCopies(disk)
    expect((await start(disk)).names()).toEqual(['a', 'b'])
  })

  test('stays if it does not open and has more than its copy', async () => {
    const disk = await written()
    disk.setBytes(`${LOG}.copy`, new Uint8Array())
    disk.fault = (operation, path) => (operation === 'open' && path === LOG ? 'EACCES' : null)
    await expect(start(disk, 1, 300)).rejects.toThrow('EACCES')
    disk.fault = null
    expect((await start(disk, 1, 300)).names()).toEqual(NAMES)
  })

  test('is believed if another release has written to it, or has removed it after a snapshot', async () => {
    const disk = await written()
    const stale = [...disk.names]
      .filter(([path]) => path.endsWith('.copy'))
      .map(([path, { live }]) => [path, live.slice()] as const)
    const later = await start(disk, 1, 300)
    await later.append([topicRecord('g', NAMES.length)])
    await later.raft.close()
    await makeSnapshot(disk, crc32c, {
      directory: DIRECTORY,
      id: { endOffset: later.raft.endOffset, epoch: 2 },
      wallMs: 0,
    })
    for (const path of disk.names.keys()) if (path.endsWith('.log') || path.endsWith('.copy')) disk.drop(path)
    for (const [path, bytes] of stale) await store(disk, path.slice(DIRECTORY.length + 1), bytes)

    const node = await start(disk, 1, 300)
    expect([node.raft.epoch, node.names().at(-1)]).toEqual([3, 'g'])
    expect(disk.names.has(LOG) || disk.names.has(`${LOG}.copy`)).toBe(false)
  })
})

test('a lost or unreadable vote', async () => {
  const { disk } = await stopped()
  const path = '/data/__cluster_metadata-0/quorum-state'
  disk.drop(path)
  const node = await start(disk)
  expect(node.raft.epoch).toBe(2)
  await node.raft.close()
  dropCopies(disk)
  disk.setBytes(path, new TextEncoder().encode('{"leaderId":1'))
  await expect(start(disk)).rejects.toThrow('quorum-state is not JSON')
  disk.setBytes(path, new TextEncoder().encode('{"leaderId":1,"leaderEpoch":-4,"votedId":-1,"data_version":0}'))
  await expect(start(disk)).rejects.toThrow('leaderEpoch')
  const zookeeperEra =
    '{"clusterId":"","leaderId":1,"leaderEpoch":6,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}'
  disk.setBytes(path, new TextEncoder().encode(zookeeperEra))
  expect((await start(disk)).raft.epoch).toBe(7)
})

/** Runs commands until the power is cut; says what was tried and what was acknowledged. */
async function runUntilCut(disk: FakeDisk, seed: number, prefix: string) {
  const tried: string[][] = []
  let acknowledged = 0
  let recovered: string[] | null = null
  try {
    const node = await start(disk, seed, 2000)
    recovered = node.names()
    for (let round = 0; round < 4; round++) {
      const commands = [1, 2, 3]
        .slice(0, 1 + ((seed + round) % 3))
        .map((count) =>
          Array.from({ length: count * 3 }, (_, index) => `${prefix}.${round}.${count}.${index}`.padEnd(100, 'x')),
        )
      tried.push(...commands)
      await Promise.all(commands.map((names) => node.append(topics(...names)).then(() => acknowledged++)))
    }
    await node.raft.close()
  } catch (error) {
    if (!(error instanceof PowerCut)) throw error
  }
  return { tried, acknowledged, recovered }
}

test('power is cut at every step: what was acknowledged is there, and of the rest a prefix, no command by halves', async () => {
  const whole = new FakeDisk()
  await runUntilCut(whole, 1, 'a')
  const steps = whole.operations
  expect(steps).toBeGreaterThan(40)
  for (let step = 0; step <= steps; step++) {
    for (const seed of [1, 2, 3, 4, 5]) {
      const label = `step ${step} seed ${seed}`
      const disk = new FakeDisk()
      disk.operationsLeft = step
      const first = await runUntilCut(disk, seed, 'a')
      const random = seededRandom(seed * 1000 + step)
      const after = disk.afterPowerCut(random)
      // The second run loses its power too, sometimes within recovery.
      after.operationsLeft = random() % steps
      const second = await runUntilCut(after, seed, 'b')
      const third = await start(after.afterPowerCut(random), seed, 2000)

      if (second.recovered !== null) expectPrefix(label, second.recovered, first.tried, first.acknowledged)
      const names = third.names()
      const own = names.filter((name) => name.startsWith('a'))
      expectPrefix(label, own, first.tried, first.acknowledged)
      if (second.recovered !== null) expect(own, label).toEqual(second.recovered)
      expectPrefix(label, names.slice(own.length), second.tried, second.acknowledged)
    }
  }
})

function expectPrefix(label: string, names: string[], tried: string[][], acknowledged: number): void {
  let commands = 0
  let length = 0
  while (length < names.length && commands < tried.length) length += tried[commands++]!.length
  expect(names, label).toEqual(tried.slice(0, commands).flat())
  expect(commands, label).toBeGreaterThanOrEqual(acknowledged)
}

test('a start that fails leaves no file open, whatever it fails at', async () => {
  let failures = 0
  for (let isThere = false; !isThere;) {
    const disk = new FakeDisk()
    let left = failures
    disk.fault = () => (left-- === 0 ? 'EIO' : null)
    const node = await start(disk).catch(() => null)
    isThere = left >= 0
    await node?.raft.close()
    if (!isThere) failures++
    expect(disk.files.filter(({ isClosed }) => !isClosed).map(({ path }) => path)).toEqual([])
  }
  expect(failures).toBeGreaterThan(10)
})

/** Writes what `kafka-storage format --initial-controllers` leaves in the metadata's directory. */
async function format(disk: FakeDisk, voterIds: readonly number[]): Promise<void> {
  const writer = new Writer()
  const control = (type: number, offset: number, write: () => void) => {
    writer.rewind()
    write()
    const builder = new RecordBatchBuilder(crc32c).begin({ baseOffset: offset, leaderEpoch: 0 })
    return builder.addControl(type, 0, writer.written()).finish().slice()
  }
  const voters = voterIds.map((voterId) => ({
    voterId,
    voterDirectoryId: uuid(voterId),
    endpoints: [{ name: 'CONTROLLER', host: 'localhost', port: 9093 }],
    kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 1 },
  }))
  const batches = [
    control(ControlType.KRaftVoters, 0, () => writeVotersRecord(writer, 0, { version: 0, voters })),
    control(ControlType.SnapshotFooter, 1, () => writeSnapshotFooterRecord(writer, 0, { version: 0 })),
  ]
  await disk.makeDirectory('/data/__cluster_metadata-0')
  await store(disk, '00000000000000000000-0000000000.checkpoint', Buffer.concat(batches))
}

async function store(disk: FakeDisk, name: string, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(`/data/__cluster_metadata-0/${name}`, 'write')
  await file.write(bytes, 0)
  await file.close()
}

describe('a directory of a quorum of several', () => {
  test('that was formatted is rejected by a lone node', async () => {
    const disk = new FakeDisk()
    await format(disk, [1, 2, 3])
    await expect(start(disk)).rejects.toThrow('to a cluster whose controllers are the nodes 1, 2, 3')
    await expect(start(disk)).rejects.toThrow(LogDirectoryError)
  })

  test('that has others only is rejected: this node was a broker of theirs', async () => {
    const disk = new FakeDisk()
    await format(disk, [7])
    await expect(start(disk)).rejects.toThrow('the nodes 7:')
  })

  test('of this node alone is taken, and its restart too', async () => {
    const disk = new FakeDisk()
    await format(disk, [1])
    await (await start(disk)).raft.close()
    await (await start(disk)).raft.close()
  })

  test('that has elected a leader is rejected, by its log', async () => {
    const disk = new FakeDisk()
    const { raft, append } = await start(disk)
    await append(topics('a'))
    await raft.close()
    const voters = [1, 2, 3].map((id) => ({ id, directoryId: uuid(id) }))
    const later = new ControlEncoder(crc32c).leaderChange(
      { baseOffset: 2, epoch: 1, wallMs: 0 },
      { leaderId: 2, voters, granting: voters },
      null,
    )
    const file = await disk.open(LOG, 'write')
    await file.write(later, await file.size())
    await file.close()
    await expect(start(disk)).rejects.toThrow('the nodes 1, 2, 3:')
  })

  test('whose static voters are in its quorum-state is rejected', async () => {
    const disk = new FakeDisk()
    await (await start(disk)).raft.close()
    const state = {
      clusterId: '',
      leaderId: 2,
      leaderEpoch: 3,
      votedId: -1,
      appliedOffset: 0,
      data_version: 0,
      currentVoters: [{ voterId: 1 }, { voterId: 2 }],
    }
    disk.drop('/data/__cluster_metadata-0/quorum-state')
    await store(disk, 'quorum-state', new TextEncoder().encode(JSON.stringify(state)))
    await expect(start(disk)).rejects.toThrow('the nodes 1, 2:')
  })
})

test('an absent node is worth a warning only when it stays away for longer than a restart', () => {
  const absences = new Absences()
  const failAt = (seconds: number, isLeaderHeard = true) =>
    absences.onFailure(2, 1000 * seconds, 1000 * seconds, isLeaderHeard)
  expect([0, 9, 18, 27, 30].map((seconds) => failAt(seconds))).toEqual([false, false, false, false, true])
  absences.onHeard(2)
  expect([failAt(31, false), failAt(40, false), failAt(41, false)]).toEqual([false, false, true])
  expect(failAt(100), 'it has not been asked meanwhile').toBe(false)
})
