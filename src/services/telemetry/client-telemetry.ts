// Serves the telemetry of clients (KIP-714), and keeps their last values for a scrape. It holds nothing until a
// subscription matches.
//
// Owner: the shard of the client's connection. A subscription's id derives from its content and the client's instance,
// so any shard of any millrace broker takes a push.
import { decompress } from '../../base/compression/codecs.ts'
import { CorruptCompressionError, DecompressedTooLongError } from '../../base/compression/errors.ts'
import { xxhash32 } from '../../base/compression/xxhash32.ts'
import {
  type ClientTraits,
  isRequested,
  type Requested,
  requestedOf,
  type Subscription,
  subscriptionOf,
} from '../../base/config/metric-subscriptions.ts'
import { Codec } from '../../base/model/codec.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { METADATA_TOPIC_ID, type Uuid, ZERO_UUID } from '../../base/model/uuid.ts'
import type { Unthrottled } from '../../base/wire/codec.ts'
import type { GetTelemetrySubscriptionsResponse } from '../../base/wire/generated/71-get-telemetry-subscriptions.ts'
import type { PushTelemetryRequest } from '../../base/wire/generated/72-push-telemetry.ts'
import { RESOURCE_CLIENT_METRICS } from '../../cluster/metadata/configs.ts'
import type { ImageView } from '../../cluster/metadata/image.ts'
import { CorruptMetricsError, type Point, pointsIn } from './otlp.ts'

/** A client takes the first that it has. */
const CODECS: readonly number[] = [Codec.Zstd, Codec.Lz4, Codec.Gzip, Codec.Snappy]
/** These limits are a shard's. A client's texts for one series must be shorter together than the last. */
const INSTANCES_MAX = 2000
const SERIES_MAX = 10_000
const CHARACTERS_MAX = 1000
/** An instance is forgotten after this many intervals without a push, but not before a scrape can have seen it. */
const MISSED_PUSHES_MAX = 3
const KEPT_MS_MIN = 60_000
/** Timers of clients fire a little early. */
const EARLY_SHARE = 0.9

export type Peer = Omit<ClientTraits, 'client_instance_id'>

export interface ClientSeries extends Point {
  readonly clientId: string
  readonly instanceId: Uuid
}

export interface ClientMetrics {
  /** A series of deltas has their sum. */
  readonly series: readonly ClientSeries[]
  /** The number of values that were dropped at a limit. */
  readonly dropped: number
}

interface Instance {
  readonly series: Map<string, ClientSeries>
  /** A push must not come sooner. It is Infinity after the last one. */
  nextPushMs: number
  subscriptionId: number
  expiresMs: number
}

export interface ClientTelemetryOptions {
  readonly image: ImageView
  readonly nowMs: () => number
  readonly newId: () => Uuid
  /** `telemetry.max.bytes`, which also bounds the decompressed metrics. */
  readonly bytesMax: number
}

export class ClientTelemetry {
  readonly #options: ClientTelemetryOptions
  readonly #instances = new Map<Uuid, Instance>()
  #subscriptions: { readonly version: number; readonly all: readonly Subscription[] } = { version: -1, all: [] }
  #seriesCount = 0
  #dropped = 0

  constructor(options: ClientTelemetryOptions) {
    this.#options = options
  }

  subscription(givenId: Uuid, peer: Peer): Unthrottled<GetTelemetrySubscriptionsResponse> {
    const clientInstanceId = givenId === ZERO_UUID ? this.#options.newId() : givenId
    const { metrics, intervalMs, subscriptionId } = this.#requestedOf(clientInstanceId, peer)
    return {
      errorCode: ErrorCode.None,
      clientInstanceId,
      subscriptionId,
      acceptedCompressionTypes: [...CODECS],
      pushIntervalMs: intervalMs,
      telemetryMaxBytes: this.#options.bytesMax,
      deltaTemporality: true,
      requestedMetrics: [...metrics],
    }
  }

