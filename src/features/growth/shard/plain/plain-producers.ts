// Takes the batches that producers without idempotence send to grown topics. Such a producer may not retry, and its
// later batches would overtake a retry. So nothing is refused for the time being: a parent relays its strays, and a
// child lets batches wait.
//
// Owner: the shard. It runs for each such batch, and allocates nothing for one that passes.

import { POSTPONED } from '../../../../base/model/append-results.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type { CallOutcome } from '../../../../base/model/private-calls.ts'
import type { Uuid } from '../../../../base/model/uuid.ts'
import type { LimitedLog } from '../../../../base/observe/limited-log.ts'
import { describeProducersCodec } from '../../../../base/wire/generated/61-describe-producers.ts'
import { RecordBatchBuilder } from '../../../../base/wire/record-batch-builder.ts'
import { parsedJson } from '../../../../server/api/json-shapes.ts'
import type { Brokers } from '../../../../server/shard/inter-broker/broker-requests.ts'
import { InternalProducer } from '../../../../server/shard/produce/internal-producer.ts'
import type { ShardCore } from '../../../../server/shard/shard-core.ts'
import type { FeatureHost } from '../../../../server/shard/shard-feature.ts'
import type { ShardPart } from '../../../../server/shard/shard-part.ts'
import type { OfferedBatch } from '../../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../../storage/log/partition-log.ts'
import type { PartitionRoute } from '../../../../storage/shard-storage/routes.ts'
import { growthOf } from '../../metadata/growths.ts'
import { DESCRIBE_STEADY_PARENTS } from '../../model/calls.ts'
import type { SteadyParent } from '../../model/growth.ts'
import { lastStepOf } from '../../model/growth.ts'
import type { GrowthControlCalls } from '../control-calls.ts'
import type { ShownGrowth } from '../growth-policy.ts'
import { isOpenChild, placementOf } from '../placement.ts'
import { MISPLACED_KEYS, STILL_GROWING } from '../refusals.ts'
import type { AskLeader, NewcomersHost } from './newcomers.ts'
import { Newcomers } from './newcomers.ts'
import { ParentWatches } from './parent-watches.ts'
import type { RelayHost } from './relay.ts'
import { Relay } from './relay.ts'

/** Clients refresh their metadata every five minutes by default, and Sarama every ten. */
const STALE_MS = 15 * 60_000
const LINK_IDLE_MS = 10_000

export class PlainProducers implements ShardPart {
  readonly parts: readonly ShardPart[]
  readonly #core: ShardCore
  readonly #host: RelayHost & NewcomersHost & { isClosed: boolean }
  readonly #watches = new ParentWatches()
  readonly #relays = new WeakMap<PartitionLog, Relay>()
  /** By topic id. */
  readonly #newcomers = new Map<Uuid, Newcomers>()
  /** The last time at which a child has got relayed records. */
  readonly #relayedMs = new WeakMap<PartitionLog, { wallMs: number }>()

  constructor(host: FeatureHost, toLeaders: Brokers, lines: LimitedLog) {
    const { core, options, produces } = host
    const toChildren = core.newBrokerRequests({ idleMsMax: LINK_IDLE_MS })
    const builder = new RecordBatchBuilder(core.crc32c)
    this.#core = core
    this.parts = [this, this.#watches, toChildren]
    this.#host = {
      core,
      background: options.background,
      producer: new InternalProducer({ ...core, builder, produces, brokerRequests: toChildren, wake: core.wakeAgain }),
      takeProducerId: async () => options.takeProducerId?.() ?? -1,
      askLeader: askLeaderOf(host, toLeaders),
      onFailure: (err) => lines.write('error', () => ({ err }), 'records could not be relayed to their partitions'),
      isClosed: false,
    }
  }

