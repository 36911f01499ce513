// The errors with which a grown topic refuses a batch, and what its producer is told.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { refusal } from '../../../server/api/record-errors.ts'
import type { Explanation } from '../../../server/api/request-policy.ts'
import { isLibrdkafka } from '../model/growth.ts'

/** Clients retry after NOT_ENOUGH_REPLICAS, and after NOT_LEADER_OR_FOLLOWER they ask for metadata first. */
export const STILL_GROWING = refusal(ErrorCode.NotEnoughReplicas, 0)
export const OLD_PARTITION_COUNT = refusal(ErrorCode.NotLeaderOrFollower, 0)
export const MISPLACED_KEYS = refusal(ErrorCode.InvalidRecord, 0)

/**
 * After any other retriable error, franz-go stops the partition for up to five seconds, until it has new metadata. So a
 * client is told that the leader is still the same. franz-go then retries after its backoff, and refreshes meanwhile.
 * librdkafka is not told with a nudge, because it would never ask for the new number of partitions. At a closed child
 * it is, since its backoff would otherwise grow to a second.
 */
export function explanationOf(error: number, clientSoftware: string): Explanation | null {
  switch (error) {
    case STILL_GROWING:
      return { message: 'The topic is growing, and the partition takes the batch soon.', namesLeader: true }
    case OLD_PARTITION_COUNT:
      return { message: 'The topic has more partitions now.', namesLeader: !isLibrdkafka(clientSoftware) }
    case MISPLACED_KEYS:
      return {
        message:
          'The topic has grown, and a key of the batch belongs in another partition. The producer has used an old number of partitions, or another partitioner.',
      }
    default:
      return null
  }
}
