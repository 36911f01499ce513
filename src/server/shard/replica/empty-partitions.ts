// Leads the partitions that have never had a record, without opening their logs. So a replicated partition costs next
// to nothing until a client uses it, as on a single node. A follower that has no record either is told so, may join the
// ISR, and waits here until the log is opened or the metadata changes.
//
// Owner: the shard.
// Invariant: a log that is opened while an ISR proposal is in flight takes that proposal over. The proposed replicas
// may be in the ISR already, so the high watermark must wait for them from the first record on.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { PartitionMap } from '../../../base/model/partition-map.ts'
import type { ImageListener } from '../../../cluster/metadata/listener.ts'
import type { PartitionImage, TopicImage } from '../../../cluster/metadata/topics.ts'
import { type IsrChangeResponse, IsrTracker, verdictOf } from '../../../cluster/replication/isr-tracker.ts'
import { fencingErrorOf } from '../../../cluster/replication/partition.ts'
import { GrowthWatchers } from '../../../storage/log/growth-watchers.ts'
import { changeCountWithoutLog } from '../../../storage/log/log-waits.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { otherReplicasOf } from '../../../storage/shard-storage/replica-roles.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { PartitionData, PartitionFetch } from '../cross-shard/partition-fetch.ts'
import type { ShardCore } from '../shard-core.ts'
import type { FollowedLogs } from './follower-changes.ts'
import type { IsrChanges } from './isr-changes.ts'
import { isFromEarlierBroker, validateReplica } from './replica-fetches.ts'

const NO_EPOCHS = { latestStartOffset: 0 }

export interface EmptyPartitionsOptions
  extends Pick<ShardCore, 'nodeId' | 'image' | 'routes' | 'settingsOf' | 'wake'>,
    Pick<FollowedLogs, 'mayLackLog'> {
  readonly isrChanges: IsrChanges
}

export class EmptyPartitions implements ImageListener {
  readonly #options: EmptyPartitionsOptions
  /** The followers that wait for each partition. */
  readonly #watchers = new PartitionMap<GrowthWatchers>()
  /** A partition has a tracker only from a proposal until the metadata shows its outcome, or it is rejected. */
  readonly #proposing = new PartitionMap<IsrTracker>()
  #rejectionCount = 0

  constructor(options: EmptyPartitionsOptions) {
    this.#options = options
  }