  get hasNewcomers(): boolean {
    return [...this.#newcomers.values()].some(({ isEmpty }) => !isEmpty)
  }

  beginClose(): void {
    this.#host.isClosed = true
    for (const newcomers of this.#newcomers.values()) newcomers.onClosing()
  }

  admit(log: PartitionLog, batch: OfferedBatch, shown: ShownGrowth): number {
    const { growth, acceptsStrays, addedMs } = shown
    if (log.identity.partition < growth.steps[0]!.from) return ErrorCode.None
    const newcomers = this.#newcomersOf(log.identity.topicId)
    const { connectionId } = batch
    if (!newcomers.isWaiting(log, connectionId) && isOpenChild(growth, log)) {
      if (acceptsStrays || newcomers.isAdmitted(log, connectionId)) return ErrorCode.None
      const staleMs = Math.max(addedMs, this.#relayedMs.get(log)?.wallMs ?? 0)
      if (this.#core.clock.wallMs() >= staleMs + STALE_MS) return ErrorCode.None
    }
    newcomers.add(log, batch, growth)
    return POSTPONED
  }

  accept(log: PartitionLog, batch: OfferedBatch, shown: ShownGrowth): number {
    const placement = placementOf(log, batch, shown)
    // A producer with acks=0 would never learn of a refusal.
    if (placement === 'misplaced') return batch.acks === 0 ? ErrorCode.None : MISPLACED_KEYS
    const isHere = placement === 'right' || placement === 'taken'
    if (isHere && this.#relays.get(log)?.has(batch.connectionId) !== true) return ErrorCode.None
    // The condition is an offset of this partition.
    if (batch.isConditional) return placement === 'stale' ? MISPLACED_KEYS : STILL_GROWING
    if (!this.#relays.has(log)) this.#relays.set(log, new Relay(this.#host, log, shown.growth))
    this.#relays.get(log)!.add(batch)
    return POSTPONED
  }

  /** Some producer still uses an old number of partitions, and may learn the new one at any time. */
  onRelayed(child: PartitionLog): void {
    this.#relayedMs.set(child, { wallMs: this.#core.clock.wallMs() })
  }

  onPartitionChanged(route: PartitionRoute): void {
    this.#watches.onChanged(route, this.#core.clock.nowMs())
  }

  forget(topicId: Uuid): void {
    this.#newcomers.delete(topicId)
  }

  /** Describes the topic's parents that this shard leads. */
  steadyParents(topicId: Uuid): SteadyParent[] {
    const { image, routes, clock, shardIndex, wakeAgain } = this.#core
    const growth = growthOf(image, topicId)
    const parents = growth === null ? [] : routes.topicById(topicId)?.partitions.slice(0, lastStepOf(growth).from)
    const nowMs = clock.nowMs()
    wakeAgain()
    return (parents ?? []).flatMap((route) => {
      const log = route?.shard === shardIndex ? routes.logOf(route) : null
      if (log === null || log.isClosed || !log.partition.isLeader || !this.#watches.isSteady(route!, log, nowMs))
        return []
      const relay = this.#relays.get(log)
      if (relay?.isStalled(nowMs)) return []

      const relayed = relay?.oldestTimestamp(nowMs) ?? Number.POSITIVE_INFINITY
      const oldest = Math.min(relayed, this.#newcomersOf(topicId).oldestTimestamp(log, nowMs))
      return { partition: route!.partition, oldestStrayMs: Number.isFinite(oldest) ? oldest : null }
    })
  }

  #newcomersOf(topicId: Uuid): Newcomers {
    if (!this.#newcomers.has(topicId)) this.#newcomers.set(topicId, new Newcomers(this.#host, topicId))
    return this.#newcomers.get(topicId)!
  }
}

/** A broker of Apache Kafka does not know the question, and relays nothing. */
function askLeaderOf(host: FeatureHost, toLeaders: Brokers): AskLeader {
  const control = host.control<GrowthControlCalls>()
  return async (brokerId, topicId) => {
    if (toLeaders.isLocal(brokerId)) return control === null ? 'relays nothing' : control.steadyParents(topicId)
    const call = Buffer.from(JSON.stringify({ method: DESCRIBE_STEADY_PARENTS.method, argument: { topicId } }))
    const sending = toLeaders.send(brokerId, describeProducersCodec, { topics: [], call })
    host.core.wakeAgain()
    const response = await sending
    if (response === null) return null
    const { result, error } = (parsedJson(response.callResult ?? new Uint8Array()) ?? {}) as CallOutcome<SteadyParent[]>
    if (error !== undefined) return null
    return Array.isArray(result) ? result : 'relays nothing'
  }
}
