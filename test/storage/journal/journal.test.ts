// One shard's journal: how writes gather, what is reported when, and how its files rotate. The test plays the disk
// thread: `written` and `synced` are its steps.

import { beforeEach, describe, expect, test } from 'vitest'
import type { Crc32c } from '../../../src/base/lib/crc32c.ts'
import type { DiskFile } from '../../../src/base/lib/env.ts'
import { errnoOf } from '../../../src/base/lib/errno.ts'
import { Arena, createArenaMemory } from '../../../src/base/memory/arena.ts'
import {
  DISK_QUIET,
  DISK_RING_WRITTEN,
  DISK_WAIT,
  PROGRESS_DONE,
  PROGRESS_ERRNO,
  PROGRESS_WORDS,
  PROGRESS_WRITTEN,
  RING_SYNCED,
} from '../../../src/base/native/contract.ts'
import { journalPath } from '../../../src/storage/journal/checkpoint.ts'
import { CorruptJournalError } from '../../../src/storage/journal/corrupt-journal-error.ts'
import { Journal } from '../../../src/storage/journal/journal.ts'
import { checkHeadlessFiles, type ReplayOptions, replayJournal } from '../../../src/storage/journal/replay.ts'
import type { SpareTime } from '../../../src/storage/journal/spare-time.ts'
import {
  decodeEntry,
  decodeWriteHeader,
  type JournalEntry,
  paddedLength,
} from '../../../src/storage/journal/write-format.ts'
import { Batch } from '../../../src/storage/log/batch.ts'
import { ENTRY_APPEND, ENTRY_LOG_START } from '../../../src/storage/log/entry-kinds.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'

const FILES = 3
const FILE_BYTES = 64 * 1024
const WRITE_BYTES = 20_000
const checksum: Crc32c = crc32c

class World {
  readonly disk: FakeDisk
  readonly arena = new Arena(createArenaMemory(8 << 20, 1 << 20))
  readonly progress = new Int32Array(PROGRESS_WORDS)
  readonly events: string[] = []
  readonly journal: Journal
  readonly submitted: { file: number; position: number; bytes: Buffer }[] = []
  files: DiskFile[] = []
  ticket = 0
  /** The generation of the last checkpoint. */
  generation = 1
  offset = 0
  /** Batches to carry, at the head of the next write that has room for them. */
  readonly carried: Batch[] = []
  /** The place in the arena where batches are built, one after the other. */
  readonly home: number
  used = 0
  /** The flags of each write that the ring received. */
  readonly ringFlags: number[] = []
  readonly spareTime = {
    isAvailable: false,
    isDiskQuick: false,
    beginWait: () => undefined,
    endWait: () => undefined,
    onWriteStarted: () => undefined,
    onWriteSynced: () => undefined,
  }

  static async open(disk = new FakeDisk(), runEpoch = 7, hasTime = false): Promise<World> {
    const files: DiskFile[] = []
    for (let number = 0; number < FILES; number++) {
      const file = await disk.open(journalPath('data', 0, number), 'write')
      if ((await file.size()) === 0) await file.write(new Uint8Array(FILE_BYTES), 0)
      files.push(file)
    }
    return new World(disk, files, runEpoch, hasTime)
  }

