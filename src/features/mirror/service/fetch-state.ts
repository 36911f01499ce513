// Holds what a `SourceFetcher` (source-fetcher.ts) knows about one mirror partition between its fetches: the leader in
// the source cluster, the connection to it, and when to fetch again. It also decides whether a fetch must first verify
// the local log against the source's.
//
// Thread: the shard that leads the partition in this cluster.

import { realClock } from '../../../base/lib/real-env.ts'
import { ZERO_UUID } from '../../../base/model/uuid.ts'
import type { Client } from '../../../client/client.ts'
import type { TopicPartition } from '../../../client/partitions.ts'
import { NO_LEADER } from '../../../client/routing/metadata.ts'
import type { MirrorState } from '../model/mirror.ts'
import type { FetchedPartition, PartitionCopy } from './partition-copy.ts'

/**
 * An old source reports no leader epochs, so its leadership could move away and back unnoticed. After this long without
 * a response from such a source, the log is verified again. The time was chosen, not measured: a shorter one fetches
 * the last batch again more often, and a longer one leaves more room for two unseen elections.
 */
const TRUSTED_WITHOUT_EPOCH_MS = 3000

/** A mirror partition that this shard leads. features/mirror/shard/mirrored-log.ts implements it. */
export interface MirrorPartition extends TopicPartition {
  readonly state: MirrorState
  /**
   * It is null while the log takes no records, as during an append or with too few replicas in sync. So it must be read
   * again after every `await`.
   */
  readonly copy: PartitionCopy | null
  /** The error that is being retried, which `millrace mirror status` shows. `apply` resets it. */
  problem: string | null
  /** The log has rejected a batch of the last response as corrupt. */
  readonly hasCorruptBatch: boolean
  /** Gives a response to the copy and the log. Resolves when its bytes are no longer needed, and never rejects. */
  apply(fetched: FetchedPartition): Promise<void>
}

/** All times are those of the monotonic clock. */
export class PartitionFetchState {
  readonly destination: MirrorPartition

  // These three describe the partition in the source, as of its last Metadata response.
  leaderId = NO_LEADER
  leaderEpoch = -1
  topicId: string = ZERO_UUID

  /**
   * The connection of the last fetch. The fetcher sets it to null after an error or a change of leader. That discards a
   * response in flight, and makes the next fetch verify the log.
   */
  client: Client | null = null
  /** When the last usable response for this partition arrived. */
  lastResponseMs = 0
  /** When a response last had a whole batch of this partition. */
  lastBatchMs = 0
  /** The partition is not fetched before this time. */
  retryAtMs = 0
  /** The source has checked its batch at this offset and found it intact, so the batch is not suspected again. */
  intactOffset = -1

  constructor(destination: MirrorPartition) {
    this.destination = destination
  }

  /**
   * Records that the partition is about to be fetched over `client`, and returns the offset to fetch. The caller has
   * checked that the destination has a copy, and has not awaited anything since.
   */
  beginFetch(client: Client): number {
    const copy = this.destination.copy!
    const isNewConnection = this.client !== client
    const mayHaveMissedElection =
      this.leaderEpoch < 0 && realClock.nowMs() - this.lastResponseMs > TRUSTED_WITHOUT_EPOCH_MS

    // Under a low rate limit, the pause after every response may exceed the trusted time. If a response that was only
    // compared led to another comparison, the copy would never advance.
    if (isNewConnection || (mayHaveMissedElection && !copy.hasOnlyCompared)) copy.requireVerification()

    this.client = client
    return copy.fetchOffset
  }

  /** Returns whether the partition's connection has received bytes, or was throttled, within the last `ms`. */
  hasReceivedWithin(ms: number): boolean {
    return this.client !== null && realClock.nowMs() - this.client.throttle.excusedUntilMs < ms
  }
}
