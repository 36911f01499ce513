// Asks the leaders of a topic for the starts or the ends of its partitions, while they may be failing over.
import { groupBy } from '../../../base/lib/group-by.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { CURRENT_END, LATEST } from '../../../base/model/offset-marks.ts'
import { type Client, RefusedError, throwIfError } from '../../../client/client.ts'
import { offsetsAt } from '../../../client/offset-requests.ts'
import { Failures } from '../../../client/routing/retries.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'

export interface OffsetsQuery {
  readonly partitions: readonly number[]
  /** It is EARLIEST, LATEST or CURRENT_END. A broker that does not serve the last is asked for LATEST. */
  readonly mark: number
  /** With CURRENT_END, a leader that has another number of partitions is asked again. */
  readonly partitionCount: number
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/** Resolves to the offsets by partition. Each attempt sends one request to each leader. */
export async function partitionOffsets(leaders: TopicLeaders, query: OffsetsQuery): Promise<Map<number, number>> {
  const { topic, router } = leaders
  const offsets = new Map<number, number>()

  async function ask(leader: Client, partitions: readonly number[]): Promise<void> {
    const mark = query.mark === CURRENT_END && !leader.supports('tableConditions') ? LATEST : query.mark
    const wanted = partitions.map((partition) => {
      return { topic, partition, currentLeaderEpoch: leaders.leadershipOf(partition).leaderEpoch }
    })
    for (const { partition, errorCode, offset, timestamp } of await offsetsAt(leader, wanted, mark)) {
      throwIfError(errorCode)
      if (mark === CURRENT_END && timestamp !== query.partitionCount)
        throw new RefusedError(ErrorCode.LeaderNotAvailable, `a leader has ${timestamp} partitions of it`)
      offsets.set(partition, offset)
    }
    if (!partitions.every((partition) => offsets.has(partition))) throwIfError(ErrorCode.UnknownTopicOrPartition)
  }

  await new Failures(topic, router.notify, query.timeoutMs).retry(query.signal, async () => {
    const missing = query.partitions.filter((partition) => !offsets.has(partition))
    const byLeader = groupBy(missing, (partition) => leaders.leadershipOf(partition).leaderId)
    await Promise.all(Array.from(byLeader, ([id, partitions]) => leaders.atLeader(id, (at) => ask(at, partitions))))
  })
  return offsets
}