  /** Fills in `result`, which must be clear. Returns false if the fetch needs the partition's log. */
  read(route: PartitionRoute, fetch: PartitionFetch, result: PartitionData): boolean {
    const { replicaId, fetchOffset, lastFetchedEpoch, supportsZstd } = fetch
    const isFromEmptyFollower = replicaId >= 0 && fetchOffset === 0 && lastFetchedEpoch < 0 && supportsZstd
    if (!isFromEmptyFollower || !this.#options.mayLackLog(route)) return false

    const state = stateOf(route)
    result.error = this.#validate(state, fetch)
    if (result.error !== ErrorCode.None) return true

    const isInSync = state.isr.includes(replicaId)
    if (!isInSync && fetch.isFirstRead) this.#propose(route, fetch)
    result.highWatermark = 0
    result.lastStableOffset = 0
    result.logStartOffset = 0
    result.changeCount = this.#changeCountOf(route)
    // A replica joins only by fetching, but any outcome of a proposal wakes it.
    result.mayIdle = isInSync || this.#proposing.get(route.topic.image.topicId, route.partition) !== undefined
    return true
  }

  /** Returns the list in which a follower waits, or null if the partition has changed since its `read`. */
  watchersOf(route: PartitionRoute, changeCount: number): GrowthWatchers | null {
    if (!this.#options.mayLackLog(route) || changeCount !== this.#changeCountOf(route)) return null

    const { topicId } = route.topic.image
    const watchers = this.#watchers.get(topicId, route.partition) ?? new GrowthWatchers()
    this.#watchers.set(topicId, route.partition, watchers)
    return watchers
  }

  /** This broker leads the log, which may just have been opened. */
  onLed(log: PartitionLog): void {
    const { topicId, partition } = log.identity
    const tracker = this.#proposing.take(topicId, partition)
    const isUndecided = tracker !== undefined && log.partition.isr?.isSettledAt(tracker.others.partitionEpoch)
    if (isUndecided) this.#options.isrChanges.resumeProposal(log, tracker)
    // The new log must hear from each follower, even if it gets no record. It may have been opened outside of a tick.
    if (this.#wakeFollowers(topicId, partition)) this.#options.wake()
  }

  /** An accepted proposal stands until the metadata has its ISR, because a new log takes its ISR from there. */
  onResponses(responses: readonly IsrChangeResponse[]): void {
    for (const { change, error } of responses) {
      const { topicId, partition, partitionEpoch } = change
      if (verdictOf(error) !== 'unaltered') continue
      if (this.#proposing.get(topicId, partition)?.others.partitionEpoch !== partitionEpoch) continue
      this.#proposing.take(topicId, partition)
      this.#rejectionCount++
      this.#wakeFollowers(topicId, partition)
    }
  }

  partitionChanged({ topicId, partitions }: TopicImage, partition: number): void {
    const proposedEpoch = this.#proposing.get(topicId, partition)?.others.partitionEpoch
    if (proposedEpoch !== partitions[partition]!.partitionEpoch) this.#proposing.take(topicId, partition)
    this.#wakeFollowers(topicId, partition)
  }

  topicDeleted({ topicId }: TopicImage): void {
    this.#proposing.takeTopic(topicId)
    for (const watchers of this.#watchers.takeTopic(topicId)) watchers.wake()
  }

  #validate(state: PartitionImage, fetch: PartitionFetch): ErrorCode {
    const { nodeId, image } = this.#options
    const epochError = fencingErrorOf(fetch.currentLeaderEpoch, state.leaderEpoch, state.leader === nodeId)
    if (epochError !== ErrorCode.None) return epochError
    const replicaError = validateReplica(state, fetch)
    if (replicaError !== ErrorCode.None) return replicaError
    return fetch.isFirstRead && isFromEarlierBroker(image, fetch) ? ErrorCode.NotLeaderOrFollower : ErrorCode.None
  }

  #propose(route: PartitionRoute, { replicaId, replicaEpoch }: PartitionFetch): void {
    const { nodeId, isrChanges, settingsOf } = this.#options
    const { name, topicId } = route.topic.image
    const { partition } = route
    if (!isrChanges.mayJoin(replicaId, replicaEpoch) || this.#proposing.get(topicId, partition) !== undefined) return

    const state = stateOf(route)
    const tracker = new IsrTracker(otherReplicasOf(state, nodeId))
    tracker.fetched(replicaId, replicaEpoch, 0, 0, isrChanges.nowMs)
    const emptyLog = { highWatermark: 0, endOffset: 0, config: settingsOf(name), leaderEpochs: NO_EPOCHS }
    const members = tracker.propose(emptyLog, isrChanges)
    if (members === null) return

    this.#proposing.set(topicId, partition, tracker)
    const { leaderEpoch, partitionEpoch } = state
    isrChanges.submit({ topicId, partition, leaderEpoch, partitionEpoch, members })
  }

  /** Both numbers only grow, so their sum changes with either. */
  #changeCountOf(route: PartitionRoute): number {
    return changeCountWithoutLog(stateOf(route).partitionEpoch + this.#rejectionCount)
  }

  /** Returns whether any may have waited. */
  #wakeFollowers(topicId: string, partition: number): boolean {
    const watchers = this.#watchers.take(topicId, partition)
    watchers?.wake()
    return watchers !== undefined
  }
}

function stateOf({ topic, partition }: PartitionRoute): PartitionImage {
  return topic.image.partitions[partition]!
}
