// Leads the partitions that have never had a record, without opening their logs. So a replicated partition costs next
// to nothing until a client uses it, as on a single node. A follower that has no record either is told so, may join the
// ISR, and waits here until the log is opened or the metadata changes.
//
// Owner: the shard.
// Invariant: a log that is opened while an ISR proposal is in flight takes that proposal over. The proposed replicas
// may be in the ISR already, so the high watermark must wait for them from the first record on.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { PartitionMap } from '../../../base/model/partition-map.ts'
import { verdictsOf } from '../../../cluster/metadata/health/verdicts.ts'
import type { ImageListener } from '../../../cluster/metadata/listener.ts'
import { isSameList, type PartitionImage, type TopicImage } from '../../../cluster/metadata/topics.ts'
import { type IsrChangeResponse, IsrTracker, verdictOf } from '../../../cluster/replication/isr-tracker.ts'
import { fencingErrorOf } from '../../../cluster/replication/partition.ts'
import { changeCountWithoutLog } from '../../../storage/log/log-waits.ts'
import { LogWatchers } from '../../../storage/log/log-watchers.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { otherReplicasOf } from '../../../storage/shard-storage/replica-roles.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { PartitionData, PartitionFetch } from '../cross-shard/partition-fetch.ts'
import type { ShardCore } from '../shard-core.ts'
import type { FollowedLogs } from './follower-changes.ts'
import type { IsrChanges } from './isr-changes.ts'
import { isFromEarlierBroker, validateReplica } from './replica-fetches.ts'

const NO_EPOCHS = { latestStartOffset: 0 }
/** A small integer has this many bits. Further replicas count as not having fetched. */
const BITS_MAX = 30

export interface EmptyPartitionsOptions
  extends Pick<ShardCore, 'nodeId' | 'image' | 'routes' | 'settingsOf' | 'wake'>,
    Pick<FollowedLogs, 'mayLackLog'> {
  readonly isrChanges: IsrChanges
}

/** An empty partition that this broker leads, from the first fetch of a follower on. */
interface LedPartition {
  readonly followers: LogWatchers
  /** The metadata as of the partition's last change. */
  state: PartitionImage
  /** It has a bit for each of `state.replicas` that has fetched. Unlike a set, it needs no allocation. */
  fetchedBits: number
  /** There is a tracker only from a proposal until the metadata shows its outcome, or it is rejected. */
  proposal: IsrTracker | null
}

export class EmptyPartitions implements ImageListener {
  readonly #options: EmptyPartitionsOptions
  readonly #led = new PartitionMap<LedPartition>()
  #rejectionCount = 0

  constructor(options: EmptyPartitionsOptions) {
    this.#options = options
  }

