// Serves CURRENT_END. A leader that was paused or cut off may have a successor, and its own high watermark would then
// hide acknowledged records from a table's `refresh`.
//
// Owner: the shard of the connection.

import { CLOCKS_APART_MS_MAX } from '../../../base/lib/node-time.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { CURRENT_END, EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import { ACCEPTED_LOSS } from '../../../cluster/metadata/accepted-losses.ts'
import type { RequestPolicy } from '../../../server/api/request-policy.ts'
import type { ShardCore } from '../../../server/shard/shard-core.ts'
import type { FeatureHost } from '../../../server/shard/shard-feature.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { HIGH_WATERMARK } from '../../../storage/log/read/commit-limit.ts'
import { DRIFT_MS_MAX, factsBytes } from '../model/leader-facts.ts'

export function currentEnds({ core, reading, options }: FeatureHost): RequestPolicy {
  const { ownerCalls } = reading
  const checkLease = ownerCalls.define<object, { error: number }>({}, { error: 0 }, async (log) => ({
    error: log !== null && isSureToLead(log, core) ? ErrorCode.None : ErrorCode.NotLeaderOrFollower,
  }))
  return {
    offsetMarks: new Map([[CURRENT_END, 1]]),
    async listOffset({ route, requested: { timestamp, currentLeaderEpoch } }) {
      if (timestamp !== CURRENT_END) return null
      if (core.time.awaitsCheck) return { errorCode: ErrorCode.LeaderNotAvailable }

      // Without the lease, only the controller's quorum can prove that the metadata is current.
      const hasLease = (await checkLease(route, {})).error === ErrorCode.None
      const isCurrent = hasLease || ((await options.confirmMetadata?.()) ?? true)
      if (!isCurrent) return { errorCode: ErrorCode.LeaderNotAvailable }

      const query = { timestamp: LATEST, currentLeaderEpoch, isolation: HIGH_WATERMARK, timeoutMs: 0 }
      const { error, offset, leaderEpoch } = await ownerCalls.call(route, 'offsetFor', query)
      const start = await ownerCalls.call(route, 'offsetFor', { ...query, timestamp: EARLIEST })
      const { image, time } = core
      const lossMs = ACCEPTED_LOSS.get(image, { topicId: route.topic.image.topicId, partition: route.partition }) ?? 0
      const leaderMs = time.stampMs()
      // The control thread notes a step within seconds. Until then the age of no record can be told.
      if (!time.knowsStepsTo(leaderMs)) return { errorCode: ErrorCode.LeaderNotAvailable }
      const facts = {
        leaderMs,
        start: Math.min(start.offset, offset),
        lossMs,
        latestMs: leaderMs + (time.hasMajority ? CLOCKS_APART_MS_MAX : DRIFT_MS_MAX),
        // Before the check the stamps may be wrong, so a table goes by the time of expiry, which is only behind.
        steps: time.isChecked ? time.steps.list() : null,
      }
      return {
        errorCode: error || start.error,
        offset,
        leaderEpoch,
        timestamp: image.topics.partitionCountOf(route.topic.image),
        facts: factsBytes(facts, time.trustedMs()),
      }
    },
  }
}

/** Under the same terms a leader acknowledges acks=1 by itself: see server/shard/produce/acknowledgements.ts. */
function isSureToLead({ partition, damage }: PartitionLog, { lease, time }: ShardCore): boolean {
  if (!partition.isLeader) return false
  if (partition.isr === null) return true
  lease.markUsed()
  const isPaused = time.ownClock.wallMs() > lease.trustedUntilWallMs
  return !isPaused && lease.isHeld && !partition.isLeaving && damage === null
}
