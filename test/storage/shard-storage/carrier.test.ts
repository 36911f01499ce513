// Stragglers are logs with little in memory while the journal wraps around. The tests run real shards over a fake disk.

import { beforeEach, describe, expect, test } from 'vitest'
import { LIMITS } from '../../../src/base/config/limits.ts'
import { journalPath } from '../../../src/storage/journal/checkpoint.ts'
import { JournalFiles } from '../../../src/storage/journal/files.ts'
import { decodeWriteHeader, type WriteHeader } from '../../../src/storage/journal/write-format.ts'
import { partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { seededRandom } from '../../kit/random.ts'
import { replaceMethod } from '../../simulation/replace-method.ts'
import { type EventCounts, noEvents, SmallNode } from '../../simulation/small-node.ts'

const STRAGGLERS = 8
const BUSY = STRAGGLERS
const JOURNAL_BYTES = 4 * 16 * 1024
const METADATA = {
  offset: 10,
  epoch: 1,
  records: [
    topicRecord('logs', 1),
    ...Array.from({ length: STRAGGLERS + 1 }, (_, partition) => partitionRecord(1, partition)),
  ],
}
const stragglers = Array.from({ length: STRAGGLERS }, (_, partition) => partition)

async function startOn(disk: FakeDisk, run: number): Promise<SmallNode> {
  const node = new SmallNode(disk, 1, run, JOURNAL_BYTES, METADATA, null, [], 64 << 20)
  await node.start()
  return node
}

function append(node: SmallNode, partition: number, value: string): Promise<unknown> {
  return node.settle(node.append(0, 'logs', partition, batchOf([value])))
}

function countsOf(node: SmallNode): EventCounts {
  const counts = noEvents()
  node.count(counts)
  return counts
}

/** One partition fills this many journal files, in writes of 8 KiB. */
async function fill(node: SmallNode, files: number): Promise<void> {
  for (let write = 0; write < files * 2; write++) await append(node, BUSY, 'v'.repeat(6000))
  await idle(node)
}

/** Ticks until the work in flight is done. */
async function idle(node: SmallNode): Promise<void> {
  for (let i = 0; i < 50; i++) await node.tick()
}

const ends = (node: SmallNode) => stragglers.map((partition) => node.logOf('logs', partition).endOffset)
const inMemory = (node: SmallNode) => stragglers.filter((partition) => node.logOf('logs', partition).tail !== null)
const filesOf = (disk: FakeDisk) => [...disk.names.keys()].filter((path) => /^data\/logs-[0-7]\//.test(path))

describe('a small log that stays in memory while the journal wraps around', () => {
  test('is carried forward, costs no file, and is there after a power cut', async () => {
    const disk = new FakeDisk()
    const node = await startOn(disk, 1)
    for (const partition of stragglers) await append(node, partition, `value ${partition}`)
    await fill(node, 12)
    expect(inMemory(node)).toEqual(stragglers)
    expect(filesOf(disk)).toEqual([])
    const { carriedBatches, checkpointBases, checkpoints } = countsOf(node)
    expect(carriedBatches).toBeGreaterThan(4 * STRAGGLERS)
    // Deltas of the one partition that is drained; after some of them a new base.
    expect([checkpointBases, checkpoints > 6]).toEqual([4, true])
    const after = disk.afterPowerCut(seededRandom(1))
    expect(ends(await startOn(after, 2))).toEqual(stragglers.map(() => 1))
    expect(filesOf(after).length).toBeGreaterThan(0)
  })

  test('moves out of the blocks that it was received into', async () => {
    const node = await startOn(new FakeDisk(), 1)
    // Each lies in a block of its own.
    for (const partition of stragglers) await append(node, partition, 'value')
    const { arena } = node.shards[0]!.core
    const heldBlocks = () => arena.heldBytes() / arena.blockBytes - (node.logOf('logs', BUSY).tail?.count ?? 0)
    const before = heldBlocks()
    await fill(node, 6)
    expect(inMemory(node)).toEqual(stragglers)
    expect(before - heldBlocks()).toBeGreaterThanOrEqual(STRAGGLERS - 2)
  })

  test('is not drained when memory is short, unless it has batches that were not carried yet', async () => {
    const node = await startOn(new FakeDisk(), 1)
    await append(node, 0, 'value')
    await append(node, 1, 'value')
    await fill(node, 6)
    await append(node, 1, 'another')
    node.shards[0]!.relieve()
    await idle(node)
    expect(inMemory(node)).toEqual([0])
  })

  test('is drained eventually', async () => {
    const disk = new FakeDisk()
    const node = await startOn(disk, 1)
    for (const partition of stragglers) await append(node, partition, 'value')
    await fill(node, 4 * LIMITS.carriesMax)
    expect(inMemory(node)).toEqual([])
    expect(countsOf(node).carriedBatches).toBe(STRAGGLERS * LIMITS.carriesMax)
    expect(filesOf(disk).length).toBeGreaterThan(0)
  })

  test('is drained when it is too large to carry', async () => {
    const node = await startOn(new FakeDisk(), 1)
    await append(node, 0, 'v'.repeat(2000))
    await append(node, 1, 'value')
    await fill(node, 6)
    expect(inMemory(node)).toEqual([1])
  })
})

describe('a log is damaged if the last journal write, which carried batches, is corrupt', () => {
  /** Points the entries at another partition, and keeps the write's CRC valid. */
  const misdirect = (bytes: Uint8Array, at: number) => {
    const view = new DataView(bytes.buffer)
    const entries = view.getUint32(at + 32, true)
    for (let i = 0; i < entries; i++) view.setInt32(at + 64 + i * 48 + 16, 99, true)
    view.setUint32(at + 4, 0, true)
    view.setUint32(at + 4, crc32c(bytes, at, 64 + entries * 48, 0), true)
  }
  // A seal would prove the corruption too.
  beforeEach(() => replaceMethod(JournalFiles.prototype, 'seal', () => async () => undefined))
  const tear = (bytes: Uint8Array, at: number) => {
    bytes[at + 64]! ^= 1
  }

  test.each([
    ['and later batches of its log are seen', misdirect, /logs-0 is found damaged: {"holes":\[{"from":0,"to":1}/],
    ['and the checkpoint knows that it was fsynced', tear, /logs-0 is found damaged: {"holes":\[{"from":0,"to":1}/],
  ])('%s', async (_, corrupt, message) => {
    const disk = new FakeDisk()
    const node = await startOn(disk, 1)
    // Files: the first batch of log 0 and a large one, a large one and one each of logs 1 and 0, a large one.
    for (const partition of [0, BUSY, BUSY, 1, 0, BUSY]) {
      await append(node, partition, partition === BUSY ? 'v'.repeat(6000) : 'value')
      await idle(node)
    }
    for (let i = 0; i < 20; i++) await idle(node)
    // Log 0 was carried to free the first file; log 1 pins the second.
    expect([countsOf(node).carriedBatches, inMemory(node)]).toEqual([2, [0, 1]])
    const { path, position } = lastWrite(disk)
    const whole = disk.bytesOf(path).slice()
    const corrupted = whole.slice()
    corrupt(corrupted, position)
    disk.setBytes(path, corrupted)
    await expect(startOn(disk.afterProcessKill(), 2)).rejects.toThrow(message)
    disk.setBytes(path, whole)
    expect((await startOn(disk, 3)).logOf('logs', 0).endOffset).toBe(2)
  })
})

function lastWrite(disk: FakeDisk): { header: WriteHeader; path: string; position: number } {
  let last: { header: WriteHeader; path: string; position: number } | null = null
  for (let file = 0; file < LIMITS.journalFiles; file++) {
    const path = journalPath('data', 0, file)
    const bytes = disk.bytesOf(path).slice()
    const words = new Int32Array(bytes.buffer)
    for (let position = 0; position < bytes.length; position += 4096) {
      const header = decodeWriteHeader(words, position, bytes.length)
      if (header !== null && (last === null || header.sequence > last.header.sequence))
        last = { header, path, position }
    }
  }
  return last!
}
