// Watches what leaders deliver and confirm, and what the coordinator commits. It throws at the first broken promise.
//
// A deposed leader may deliver what its successor has settled. So a promise binds the leader that made it, and those
// that load later.

import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { CoordinatorRecord } from '../../../src/groups/coordinator/contract.ts'
import { readRecord } from '../../../src/groups/coordinator/share/state-records.ts'
import {
  type AcknowledgementBatch,
  DeliveryState,
  isSettled,
  type OffsetRange,
  REJECTED,
} from '../../../src/groups/share/contract.ts'
import type { Log, LogRecord } from './log.ts'
import type { Stage } from './stage.ts'

const { Accept, Gap, Reject, Release, Renew } = AcknowledgeType

export function check(holds: boolean, problem: () => string): void {
  if (!holds) throw new Error(problem())
}

/** One leader's latest delivery of a record. */
interface Delivery {
  readonly member: string
  /** A release that does not count takes one off. */
  count: number
  lockEndMs: number
  isInWrite: boolean
  /** It is Infinity after a confirmed reject. */
  earliestNextMs: number
}

/** What is known of a record. Terms number the loads of the share partition. */
class Fate {
  readonly deliveries = new Map<number, Delivery>()
  acceptedTerm = Number.POSITIVE_INFINITY
  released = { term: 0, count: 0 }
  /** After a confirmed release or reject, no later leader delivers the record before this time. */
  withheld = { term: 0, untilMs: 0 }
  /** A leader has taken an accept or a gap, even if it never confirmed that. */
  mayBeAccepted = false
  /** A leader has taken a reject, or has delivered the record for the last time. */
  mayBeArchived = false
  isDeadLettered = false
  stored = { deliveryCount: 0, deliveryState: DeliveryState.Available as number, retryAtMs: 0 }
}

/** A release may say this. */
export type Wait = Required<Pick<AcknowledgementBatch, 'delayMs' | 'isUnattempted'>>
export const NO_WAIT: Wait = { delayMs: 0, isUnattempted: false }

export type Acknowledged = readonly (readonly [offset: number, type: number, wait?: Wait])[]

export class Truth {
  storedStart: number
  readonly #stage: Stage
  readonly #log: Log
  readonly #fates = new Map<number, Fate>()
  readonly #startOfTerm = new Map<number, number>()

  constructor(stage: Stage, log: Log) {
    this.#stage = stage
    this.#log = log
    this.storedStart = log.start
  }

