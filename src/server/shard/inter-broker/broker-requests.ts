// Sends the shard's internal requests to a broker: to this one in process, to any other over a connection.
//
// Owner: the shard. A connection stays open while it has requests, and `idleMsMax` longer. A request that times out
// gets no response and closes the connection. So does a request to a broker that has been fenced or has restarted
// since.
import type { Clock } from '../../../base/lib/env.ts'
import type { Codec } from '../../../base/wire/codec.ts'
import { Reader } from '../../../base/wire/reader.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { ApiVersionRange, BrokerLink, BrokerLinks, LinkUser } from './broker-links.ts'
import type { LocalBroker } from './local-broker.ts'

const TIMEOUT_MS = 10_000

/**
 * A request is sent in the highest of these versions that the broker supports. A response must not refer to the
 * reader's bytes.
 */
export type RequestCodec<Request, Response> = ApiVersionRange &
  Pick<Codec<Request, Response>, 'writeRequest' | 'readResponse'>

export function inVersion<Request, Response>(
  codec: RequestCodec<Request, Response>,
  version: number,
): RequestCodec<Request, Response> {
  return { ...codec, minVersion: version, maxVersion: version }
}

/** The part of `BrokerRequests` that requesters use. */
export type Brokers = Pick<BrokerRequests, 'send' | 'isLocal'>
/** It adds the hooks through which the shard drives the connections. */
export type BrokersPart = Brokers & Pick<BrokerRequests, 'run' | 'nextDeadlineMs' | 'beginClose'>

export interface BrokerRequestsOptions {
  nodeId: number
  image: ImageView
  /** `inter.broker.listener.name` */
  listenerName: string
  local: () => Pick<LocalBroker, 'handle'>
  /** Undefined on a single node. */
  links: BrokerLinks | undefined
  clock: Pick<Clock, 'sleep'>
  /** Returns the time of the current tick. */
  nowMs: () => number
  /** How long another broker may take to respond. The default is 10 s. */
  timeoutMs?: number
  /** How long an idle connection stays open. By default it is closed at once. */
  idleMsMax?: number
  /** Called when a connection to the broker has closed, or could not be opened. */
  onFailed?: (brokerId: number, why: string) => void
  /** Schedules a tick. */
  wake: () => void
}

interface PendingRequest {
  readonly codec: RequestCodec<unknown, unknown>
  readonly request: unknown
  readonly deadlineMs: number
  /** The version in which the request was sent. */
  version: number
  resolve(response: unknown): void
}

export class BrokerRequests {
  readonly #options: BrokerRequestsOptions
  readonly #brokers = new Map<number, RemoteBroker>()
  #isClosed = false

  constructor(options: BrokerRequestsOptions) {
    this.#options = options
  }

  /**
   * Resolves to null if there is no response. A request to this broker never times out. After `waitMsMax` the caller
   * stops waiting for another broker, while the request stays in flight.
   */
  send<Request, Response>(
    brokerId: number,
    codec: RequestCodec<Request, Response>,
    request: Request,
    waitMsMax?: number,
  ): Promise<Response | null> {
    const { local, clock, nowMs, wake, timeoutMs = TIMEOUT_MS } = this.#options
    if (this.isLocal(brokerId)) return local().handle(codec, request)
    const broker = this.#brokerOf(brokerId)
    if (broker === null) return Promise.resolve(null)
    return new Promise((resolve) => {
      broker.pending.push({ codec, request, deadlineMs: nowMs() + timeoutMs, version: -1, resolve })
      if (waitMsMax !== undefined) clock.sleep(waitMsMax).then(() => resolve(null))
      wake()
    })
  }

  /**
   * Requests to this broker are handled side by side and cost no round trip, so batching them would only make one wait
   * for another.
   */
  isLocal(brokerId: number): boolean {
    return brokerId === this.#options.nodeId
  }

  /** Runs once a tick. */
  run(nowMs: number): void {
    if (this.#brokers.size === 0) return
    const { image } = this.#options
    for (const [id, broker] of this.#brokers) {
      const isSameIncarnation = image.brokers.isAlive(id) && image.brokers.get(id)!.epoch === broker.epoch
      if (isSameIncarnation && broker.run(nowMs)) continue
      this.#brokers.delete(id)
      broker.close()
    }
  }

  /** Returns when `run` is due at the latest, or Infinity. */
  nextDeadlineMs(): number {
    let nextMs = Number.POSITIVE_INFINITY
    if (this.#brokers.size === 0) return nextMs
    for (const { deadlineMs } of this.#brokers.values()) nextMs = Math.min(nextMs, deadlineMs)
    return nextMs
  }

  beginClose(): void {
    this.#isClosed = true
    for (const broker of this.#brokers.values()) broker.close()
    this.#brokers.clear()
  }

  /** Returns null if the broker cannot be reached. */
  #brokerOf(id: number): RemoteBroker | null {
    const known = this.#brokers.get(id)
    if (known !== undefined) return known
    const { image, listenerName, links, idleMsMax = 0, onFailed, wake } = this.#options
    const endPoint = image.brokers.endPoint(id, listenerName)
    if (endPoint === undefined || links === undefined || this.#isClosed) return null
    const broker = new RemoteBroker(image.brokers.get(id)!.epoch, idleMsMax, wake, (why) => onFailed?.(id, why))
    broker.connect(links, endPoint.host, endPoint.port)
    this.#brokers.set(id, broker)
    return broker
  }
}

class RemoteBroker implements LinkUser {
  readonly reader = new Reader()
  /** The broker epoch, which changes with each registration. */
  readonly epoch: number
  /** The requests without a response, in order. The first `#sentCount` are in flight. */
  readonly pending: PendingRequest[] = []
  #sentCount = 0
  #link: BrokerLink | null = null
  /** The last time at which a request was pending. */
  #busyMs = 0
  readonly #idleMsMax: number
  readonly #wake: () => void
  readonly onFailed: (why: string) => void

  constructor(epoch: number, idleMsMax: number, wake: () => void, onFailed: (why: string) => void) {
    this.onFailed = onFailed
    this.epoch = epoch
    this.#idleMsMax = idleMsMax
    this.#wake = wake
  }

  connect(links: BrokerLinks, host: string, port: number): void {
    this.#link = links.open(host, port, this)
  }

  get deadlineMs(): number {
    return this.pending[0]?.deadlineMs ?? this.#busyMs + this.#idleMsMax
  }

  /**
   * Returns false if the connection has been idle for too long, or a request has timed out or has no supported version.
   */
  run(nowMs: number): boolean {
    const link = this.#link!
    while (link.isReady && this.#sentCount < this.pending.length) {
      const next = this.pending[this.#sentCount]!
      const { codec, request } = next
      const version = link.versionOf(codec)
      if (version < 0) return false
      if (!link.send(codec.key, version, (writer) => codec.writeRequest(writer, version, request))) break
      next.version = version
      this.#sentCount++
    }
    if (this.pending.length > 0) this.#busyMs = nowMs
    return nowMs < this.deadlineMs
  }

  onReady(): void {
    this.#wake()
  }

  onResponse(reader: Reader): void {
    const { codec, version, resolve } = this.pending[0]!
    resolve(codec.readResponse(reader, version))
    this.pending.shift()
    this.#sentCount--
    this.#wake()
  }

  /** The requests in flight are sent again on the next connection. */
  onLost(): void {
    this.#sentCount = 0
  }

  close(): void {
    this.#link?.close()
    for (const { resolve } of this.pending.splice(0)) resolve(null)
  }
}
