// The fetch loop of consumers and mirrors. Each leader has one round in flight and a fetch session, and none waits for
// another.
//
// The reader says which partitions are due, and what a round does before and after its Fetch request.
import { groupBy } from '../../base/lib/group-by.ts'
import { realClock } from '../../base/lib/real-env.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import { fetch } from '../apis.ts'
import { type Client, throwIfError } from '../client.ts'
import { FetchSession, type PartitionResult, type RequestBounds, type Wanted } from './fetch-session.ts'

/** Version 17 adds only what followers need. */
const FETCH_BY_ID = { ...fetch, minVersion: 13, maxVersion: 16 }
const FETCH_OF_ANY_VERSION = { ...FETCH_BY_ID, minVersion: 0 }

export interface FetchReader<Source> {
  /** Returns the partitions that are to be fetched now or later. A response may have no room for the last. */
  sources(): Iterable<Source>
  leaderOf(source: Source): number
  isDue(source: Source, nowMs: number): boolean
  /** `resting` has the leader's other partitions. They may be due soon, and must not wait long behind this round. */
  round(lane: FetchLane<Source>, due: Source[], resting: Source[]): Promise<void>
  /** The leader is free for its next round. */
  onRoundEnded(due: readonly Source[]): void
  /** A round has thrown. Its leader gets no further one. */
  onFailure(error: unknown): void
}

export interface FetchResults<Source> {
  /** The bytes of the whole response, in which each result locates its records. */
  readonly bytes: Uint8Array
  readonly results: readonly PartitionResult<Source>[]
}

/** The requests to one leader. */
export class FetchLane<Source> {
  readonly leaderId: number
  isBusy = false
  readonly #session = new FetchSession<Source>()
  /** A broker may keep a session on the shard of the connection that has opened it. */
  #client: Client | null = null

  constructor(leaderId: number) {
    this.leaderId = leaderId
  }

  /** Fetches by topic id where the leader can, so that no offset is applied to a topic that was created again. */
  async fetch(client: Client, wanted: readonly Wanted<Source>[], bounds: RequestBounds): Promise<FetchResults<Source>> {
    const session = this.#session
    if (client !== this.#client) session.reset()
    this.#client = client
    const hasIds = wanted.every(({ topicId }) => topicId !== ZERO_UUID)
    const isById = hasIds && client.versionOf(FETCH_OF_ANY_VERSION) >= FETCH_BY_ID.minVersion
    const send = () => client.request(isById ? FETCH_BY_ID : fetch, session.request(wanted, bounds, isById))
    try {
      const first = await send()
      const { bytes, response } = session.isLost(first.response) ? await send() : first
      throwIfError(response.errorCode)
      return { bytes, results: session.resultsOf(response) }
    } catch (error) {
      session.reset()
      throw error
    }
  }
}

export class FetchLoop<Source> {
  readonly #reader: FetchReader<Source>
  readonly #lanes = new Map<number, FetchLane<Source>>()

  constructor(reader: FetchReader<Source>) {
    this.#reader = reader
  }

  /** The brokers that have had a round. */
  get leaderIds(): Iterable<number> {
    return this.#lanes.keys()
  }

  /**
   * Begins the rounds that are due. Returns whether a leader has none in flight, so that the reader has to call again.
   */
  run(): boolean {
    const reader = this.#reader
    const nowMs = realClock.nowMs()
    let hasIdleLeader = false
    for (const [leaderId, sources] of groupBy(reader.sources(), (source) => reader.leaderOf(source))) {
      const lane = this.#laneOf(leaderId)
      if (lane.isBusy) continue
      const due: Source[] = []
      const resting: Source[] = []
      for (const source of sources) {
        if (reader.isDue(source, nowMs)) due.push(source)
        else resting.push(source)
      }
      if (due.length === 0) hasIdleLeader = true
      else this.#runRound(lane, due, resting).catch((error) => reader.onFailure(error))
    }
    return hasIdleLeader
  }

  async #runRound(lane: FetchLane<Source>, due: Source[], resting: Source[]): Promise<void> {
    lane.isBusy = true
    await this.#reader.round(lane, due, resting)
    lane.isBusy = false
    this.#reader.onRoundEnded(due)
  }

  #laneOf(leaderId: number): FetchLane<Source> {
    let lane = this.#lanes.get(leaderId)
    if (lane === undefined) {
      lane = new FetchLane(leaderId)
      this.#lanes.set(leaderId, lane)
    }
    return lane
  }
}
