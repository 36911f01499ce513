// Passes a shard's events and questions on to all its features.
//
// Owner: the shard.

import type { TopicSettings } from '../../base/config/topic-configs.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { NewGroupPolicy } from '../../groups/coordinator/groups/policy.ts'
import type { LogPolicy, OfferedBatch } from '../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../storage/log/partition-log.ts'
import type { Tier } from '../../storage/log/tier.ts'
import type { PartitionRoute } from '../../storage/shard-storage/routes.ts'
import type { RequestPolicy } from '../api/request-policy.ts'
import type { FeatureHooks } from './shard-feature.ts'
import type { BarrierOf } from './share/share-barrier.ts'

export class JoinedFeatures {
  /** The core's parts are built first, and have these arrays before they are filled. */
  readonly requestPolicies: RequestPolicy[] = []
  readonly groupPolicies: NewGroupPolicy[] = []
  readonly #byName = new Map<string, FeatureHooks>()

  join(name: string, hooks: FeatureHooks): void {
    this.#byName.set(name, hooks)
    if (hooks.requests !== undefined) this.requestPolicies.push(hooks.requests)
    if (hooks.groupPolicy !== undefined) this.groupPolicies.push(hooks.groupPolicy)
  }

  get all(): FeatureHooks[] {
    return [...this.#byName.values()]
  }

  /** Returns the methods that the feature serves to the control thread. */
  callsOf<Api>(name: string): Api {
    return this.#byName.get(name)!.calls as Api
  }

  readonly policiesOf = (topic: string, settings: TopicSettings): LogPolicy<PartitionLog>[] =>
    this.all.flatMap((hooks) => hooks.policyOf?.(topic, settings) ?? [])

  /** A condition that nobody can judge keeps its batch out. */
  readonly judge = (log: PartitionLog, batch: OfferedBatch, condition: Uint8Array): number => {
    for (const hooks of this.#byName.values()) if (hooks.judge !== undefined) return hooks.judge(log, batch, condition)
    return ErrorCode.InvalidRequest
  }

  readonly barrierOf: BarrierOf = (...which) =>
    this.all.flatMap((hooks) => hooks.barrierOf?.(...which) ?? [])[0] ?? null

  /** Throws without such a feature, because a log that has evicted records would seem to lack them. */
  readonly tier = (): Tier => {
    for (const hooks of this.#byName.values()) if (hooks.tier !== undefined) return hooks.tier()
    throw new Error('a partition has records in tiered storage, which this build of millrace lacks')
  }

  readonly defersTransaction = (topic: string, producerId: number): boolean =>
    this.requestPolicies.some((policy) => policy.defersTransaction?.(topic, producerId))

  pins(route: PartitionRoute): boolean {
    return this.all.some((hooks) => hooks.pins?.(route))
  }

  async whenIdle(log: PartitionLog): Promise<void> {
    await Promise.all(this.all.map((hooks) => hooks.whenIdle?.(log)))
  }

  onArrived(log: PartitionLog): void {
    for (const hooks of this.all) hooks.onArrived?.(log)
  }

  notify(event: 'open' | 'onDirectoryLost' | 'end'): void {
    for (const hooks of this.all) hooks[event]?.()
  }
}
