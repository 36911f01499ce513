// The two goals that move leaderships without changing the preferred leader. Pure. The `Planner` runs them in every
// mode, before the goals that copy replicas.
//
//   - `avoided` takes the leaderships from an avoided broker, which is one that is drained, leaving or marked as slow.
//   - `returned` gives a preferred leader its leaderships back, after it was avoided or has restarted.
//
// Invariant: neither goal changes the order of the replicas. That order is the only record of what a broker led, so the
// broker gets the same partitions back, also from another controller.

import { avoidanceOf } from '../metadata/balance-state.ts'
import { HANDICAP, verdictsOf } from '../metadata/health/verdicts.ts'
import type { BrokerReadiness } from './broker-states.ts'
import type { Durations } from './durations.ts'
import type { Broker } from './layout.ts'
import type { Plan, TrackedPartition } from './plan.ts'
import type { Steps } from './steps.ts'

/**
 * A restarted broker leads again when it has been ready for this long, or for `millrace.balance.imbalance.ms` if that
 * is shorter. The time was chosen, not measured. It keeps leaderships from a broker that fails again right after its
 * start, while the others carry its load for that much longer. It needs `auto.leader.rebalance.enable`, and a balancer
 * that may move things unasked.
 */
const RETURN_MS = 60_000

export class Leaderships {
  readonly #durations: Durations
  /** These brokers are or were avoided, and have not got all their leaderships back. */
  readonly #displacedIds = new Set<number>()

  constructor(durations: Durations) {
    this.#durations = durations
  }

  /** While this is true, the planner runs its rounds even if the balancer is off. */
  get hasDisplacedBrokers(): boolean {
    return this.#displacedIds.size > 0
  }

  /** Adds the moves of both goals to the plan. `restraint` is null if the balancer may move things unasked. */
  *run(plan: Plan, readiness: BrokerReadiness, restraint: string | null): Steps {
    const { image } = plan
    for (const id of this.#displacedIds) {
      if (image.brokers.get(id) === undefined) this.#displacedIds.delete(id)
    }
    for (const { id } of plan.brokers) {
      if (avoidanceOf(image, id) !== null) this.#displacedIds.add(id)
    }

    const returning = this.#returningBrokers(plan, readiness, restraint)
    yield* planElections(plan, returning)

    for (const { id } of returning) {
      const hasMoreToGet = plan.moves.some(({ goal, targetIds }) => goal === 'returned' && targetIds[0] === id)
      if (!hasMoreToGet) this.#displacedIds.delete(id)
    }
  }

  /** Returns the brokers that should now lead all partitions of which they are the preferred leader. */
  #returningBrokers(plan: Plan, readiness: BrokerReadiness, restraint: string | null): Set<Broker> {
    const { hasAutoLeaderRebalance, imbalanceMs } = plan.settings
    // An unready broker is catching up, lacks a mirror's source, or is not known to be reachable by its peers.
    const unreadyIds = new Set([...readiness.recovering, ...readiness.unfit.keys(), ...readiness.untried])

    const isReturning = ({ id }: Broker) => {
      if (unreadyIds.has(id)) return false
      // The balancer took these leaderships, so it returns them in every mode, and without a wait.
      if (this.#displacedIds.has(id)) return true

      // The layout assumes that preferred leaders lead, so this does not wait for the controller's periodic election.
      if (!hasAutoLeaderRebalance || restraint !== null) return false
      const remainingMs = Math.min(imbalanceMs, RETURN_MS) - this.#durations.observe(`recovered ${id}`)
      if (remainingMs > 0) plan.planAgainIn(remainingMs)
      return remainingMs <= 0
    }
    return new Set(plan.openBrokers.filter(isReturning))
  }
}

function* planElections(plan: Plan, returning: ReadonlySet<Broker>): Steps {
  const isAnyAvoided = plan.brokers.some(({ isOpen, isServing }) => isServing && !isOpen)
  if (returning.size === 0 && !isAnyAvoided) return

  // `isMoving` would also cover running reassignments, and an avoided broker has to give up those leaderships too.
  const alreadyPlanned = new Set(plan.moves.map(({ partition }) => partition))

  yield* plan.forEachPartition((partition) => {
    const leader = partition.currentLeader
    // The controller itself replaces a leader that does not serve.
    if (!leader?.isServing || alreadyPlanned.has(partition)) return

    if (leader.isOpen) returnToPreferredLeader(plan, partition, returning)
    else takeFromAvoidedLeader(plan, partition, leader)
  })
}

function returnToPreferredLeader(plan: Plan, partition: TrackedPartition, returning: ReadonlySet<Broker>): void {
  const preferred = partition.replicas[0]
  if (preferred === undefined || preferred === partition.currentLeader) return
  if (!returning.has(preferred) || partition.isMoving) return

  if (electionWinnerOf(plan, partition) === preferred.id) {
    plan.elect(partition, preferred.id, 'returned', `broker ${preferred.id} is the preferred leader`)
  }
}

function takeFromAvoidedLeader(plan: Plan, partition: TrackedPartition, leader: Broker): void {
  const successorId = electionWinnerOf(plan, partition)
  const avoidance = avoidanceOf(plan.image, leader.id)

  if (successorId !== undefined) {
    plan.elect(partition, successorId, 'avoided', `broker ${leader.id} is ${avoidance}`)
  } else if (avoidance === 'drained') {
    // Only a drain needs the operator here. A leaving broker's replica is moved away, and a slow mark ends by itself.
    plan.addObstacle(`broker ${leader.id} is drained, but no other replica can lead`, partition)
  }
}

/** Returns the first replica that is in sync and on an open broker, unless the controller's verdicts favor another. */
function electionWinnerOf(plan: Plan, { topic, state }: TrackedPartition): number | undefined {
  const verdicts = verdictsOf(plan.image)
  const handicapOf = (id: number) =>
    verdicts.handicapOf(topic, state, id) + (plan.broker(id).isOpen ? 0 : HANDICAP.avoided)
  const [winner] = state.replicas.filter((id) => state.isr.includes(id)).sort((a, b) => handicapOf(a) - handicapOf(b))
  return winner !== undefined && plan.broker(winner).isOpen ? winner : undefined
}
