// Accepts connections on the control thread, applies the connection quotas, and hands each socket to the shard with the
// fewest connections. A socket of a TLS listener completes its handshake first.
//
// Thread: control. Only the file descriptor crosses, in a ring message. The shard's reactor owns it from then on, and
// may pass it to another shard.
import { closeSync } from 'node:fs'
import type { Clock } from '../../../base/lib/env.ts'
import type { Acceptor, Native } from '../../../base/native/contract.ts'
import type { LimitedLog } from '../../../base/observe/limited-log.ts'
import type { SleepFlags } from '../../../base/ring/sleep.ts'
import { RingWriter } from '../../../base/ring/writer.ts'
import { AcceptRate } from '../../net/accept-rate.ts'
import { AddressCounts, AddressEnds } from '../../net/address-counts.ts'
import type { ConnectionQuota } from '../../net/connection-quota.ts'
import { type AcceptedSocket, TlsAccepts } from '../../net/tls-accepts.ts'
import { AcceptedConnection } from '../../shard/cross-shard/messages/accepted.ts'
import type { NodeSecurity } from '../security/node-security.ts'

/** A pause that outlasts any start. */
const PAUSE_MS = 2 ** 31 - 1
/**
 * A connection over its address's rate is held for this long at most, and then closed if it is still over (KIP-612).
 */
const HELD_MS_MAX = 1000

export interface AcceptorsOptions {
  native: Native
  clock: Clock
  security: NodeSecurity
  /** By listener number. */
  listenerNames: readonly string[]
  /** The rings from this thread to each shard. */
  rings: readonly Int32Array[]
  /** It takes the place of the rings where the engine is their writer. */
  give: ((shard: number, descriptor: number, listener: number, addressSlot: number) => void) | null
  /** Each new connection goes to the one of these shards that has the fewest. */
  targetShards: () => readonly number[]
  sleep: SleepFlags
  wake: (shard: number) => void
  /** The total of connections that have closed on the shard or left it, less those that came from other shards. */
  endedCount: (shard: number) => number
  /** The memory in which shards count closed connections by client address. */
  addresses: SharedArrayBuffer
  /** They hold until `setLimits`. */
  limits: AcceptLimits
  log: LimitedLog
}

export interface AcceptLimits {
  readonly quota: ConnectionQuota
  /** max.connection.creation.rate. */
  readonly perSecond: number
}

export class Acceptors {
  readonly #options: AcceptorsOptions
  readonly #acceptor: Acceptor
  readonly #accepted = new AcceptedConnection()
  readonly #writers: RingWriter[]
  /** The total of connections handed to each shard. */
  readonly #givenCounts: number[]
  readonly #addresses: AddressCounts
  readonly #ends: AddressEnds
  #quota: ConnectionQuota
  #rate: AcceptRate
  readonly #tls: TlsAccepts
  /** The sockets that wait because of their address's rate. */
  readonly #held = new Set<number>()

