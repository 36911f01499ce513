// Reads what is left of a journal that replay.ts cannot read from end to end, and finds out what is lost.
//
// Each write names its run and its sequence under a CRC, so it is found wherever the damage is. A write whose table is
// intact loses only its bad batches, and the table says which those are. Of any other write nothing is known.

import { LIMITS } from '../../base/config/limits.ts'
import type { DiskFile } from '../../base/lib/env.ts'
import { readAround } from '../../base/lib/read-around.ts'
import { withFile } from '../../base/lib/with-file.ts'
import { isBatchEntry } from '../log/entry-kinds.ts'
import { journalPath } from './checkpoint.ts'
import { type ExpectedJournal, journalNumbers } from './manifest.ts'
import { allocateFor, checkGeneration, isWriteIntact, type ReplayOptions, readHead, replayWrite } from './replay.ts'
import {
  decodeWriteHeader,
  type JournalEntry,
  paddedLength,
  WRITE_ALIGNMENT,
  WRITE_HEADER_BYTES,
  WRITE_MAGIC,
  type WriteHeader,
} from './write-format.ts'

const PIECE_BYTES = 1 << 20

interface FoundWrite extends WriteHeader {
  readonly fileNumber: number
  readonly position: number
}

export interface Salvage {
  /** The writes to replay, in order. */
  readonly writes: readonly FoundWrite[]
  /** The writes up to this one were fsynced. A bad one after it is torn, and was never acknowledged. */
  readonly syncedSequence: number
  /** The last write of which nothing is left: 0 if there is none, and Infinity if the journal's end is lost. */
  readonly lostSequence: number
  /** The files that have the writes before and after each lost one, and so perhaps its remains. */
  readonly fileNumbersAtLoss: ReadonlySet<number>
}

export interface SalvageRules extends ExpectedJournal {
  /** The checkpoint knows that the writes before this one were fsynced. */
  readonly unsyncedSequence: number
  /** A clean shutdown has written the checkpoint, so no write came after it. */
  readonly isClosed: boolean
}

export interface SalvageVisitor extends ReplayOptions {
  /** Called in the place of `onEntry` for a batch that was fsynced, and is not intact. */
  onLostBatch: (entry: JournalEntry, path: string, sequence: number) => void
}

export async function salvageJournal(options: ReplayOptions, rules: SalvageRules): Promise<Salvage> {
  const { disk, directory, shard, fromSequence } = options
  const sizes = new Map<number, number>()
  for (const number of await journalNumbers(options)) {
    sizes.set(number, await disk.sizeOf(journalPath(directory, shard, number)))
  }
  const fileBytes = rules.fileBytes || Math.max(0, ...sizes.values())
  const found: FoundWrite[] = []
  for (const number of sizes.keys()) await findWrites(options, number, fileBytes, found)
  found.sort((a, b) => a.sequence - b.sequence)

  const knownAsSynced = Math.max(rules.sealedSequence, rules.unsyncedSequence - 1)
  const syncedSequence = found.reduce((last, { syncedBefore }) => Math.max(last, syncedBefore), knownAsSynced)
  const writes: FoundWrite[] = []
  const fileNumbersAtLoss = new Set<number>()
  let lostSequence = 0
  let next = fromSequence
  for (const write of found) {
    if (write.sequence < next) continue
    if (write.sequence > next) {
      if (write.sequence - 1 > syncedSequence) break
      lostSequence = write.sequence - 1
      fileNumbersAtLoss.add(write.fileNumber).add((writes.at(-1) ?? write).fileNumber)
    }
    writes.push(write)
    next = write.sequence + 1
  }

  const last = writes.at(-1) ?? found.findLast(({ sequence }) => sequence < fromSequence)
  const shortNumbers = Array.from({ length: rules.files }, (_, number) => number).filter(
    (number) => (sizes.get(number) ?? -1) < fileBytes,
  )
  const isEndKnown =
    next > syncedSequence &&
    (rules.isClosed || shortNumbers.length === 0 || (await endsAfter(options, last, next, fileBytes)))
  if (isEndKnown) return { writes, syncedSequence, lostSequence, fileNumbersAtLoss }
  if (last !== undefined) fileNumbersAtLoss.add(last.fileNumber)
  return { writes, syncedSequence, lostSequence: Number.POSITIVE_INFINITY, fileNumbersAtLoss }
}

