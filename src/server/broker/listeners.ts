// Binds the configured client listeners. The control thread accepts connections and hands the sockets to shards. Only
// with the stand-in, whose sockets live in one thread, does the shard listen itself.
//
// Thread: control.
import { lookup } from 'node:dns/promises'
import type { Duplex } from 'node:stream'
import { isWildcard, type Listener } from '../../base/config/listeners.ts'
import type { Settings } from '../../base/config/settings.ts'
import type { Clock } from '../../base/lib/env.ts'
import { canonicalHostName } from '../../base/lib/host-name.ts'
import { descriptorLimit } from '../../base/lib/process-limits.ts'
import type { Native } from '../../base/native/contract.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import type { LimitedLog } from '../../base/observe/limited-log.ts'
import type { Log } from '../../base/observe/log.ts'
import { SleepFlags } from '../../base/ring/sleep.ts'
import type { MetadataImage } from '../../cluster/metadata/image.ts'
import { connectionQuota } from '../net/connection-quota.ts'
import { ringsOf, type SharedMemory } from '../shard/shared-memory.ts'
import { followConnectionLimits } from './connection-limits.ts'
import type { NodeSecurity } from './security/node-security.ts'
import { type AcceptLimits, Acceptors, type AcceptorsOptions } from './threads/acceptors.ts'
import type { ShardHandle } from './threads/shard-handle.ts'

const BACKLOG = 1024
const EVERY_ADDRESS = '::'

export interface ListenersOptions extends Pick<AcceptorsOptions, 'give'> {
  configured: readonly Listener[]
  settings: Settings
  security: NodeSecurity
  native: Native
  shared: SharedMemory
  /** The counters of each shard. */
  counters: readonly Counters[]
  clock: Clock
  log: Log
  /** The rate-limited log for events that clients cause. */
  clientLog: LimitedLog
}

export interface BoundListener {
  readonly name: string
  readonly host: string
  readonly port: number
}

/** The advertised address of each bound listener (advertised.listeners). */
export function advertisedOf(settings: Settings, bound: readonly BoundListener[]): BoundListener[] {
  return bound.map(({ name, host, port }) => {
    const advertised = settings['advertised.listeners'].find((listener) => listener.name === name)
    // A controller listener is advertised at its bound address, unless advertised.listeners names it.
    if (advertised === undefined) return { name, host: isWildcard(host) ? canonicalHostName() : host, port }
    return { name, host: advertised.host, port: advertised.port || port }
  })
}

export class Listeners {
  readonly bound: BoundListener[] = []
  readonly #options: ListenersOptions
  #acceptors: Acceptors | null = null
  #targetShards: readonly number[] = [0]

  constructor(options: ListenersOptions) {
    this.#options = options
  }

  /**
   * Binds the addresses. Connections wait in the backlog until `open`. The stand-in only notes them, since its shard
   * binds them then.
   */
  async bind(addressOf: (host: string) => Promise<string>): Promise<void> {
    const { configured, native } = this.#options
    if (native.kind !== 'addon') {
      if (configured.some(({ port }) => port === 0))
        throw new Error('without the native add-on, a node of a cluster needs fixed ports')
      this.bound.push(...configured.map(({ name, host, port }) => ({ name, host, port })))
      return
    }
    const acceptors = await this.#accept()
    this.#acceptors = acceptors
    for (const [number, { name, host, port }] of configured.entries()) {
      const address = await resolveAddress(await addressOf(host))
      this.bound.push({ name, host, port: await listen(acceptors, number, { host, port }, address) })
      acceptors.pause()
    }
  }