  private constructor(disk: FakeDisk, files: DiskFile[], runEpoch: number, hasTime: boolean) {
    this.disk = disk
    this.files = files
    this.home = this.arena.allocate(4 << 20)
    this.spareTime.isAvailable = hasTime
    const { carried } = this
    this.journal = new Journal({
      shard: 0,
      runEpoch,
      fileBytes: FILE_BYTES,
      writeBytesMax: WRITE_BYTES,
      arena: this.arena,
      queue: {
        submit: (descriptor, position, slices, count) => {
          const parts: Uint8Array[] = []
          for (let i = 0; i < count; i++) {
            const [, offset, length] = slices.subarray(i * 3, i * 3 + 3)
            parts.push(this.arena.bytes.slice(offset!, offset! + length!))
          }
          const joined = Buffer.concat(parts)
          const bytes = Buffer.concat([joined], paddedLength(joined.length))
          this.submitted.push({ file: files.findIndex((file) => file.descriptor === descriptor), position, bytes })
          return ++this.ticket
        },
        uncork: () => undefined,
        close: () => undefined,
      },
      progress: this.progress,
      // A ring that the shard blocks on: a write is fsynced as soon as it is submitted.
      ring: hasTime
        ? { submit: (...given) => this.ringFlags.push(given[4]), poll: () => RING_SYNCED, close: () => undefined }
        : null,
      spareTime: this.spareTime as unknown as SpareTime,
      checksum,
      checkpointGeneration: () => this.generation,
      oldestSequence: () => Number.POSITIVE_INFINITY,
      supply: () => undefined,
      listener: {
        onWritten: (batch) => this.events.push(`written ${batch.baseOffset}`),
        onDurable: (batch) => this.events.push(`durable ${batch.baseOffset}`),
        onWriteStarted: () => undefined,
        onWriteDurable: () => this.events.push('fsynced'),
        onFileFull: () => this.events.push('file full'),
        onFailure: (error) => this.events.push(error.message),
      },
      carried: {
        get isEmpty() {
          return carried.length === 0
        },
        onWriteStarting: (journal: Journal, sequence: number, bytesMax: number) => {
          let bytes = 0
          while (this.carried.length > 0 && bytes + 48 + this.carried[0]!.length <= bytesMax) {
            bytes += 48 + this.carried[0]!.length
            journal.addCarried(this.carried.shift()!)
          }
          this.events.push(`${sequence} starts with ${bytes}`)
        },
        onNoRoom: () => this.events.push('no room'),
        onWriteDurable: () => undefined,
      },
    })
    for (const file of files) this.journal.addFile(file)
  }

  enqueue(length: number, waits = false): Batch {
    const batch = new Batch()
    const identity = { partition: 5 }
    batch.log = {
      topicIdWords: Int32Array.of(1, 2, 3, 4),
      identity,
      partition: { isLeader: false },
    } as unknown as PartitionLog
    batch.offset = this.home + this.used
    batch.length = length
    batch.baseOffset = this.offset
    batch.nextOffset = ++this.offset
    batch.leaderEpoch = 9
    // The body repeats the batch's offset, and the CRC covers all of it.
    this.arena.bytes.fill(batch.baseOffset & 0xff, batch.offset, batch.offset + length)
    batch.crc = crc32c(this.arena.bytes, batch.offset, length, 0) | 0
    batch.isWriteAwaited = waits
    this.used += Math.ceil(length / 8) * 8
    this.journal.enqueue(batch)
    return batch
  }

  /** Enqueues an entry without a batch. Its offset is the log end. */
  enqueueLogStart(): Batch {
    const batch = new Batch()
    batch.log = {
      topicIdWords: Int32Array.of(1, 2, 3, 4),
      identity: { partition: 5 },
      partition: {},
    } as unknown as PartitionLog
    batch.kind = ENTRY_LOG_START
    batch.baseOffset = this.offset
    batch.nextOffset = this.offset
    batch.onDurable = () => this.events.push(`begins at ${batch.baseOffset}`)
    this.journal.enqueue(batch)
    return batch
  }

  written(): void {
    const { file, position, bytes } = this.submitted.at(-1)!
    const path = journalPath('data', 0, file)
    this.disk.bytesOf(path).set(bytes, position)
    Atomics.store(this.progress, PROGRESS_WRITTEN, this.ticket)
  }

  synced(): void {
    Atomics.store(this.progress, PROGRESS_DONE, this.ticket)
  }

  /** Completes everything that is enqueued, write by write. */
  flush(): void {
    this.journal.pump()
    while (!this.journal.isIdle) {
      const before = this.submitted.length
      this.written()
      this.synced()
      this.journal.pump()
      if (this.submitted.length === before && !this.journal.isIdle) return
    }
  }

  async replay(fromSequence = 1, runEpoch = 7): Promise<{ offsets: number[]; next: number }> {
    const arena = new Arena(createArenaMemory(1 << 20, 1 << 16))
    const offsets: number[] = []
    const options = this.replayOptions(arena, offsets, fromSequence, runEpoch)
    const next = await replayJournal(options)
    await checkHeadlessFiles(options)
    expect(arena.heldBytes()).toBe(0)
    return { offsets, next }
  }

