// Takes connections to the shards that their requests are for (connection-home.ts): the descriptor goes, in a ring message, as
// from the acceptor.
//
// Owner: the shard's loop. A connection moves between two requests: nothing of it is under way, here or in the reactor. One
// goes a tick at most, and none to a shard that has more of them, so that a partition to which everybody writes does not
// gather all connections. One that goes after its partition, which has moved, goes to any.
import { AcceptedConnection } from '../shard/cross-shard/messages/accepted.ts'
import type { Connection } from './connection.ts'

export interface MovesOptions {
  shardIndex: number
  /** How many connections a shard has. */
  openCountOf: (shard: number) => number
  /** The connection's descriptor, which is no more the reactor's; -1 if something of it is under way there. */
  release: (connection: Connection) => number
}

export class Moves {
  readonly #options: MovesOptions
  readonly message = new AcceptedConnection()
  #next: Connection | null = null

  constructor(options: MovesOptions) {
    this.#options = options
  }

  /** A request of the connection was answered. */
  onAnswered(connection: Connection): void {
    const shard = connection.home.wanted
    if (shard < 0 || this.#next !== null || !connection.isQuiet) return
    const { shardIndex, openCountOf } = this.#options
    if (connection.home.isFollowing || openCountOf(shard) <= openCountOf(shardIndex)) this.#next = connection
  }

  /** After a flush: fills in `message`, and returns the shard that it is for; -1 if no connection goes. */
  carryOut(metadataVersion: number): number {
    const { message } = this
    const connection = this.#next
    if (connection === null) return -1
    this.#next = null
    const descriptor = connection.isQuiet ? this.#options.release(connection) : -1
    if (descriptor < 0) return -1
    message.descriptor = descriptor
    // What the client has been told of topics is known there before its next request is read.
    message.metadataVersion = metadataVersion
    message.listener = connection.listener
    message.addressSlot = connection.addressSlot
    message.isKnown = true
    return connection.home.wanted
  }
}
