// Consumes topics as a member of a share group. Each leader has a loop that acquires records, writes them and acknowledges them.
//
// Invariant: a record gets its acknowledgement only after it is written. Any other is released.
import { Limited } from '../../lib/limited.ts'
import { AcknowledgeType } from '../../model/acknowledge-type.ts'
import { throwIfError } from '../client.ts'
import { batchesIn } from '../records.ts'
import { NO_LEADER } from '../routing/metadata.ts'
import { BACKOFF_MS, Failures, ignoreTransient, isTransient, pause, RETRY_TIMEOUT_MS } from '../routing/retries.ts'
import type { Router } from '../routing/router.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'
import { acquiredRecords, type ShareFetched, type SharePartitionRequest } from '../share-requests.ts'
import { UnreadableError } from '../unreadable.ts'
import type { Reading } from './record-reader.ts'
import { ShareMember } from './share-member.ts'
import { ShareSession } from './share-session.ts'

const RECORDS_MAX = 500
const WAIT_MS = 500

export interface ShareReadingOptions {
  /** `leftCount` is the number of records that it still takes, or Infinity. */
  readonly output: Pick<Reading, 'take'> & { readonly leftCount: number }
  /** The acknowledgement of each written record. */
  readonly acknowledgeType: number
  /** The reading ends when the group has no lag. */
  readonly untilEnd: boolean
  /** An acknowledgement has failed, so written records may be delivered again. */
  readonly onUnacknowledged: (error: Error) => void
}

export class ShareReading {
  readonly #router: Router
  readonly #all: readonly TopicLeaders[]
  readonly #options: ShareReadingOptions
  readonly #member: ShareMember
  readonly #loops = new Map<number, Promise<void>>()
  /** With a count the leaders take turns, so that no record is acquired, and its delivery counted, that is not written. */
  readonly #turns: Limited | null
  readonly #stopping = new AbortController()
  #failure: unknown = null

  constructor(router: Router, group: string, all: readonly TopicLeaders[], options: ShareReadingOptions) {
    this.#router = router
    this.#all = all
    this.#options = options
    this.#member = new ShareMember(router, group, all)
    this.#turns = Number.isFinite(options.output.leftCount) ? new Limited(1) : null
  }

