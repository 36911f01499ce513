// Makes a program's handler a member of a consumer group.

import { checkChoice, checkWholeNumber } from '../../base/config/options.ts'
import { groupBy } from '../../base/lib/group-by.ts'
import { TIMER_MS_MAX } from '../../base/lib/timers.ts'
import { LATEST } from '../../base/model/offset-marks.ts'
import { batchLeaderEpoch } from '../../base/wire/record-batch.ts'
import { throwIfError } from '../../client/client.ts'
import type { AssignedPartition } from '../../client/consumer/assigned-partition.ts'
import { GroupReading } from '../../client/consumer/group-reading.ts'
import type { HandlerOrder, Task } from '../../client/consumer/partition-work.ts'
import { ISOLATION_LEVELS, type OffsetSpec } from '../../client/consumer/positions.ts'
import { Reading } from '../../client/consumer/reading.ts'
import { UnsupportedError } from '../../client/log/errors.ts'
import { forEachRecord } from '../../client/log/log-batch.ts'
import { offsetsAt } from '../../client/offset-requests.ts'
import { inOrder } from '../../client/partitions.ts'
import { viewOf } from '../../client/records.ts'
import type { Topics } from '../../client/routing/topic-leaders.ts'
import { validateTopicName } from '../../cluster/controller/topic-names.ts'
import { Consumer, type ConsumerContext, type Driver, notAssigned, type PartitionLag } from './consumer.ts'
import { Delivered } from './delivered.ts'
import { givingUpOf } from './giving-up.ts'
import type { MemberOptions, MemberSettings } from './member-options.ts'
import type { Reports } from './reports.ts'
import { type ReadFrom, timeOf } from './topic.ts'

/** The options of a member of a consumer group. */
export interface GroupOptions extends MemberOptions {
  /** Where a partition without a committed offset begins; `beginning` by default. */
  readonly from?: 'beginning' | 'end' | Exclude<ReadFrom, number>
  /** The default is `read_committed`. */
  readonly isolation?: 'read_committed' | 'read_uncommitted'
  /** By default `classic` is used only where the broker or the group refuses `consumer` (KIP-848). */
  readonly protocol?: 'consumer' | 'classic'
  /**
   * Makes it a static member: it keeps its partitions across a restart that is shorter than its session. Each process
   * needs its own.
   */
  readonly instanceId?: string
  /**
   * A record is given up after this many failures. By default it is retried for ever, or five times with
   * `deadLetterTopic`.
   */
  readonly maxAttempts?: number
  /**
   * A record that is given up is copied to this topic, with its error in the headers. Without it, the record is
   * skipped.
   */
  readonly deadLetterTopic?: string
}

/** Offsets that a program stores with its results. */
export interface StoredOffsets {
  /**
   * Returns the offset to resume at, and 0 for a new partition. It is called at each assignment, and after a handler
   * has failed.
   */
  load(topic: string, partition: number): number | Promise<number>
}

/** @internal How the records of a task get to the handler. */
export interface Handling {
  readonly order: HandlerOrder
  readonly hasOwnSignals: boolean
  readonly offsets?: StoredOffsets | undefined
  /** `onFinished` counts records that a batch handler has finished before its end. */
  handle(
    task: Task<Delivered>,
    partition: AssignedPartition<Delivered>,
    signal: AbortSignal,
    onFinished: (count: number) => void,
  ): unknown
}

/** @internal */
export const GROUP_OPTIONS = {
  from: ['string', 'object'],
  isolation: null,
  protocol: null,
  instanceId: ['string'],
  maxAttempts: null,
  deadLetterTopic: ['string'],
} as const

/** After its last handler a member has this long to commit and to give up a partition. */
const REVOCATION_MS = 15_000

/** @internal */
export function joinGroup(
  context: ConsumerContext,
  given: MemberSettings,
  options: GroupOptions,
  handling: Handling,
): Consumer {
  const {
    from = 'beginning',
    isolation = 'read_committed',
    protocol,
    instanceId,
    maxAttempts,
    deadLetterTopic,
  } = options
  if (typeof from === 'string') checkChoice('from', from, ['beginning', 'end'])
  checkChoice('isolation', isolation, ['read_committed', 'read_uncommitted'])
  if (protocol !== undefined) checkChoice('protocol', protocol, ['consumer', 'classic'])
  if (instanceId === '') throw new TypeError('instanceId is empty')
  if (maxAttempts !== undefined) checkWholeNumber('maxAttempts', maxAttempts, 1, Number.MAX_SAFE_INTEGER)
  const problem = deadLetterTopic === undefined ? null : validateTopicName(deadLetterTopic)
  if (problem !== null) throw new TypeError(`deadLetterTopic: ${problem}`)
  if (given.topics.includes(deadLetterTopic!))
    throw new TypeError(`deadLetterTopic is ${deadLetterTopic}, which is among topics`)

  const start = typeof from === 'string' ? from : { timestampMs: timeOf(from) }
  const settings = { ...given, ...handling, start, isolation, protocol, instanceId, maxAttempts, deadLetterTopic }
  return new Consumer(context, settings, {
    isShared: false,
    async start(topics, opening, reports) {
      const { router, beforeJoin } = context
      if (beforeJoin !== undefined) await opening.retry(`group ${given.group}`, () => beforeJoin(router, given.group))
      return new GroupMember(context, settings, topics, reports)
    },
  })
}

