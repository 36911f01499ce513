// Asks other brokers for their API versions, to learn whether they can be reached, and how far away they are.
//
// Owner: the shard. That request touches no disk, so its time is the network's and the event loop's.

import type { Clock } from '../../../base/lib/env.ts'
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import { apiVersionsCodec } from '../../../base/wire/generated/18-api-versions.ts'
import { offsetForLeaderEpochCodec } from '../../../base/wire/generated/23-offset-for-leader-epoch.ts'
import type { Brokers } from '../inter-broker/broker-requests.ts'

/** A measurement takes the quickest of this many requests. The first also opens the connection. */
const REQUESTS_PER_MEASUREMENT = 4
/** A round trip is measured again after this long, and sooner while its broker is late: the route may have changed. */
const MEASURED_MS_MAX = 60_000
const MEASURED_WHILE_LATE_MS_MAX = 500
/**
 * A path may lose only its large packets, and with them all records. This request and its response, which repeats the
 * name, each exceed a jumbo frame. Without a partition it needs no right and causes no error.
 */
const LARGE_ECHO = { replicaId: -1, topics: [{ topic: 'x'.repeat(10_000), partitions: [] }] }

interface Distance {
  roundTripMs: number | null
  measuredAtMs: number
  isBeingMeasured: boolean
}

export class PeerProbes {
  readonly #brokers: Brokers
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #onLate: (brokerId: number) => void
  readonly #distances = new Map<number, Distance>()
  readonly #lastErrors = new Map<number, string>()

  /** `onLate` is called now and then while a follower is late. */
  constructor(brokers: Brokers, clock: Pick<Clock, 'nowMs'>, onLate: (brokerId: number) => void) {
    this.#onLate = onLate
    this.#brokers = brokers
    this.#clock = clock
  }

  /**
   * Resolves to why the broker is not reached, or to null. One that knows KIP-1242 also confirms that the address is
   * its own, and not that of another.
   */
  async probe(brokerId: number, clusterId: string): Promise<string | null> {
    const response = await this.#ask(brokerId, clusterId)
    if (response === null) return this.#lastErrors.get(brokerId) ?? 'it does not respond'
    if (response.errorCode !== ErrorCode.None)
      return `the node at that address responds with ${errorName(response.errorCode)}`
    const echo = await this.#brokers.send(brokerId, offsetForLeaderEpochCodec, LARGE_ECHO)
    if (echo === null) return 'small requests get a response and large ones do not: check the MTU'
    this.#lastErrors.delete(brokerId)
    return null
  }

  onConnectionFailed(brokerId: number, why: string): void {
    this.#lastErrors.set(brokerId, why)
  }

  /** Returns null until the round trip has been measured. */
  roundTripMs(brokerId: number): number | null {
    return this.#brokers.isLocal(brokerId) ? 0 : (this.#distances.get(brokerId)?.roundTripMs ?? null)
  }

  /** Begins a measurement, unless the last one is recent enough. */
  measure(brokerId: number, isLate: boolean): void {
    if (this.#brokers.isLocal(brokerId)) return
    const distance = this.#distances.get(brokerId) ?? {
      roundTripMs: null,
      measuredAtMs: Number.NEGATIVE_INFINITY,
      isBeingMeasured: false,
    }
    this.#distances.set(brokerId, distance)

    const ageMs = this.#clock.nowMs() - distance.measuredAtMs
    const isDue = ageMs >= (isLate ? MEASURED_WHILE_LATE_MS_MAX : MEASURED_MS_MAX)
    if (!isDue || distance.isBeingMeasured) return
    if (isLate) this.#onLate(brokerId)
    void this.#measure(brokerId, distance)
  }

  /** A broker that does not respond keeps its last distance. */
  async #measure(brokerId: number, distance: Distance): Promise<void> {
    distance.isBeingMeasured = true
    const times: number[] = []
    while (times.length < REQUESTS_PER_MEASUREMENT) {
      const sentMs = this.#clock.nowMs()
      if ((await this.#ask(brokerId, null)) === null) break
      times.push(this.#clock.nowMs() - sentMs)
    }

    if (times.length === REQUESTS_PER_MEASUREMENT) distance.roundTripMs = Math.min(...times)
    distance.measuredAtMs = this.#clock.nowMs()
    distance.isBeingMeasured = false
  }

  #ask(brokerId: number, clusterId: string | null) {
    return this.#brokers.send(brokerId, apiVersionsCodec, {
      clientSoftwareName: 'millrace-broker',
      clientSoftwareVersion: 'unknown',
      clusterId,
      nodeId: clusterId === null ? -1 : brokerId,
    })
  }
}
