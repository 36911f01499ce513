// The transaction state of a partition, batch by batch.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { batchIsTransactional } from '../../../src/base/wire/record-batch.ts'
import type { AbortedTransaction } from '../../../src/storage/log/producers/aborted-transactions.ts'
import { Transactions } from '../../../src/storage/log/producers/transactions.ts'
import { logOf } from './segmented-log.ts'
import { openTransactionAt, transactionalBatches } from './transactional-batches.ts'

function follow(script: string, transactions = new Transactions()) {
  const aborted: AbortedTransaction[] = []
  for (const bytes of transactionalBatches(script)) {
    const view = new DataView(bytes.buffer)
    const ended = batchIsTransactional(view, 0) ? transactions.add(bytes, view, 0) : null
    if (ended !== null) aborted.push(ended)
  }
  return { transactions, aborted }
}

function stateAt(transactions: Transactions, end: number) {
  const then = Transactions.of(transactions.asOf(end), end)
  return [1, 2, 3].map((id) => [then.producer(id)?.firstOffset, then.producer(id)?.coordinatorEpoch])
}

const opened = (transactions: Transactions) => Array.from(transactions.open, ({ producerId }) => producerId)

test('the last stable offset is at the oldest open transaction', () => {
  const { transactions } = follow('r p1 p2 p1 p1+ r')
  expect([opened(transactions), transactions.firstUnstableOffset(6)]).toEqual([[2], 2])
})

test('a transaction is stable when its marker is below the high watermark', () => {
  const { transactions } = follow('r p1 p2 p1+ p2-')
  const unstable = [3, 4, 5].map((highWatermark) => transactions.firstUnstableOffset(highWatermark))
  expect(unstable).toEqual([1, 2, Number.POSITIVE_INFINITY])
})

test('aborted transactions are listed in the order of their markers, each with the last stable offset', () => {
  const { aborted } = follow('p1 p2 p3 p2- p1- p3+ p1-')
  expect(aborted).toEqual([
    { producerId: 2, firstOffset: 1, lastOffset: 3, lastStableOffset: 0 },
    { producerId: 1, firstOffset: 0, lastOffset: 4, lastStableOffset: 2 },
    // The last marker ended nothing, so that it has no entry.
  ])
})

test('with every transaction ended, an abort leaves the log stable after its marker', () => {
  expect(follow('r p1 r p1-').aborted).toEqual([{ producerId: 1, firstOffset: 1, lastOffset: 3, lastStableOffset: 4 }])
})

test('as of any earlier end, the state is what it was then', () => {
  const script = 'r p1 p2 p1+ p1 p2- p3 p1@1- p3+ p1@1'
  const { transactions } = follow(script)
  const words = script.split(' ')
  for (let end = 1; end <= words.length; end++) {
    const then = follow(words.slice(0, end).join(' ')).transactions
    expect(stateAt(transactions, end), `end ${end}`).toEqual(stateAt(then, end))
    const truncated = follow(script).transactions
    truncated.truncateFrom(end)
    expect([opened(truncated), truncated.firstUnstableOffset(end)]).toEqual([
      opened(then),
      then.firstUnstableOffset(end),
    ])
  }
})

test('a producer expires by the time of its last marker, and never with an open transaction', () => {
  const { transactions } = follow('p1 p2 p2+ p3 p3+')
  transactions.expire(1004)
  expect([1, 2, 3].filter((id) => transactions.producer(id) !== undefined)).toEqual([1, 3])
})

/** Offsets 0 to 19, and a transaction of producer 1 from 5 on. */
function logWithOpen() {
  const log = logOf({}, [
    [100, 1000],
    [100, 2000],
  ])
  log.transactions = openTransactionAt(5, 5)
  log.trackProducers().record(1, 5, 0, 1, 5, 0, 0)
  return log
}

test('the last stable offset is never before the log start', () => {
  const log = logWithOpen()
  expect(log.lastStableOffset).toBe(5)
  log.advanceLocalStart(12)
  expect(log.lastStableOffset).toBe(12)
})

test('non-transactional records are rejected during a transaction, and those of an older epoch are fenced', () => {
  const log = logWithOpen()
  const verdicts = [
    log.checkSequence(1, 5, 1, 1, false),
    log.checkSequence(1, 4, 1, 1, false),
    log.checkSequence(2, 0, 0, 1, false),
    log.checkSequence(1, 5, 1, 1, true),
  ]
  const { InvalidTxnState, InvalidProducerEpoch, None } = ErrorCode
  expect(verdicts).toEqual([InvalidTxnState, InvalidProducerEpoch, None, None])
})
