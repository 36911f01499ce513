// Repairs the damaged replicas of a shard, one step at a time, until each is whole or nothing more can be done. It
// reports their states, and lets an operator accept a loss.
//
// Owner: the shard. repair-machine.ts decides each step. A replica that no step helps is tried again after a backoff,
// because another replica or a file may return.

import { backoffMsAfter } from '../../../base/lib/backoff.ts'
import { byUrgency, type DamagedReplica, type DamageReport, lossInWords } from '../../../base/model/damage.ts'
import { firstFaultOf } from '../../log/damage.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { giveUpEnd } from '../../shard-storage/recovery/lost-ends.ts'
import type { RepairState } from './repair-machine.ts'
import { isAtRest, REPORTED_HOLES_MAX, type RepairMemory, RepairStep, type RepairStepOptions } from './repair-step.ts'

/**
 * The backoff doubles after each step that achieves nothing. The longest bounds how late a returned replica is noticed.
 */
const BACKOFF_MS_MIN = 100
const BACKOFF_MS_MAX = 10_000
/** A replica that waits for the controller or for its leader is looked at this often. */
const WAIT_MS = 100
const REPORTED_REPLICAS_MAX = 100
const BUSY = 'it is being changed: try again'

export interface RepairsOptions extends RepairStepOptions {
  /** Appends a batch without records. Returns false if the log cannot take one now. */
  readonly appendEmptyBatch: (log: PartitionLog) => boolean
  /** Called when the log is whole again, or its loss is accepted. */
  readonly onRepaired: (log: PartitionLog) => void
  /** Whether the partition of a closed log is still on this shard. */
  readonly isHere: (log: PartitionLog) => boolean
  readonly nowMs: () => number
  /** Schedules a tick. */
  readonly wake: () => void
}

interface Repair extends RepairMemory {
  state: RepairState
  dueMs: number
  /** The number of steps in a row that have achieved nothing. */
  failures: number
}

type Work = (step: RepairStep) => Promise<RepairState>

export class Repairs {
  readonly #options: RepairsOptions
  readonly #repairs = new Map<PartitionLog, Repair>()
  /** The logs that the start could not open, each with the reason. */
  readonly #offline = new Map<PartitionLog, string>()
  #step: { readonly log: PartitionLog; readonly abort: AbortController; readonly done: Promise<void> } | null = null
  #dueMs = Number.POSITIVE_INFINITY
  #isOpen = false

  constructor(options: RepairsOptions) {
    this.#options = options
  }

