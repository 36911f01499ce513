// Notes what the workers of one group get and acknowledge, and finds the broken promises. All workers are in this
// process, so events have one order.
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'

export interface Delivery {
  readonly partition: number
  readonly offset: number
  readonly key: string | null
  readonly value: string
  readonly deliveryCount: number
  /** The broker's process. Locks end with a change of the leader. */
  readonly leader: number
  /** The lock lasts at least until then. It is 0 once the worker has given the record up. */
  heldUntilMs: number
}

interface Fate {
  last: Delivery | null
  /** A worker has sent an accept or a reject, or has had the record for the last time. */
  maySettle: boolean
  isAcceptConfirmed: boolean
}

export class Ledger {
  readonly problems = { returned: [] as string[], twoHolders: [] as string[], outOfOrder: [] as string[] }
  deliveryCount = 0
  /** The number of records whose accept is confirmed. */
  acceptedCount = 0
  readonly #deliveryCountLimit: number
  readonly #fates: Fate[][] = []
  readonly #lastOfKey = new Map<string, Delivery>()

  constructor(deliveryCountLimit: number) {
    this.#deliveryCountLimit = deliveryCountLimit
  }

  onDelivered(delivery: Delivery): void {
    const { partition, offset, key, leader, deliveryCount } = delivery
    const fate = this.#fateOf(delivery)
    const name = `offset ${offset} of partition ${partition}, in its delivery ${deliveryCount}`
    if (fate.isAcceptConfirmed) this.problems.returned.push(name)
    if (fate.last?.leader === leader && fate.last.heldUntilMs > performance.now()) this.problems.twoHolders.push(name)
    fate.last = delivery
    fate.maySettle ||= deliveryCount >= this.#deliveryCountLimit
    this.deliveryCount++
    if (key === null) return
    const before = this.#lastOfKey.get(key) ?? delivery
    if (offset < before.offset || (offset > before.offset && !this.#fateOf(before).maySettle))
      this.problems.outOfOrder.push(`${name}, follows offset ${before.offset}`)
    this.#lastOfKey.set(key, delivery)
  }

  /** A released record may go to another worker before this one has the response. */
  onSent(delivery: Delivery, type: number): void {
    if (type === AcknowledgeType.Release) delivery.heldUntilMs = 0
    else this.#fateOf(delivery).maySettle = true
  }

  onConfirmed(delivery: Delivery, type: number): void {
    const fate = this.#fateOf(delivery)
    if (type !== AcknowledgeType.Accept || fate.isAcceptConfirmed) return
    fate.isAcceptConfirmed = true
    this.acceptedCount++
  }

  /** Returns the records before these end offsets that no broker may have settled. */
  open(ends: readonly number[]): string[] {
    return ends.flatMap((end, partition) =>
      Array.from({ length: end }, (_, offset) => offset)
        .filter((offset) => !this.#fateOf({ partition, offset }).maySettle)
        .map((offset) => `offset ${offset} of partition ${partition}`),
    )
  }

  #fateOf({ partition, offset }: Pick<Delivery, 'partition' | 'offset'>): Fate {
    this.#fates[partition] ??= []
    this.#fates[partition][offset] ??= { last: null, maySettle: false, isAcceptConfirmed: false }
    return this.#fates[partition][offset]
  }
}
