// A shard's checkpoints on disk: which of them count, bases and deltas, and what is left after a torn write or
// corruption.

import { beforeEach, describe, expect, test } from 'vitest'
import { CHECKPOINT_COPIES, checkpointPath, readCheckpoints } from '../../../src/storage/journal/checkpoint.ts'
import { rowBytes } from '../../../src/storage/journal/checkpoint-part.ts'
import type { PartitionCheckpoint } from '../../../src/storage/journal/checkpoint-row.ts'
import { CheckpointWriter, type CheckpointWriterOptions } from '../../../src/storage/journal/checkpoint-writer.ts'
import { ProducerState } from '../../../src/storage/log/producers/producer-state.ts'
import { storeProducers } from '../../../src/storage/log/producers/stored-producers.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { seededRandom } from '../../kit/random.ts'

const DIRECTORY = '/data'

let disk: FakeDisk

beforeEach(() => {
  disk = new FakeDisk()
})

function writer(some: Partial<CheckpointWriterOptions> = {}): CheckpointWriter {
  return new CheckpointWriter({
    disk,
    directory: DIRECTORY,
    shard: 0,
    position: some.shard ?? 0,
    shards: 1,
    runEpoch: 1,
    lastGeneration: 0,
    lastSlot: -1,
    deltaBytesMin: 100_000,
    checksum: crc32c,
    ...some,
  })
}

function row(partition: number, some: Partial<PartitionCheckpoint> = {}): PartitionCheckpoint {
  return {
    topicId: uuid(1),
    partition,
    logStartOffset: 0,
    drainedOffset: 0,
    highWatermark: 0,
    segmentBaseOffset: 0,
    segmentBytes: 0,
    segmentFirstTimestamp: -1,
    segmentLargestTimestamp: -1,
    segmentLargestTimestampOffset: 0,
    leaderEpochs: [[0, 0]],
    ...some,
  }
}

function write(
  to: CheckpointWriter,
  rows: PartitionCheckpoint[],
  { from = 1, removed = [] as PartitionCheckpoint[] } = {},
): Promise<void> {
  const left = [...rows]
  return to.write(from, from, { next: () => left.shift() ?? null, removed })
}

/** The slot's bytes, which both of its files have. */
function bytesOf(slot: number): Uint8Array {
  const [bytes, copy] = pathsOf(slot).map((path) => disk.bytesOf(path).slice())
  expect(Buffer.compare(bytes!, copy!)).toBe(0)
  return bytes!
}

function setBytes(slot: number, bytes: Uint8Array): void {
  for (const path of pathsOf(slot)) disk.setBytes(path, bytes)
}

function pathsOf(slot: number): string[] {
  return Array.from({ length: CHECKPOINT_COPIES }, (_, copy) => checkpointPath(DIRECTORY, 0, slot, copy))
}

const read = () => readCheckpoints(disk, DIRECTORY, crc32c)
const readOne = async () => (await read())[0]!
const heads = async () =>
  (await read()).map(({ runEpoch, shard, generation }) => `run ${runEpoch} shard ${shard} generation ${generation}`)
const drained = async () =>
  Object.fromEntries((await readOne()).partitions.map(({ partition, drainedOffset }) => [partition, drainedOffset]))

