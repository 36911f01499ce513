// Frames that are longer than a block. Once its length is known, each waits for contiguous blocks and is received into
// them.
//
// Owner: the shard's loop.
//
// Invariant: frames get their blocks in arrival order, so none starves behind shorter ones.

import { LIMITS } from '../../base/config/limits.ts'
import type { Arena } from '../../base/memory/arena.ts'
import type { LimitedLog } from '../../base/observe/limited-log.ts'
import { brokerApis } from '../api/table.ts'
import type { Connection } from './connection.ts'

const STRANGERS_MAX = 4

interface Need {
  readonly connection: Connection
  readonly length: number
  deadlineMs: number
}

export interface LongFramesHost {
  readonly arena: Arena
  readonly log: LimitedLog
  /** The connection's frame is received at `offset`. */
  assign(connection: Connection, offset: number): void
  close(connection: Connection): void
}

export class LongFrames {
  readonly #host: LongFramesHost
  #needs: Need[] = []
  /** The connections that got blocks before their login. */
  #strangers: Connection[] = []

  constructor(host: LongFramesHost) {
    this.#host = host
  }

  /**
   * `key` holds the API key and version. For a connection's first request they decide whether the frame gets any
   * memory.
   */
  enqueue(connection: Connection, length: number, key: number, nowMs: number): void {
    const apiKey = key >> 16
    const apiVersion = (key << 16) >> 16
    if (connection.isTrusted || connection.login !== null || brokerApis.serves(apiKey, apiVersion)) {
      connection.awaitsMemory = true
      this.#needs.push({ connection, length, deadlineMs: nowMs + LIMITS.longRequestWaitMsMax })
      return
    }
    const { peer } = connection
    const message = `a first request of ${length} bytes of an API that is not served: the connection is closed`
    this.#host.log.write('warn', () => ({ apiKey, apiVersion, peer }), message)
    this.#host.close(connection)
  }

  /** Allocates blocks for the waiting frames. Returns false if there are not enough. */
  serve(nowMs: number): boolean {
    if (this.#needs.length === 0) return true
    let isOut = false
    this.#needs = this.#needs.filter((need) => {
      const { connection, length, deadlineMs } = need
      if (connection.isClosed || connection.isClosing) return false
      // A paused connection is not read, so the memory would sit unused for as long as its previous request waits.
      if (connection.isPaused) {
        need.deadlineMs = nowMs + LIMITS.longRequestWaitMsMax
        return true
      }
      if (!connection.isTrusted && connection.login !== null) {
        // A request that was sent right behind a login waits for its end.
        if (connection.inFlight > 0 || connection.deferred.length > 0) return true
        if (!this.#admitStranger(connection, length)) return false
      }
      const offset = isOut ? -1 : this.#host.arena.allocate(length)
      if (offset >= 0) {
        connection.awaitsMemory = false
        this.#host.assign(connection, offset)
        return false
      }
      isOut = true
      if (nowMs < deadlineMs) return true
      const message = `no memory for a request of ${length} bytes: the connection is closed`
      this.#host.log.write('warn', () => ({ peer: connection.peer }), message)
      this.#host.close(connection)
      return false
    })
    return !isOut
  }

  /** Before its login a connection gets blocks only for a token, and only a few connections do at a time. */
  #admitStranger(connection: Connection, length: number): boolean {
    this.#strangers = this.#strangers.filter(
      (each) => each !== connection && !each.isTrusted && !each.isClosed && !each.isEnding,
    )
    const isTooLong = length > connection.login!.frameBytesMax
    if (!isTooLong && this.#strangers.length < STRANGERS_MAX) {
      this.#strangers.push(connection)
      return true
    }
    const why = isTooLong ? 'is longer than sasl.server.max.receive.size' : 'finds no memory'
    this.#host.log.write(
      'warn',
      () => ({ peer: connection.peer }),
      `a request of ${length} bytes before a login ${why}: the connection is closed`,
    )
    this.#host.close(connection)
    return false
  }
}