  private replayOptions(arena: Arena, offsets: number[], fromSequence: number, runEpoch: number): ReplayOptions {
    return {
      disk: this.disk,
      directory: 'data',
      shard: 0,
      runEpoch,
      generation: 1,
      fromSequence,
      arena,
      checksum,
      isBatchIntact: (offset: number, { length, crc }: JournalEntry) =>
        (crc32c(arena.bytes, offset, length, 0) | 0) === crc,
      onEntry: ({ kind, baseOffset }) => offsets.push(kind === ENTRY_APPEND ? baseOffset : -baseOffset),
      onFileEnd: async () => undefined,
    }
  }

  corrupt(file: number, at: number): void {
    const bytes = this.disk.bytesOf(journalPath('data', 0, file))
    bytes[at]! ^= 0xff
  }
}

let world: World

beforeEach(async () => {
  world = await World.open()
})

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)

describe('journal writes', () => {
  test('have exactly these bytes', () => {
    world.generation = 5
    world.enqueue(10)
    world.enqueue(3)
    world.journal.pump()
    const { file, position, bytes } = world.submitted[0]!
    expect([file, position, bytes.length]).toEqual([0, 0, 4096])
    const crc = bytes.readUInt32LE(4)
    expect(bytes.toString('hex', 0, 64)).toBe(
      `4d4a4731${bytes.toString('hex', 4, 8)}01000000000000000000000000000000` +
        '070000000000000002000000ad000000' +
        '0500000000000000' +
        '00'.repeat(16),
    )
    bytes.writeUInt32LE(0, 4)
    expect(crc32c(bytes, 0, 160, 0)).toBe(crc)
    expect(bytes.toString('hex', 64, 104)).toBe(
      '0100000002000000030000000400000005000000010000000000000000000000' + '0a00000001000000',
    )
    expect(bytes.subarray(160, 173)).toEqual(Buffer.from([...new Array(10).fill(0), 1, 1, 1]))
    expect(bytes.subarray(173).every((byte) => byte === 0)).toBe(true)
  })

  test('are in flight one at a time, while the next one gathers', () => {
    world.enqueue(100)
    world.journal.pump()
    for (let i = 0; i < 3; i++) world.enqueue(100)
    world.journal.pump()
    expect([world.submitted.length, world.events]).toEqual([1, []])
    world.written()
    world.journal.pump()
    expect(world.events.splice(0)).toEqual(['written 0'])
    world.journal.pump()
    expect(world.events).toEqual([])
    world.synced()
    world.journal.pump()
    expect(world.events.splice(0)).toEqual(['durable 0', 'fsynced'])
    expect([world.submitted.length, world.submitted[1]!.position]).toEqual([2, 4096])
    // The write and the fsync both complete between two polls, and both are reported.
    world.written()
    world.synced()
    world.journal.pump()
    expect(world.events).toEqual([
      ...range(1, 4).map((i) => `written ${i}`),
      ...range(1, 4).map((i) => `durable ${i}`),
      'fsynced',
    ])
    expect([world.journal.isIdle, world.journal.unsyncedSequence]).toEqual([true, 3])
  })

  test('take the batches that fit, and leave the rest to the next', () => {
    for (let i = 0; i < 5; i++) world.enqueue(8000)
    world.flush()
    expect(
      world.submitted.map(
        ({ bytes }) => decodeWriteHeader(new Int32Array(new Uint8Array(bytes).buffer), 0, bytes.length)!.entries,
      ),
    ).toEqual([2, 2, 1])
    expect(() => world.enqueue(WRITE_BYTES)).toThrow('fits a journal write')
    const { length } = world.enqueue(world.journal.batchBytesMax)
    world.flush()
    expect(world.events.at(-2)).toBe('durable 6')
    expect(length).toBe(WRITE_BYTES - 112)
  })

  test('report a failure, and stop after it', () => {
    world.enqueue(100)
    world.journal.pump()
    Atomics.store(world.progress, PROGRESS_ERRNO, errnoOf('ENOSPC'))
    world.enqueue(100)
    world.journal.pump()
    expect(world.events).toEqual(['write the journal: ENOSPC'])
    expect(world.submitted).toHaveLength(1)
  })
})

