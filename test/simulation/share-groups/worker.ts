// A member that fetches, works, and acknowledges in parts. It may be slow, ask a deposed leader, lose a response, or
// die.
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { AcquiredRecords } from '../../../src/groups/share/contract.ts'
import type { Leader, Surroundings } from './leader.ts'
import type { Acknowledged } from './truth.ts'

const { Accept, Gap, Reject, Release, Renew } = AcknowledgeType
const TYPES = [Accept, Accept, Accept, Accept, Accept, Release, Release, Reject, Renew]

export class Worker {
  readonly #world: Surroundings
  readonly #name: string
  readonly #findLeader: () => Leader
  #leader: Leader
  #lives = 0

  constructor(world: Surroundings, name: string, findLeader: () => Leader) {
    this.#world = world
    this.#name = name
    this.#findLeader = findLeader
    this.#leader = findLeader()
    this.#fetch()
  }

  get #member(): string {
    return `${this.#name} ${this.#lives}`
  }

  #fetch(): void {
    const { stage } = this.#world
    const { random } = stage
    const leader = this.#leaderNow()
    const limits = {
      recordsMax: random.oneOf([1, 5, 500]),
      isExact: random.chance(2),
      batchesMax: random.oneOf([1, 10]),
    }
    const respond = (acquired: readonly AcquiredRecords[]) =>
      stage.send(() => (acquired.length === 0 || stage.isFaulty(25) ? this.#fetch() : this.#work(acquired)))
    stage.send(() => leader.fetch({ member: this.#member, ...limits, respond }))
  }

  #work(acquired: readonly AcquiredRecords[]): void {
    const { stage, log } = this.#world
    const { random } = stage
    const common = random.chance(2) ? random.oneOf(TYPES) : null
    const records = acquired.flatMap((range) => log.within(range))
    const wait = { delayMs: 1 + random.below(400), isUnattempted: random.chance(2) }
    const waits = random.chance(2)
    const parts: Acknowledged[number][][] = Array.from({ length: 1 + random.below(3) }, () => [])
    for (const { offset, isGone } of records) {
      const type = isGone ? Gap : (common ?? random.oneOf(TYPES))
      random.oneOf(parts).push(type === Release && waits ? [offset, type, wait] : [offset, type])
    }
    for (const part of parts) {
      const workMs = random.below(stage.isFaulty(5) ? 2 * stage.settings.lockMs : 25)
      if (part.length > 0 && !stage.isFaulty(20)) stage.agenda.after(workMs, () => this.#acknowledge(part))
    }
    stage.agenda.after(random.below(40), () => {
      if (stage.isFaulty(8)) this.#die()
      this.#fetch()
    })
  }

  #acknowledge(acknowledged: Acknowledged): void {
    const { stage } = this.#world
    const leader = this.#leaderNow()
    const member = this.#member
    const respond = (error: number) => {
      const renewed = acknowledged.filter(([, type]) => type === Renew)
      if (error !== ErrorCode.None || stage.isFaulty(10)) this.#retry(acknowledged)
      else if (renewed.length > 0)
        stage.agenda.after(stage.settings.lockMs / 2, () =>
          this.#acknowledge(renewed.map(([offset]) => [offset, Accept])),
        )
    }
    stage.send(() => leader.acknowledge(member, acknowledged, respond))
  }

  /** It sends all of them again, some, or none. */
  #retry(acknowledged: Acknowledged): void {
    const { stage } = this.#world
    const count = stage.random.oneOf([0, 1 + stage.random.below(acknowledged.length), acknowledged.length])
    if (count > 0) stage.send(() => this.#acknowledge(acknowledged.slice(0, count)))
  }

  /** Its successor has another id. The leader may not notice the end of the connection. */
  #die(): void {
    const { stage } = this.#world
    const leader = this.#leader
    const member = this.#member
    this.#lives++
    if (!stage.random.chance(3)) stage.send(() => leader.endSession(member))
  }

  #leaderNow(): Leader {
    if (this.#leader.isDropped || this.#world.stage.random.chance(6)) this.#leader = this.#findLeader()
    return this.#leader
  }
}
