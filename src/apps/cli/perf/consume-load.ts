// The load of `millrace perf consume`. It reads only the headers of batches, so the command costs less than the broker.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import {
  batchIsControl,
  batchLastOffset,
  batchMaxTimestamp,
  batchRecordCount,
} from '../../../base/wire/record-batch.ts'
import { fetch } from '../../../client/apis.ts'
import { throwIfError } from '../../../client/client.ts'
import { boundsOf } from '../../../client/consumer/positions.ts'
import { fetchRequest } from '../../../client/record-requests.ts'
import { batchesIn } from '../../../client/records.ts'
import { runLanes } from '../../../client/routing/leader-lanes.ts'
import { pause } from '../../../client/routing/retries.ts'
import type { Run } from './measurement.ts'

/** These are the defaults of Kafka's consumer. */
const BOUNDS = { maxWaitMs: 500, maxBytes: 50 << 20, partitionMaxBytes: 1 << 20 }

/**
 * From the beginning it reads to the current end, and a latency is that of a Fetch. From the end it follows the topic,
 * and a latency spans from a batch's timestamp to its arrival.
 */
export function consumeLoad(run: Run, start: 'beginning' | 'end', recordsMax: number): Promise<void> {
  const { leaders, measurement, ending } = run
  const positions = new Map<number, { offset: number; end: number }>()
  const isDone = (partition: number) => (positions.get(partition)?.offset ?? -1) >= (positions.get(partition)?.end ?? 0)
  let turn = 0

  async function locate(leaderId: number, partitions: readonly number[]): Promise<void> {
    const range = { start, isolation: 'read_uncommitted' } as const
    const found = await leaders.atLeader(leaderId, (leader) => boundsOf(leader, leaders, partitions, range))
    for (const [i, { errorCode, start: offset, end }] of found.entries()) {
      throwIfError(errorCode)
      positions.set(partitions[i]!, { offset, end: start === 'end' ? Number.POSITIVE_INFINITY : end })
    }
  }

  async function read(leaderId: number, partitions: readonly number[]): Promise<void> {
    // Each partition comes first in turn, because a response may be full before the last.
    const first = turn++ % partitions.length
    const offsets = [...partitions.slice(first), ...partitions.slice(0, first)].map(
      (each) => [each, positions.get(each)!.offset] as const,
    )
    const sentMs = performance.now()
    const { bytes, response } = await leaders.atLeader(leaderId, (leader) =>
      leader.request(fetch, fetchRequest(leaders.topic, offsets, BOUNDS)),
    )
    const fetchMs = performance.now() - sentMs
    const wallMs = Date.now()
    throwIfError(response.errorCode)
    const rows = response.responses.count === 0 ? null : response.responses.at(0).partitions
    for (let i = 0; i < (rows?.count ?? 0); i++) {
      const { partitionIndex, errorCode, recordsOffset, recordsLength } = rows!.at(i)
      if (errorCode === ErrorCode.OffsetOutOfRange && positions.delete(partitionIndex)) continue
      throwIfError(errorCode)
      for (const { batch, view } of batchesIn(
        bytes.subarray(recordsOffset, recordsOffset + Math.max(0, recordsLength)),
      )) {
        if (measurement.records >= recordsMax || isDone(partitionIndex)) break
        positions.get(partitionIndex)!.offset = batchLastOffset(view, 0) + 1
        if (batchIsControl(view, 0) || !measurement.isWarm) continue
        measurement.add(
          batchRecordCount(view, 0),
          batch.length,
          start === 'end' ? wallMs - batchMaxTimestamp(view, 0) : fetchMs,
        )
      }
    }
  }

  return runLanes(run, 1, async (leaderId, led) => {
    const unlocated = led.filter((each) => !positions.has(each))
    const unread = led.filter((each) => !isDone(each))
    if (unlocated.length > 0) await locate(leaderId, unlocated)
    else if (unread.length > 0) await read(leaderId, unread)
    else await pause(100, ending.signal)
    if (measurement.records >= recordsMax || [...Array(leaders.partitionCount).keys()].every(isDone)) ending.abort()
  })
}