interface GroupSettings extends MemberSettings, Handling {
  readonly start: OffsetSpec
  readonly isolation: NonNullable<GroupOptions['isolation']>
  readonly protocol: GroupOptions['protocol']
  readonly instanceId: string | undefined
  readonly maxAttempts: number | undefined
}

class GroupMember implements Driver {
  readonly #settings: GroupSettings
  readonly #reading: Reading<Delivered>
  readonly #group: GroupReading<Delivered>

  constructor(context: ConsumerContext, settings: GroupSettings, topics: Topics, reports: Reports) {
    const { order, handle, offsets, handlerTimeoutMs } = settings
    const onFinished = (count: number) => {
      this.#reading.handledCount += count
    }
    this.#settings = settings
    this.#reading = new Reading<Delivered>({
      ...settings,
      router: context.router,
      budget: context.budget,
      untilEnd: false,
      isBulk: order === 'batch',
      givingUp: givingUpOf(context, settings, reports),
      handle: (task, partition, signal) => handle(task, partition, signal, onFinished),
      onError: (error, { topic, partition }, offset) => reports.onError(error, { topic, partition, offset }),
      decoderOf: (partition) => (records, batch) => this.#decode(partition, records, batch),
    })
    this.#group = new GroupReading(this.#reading, {
      groupId: settings.group,
      instanceId: settings.instanceId,
      topics,
      protocol: settings.protocol,
      rebalanceTimeoutMs: Math.min(handlerTimeoutMs + REVOCATION_MS, TIMER_MS_MAX),
      load: offsets && ((partition) => this.#load(offsets, partition)),
      onChange: (change, partitions) => reports.onChange(change, partitions),
    })
  }

  get handledCount(): number {
    return this.#reading.handledCount
  }

  get runningCount(): number {
    return this.#reading.runningCount
  }

  run(givingUp: AbortSignal): Promise<void> {
    return this.#group.run(givingUp)
  }

  setPaused(isPaused: boolean): void {
    this.#reading.setPaused(isPaused)
  }

  setPartitionPaused(name: string, isPaused: boolean): void {
    this.#reading.setPartitionPaused(name, isPaused)
  }

  seek(name: string, start: OffsetSpec): void {
    if (this.#settings.offsets) throw new UnsupportedError('seek: with offsets, load says where a partition goes on')
    if (!this.#group.seek(name, start)) throw notAssigned(name)
  }

  stop(): void {
    this.#reading.stop()
  }

  fail(error: unknown): void {
    this.#reading.fail(error)
  }

  abandon(reason: unknown): void {
    this.#reading.abandon(reason)
  }

  isReady(): Promise<boolean> {
    return this.#group.isReady()
  }

  overdueError(): Error | null {
    return this.#reading.failure ?? this.#group.uncommittedError('the coordinator has not responded in time')
  }

  /** A paused or stuck partition is not fetched, so its end has to be asked for. */
  async lag(): Promise<PartitionLag[]> {
    const isolationLevel = ISOLATION_LEVELS[this.#settings.isolation]
    const { partitions } = this.#reading
    const present = [...partitions.values()].filter(({ leaders }) => !leaders.isMissing)
    const asking = [...groupBy(present, ({ leaders }) => leaders)].flatMap(([leaders, ofTopic]) =>
      Array.from(
        groupBy(ofTopic, ({ partition }) => leaders.leadershipOf(partition).leaderId),
        ([leaderId, led]) =>
          leaders.atLeader(leaderId, (leader) => offsetsAt(leader, led, LATEST, { isolationLevel }), 'any'),
      ),
    )
    const ends = (await Promise.all(asking)).flat()
    return ends.sort(inOrder).map(({ topic, partition, errorCode, offset: end }) => {
      throwIfError(errorCode)
      const offset = partitions.get(`${topic}-${partition}`)?.resumePoint?.offset ?? null
      return { topic, partition, offset, lag: offset === null ? null : Math.max(0, end - offset) }
    })
  }

  #decode(partition: AssignedPartition<Delivered>, records: Delivered[], batch: Uint8Array): void {
    const epoch = batchLeaderEpoch(viewOf(batch), 0)
    const source = { group: this.#group, assigned: partition, isOrdered: this.#settings.order !== 'key', epoch }
    forEachRecord(batch, (offset, timestamp, key, value, headers) => {
      records.push(new Delivered(source, offset, timestamp, key, value, headers))
    })
  }

  async #load(offsets: StoredOffsets, { name, topic, partition }: AssignedPartition<Delivered>): Promise<number> {
    const offset: unknown = await this.#reading.withinTimeout(`${name}: offsets.load`, offsets.load(topic, partition))
    // Database drivers return a 64-bit integer as a string or a bigint.
    if (!/^\d{1,15}$/.test(`${offset}`))
      this.fail(new TypeError(`offsets.load has returned ${offset} for ${name}, not an offset`))
    return Number(offset)
  }
}
