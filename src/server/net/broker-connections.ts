// The connections that a shard opens to other brokers. Their responses are received into a reserved part of the shard's
// arena, so that clients who fill the rest do not stall replication.
//
// Owner: the shard's loop. A socket's number belongs to its connection until the reactor is told to forget it.

import type { LoginSettings } from '../../base/config/security/security-settings.ts'
import type { Clock } from '../../base/lib/env.ts'
import type { Arena } from '../../base/memory/arena.ts'
import {
  ADD_OUTBOUND,
  ADD_TLS,
  ADD_TRUSTED,
  EVENT_CLOSED,
  EVENT_FRAME,
  EVENT_NEED,
  type Reactor,
  type ResolveName,
} from '../../base/native/contract.ts'
import type { LimitedLog } from '../../base/observe/limited-log.ts'
import type { BrokerLink, BrokerLinks, LinkUser } from '../shard/inter-broker/broker-links.ts'
import { BrokerConnection, type ConnectionHost } from './broker-connection.ts'
import { brokerClosedReason } from './closed-reason.ts'
import type { OutboundTls } from './outbound-tls.ts'
import type { Output } from './output.ts'
import { ReceiveWindow } from './receive-window.ts'

/** The security of the inter-broker listener. Both are null for PLAINTEXT. */
export interface LinkSecurity {
  readonly tls: OutboundTls | null
  readonly login: LoginSettings | null
}

export interface BrokerConnectionsOptions {
  security: LinkSecurity
  clientId: string
  requestTimeoutMs: number
  arena: Arena
  output: Output
  resolveName: ResolveName
  clock: Clock
  log: LimitedLog
  /** Schedules a tick. */
  wake: () => void
}

export class BrokerConnections implements BrokerLinks, ConnectionHost {
  readonly arena: Arena
  readonly output: Output
  readonly clientId: string
  readonly requestTimeoutMs: number
  readonly resolveName: ResolveName
  readonly security: LinkSecurity
  readonly wake: () => void
  readonly window: ReceiveWindow
  readonly #clock: Clock
  readonly #log: LimitedLog
  #reactor: Reactor | null = null
  readonly #all = new Set<BrokerConnection>()
  /** Null for a socket that is closing, whose remaining events are ignored. */
  readonly #bySocket: (BrokerConnection | null | undefined)[] = []

  constructor(options: BrokerConnectionsOptions) {
    this.arena = options.arena
    this.output = options.output
    this.clientId = options.clientId
    this.requestTimeoutMs = options.requestTimeoutMs
    this.resolveName = options.resolveName
    this.security = options.security
    this.wake = options.wake
    this.#clock = options.clock
    this.#log = options.log
    this.window = new ReceiveWindow(options.arena, true)
  }

  /** The reactor is created with `window`, so it is attached afterwards. */
  attach(reactor: Reactor): void {
    this.#reactor = reactor
  }

  open(host: string, port: number, user: LinkUser): BrokerLink {
    const connection = new BrokerConnection(this, host, port, user)
    this.#all.add(connection)
    this.wake()
    return connection
  }

  nowMs(): number {
    return this.#clock.nowMs()
  }

  connect(address: string, port: number, connection: BrokerConnection): number {
    const socket = this.#reactor!.connect(address, port)
    this.#bySocket[socket] = connection
    return socket
  }

  adopt(descriptor: number, connection: BrokerConnection): number {
    const socket = this.#reactor!.add(descriptor, ADD_TRUSTED | ADD_TLS | ADD_OUTBOUND)
    this.#bySocket[socket] = connection
    return socket
  }

  /** The shard is ending. */
  close(): void {
    this.security.tls?.close()
  }

  drop(socket: number): void {
    this.#bySocket[socket] = null
    this.output.close(socket)
    this.wake()
  }

  forget(connection: BrokerConnection): void {
    this.#all.delete(connection)
  }

  onFailed(where: string, why: string, isRejected: boolean): void {
    const message = 'a connection to another broker has failed, and will be retried'
    this.#log.writeSeldom(
      `connection to ${where} ${isRejected}`,
      isRejected ? 'warn' : 'info',
      () => ({ broker: where, why }),
      message,
    )
  }

  /** Handles an event of a socket that was opened here. Returns false for any other socket. */
  onEvent(kind: number, socket: number, first: number, second: number): boolean {
    const connection = this.#bySocket[socket]
    if (connection === undefined) return false
    switch (kind) {
      case EVENT_FRAME:
        connection?.onFrame(first, second)
        this.arena.release(this.arena.blockOf(first))
        break
      case EVENT_NEED:
        connection?.onLong(first)
        break
      case EVENT_CLOSED:
        this.#bySocket[socket] = undefined
        this.output.forget(socket)
        connection?.onClosed(brokerClosedReason(first, second))
        break
    }
    return true
  }

  /** Called once a tick. Returns false while memory is short. */
  run(nowMs: number): boolean {
    if (this.#all.size === 0) return true
    let hasMemory = this.window.refill()
    for (const connection of this.#all) if (!connection.run(nowMs)) hasMemory = false
    return hasMemory
  }

  /** The time by which `run` must be called, or Infinity. */
  nextDeadlineMs(): number {
    let nextMs = Number.POSITIVE_INFINITY
    if (this.#all.size === 0) return nextMs
    for (const { deadlineMs } of this.#all) nextMs = Math.min(nextMs, deadlineMs)
    return nextMs
  }
}
