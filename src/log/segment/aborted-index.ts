// Stores and loads the `.txnindex` of a segment.
//
// read_committed consumers rely on it, and it is not validated against the log on each read. So it is fsynced before a checkpoint covers
// its markers, and recovery rebuilds it if it is missing or corrupt.
import type { Disk } from '../../lib/env.ts'
import {
  ABORTED_TRANSACTION_BYTES,
  type AbortedTransaction,
  encodeAbortedTransactions,
  NONE_ABORTED,
  readAbortedTransactions,
} from '../producers/aborted-transactions.ts'
import { indexTurns } from './index-turns.ts'
import type { Segment } from './segment.ts'

/** Adds the entries that are not in the file yet, durably. */
export function storeAborted(disk: Disk, segment: Segment): Promise<void> {
  return inTurn(segment, () => appendAborted(disk, segment))
}

/** Replaces the segment's index, durably, with the entries that were rebuilt from its batches. */
export function replaceAborted(disk: Disk, segment: Segment, aborted: readonly AbortedTransaction[]): Promise<void> {
  return inTurn(segment, async () => {
    segment.aborted = aborted.length > 0 ? aborted : NONE_ABORTED
    segment.storedAbortedEntries = 0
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
  segment.storedAbortedEntries = aborted.length
  const file = await disk.open(segment.indexPath('txnindex'), 'write')
  try {
    await file.write(encodeAbortedTransactions(aborted.slice(first)), first * ABORTED_TRANSACTION_BYTES)
    await file.sync()
  } finally {
    await file.close()
  }
  if (first === 0) await disk.syncDirectory(segment.identity.directory)
}

/** Reads a segment's aborted transactions. Resolves to null if the file is missing or corrupt. */
export function loadAborted(disk: Disk, segment: Segment): Promise<readonly AbortedTransaction[] | null> {
  return indexTurns.run(segment, () => readAborted(disk, segment))
}

async function readAborted(disk: Disk, segment: Segment): Promise<readonly AbortedTransaction[] | null> {
  const path = segment.indexPath('txnindex')
  const size = await disk.sizeOf(path)
  if (size < 0) return null
  const file = await disk.open(path, 'read')
  try {
    const bytes = new Uint8Array(size)
    const read = await file.read(bytes, 0)
    return readAbortedTransactions(bytes.subarray(0, read), segment.baseOffset)
  } finally {
    await file.close()
  }
}

/** Loads the index for further appends, and durably removes the entries of markers from `endOffset` on. False if the file is corrupt. */
export function reopenAborted(disk: Disk, segment: Segment, endOffset: number): Promise<boolean> {
  return indexTurns.run(segment, async () => {
    if (segment.isGone) return true
    const stored = await readAborted(disk, segment)
    if (stored === null) return false
    const aborted = stored.filter(({ lastOffset }) => lastOffset < endOffset)
    segment.aborted = aborted.length === 0 ? NONE_ABORTED : aborted
    segment.storedAbortedEntries = aborted.length
    if (aborted.length < stored.length || aborted.length === 0) await truncateAborted(disk, segment)
    return true
  })
}

/** Removes the index of a segment without aborted transactions: the file's entries are beyond its end, or predate a truncation. */
export function dropAborted(disk: Disk, segment: Segment): Promise<void> {
  return inTurn(segment, () => {
    segment.aborted = NONE_ABORTED
    segment.storedAbortedEntries = 0
    return truncateAborted(disk, segment)
  })
}

async function truncateAborted(disk: Disk, segment: Segment): Promise<void> {
  const path = segment.indexPath('txnindex')
  const file = await disk.open(path, 'write')
  try {
    await file.truncate(segment.storedAbortedEntries * ABORTED_TRANSACTION_BYTES)
    await file.sync()
  } finally {
    await file.close()
  }
  if (segment.storedAbortedEntries === 0) await disk.remove(path)
}
