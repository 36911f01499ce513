// Moves connections to the shards that their requests are for (connection-home.ts). The file descriptor travels in a
// ring message, like one from the acceptor.
//
// Owner: the shard's loop. A connection moves between two requests, with nothing in flight here or in the reactor. By
// its own choice at most one moves in a tick, and none to a shard with more connections, so that a hot partition does
// not attract them all. A connection that follows a moved partition, or is sent away, may go to any shard that stays.
import { AcceptedConnection } from '../shard/cross-shard/messages/accepted.ts'
import type { Shard } from '../shard/shard.ts'
import type { Connection } from './connection.ts'

export interface ConnectionMovesOptions {
  shardIndex: number
  /** Returns a shard's number of connections. */
  openCountOf: (shard: number) => number
  /**
   * Takes the connection out of the reactor and returns its file descriptor, or -1 if the reactor has I/O in flight for
   * it.
   */
  release: (connection: Connection) => number
}

export class ConnectionMoves {
  readonly #options: ConnectionMovesOptions
  readonly #message = new AcceptedConnection()
  /** The connections that may move at the end of this tick. */
  readonly #due = new Set<Connection>()

  constructor(options: ConnectionMovesOptions) {
    this.#options = options
  }

  get hasDue(): boolean {
    return this.#due.size > 0
  }

  /** The connection has had a response. */
  onResponse(connection: Connection): void {
    const shard = connection.home.wanted
    if (shard < 0 || !connection.isQuiet) return
    const { shardIndex, openCountOf } = this.#options
    const isWelcome = this.#due.size === 0 && openCountOf(shard) <= openCountOf(shardIndex)
    if (connection.home.isFollowing || isWelcome) this.#due.add(connection)
  }

  /** Those of the connections that are quiet move at the end of the next tick, and the others after a response. */
  sendAway(connections: readonly Connection[]): void {
    for (const connection of connections) this.#due.add(connection)
  }

  /** Called after a flush. */
  carryOut({ core: { channels }, routes, image }: Shard): void {
    for (const connection of this.#due) {
      const shard = connection.home.wanted
      const mayMove = connection.isQuiet && routes.shards.staying.includes(shard)
      const descriptor = mayMove ? this.#options.release(connection) : -1
      if (descriptor >= 0) channels.send(shard, this.#messageOf(connection, descriptor, image.version))
    }
    this.#due.clear()
    channels.publish()
  }

  #messageOf(connection: Connection, descriptor: number, metadataVersion: number): AcceptedConnection {
    const message = this.#message
    message.descriptor = descriptor
    // The target waits for the metadata that the client has seen before it reads the next request.
    message.metadataVersion = metadataVersion
    message.listener = connection.listener
    message.addressSlot = connection.addressSlot
    message.isKnown = true
    message.use = connection.use
    return message
  }
}
