// What all parts of one history share: its time, its choices, its settings and its faults.
import type { ShareSettings } from '../../../src/groups/share/contract.ts'
import { Random } from '../../kit/random.ts'
import { Agenda } from '../agenda.ts'

export const FAULTS_END_MS = 2500

export class Stage {
  readonly agenda = new Agenda()
  readonly random: Random
  readonly settings: ShareSettings
  readonly isReadCommitted: boolean
  /** Otherwise the coordinator drops retry times, as that of Apache Kafka does. */
  readonly isExtended: boolean
  readonly seen = {
    deliveries: 0,
    redeliveries: 0,
    confirmedAccepts: 0,
    renewals: 0,
    chosenWaits: 0,
    deadLetters: 0,
    loads: 0,
    failedWrites: 0,
    fencedWrites: 0,
    wideWrites: 0,
    coordinatorLoads: 0,
    prunings: 0,
  }
  /** It scales how seldom faults are. */
  readonly #calm: number

  constructor(seed: number) {
    const random = new Random(seed)
    this.random = random
    this.#calm = random.oneOf([1, 1, 2, 5])
    this.isReadCommitted = random.chance(2)
    this.isExtended = !random.chance(5)
    this.settings = {
      lockMs: random.oneOf([60, 150, 400]),
      deliveryCountLimit: random.oneOf([2, 3, 5, 10]),
      recordLocksMax: random.oneOf([8, 40, 2000]),
      openRecordsMax: random.oneOf([30, 1000, 1000]),
      retryBackoffMs: random.oneOf([0, 0, 30]),
      retryBackoffMsMax: 100,
      isOrderedByKey: random.chance(3),
      delayMsMax: random.oneOf([0, 0, 800]),
      hasDeadLetters: random.chance(3),
      storesArchiving: seed % 2 === 1,
    }
  }

  get nowMs(): number {
    return this.agenda.nowMs
  }

  isFaulty(oneIn: number): boolean {
    return this.nowMs < FAULTS_END_MS && this.random.chance(oneIn * this.#calm)
  }

  /** Runs the action after a message's time on the network. */
  send(action: () => void): void {
    this.agenda.after(1 + this.random.below(this.isFaulty(15) ? 150 : 8), action)
  }

  /** Runs the action about that often, until the faults end. */
  every(ms: number, action: () => void): void {
    this.agenda.after(1 + this.random.below(2 * ms), () => {
      if (this.nowMs >= FAULTS_END_MS) return
      action()
      this.every(ms, action)
    })
  }
}
