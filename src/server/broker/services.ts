// The list of a broker's services. One that is off is null: nothing of it is built, and no thread loads its program.

import type { MetadataImage } from '../../cluster/metadata/image.ts'
import { describeTravellingOf } from '../../cluster/metadata/travelling.ts'
import type { StrayDirectory } from '../../storage/shard-storage/disk/stray-directories.ts'
import type { FeatureService, ServiceHost } from './control-feature.ts'
import { CONTROL_FEATURES } from './features.ts'
import { MetricsPort } from './http/metrics-port.ts'
import { RegistryThread } from './http/registry-thread.ts'
import type { NodeSecurity } from './security/node-security.ts'
import type { Service } from './service.ts'
import type { ShardHandle } from './threads/shard-handle.ts'

export class Services {
  readonly registry: RegistryThread | null
  readonly http: MetricsPort | null
  readonly features: readonly FeatureService[]
  /** The broker takes each step of its start in this order, and each step of its shutdown with all at once. */
  readonly all: readonly Service[]

  constructor(
    security: NodeSecurity,
    broker: Pick<ServiceHost, 'time' | 'descriptorHolds' | 'shards' | 'callController' | 'onFatal'>,
  ) {
    const { settings } = security.options
    const host: ServiceHost = {
      ...security.options,
      ...broker,
      describeTravelling: describeTravellingOf(CONTROL_FEATURES),
      onSchemasTruncated: () => this.registry?.onTruncated(),
    }
    const copiedEnd = () => this.features.flatMap((service) => service.endOfCopiedSchemas?.() ?? [])[0] ?? null
    this.registry = settings['millrace.schema.registry.listener'] && new RegistryThread(security, copiedEnd)
    this.features = CONTROL_FEATURES.map((feature) => feature.serviceOf(host))
    this.http = settings['millrace.http.listener'] && new MetricsPort(security, this.registry, this.features)
    this.all = [this.registry, ...this.features, this.http].filter((service) => service !== null)
  }

  /** Returns the methods that the feature serves to its parts on the shards. */
  readonly callsOf = (feature: string): object =>
    this.features[CONTROL_FEATURES.findIndex(({ name }) => name === feature)]!.calls

  onShardBegun(shard: ShardHandle): void {
    for (const service of this.features) service.onShardBegun?.(shard)
  }

  async whyNeeded(image: MetadataImage, stray: StrayDirectory, from: number): Promise<string | null> {
    const reasons = await Promise.all(this.features.map((service) => service.whyNeeded?.(image, stray, from)))
    return reasons.find(Boolean) ?? null
  }
}
