// Reads a journal back after a stop: the groups of one run, in sequence, up to where they end.
//
// The end is a torn tail or stale bytes of an earlier use of the file. A later valid group of the same run proves that
// it is neither: then bytes that were synced are damaged, and nothing may be cut. So is the checkpoint when a group knows of a
// later one: what that one said has been relied on.
//
// A batch may come more than once, since stragglers are carried forward (log/carrier.ts), and behind batches that follow it
// in its log: whoever takes the entries takes those that continue the log, and has all of it in the end.
import type { Crc32c } from '../lib/crc32c.ts'
import type { Disk, DiskFile } from '../lib/env.ts'
import { ENTRY_APPEND, ENTRY_KIND_MAX, isBatchEntry } from '../log/entry-kinds.ts'
import type { Arena } from '../memory/arena.ts'
import { journalPath } from './checkpoint.ts'
import {
  GROUP_ALIGNMENT,
  GROUP_ENTRY_BYTES,
  GROUP_HEADER_BYTES,
  type GroupEntry,
  type GroupHeader,
  isTableIntact,
  newEntry,
  paddedLength,
  readEntry,
  readGroupHeader,
} from './group.ts'

/** A file is read in pieces. Each is as long as what was read before it, within these bounds. */
const PIECE_BYTES = 256 * 1024
const PIECE_BYTES_MAX = 4 << 20

export class DamagedJournalError extends Error {
  override name = 'DamagedJournalError'
}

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
  /** The batches that `isBatchIntact` is asked about next are of a group that ends at `end` of the arena. */
  onGroup?: (end: number) => void
  /** True when the batch of `length` bytes at `offset` of the arena is the one that `entry` describes, its CRC right. */
  isBatchIntact: (offset: number, entry: GroupEntry) => boolean
  /**
   * Called in order, with an entry that is good for the call. The bytes stay where they are until the promise resolves; hold
   * `block` to keep them longer.
   */
  onEntry: (entry: GroupEntry, offset: number, block: number, sequence: number) => void
  /** After each file: make sure that nothing needs its bytes any more. */
  onFileEnd: () => Promise<void>
}

/** Replays what there is. Resolves to the sequence after the last group. */
export async function replayJournal(options: ReplayOptions): Promise<number> {
  const files = await filesInOrder(options)
  let next = options.fromSequence
  // The last one that begins before it has the group; nothing is needed of those before.
  const first = files.findLastIndex(({ firstSequence }) => firstSequence <= next)
  for (const { path, firstSequence } of files.slice(Math.max(0, first))) {
    if (firstSequence > next) {
      throw new DamagedJournalError(`${path}: group ${next} is missing, but group ${firstSequence} is there`)
    }
    next = await replayFile(options, path, firstSequence, next)
    await options.onFileEnd()
  }
  return next
}

/**
 * Looks at the files that `replayJournal` skipped because they have no first group. Throws if one has later groups of the run: then its
 * first group is damaged. `next` is the group at which the other files end.
 */
export async function checkHeadlessFiles(options: ReplayOptions, next: number): Promise<void> {
  const { disk, directory, shard, checksum } = options
  for (const { path, header } of await fileHeads(disk, directory, shard, checksum)) {
    if (header === null) await replayFile(options, path, -1, next)
  }
}

/** The last run that wrote into the shard's journal; 0 if none did. */
export async function lastJournalRun(disk: Disk, directory: string, shard: number, checksum: Crc32c): Promise<number> {
  let last = 0
  for (const { header } of await fileHeads(disk, directory, shard, checksum)) {
    last = Math.max(last, header?.runEpoch ?? 0)
  }
  return last
}

/** The journal's files that begin with a group of the run, by that group's sequence. */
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

function checkGeneration({ shard, generation }: ReplayOptions, { sequence, checkpointGeneration }: GroupHeader): void {
  if (checkpointGeneration <= generation) return
  throw new DamagedJournalError(
    `checkpoint of shard ${shard}: generation ${checkpointGeneration} was durable when the journal's group ${sequence} was ` +
      `written, and ${generation} is the last that can be read`,
  )
}

/** The journal's files with the header of the group that each begins with, of whatever run; null if there is none. */
async function fileHeads(
  disk: Disk,
  directory: string,
  shard: number,
  checksum: Crc32c,
): Promise<{ path: string; header: GroupHeader | null }[]> {
  const heads: { path: string; header: GroupHeader | null }[] = []
  for (let number = 0; await disk.exists(journalPath(directory, shard, number)); number++) {
    const path = journalPath(directory, shard, number)
    const file = await disk.open(path, 'read')
    try {
      heads.push({ path, header: await readHead(file, 0, checksum) })
    } finally {
      await file.close()
    }
  }
  return heads
}

/** Reads the header of the group that begins at `position`; null if there is none, or its table is not whole. */
async function readHead(file: DiskFile, position: number, checksum: Crc32c): Promise<GroupHeader | null> {
  const bytes = new Uint8Array(GROUP_HEADER_BYTES)
  if ((await file.read(bytes, position)) < GROUP_HEADER_BYTES) return null
  const header = readGroupHeader(new Int32Array(bytes.buffer), 0, (await file.size()) - position)
  if (header === null) return null
  const table = new Uint8Array(GROUP_HEADER_BYTES + header.entries * GROUP_ENTRY_BYTES)
  await file.read(table, position)
  return isTableIntact(table, new Int32Array(table.buffer), 0, header, checksum) ? header : null
}

