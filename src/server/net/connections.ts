// A shard's client connections, by their numbers in its reactor. They are accepted, handed over, closed and forgotten
// here.
//
// Owner: the shard's loop. A number belongs to one connection until the reactor is told to forget it.

import type { Clock } from '../../base/lib/env.ts'
import { ENGINE_LISTENER, ENGINE_PRINCIPAL } from '../../base/model/caller.ts'
import type { ConnectionUse } from '../../base/model/connection-use.ts'
import { ADD_TLS, ADD_TRUSTED, ADD_UNHURRIED, type Native, type Reactor } from '../../base/native/contract.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import type { LimitedLog } from '../../base/observe/limited-log.ts'
import { incrementalAlterConfigsApi } from '../../base/wire/generated/44-incremental-alter-configs.ts'
import type { KnownIdentity, Sessions } from '../../cluster/security/sessions.ts'
import { busiestOf, type ConnectionList } from '../api/connection-list.ts'
import type { MovedSession } from '../api/share/sessions.ts'
import { Connection, type ConnectionLoop } from './connection.ts'
import { ConnectionHome } from './connection-home.ts'
import type { Output } from './output.ts'

const NAME_LENGTH_MAX = 256
/** The low bits of a connection's id are its shard's index, and the whole id is a small integer to V8. */
const SHARD_BITS = 10
const ID_MASK = 2 ** 30 - 1

/** What a shard knows of a socket that it passes on, or a handshake of one that it has secured. */
interface SocketNote extends KnownIdentity {
  readonly clientSoftware?: string
  readonly shareSessions?: readonly MovedSession[]
}

export interface ConnectionsOptions {
  shardIndex: number
  clock: Clock
  loop: ConnectionLoop
  /** By listener number. */
  listenerNames: readonly string[]
  native: Native
  /** It is null if all listeners are plaintext. */
  sessions: Sessions | null
  reactor: Reactor
  output: Output
  counters: Counters
  log: LimitedLog
  /** See `ConnectionLimits`. */
  hurriesAll: boolean
  /** There are other shards that connections may move to. */
  mayMove: boolean
  /** The connection has brought a share session from another shard. */
  onShareSession: (session: MovedSession, connection: Connection) => void
  /** A connection has ended, and no longer counts towards its address's limit. */
  onEnded: (addressSlot: number) => void
}

export class Connections {
  readonly #options: ConnectionsOptions
  readonly #byNumber: (Connection | undefined)[] = []
  #acceptedCount = 0

  constructor(options: ConnectionsOptions) {
    this.#options = options
  }

  at(number: number): Connection {
    return this.#byNumber[number]!
  }