describe('files', () => {
  test('rotate, and wait for one that is not released', () => {
    // Three writes of 20 KiB fill a file of 64.
    for (let i = 0; i < 9; i++) world.enqueue(19_000)
    world.flush()
    expect(world.submitted.map(({ file }) => file)).toEqual([0, 0, 0, 1, 1, 1, 2, 2, 2])
    expect(world.events.filter((each) => each === 'file full')).toHaveLength(2)
    world.enqueue(19_000)
    world.flush()
    expect(world.submitted).toHaveLength(9)
    // Write 3 is the last of file 0, so a checkpoint before it does not free the file.
    world.journal.release(3)
    expect(world.submitted).toHaveLength(9)
    world.journal.release(4)
    expect([world.submitted.length, world.submitted.at(-1)!.file, world.submitted.at(-1)!.position]).toEqual([10, 0, 0])
    world.flush()
    expect(world.events.at(-2)).toBe('durable 9')
  })
})

test('on a disk with larger sectors, writes fill whole ones, and are replayed', async () => {
  const world = await World.open()
  for (const file of world.files) world.journal.addFile(file, 16_384)
  for (const length of [100, 9000]) {
    world.enqueue(length)
    world.flush()
  }
  const extents = world.submitted.map(({ position, bytes }) => [position / 16_384, bytes.length / 16_384])
  expect(extents).toEqual([0, 1].map((sector) => [sector, 1]))
  expect(await world.replay()).toEqual({ offsets: [0, 1], next: 3 })
})

describe('carried batches', () => {
  test('come first in a write, before the new ones', async () => {
    const first = world.enqueue(100)
    const second = world.enqueue(200)
    world.flush()
    expect([first.sequence, second.sequence]).toEqual([1, 1])
    world.carried.push(first, second)
    world.enqueue(300)
    world.flush()
    expect(world.events.slice(-4)).toEqual(['2 starts with 396', 'written 2', 'durable 2', 'fsynced'])
    expect((await world.replay()).offsets).toEqual([0, 1, 0, 1, 2])
  })

  test('get a write of their own when nothing is new', async () => {
    const first = world.enqueue(100)
    world.flush()
    world.carried.push(first)
    expect(world.journal.isIdle).toBe(true)
    world.journal.pump()
    expect(world.journal.isIdle).toBe(false)
    world.flush()
    expect([world.journal.isIdle, world.journal.unsyncedSequence]).toEqual([true, 3])
    expect(await world.replay()).toEqual({ offsets: [0, 0], next: 3 })
  })

  test('leave room for the batch that has waited longest', () => {
    const first = world.enqueue(5000)
    world.flush()
    world.carried.push(first)
    world.enqueue(15_000)
    world.enqueue(100)
    world.flush()
    expect(world.events.filter((each) => each.includes('starts'))).toEqual(['2 starts with 0', '3 starts with 5048'])
  })

  test('are given up when no file is free, and do not keep new batches from the file that is freed', () => {
    for (let i = 0; i < 9; i++) world.enqueue(19_000)
    world.flush()
    world.carried.push(world.enqueue(19_000))
    world.journal.pump()
    expect([world.submitted.length, world.events.at(-1)]).toEqual([9, 'no room'])
    world.carried.length = 0
    world.journal.release(4)
    world.flush()
    expect([world.submitted.length, world.events.at(-2)]).toEqual([10, 'durable 9'])
  })
})

test('entries without a batch are reported in order, and replayed in order', async () => {
  world.enqueue(100)
  world.enqueueLogStart()
  world.enqueue(100)
  world.flush()
  expect(world.events).toEqual([
    'written 0',
    'written 1',
    'written 1',
    'durable 0',
    'begins at 1',
    'durable 1',
    'fsynced',
  ])
  expect((await world.replay()).offsets).toEqual([0, -1, 1])
  // An unknown kind comes from a later release.
  const { bytes } = world.submitted[0]!
  bytes.writeInt32LE(99, 64 + 48 + 20)
  bytes.writeUInt32LE(0, 4)
  bytes.writeUInt32LE(crc32c(bytes, 0, 64 + 3 * 48, 0), 4)
  world.disk.bytesOf(journalPath('data', 0, 0)).set(bytes)
  await expect(world.replay()).rejects.toThrow('write 1 has an entry of kind 99')
})

