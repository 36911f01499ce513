// Reads a journal back during recovery: the writes of one run, in sequence, to their end.
//
// The journal ends at a torn write, or at stale bytes from an earlier use of the file. A later valid write of the same
// run proves that it is neither: then fsynced bytes are corrupt, and salvage.ts takes over. Likewise the checkpoint
// is corrupt if a write names a later one, because that later one has been relied on.
//
// Stragglers are carried forward (storage/shard-storage/checkpoint/carrier.ts), so a batch may appear more than once,
// and after batches that follow it in its log. The caller takes the entries that continue the log, and has all of it in
// the end.
import type { Crc32c } from '../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../base/lib/env.ts'
import { readAround } from '../../base/lib/read-around.ts'
import type { Arena } from '../../base/memory/arena.ts'
import { ENTRY_APPEND, ENTRY_KIND_MAX, isBatchEntry } from '../log/entry-kinds.ts'
import { journalPath } from './checkpoint.ts'
import { CorruptJournalError } from './corrupt-journal-error.ts'
import {
  decodeEntry,
  decodeWriteHeader,
  isTableIntact,
  JOURNAL_ENTRY_BYTES,
  type JournalEntry,
  newEntry,
  paddedLength,
  WRITE_ALIGNMENT,
  WRITE_HEADER_BYTES,
  type WriteHeader,
} from './write-format.ts'

/** A file is read in pieces. Each is as long as what was read before it, within these bounds. */
const PIECE_BYTES = 256 * 1024
const PIECE_BYTES_MAX = 4 << 20

export interface ReplayOptions {
  disk: Disk
  directory: string
  /** The shard that wrote the journal: any shard of the last run. */
  shard: number
  runEpoch: number
  /** The generation of the checkpoint that says where to begin. */
  generation: number
  fromSequence: number
  arena: Arena
  checksum: Crc32c
  /** Announces that the next calls of `isBatchIntact` concern the write that ends at `end` of the arena. */
  onWrite?: (end: number) => void
  /** Whether the batch at `offset` of the arena is the one that `entry` describes, and has a valid CRC. */
  isBatchIntact: (offset: number, entry: JournalEntry) => boolean
  /**
   * Called in journal order. `entry` is valid during the call only. The bytes stay in place until `onFileEnd` resolves;
   * hold `block` to keep them longer.
   */
  onEntry: (entry: JournalEntry, offset: number, block: number, sequence: number) => void
  /** Called after each file. Resolves when nothing needs the file's bytes any more. */
  onFileEnd: () => Promise<void>
  /** Called if the journal ends at a write that has begun but is not intact. */
  onTorn?: (path: string, position: number, bytes: number) => Promise<void>
}

/** Replays the journal, and resolves to the sequence after its last write. */
export async function replayJournal(options: ReplayOptions): Promise<number> {
  const files = await filesInOrder(options)
  let next = options.fromSequence
  // The last file that begins at or before `next` has that write. Earlier files are not needed.
  const first = files.findLastIndex(({ firstSequence }) => firstSequence <= next)
  for (const { path, firstSequence } of files.slice(Math.max(0, first))) {
    if (firstSequence > next) {
      throw new CorruptJournalError(`${path}: journal write ${next} is missing, but write ${firstSequence} is there`)
    }
    next = await replayFile(options, path, firstSequence, next)
    await options.onFileEnd()
  }
  return next
}

/**
 * Throws if `replayJournal` has skipped a file that has no first write, although it was written to. A crash may have
 * torn that write, or it is damaged and hides later ones.
 */
export async function checkHeadlessFiles({ disk, directory, shard, checksum }: ReplayOptions): Promise<void> {
  for (const { path, header } of await fileHeads(disk, directory, shard, checksum)) {
    if (header === null && !(await isBlank(disk, path)))
      throw new CorruptJournalError(`${path}: its first write is not intact`)
  }
}

/** Whether the journal file still begins with the zeros that it was created with. */
export async function isBlank(disk: Disk, path: string): Promise<boolean> {
  const file = await disk.open(path, 'read')
  const piece = Buffer.alloc(PIECE_BYTES)
  await file.read(piece, 0).finally(() => file.close())
  return piece.equals(Buffer.alloc(PIECE_BYTES))
}

