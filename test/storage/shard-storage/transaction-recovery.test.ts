// Recovery restores a log's transactions, whatever is left of the `.txnindex` files.
import { expect, test } from 'vitest'
import { decodeBody, encodeRow, type PartHeader, rowBytes } from '../../../src/storage/journal/checkpoint-part.ts'
import type { PartitionCheckpoint } from '../../../src/storage/journal/checkpoint-row.ts'
import { decodeAbortedTransactions } from '../../../src/storage/log/producers/aborted-transactions.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { transactionalBatches } from '../log/transactional-batches.ts'
import { IDENTITY, pathOf, recover } from './recover.ts'

const SCRIPTS = ['r p1 p2 p1- p3', 'p2- r p4 p1', 'p1+ p4- r']
const BASES = [0, 5, 9]
const ABORTED = [[[1, 1, 3]], [[2, 2, 5]], [[4, 7, 10]]]

async function diskOfKafka(): Promise<FakeDisk> {
  const disk = new FakeDisk()
  for (const [i, script] of SCRIPTS.entries()) {
    await disk.open(pathOf(BASES[i]!), 'write')
    disk.setBytes(pathOf(BASES[i]!), Buffer.concat(transactionalBatches(script, BASES[i])))
  }
  disk.syncNames()
  return disk
}

/** The row as the next recovery decodes it. */
function stored(checkpointRow: PartitionCheckpoint): PartitionCheckpoint {
  const body = new Uint8Array(rowBytes(checkpointRow))
  encodeRow(new DataView(body.buffer), 0, checkpointRow)
  return decodeBody(body, { rows: 1, removed: 0, generation: 1 } as PartHeader, 'checkpoint').rows[0]!
}

function abortedIn(disk: FakeDisk): (number[][] | null)[] {
  return BASES.map((base) => {
    if (!disk.names.has(pathOf(base, 'txnindex'))) return null
    const entries = decodeAbortedTransactions(disk.bytesOf(pathOf(base, 'txnindex')))
    return entries.map((entry) => [entry!.producerId, entry!.firstOffset, entry!.lastOffset])
  })
}

async function taken(): Promise<{ disk: FakeDisk; checkpointRow: PartitionCheckpoint }> {
  const disk = await diskOfKafka()
  const { transactions } = await recover(disk)
  const checkpointRow: PartitionCheckpoint = {
    topicId: IDENTITY.topicId,
    partition: 0,
    logStartOffset: 0,
    drainedOffset: 12,
    highWatermark: 12,
    segmentBaseOffset: 9,
    segmentBytes: disk.bytesOf(pathOf(9)).length,
    segmentFirstTimestamp: 1,
    segmentLargestTimestamp: 1,
    segmentLargestTimestampOffset: 0,
    leaderEpochs: [],
    transactions: { producers: transactions!.asOf(12), abortedSegments: BASES },
  }
  return { disk, checkpointRow: stored(checkpointRow) }
}

test('a walk over the segments of another broker finds open transactions, and indexes the aborted ones', async () => {
  const disk = await diskOfKafka()
  const { transactions } = await recover(disk)
  expect(Array.from(transactions!.open, ({ producerId, firstOffset }) => [producerId, firstOffset])).toEqual([[3, 4]])
  expect(abortedIn(disk)).toEqual(ABORTED)
})

test('a later recovery takes them from the checkpoint, and rebuilds missing or corrupt indexes', async () => {
  const harms: ((disk: FakeDisk) => unknown)[] = [
    () => undefined,
    (disk) => disk.remove(pathOf(0, 'txnindex')),
    (disk) => disk.remove(pathOf(9, 'txnindex')),
    (disk) => disk.setBytes(pathOf(5, 'txnindex'), disk.bytesOf(pathOf(5, 'txnindex')).slice(0, 20)),
    (disk) => disk.setBytes(pathOf(5, 'txnindex'), new Uint8Array(34)),
  ]
  for (const [i, harm] of harms.entries()) {
    const { disk, checkpointRow } = await taken()
    await harm(disk)
    const { transactions } = await recover(disk, { checkpointRow })
    expect(
      Array.from(transactions!.open, ({ firstOffset }) => firstOffset),
      `harm ${i}`,
    ).toEqual([4])
    expect(transactions!.producer(1)).toMatchObject({ coordinatorEpoch: 3, firstOffset: -1 })
    expect(abortedIn(disk), `harm ${i}`).toEqual(ABORTED)
  }
})

test('with a row from before transactions were tracked, they are rebuilt from the log', async () => {
  const { disk, checkpointRow } = await taken()
  const { transactions: _, ...older } = checkpointRow
  const { transactions } = await recover(disk, { checkpointRow: older })
  expect(transactions!.firstUnstableOffset(12)).toBe(4)
})

test('they are also rebuilt where none was aborted, if Apache Kafka has left a __transaction_state topic', async () => {
  const open = async (row: Partial<PartitionCheckpoint>, topic: string) => {
    const { disk, checkpointRow: known } = await taken()
    await disk.open(`data/${topic}-7/leader-epoch-checkpoint`, 'write')
    disk.setBytes(pathOf(0), Buffer.concat(transactionalBatches('r p1 p2 p1+ r')))
    for (const base of BASES) await disk.remove(pathOf(base, 'txnindex'))
    for (const base of BASES.slice(1)) await disk.remove(pathOf(base))
    const { transactions: _, ...older } = known
    const end = { segmentBaseOffset: 0, segmentBytes: disk.bytesOf(pathOf(0)).length, drainedOffset: 5 }
    const { transactions } = await recover(disk, { checkpointRow: stored({ ...older, ...end, ...row }) })
    return transactions?.firstUnstableOffset(5)
  }
  expect(await open({}, '__transaction_state')).toBe(2)
  // The log is not read if there can be no transactions, or if the row would have had them.
  expect(await open({}, 'other')).toBe(undefined)
  expect(await open({ followsTransactions: true }, '__transaction_state')).toBe(undefined)
})

test('a truncation reopens transactions, and removes later aborts', async () => {
  const { disk, checkpointRow } = await taken()
  const { transactions } = await recover(disk, { checkpointRow, truncationOffset: 10 })
  expect(Array.from(transactions!.open, ({ producerId }) => producerId)).toEqual([3, 4])
  expect(abortedIn(disk)).toEqual([ABORTED[0], ABORTED[1], null])
})
