// A group machine with growth's policy, whose metadata, leaders and controller are the test's.
import type { GroupGrowths, GrowthCalls, OffsetLookUp } from '../../../src/features/growth/coordinator/contract.ts'
import { groupPolicy } from '../../../src/features/growth/coordinator/group-policy.ts'
import type { Addition, GrowthStep } from '../../../src/features/growth/model/growth.ts'
import { Bench } from '../../groups/coordinator/harness.ts'

export const REVIEW_MS = 250
export const REBALANCE_INTERVAL_MS = 3000

export type Leaders = (lookUp: OffsetLookUp) => number

export class GrownBench {
  /** These topics grow alike. */
  readonly topics = ['orders']
  steps: GrowthStep[] = []
  releasedUpTo = 0
  hasController = true
  /** By default a parent has a record at every offset. */
  leaders: Leaders = (lookUp) => lookUp.fromOffset ?? 0
  readonly #additions: Addition[] = []
  readonly #growths: GroupGrowths = {
    extendedTopics: () => (this.#additions.length > 0 ? this.topics : []),
    hasGrown: (topic) => this.steps.length > 0 && this.topics.includes(topic),
    growthOf: (topic) => (this.#growths.hasGrown(topic) ? { hash: 'murmur2', steps: this.steps } : null),
    releasedUpTo: () => this.releasedUpTo,
    additionsOf: () => this.#additions,
    leaderEpochOf: () => 0,
    leaderOf: () => 1,
  }
  readonly #lookUps: Parameters<GrowthCalls['lookUpOffset']>[] = []
  readonly #confirmations: ((isConfirmed: boolean) => void)[] = []
  readonly #calls: GrowthCalls = {
    lookUpOffset: (...call) => this.#lookUps.push(call),
    confirmMetadata: (onResult) => this.#confirmations.push(onResult),
  }
  readonly bench = new Bench({ offsetsRetentionMs: 1e9 }, undefined, [
    (host) => groupPolicy(host, this.#growths, this.#calls),
  ])

  constructor(partitionCount = 1) {
    this.bench.partitionCounts.set('orders', partitionCount)
  }

  get count(): number {
    return this.bench.partitionCounts.get('orders')!
  }

  get wallMs(): number {
    return 1_000_000 + this.bench.nowMs
  }

  /** Without cuts the partitions are added without order. */
  add(to: number, cuts?: number[], isAnnounced = true): void {
    const { bench } = this
    if (cuts !== undefined) this.steps.push({ from: this.count, to, cuts })
    this.#additions.push({ from: this.count, to, atMs: this.wallMs })
    for (const topic of this.topics) bench.partitionCounts.set(topic, to)
    if (isAnnounced) bench.topicsGrown(...this.topics.map((topic) => bench.topicIds.get(topic)!))
  }

  /** Lets one review pass, and has the leaders and the controller respond. */
  tick(leaders = this.leaders): void {
    this.bench.pass(REVIEW_MS)
    for (const [lookUp, onFound] of this.#lookUps.splice(0)) onFound(leaders(lookUp))
    this.completeConfirmations(this.hasController)
  }

  completeConfirmations(isConfirmed: boolean): void {
    for (const onResult of this.#confirmations.splice(0)) onResult(isConfirmed)
  }
}