/** The last run that wrote into the shard's journal; 0 if none did. */
export async function lastJournalRun(disk: Disk, directory: string, shard: number, checksum: Crc32c): Promise<number> {
  let last = 0
  for (const { header } of await fileHeads(disk, directory, shard, checksum)) {
    last = Math.max(last, header?.runEpoch ?? 0)
  }
  return last
}

/** The journal files that begin with a write of the run, sorted by that write's sequence. */
async function filesInOrder(options: ReplayOptions): Promise<{ path: string; firstSequence: number }[]> {
  const { disk, directory, shard, runEpoch, checksum } = options
  const files: { path: string; firstSequence: number }[] = []
  for (const { path, header } of await fileHeads(disk, directory, shard, checksum)) {
    if (header?.runEpoch !== runEpoch) continue
    checkGeneration(options, header)
    files.push({ path, firstSequence: header.sequence })
  }
  return files.sort((a, b) => a.firstSequence - b.firstSequence)
}

export function checkGeneration(
  { shard, generation }: ReplayOptions,
  { sequence, checkpointGeneration }: WriteHeader,
): void {
  if (checkpointGeneration <= generation) return
  throw new CorruptJournalError(
    `checkpoint of shard ${shard}: generation ${checkpointGeneration} was durable when journal write ${sequence} was ` +
      `written, and ${generation} is the last that can be read`,
  )
}

/** The journal files, each with the header of its first write, from any run; null if it has none. */
async function fileHeads(
  disk: Disk,
  directory: string,
  shard: number,
  checksum: Crc32c,
): Promise<{ path: string; header: WriteHeader | null }[]> {
  const heads: { path: string; header: WriteHeader | null }[] = []
  for (let number = 0; await disk.exists(journalPath(directory, shard, number)); number++) {
    const path = journalPath(directory, shard, number)
    const file = await disk.open(path, 'read')
    try {
      heads.push({ path, header: await readHead(file, 0, await file.size(), checksum) })
    } finally {
      await file.close()
    }
  }
  return heads
}

/**
 * Reads the header of the write at `position`. Returns null if there is none within `size`, or if its table is corrupt.
 */
export async function readHead(
  file: DiskFile,
  position: number,
  size: number,
  checksum: Crc32c,
): Promise<WriteHeader | null> {
  const bytes = new Uint8Array(WRITE_HEADER_BYTES)
  if ((await readAround(file, bytes, position)) < WRITE_HEADER_BYTES) return null
  const header = decodeWriteHeader(new Int32Array(bytes.buffer), 0, size - position)
  if (header === null) return null
  const table = new Uint8Array(WRITE_HEADER_BYTES + header.entries * JOURNAL_ENTRY_BYTES)
  await readAround(file, table, position)
  return isTableIntact(table, new Int32Array(table.buffer), 0, header, checksum) ? header : null
}

/** `first` is the sequence of the file's first write. Resolves to the sequence after the last write. */
async function replayFile(options: ReplayOptions, path: string, first: number, from: number): Promise<number> {
  const { disk, arena, runEpoch } = options
  const file = await disk.open(path, 'read')
  try {
    const size = await file.size()
    const start = allocateFor(arena, path, size)
    const block = arena.blockOf(start)
    try {
      return await replayWrites(file, start, start + size)
    } finally {
      arena.release(block)
    }
  } finally {
    await file.close()
  }

  async function replayWrites(file: DiskFile, start: number, end: number): Promise<number> {
    let next = first
    let position = start
    let filled = start
    let tornBytes = 0
    /** Reads the file up to `to` at least. Parts that no write needs are not read, and take no memory. */
    const fill = async (to: number): Promise<void> => {
      if (to <= filled) return
      const pieceBytes = Math.min(Math.max(PIECE_BYTES, filled - start), PIECE_BYTES_MAX)
      const target = Math.min(end, Math.max(to, filled + pieceBytes))
      const read = await file.read(arena.bytes.subarray(filled, target), filled - start)
      arena.bytes.fill(0, filled + read, target)
      filled = target
    }
    for (;;) {
      await fill(Math.min(end, position + WRITE_HEADER_BYTES))
      const header = decodeWriteHeader(arena.words, position, end)
      const isNext = header !== null && header.runEpoch === runEpoch && header.sequence === next
      if (isNext) await fill(position + header.byteLength)
      if (isNext && isWriteIntact(options, position, header)) {
        checkGeneration(options, header)
        if (header.sequence >= from) replayWrite(options, position, header, arena.blockOf(start))
        next = header.sequence + 1
        position += paddedLength(header.byteLength)
        continue
      }
      if (isNext && next >= from) tornBytes = header.byteLength
      if (next >= from) break
      await fill(end)
      const resumed = nextWriteUpTo(options, position + WRITE_ALIGNMENT, end, next, from)
      if (resumed === null) break
      position = resumed.position
      next = resumed.sequence
    }
    const later = await laterWrite(options, file, position - start, Math.max(next, from))
    if (later >= 0) {
      throw new CorruptJournalError(
        `${path}: corrupt at byte ${position - start}: journal write ${later} after it is intact`,
      )
    }
    if (tornBytes > 0) await options.onTorn?.(path, position - start, tornBytes)
    return Math.max(next, from)
  }
}

