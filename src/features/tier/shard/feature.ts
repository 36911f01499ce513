// Joins tiered storage to a shard.
//
// Owner: the shard.

import { Lazy } from '../../../base/lib/lazy.ts'
import type { ShardFeature } from '../../../server/shard/shard-feature.ts'
import { routesOf } from '../../../storage/shard-storage/routes.ts'
import type { TierReport } from '../service/contract.ts'
import { totalOf } from '../service/contract.ts'
import type { ConnectTier } from '../service/tier-port.ts'
import { tierPort } from '../service/tier-port.ts'
import type { FinalUpload } from './final-uploads.ts'
import { assembleTier } from './shard-tier.ts'
import { tierPolicyOf } from './tier-policy.ts'

/** The control thread serves these to the shards. */
export interface TierControlCalls {
  connect: ConnectTier
}

/** A shard serves these to the control thread. */
export interface TierShardCalls {
  /** Sums up the shard's tiered partitions, for the metrics and for `millrace status`. */
  report(): TierReport
  /** Uploads the rest of the partitions that the shard leads, of these topics or of all. */
  uploadRest(topics: readonly string[] | null, timeoutMs: number): Promise<FinalUpload[]>
}

export const tierOnShard: ShardFeature = {
  name: 'tier',
  build(host) {
    const { core, logs } = host
    const control = host.control<TierControlCalls>()
    const port = control && tierPort(control.connect)
    const parts = new Lazy(
      () => assembleTier(host, port?.call),
      (built) => {
        if (logs.storage.isOpen) built.replicas.open()
        host.addParts(built.parts)
      },
    )
    const calls: TierShardCalls = {
      report: () => parts.built?.report() ?? totalOf([]),
      async uploadRest(topics, timeoutMs) {
        // A partition that has never had a record has no log yet, and would not be reported as done.
        for (const route of topics?.flatMap((name) => routesOf(core.routes.topicByName(name))) ?? [])
          core.routes.logOf(route)
        const chosen = topics && new Set(topics)
        return parts.built?.replicas.uploadRest((topic) => chosen?.has(topic) ?? true, timeoutMs) ?? []
      },
    }
    return {
      calls,
      policyOf: (topic) =>
        tierPolicyOf(core.image.configs.ofTopic(topic), logs.manager.server, core.settings.tier !== null),
      tier: () => parts.get().tier,
      open: () => parts.built?.replicas.open(),
      onDirectoryLost: () => void parts.built?.replicas.close(),
      end: () => port?.close(),
    }
  },
}
