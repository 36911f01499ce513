// Fetches a shard's mirror partitions from one source, in the fetch loop that consumers use.
//
// Owner: the shard. The next fetch leaves once a response is appended, so the network and the disk work at the same
// time.
// Invariant: a response is applied only if its partition has not been doubted since the request was made.

import { Alarm } from '../../base/lib/alarm.ts'
import { freeIfAlone } from '../../base/lib/free-now.ts'
import { groupBy } from '../../base/lib/group-by.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { ErrorCode, errorName } from '../../base/model/error-codes.ts'
import type { MirrorLink, MirrorState } from '../../base/model/mirror.ts'
import { EARLIEST, LATEST } from '../../base/model/offset-marks.ts'
import { FRAME_SIZE_BYTES } from '../../base/model/protocol-values.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import type { MetadataResponseTopic } from '../../base/wire/generated/03-metadata.ts'
import type { Client } from '../../client/client.ts'
import { type FetchLane, FetchLoop } from '../../client/fetch/fetch-loop.ts'
import type { PartitionResult, Wanted } from '../../client/fetch/fetch-session.ts'
import { offsetsAt } from '../../client/offset-requests.ts'
import { nameOf, type TopicPartition } from '../../client/partitions.ts'
import { metadataOf, NO_LEADER } from '../../client/routing/metadata.ts'
import { BACKOFF_MS, isTransient, pause } from '../../client/routing/retries.ts'
import { isDamagedAt, plausiblePartOf } from '../../client/suspect-batches.ts'
import { startTimeout } from '../../client/throttle.ts'
import type { Fetched, PartitionCopy } from './partition-copy.ts'
import { isSameTopic } from './phases.ts'
import { ResponseSize } from './response-size.ts'
import { firstLineOf, requireCluster, type Source } from './source.ts'
import { isWholeBatch } from './whole-batches.ts'

const WAIT_MS = 500
/**
 * A source responds to a fetch after `WAIT_MS` at the latest. Ten times that is more than a collection of its heap
 * takes. The request goes on waiting, but the partitions report the silence.
 */
const SILENCE_MS = 5000
const REFRESH_MS = 5000
const RETRY_MS = 250
/** A source that responds at once without a batch must not keep the shard busy. */
const EMPTY_FETCH_MS_MIN = 20
/** A source without leader epochs may have had other leaders in a longer time between two responses. */
const TRUSTED_MS = 3000

const CAUSES: Readonly<Record<number, string>> = {
  [ErrorCode.UnknownTopicOrPartition]: 'the source has no such partition',
  [ErrorCode.TopicAuthorizationFailed]: 'the source denies Read on the topic',
  [ErrorCode.LeaderNotAvailable]: 'it has no leader in the source',
}

/** A partition that the shard leads. */
export interface Destination extends TopicPartition {
  readonly state: MirrorState
  /** It is null while the log takes no records. */
  readonly copy: PartitionCopy | null
  problem: string | null
  /** The log has rejected a batch of the last response as corrupt. */
  readonly hasCorruptBatch: boolean
  /** Resolves when the bytes are no longer needed. It never rejects. */
  apply(fetched: Fetched): Promise<void>
}

export interface SourceFetcherOptions {
  readonly source: Source
  readonly link: () => MirrorLink
  /** Counts fetched bytes, and resolves to the pause that the link's rate requires. */
  readonly onFetched: (bytes: number) => Promise<number>
}

interface Bounds {
  readonly maxWaitMs: number
  readonly maxBytes: number
}

class Route {
  readonly to: Destination
  leaderId = NO_LEADER
  leaderEpoch = -1
  topicId: string = ZERO_UUID
  /** The connection, and the time of its last response for this partition. */
  client: Client | null = null
  heardMs = 0
  /** Partitions that got records longest ago go first, because a response may have no room for the last. */
  servedMs = 0
  retryMs = 0
  /** The source has found its batch at this offset intact. */
  checkedOffset = -1

  constructor(to: Destination) {
    this.to = to
  }

