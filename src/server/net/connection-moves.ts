// Moves connections to the shards that their requests are for (connection-home.ts). The file descriptor travels in a
// ring message, like one from the acceptor.
//
// Owner: the shard's loop. A connection moves between two requests, with nothing in flight here or in the reactor. At
// most one moves in a tick, and none to a shard with more connections, so that a hot partition does not attract them
// all. A connection that follows a moved partition may go to any shard.
import { AcceptedConnection } from '../shard/cross-shard/messages/accepted.ts'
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
  readonly message = new AcceptedConnection()
  #next: Connection | null = null

  constructor(options: ConnectionMovesOptions) {
    this.#options = options
  }

  /** The connection has had a response. */
  onResponse(connection: Connection): void {
    const shard = connection.home.wanted
    if (shard < 0 || this.#next !== null || !connection.isQuiet) return
    const { shardIndex, openCountOf } = this.#options
    if (connection.home.isFollowing || openCountOf(shard) <= openCountOf(shardIndex)) this.#next = connection
  }

  /** Called after a flush. Fills in `message` and returns its target shard, or -1 if no connection moves. */
  carryOut(metadataVersion: number): number {
    const { message } = this
    const connection = this.#next
    if (connection === null) return -1
    this.#next = null
    const descriptor = connection.isQuiet ? this.#options.release(connection) : -1
    if (descriptor < 0) return -1
    message.descriptor = descriptor
    // The target waits for the metadata that the client has seen before it reads the next request.
    message.metadataVersion = metadataVersion
    message.listener = connection.listener
    message.addressSlot = connection.addressSlot
    message.isKnown = true
    message.use = connection.use
    return connection.home.wanted
  }
}
