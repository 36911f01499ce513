// Accepts connections on the control thread, applies the connection quotas, and hands each socket to the shard with the fewest connections.
//
// Thread: control. Only the file descriptor crosses, in a ring message. The shard's reactor owns it from then on, and may pass
// it to another shard.
import { closeSync } from 'node:fs'
import type { Clock } from '../../lib/env.ts'
import type { Acceptor, Native } from '../../native/contract.ts'
import { AcceptRate } from '../../net/accept-rate.ts'
import { AddressCounts } from '../../net/address-counts.ts'
import type { ConnectionQuota } from '../../net/connection-quota.ts'
import type { LimitedLog } from '../../observe/limited-log.ts'
import type { SleepFlags } from '../../ring/sleep.ts'
import { RingWriter } from '../../ring/writer.ts'
import { AcceptedConnection } from '../../shard/cross-shard/messages/accepted.ts'

/** A pause that outlasts any start. */
const PAUSE_MS = 2 ** 31 - 1

export interface AcceptorsOptions {
  native: Native
  clock: Clock
  /** The rings from this thread to each shard. */
  rings: readonly SharedArrayBuffer[]
  sleep: SleepFlags
  wake: (shard: number) => void
  /** The total of connections that have closed on the shard or left it, less those that came from other shards. */
  endedCount: (shard: number) => number
  /** The memory in which shards count closed connections by client address. */
  addresses: SharedArrayBuffer
  quota: ConnectionQuota
  /** max.connection.creation.rate. */
  perSecond: number
  log: LimitedLog
}

export class Acceptors {
  readonly #options: AcceptorsOptions
  readonly #acceptor: Acceptor
  readonly #accepted = new AcceptedConnection()
  readonly #writers: RingWriter[]
  /** The total of connections handed to each shard. */
  readonly #givenCounts: number[]
  readonly #addresses: AddressCounts
  readonly #rate: AcceptRate
  #targetShard: number | null = null

  constructor(options: AcceptorsOptions) {
    this.#options = options
    this.#writers = options.rings.map((memory) => new RingWriter(memory))
    this.#givenCounts = options.rings.map(() => 0)
    this.#addresses = new AddressCounts(options.addresses)
    this.#rate = new AcceptRate(options.perSecond, options.clock.nowMs())
    this.#acceptor = options.native.createAcceptor((descriptor, listener, address) => {
      const throttleMs = this.#rate.take(options.clock.nowMs())
      if (throttleMs > 0) this.#acceptor.pause(throttleMs)
      this.#handOver(descriptor, listener, address)
    })
  }

  /** Returns the bound port. Throws `{ code, errno }`. */
  listen(listener: number, address: string, port: number, backlog: number): number {
    return this.#acceptor.listen(listener, address, port, backlog)
  }

  /** Leaves new connections in the backlog until `resume`, or until the next `listen`. */
  pause(): void {
    this.#acceptor.pause(PAUSE_MS)
  }

  resume(): void {
    this.#acceptor.pause(1)
  }

  /** Sends new connections to this shard from now on. With null, each goes to the shard with the fewest connections. */
  directTo(shard: number | null): void {
    this.#targetShard = shard
  }

  close(): void {
    this.#acceptor.close()
  }

  #handOver(descriptor: number, listener: number, address: string): void {
    const shard = this.#targetShard ?? this.#leastLoaded()
    const writer = this.#writers[shard]!
    const rejection = this.#rejection(address, writer)
    const slot = rejection === null ? this.#addresses.add(address) : -1
    if (slot < 0) {
      closeSync(descriptor)
      const reason = rejection ?? 'too many addresses have connections'
      this.#options.log.write('warn', () => ({ peer: address }), `${reason}: a new connection was closed`)
      return
    }
    Object.assign(this.#accepted, { descriptor, listener, addressSlot: slot }).write(writer.words, writer.claim())
    writer.publish()
    this.#givenCounts[shard]!++
    if (this.#options.sleep.announce(shard)) this.#options.wake(shard)
  }

  /** Returns the reason to reject one more connection, or null. */
  #rejection(address: string, writer: RingWriter): string | null {
    const { connectionsMax, perAddressMax, overrides } = this.#options.quota
    if (this.#openCount() >= connectionsMax) return `max.connections (${connectionsMax}) are open`
    const addressMax = overrides.get(address) ?? perAddressMax
    if (this.#addresses.openOf(address) >= addressMax) return `max.connections.per.ip (${addressMax}) are open`
    // A full ring means that the shard has thousands of sockets that it has not looked at. It would not serve one more either.
    return writer.isFull() ? 'too many new connections wait for their shard' : null
  }

  #openCount(): number {
    return this.#givenCounts.reduce((sum, given, shard) => sum + given - this.#options.endedCount(shard), 0)
  }

  #leastLoaded(): number {
    let least = 0
    let leastCount = Number.POSITIVE_INFINITY
    for (let shard = 0; shard < this.#writers.length; shard++) {
      const count = this.#givenCounts[shard]! - this.#options.endedCount(shard)
      if (count >= leastCount) continue
      least = shard
      leastCount = count
    }
    return least
  }
}