  /**
   * Returns what to ask of the leader. After any break the partition first compares its last batch with the source's.
   */
  wantedFrom(client: Client, maxBytes: number): Wanted<Route> {
    const { topicId, leaderEpoch } = this
    const { topic, partition } = this.to
    const copy = this.to.copy!
    // A comparison is not repeated at once, or a low rate would leave no room for anything else.
    const isOld = leaderEpoch < 0 && realClock.nowMs() - this.heardMs > TRUSTED_MS && !copy.hasOnlyCompared
    if (this.client !== client || isOld) copy.doubt()
    this.client = client
    return { source: this, topic, topicId, partition, leaderEpoch, offset: copy.fetchOffset, lastEpoch: -1, maxBytes }
  }

  get isReceiving(): boolean {
    return this.client !== null && realClock.nowMs() - this.client.throttle.excusedUntilMs < SILENCE_MS
  }
}

export class SourceFetcher {
  readonly #options: SourceFetcherOptions
  readonly #closed: AbortSignal
  readonly #refresh = new Alarm()
  readonly #due = new Alarm()
  /** By leader. */
  readonly #sizes = new Map<number, ResponseSize>()
  readonly #checked = new WeakSet<Client>()
  #routes: Route[] = []

  constructor(options: SourceFetcherOptions, destinations: readonly Destination[]) {
    this.#options = options
    this.#closed = options.source.router.closed
    this.assign(destinations)
    this.#keepRouted()
    this.#keepFetching()
  }