test('the oldest file must be freed when fewer than two are free', () => {
  const free: number[] = []
  for (let i = 0; i < 9; i++) {
    world.enqueue(19_000)
    world.flush()
    free.push(world.journal.files.sequenceToFree)
  }
  // Files hold three writes each, so from the second file's first write on only one is free.
  expect(free).toEqual([0, 0, 0, 4, 4, 4, 4, 4, 4])
  world.journal.release(4)
  expect(world.journal.files.sequenceToFree).toBe(7)
})

describe('replay', () => {
  test('returns every write, from any sequence on', async () => {
    for (let i = 0; i < 8; i++) {
      world.enqueue(19_000)
      world.flush()
    }
    expect(await world.replay()).toEqual({ offsets: range(0, 8), next: 9 })
    expect(await world.replay(5)).toEqual({ offsets: range(4, 8), next: 9 })
    expect(await world.replay(9)).toEqual({ offsets: [], next: 9 })
    expect(await world.replay(1, 8)).toEqual({ offsets: [], next: 1 })
  })

  test('a write that names a later checkpoint than was read shows that the checkpoint is corrupt', async () => {
    world.enqueue(19_000)
    world.flush()
    world.generation = 3
    world.enqueue(19_000)
    world.flush()
    const message =
      'checkpoint of shard 0: generation 3 was durable when journal write 2 was written, and 1 is the last that can be read'
    await expect(world.replay()).rejects.toThrow(new CorruptJournalError(message))
    // That says nothing about another run.
    expect(await world.replay(1, 8)).toEqual({ offsets: [], next: 1 })
  })

  test('skips the stale content of a reused file', async () => {
    for (let i = 0; i < 14; i++) {
      world.enqueue(19_000)
      world.flush()
      if (i === 8) world.journal.release(7)
    }
    // Files: 0 has writes 10 to 12, 1 has 13 and 14 and then 6, 2 has 7 to 9.
    expect(await world.replay(7)).toEqual({ offsets: range(6, 14), next: 15 })
  })

  test('ends before a torn last write, wherever it is torn', async () => {
    for (const at of [0, 5, 8, 16, 24, 36, 64, 100, 108, 111, 112, 5000, 19_111]) {
      const torn = await World.open()
      for (let i = 0; i < 3; i++) {
        torn.enqueue(19_000)
        torn.flush()
      }
      torn.corrupt(0, 2 * 20_480 + at)
      expect(await torn.replay(), `torn at ${at}`).toEqual({ offsets: [0, 1], next: 3 })
    }
  })

  test('fails on corruption that a later write proves, in the same file or the next', async () => {
    for (let i = 0; i < 5; i++) {
      world.enqueue(19_000)
      world.flush()
    }
    for (const at of [0, 8, 70, 3000, 20_480, 20_480 + 9000, 2 * 20_480 + 64]) {
      world.corrupt(0, at)
      await expect(world.replay(), `corrupt at ${at}`).rejects.toThrow(CorruptJournalError)
      world.corrupt(0, at)
    }
    // Writes that are no longer needed may be corrupt.
    world.corrupt(0, 3000)
    expect(await world.replay(4)).toEqual({ offsets: [3, 4], next: 6 })
  })

  test('continues after corruption in writes that are no longer needed', async () => {
    for (let i = 0; i < 5; i++) {
      world.enqueue(8000)
      world.flush()
    }
    for (const at of [0, 3000, 8192, 8192 + 4, 8192 + 3000]) {
      world.corrupt(0, at)
      // A file without its first write is skipped, unless it is the last one: then it counts as corrupt.
      if (at > 0) expect(await world.replay(3), `corrupt at ${at}`).toEqual({ offsets: [2, 3, 4], next: 6 })
      else for (const from of [3, 5]) await expect(world.replay(from)).rejects.toThrow(CorruptJournalError)
      await expect(world.replay(1), `corrupt at ${at}`).rejects.toThrow(CorruptJournalError)
      world.corrupt(0, at)
    }
  })

  test('leaves a file whose first write is unreadable to the salvage', async () => {
    for (let i = 0; i < 2; i++) {
      world.enqueue(8000)
      world.flush()
    }
    for (const at of [0, 4, 10, 24, 70]) {
      world.corrupt(0, at)
      await expect(world.replay(), `corrupt at ${at}`).rejects.toThrow(CorruptJournalError)
      world.corrupt(0, at)
    }
  })

  test('ignores the writes of an earlier run that remain in the files', async () => {
    for (let i = 0; i < 5; i++) {
      world.enqueue(19_000)
      world.flush()
    }
    const next = await World.open(world.disk, 8)
    next.enqueue(19_000)
    next.flush()
    expect(await next.replay(1, 8)).toEqual({ offsets: [0], next: 2 })
  })

  test('rejects hostile headers', () => {
    const words = new Int32Array(1024)
    words[0] = 0x31474a4d
    for (const [entries, byteLength] of [
      [0, 63],
      [-1, 100],
      [1, 111],
      [1, -1],
      [1, 4097],
      [2 ** 31 - 1, 2 ** 31 - 1],
    ]) {
      words[8] = entries!
      words[9] = byteLength!
      expect(decodeWriteHeader(words, 0, 4096)).toBeNull()
    }
    words[8] = 1
    words[9] = 4096
    expect(decodeWriteHeader(words, 0, 4096)).not.toBeNull()
    expect(decodeWriteHeader(words, 4, 4096)).toBeNull()
    expect(decodeEntry(words, 64).length).toBe(0)
  })
})

