// Finds out which transactions a log had when its last checkpoint was taken. The log's row has the open ones, and the `.txnindex` files
// have the aborted ones. If a file is missing or damaged, everything is made again from the log's batches.
//
// Used at a start, and after a cut. What a start walks or replays is counted in later, batch by batch.
import type { PartitionCheckpoint } from '../journal/checkpoint-row.ts'
import type { Disk } from '../lib/env.ts'
import { type AbortedTransaction, NONE_ABORTED } from '../log/producers/aborted-transactions.ts'
import { Transactions } from '../log/producers/transactions.ts'
import { forEachBatch } from '../log/read/segment-walk.ts'
import { dropAborted, reopenAborted, replaceAborted } from '../log/segment/aborted-index.ts'
import type { Segment } from '../log/segment/segment.ts'
import { TRANSACTIONS_TOPIC } from '../model/ids.ts'
import { batchIsTransactional } from '../wire/record-batch.ts'

export interface TransactionRecoveryOptions {
  disk: Disk
  /** The files of the log's directory. */
  names: readonly string[]
  /** All there are, the last of which ends at `endOffset`. */
  segments: readonly Segment[]
  endOffset: number
  checkpointRow: PartitionCheckpoint
  /** The log was cut since the row was written, so that transactions may be open again. */
  isCut: boolean
}

/** Null if the log never had a transaction. */
export async function recoverTransactions(options: TransactionRecoveryOptions): Promise<Transactions | null> {
  const { disk, names, segments, endOffset, checkpointRow, isCut } = options
  const stored = new Set(names.filter((name) => name.endsWith('.txnindex')).map((name) => Number(name.slice(0, 20))))
  const known = checkpointRow.transactions
  if (known === undefined && stored.size === 0 && !(await mayBeUntold(options))) return null
  const isMissing = known?.abortedSegments.some((base) => !stored.has(base) && segments.some(isAt(base))) ?? true
  if (isMissing || isCut) return rebuildTransactions(disk, segments, endOffset)
  const listed = new Set(known!.abortedSegments)
  for (const segment of segments) {
    const { baseOffset } = segment
    if (!stored.has(baseOffset)) continue
    if (!listed.has(baseOffset)) {
      // Compaction has made the file since, or a power cut has brought it back from before a cut.
      if (baseOffset !== checkpointRow.segmentBaseOffset) return rebuildTransactions(disk, segments, endOffset)
      await dropAborted(disk, segment)
      continue
    }
    if (!(await reopenAborted(disk, segment, endOffset))) return rebuildTransactions(disk, segments, endOffset)
    if (segment !== segments.at(-1)) unload(segment)
  }
  return Transactions.of(known!.producers, endOffset)
}

/** For each log directory whether it has a part of Kafka's topic for transactions: a start asks for every log. */
const kafkaTransactions = new WeakMap<Disk, Map<string, Promise<boolean>>>()

/**
 * Whether there may be transactions though nothing says so: a release that did not know of them has taken the log from Apache Kafka,
 * and none was aborted. Kafka has a topic for transactions since the first one, and spreads it over all log directories.
 */
async function mayBeUntold({ disk, segments, checkpointRow }: TransactionRecoveryOptions): Promise<boolean> {
  const directory = segments[0]?.identity.directory
  if (checkpointRow.followsTransactions || directory === undefined) return false
  const known = kafkaTransactions.get(disk) ?? new Map<string, Promise<boolean>>()
  kafkaTransactions.set(disk, known)
  const logDirectory = directory.slice(0, directory.lastIndexOf('/'))
  const isThere =
    known.get(logDirectory) ??
    disk.list(logDirectory).then((names) => names.some((name) => name.startsWith(`${TRANSACTIONS_TOPIC}-`)))
  known.set(logDirectory, isThere)
  return isThere
}

/** Makes the indexes again from what the segments' files have, and returns the transactions as they are at the end. */
export async function rebuildTransactions(
  disk: Disk,
  segments: readonly Segment[],
  endOffset: number,
): Promise<Transactions> {
  const transactions = new Transactions()
  for (const segment of segments) {
    const aborted = segment.drainedBytes > 0 ? await abortedIn(disk, segment, transactions) : []
    await replaceAborted(disk, segment, aborted)
    if (segment !== segments.at(-1)) unload(segment)
  }
  transactions.settle(endOffset)
  return transactions
}

async function abortedIn(disk: Disk, segment: Segment, transactions: Transactions): Promise<AbortedTransaction[]> {
  const found: AbortedTransaction[] = []
  const file = await disk.open(segment.path, 'read')
  try {
    await forEachBatch(file, 0, segment.drainedBytes, {
      mayFollow: () => true,
      onBatch: (bytes, view, at) => {
        if (!batchIsTransactional(view, at)) return true
        const aborted = transactions.add(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0)
        if (aborted !== null) found.push(aborted)
        return true
      },
    })
    return found
  } finally {
    await file.close()
  }
}

/** Entries are only added to the last segment. Those of the others are loaded again when somebody reads there. */
function unload(segment: Segment): void {
  if (segment.aborted !== NONE_ABORTED) segment.aborted = null
}

function isAt(base: number): (segment: Segment) => boolean {
  return ({ baseOffset }) => baseOffset === base
}