  report(isComplete = false): DamageReport {
    const offline = [...this.#offline].filter(([log]) => this.#options.isHere(log)).map(describeOffline)
    const damaged = [...this.#repairs].flatMap(([log, { state }]) =>
      log.isClosed ? [] : describe(log, state, isComplete ? undefined : REPORTED_HOLES_MAX),
    )
    const all = [...offline, ...damaged]
    const lostCount = all.filter(({ state }) => state === 'lost').length
    const replicas = all.toSorted(byUrgency).slice(0, isComplete ? undefined : REPORTED_REPLICAS_MAX)
    return { replicas, repairingCount: all.length - lostCount, lostCount }
  }

  /** Called once the logs are recovered and the journal is open. */
  open(): void {
    this.#isOpen = true
  }

  /** Resolves when no step is in flight. */
  async close(): Promise<void> {
    this.#isOpen = false
    this.#step?.abort.abort()
    await this.#step?.done
  }

  /** Ends the repair of a closed log, and resolves when nothing writes to its directory any more. */
  async leave(log: PartitionLog): Promise<void> {
    if (this.#step?.log !== log) return
    this.#step.abort.abort()
    await this.#step.done
  }

  /** The log has new damage. */
  add(log: PartitionLog): void {
    this.#repairs.set(log, { state: { name: 'copying' }, dueMs: 0, failures: 0, leaderEnd: null })
    this.#dueMs = 0
    this.#options.wake()
  }

  addOffline(log: PartitionLog, fault: string): void {
    this.#offline.set(log, fault)
  }

  /**
   * Gives up the records that a leader lacks, so that consumers and followers pass over them. Resolves when that is
   * durable, and rejects with the reason if it is refused.
   */
  async acceptLoss(log: PartitionLog, missingCount: number): Promise<void> {
    const { checkpoint, appendEmptyBatch, log: lines } = this.#options
    const seen = this.#requireAcceptable(log, missingCount)
    // A replica or a file may have returned during the backoff.
    await this.#stepNow(log, (step) => step.run())
    const doubt = doubtOf(this.#requireAcceptable(log, missingCount))
    if (doubt !== null && doubt !== doubtOf(seen)) throw new Error(doubt)

    // A log takes a batch without records only when its stored row allows gaps.
    log.markSparse()
    await checkpoint()
    // A repair in flight may be about to bring some of the records back.
    while (this.#step !== null) await this.#step.done
    const state = this.#requireAcceptable(log, missingCount)
    if (log.damage!.segments.size > 0) await this.#stepNow(log, (step) => step.giveUpAbsent().then(() => state))
    // The new files have the abort markers that were among the missing offsets, and may lack nothing else.
    if (log.damage === null) return
    this.#requireAcceptable(log, Math.min(missingCount, log.damage.missingCount))
    if (log.damage.segments.size > 0) throw new Error(BUSY)

    if (state.name === 'stranded') giveUpEnd(log)
    const { holes } = log.damage
    // Consumers and followers pass a gap only with the batch after it.
    if (holes.at(-1)?.to === log.endOffset && !appendEmptyBatch(log))
      throw new Error('it takes no batch now: try again')
    log.noteDamage({ type: 'loss-accepted' })
    const { topic, partition } = log.identity
    const fields = { topic, partition, holes: holes.slice(0, REPORTED_HOLES_MAX) }
    lines.warn(fields, `an operator has accepted the loss of ${missingCount} offsets`)
    this.#settle(log)
    await checkpoint()
  }

  async #stepNow(log: PartitionLog, work: Work): Promise<void> {
    while (this.#step !== null) await this.#step.done
    const repair = this.#repairs.get(log)
    if (repair === undefined || !this.#isOpen) throw new Error(BUSY)
    await this.#begin(log, repair, work)
  }

  #requireAcceptable(log: PartitionLog, missingCount: number): RepairState {
    const { damage, partition } = log
    const state = this.#repairs.get(log)?.state
    if (damage === null || state === undefined || log.isClosed) throw new Error('this replica lacks no records')
    const isStranded = state.name === 'stranded'
    if (isStranded && state.longer !== undefined)
      throw new Error(`node ${state.longer} has more records, and would lose them`)
    if (!partition.isLeader && !isStranded) throw new Error('this replica is not the leader')
    if (state.name === 'searching' && state.problem !== null) throw new Error(state.problem)
    if (!isLost(state) || damage.basesOf('corrupt').length > 0) throw new Error('its repair is still under way')
    if (damage.missingCount !== missingCount) throw new Error('its missing offsets have just changed: look again')
    if (isStranded && !isAtRest(log)) throw new Error(BUSY)
    return state
  }

  nextDeadlineMs(): number {
    return this.#isOpen && this.#step === null ? this.#dueMs : Number.POSITIVE_INFINITY
  }

  /** Called once a tick. */
  run(nowMs: number): void {
    if (nowMs < this.nextDeadlineMs()) return
    this.#dueMs = Number.POSITIVE_INFINITY
    for (const [log, repair] of this.#repairs) {
      if (log.isClosed) this.#repairs.delete(log)
      else if (repair.dueMs > nowMs) this.#dueMs = Math.min(this.#dueMs, repair.dueMs)
      else {
        void this.#begin(log, repair, (step) => step.run())
        return
      }
    }
  }

  #begin(log: PartitionLog, repair: Repair, work: Work): Promise<void> {
    const { nowMs, wake } = this.#options
    // The log goes to the end of the map, so that the others get their turns.
    this.#repairs.delete(log)
    this.#repairs.set(log, repair)
    const abort = new AbortController()
    const done = work(new RepairStep(this.#options, log, repair, abort.signal))
      .catch(
        (error: Error): RepairState => ({ name: 'searching', problem: abort.signal.aborted ? null : error.message }),
      )
      .then((state) => {
        if (!log.isClosed) this.#enter(log, repair, state)
        const isStuck = state.name !== 'copying' && state.name !== 'waiting'
        repair.failures = isStuck ? repair.failures + 1 : 0
        const backoffMs = backoffMsAfter(repair.failures, BACKOFF_MS_MIN, BACKOFF_MS_MAX)
        repair.dueMs = nowMs() + (isStuck ? backoffMs : state.name === 'waiting' ? WAIT_MS : 0)
        this.#step = null
        this.#dueMs = 0
        this.#settle(log)
        wake()
      })
    this.#step = { log, abort, done }
    return done
  }

  /** Logs what is new for the operator, and tells the log's readers whether its records are lost. */
  #enter(log: PartitionLog, repair: Repair, state: RepairState): void {
    const { topic, partition } = log.identity
    const { damage } = log
    const before = repair.state
    repair.state = state
    if (damage === null) return
    if (damage.isLost !== isLost(state)) log.noteDamage({ type: 'searched', isLost: isLost(state) })

    if (state.name === 'searching' && state.problem !== null && state.problem !== problemOf(before)) {
      this.#options.log.error({ topic, partition, problem: state.problem }, 'a damaged replica could not be repaired')
    }
    if (state.name !== 'lost' || before.name === 'lost') return
    const holes = damage.holes.slice(0, REPORTED_HOLES_MAX)
    const loss = lossInWords({ holes, missingCount: damage.missingCount, shortFrom: null })
    const advice = `consumers stop there until a replica or the file returns, or until: millrace topic accept-loss ${topic}:${partition} (in an engine: acceptLoss)`
    this.#options.log.error(
      { topic, partition, holes, fault: firstFaultOf(log) },
      `no replica has ${loss}, and ${advice}`,
    )
    log.waits.wakeReaders()
  }

  /** Ends the repair of a log that lacks nothing any more. */
  #settle(log: PartitionLog): void {
    const { checkpoint, onRepaired, log: lines } = this.#options
    if (log.isClosed || log.damage?.isEmpty !== true) return
    log.endDamage()
    this.#repairs.delete(log)
    lines.info({ topic: log.identity.topic, partition: log.identity.partition }, 'a replica is no longer damaged')
    onRepaired(log)
    if (this.#isOpen) void checkpoint()
  }
}

function isLost({ name }: RepairState): boolean {
  return name === 'lost' || name === 'stranded'
}

function doubtOf(state: RepairState): string | null {
  return state.name === 'lost' ? state.doubt : null
}

function problemOf(state: RepairState): string | null {
  if (state.name === 'searching') return state.problem
  return state.name === 'stranded' ? state.reason : doubtOf(state)
}

function describe(log: PartitionLog, state: RepairState, holesMax: number | undefined): DamagedReplica | [] {
  const { identity, damage, partition, endOffset } = log
  if (damage === null) return []
  const fault = firstFaultOf(log)
  const isStillLost =
    state.name === 'stranded' || (state.name === 'lost' && partition.isLeader && damage.holes.length > 0)
  return {
    topic: identity.topic,
    partition: identity.partition,
    state: isStillLost ? 'lost' : 'repairing',
    isLeader: partition.isLeader,
    holes: damage.holes.slice(0, holesMax),
    missingCount: damage.missingCount,
    shortFrom: damage.requiredEnd > endOffset ? endOffset : null,
    problem: problemOf(state),
    ...(fault !== undefined && { fault }),
    ...(damage.basesOf('absent').length > 0 && { hasAbsentFiles: true }),
  }
}

function describeOffline([{ identity }, fault]: [PartitionLog, string]): DamagedReplica {
  const { topic, partition } = identity
  const nothingMissing = { holes: [], missingCount: 0, shortFrom: null }
  return {
    topic,
    partition,
    state: 'repairing',
    isLeader: false,
    ...nothingMissing,
    problem: fault,
    fault,
    isOffline: true,
  }
}
