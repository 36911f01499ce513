// Defines how a feature joins a shard. features.ts lists those that do.

import type { TopicSettings } from '../../base/config/topic-configs.ts'
import type { Calls } from '../../base/lib/thread-calls.ts'
import type { ImageListener } from '../../cluster/metadata/listener.ts'
import type { DescribeTravelling } from '../../cluster/metadata/travelling.ts'
import type { NewGroupPolicy } from '../../groups/coordinator/groups/policy.ts'
import type { LogPolicy, OfferedBatch } from '../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../storage/log/partition-log.ts'
import type { Tier } from '../../storage/log/tier.ts'
import type { PartitionRoute } from '../../storage/shard-storage/routes.ts'
import type { ProduceScreen, RequestPolicy } from '../api/request-policy.ts'
import type { Coordination } from './coordination.ts'
import type { Reading } from './fetch/reading.ts'
import type { LocalLogs } from './local-logs.ts'
import type { Produces } from './produce/produces.ts'
import type { ShardCore } from './shard-core.ts'
import type { ShardOptions } from './shard-options.ts'
import type { ShardPart } from './shard-part.ts'
import type { BarrierOf } from './share/share-barrier.ts'
import type { ShareGroups } from './share/share-groups.ts'

export interface ShardFeature {
  /** The feature's service on the control thread has the same name. */
  readonly name: string
  /** Every shard calls this before it has any metadata, so it builds only what notices that the feature is in use. */
  build(host: FeatureHost): FeatureHooks
  readonly describeTravelling?: DescribeTravelling
}

/** The parts of the shard that a feature may use. */
export interface FeatureHost {
  readonly core: ShardCore
  readonly options: ShardOptions
  readonly logs: LocalLogs
  readonly produces: Produces
  readonly reading: Reading
  readonly coordination: Coordination
  readonly shareGroups: () => ShareGroups
  /** It joins the descriptions of all features. */
  readonly describeTravelling: DescribeTravelling
  /** Returns the methods that the feature's service serves, or null if the shard runs without a control thread. */
  control<Api>(): Calls<Api> | null
  /** The shard drives these in each tick from now on, after its own parts. */
  addParts(parts: readonly ShardPart[]): void
  /** The screen sees each Produce from now on. */
  addScreen(screen: ProduceScreen): void
}

export interface FeatureHooks {
  /** The feature's service on the control thread calls these methods. */
  readonly calls?: object
  /** It hears of each change of the metadata after the shard's logs have. */
  readonly listener?: ImageListener
  /** Returns the policy for the logs of a topic that has these settings, or null if the feature leaves them alone. */
  policyOf?(topic: string, settings: TopicSettings): LogPolicy<PartitionLog> | null
  /**
   * One feature may judge the conditions that producers send with their batches. It is asked just before the policies
   * accept a batch, and returns None, CONFLICT or an error code. The bytes come from a client.
   */
  judge?(log: PartitionLog, batch: OfferedBatch, condition: Uint8Array): number
  readonly requests?: RequestPolicy
  /** Makes the feature's policy for each of the shard's group coordinators. */
  readonly groupPolicy?: NewGroupPolicy
  /** It is asked only about a topic whose logs have a policy. */
  readonly barrierOf?: BarrierOf
  /** One feature may provide tiered storage. */
  tier?(): Tier

  /** The logs are recovered, and the journal is open. */
  open?(): void
  /** The shard's log directory has failed, and the shard goes on without logs. */
  onDirectoryLost?(): void
  /** The shard's thread is about to end. */
  end?(): void

  /** Returns whether the partition must not move to another shard now. */
  pins?(route: PartitionRoute): boolean
  /** Resolves when the feature has stopped changing a log that is about to move to another shard. */
  whenIdle?(log: PartitionLog): Promise<unknown> | undefined
  /** The log has come from another shard. */
  onArrived?(log: PartitionLog): void
}