  onDelivered(term: number, member: string, offset: number, count: number): void {
    const { nowMs, settings, seen } = this.#stage
    const record = this.#log.records.get(offset)
    check(
      record !== undefined && !record.isAborted && offset >= this.#log.start,
      () => `${offset} is not to be delivered`,
    )
    const fate = this.#fateOf(offset)
    const last = fate.deliveries.get(term)
    check(term < fate.acceptedTerm, () => `${offset} returns after a confirmed accept`)
    check(last === undefined || (last.lockEndMs <= nowMs && !last.isInWrite), () => `${offset} has two holders`)
    check(nowMs >= (last?.earliestNextMs ?? 0), () => `${offset} comes within its backoff, or after its reject`)
    check(
      term < fate.withheld.term || nowMs >= fate.withheld.untilMs,
      () => `a leader forgets the backoff or the reject of ${offset}`,
    )
    check(nowMs >= this.#log.dueMsOf(offset), () => `${offset} is early`)
    const isCounted =
      last === undefined ? term < fate.released.term || count > fate.released.count : count === last.count + 1
    check(isCounted && count <= settings.deliveryCountLimit, () => `${offset} has the wrong delivery count ${count}`)
    if (!Number.isNaN(this.#log.keyOf(offset))) this.#checkOrder(term, record!)
    fate.deliveries.set(term, {
      member,
      count,
      lockEndMs: nowMs + settings.lockMs,
      isInWrite: false,
      earliestNextMs: 0,
    })
    fate.mayBeArchived ||= count === settings.deliveryCountLimit
    seen.deliveries++
    if (count > 1) seen.redeliveries++
  }

  /** Call it before the leader sees them. Returns whether it must take them. */
  isHolder(term: number, member: string, acknowledged: Acknowledged, start: number): boolean {
    return acknowledged.every(([offset]) => {
      const last = this.#fateOf(offset).deliveries.get(term)
      return offset < start || (last?.member === member && last.lockEndMs > this.#stage.nowMs && !last.isInWrite)
    })
  }

  /** The leader takes these. Returns the function that takes its response. */
  onAcknowledged(term: number, acknowledged: Acknowledged, start: number): (error: number) => void {
    const { settings, seen, nowMs: takenMs } = this.#stage
    const taken: [Fate, Delivery, number, Wait][] = []
    for (const [offset, type, wait = NO_WAIT] of acknowledged.filter(([offset]) => offset >= start)) {
      const fate = this.#fateOf(offset)
      const delivery = fate.deliveries.get(term)!
      fate.mayBeAccepted ||= type === Accept || type === Gap
      fate.mayBeArchived ||= type === Reject
      delivery.isInWrite = type !== Renew
      if (type === Renew) {
        delivery.lockEndMs = this.#stage.nowMs + settings.lockMs
        seen.renewals++
      } else taken.push([fate, delivery, type, wait])
    }
    return (error) => {
      for (const [, delivery] of taken) delivery.isInWrite = false
      if (error !== ErrorCode.None) return
      for (const [fate, delivery, type, wait] of taken) this.#onConfirmed(term, fate, delivery, type, wait, takenMs)
      for (const [offset] of acknowledged.filter(([, type]) => type === Accept)) {
        this.#fateOf(offset).acceptedTerm = Math.min(term, this.#fateOf(offset).acceptedTerm)
        seen.confirmedAccepts++
      }
    }
  }

  onSessionEnded(term: number, member: string): void {
    for (const { deliveries } of this.#fates.values())
      if (deliveries.get(term)?.member === member) deliveries.get(term)!.lockEndMs = 0
  }

  onDeadLettered(range: OffsetRange): void {
    for (const { offset } of this.#log.within(range)) {
      check(this.#fateOf(offset).mayBeArchived, () => `${offset} is a dead letter without a cause`)
      this.#fateOf(offset).isDeadLettered = true
      this.#stage.seen.deadLetters++
    }
  }

  onStart(term: number, start: number): void {
    const before = this.#startOfTerm.get(term) ?? this.#log.firstOffset
    if (start === before) return
    check(start > before, () => `the start moves back from ${before} to ${start}`)
    this.#startOfTerm.set(term, start)
    for (const record of this.#log.within({ firstOffset: Math.max(before, this.storedStart), lastOffset: start - 1 }))
      check(this.#isSettled(record), () => `the start passes ${record.offset}, which is open`)
  }

  /** Merges a record of the state's log by Kafka's rule, offset by offset. */
  onCommitted({ key, value }: CoordinatorRecord): void {
    const record = readRecord(key, value)!
    if (record.type === 'tombstone') throw new Error('the state is deleted')
    const { startOffset, stateBatches } = record.value
    for (const batch of stateBatches) {
      for (const each of this.#log.within(batch)) {
        const fate = this.#fateOf(each.offset)
        const order = batch.deliveryCount - fate.stored.deliveryCount || batch.deliveryState - fate.stored.deliveryState
        if ((order || batch.retryAtMs - fate.stored.retryAtMs) > 0) fate.stored = batch
        if (isSettled(batch.deliveryState)) this.#checkCause(each)
      }
    }
    if (startOffset < 0) return
    check(startOffset >= this.storedStart, () => `the stored start moves back to ${startOffset}`)
    for (const each of this.#log.within({ firstOffset: this.storedStart, lastOffset: startOffset - 1 }))
      this.#checkCause(each)
    this.storedStart = startOffset
  }

  #onConfirmed(term: number, fate: Fate, delivery: Delivery, type: number, wait: Wait, takenMs: number): void {
    const { nowMs, settings, isExtended, seen } = this.#stage
    const groupsMs = Math.min(settings.retryBackoffMsMax, settings.retryBackoffMs * 2 ** (delivery.count - 1))
    const backoffMs = wait.delayMs + (wait.isUnattempted ? 0 : groupsMs)
    if (wait.delayMs > 0) seen.chosenWaits++
    if (wait.isUnattempted) delivery.count--
    delivery.lockEndMs = 0
    delivery.earliestNextMs = type === Release ? nowMs + backoffMs : Number.POSITIVE_INFINITY
    const isArchiving = type === Reject && settings.storesArchiving
    if (isExtended || isArchiving)
      fate.withheld = { term, untilMs: type === Release ? takenMs + backoffMs : Number.POSITIVE_INFINITY }
    if (type === Release) fate.released = { term, count: delivery.count }
  }

  #checkOrder(term: number, { key, offset }: LogRecord): void {
    for (const other of this.#log.records.values()) {
      if (other.key !== key || other.isGone || other.offset === offset) continue
      const isInOrder =
        other.offset < offset
          ? this.#isSettled(other) || this.#isDoomed(other)
          : ![...this.#fateOf(other.offset).deliveries.keys()].some((each) => each <= term)
      check(isInOrder, () => `${offset} and ${other.offset} have one key, and are out of order`)
    }
  }

  #checkCause({ offset, isGone, isAborted }: LogRecord): void {
    const { mayBeAccepted, mayBeArchived, isDeadLettered } = this.#fateOf(offset)
    if (isGone || isAborted || mayBeAccepted) return
    check(mayBeArchived, () => `${offset} is stored as settled, and is open`)
    check(isDeadLettered || !this.#stage.settings.hasDeadLetters, () => `${offset} is archived without a dead letter`)
  }

  /** No leader will deliver the record again, so its key may go on. */
  #isDoomed({ offset }: LogRecord): boolean {
    const { hasDeadLetters, deliveryCountLimit } = this.#stage.settings
    const { retryAtMs, deliveryCount, deliveryState } = this.#fateOf(offset).stored
    const isMarked = retryAtMs === REJECTED || deliveryState === DeliveryState.Archiving

    return hasDeadLetters && (isMarked || deliveryCount >= deliveryCountLimit)
  }

  #isSettled({ offset, isGone, isAborted }: LogRecord): boolean {
    return isGone || isAborted || offset < this.storedStart || isSettled(this.#fateOf(offset).stored.deliveryState)
  }

  #fateOf(offset: number): Fate {
    if (!this.#fates.has(offset)) this.#fates.set(offset, new Fate())
    return this.#fates.get(offset)!
  }
}
