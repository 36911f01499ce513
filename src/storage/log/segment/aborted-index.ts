// Stores and loads the `.txnindex` of a segment.
//
// read_committed consumers rely on it, and it is not validated against the log on each read. So it is fsynced before a
// checkpoint covers its markers, and it is rebuilt if it is missing or corrupt.
//
// Kafka's format has no checksum, so `<base>.txnsum` has the length and the CRC-32 of the entries that were last
// fsynced. It needs no fsync: without it the index goes unchecked, and a stale one costs a rebuild at worst.
import { crc32 } from 'node:zlib'
import { checkedJson, parseCheckedJson } from '../../../base/lib/checked-json.ts'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { readSmallFile } from '../../../base/lib/files.ts'
import { readAround } from '../../../base/lib/read-around.ts'
import { ifUnreadable } from '../../../base/lib/unreadable.ts'
import {
  ABORTED_TRANSACTION_BYTES,
  type AbortedTransaction,
  encodeAbortedTransactions,
  NONE_ABORTED,
  readAbortedTransactions,
} from '../producers/aborted-transactions.ts'
import { indexTurns } from './index-turns.ts'
import { type Segment, segmentPath } from './segment.ts'
import { changeSpareFile } from './spare-file.ts'

/** The sum is overwritten in place, so it is padded to one length. */
const SUM_BYTES = 64

/** Adds the entries that are not in the file yet, durably. */
export function storeAborted(disk: Disk, segment: Segment): Promise<void> {
  return inTurn(segment, () => appendAborted(disk, segment))
}

/** Replaces the segment's index, durably, with the entries that were rebuilt from its batches. */
export function replaceAborted(disk: Disk, segment: Segment, aborted: readonly AbortedTransaction[]): Promise<void> {
  return inTurn(segment, async () => {
    segment.aborted = aborted.length > 0 ? aborted : NONE_ABORTED
    segment.storedAbortedEntries = 0
    await disk.remove(sumPathOf(segment))
    await disk.remove(segment.indexPath('txnindex'))
    await appendAborted(disk, segment)
  })
}

function inTurn(segment: Segment, write: () => Promise<void>): Promise<void> {
  return indexTurns.run(segment, async () => {
    if (!segment.isGone) await write()
  })
}

async function appendAborted(disk: Disk, segment: Segment): Promise<void> {
  const { aborted, storedAbortedEntries: first } = segment
  if (aborted === null || aborted.length === first) return
  // The segment may get more entries meanwhile.
  const entries = [...aborted]
  segment.storedAbortedEntries = entries.length
  const append = async (file: DiskFile) => {
    await file.write(encodeAbortedTransactions(entries.slice(first)), first * ABORTED_TRANSACTION_BYTES)
    await file.sync()
  }
  await changeSpareFile(disk, segment.indexPath('txnindex'), append, () => encodeAbortedTransactions(entries))
  if (first === 0) await disk.syncDirectory(segment.identity.directory)
  await storeSum(disk, segment, encodeAbortedTransactions(entries))
}

function sumPathOf({ identity, baseOffset }: Segment): string {
  return segmentPath(identity.directory, baseOffset, 'txnsum')
}

async function storeSum(disk: Disk, segment: Segment, entries: Uint8Array): Promise<void> {
  const sum = Buffer.from(checkedJson({ bytes: entries.length, sum: crc32(entries) }).padEnd(SUM_BYTES))
  await changeSpareFile(
    disk,
    sumPathOf(segment),
    (file) => file.write(sum, 0),
    () => sum,
  )
}

async function contradictsSum(disk: Disk, segment: Segment, entries: Uint8Array): Promise<boolean> {
  const { bytes, sum } =
    parseCheckedJson<{ bytes: number; sum: number }>(await readSmallFile(disk, sumPathOf(segment))) ?? {}
  return (
    bytes !== undefined && sum !== undefined && (entries.length < bytes || crc32(entries.subarray(0, bytes)) !== sum)
  )
}

/** Reads a segment's aborted transactions. Resolves to null if the file is missing or corrupt. */
export function loadAborted(disk: Disk, segment: Segment): Promise<readonly AbortedTransaction[] | null> {
  return indexTurns.run(segment, () => readAborted(disk, segment).catch(ifUnreadable(null)))
}

async function readAborted(disk: Disk, segment: Segment): Promise<readonly AbortedTransaction[] | null> {
  const path = segment.indexPath('txnindex')
  const size = await disk.sizeOf(path)
  if (size < 0) return null
  const file = await disk.open(path, 'read')
  try {
    const bytes = new Uint8Array(size)
    const entries = bytes.subarray(0, await readAround(file, bytes, 0))
    return (await contradictsSum(disk, segment, entries)) ? null : readAbortedTransactions(entries, segment.baseOffset)
  } finally {
    await file.close()
  }
}

/**
 * Loads the index for further appends, and durably removes the entries of markers from `endOffset` on. False if the
 * file is corrupt.
 */
export function reopenAborted(disk: Disk, segment: Segment, endOffset: number): Promise<boolean> {
  return indexTurns.run(segment, async () => {
    if (segment.isGone) return true
    const stored = await readAborted(disk, segment).catch(ifUnreadable(null))
    if (stored === null) return false
    const aborted = stored.filter(({ lastOffset }) => lastOffset < endOffset)
    segment.aborted = aborted.length === 0 ? NONE_ABORTED : aborted
    segment.storedAbortedEntries = aborted.length
    if (aborted.length < stored.length || aborted.length === 0) await truncateAborted(disk, segment)
    return true
  })
}

/**
 * Removes the index of a segment without aborted transactions: the file's entries are beyond its end, or predate a
 * truncation.
 */
export function dropAborted(disk: Disk, segment: Segment): Promise<void> {
  return inTurn(segment, () => {
    segment.aborted = NONE_ABORTED
    segment.storedAbortedEntries = 0
    return truncateAborted(disk, segment)
  })
}

async function truncateAborted(disk: Disk, segment: Segment): Promise<void> {
  const path = segment.indexPath('txnindex')
  await disk.remove(sumPathOf(segment))
  const kept = encodeAbortedTransactions(segment.aborted!.slice(0, segment.storedAbortedEntries))
  const truncate = async (file: DiskFile) => {
    await file.truncate(kept.length)
    await file.sync()
  }
  await changeSpareFile(disk, path, truncate, () => kept)
  if (kept.length === 0) await disk.remove(path)
  else await storeSum(disk, segment, kept)
}