describe('the valid checkpoints', () => {
  test('a run counts once each of its shards has a checkpoint', async () => {
    await write(writer({ shards: 2 }), [])
    expect(await heads()).toEqual([])
    await write(writer({ shards: 2, shard: 1 }), [])
    expect(await heads()).toEqual(['run 1 shard 0 generation 1', 'run 1 shard 1 generation 1'])
  })

  test('the latest checkpoint of each shard counts', async () => {
    await write(writer({ shards: 2 }), [])
    const second = writer({ shards: 2, shard: 1 })
    await write(second, [])
    await write(second, [])
    expect(await heads()).toEqual(['run 1 shard 0 generation 1', 'run 1 shard 1 generation 2'])
  })

  test('a crash before all shards have a checkpoint leaves the previous run valid, whatever the shard count', async () => {
    await write(writer({ lastGeneration: 3 }), [])
    const { generation: lastGeneration, slot: lastSlot } = await readOne()
    for (let start = 0; start < 2; start++) {
      await write(writer({ runEpoch: 2, shards: 2, lastGeneration, lastSlot }), [])
      expect(await heads()).toEqual(['run 1 shard 0 generation 4'])
    }
    // The next start, again with another shard count, completes.
    for (const shard of [0, 1, 2]) {
      const last = shard === 0 ? { lastGeneration, lastSlot } : {}
      await write(writer({ runEpoch: 3, shards: 3, shard, ...last }), [])
    }
    expect(await heads()).toEqual([
      'run 3 shard 0 generation 5',
      'run 3 shard 1 generation 1',
      'run 3 shard 2 generation 1',
    ])
  })

  test('leftovers of other shard counts are ignored', async () => {
    for (const shard of [0, 1, 2]) await write(writer({ shards: 3, shard }), [])
    await write(writer({ runEpoch: 2, lastGeneration: 1, lastSlot: 0 }), [])
    expect(await heads()).toEqual(['run 2 shard 0 generation 2'])
  })

  test('a torn base leaves the previous run valid', async () => {
    await write(writer(), [row(0)])
    await write(writer({ runEpoch: 2, lastGeneration: 1, lastSlot: 0 }), [row(0)])
    await tear(1, 1)
    expect(await heads()).toEqual(['run 1 shard 0 generation 1'])
  })
})

describe('deltas', () => {
  test('carry changed rows, removed partitions and the sequence to replay from', async () => {
    const one = writer()
    await write(
      one,
      [0, 1, 2, 3].map((partition) => row(partition)),
    )
    await write(one, [row(1, { drainedOffset: 10 })], { from: 5 })
    await write(one, [row(2, { drainedOffset: 20 }), row(7)], { from: 9, removed: [row(3)] })
    expect(await drained()).toEqual({ 0: 0, 1: 10, 2: 20, 7: 0 })
    const { generation, replayFromSequence, unsyncedSequence, slot } = await readOne()
    expect([generation, replayFromSequence, unsyncedSequence, slot]).toEqual([3, 9, 9, 0])
    expect([...disk.names.keys()]).toEqual(pathsOf(0))
  })

  test('cost only the rows that changed', async () => {
    const one = writer()
    expect(rowBytes(row(0))).toBe(104)
    await write(
      one,
      Array.from({ length: 5000 }, (_, partition) => row(partition)),
    )
    const baseBytes = one.bytesWritten
    expect(baseBytes).toBe(2 * (72 + 5000 * 104))
    await write(one, [row(1), row(2)])
    expect(one.bytesWritten - baseBytes).toBe(2 * (72 + 208))
  })

  test('end before a torn one, wherever it is torn', async () => {
    const one = writer()
    await write(one, [row(0), row(1)])
    await write(one, [row(0, { drainedOffset: 1 })])
    const whole = bytesOf(0).length
    await write(one, [row(0, { drainedOffset: 2 }), row(1, { drainedOffset: 2 })])
    const bytes = bytesOf(0)
    for (let at = whole; at < bytes.length; at++) {
      const torn = bytes.slice()
      torn[at]! ^= 0x10
      setBytes(0, torn)
      expect(await drained(), `torn at ${at}`).toEqual({ 0: 1, 1: 0 })
      setBytes(0, bytes.subarray(0, at))
      expect(await drained(), `ends at ${at}`).toEqual({ 0: 1, 1: 0 })
    }
    setBytes(0, bytes)
    expect(await drained()).toEqual({ 0: 2, 1: 2 })
  })

  test('from an earlier use of the slot do not continue its new base', async () => {
    const one = writer()
    await write(one, [row(0)])
    await write(one, [row(0, { drainedOffset: 5 })])
    const old = bytesOf(0)
    // A new base of the same length is written, and the old deltas remain after it.
    await write(writer({ runEpoch: 2, lastGeneration: 2, lastSlot: 1 }), [row(0, { drainedOffset: 7 })])
    const base = bytesOf(0)
    expect(base.length).toBe(176)
    setBytes(0, Buffer.concat([base, old.subarray(176)]))
    expect(await drained()).toEqual({ 0: 7 })
  })

  test('that outgrow the base start a new base in the other slot', async () => {
    const one = writer()
    const wide = Array.from({ length: 200 }, (_, i): [number, number] => [i, i * 10])
    const rows = Array.from({ length: 500 }, (_, partition) => row(partition, { leaderEpochs: wide }))
    await write(one, rows)
    let deltas = 0
    while (!one.isBaseDue) {
      await write(one, rows.slice(0, 100))
      deltas++
    }
    const baseBytes = 72 + 500 * rowBytes(rows[0]!)
    expect(deltas).toBe(Math.ceil(baseBytes / (72 + baseBytes / 5)))
    await write(
      one,
      rows.map((each) => ({ ...each, drainedOffset: 3 })),
    )
    expect([one.basesWritten, (await readOne()).slot, (await readOne()).generation]).toEqual([2, 1, deltas + 2])
    // While the new base is incomplete, the other slot is the valid one.
    await tear(1, 1)
    expect([(await readOne()).slot, (await readOne()).generation]).toEqual([0, deltas + 1])
  })
})

