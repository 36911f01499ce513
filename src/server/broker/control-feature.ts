// Defines how a feature joins the control thread. features.ts lists those that do.

import type { Settings } from '../../base/config/settings.ts'
import type { NodeTime } from '../../base/lib/node-time.ts'
import type { Family } from '../../base/observe/prometheus.ts'
import type { BrokerRegistrationRequest } from '../../base/wire/generated/62-broker-registration.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import type { FeatureRules } from '../../cluster/controller/state.ts'
import type { MetadataImage } from '../../cluster/metadata/image.ts'
import type { DescribeTravelling } from '../../cluster/metadata/travelling.ts'
import type { StrayDirectory } from '../../storage/shard-storage/disk/stray-directories.ts'
import type { ApiFeature, HandledByController } from '../api/api-feature.ts'
import type { ControlContext, OwnContext } from '../api/define-api.ts'
import type { NodeSecurity } from './security/node-security.ts'
import type { Service } from './service.ts'
import type { ShardHandle } from './threads/shard-handle.ts'

export interface ControlFeature {
  /** The feature's part on a shard has the same name. */
  readonly name: string
  readonly rules: FeatureRules
  /** Returns what every node serves, also one that is only a controller. */
  apiOf(settings: Settings): ApiFeature<ControlContext>
  /** Every broker calls this before it starts, so it builds only what notices that the feature is in use. */
  serviceOf(host: ServiceHost): FeatureService
  readonly describeTravelling?: DescribeTravelling
  /** A broker's registration has these private tags. */
  readonly registrationTags?: Partial<BrokerRegistrationRequest>
  /** Returns the settings with the feature's defaults for a broker in another program's process. */
  embed?(settings: Settings, isInMemory: boolean): Settings
}

/** The parts of the broker that a feature's service may use. */
export interface ServiceHost extends Pick<NodeSecurity['options'], 'env' | 'settings' | 'log' | 'clientLog'> {
  readonly time: NodeTime
  readonly descriptorHolds: SharedArrayBuffer
  /** Returns the shards that run at this moment. Any of them may have ended after an await. */
  shards(): readonly ShardHandle[]
  /** It works once the shards start: see `ControlRequests.callController`. */
  callController<Argument>(handled: HandledByController<OwnContext, Argument>, argument: Argument): Promise<void>
  /** It joins the descriptions of all features. */
  readonly describeTravelling: DescribeTravelling
  /** The feature has removed records from `_schemas`, which the registry must forget. */
  onSchemasTruncated(): void
  onFatal(error: Error): void
}

/** The members of `ApiFeature` add what only a broker serves. */
export interface FeatureService extends Service, ApiFeature<ControlContext> {
  /** The feature's part on a shard calls these methods. */
  readonly calls: object
  /** It gets each committed batch, which the image has applied, before the shards do. */
  onMetadata?(records: readonly AnyMetadataRecord[]): void
  /** A shard has begun in the running node. It gets the calls that are made now before it serves anybody. */
  onShardBegun?(shard: ShardHandle): void
  /** A scrape asks only the shards that have responded to it, because any other may hang. */
  metrics?(hasResponded: (shard: number) => boolean): Promise<Family[]>
  /** Returns the names of other clusters that a leader would need, and that this broker's settings lack. */
  missingSources?(): string[]
  /** Returns the offset up to which `_schemas` was last a copy of another cluster's, or null. */
  endOfCopiedSchemas?(): number | null
  /** Resolves to why a stray's files, which begin at the offset `from`, must not be removed, or to null. */
  whyNeeded?(image: MetadataImage, stray: StrayDirectory, from: number): Promise<string | null>
}
