// The connections that a shard has, by the numbers that its reactor gives them: taken in, given away, closed, forgotten.
//
// Owner: the shard's loop. A number is one connection's until the reactor is told to forget it.

import type { Reactor } from '../native/contract.ts'
import { COUNTER, type Counters } from '../observe/counters.ts'
import type { LimitedLog } from '../observe/limited-log.ts'
import { Connection, type ConnectionLoop } from './connection.ts'
import { ConnectionHome } from './connection-home.ts'
import type { Output } from './output.ts'

export interface ConnectionsOptions {
  shardIndex: number
  loop: ConnectionLoop
  /** By listener number. */
  listenerNames: readonly string[]
  reactor: Reactor
  output: Output
  counters: Counters
  log: LimitedLog
  /** There are other shards, to which they may move. */
  mayMove: boolean
  /** A connection is no more: its address may have another. */
  onEnded: (addressSlot: number) => void
}

export class Connections {
  readonly #options: ConnectionsOptions
  readonly #byNumber: (Connection | undefined)[] = []

  constructor(options: ConnectionsOptions) {
    this.#options = options
  }

  at(number: number): Connection {
    return this.#byNumber[number]!
  }

  /** Takes over an accepted socket. `isKnown`: another shard has served it before, and gives it away for good. */
  accept(descriptor: number, listener: number, addressSlot: number, isKnown = false): void {
    const { shardIndex, loop, listenerNames, reactor, counters, log, mayMove } = this.#options
    // It was given to the other one, which has counted it as ended.
    if (isKnown) counters.add(COUNTER.connectionsEnded, -1)
    try {
      const number = reactor.add(descriptor, isKnown)
      const home = new ConnectionHome(shardIndex, isKnown || !mayMove)
      const connection = new Connection(loop, number, listener, listenerNames[listener]!, addressSlot, home)
      this.#byNumber[number] = connection
      connection.isTrusted = isKnown
      connection.isIntroduced = isKnown
      counters.add(COUNTER.openConnections, 1)
    } catch (error) {
      log.write('warn', () => ({ err: error }), 'a connection could not be taken')
      this.#countEnd(addressSlot)
    }
  }

  /** Partitions have moved: connections go where their next requests are for. */
  follow(): void {
    for (const connection of this.#byNumber) connection?.home.follow()
  }

  /** Shares its connections out among all shards. Each goes after its next answer. */
  share(shards: number): void {
    let next = 0
    for (const connection of this.#byNumber) {
      const shard = next % shards
      if (connection === undefined) continue
      if (shard !== this.#options.shardIndex) connection.home.leaveFor(shard)
      next++
    }
  }

  /** Gives it away: its descriptor, which is no more the reactor's; -1 if something of it is under way there. */
  release(connection: Connection): number {
    const { reactor, counters } = this.#options
    const descriptor = reactor.release(connection.number)
    if (descriptor < 0) return -1
    connection.isClosed = true
    this.#byNumber[connection.number] = undefined
    counters.add(COUNTER.openConnections, -1)
    counters.add(COUNTER.connectionsEnded, 1)
    counters.add(COUNTER.connectionsMoved, 1)
    return descriptor
  }

  close(connection: Connection): void {
    if (connection.isClosing || connection.isClosed) return
    connection.isClosing = true
    this.#options.output.close(connection.number)
  }

  /**
   * Memory is short, and a connection that is not read may keep some for a frame it has begun, unless it asks for it yet. The
   * wait that holds it up ends; if it cannot, and is as old as that, the connection does.
   */
  hurry(arrivedBeforeMicros: number): void {
    for (const connection of this.#byNumber) {
      if (connection === undefined || connection.deferred.length === 0 || connection.isAsking) continue
      if (connection.hurry()) continue
      if (connection.deferred[2]! > arrivedBeforeMicros || connection.isClosing || connection.isClosed) continue
      const words = 'memory is short, and requests wait behind one that waits for others: the connection is closed'
      this.#options.log.write('info', () => ({ peer: connection.peer }), words)
      this.close(connection)
    }
  }

  /** Once its socket is closed, or is to be, and nothing of it is left here. */
  forgetIfIdle(connection: Connection): void {
    const { number, addressSlot } = connection
    if (connection.inFlight > 0 || connection.deferred.length > 0) return
    if (!connection.isClosed && !connection.isEnding) return
    if (this.#byNumber[number] !== connection) return
    this.#byNumber[number] = undefined
    this.#options.counters.add(COUNTER.openConnections, -1)
    this.#countEnd(addressSlot)
    this.#options.output.forget(number)
  }

  /** How many there are of each listener, and requests of theirs that are not answered. */
  counts(): { connections: number[]; requestsInFlight: number } {
    const connections: number[] = []
    let requestsInFlight = 0
    for (const connection of this.#byNumber) {
      if (connection === undefined) continue
      connections[connection.listener] = (connections[connection.listener] ?? 0) + 1
      requestsInFlight += connection.inFlight
    }
    return { connections, requestsInFlight }
  }

  #countEnd(addressSlot: number): void {
    this.#options.counters.add(COUNTER.connectionsEnded, 1)
    this.#options.onEnded(addressSlot)
  }
}