test('a row is decoded as it was encoded', async () => {
  const producers = new ProducerState()
  for (const offset of [7, 2 ** 50]) producers.record(2 ** 53 - 1, 32767, 2 ** 31 - 1, 5, offset, -1, -1)
  producers.resume(0, 0, 1)
  const full = row(2 ** 31 - 1, {
    logStartOffset: 2 ** 40,
    drainedOffset: 2 ** 53 - 1,
    highWatermark: 2 ** 52,
    segmentBaseOffset: 2 ** 41,
    segmentBytes: 2 ** 31 - 1,
    segmentFirstTimestamp: 1_700_000_000_000,
    segmentLargestTimestamp: 1_800_000_000_000,
    segmentLargestTimestampOffset: 2 ** 31 - 1,
    leaderEpochs: [
      [0, 0],
      [2 ** 31 - 1, 2 ** 50],
    ],
    producers: storeProducers(producers, 2 ** 53 - 1),
  })
  await write(writer(), [row(1), full, row(3)])
  expect((await readOne()).partitions[1]).toEqual(full)
})

test('a power cut at any operation leaves the last checkpoint or the one in flight', async () => {
  for (let cutAfter = 0, isWhole = false; !isWhole; cutAfter++) {
    for (let seed = 0; seed < 5; seed++) {
      disk = new FakeDisk()
      const one = writer()
      const rows = (drainedOffset: number) => [0, 1, 2].map((partition) => row(partition, { drainedOffset }))
      await write(one, rows(1))
      disk.operationsLeft = cutAfter
      let written = 1
      isWhole = true
      try {
        for (let generation = 2; generation < 6; generation++) {
          // Bases are written too, as after a restart.
          const to =
            generation < 4 ? one : writer({ runEpoch: 2, lastGeneration: generation - 1, lastSlot: generation % 2 })
          await write(to, rows(generation))
          written = generation
        }
      } catch {
        isWhole = false
      }
      disk = disk.afterPowerCut(seededRandom(cutAfter * 10 + seed))
      const { partitions } = await readOne()
      const [first] = partitions
      expect(partitions.map(({ drainedOffset }) => drainedOffset)).toEqual([1, 1, 1].map(() => first!.drainedOffset))
      expect([written, written + 1], `cut after ${cutAfter}, seed ${seed}`).toContain(first!.drainedOffset)
    }
  }
})

