// The network of the simulation: it loses, delays and repeats messages, and separates nodes.
import type { QuorumRequest, QuorumResponse } from '../../../src/cluster/raft/machine/quorum-messages.ts'
import type { Agenda } from '../agenda.ts'
import type { Climate } from './climate.ts'
import type { FakeNode } from './fake-node.ts'

/** A request that was sent twice arrives again within so long: over another connection. */
export const REPEATED_MS_MAX = 5000
const REPEATED = 0.02

interface Pending {
  readonly from: FakeNode
  readonly fromRun: number
  readonly to: FakeNode
  readonly toRun: number
  readonly ticket: number
  readonly atMs: number
}

export class Mail {
  readonly #nodes: readonly FakeNode[]
  readonly #agenda: Agenda
  readonly #chance: () => number
  readonly #loss: number
  readonly #delayMsMax: number
  /** Pairs that cannot speak: `from * 100 + to`. */
  #severed = new Set<number>()
  readonly #asked = new Map<number, Pending>()
  #lastTicket = 0
  #isHealed = false

  constructor(nodes: readonly FakeNode[], agenda: Agenda, chance: () => number, { loss, delayMsMax }: Climate) {
    this.#nodes = nodes
    this.#agenda = agenda
    this.#chance = chance
    this.#loss = loss
    this.#delayMsMax = delayMsMax
  }

  heal(): void {
    this.#isHealed = true
    this.#severed = new Set()
  }

  /** `side` hears nothing of the others for a while, and they hear nothing of it, unless the failure is one-way. */
  sever(side: ReadonlySet<number>, isOneWay: boolean, forMs: number): void {
    const severed = new Set<number>()
    for (const { id: a } of this.#nodes) {
      for (const { id: b } of this.#nodes) {
        if (!side.has(a) || side.has(b)) continue
        severed.add(a * 100 + b)
        if (!isOneWay) severed.add(b * 100 + a)
      }
    }
    this.#severed = severed
    this.#agenda.after(forMs, () => {
      if (this.#severed === severed) this.#severed = new Set()
    })
  }

  send(from: FakeNode, toId: number, ticket: number, request: QuorumRequest): void {
    const to = this.#nodes[toId - 1]!
    const { run: fromRun } = from
    if (this.#isLost(from, to)) return
    const deliver = () => {
      if (to.machine === null) {
        this.#agenda.after(this.#delayMs(), () => {
          const isDead = !this.#isLost(to, from)
          if (fromRun === from.run) from.step({ type: 'response', from: toId, ticket, response: null, isDead })
        })
        return
      }
      const own = ++this.#lastTicket
      this.#asked.set(own, { from, fromRun, to, toRun: to.run, ticket, atMs: this.#agenda.nowMs })
      to.step({ type: 'request', ticket: own, request })
    }
    this.#agenda.after(this.#delayMs(), deliver)
    const isRepeated = !this.#isHealed && this.#loss > 0 && this.#chance() < REPEATED
    if (isRepeated) this.#agenda.after(this.#chance() * REPEATED_MS_MAX, deliver)
  }

  response(by: FakeNode, ticket: number, response: QuorumResponse): void {
    const pending = this.#asked.get(ticket)
    if (pending === undefined) return
    this.#asked.delete(ticket)
    if (pending.toRun !== by.run || this.#isLost(by, pending.from)) return
    this.#agenda.after(this.#delayMs(), () => {
      const event = { type: 'response', from: by.id, ticket: pending.ticket, response, isDead: false } as const
      if (pending.fromRun === pending.from.run) pending.from.step(event)
    })
  }

  /** A node that has been awake for so long, and was asked before that, has still not responded. */
  silentFor(ms: number): FakeNode | null {
    const beforeMs = this.#agenda.nowMs - ms
    for (const [ticket, { to, toRun, atMs }] of this.#asked) {
      if (to.run !== toRun) this.#asked.delete(ticket)
      else if (!to.isPaused && Math.max(atMs, to.awakeSinceMs) < beforeMs) return to
    }
    return null
  }

  #isLost(from: FakeNode, to: FakeNode): boolean {
    return (
      this.#severed.has(from.id * 100 + to.id) || (!this.#isHealed && this.#loss > 0 && this.#chance() < this.#loss)
    )
  }

  #delayMs(): number {
    return this.#isHealed ? 1 : this.#chance() * this.#delayMsMax
  }
}