/** `first`: the sequence of the file's first group, -1 if that is not known. Resolves to the one after the last group. */
async function replayFile(options: ReplayOptions, path: string, first: number, from: number): Promise<number> {
  const { disk, arena, runEpoch } = options
  const file = await disk.open(path, 'read')
  try {
    const size = await file.size()
    const start = arena.allocate(size)
    if (start < 0) throw new Error(`${path}: no ${size} bytes free in the arena to replay it`)
    const block = arena.blockOf(start)
    try {
      return await replayGroups(file, start, start + size)
    } finally {
      arena.release(block)
    }
  } finally {
    await file.close()
  }

  async function replayGroups(file: DiskFile, start: number, end: number): Promise<number> {
    let next = first
    let position = start
    let filled = start
    /** Reads on, so that what is before `to` is there. What no group needs takes no memory. */
    const fill = async (to: number): Promise<void> => {
      if (to <= filled) return
      const pieceBytes = Math.min(Math.max(PIECE_BYTES, filled - start), PIECE_BYTES_MAX)
      const target = Math.min(end, Math.max(to, filled + pieceBytes))
      const read = await file.read(arena.bytes.subarray(filled, target), filled - start)
      arena.bytes.fill(0, filled + read, target)
      filled = target
    }
    for (;;) {
      await fill(Math.min(end, position + GROUP_HEADER_BYTES))
      const header = readGroupHeader(arena.words, position, end)
      const isNext = header !== null && header.runEpoch === runEpoch && (next < 0 || header.sequence === next)
      if (isNext) await fill(position + header.byteLength)
      if (isNext && isGroupIntact(options, position, header)) {
        checkGeneration(options, header)
        if (header.sequence >= from) replayGroup(options, position, header, arena.blockOf(start))
        next = header.sequence + 1
        position += paddedLength(header.byteLength)
        continue
      }
      if (next < 0 || next >= from) break
      await fill(end)
      const goingOn = groupUpTo(options, position + GROUP_ALIGNMENT, end, next, from)
      if (goingOn === null) break
      position = goingOn.position
      next = goingOn.sequence
    }
    // Where nothing was read any group counts that is needed, be it the last.
    const later = await laterGroup(options, file, position - start, next < 0 ? from - 1 : Math.max(next, from))
    if (later >= 0) {
      throw new DamagedJournalError(`${path}: damaged at byte ${position - start}: group ${later} after it is whole`)
    }
    return Math.max(next, from)
  }
}

function isGroupIntact(options: ReplayOptions, start: number, header: GroupHeader): boolean {
  const { arena, checksum } = options
  if (!isTableIntact(arena.bytes, arena.words, start, header, checksum)) return false
  let offset = start + GROUP_HEADER_BYTES + header.entries * GROUP_ENTRY_BYTES
  const end = start + header.byteLength
  options.onGroup?.(end)
  const entry = newEntry()
  for (let i = 0; i < header.entries; i++) {
    readEntry(arena.words, start + GROUP_HEADER_BYTES + i * GROUP_ENTRY_BYTES, entry)
    const isInside = entry.length >= 0 && offset + entry.length <= end
    if (!isInside || (isBatchEntry(entry.kind) && !options.isBatchIntact(offset, entry))) return false
    offset += entry.length
  }
  return true
}

function replayGroup(options: ReplayOptions, start: number, header: GroupHeader, block: number): void {
  let offset = start + GROUP_HEADER_BYTES + header.entries * GROUP_ENTRY_BYTES
  const entry = newEntry()
  for (let i = 0; i < header.entries; i++) {
    readEntry(options.arena.words, start + GROUP_HEADER_BYTES + i * GROUP_ENTRY_BYTES, entry)
    if (entry.kind < ENTRY_APPEND || entry.kind > ENTRY_KIND_MAX) {
      throw new Error(`journal of shard ${options.shard}: group ${header.sequence} has an entry of kind ${entry.kind}`)
    }
    options.onEntry(entry, offset, block, header.sequence)
    offset += entry.length
  }
}

/**
 * Behind damage of groups that are not needed any more: the first group that is there of those from `next` to `last`. What the
 * file held before has sequences below.
 */
function groupUpTo(
  options: ReplayOptions,
  position: number,
  end: number,
  next: number,
  last: number,
): { position: number; sequence: number } | null {
  const { arena, runEpoch, checksum } = options
  for (let at = position; next < last && at < end; at += GROUP_ALIGNMENT) {
    const header = readGroupHeader(arena.words, at, end)
    if (header === null || header.runEpoch !== runEpoch || header.sequence < next || header.sequence > last) continue
    if (isTableIntact(arena.bytes, arena.words, at, header, checksum))
      return { position: at, sequence: header.sequence }
  }
  return null
}

/**
 * The sequence of a whole group of this run from `position` of the file on that says it came after a synced group we could not
 * read; -1 when there is none.
 */
async function laterGroup(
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
    for (let at = 0; at + GROUP_HEADER_BYTES <= read; at += GROUP_ALIGNMENT) {
      const header = readGroupHeader(words, at, size - start)
      if (header === null || header.runEpoch !== runEpoch || header.syncedBefore < expected) continue
      if ((await readHead(file, start + at, checksum)) !== null) return header.sequence
    }
  }
  return -1
}