  /** Fills in `result`, which must be clear. Returns false if the fetch needs the partition's log. */
  read(route: PartitionRoute, fetch: PartitionFetch, result: PartitionData): boolean {
    const { replicaId, fetchOffset, lastFetchedEpoch } = fetch
    const isFromEmptyFollower = replicaId >= 0 && fetchOffset === 0 && lastFetchedEpoch < 0
    if (!isFromEmptyFollower || !this.#options.mayLackLog(route)) return false

    result.error = this.#validate(stateOf(route), fetch)
    if (result.error !== ErrorCode.None) return true

    const led = this.#find(route) ?? this.#add(route)
    led.fetchedBits |= bitOf(led.state, replicaId)
    const isInSync = led.state.isr.includes(replicaId)
    if (!isInSync && fetch.isFirstRead) led.proposal ??= this.#propose(route, fetch)
    result.highWatermark = 0
    result.lastStableOffset = 0
    result.logStartOffset = 0
    result.changeCount = this.#changeCountOf(led)
    // A replica joins only by fetching, but any outcome of a proposal wakes it.
    result.mayIdle = isInSync || led.proposal !== null
    return true
  }

  /** Returns the list in which a follower waits, or null if the partition has changed since its `read`. */
  watchersOf(route: PartitionRoute, changeCount: number): LogWatchers | null {
    const led = this.#find(route)
    return led !== undefined && changeCount === this.#changeCountOf(led) ? led.followers : null
  }

  /** This broker leads the log, which may just have been opened. */
  onLed(log: PartitionLog): void {
    const { isrChanges, wake } = this.#options
    const led = this.#led.take(log.identity.topicId, log.identity.partition)
    if (led === undefined) return

    const { proposal, state, followers, fetchedBits } = led
    for (const id of state.replicas) {
      if ((fetchedBits & bitOf(state, id)) !== 0) log.partition.isr?.fetchedBeforeOpening(id, isrChanges.nowMs)
    }
    if (proposal !== null && log.partition.isr?.isSettledAt(state.partitionEpoch))
      isrChanges.resumeProposal(log, proposal)
    // The new log must hear from each follower, even if it gets no record. It may have been opened outside of a tick.
    followers.wake()
    wake()
  }

  /**
   * The partition goes to another shard. Returns false if it must stay, because that one would not know the proposal.
   */
  giveUp(route: PartitionRoute): boolean {
    const led = this.#find(route)
    if (led === undefined) return true
    if (led.proposal !== null) return false
    this.#led.take(route.topic.image.topicId, route.partition)
    led.followers.wake()
    this.#options.wake()
    return true
  }

  /** An accepted proposal stands until the metadata has its ISR, because a new log takes its ISR from there. */
  onResponses(responses: readonly IsrChangeResponse[]): void {
    for (const { change, error } of responses) {
      if (verdictOf(error) !== 'unaltered') continue
      const led = this.#led.get(change.topicId, change.partition)
      if (led?.state.partitionEpoch !== change.partitionEpoch) continue

      led.proposal = null
      this.#rejectionCount++
      led.followers.wake()
    }
  }

  partitionChanged({ topicId, partitions }: TopicImage, partition: number): void {
    const { nodeId, isrChanges } = this.#options
    const led = this.#led.get(topicId, partition)
    if (led === undefined) return

    const state = partitions[partition]!
    if (state.leader === nodeId) isrChanges.countChange(led.state.isr, state.isr, state.replicas)
    else this.#led.take(topicId, partition)
    if (state.partitionEpoch !== led.state.partitionEpoch) led.proposal = null
    if (!isSameList(state.replicas, led.state.replicas)) led.fetchedBits = 0
    led.state = state
    led.followers.wake()
  }

  topicDeleted({ topicId }: TopicImage): void {
    for (const { followers } of this.#led.takeTopic(topicId)) followers.wake()
  }

  #find({ topic, partition }: PartitionRoute): LedPartition | undefined {
    return this.#led.get(topic.image.topicId, partition)
  }

  #add(route: PartitionRoute): LedPartition {
    const led = { followers: new LogWatchers(), state: stateOf(route), fetchedBits: 0, proposal: null }
    this.#led.set(route.topic.image.topicId, route.partition, led)
    return led
  }

  #validate(state: PartitionImage, fetch: PartitionFetch): ErrorCode {
    const { nodeId, image } = this.#options
    const epochError = fencingErrorOf(fetch.currentLeaderEpoch, state.leaderEpoch, state.leader === nodeId)
    if (epochError !== ErrorCode.None) return epochError
    const replicaError = validateReplica(state, fetch)
    if (replicaError !== ErrorCode.None) return replicaError
    return fetch.isFirstRead && isFromEarlierBroker(image, fetch) ? ErrorCode.NotLeaderOrFollower : ErrorCode.None
  }

  /** Returns null if the replica may not join now. */
  #propose(route: PartitionRoute, { replicaId, replicaEpoch }: PartitionFetch): IsrTracker | null {
    const { nodeId, isrChanges, settingsOf } = this.#options
    if (!isrChanges.mayJoin(replicaId, replicaEpoch)) return null
    if (verdictsOf(this.#options.image).isFull(stateOf(route), replicaId)) return null

    const { name, topicId } = route.topic.image
    const state = stateOf(route)
    const tracker = new IsrTracker(otherReplicasOf(state, nodeId))
    tracker.fetched(replicaId, replicaEpoch, 0, 0, isrChanges.nowMs)
    const emptyLog = { highWatermark: 0, endOffset: 0, config: settingsOf(name), leaderEpochs: NO_EPOCHS }
    const members = tracker.propose(emptyLog, isrChanges, replicaId)
    if (members === null) return null

    const { leaderEpoch, partitionEpoch } = state
    isrChanges.submit({ topicId, partition: route.partition, leaderEpoch, partitionEpoch, members })
    return tracker
  }

  /** Both numbers only grow, so their sum changes with either. */
  #changeCountOf({ state }: LedPartition): number {
    return changeCountWithoutLog(state.partitionEpoch + this.#rejectionCount)
  }
}

function bitOf({ replicas }: PartitionImage, replicaId: number): number {
  const index = replicas.indexOf(replicaId)
  return index < BITS_MAX ? 1 << index : 0
}

function stateOf({ topic, partition }: PartitionRoute): PartitionImage {
  return topic.image.partitions[partition]!
}