  /**
   * Starts accepting connections, and calls `serve` once all ports are known. `shard` is the first shard. Rejects if an
   * address cannot be bound.
   */
  async open(shard: ShardHandle, image: MetadataImage, serve: () => Promise<void>): Promise<void> {
    const { configured, native } = this.#options
    const isBound = this.#acceptors !== null
    if (native.kind === 'addon') this.#acceptors ??= await this.#accept()
    if (this.#acceptors !== null) await this.#followLimits(this.#acceptors, image)
    if (isBound) {
      this.#acceptors!.resume()
      return serve()
    }
    for (const [number, { name, host, port }] of configured.entries()) {
      const address = await resolveAddress(host)
      const bound = await listen(this.#acceptors ?? shard.call, number, { host, port }, address)
      this.bound[number] = { name, host, port: bound }
      this.#acceptors?.pause()
    }
    // A single node is fenced while it registers, and would refuse its first clients a new topic.
    await serve()
    this.#acceptors?.resume()
  }

  /** Opens a connection of the engine, whose listener's number follows the configured ones. */
  connectEngine(): Duplex {
    const { configured, native, give } = this.#options
    const { client, descriptor } = native.socketPair()
    if (this.#acceptors === null) give!(0, descriptor, configured.length, -1)
    else this.#acceptors.adopt(descriptor, configured.length)
    return client
  }

  /** Sends new connections to these shards from now on. */
  directTo(shards: readonly number[]): void {
    this.#targetShards = shards
  }

  get isHandingOver(): boolean {
    return this.#acceptors?.isHandingOver === true
  }

  /** Stops accepting connections. */
  close(): void {
    this.#acceptors?.close()
  }

  async #accept(): Promise<Acceptors> {
    const { configured, settings, security, native, shared, counters, clock, clientLog } = this.#options
    const doorbells = new Int32Array(shared.doorbells)
    return new Acceptors({
      native,
      security,
      give: this.#options.give,
      targetShards: () => this.#targetShards,
      listenerNames: configured.map(({ name }) => name),
      rings: ringsOf(shared, shared.shards).writers.filter((ring) => ring !== null),
      sleep: new SleepFlags(shared.sleep),
      wake: (shard) => native.ringDoorbell(Atomics.load(doorbells, shard) - 1),
      endedCount: (shard) => counters[shard]!.get(COUNTER.connectionsEnded),
      addresses: shared.addresses,
      limits: await this.#limitsOf(settings, resolveAddress),
      clock,
      log: clientLog,
    })
  }

  #followLimits(acceptors: Acceptors, image: MetadataImage): Promise<void> {
    const { settings, log } = this.#options
    return followConnectionLimits({
      image,
      settings,
      log,
      lookUp: resolveAddress,
      limitsOf: (effective, lookUp) => this.#limitsOf(effective, lookUp),
      apply: (limits) => acceptors.setLimits(limits),
    })
  }

  async #limitsOf(settings: Settings, lookUp: (host: string) => Promise<string>): Promise<AcceptLimits> {
    const { shared, log } = this.#options
    const descriptors = descriptorLimit()
    const quota = await connectionQuota(settings, shared.shards, descriptors, lookUp)
    const { connectionsMax } = quota
    if (connectionsMax < settings['max.connections']) {
      log.info(
        { descriptors, connectionsMax },
        'the limit of file descriptors allows fewer connections than max.connections',
      )
    }
    return { quota, perSecond: settings['max.connection.creation.rate'] }
  }
}

async function listen(
  acceptor: Pick<Acceptors, 'listen'>,
  number: number,
  configured: { host: string; port: number },
  address: string,
): Promise<number> {
  try {
    return await acceptor.listen(number, address, configured.port, BACKLOG)
  } catch (error) {
    throw cannotListen(configured, error)
  }
}

/** Turns an error with a `code` into a message for the operator. */
export function cannotListen({ host, port }: { host: string; port: number }, error: unknown): Error {
  // An error from a shard's thread has lost its `code`, but its message ends with it.
  const code = (error as { code?: string }).code ?? String(error).replace(/^Error: listen: /, '')
  const reason = code === 'EADDRINUSE' ? 'the address is in use' : code
  return new Error(`cannot listen on ${host || '*'}:${port}: ${reason}`)
}

async function resolveAddress(host: string): Promise<string> {
  if (isWildcard(host)) return host === '' ? EVERY_ADDRESS : host
  const { address } = await lookup(host)
  return address
}