  assign(destinations: readonly Destination[]): void {
    const known = new Map(this.#routes.map((route) => [route.to, route]))
    this.#routes = destinations.map((to) => known.get(to) ?? new Route(to))
    if (destinations.some((to) => !known.has(to))) this.#refresh.ring()
  }

  close(): void {
    this.#options.source.router.close()
    this.#due.ring()
    this.#refresh.ring()
  }

  async #keepRouted(): Promise<void> {
    const { source, link } = this.#options
    while (!this.#closed.aborted) {
      const routes = this.#routes
      try {
        const { topics } = await source.metadata(new Set(routes.map(({ to }) => to.topic)), link().clusterId)
        for (const route of routes) this.#route(route, topics.get(route.to.topic))
      } catch (error) {
        // On a narrow link the metadata may time out behind a fetch, whose response must not be thrown away for that.
        const silent = routes.filter((route) => !route.isReceiving)
        await this.#onFailure(silent, error)
      }
      await pause(RETRY_MS, this.#closed)
      await this.#refresh.wait(REFRESH_MS)
    }
  }

  #route(route: Route, topic: MetadataResponseTopic | undefined): void {
    const { to } = route
    const { leaderId = NO_LEADER, leaderEpoch = -1 } = topic?.partitions[to.partition] ?? {}
    const isOther = topic !== undefined && !isSameTopic(to.state, topic.topicId)
    if (isOther && to.copy !== null) to.copy.stop = 'the topic was deleted in the source, and created again'
    if (isOther || leaderId !== route.leaderId || leaderEpoch !== route.leaderEpoch) route.client = null
    Object.assign(route, {
      leaderId: isOther ? NO_LEADER : leaderId,
      leaderEpoch,
      topicId: topic?.topicId ?? ZERO_UUID,
    })
    if (route.leaderId >= 0) this.#due.ring()
    else
      this.#onError(
        route,
        topic?.errorCode ||
          (topic?.partitions[to.partition] ? ErrorCode.LeaderNotAvailable : ErrorCode.UnknownTopicOrPartition),
      )
  }

  async #keepFetching(): Promise<void> {
    const loop = new FetchLoop<Route>({
      sources: () => this.#routes.filter(({ leaderId }) => leaderId >= 0),
      leaderOf: ({ leaderId }) => leaderId,
      isDue: ({ to, retryMs }, nowMs) => to.copy !== null && retryMs <= nowMs,
      round: (lane, due, resting) => this.#round(lane, due, resting.length > 0 ? BACKOFF_MS : WAIT_MS),
      onRoundEnded: () => this.#due.ring(),
      onFailure: (error) => {
        throw error
      },
    })
    while (!this.#closed.aborted) await this.#due.wait(loop.run() ? BACKOFF_MS : REFRESH_MS)
  }

  async #round(lane: FetchLane<Route>, ready: readonly Route[], maxWaitMs: number): Promise<void> {
    const { leaderId } = lane
    const size = this.#sizes.get(leaderId) ?? new ResponseSize()
    this.#sizes.set(leaderId, size)
    try {
      await this.#fetch(lane, ready, size, maxWaitMs)
    } catch (error) {
      size.onFailure()
      const stillLed = ready.filter((route) => route.leaderId === leaderId)
      await this.#onFailure(stillLed, error)
    }
  }

  async #fetch(lane: FetchLane<Route>, ready: readonly Route[], size: ResponseSize, maxWaitMs: number): Promise<void> {
    const { onFetched } = this.#options
    const sentMs = realClock.nowMs()
    const { client, bytes, results } = await this.#watched(lane.leaderId, ready, (client) =>
      this.#send(client, lane, ready, { maxWaitMs, maxBytes: size.bytes }),
    )
    const elapsedMs = realClock.nowMs() - sentMs

    const applied: Promise<void>[] = []
    let recordBytes = 0
    for (const result of results) {
      const { source: route, offset } = result.wanted
      recordBytes += Math.max(0, result.data?.recordsLength ?? 0)
      if (route.client === client && route.to.copy?.fetchOffset === offset) applied.push(this.#apply(result, bytes))
    }
    size.onResponse(recordBytes, elapsedMs)
    await Promise.all(applied)
    freeIfAlone(bytes, FRAME_SIZE_BYTES)

    const isServed = ready.some(({ servedMs }) => servedMs >= sentMs)
    await this.#rest(
      Math.max((await onFetched(recordBytes)) + realClock.nowMs(), isServed ? 0 : sentMs + EMPTY_FETCH_MS_MIN),
    )
  }

  /** Runs `send` at the leader, for as long as bytes keep arriving. The routes report a silence while it lasts. */
  async #watched<Result>(leaderId: number, routes: readonly Route[], send: (client: Client) => Promise<Result>) {
    let connected: Client | undefined
    const onSilence = () => {
      for (const route of routes) {
        if (route.leaderId === leaderId)
          route.to.problem ??= `the source has sent nothing for ${SILENCE_MS / 1000} seconds`
      }
    }
    const cancelTimeout = startTimeout(SILENCE_MS, () => connected?.throttle, onSilence)
    try {
      return await this.#options.source.at(leaderId, (client) => {
        connected = client
        client.throttle.timesSilenceOnly = true
        return send(client)
      })
    } finally {
      cancelTimeout()
    }
  }

  async #send(client: Client, lane: FetchLane<Route>, ready: readonly Route[], bounds: Bounds) {
    if (!this.#checked.has(client)) requireCluster(await metadataOf(client, []), this.#options.link().clusterId)
    this.#checked.add(client)
    const withoutRange = ready.filter(({ to }) => to.copy?.needsRange)
    await this.#listRanges(client, withoutRange)

    const { bytesPerSecond } = this.#options.link()
    const maxBytes = Math.ceil(bytesPerSecond > 0 ? Math.min(bounds.maxBytes, bytesPerSecond / 4) : bounds.maxBytes)
    const routes = ready.filter(({ leaderId, to }) => leaderId === lane.leaderId && to.copy?.needsRange === false)
    const partitionBytesMax = Math.ceil(maxBytes / Math.min(routes.length, 2))
    routes.sort((a, b) => a.servedMs - b.servedMs)
    const wanted = routes.map((route) => route.wantedFrom(client, partitionBytesMax))
    return { client, ...(await lane.fetch(client, wanted, { maxWaitMs: bounds.maxWaitMs, maxBytes })) }
  }

  /** A new rate ends the pause. */
  async #rest(untilMs: number): Promise<void> {
    const { link } = this.#options
    for (
      const rate = link().bytesPerSecond;
      realClock.nowMs() < untilMs && link().bytesPerSecond === rate && !this.#closed.aborted;
    )
      await pause(Math.min(WAIT_MS, untilMs - realClock.nowMs()), this.#closed)
  }

  async #apply(result: PartitionResult<Route>, bytes: Uint8Array): Promise<void> {
    const { wanted, data, highWatermark, logStartOffset } = result
    const { source: route, offset } = wanted
    const { errorCode = ErrorCode.None, recordsOffset = 0, recordsLength = 0, preferredReadReplica = -1 } = data ?? {}
    if (errorCode === ErrorCode.OffsetOutOfRange) route.to.copy!.onOutOfRange()
    if (errorCode !== ErrorCode.None) return this.#onError(route, errorCode)
    if (preferredReadReplica >= 0)
      return this.#backOff(route, 'the source refers to a follower, and a mirror reads only leaders')
    const start = Math.max(0, recordsOffset)
    const fetched = bytes.subarray(start, start + Math.max(0, recordsLength))
    const { length, suspectOffset } = plausiblePartOf(fetched, offset, route.checkedOffset === offset)
    if (length === 0 && suspectOffset !== null) return this.#check(route, suspectOffset)
    const records = new DataView(fetched.buffer, fetched.byteOffset, length)
    route.heardMs = realClock.nowMs()
    if (isWholeBatch(records, 0)) route.servedMs = route.heardMs
    await route.to.apply({ records, highWatermark, logStartOffset })
    // Records that the log cannot take, as on a full disk, must not fill the network again and again.
    if (route.to.problem !== null) route.retryMs = realClock.nowMs() + (recordsLength > 0 ? REFRESH_MS : RETRY_MS)
    if (suspectOffset !== null) await this.#check(route, suspectOffset)
    else if (route.to.hasCorruptBatch && route.to.copy !== null) await this.#check(route, route.to.copy.fetchOffset)
  }

  /** A source that runs millrace repairs what it finds damaged. */
  async #check(route: Route, offset: number): Promise<void> {
    if (route.client === null) return
    const isDamaged = await isDamagedAt(route.client, route.to, offset).catch(() => true)
    if (isDamaged) this.#backOff(route, `the source's batch at offset ${offset} may be damaged`)
    else route.checkedOffset = offset
  }

  async #listRanges(client: Client, routes: readonly Route[]): Promise<void> {
    for (const [timeMs, some] of groupBy(routes, ({ to }) => to.copy!.wantedTimeMs)) {
      const wanted = some.map(({ to: { topic, partition }, leaderEpoch }) => ({
        topic,
        partition,
        currentLeaderEpoch: leaderEpoch,
      }))
      // A broker serves the requests of a connection in their order.
      const lists = await Promise.all(
        [EARLIEST, LATEST, ...(timeMs < 0 ? [] : [timeMs])].map((mark) => offsetsAt(client, wanted, mark)),
      )
      const found = groupBy(lists.flat(), nameOf)
      for (const route of some) {
        const rows = found.get(nameOf(route.to)) ?? []
        const error =
          rows.length === lists.length ? rows.find((row) => row.errorCode)?.errorCode : ErrorCode.UnknownServerError
        if (error) this.#onError(route, error)
        else route.to.copy?.onRange(rows[0]!.offset, rows[1]!.offset, rows[2]?.offset ?? -1)
      }
    }
  }

  #onError(route: Route, errorCode: number): void {
    this.#backOff(route, CAUSES[errorCode] ?? `the source responds with ${errorName(errorCode)}`)
  }

  #onFailure(routes: readonly Route[], error: unknown): Promise<void> {
    for (const route of routes) this.#backOff(route, `the source cannot be read: ${firstLineOf(error)}`)
    // A rejected login must not flood the source's log.
    return pause(isTransient(error) ? 0 : REFRESH_MS, this.#closed)
  }

  #backOff(route: Route, problem: string): void {
    if (this.#closed.aborted) return
    route.client = null
    route.retryMs = realClock.nowMs() + RETRY_MS
    route.to.problem = problem
    route.to.copy?.doubt()
    this.#refresh.ring()
  }
}