  constructor(options: AcceptorsOptions) {
    this.#options = options
    this.#writers = options.rings.map((ring) => new RingWriter(ring))
    this.#givenCounts = options.rings.map(() => 0)
    this.#addresses = new AddressCounts(options.addresses)
    this.#ends = new AddressEnds(options.addresses)
    const { certificates, options: node } = options.security
    this.#tls = new TlsAccepts({
      ...options,
      settings: node.settings,
      shardsMax: options.rings.length,
      counters: node.counters,
      onSecured: (descriptor, socket) => this.#handOver(descriptor, socket),
      onClosed: ({ addressSlot }) => this.#ends.add(addressSlot),
    })
    this.#tls.configure(certificates.current.listeners)
    certificates.onRenewed(({ listeners }) => this.#tls.configure(listeners))
    this.#quota = options.limits.quota
    this.#rate = new AcceptRate(options.limits.perSecond, options.clock.nowMs())
    this.#acceptor = options.native.createAcceptor((descriptor, listener, address) => {
      const throttleMs = this.#rate.take(options.clock.nowMs())
      if (throttleMs > 0) this.#acceptor.pause(throttleMs)
      this.#admit(descriptor, listener, address)
    })
  }

  setLimits({ quota, perSecond }: AcceptLimits): void {
    this.#quota = quota
    this.#rate = new AcceptRate(perSecond, this.#options.clock.nowMs())
  }

  /** Resolves to the bound port. Rejects with `{ code, errno }`. */
  async listen(listener: number, address: string, port: number, backlog: number): Promise<number> {
    return this.#acceptor.listen(listener, address, port, backlog)
  }

  /** Leaves new connections in the backlog until `resume`, or until the next `listen`. */
  pause(): void {
    this.#acceptor.pause(PAUSE_MS)
  }

  resume(): void {
    this.#acceptor.pause(1)
  }

  /** Takes a connection of the engine itself, to which no quota applies. */
  adopt(descriptor: number, listener: number): void {
    this.#handOver(descriptor, { listener, address: '', addressSlot: -1 })
  }

  /** Whether a socket is in a ring, where no thread's end would close it. */
  get isHandingOver(): boolean {
    return this.#writers.some((writer) => !writer.isEmpty())
  }

  close(): void {
    this.#acceptor.close()
    this.#tls.close()
    for (const descriptor of this.#held) closeSync(descriptor)
    this.#held.clear()
  }

  #admit(descriptor: number, listener: number, address: string): void {
    const rejection = this.#rejection(listener, address)
    const addressSlot = rejection === null ? this.#addresses.add(address) : -1
    const socket = { listener, address, addressSlot }
    if (addressSlot >= 0) this.#pace(descriptor, socket, false)
    else this.#reject(descriptor, socket, rejection ?? 'too many addresses have connections')
  }

  #pace(descriptor: number, socket: AcceptedSocket, wasHeld: boolean): void {
    const { security, clock } = this.#options
    const { quotas } = security.thread
    const pauseMs = quotas.chargeAddress(socket.address, 1)
    // Only a connection that proceeds counts.
    if (pauseMs > 0) quotas.chargeAddress(socket.address, -1)
    if (pauseMs === 0) this.#proceed(descriptor, socket)
    else if (wasHeld) this.#reject(descriptor, socket, 'the address exceeds its connection_creation_rate')
    else {
      this.#held.add(descriptor)
      clock
        .sleep(Math.min(pauseMs, HELD_MS_MAX))
        .then(() => this.#held.delete(descriptor) && this.#pace(descriptor, socket, true))
    }
  }

  #proceed(descriptor: number, socket: AcceptedSocket): void {
    if (this.#tls.take(descriptor, socket) || this.#handOver(descriptor, socket)) return
    this.#reject(descriptor, socket, 'too many new connections wait for their shard')
  }

  #reject(descriptor: number, { address, addressSlot }: AcceptedSocket, reason: string): void {
    closeSync(descriptor)
    this.#ends.add(addressSlot)
    this.#options.log.write('warn', () => ({ peer: address }), `${reason}: a new connection was closed`)
  }

  /**
   * Returns false if the ring is full: the shard has thousands of sockets that it has not looked at, and would not
   * serve one more.
   */
  #handOver(descriptor: number, { listener, addressSlot }: AcceptedSocket): boolean {
    const shard = this.#leastLoaded()
    if (this.#options.give !== null) {
      this.#options.give(shard, descriptor, listener, addressSlot)
      this.#givenCounts[shard]!++
      return true
    }
    const writer = this.#writers[shard]!
    if (writer.isFull()) return false
    Object.assign(this.#accepted, { descriptor, listener, addressSlot }).write(writer.words, writer.claim())
    writer.publish()
    this.#givenCounts[shard]!++
    if (this.#options.sleep.announce(shard)) this.#options.wake(shard)
    return true
  }

  /** Returns the reason to reject one more connection, or null. */
  #rejection(listener: number, address: string): string | null {
    const { listenerNames, security } = this.#options
    const quota = this.#quota
    const isOfBrokers = listenerNames[listener] === security.options.settings['inter.broker.listener.name']
    const connectionsMax = isOfBrokers ? quota.brokerConnectionsMax : quota.connectionsMax
    if (this.#openCount() >= connectionsMax) return `max.connections (${connectionsMax}) are open`
    const addressMax = quota.overrides.get(address) ?? quota.perAddressMax
    return this.#addresses.openOf(address) >= addressMax ? `max.connections.per.ip (${addressMax}) are open` : null
  }

  #openCount(): number {
    const waiting = this.#tls.inFlightCount + this.#held.size
    return this.#givenCounts.reduce((sum, given, shard) => sum + given - this.#options.endedCount(shard), waiting)
  }

  #leastLoaded(): number {
    let least = 0
    let leastCount = Number.POSITIVE_INFINITY
    for (const shard of this.#options.targetShards()) {
      const count = this.#givenCounts[shard]! - this.#options.endedCount(shard)
      if (count >= leastCount) continue
      least = shard
      leastCount = count
    }
    return least
  }
}
