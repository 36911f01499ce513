// A producer's queue against a partition with the broker's own sequence check. Connections break, their requests still
// arrive, leaders lose what is not committed, and a rival appends.

import { ok } from 'node:assert'
import { SEQUENCE_DUPLICATE } from '../../../src/base/model/append-results.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { PartitionQueue, type Queued, type Stamp } from '../../../src/client/producer/partition-queue.ts'
import { ProducerState, SEQUENCE_OK } from '../../../src/storage/log/producers/producer-state.ts'
import type { Random } from '../../kit/random.ts'

const RECORDS_MAX = 3

interface Batch extends Queued {
  readonly ids: number[]
}

interface Request {
  readonly batch: Batch
  readonly stamp: Stamp
  result?: { errorCode: number; offset: number; committedTo: number }
}

export function produce(random: Random) {
  const counts = { acknowledged: 0, duplicates: 0, inDoubt: 0, conflicts: 0, splits: 0 }
  const results = new Map<number, number | 'unknown' | 'absent'>()
  let log: { stamp: Stamp | null; ids: number[]; offset: number }[] = []
  let producers = new ProducerState()
  const connection: Request[] = []
  const late: Request[] = []
  let nowMs = 0
  let nextId = 0
  let epoch = 0
  let end = 0
  let committed = 0

  const batchOf = (ids: number[], expectedOffset = -1): Batch => {
    return {
      ids,
      expectedOffset,
      isConditional: expectedOffset >= 0,
      recordCount: ids.length,
      sinceMs: nowMs,
      stamp: null,
      isInFlight: false,
      isInDoubt: false,
    }
  }
  const onFailed = ({ ids, isInDoubt }: Batch) => {
    counts.inDoubt += Number(isInDoubt)
    for (const id of ids) results.set(id, isInDoubt ? 'unknown' : 'absent')
  }
  const queue = new PartitionQueue<Batch>({
    onFailed,
    onWritten({ ids }, offset) {
      counts.acknowledged++
      for (const [i, id] of ids.entries()) results.set(id, offset + i)
    },
    split({ ids }) {
      counts.splits++
      return [batchOf(ids.slice(0, 2)), batchOf(ids.slice(2))]
    },
  })

  function append(stamp: Stamp | null, ids: number[]) {
    if (stamp !== null)
      producers.record(stamp.producerId, stamp.producerEpoch, stamp.baseSequence, ids.length, end, 0, 0)
    log.push({ stamp, ids, offset: end })
    end += ids.length
  }

  function serve({ batch: { ids, expectedOffset }, stamp }: Request, isCalm: boolean) {
    const result = (errorCode: number, offset = -1) => ({ errorCode, offset, committedTo: offset < 0 ? 0 : end })
    if (!isCalm && random.chance(12)) return result(ErrorCode.NotEnoughReplicas)
    if (ids.length > RECORDS_MAX) return result(ErrorCode.MessageTooLarge)
    const verdict = producers.check(stamp.producerId, stamp.producerEpoch, stamp.baseSequence, ids.length)
    counts.duplicates += Number(verdict === SEQUENCE_DUPLICATE)
    if (verdict === SEQUENCE_DUPLICATE) return result(ErrorCode.None, producers.duplicateOffset)
    if (verdict !== SEQUENCE_OK) return result(verdict)
    if (expectedOffset >= 0 && expectedOffset !== end) {
      counts.conflicts++
      return result(ErrorCode.OffsetOutOfRange, end)
    }
    append(stamp, ids)
    return !isCalm && random.chance(20) ? result(ErrorCode.RequestTimedOut) : result(ErrorCode.None, end - ids.length)
  }

  function disconnect() {
    for (const request of connection.splice(0)) {
      if (request.result === undefined) late.push(request)
      queue.onResponse(request.batch, ErrorCode.NetworkException, -1, nowMs)
    }
  }

  function elect() {
    const keptTo = committed + random.below(end - committed + 1)
    const kept = log.filter(({ offset }) => offset < keptTo)
    ;[log, producers, end] = [[], new ProducerState(), 0]
    for (const { stamp, ids } of kept) append(stamp, ids)
    disconnect()
  }

  for (let step = 0; step < 600 || results.size < nextId; step++) {
    const isCalm = step >= 600
    ok(step < 20_000, 'a send never ends')
    nowMs += random.below(60)
    if (!isCalm) {
      const ids = () => Array.from({ length: 1 + random.below(random.chance(8) ? 6 : RECORDS_MAX) }, () => nextId++)
      if (random.chance(4)) queue.push(batchOf(ids(), random.chance(12) ? end + random.below(3) : -1))
      if (random.chance(40)) disconnect()
      if (random.chance(80)) elect()
      if (random.chance(40)) append(null, [-1])
      if (random.chance(80) && queue.oldest !== undefined) onFailed(queue.giveUp())
    }
    if (random.chance(10) && late.length > 0) serve(late.splice(random.below(late.length), 1)[0]!, isCalm)
    queue.producer ??= { producerId: 1, producerEpoch: epoch++ }
    for (let batch = queue.peek(nowMs); batch !== undefined; batch = queue.peek(nowMs)) {
      queue.onSent(batch)
      connection.push({ batch, stamp: batch.stamp! })
    }
    const next = connection.find(({ result }) => result === undefined)
    if (next !== undefined && !random.chance(3)) next.result = serve(next, isCalm)
    if (random.chance(2)) committed = end
    const result = connection[0]?.result
    if (result !== undefined && result.committedTo <= committed && random.chance(2))
      queue.onResponse(connection.shift()!.batch, result.errorCode, result.offset, nowMs)
  }

  const stored = log.flatMap(({ ids }) => ids)
  for (const [id, result] of results) {
    ok(stored.indexOf(id) === stored.lastIndexOf(id), `record ${id} is stored twice`)
    ok(result !== 'absent' || !stored.includes(id), `record ${id} is stored, although its error denies that`)
    ok(typeof result !== 'number' || stored[result] === id, `record ${id} is not at its acknowledged offset`)
  }
  const own = stored.filter((id) => id >= 0)
  for (const [i, id] of own.entries()) ok(i === 0 || own[i - 1]! < id, `record ${id} is out of order`)
  return counts
}