  async run(signal: AbortSignal): Promise<void> {
    const stopped = this.#stopping.signal
    signal.addEventListener('abort', () => this.#stopping.abort(), { signal: stopped })
    if (signal.aborted) return
    const ofGroup = `group ${this.#member.groupId}`
    const others = [this.#repeat(ofGroup, async () => pause(await this.#member.heartbeat(), stopped))]
    if (this.#options.untilEnd) others.push(this.#repeat(ofGroup, () => this.#stopWithoutLag()))
    while (!stopped.aborted) {
      for (const { leaderId } of this.#assigned()) {
        if (leaderId === NO_LEADER || this.#loops.has(leaderId)) continue
        this.#loops.set(leaderId, this.#readLeader(leaderId))
      }
      await pause(BACKOFF_MS, stopped)
    }
    await Promise.all([...others, ...this.#loops.values()])
    // If leaving fails, the session timeout removes the member.
    await this.#member.leave().catch(ignoreTransient)
    if (this.#failure !== null) throw this.#failure
  }

  #assigned() {
    return this.#all.flatMap((leaders) => {
      const { topicId } = leaders
      const partitions = this.#member.assignment.find((each) => each.topicId === topicId)?.partitions ?? []
      return partitions.map((partition) => ({ topicId, partition, ...leaders.leadershipOf(partition) }))
    })
  }

  /** Repeats the step until the reading stops. An error that is not retriable stops it, and so does one that lasts with `untilEnd`. */
  async #repeat(subject: string, step: () => Promise<void>): Promise<void> {
    const stopped = this.#stopping.signal
    const timeoutMs = this.#options.untilEnd ? RETRY_TIMEOUT_MS : Number.POSITIVE_INFINITY
    const failures = new Failures(subject, this.#router.notify, timeoutMs)
    try {
      while (!stopped.aborted) await failures.retry(stopped, step)
    } catch (error) {
      if (!stopped.aborted || !isTransient(error)) this.#failure ??= error
      this.#stopping.abort()
    }
  }

  async #stopWithoutLag(): Promise<void> {
    await pause(2 * BACKOFF_MS, this.#stopping.signal)
    if (this.#loops.size > 0 && (await this.#member.hasNoLag())) this.#stopping.abort()
  }

  async #readLeader(leaderId: number): Promise<void> {
    const session = new ShareSession(this.#member, this.#router, leaderId)
    const round = () => this.#round(session, leaderId)
    await this.#repeat(`broker ${leaderId}`, () =>
      (this.#turns?.run(round) ?? round()).catch((error) => {
        for (const each of this.#all) each.refreshSoon()
        throw error
      }),
    )
    // A session also ends with its connection.
    await session.close().catch(() => undefined)
  }

  async #round(session: ShareSession, leaderId: number): Promise<void> {
    const { output, untilEnd, onUnacknowledged } = this.#options
    const partitions = this.#assigned().filter((each) => each.leaderId === leaderId)
    if (partitions.length === 0 || this.#stopping.signal.aborted) return pause(BACKOFF_MS, this.#stopping.signal)
    const isExact = this.#turns !== null
    const maxWaitMs = isExact || untilEnd ? BACKOFF_MS : WAIT_MS
    const maxRecords = Math.min(RECORDS_MAX, output.leftCount)
    const fetched = await session.fetch(partitions, { maxWaitMs, maxRecords, isExact })
    const written: SharePartitionRequest[] = []
    try {
      for (const each of fetched) if (each.acquired.length > 0) written.push(await this.#write(each))
    } finally {
      if (written.length > 0) await session.acknowledge(written).catch(onUnacknowledged)
    }
    for (const { errorCode } of fetched) throwIfError(errorCode)
  }

  /** Resolves to the acknowledgements of everything that the partition's response has acquired. */
  async #write(fetched: ShareFetched): Promise<SharePartitionRequest> {
    const { output, acknowledgeType } = this.#options
    const { topicId, partition, acquired } = fetched
    const { topic } = this.#all.find((each) => each.topicId === topicId)!
    const records = recordsOf(topic, fetched)
    const writtenCount = records.length === 0 ? 0 : await output.take(topic, partition, records)
    const acknowledgements: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[] = []
    let next = 0
    // An acquired offset without a record is a marker, or was compacted.
    for (const { firstOffset, lastOffset } of acquired) {
      for (let offset = firstOffset; offset <= lastOffset; ) {
        const isRecord = records[next]?.offset === offset
        const end = isRecord ? offset : Math.min(lastOffset, (records[next]?.offset ?? Number.POSITIVE_INFINITY) - 1)
        const type = !isRecord ? AcknowledgeType.Gap : next++ < writtenCount ? acknowledgeType : AcknowledgeType.Release
        const last = acknowledgements.at(-1)
        if (last?.lastOffset === offset - 1 && last.acknowledgeTypes[0] === type) last.lastOffset = end
        else acknowledgements.push({ firstOffset: offset, lastOffset: end, acknowledgeTypes: [type] })
        offset = end + 1
      }
    }
    return { topicId, partition, acknowledgements }
  }
}

/** A corrupt batch must not pass for a gap, whose records would never be delivered again. */
function recordsOf(topic: string, fetched: ShareFetched) {
  try {
    // `acquiredRecords` throws only for its first batch.
    return Array.from(batchesIn(fetched.batches)).flatMap(({ batch }) =>
      acquiredRecords({ ...fetched, batches: batch }),
    )
  } catch (error) {
    const batch = `${topic}-${fetched.partition}: a batch from offset ${fetched.acquired[0]!.firstOffset} on`
    throw new UnreadableError(`${batch} cannot be read: ${(error as Error).message}`)
  }
}
