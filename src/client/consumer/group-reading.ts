// Consumes topics as a group member: reads the assigned partitions from their committed offsets, and rejoins at each rebalance.
//
// Invariant: an offset is committed only after the records before it are written. However the reading ends, the member commits and
// leaves, so that the others need not wait for its session to time out.
import { ConnectionError } from '../connection.ts'
import { Failures, ignoreTransient, isTransient, pause, RETRY_TIMEOUT_MS } from '../routing/retries.ts'
import type { Router } from '../routing/router.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'
import { GroupMember } from './group-member.ts'
import { type Reading, RecordReader } from './record-reader.ts'

/** The heartbeat and commit interval. It bounds the wait of a new member, and what is read twice after a crash. */
const HEARTBEAT_MS = 1000

/** The member's part of one topic. */
interface Share {
  readonly leaders: TopicLeaders
  /** Partitions from this number on were added since the reading began. */
  readonly firstAdded: number
  /** The committed offsets by partition, as this member last saw them. */
  committed: Map<number, number>
  /** It has the partitions of this generation. */
  reader: RecordReader
}

export class GroupReading {
  readonly #router: Router
  readonly #group: string
  readonly #shares: readonly Share[]
  readonly #reading: Reading
  readonly #member: GroupMember
  readonly #failures: Failures

  /** `reading.start` is for partitions without a committed offset. */
  constructor(router: Router, group: string, all: readonly TopicLeaders[], reading: Reading) {
    this.#router = router
    this.#group = group
    this.#reading = reading
    this.#shares = all.map((leaders) => ({
      leaders,
      firstAdded: leaders.partitionCount,
      committed: new Map(),
      reader: new RecordReader(leaders, reading),
    }))
    const topics = all.map(({ topic }) => topic)
    this.#member = new GroupMember(router, group, topics)
    this.#failures = new Failures(
      `group ${group}`,
      router.notify,
      reading.untilEnd ? RETRY_TIMEOUT_MS : Number.POSITIVE_INFINITY,
    )
  }

  get readers(): RecordReader[] {
    return this.#shares.map(({ reader }) => reader)
  }

  async run(signal: AbortSignal): Promise<void> {
    try {
      while (!signal.aborted && (await this.#join(signal)) && !(await this.#readGeneration(signal))) {
        // A failed commit is no loss here: `#join` carries the offsets over.
        await this.#commit().catch(ignoreTransient)
      }
    } finally {
      await this.#commitAndLeave()
    }
  }

  /** Makes the readers of the next generation. Resolves to false if the signal came first. */
  async #join(signal: AbortSignal): Promise<boolean> {
    const abandon = () => this.#member.abandonJoin()
    signal.addEventListener('abort', abandon)
    try {
      const assigned = await this.#failures.retry(signal, () => this.#member.join())
      for (const share of this.#shares) {
        const { leaders, firstAdded } = share
        const written = uncommittedOf(share)
        const partitions = assigned.find(({ topic }) => topic === leaders.topic)?.partitions ?? []
        share.committed = await this.#failures.retry(signal, () => this.#member.committed(leaders.topic, partitions))
        share.reader = new RecordReader(leaders, this.#reading)
        for (const partition of partitions) {
          // Records that this member has delivered are not delivered again, even if their commit came too late.
          const committed = Math.max(share.committed.get(partition) ?? -1, written.get(partition) ?? -1)
          share.reader.add(partition, committed >= 0 ? { committed } : partition >= firstAdded ? 'added' : 'from')
        }
      }
      return true
    } catch (error) {
      if (signal.aborted && isTransient(error)) return false
      throw error
    } finally {
      signal.removeEventListener('abort', abandon)
    }
  }

  /** Resolves to true if everything is read or the signal came, to false if the generation is over. */
  async #readGeneration(signal: AbortSignal): Promise<boolean> {
    const over = new AbortController()
    const read = new AbortController()
    const end = () => over.abort()
    signal.addEventListener('abort', end, { signal: read.signal })
    if (signal.aborted) end()
    const [isDone, heartbeats] = await Promise.allSettled([
      RecordReader.runAll(this.readers, over.signal).finally(() => read.abort()),
      this.#heartbeat(read.signal).finally(end),
    ])
    if (isDone.status === 'rejected') throw isDone.reason
    if (heartbeats.status === 'rejected') throw heartbeats.reason
    return isDone.value || signal.aborted
  }

  /** Resolves when the member has to join again, or at `ended`. Reading continues while the coordinator fails over. */
  async #heartbeat(ended: AbortSignal): Promise<void> {
    for (;;) {
      await pause(HEARTBEAT_MS, ended)
      if (ended.aborted) return
      try {
        await this.#commit()
        if (!(await this.#member.heartbeat()) || (await this.#member.findsAddedPartitions())) return
        this.#failures.clear()
      } catch (error) {
        this.#failures.add(error)
      }
    }
  }

  async #commit(): Promise<void> {
    for (const share of this.#shares) {
      const offsets = uncommittedOf(share)
      if (offsets.size === 0 || !(await this.#member.commit(share.leaders.topic, offsets))) continue
      for (const [partition, offset] of offsets) share.committed.set(partition, offset)
    }
  }

  async #commitAndLeave(): Promise<void> {
    const { notify, closed } = this.#router
    const subject = `group ${this.#group}`
    let reason = 'the group has rebalanced'
    await new Failures(subject, notify)
      .retry(closed, () => this.#commit())
      .catch((error) => {
        reason = error.message
      })
    // If LeaveGroup fails, the session timeout removes the member.
    await this.#member.leave().catch(ignoreTransient)
    if (this.#shares.every((share) => uncommittedOf(share).size === 0)) return
    throw new ConnectionError(
      `${subject}: the last offsets are not committed, so their records will be read again: ${reason}`,
    )
  }
}

function uncommittedOf({ reader, committed }: Share): Map<number, number> {
  return new Map([...reader.offsets].filter(([partition, offset]) => offset !== committed.get(partition)))
}