  push(request: PushTelemetryRequest, peer: Peer): ErrorCode {
    const { clientInstanceId: id, compressionType, terminating } = request
    const nowMs = this.#options.nowMs()
    if (id === ZERO_UUID || id === METADATA_TOPIC_ID) return ErrorCode.InvalidRequest
    const requested = this.#requestedOf(id, peer)
    const known = this.#instances.get(id)
    if (known?.nextPushMs === Number.POSITIVE_INFINITY) return ErrorCode.InvalidRequest
    if (request.subscriptionId !== requested.subscriptionId) return ErrorCode.UnknownSubscriptionId
    if (known?.subscriptionId === requested.subscriptionId && nowMs < known.nextPushMs && !terminating)
      return ErrorCode.ThrottlingQuotaExceeded
    if (compressionType !== Codec.None && !CODECS.includes(compressionType)) return ErrorCode.UnsupportedCompressionType
    if (request.metrics.length > this.#options.bytesMax) return ErrorCode.TelemetryTooLarge
    if (requested.metrics.length === 0) return ErrorCode.None
    if (known === undefined && (this.#instances.size === INSTANCES_MAX || this.#seriesCount === SERIES_MAX))
      this.#expire()
    if (known === undefined && this.#instances.size === INSTANCES_MAX) {
      this.#dropped++
      return ErrorCode.None
    }
    const instance = {
      series: known?.series ?? new Map<string, ClientSeries>(),
      nextPushMs: terminating ? Number.POSITIVE_INFINITY : nowMs + EARLY_SHARE * requested.intervalMs,
      subscriptionId: requested.subscriptionId,
      expiresMs: nowMs + Math.max(KEPT_MS_MIN, terminating ? 0 : MISSED_PUSHES_MAX * requested.intervalMs),
    }
    this.#instances.set(id, instance)
    return this.#store(instance, request, requested, peer.client_id)
  }

  report(): ClientMetrics {
    this.#expire()
    return {
      series: [...this.#instances.values()].flatMap(({ series }) => [...series.values()]),
      dropped: this.#dropped,
    }
  }

  /** INVALID_RECORD silences a client for good, so metrics that are only too long get another error. */
  #store({ series }: Instance, request: PushTelemetryRequest, requested: Requested, clientId: string): ErrorCode {
    const { compressionType, metrics, clientInstanceId: instanceId } = request
    try {
      const data =
        compressionType === Codec.None || metrics.length === 0
          ? metrics
          : decompress(compressionType, metrics, this.#options.bytesMax)
      for (const point of pointsIn(data)) {
        const isShort = point.name.length + point.attributes.length + clientId.length < CHARACTERS_MAX
        if (isShort && !isRequested(requested, point.name)) continue
        const key = isShort ? `${point.name} ${point.attributes}` : ''
        const old = series.get(key)
        if (!isShort || (old === undefined && this.#seriesCount === SERIES_MAX)) this.#dropped++
        else {
          if (old === undefined) this.#seriesCount++
          series.set(key, {
            ...point,
            clientId,
            instanceId,
            value: point.value + (point.isDelta ? (old?.value ?? 0) : 0),
          })
        }
      }
      return ErrorCode.None
    } catch (error) {
      if (error instanceof DecompressedTooLongError) return ErrorCode.TelemetryTooLarge
      if (error instanceof CorruptCompressionError || error instanceof CorruptMetricsError)
        return ErrorCode.InvalidRecord
      throw error
    }
  }

  #requestedOf(id: Uuid, peer: Peer): Requested & { readonly subscriptionId: number } {
    const { image } = this.#options
    if (this.#subscriptions.version !== image.version) {
      const resources = [...image.configs.all()].filter(({ type }) => type === RESOURCE_CLIENT_METRICS)
      // A controller of Apache Kafka accepts patterns that RE2 does not have. Such a subscription matches nobody.
      const all = resources.map(({ configs }) => subscriptionOf(configs)).filter((each) => typeof each !== 'string')
      this.#subscriptions = { version: image.version, all }
    }
    const requested = requestedOf(this.#subscriptions.all, { ...peer, client_instance_id: id })
    return { ...requested, subscriptionId: xxhash32(new TextEncoder().encode(JSON.stringify([id, requested]))) | 0 }
  }

  #expire(): void {
    const nowMs = this.#options.nowMs()
    for (const [id, { expiresMs, series }] of this.#instances) {
      if (expiresMs > nowMs) continue
      this.#instances.delete(id)
      this.#seriesCount -= series.size
    }
  }
}