  /**
   * Takes over an accepted socket. `isKnown` means that it moves here from another shard, which has served it before.
   */
  accept(descriptor: number, listener: number, addressSlot: number, isKnown = false, use?: ConnectionUse): void {
    const { shardIndex, loop, listenerNames, native, sessions, reactor, counters, log, mayMove } = this.#options
    const listenerName = listenerNames[listener]!
    const hasTls = sessions?.hasTls(listenerName) === true
    const isSecured = sessions?.isSecured(listenerName) === true
    const isHurried = this.#options.hurriesAll || sessions?.hasSasl(listenerName) === true
    // The other shard has counted it as ended, which it has not.
    if (isKnown) counters.add(COUNTER.connectionsEnded, -1)
    try {
      // A handshake leaves a note, and so does a shard that passes a connection on. No other note is this socket's.
      const note: SocketNote = hasTls || isKnown ? JSON.parse(native.takeNote(descriptor)) : {}
      const flags = (isKnown ? ADD_TRUSTED : 0) | (hasTls ? ADD_TLS : 0) | (isHurried ? 0 : ADD_UNHURRIED)
      const number = reactor.add(descriptor, flags)
      const home = new ConnectionHome(shardIndex, isKnown || !mayMove)
      const id = ((++this.#acceptedCount << SHARD_BITS) | shardIndex) & ID_MASK
      const connection = new Connection(loop, number, id, listener, listenerName, addressSlot, home)
      if (isSecured) connection.session = sessions.open(listenerName, connection.address, note)
      if (listenerName === ENGINE_LISTENER.name) connection.session.principal = ENGINE_PRINCIPAL
      this.#byNumber[number] = connection
      connection.countedFromMs = this.#options.clock.nowMs()
      connection.isTrusted = isKnown
      if (use !== undefined) connection.use = use
      connection.clientSoftware = note.clientSoftware ?? ''
      connection.isIntroduced = isKnown
      counters.add(COUNTER.openConnections, 1)
      for (const session of note.shareSessions ?? []) this.#options.onShareSession(session, connection)
    } catch (error) {
      log.write('warn', () => ({ err: error }), 'a connection could not be accepted')
      this.#countEnd(addressSlot)
    }
  }

  /** Partitions have moved, so each connection may follow its next requests to another shard. */
  follow(): void {
    for (const connection of this.#byNumber) connection?.home.follow()
  }

  /**
   * Deals the connections to these shards, the busiest first, and returns those that are to leave this one. A
   * connection that has yet to send a valid request stays, because a move lifts the limits on its first one.
   */
  share(shards: readonly number[]): Connection[] {
    const busiestFirst = this.open()
      .filter(({ isTrusted }) => isTrusted)
      .sort((a, b) => b.requests - a.requests)
    return busiestFirst.filter((connection, rank) => {
      const shard = shards[rank % shards.length]!
      if (shard !== this.#options.shardIndex) connection.home.leaveFor(shard)
      return shard !== this.#options.shardIndex
    })
  }

  /**
   * Takes the connection out of the reactor and returns its file descriptor, or -1 if the reactor has I/O in flight for
   * it.
   */
  release(connection: Connection): number {
    const { native, sessions, reactor, counters } = this.#options
    const descriptor = reactor.release(connection.number)
    if (descriptor < 0) return -1
    const identity = sessions?.isSecured(connection.listenerName) ? identityOf(connection) : {}
    const shareSessions = connection.shareSessions?.takeAlong() ?? []
    const note: SocketNote = { ...identity, clientSoftware: connection.clientSoftware, shareSessions }
    native.attachNote(descriptor, JSON.stringify(note))
    connection.isClosed = true
    connection.closeFollowerSession()
    this.#byNumber[connection.number] = undefined
    counters.add(COUNTER.openConnections, -1)
    counters.add(COUNTER.connectionsEnded, 1)
    counters.add(COUNTER.connectionsMoved, 1)
    return descriptor
  }

  /** Lifts the limits on the size and the time of a connection's first requests. */
  trust(connection: Connection): void {
    connection.isTrusted = true
    this.#options.output.trust(connection.number)
  }

  /** A response has been queued, which may have been a step of the connection's login. */
  followLogin(connection: Connection): void {
    const login = connection.login!
    if (connection.isClosed) return
    if (login.hasFailed) this.close(connection)
    else if (login.expectsRawToken) this.#options.output.expectToken(connection.number)
    else if (login.isComplete && !connection.isTrusted) this.trust(connection)
  }

  close(connection: Connection): void {
    if (connection.isClosing || connection.isClosed) return
    connection.isClosing = true
    this.#options.output.close(connection.number)
  }

  /** Administrators can log themselves out, so a request that may be that logout still gets its response. */
  closeEnded(): void {
    const { sessions } = this.#options
    for (const connection of this.open()) {
      const hasEnded = sessions?.isSecured(connection.listenerName) && sessions.checkEnded(connection.session)
      if (hasEnded && connection.exclusive?.apiKey !== incrementalAlterConfigsApi.key) this.close(connection)
    }
  }

  /**
   * Memory is short. A paused connection may hold some for a partly received frame, unless it is still waiting for that
   * memory. The call that blocks it must stop waiting. If it cannot, and the first deferred frame arrived before the
   * given time, the connection is closed.
   */
  hurry(arrivedBeforeMicros: number): void {
    for (const connection of this.#byNumber) {
      if (connection === undefined || connection.deferred.length === 0 || connection.awaitsMemory) continue
      if (connection.hurry()) continue
      if (connection.deferred[2]! > arrivedBeforeMicros || connection.isClosing || connection.isClosed) continue
      const message =
        'memory is short, and requests are queued behind one that waits for a rebalance: the connection is closed'
      this.#options.log.write('info', () => ({ peer: connection.peer }), message)
      this.close(connection)
    }
  }

  /** Forgets a closed connection once it has no requests left. After a half-close its last responses are sent first. */
  forgetIfIdle(connection: Connection): void {
    if (connection.inFlight > 0 || connection.deferred.length > 0 || connection.awaitsAllSent) return
    if (this.#byNumber[connection.number] !== connection) return
    if (connection.isClosed) this.forget(connection)
    else if (connection.isEnding) {
      connection.awaitsAllSent = true
      this.#options.output.reportAllSent(connection.number)
    }
  }

  /** Closes the socket, and drops the output that it has not taken. */
  forget(connection: Connection): void {
    const { number, addressSlot } = connection
    this.#byNumber[number] = undefined
    this.#options.counters.add(COUNTER.openConnections, -1)
    this.#countEnd(addressSlot)
    this.#options.output.forget(number)
    connection.closeFollowerSession()
    connection.shareSessions?.close()
  }

  /** Counts the connections of each listener, and their requests in flight. */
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

  open(): Connection[] {
    return this.#byNumber.flatMap((each) => (each === undefined || each.isClosed ? [] : each))
  }

  list(): ConnectionList {
    const open = this.open()
    const nowMs = this.#options.clock.nowMs()
    const connections = busiestOf(open).map((each) => {
      const { peer, listenerName: listener, session, requests, receivedBytes, sentBytes } = each
      const principal = session.principal.slice(0, NAME_LENGTH_MAX)
      const software = each.clientSoftware.slice(0, NAME_LENGTH_MAX) || null
      return {
        peer,
        listener,
        principal,
        clientId: session.lastClientId,
        software,
        requests,
        receivedBytes,
        sentBytes,
        countedMs: Math.round(nowMs - each.countedFromMs),
      }
    })
    return { connectionCount: open.length, connections }
  }

  #countEnd(addressSlot: number): void {
    this.#options.counters.add(COUNTER.connectionsEnded, 1)
    this.#options.onEnded(addressSlot)
  }
}

function identityOf({ session: { principal, login, proof } }: Connection): KnownIdentity {
  const { cas, logouts } = proof!
  return { cas, logouts, ...(login === null ? { principal } : { login: login.result! }) }
}