test('writes that the shard blocks on are reported within the same tick, until the journal is full', async () => {
  const world = await World.open(new FakeDisk(), 7, true)
  for (let i = 0; i < 3; i++) world.enqueue(100, true)
  world.journal.pump()
  expect([world.ringFlags.length, world.journal.isIdle]).toEqual([1, true])
  expect(world.events).toEqual([
    'written 0',
    'written 1',
    'written 2',
    'durable 0',
    'durable 1',
    'durable 2',
    'fsynced',
  ])
  while (world.events.at(-1) !== 'no room' && world.ringFlags.length < 1000) {
    world.enqueue(10_000)
    world.journal.pump()
  }
  expect(world.events.at(-1)).toBe('no room')
  expect(world.journal.isIdle).toBe(false)
})

test('acks=1 is notified before the fsync, unless the shard has spare time and the disk is quick', async () => {
  const world = await World.open(new FakeDisk(), 7, true)
  const flagsWith = (spareTime: { isAvailable: boolean; isDiskQuick: boolean }) => {
    Object.assign(world.spareTime, spareTime)
    const batch = world.enqueue(100, true)
    world.journal.pump()
    expect(world.events).toContain(`written ${batch.baseOffset}`)
    return world.ringFlags.at(-1)
  }
  expect(flagsWith({ isAvailable: true, isDiskQuick: false })).toBe(DISK_WAIT | DISK_RING_WRITTEN)
  expect(flagsWith({ isAvailable: false, isDiskQuick: true })).toBe(DISK_RING_WRITTEN)
  expect(flagsWith({ isAvailable: true, isDiskQuick: true })).toBe(DISK_WAIT)
})

test('a write that only followers wait for rings no doorbell, but must be polled', async () => {
  const world = await World.open(new FakeDisk(), 7, true)
  const flagsWith = (...batches: { isFollowed: boolean; waitsForWrite?: boolean }[]) => {
    for (const { isFollowed, waitsForWrite } of batches) {
      Object.assign(world.enqueue(100, waitsForWrite).log, { partition: { isLeader: true, isAlone: !isFollowed } })
    }
    world.journal.pump()
    const { mustPoll } = world.journal
    world.journal.pump()
    expect(world.journal.isIdle).toBe(true)
    return [world.ringFlags.at(-1), mustPoll]
  }
  expect(flagsWith({ isFollowed: true }, { isFollowed: true })).toEqual([DISK_QUIET, true])
  expect(flagsWith({ isFollowed: true }, { isFollowed: false })).toEqual([0, false])
  expect(flagsWith({ isFollowed: true, waitsForWrite: true })).toEqual([DISK_RING_WRITTEN, false])
  expect(flagsWith({ isFollowed: true, waitsForWrite: true }, { isFollowed: true })).toEqual([DISK_RING_WRITTEN, false])
})
