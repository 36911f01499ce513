// Turns a drained log into plain data, and back, when it moves to another shard. The new shard reads no file, and knows
// what the old one knew: its producers, when its segments were scrubbed, and since when its retention is held back.
//
// Pure. The data shares objects with the log, so it must be posted before the log changes.

import { LeaderEpochs } from '../../cluster/replication/leader-epochs.ts'
import { MOVE_COUNTS } from './checkpoint-marks.ts'
import { Damage } from './damage.ts'
import type { LogIdentity } from './identity.ts'
import type { PartitionLog } from './partition-log.ts'
import { NONE_ABORTED } from './producers/aborted-transactions.ts'
import { ProducerState } from './producers/producer-state.ts'
import { Transactions } from './producers/transactions.ts'
import type { RecoveredLog } from './recovered-log.ts'
import { OffsetIndex } from './segment/offset-index.ts'
import { Segment } from './segment/segment.ts'
import { TimeIndex } from './segment/time-index.ts'

/** About so many of each kind are copied, posted and written to a checkpoint in the time that a move may take. */
const SEGMENTS_MAX = 4000
const PRODUCERS_MAX = 100_000
const INDEX_ENTRIES_MAX = 300_000

export type MovedLog = ReturnType<typeof describeLog>
type MovedSegment = ReturnType<typeof describeSegment>

/** Returns the log's share of what one move should carry. */
export function bulkOf({ segments, producers, active }: PartitionLog): number {
  const entries = active.offsetIndex?.count ?? 0
  return segments.length / SEGMENTS_MAX + (producers?.size ?? 0) / PRODUCERS_MAX + entries / INDEX_ENTRIES_MAX
}

/** All records and index entries of the log must be in its files. */
export function describeLog(log: PartitionLog) {
  const { endOffset, highWatermark, cleanOffset, isSparse, wasCompacted, hasLostEnd, arrivals, tier, damage } = log
  return {
    state: {
      logStartOffset: log.localStartOffset,
      endOffset,
      isSparse,
      wasCompacted,
      arrivals,
      ...(tier?.stored && { tier: tier.stored, lacksTierFile: tier.lacksFile }),
    },
    fields: { cleanOffset, hasLostEnd, inBytes: log.inBytes, outBytes: log.outBytes },
    highWatermark,
    segments: log.segments.map((segment) => describeSegment(segment, segment === log.active)),
    leaderEpochs: log.leaderEpochs.pairs(),
    producers: log.producers?.copy(),
    transactions: log.transactions?.asOf(endOffset),
    damage: damage === null || damage.isEmpty ? null : { stored: damage.stored, segments: damage.segments },
    retentionHold: log.retentionHold?.copy(),
    moveCount: (log.checkpoint.moveCount + 1) % MOVE_COUNTS,
    storedLogStart: log.checkpoint.logStart,
  }
}

/** Only the active segment takes its indexes along. The others load theirs when they are read. */
function describeSegment(segment: Segment, isActive: boolean) {
  const { identity: _, arrival, slot, isGone, isHandedOver, offsetIndex, timeIndex, aborted, ...fields } = segment
  return {
    fields,
    offsetIndex: isActive ? offsetIndex?.encode(0) : undefined,
    timeIndex: isActive ? timeIndex?.encode(0) : undefined,
    aborted: isActive || aborted?.length === 0 ? aborted : null,
  }
}

/** Returns the state from which the new shard opens the log. `resumeLog` follows. */
export function stateOfMoved(moved: MovedLog, identity: LogIdentity): RecoveredLog {
  const { state, producers, transactions, damage } = moved
  const leaderEpochs = LeaderEpochs.of(moved.leaderEpochs)
  leaderEpochs.inheritedEndOffset = state.endOffset
  return {
    ...state,
    leaderEpoch: 0,
    leaderEpochs,
    segments: moved.segments.map((segment) => segmentOf(segment, identity)),
    producers: producers === undefined ? null : new ProducerState(producers),
    transactions: transactions === undefined ? null : Transactions.of(transactions, state.endOffset),
    ...(damage !== null && { damage: Damage.from(damage) }),
  }
}

export function resumeLog(log: PartitionLog, { fields, retentionHold, moveCount }: MovedLog): void {
  Object.assign(log, fields)
  log.checkpoint.moveCount = moveCount
  if (retentionHold !== undefined) log.retentionHold?.resume(retentionHold)
}

function segmentOf({ fields, offsetIndex, timeIndex, aborted }: MovedSegment, identity: LogIdentity): Segment {
  const segment = Object.assign(new Segment(identity, fields.baseOffset, fields.appendedBytes), fields)
  if (offsetIndex !== undefined) segment.offsetIndex = OffsetIndex.decode(offsetIndex)
  if (timeIndex !== undefined) segment.timeIndex = TimeIndex.decode(timeIndex)
  segment.aborted = aborted?.length === 0 ? NONE_ABORTED : aborted
  return segment
}