/** Returns the arena offset of `size` bytes for the file. The caller releases their block. */
export function allocateFor(arena: Arena, path: string, size: number): number {
  const start = arena.allocate(size)
  if (start >= 0) return start
  throw new Error(
    `${path}: no ${size} bytes are free to replay it. ` +
      `If millrace.journal.bytes was lowered, start once with millrace.arena.bytes=${4 * size}`,
  )
}

export function isWriteIntact(options: ReplayOptions, start: number, header: WriteHeader): boolean {
  const { arena, checksum } = options
  if (!isTableIntact(arena.bytes, arena.words, start, header, checksum)) return false
  let offset = start + WRITE_HEADER_BYTES + header.entries * JOURNAL_ENTRY_BYTES
  const end = start + header.byteLength
  options.onWrite?.(end)
  const entry = newEntry()
  for (let i = 0; i < header.entries; i++) {
    decodeEntry(arena.words, start + WRITE_HEADER_BYTES + i * JOURNAL_ENTRY_BYTES, entry)
    const isInside = entry.length >= 0 && offset + entry.length <= end
    if (!isInside || (isBatchEntry(entry.kind) && !options.isBatchIntact(offset, entry))) return false
    offset += entry.length
  }
  return true
}

export function replayWrite(options: ReplayOptions, start: number, header: WriteHeader, block: number): void {
  let offset = start + WRITE_HEADER_BYTES + header.entries * JOURNAL_ENTRY_BYTES
  const entry = newEntry()
  for (let i = 0; i < header.entries; i++) {
    decodeEntry(options.arena.words, start + WRITE_HEADER_BYTES + i * JOURNAL_ENTRY_BYTES, entry)
    if (entry.kind < ENTRY_APPEND || entry.kind > ENTRY_KIND_MAX) {
      throw new Error(`journal of shard ${options.shard}: write ${header.sequence} has an entry of kind ${entry.kind}`)
    }
    options.onEntry(entry, offset, block, header.sequence)
    offset += entry.length
  }
}

/**
 * Skips corruption in writes that are no longer needed: finds the first readable write with a sequence from `next` to
 * `last`. Stale content of the file has lower sequences.
 */
function nextWriteUpTo(
  options: ReplayOptions,
  position: number,
  end: number,
  next: number,
  last: number,
): { position: number; sequence: number } | null {
  const { arena, runEpoch, checksum } = options
  for (let at = position; next < last && at < end; at += WRITE_ALIGNMENT) {
    const header = decodeWriteHeader(arena.words, at, end)
    if (header === null || header.runEpoch !== runEpoch || header.sequence < next || header.sequence > last) continue
    if (isTableIntact(arena.bytes, arena.words, at, header, checksum))
      return { position: at, sequence: header.sequence }
  }
  return null
}

/**
 * Searches the file from `position` on for an intact write of this run that was started after write `expected` had been
 * fsynced. Returns its sequence, or -1.
 */
async function laterWrite(
  { runEpoch, checksum }: ReplayOptions,
  file: DiskFile,
  position: number,
  expected: number,
): Promise<number> {
  const size = await file.size()
  const piece = new Uint8Array(paddedLength(Math.min(PIECE_BYTES, Math.max(0, size - position))))
  const words = new Int32Array(piece.buffer)
  for (let start = position; start < size; start += piece.length) {
    const read = await file.read(piece, start)
    for (let at = 0; at + WRITE_HEADER_BYTES <= read; at += WRITE_ALIGNMENT) {
      const header = decodeWriteHeader(words, at, size - start)
      if (header === null || header.runEpoch !== runEpoch || header.syncedBefore < expected) continue
      if ((await readHead(file, start + at, size, checksum)) !== null) return header.sequence
    }
  }
  return -1
}