/** Adds the file's writes of the run whose tables are intact. */
async function findWrites(
  options: ReplayOptions,
  fileNumber: number,
  fileBytes: number,
  into: FoundWrite[],
): Promise<void> {
  const { runEpoch, checksum } = options
  const piece = new Uint8Array(Math.min(PIECE_BYTES, paddedLength(fileBytes)))
  const words = new Int32Array(piece.buffer)
  await withJournal(options, fileNumber, async (file) => {
    for (let start = 0; start < fileBytes;) {
      const read = await readAround(file, piece, start)
      if (read < WRITE_HEADER_BYTES) return
      let at = 0
      while (at + WRITE_HEADER_BYTES <= read) {
        const isOfRun = decodeWriteHeader(words, at, fileBytes - start)?.runEpoch === runEpoch
        const header = isOfRun ? await readHead(file, start + at, fileBytes, checksum) : null
        if (header !== null) {
          checkGeneration(options, header)
          into.push({ ...header, fileNumber, position: start + at })
        }
        // A write is skipped as a whole, so that a record's value is never taken for one.
        at += header === null ? WRITE_ALIGNMENT : paddedLength(header.byteLength)
      }
      start += at
    }
  })
}

/**
 * Whether write `next` was never begun, although a file is missing or short. A write goes to another file only if it
 * does not fit after the last one, and it is at most half as long as a file.
 */
async function endsAfter(
  options: ReplayOptions,
  last: FoundWrite | undefined,
  next: number,
  fileBytes: number,
): Promise<boolean> {
  if (next !== (last?.sequence ?? 0) + 1) return false
  const fileNumber = last?.fileNumber ?? 0
  const position = last === undefined ? 0 : last.position + paddedLength(last.byteLength)
  // The journal may leave a file that it has added under load at any time.
  if (position >= fileBytes / 2 || fileNumber >= LIMITS.journalFiles) return false
  if (!(await options.disk.exists(journalPath(options.directory, options.shard, fileNumber)))) return false

  const words = new Int32Array(WRITE_HEADER_BYTES / 4)
  const read = await withJournal(options, fileNumber, (file) =>
    readAround(file, new Uint8Array(words.buffer), position),
  )
  if (read < WRITE_HEADER_BYTES) return false
  const header = decodeWriteHeader(words, 0, fileBytes)
  return words[0] !== WRITE_MAGIC || header?.runEpoch !== options.runEpoch || header.sequence < next
}

/** Like `replayJournal`. */
export async function replaySalvage(visitor: SalvageVisitor, { writes, syncedSequence }: Salvage): Promise<void> {
  for (let first = 0; first < writes.length;) {
    let end = first
    while (writes[end]?.fileNumber === writes[first]!.fileNumber) end++
    const isTorn = await replayFile(visitor, writes.slice(first, end), syncedSequence)
    await visitor.onFileEnd()
    first = isTorn ? writes.length : end
  }
}

/** Replays writes of one file. Resolves to true if it has stopped at a torn one. */
async function replayFile(
  visitor: SalvageVisitor,
  writes: readonly FoundWrite[],
  syncedSequence: number,
): Promise<boolean> {
  const { directory, shard, arena } = visitor
  const { fileNumber } = writes[0]!
  const path = journalPath(directory, shard, fileNumber)
  const size = writes.reduce((end, { position, byteLength }) => Math.max(end, position + byteLength), 0)
  const start = allocateFor(arena, path, size)
  const block = arena.blockOf(start)
  const onEntry: ReplayOptions['onEntry'] = (entry, offset, _block, sequence) => {
    if (isBatchEntry(entry.kind) && !visitor.isBatchIntact(offset, entry)) visitor.onLostBatch(entry, path, sequence)
    else visitor.onEntry(entry, offset, block, sequence)
  }
  try {
    const bytes = arena.bytes.subarray(start, start + size)
    bytes.fill(0, await withJournal(visitor, fileNumber, (file) => readAround(file, bytes, 0)))
    for (const write of writes) {
      const at = start + write.position
      if (write.sequence > syncedSequence && !isWriteIntact(visitor, at, write)) {
        await visitor.onTorn?.(path, write.position, write.byteLength)
        return true
      }
      visitor.onWrite?.(at + write.byteLength)
      replayWrite({ ...visitor, onEntry }, at, write, block)
    }
    return false
  } finally {
    arena.release(block)
  }
}

function withJournal<Result>(
  { disk, directory, shard }: ReplayOptions,
  fileNumber: number,
  use: (file: DiskFile) => Promise<Result>,
): Promise<Result> {
  return withFile(disk, journalPath(directory, shard, fileNumber), use)
}