describe('one of the two files is corrupt', () => {
  /** Writes a base and two deltas into slot 0, then the same into slot 1. */
  async function history(): Promise<void> {
    for (const [runEpoch, drainedOffset] of [10, 20].entries()) {
      const one = writer({ runEpoch: runEpoch + 1, lastGeneration: runEpoch * 3, lastSlot: runEpoch - 1 })
      await write(one, [row(0), row(1, { drainedOffset })])
      await write(one, [row(0, { drainedOffset: drainedOffset + 1 })])
      await write(one, [row(0, { drainedOffset: drainedOffset + 2 })])
    }
  }

  test('anywhere: the other one has the last checkpoint', async () => {
    await history()
    const lastBytes = 72 + 104
    for (const path of [...pathsOf(0), ...pathsOf(1)]) {
      const bytes = disk.bytesOf(path)
      for (let at = 0; at < bytes.length; at++) {
        const corrupt = bytes.slice()
        corrupt[at]! ^= 0x10
        disk.setBytes(path, corrupt)
        expect(await drained(), `${path} at ${at}`).toEqual({ 0: 22, 1: 20 })
        // Corruption in the last part cannot be told from a torn write.
        const isReported = pathsOf(1).includes(path) && at < bytes.length - lastBytes
        expect((await readOne()).corruptPath, `${path} at ${at}`).toBe(isReported ? path : null)
      }
      disk.setBytes(path, bytes)
    }
  })

  test('or missing', async () => {
    await history()
    const whole = disk
    for (const path of pathsOf(1)) {
      disk = whole.afterProcessKill()
      disk.drop(path)
      expect(await drained()).toEqual({ 0: 22, 1: 20 })
    }
  })
})

test('a checkpoint has version 2 only if a log may have gaps, so that older releases can read the others', async () => {
  const versionOf = (slot: number) => new DataView(bytesOf(slot).buffer).getUint32(8, true)
  await write(writer(), [row(0), row(1)])
  expect(versionOf(0)).toBe(1)
  await write(writer({ lastGeneration: 1, lastSlot: 0 }), [row(0), row(1, { isSparse: true })])
  expect(versionOf(1)).toBe(2)
  expect((await readOne()).partitions.map(({ isSparse }) => isSparse)).toEqual([undefined, true])
})

test('a checkpoint with a tiered log has version 3', async () => {
  await write(writer(), [row(0, { isTiered: true }), row(1, { isSparse: true })])
  expect(new DataView(bytesOf(0).buffer).getUint32(8, true)).toBe(3)
  expect((await readOne()).partitions.map(({ isTiered }) => isTiered)).toEqual([true, undefined])
})

test('an unknown version is an error, and a file that is no checkpoint is ignored', async () => {
  await write(writer(), [row(0)])
  const bytes = bytesOf(0)
  const view = new DataView(bytes.buffer)
  view.setUint32(8, 5, true)
  setBytes(0, bytes)
  // Its checksum tells a later version from a torn header.
  expect(await read()).toEqual([])
  view.setUint32(4, 0, true)
  view.setUint32(4, crc32c(bytes, 0, 72, 0), true)
  setBytes(0, bytes)
  await expect(read()).rejects.toThrow(`${pathsOf(0)[0]}: unsupported checkpoint version 5; the latest known is 4`)
  setBytes(0, new TextEncoder().encode('a4b0c1d2\n{"version":1}'))
  expect(await read()).toEqual([])
})

test('hostile counts and lengths are rejected', async () => {
  await write(writer(), [row(0)])
  const whole = bytesOf(0)
  // In the header: body bytes, rows, removed partitions; in the row: bytes, epochs, producers.
  for (const at of [32, 56, 60, 72 + 20, 72 + 80, 72 + 84]) {
    for (const value of [0, 2, 99, 101, 2 ** 31, 2 ** 32 - 1]) {
      const bytes = whole.slice()
      const view = new DataView(bytes.buffer)
      if (view.getUint32(at, true) === value) continue
      view.setUint32(at, value, true)
      view.setUint32(40, crc32c(bytes, 72, 104, 0), true)
      view.setUint32(4, 0, true)
      view.setUint32(4, crc32c(bytes, 0, 72, 0), true)
      setBytes(0, bytes)
      const reading = read()
      if (at === 32) expect(await reading, `${value} at ${at}`).toEqual([])
      else await expect(reading, `${value} at ${at}`).rejects.toThrow(`${pathsOf(0)[0]}: `)
    }
  }
})

async function tear(slot: number, bytes: number): Promise<void> {
  const whole = bytesOf(slot)
  setBytes(slot, whole.subarray(0, whole.length - bytes))
}

test('a checkpoint whose second file cannot be opened leaves the first one closed', async () => {
  disk.fault = (operation) => (operation === 'open' && disk.files.length === 1 ? 'ENOSPC' : null)
  await expect(write(writer(), [row(0)])).rejects.toThrow('ENOSPC')
  expect(disk.files.map(({ isClosed }) => isClosed)).toEqual([true])
})
