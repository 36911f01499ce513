// Batches of transactions, from a script: `p1@5` is a record of producer 1 with epoch 5, `p1+` commits, `p1-` aborts,
// and `r` is a record outside any transaction. Each takes one offset.

import { setBatchBaseOffset, TRANSACTIONAL } from '../../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { markerBatch } from '../../../src/storage/log/producers/transaction-marker.ts'
import { Transactions } from '../../../src/storage/log/producers/transactions.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'

const builder = new RecordBatchBuilder(crc32c)

export function transactionalBatches(script: string, firstOffset = 0): Uint8Array[] {
  return script.split(' ').map((word, i) => {
    const offset = firstOffset + i
    const bytes = Uint8Array.from(batchOf(word, offset))
    setBatchBaseOffset(new DataView(bytes.buffer), 0, offset)
    return bytes
  })
}

/** Returns the state in which only producer 1 has a transaction, which is open from `firstOffset` on. */
export function openTransactionAt(firstOffset: number, epoch = 0): Transactions {
  const transactions = new Transactions()
  const [bytes] = transactionalBatches(`p1@${epoch}`, firstOffset)
  transactions.add(bytes!, new DataView(bytes!.buffer), 0)
  return transactions
}

function batchOf(word: string, offset: number): Uint8Array {
  const timestampMs = 1000 + offset
  const value = new TextEncoder().encode(`${word} at ${offset}`)
  if (word === 'r') return builder.begin().add({ timestampMs, value }).finish()
  const [, id, epoch, mark] = /^p(\d+)(?:@(\d+))?([+-])?$/.exec(word)!
  const producer = { producerId: Number(id), producerEpoch: Number(epoch ?? 0) }
  if (mark !== undefined) {
    return markerBatch(builder, { ...producer, isCommit: mark === '+', coordinatorEpoch: 3, timestampMs })
  }
  return builder
    .begin({ ...producer, attributes: TRANSACTIONAL, baseSequence: offset })
    .add({ timestampMs, value })
    .finish()
}
