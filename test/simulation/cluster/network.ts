// The network between nodes and clients: connections that carry bytes in order, with delays, until they end. As in TCP,
// bytes across a network partition wait until it heals, and an end that times out closes the connection.
import type { Agenda } from '../agenda.ts'

/** The reason why a connection has ended, as the other end sees it. */
export type Ending = 'closed' | 'reset' | 'refused'

/** The receiving side of one end of a connection. */
export interface End {
  onBytes(bytes: Buffer): void
  onEnded(reason: Ending): void
}

/** The sending side of one end of a connection. */
export interface Wire {
  send(bytes: Buffer): void
  close(): void
  /** Resets the connection, and drops the bytes in flight. */
  abort(): void
}

/** Accepts a connection, or returns null to refuse it. */
export type Accept = (wire: Wire) => End | null

export class Network {
  readonly #agenda: Agenda
  readonly #chance: () => number
  /** The longest delay of anything that is sent. */
  delayMsMax: number
  readonly #listening = new Map<number, Accept>()
  readonly #links = new Set<Link>()
  readonly #divided = new Set<string>()

  constructor(agenda: Agenda, chance: () => number, delayMsMax: number) {
    this.#agenda = agenda
    this.#chance = chance
    this.delayMsMax = delayMsMax
  }

  listen(place: number, accept: Accept): void {
    this.#listening.set(place, accept)
  }

  connect(from: number, to: number, end: End): Wire {
    const link = new Link(this, from, to)
    this.#links.add(link)
    link.ends[0] = end
    const arrive = () => {
      if (link.isOver) return
      if (this.areDivided(from, to)) {
        this.after(arrive)
        return
      }
      const accepted = this.#listening.get(to)?.(link.wires[1]) ?? null
      if (accepted === null) link.end(1, 'refused')
      else link.ends[1] = accepted
    }
    this.after(arrive)
    return link.wires[0]
  }

  /**
   * The process at `place` has died. With `isReset` its host resets the connections at once; otherwise the other ends
   * find out later.
   */
  vanish(place: number, isReset: boolean): void {
    this.#listening.delete(place)
    for (const link of this.#links) {
      const side = link.places.indexOf(place)
      if (side < 0) continue
      link.ends[side] = null
      if (isReset) link.end(side, 'reset')
      else this.#agenda.after(this.#chance() * 3000, () => link.end(side, 'reset'))
    }
  }

  /** Partitions the network between the two places. */
  divide(one: number, other: number): void {
    this.#divided.add(`${one} ${other}`).add(`${other} ${one}`)
  }

  join(one: number, other: number): void {
    this.#divided.delete(`${one} ${other}`)
    this.#divided.delete(`${other} ${one}`)
  }

  areDivided(one: number, other: number): boolean {
    return this.#divided.has(`${one} ${other}`)
  }

  /** Resets a random connection. */
  breakOne(): void {
    const links = [...this.#links]
    if (links.length === 0) return
    const link = links[Math.floor(this.#chance() * links.length)]!
    link.end(0, 'reset')
    link.end(1, 'reset')
  }

  after(action: () => void): void {
    this.#agenda.after(this.#chance() * this.delayMsMax, action)
  }

  forget(link: Link): void {
    this.#links.delete(link)
  }
}

class Link {
  readonly places: readonly [number, number]
  /** An end is null before it is accepted, and after it is closed. */
  readonly ends: (End | null)[] = [null, null]
  readonly wires: readonly [Wire, Wire]
  readonly #network: Network
  /** The data in flight from each end, in order. An `Ending` comes last. */
  readonly #sent: [(Buffer | Ending)[], (Buffer | Ending)[]] = [[], []]
  readonly #isClosed = [false, false]

  constructor(network: Network, from: number, to: number) {
    this.#network = network
    this.places = [from, to]
    const wire = (side: number): Wire => ({
      send: (bytes) => this.#send(side, bytes),
      close: () => {
        this.ends[side] = null
        this.end(side, 'closed')
      },
      abort: () => {
        this.ends[side] = null
        this.#sent[side]!.length = 0
        this.end(side, 'reset')
      },
    })
    this.wires = [wire(0), wire(1)]
  }

  get isOver(): boolean {
    return this.#isClosed[0]! && this.#isClosed[1]!
  }

  /** Ends the sending of one side. */
  end(side: number, reason: Ending): void {
    if (this.#isClosed[side]) return
    this.#send(side, reason)
    this.#isClosed[side] = true
    if (this.isOver) this.#network.forget(this)
  }

  #send(side: number, data: Buffer | Ending): void {
    if (this.#isClosed[side]) return
    this.#sent[side]!.push(data)
    this.#network.after(() => this.#arrive(side))
  }

  /** Delivers the oldest data in flight, which keeps the order. */
  #arrive(side: number): void {
    const [from, to] = this.places
    const isEarly = side === 0 && this.ends[1] === null && !this.#isClosed[1]
    if (this.#network.areDivided(from, to) || isEarly) {
      this.#network.after(() => this.#arrive(side))
      return
    }
    const next = this.#sent[side]!.shift()
    const end = this.ends[1 - side]
    if (next === undefined || end === null || end === undefined) return
    if (typeof next !== 'string') end.onBytes(next)
    else {
      this.ends[1 - side] = null
      end.onEnded(next)
      this.end(1 - side, 'closed')
    }
  }
}
