// Transactional ids as coordinators write them: a record in a batch of its own for each state.
import { readFileSync } from 'node:fs'
import { stateRecord } from '../../../dist/coordinator/transactions/transaction-records.js'
import {
  completed,
  prepared,
  unusedState,
  withPartitions,
  withProducer,
} from '../../../dist/coordinator/transactions/transaction-state.js'
import { coordinatorPartition } from '../../../dist/model/coordinator-partition.js'
import { batchLastOffset } from '../../../dist/wire/record-batch.js'
import { RecordBatchBuilder } from '../../../dist/wire/record-batch-builder.js'
import { crc32c, forEachBatch } from '../lib/client.mjs'

const VERSION = 2
const FIRST_PRODUCER_ID = 1_000_000
const BYTES_MIN = 1 << 20

/** An id for each partition, in order. */
export function idsOfEach(partitions, prefix) {
  const ids = []
  for (let number = 0, left = partitions; left > 0; number++) {
    const id = `${prefix}-${number}`
    const partition = coordinatorPartition(id, partitions)
    if (ids[partition] !== undefined) continue
    ids[partition] = id
    left--
  }
  return ids
}

/** `paths`: the last segment of each partition, in order. Yields `[path, bytes]` with `count` ids more, each used for one transaction. */
export function* withIds(paths, count, prefix) {
  const numbers = paths.map(() => [])
  for (let number = 0; number < count; number++)
    numbers[coordinatorPartition(`${prefix}-${number}`, paths.length)].push(number)
  const builder = new RecordBatchBuilder(crc32c)
  for (const [partition, path] of paths.entries()) {
    const before = readFileSync(path)
    let baseOffset = 0
    forEachBatch(before, (view, at) => {
      baseOffset = batchLastOffset(view, at) + 1
    })
    let bytes = Buffer.alloc(BYTES_MIN)
    let end = before.copy(bytes)
    for (const number of numbers[partition]) {
      const id = `${prefix}-${number}`
      for (const state of statesOf(FIRST_PRODUCER_ID + number, Date.now())) {
        const batch = builder
          .begin({ baseOffset: baseOffset++ })
          .add({ timestampMs: Date.now(), ...stateRecord(id, state, VERSION) })
          .finish()
        if (end + batch.length > bytes.length) bytes = Buffer.concat([bytes], 2 * bytes.length)
        bytes.set(batch, end)
        end += batch.length
      }
    }
    yield [path, bytes.subarray(0, end)]
  }
}

function statesOf(producerId, nowMs) {
  const empty = withProducer(unusedState(producerId), { producerId, epoch: 0, lastEpoch: -1, timeoutMs: 60_000 }, nowMs)
  const ongoing = withPartitions(empty, [{ topic: 'orders', partitionIds: [0] }], VERSION, nowMs)
  const ending = prepared(ongoing, { isCommit: true, version: VERSION, isFence: false }, -1, nowMs)
  return [empty, ongoing, ending, completed(ending, nowMs)]
}
