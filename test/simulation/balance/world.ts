// One history of the balancer: a skewed cluster meets faults and operators, comes to rest, and must then move nothing
// for a day.
import { avoidanceOf } from '../../../src/cluster/metadata/balance-state.ts'
import { MOVE_NOTE } from '../../../src/cluster/metadata/move-notes.ts'
import { Random } from '../../kit/random.ts'
import { ClusterModel, GB, MINUTE, type ModelPartition } from './model.ts'

const SETTLING_HOURS_MAX = 12

export class World {
  readonly #seed: number
  readonly #random: Random
  readonly #model: ClusterModel
  readonly #rackCount: number
  /** The targets of the operator's reassignments in progress. */
  readonly #requested = new Map<ModelPartition, string>()

  constructor(seed: number) {
    const random = new Random(seed)
    this.#seed = seed
    this.#random = random
    this.#rackCount = random.oneOf([0, 0, 2, 3])
    this.#model = new ClusterModel(
      Array.from({ length: 3 + random.below(4) }, (_, i) => this.#rackOf(i)),
      random,
    )
    this.#model.delay = random.below(3)
    this.#model.noise = random.oneOf([0, 0.05])

    // Every other history has the rounds of a large cluster, of which most are urgent ones.
    let roundCount = 0
    if (seed % 2 === 1) this.#model.nextScope = () => (roundCount++ % 3 === 0 ? 'full' : 'urgent')
  }

  run(): Record<string, number> {
    try {
      for (let i = 2 + this.#random.below(3); i > 0; i--) this.#addTopic()
      for (let i = 0; i < 12; i++) this.#disturb()
      this.#settle()
      this.#checkRest()
    } catch (cause) {
      throw new Error(`seed ${this.#seed}: ${(cause as Error).message}`, { cause })
    }
    const counts: Record<string, number> = {}
    for (const { goal } of this.#model.moves) counts[goal!] = (counts[goal!] ?? 0) + 1
    return counts
  }

  #rackOf(index: number): string | null {
    return this.#rackCount === 0 ? null : `r${index % this.#rackCount}`
  }

  #addTopic(): void {
    const random = this.#random
    const factor = random.oneOf([1, 2, 3, 3])
    const rate = random.oneOf([0, 1e5, 2e6])
    const skewed = () => [1, 2, 3].slice(0, factor)
    this.#model.addTopic(1 + random.below(12), random.chance(2) ? skewed : null, () => {
      const inRate = rate / (1 + random.below(8)) ** 2
      return { inRate, outRate: inRate * random.below(4), sizeBytes: random.below(12) * GB }
    })
  }

  #disturb(): void {
    const model = this.#model
    const random = this.#random
    const id = 1 + random.below(model.brokers.size)
    const broker = model.brokers.get(id)!
    random.oneOf([
      () => model.setUp(id, !broker.isUp),
      () => model.setUp(id, true),
      () => model.addBroker(this.#rackOf(model.brokers.size)),
      () => model.failOver(),
      () => (broker.needsLease = !broker.needsLease),
      () => model.setState(id, random.oneOf(['drained', 'leaving', null, null])),
      () => this.#addTopic(),
      () => model.partitions.length > 15 && model.deleteTopic(random.oneOf(model.partitions).topicId),
      () =>
        (broker.otherBytes +=
          Math.max(0, random.oneOf([0.62, 0.73, 0.83]) - model.diskShares()[id - 1]!) * broker.totalBytes),
      () =>
        (model.beforeCommand = ([move]) =>
          (move || random.chance(4)) &&
          this.#request(move ? model.partitionOf(move) : random.oneOf(model.partitions), id)),
    ])()
    for (let i = random.oneOf([1, 4, 20]); i > 0; i--) this.#step()
    model.beforeCommand = () => {}
  }

  #request(partition: ModelPartition, id: number): void {
    const { replicas, addingReplicas } = partition.state
    const isRefused = avoidanceOf(this.#model.play.committed, id) === 'leaving'
    if (replicas.includes(id) || addingReplicas.length > 0 || isRefused) return
    this.#model.reassign(partition, replicas.with(0, id))
    this.#requested.set(partition, `${replicas.with(0, id)}`)
  }

  #step(): void {
    const model = this.#model
    for (const move of model.run(30_000, 30_000)) {
      const { partition: seen, kind, goal, targetIds } = move
      const partition = model.partitionOf(move)
      const target = this.#requested.get(partition)
      // The planner saw either the finished reassignment, or one that it had no right to change.
      if (target !== undefined && goal !== 'avoided' && `${seen.state.replicas}` !== target)
        throw new Error(
          `an operator's reassignment to ${target} was changed: ${kind} ${goal} of ${seen.state.replicas}`,
        )
      if (goal !== 'avoided') this.#requested.delete(partition)
      const isNewCopy = kind === 'replica' && !seen.state.replicas.includes(targetIds[0]!)
      if (isNewCopy && avoidanceOf(model.play.committed, targetIds[0]!) !== null)
        throw new Error('a replica moves to a drained or leaving broker')
    }
  }

  #settle(): void {
    const model = this.#model
    for (let hours = 0; model.run(60 * MINUTE, MINUTE).length > 0; hours++)
      if (hours === SETTLING_HOURS_MAX) throw new Error('the cluster never comes to rest')
  }

  #checkRest(): void {
    const model = this.#model
    const image = model.play.committed
    const isGone = (id: number) =>
      avoidanceOf(image, id) === 'leaving' || (!model.brokers.get(id)!.isUp && avoidanceOf(image, id) === null)
    // A disk that others have filled, and that has no replica, leaves the balancer nothing to do.
    const replicaCounts = model.replicaCounts()
    const isFull = model
      .diskShares()
      .some((share, i) => share > 0.8 && replicaCounts[i]! > 0 && model.brokers.get(i + 1)!.isUp)
    const isUnfinished =
      isFull || model.partitions.some(({ state }) => state.replicas.some(isGone) || state.addingReplicas.length > 0)
    if (model.report.obstacles.length === 0 && (isUnfinished || MOVE_NOTE.keys(image).length > 0))
      throw new Error('work is left, and no obstacle is named')
    for (let hour = 0; hour < 24; hour++) {
      model.tide = hour < 8 ? 0.001 : 1
      const [move] = model.run(60 * MINUTE, 4 * MINUTE)
      if (move !== undefined) throw new Error(`a cluster at rest moves in hour ${hour}: ${move.kind}, ${move.reason}`)
    }
  }
}
