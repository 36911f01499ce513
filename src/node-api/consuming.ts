// `consume` and `consumeBatches`: a program's handler in a consumer group.
import type { AssignedPartition } from '../client/consumer/assigned-partition.ts'
import { GroupReading } from '../client/consumer/group-reading.ts'
import type { Mark } from '../client/consumer/partition-work.ts'
import { Reading, type ReadingOptions } from '../client/consumer/reading.ts'
import { forEachRecord } from '../client/log/log-batch.ts'
import type { LogHeader, LogRecord } from '../client/log/records.ts'
import { viewOf } from '../client/records.ts'
import { checkChoice } from '../config/options.ts'
import { TIMER_MS_MAX } from '../lib/timers.ts'
import { batchLeaderEpoch } from '../wire/record-batch.ts'
import {
  Consumer,
  type ConsumerContext,
  type Handler,
  type MemberOptions,
  type MemberSettings,
  memberSettings,
} from './consumer.ts'
import { type ReadFrom, timeOf } from './topic.ts'

/** A record that a group has delivered. Its key and value share the memory of what was fetched with them. */
export interface ConsumedRecord<Value = Buffer> extends LogRecord<Value> {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
}

/** The fetched records of one partition. */
export interface ConsumedBatch<Value = Buffer> {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
  /** At least one record, in the order of their offsets. */
  readonly records: readonly ConsumedRecord<Value>[]
  /** With `offsets`, what must be stored now: the result of `load`, or the last batch's `next`. Otherwise the first record's offset. */
  readonly from: number
  /** The offset to resume at after this batch. */
  readonly next: number
}

/** The options of a member of a consumer group. */
export interface GroupOptions extends MemberOptions {
  /** Where a partition without a committed offset begins; `beginning` by default. */
  readonly from?: 'beginning' | 'end' | Exclude<ReadFrom, number>
  /** The default is `read_committed`. */
  readonly isolation?: 'read_committed' | 'read_uncommitted'
  /** By default `classic` is used only where the broker or the group refuses `consumer` (KIP-848). */
  readonly protocol?: 'consumer' | 'classic'
}

/** The options of `consume`. */
export interface ConsumeOptions extends GroupOptions {
  /** The records that are handled one after the other: those of a partition, by default, or those of a key. */
  readonly order?: 'partition' | 'key'
}

/** Offsets that a program stores with its results. */
export interface StoredOffsets {
  /** Returns the offset to resume at, and 0 for a new partition. It is called at each assignment, and after a handler has failed. */
  load(topic: string, partition: number): number | Promise<number>
}

/** The options of `consumeBatches`. */
export interface BatchOptions extends GroupOptions {
  /** These take the place of the group's offsets, which then only show the lag. */
  readonly offsets?: StoredOffsets
}

/** @internal The assignment that has delivered a record. */
export interface Source {
  readonly group: GroupReading<Delivered>
  readonly of: AssignedPartition<Delivered>
  readonly isOrdered: boolean
  readonly epoch: number
}

/** @internal */
export class Delivered implements ConsumedRecord {
  declare readonly topic: string
  declare readonly partition: number
  declare readonly offset: number
  declare readonly timestamp: number
  declare readonly key: Buffer | null
  declare readonly value: Buffer | null
  declare readonly headers: readonly LogHeader[]
  readonly #source: Source

  constructor(
    source: Source,
    offset: number,
    timestamp: number,
    key: Buffer | null,
    value: Buffer | null,
    headers: readonly LogHeader[],
  ) {
    this.#source = source
    this.topic = source.of.topic
    this.partition = source.of.partition
    this.offset = offset
    this.timestamp = timestamp
    this.key = key
    this.value = value
    this.headers = headers
  }

  static withValue(record: Delivered, value: unknown): Delivered {
    return new Delivered(record.#source, record.offset, record.timestamp, record.key, value as Buffer, record.headers)
  }

  /** Returns the offset after a record or a batch that a handler was given, or null for anything else. */
  static after(given: object): (Source & Mark) | null {
    if (given instanceof Delivered) return { ...given.#source, offset: given.offset + 1 }
    return batchEnds.get(given) ?? null
  }
}

const batchEnds = new WeakMap<object, Source & Mark>()
const GROUP_OPTIONS = { from: ['string', 'object'], isolation: null, protocol: null } as const
/** After its last handler a member has this long to commit and to give up a partition. */
const REVOCATION_MS = 15_000

type Handling = Pick<ReadingOptions<Delivered>, 'order' | 'handle'>

/** @internal */
export function consume<Value>(
  context: ConsumerContext,
  options: ConsumeOptions,
  given: Handler<ConsumedRecord<Value>>,
): Consumer {
  const settings = memberSettings('consume', context, options, { ...GROUP_OPTIONS, order: null }, given)
  const { order = 'partition' } = options
  checkChoice('order', order, ['partition', 'key'])
  const handler = given as Handler<ConsumedRecord<unknown>>
  const handle: Handling['handle'] = settings.schema
    ? async ({ records, index }, { signal }) => handler(await decoded(context, records[index]!), signal)
    : ({ records, index }, { signal }) => handler(records[index]!, signal)
  return join(context, settings, options, { order, handle })
}

/** @internal */
export function consumeBatches<Value>(
  context: ConsumerContext,
  options: BatchOptions,
  handler: Handler<ConsumedBatch<Value>>,
): Consumer {
  const settings = memberSettings('consumeBatches', context, options, { ...GROUP_OPTIONS, offsets: null }, handler)
  const { offsets, from } = options
  if (offsets !== undefined && typeof offsets?.load !== 'function') throw new TypeError('offsets.load is a function')
  if (offsets !== undefined && from !== undefined)
    throw new TypeError('with offsets, load says where to begin, and from does not')
  const handle: Handling['handle'] = async (task, of) => {
    // The handler may change its array.
    const records = task.records.slice()
    if (settings.schema) for (const [i, record] of records.entries()) records[i] = await decoded(context, record)
    const batch = {
      topic: of.topic,
      partition: of.partition,
      records,
      from: of.stored ?? records[0]!.offset,
      next: task.next,
    }
    batchEnds.set(batch, Delivered.after(records.at(-1)!)!)
    await handler(batch as ConsumedBatch<unknown> as ConsumedBatch<Value>, of.signal)
    if (of.stored !== null) of.stored = task.next
    return task.records.length
  }
  return join(context, settings, options, { order: 'batch', handle })
}

function join(context: ConsumerContext, settings: MemberSettings, options: BatchOptions, handling: Handling): Consumer {
  const { from = 'beginning', isolation = 'read_committed', protocol, offsets } = options
  if (typeof from === 'string') checkChoice('from', from, ['beginning', 'end'])
  checkChoice('isolation', isolation, ['read_committed', 'read_uncommitted'])
  if (protocol !== undefined) checkChoice('protocol', protocol, ['consumer', 'classic'])
  const start = typeof from === 'string' ? from : { timestampMs: timeOf(from) }
  const { router, budget, beforeJoin } = context
  const { group: groupId, concurrency, handlerTimeoutMs } = settings
  return new Consumer(context, settings, async (topics, opening) => {
    if (beforeJoin !== undefined) await opening.retry(`group ${groupId}`, () => beforeJoin(router, groupId))
    const reading = new Reading<Delivered>({
      ...{ ...handling, router, budget, start, isolation, concurrency, handlerTimeoutMs },
      ...{ untilEnd: false, isBulk: handling.order === 'batch' },
      onError: (error, { topic, partition }, offset) => settings.onError(error, { topic, partition, offset }),
      decoderOf: (of) => (records, batch) => {
        const source = { group, of, isOrdered: handling.order !== 'key', epoch: batchLeaderEpoch(viewOf(batch), 0) }
        forEachRecord(batch, (offset, timestamp, key, value, headers) => {
          records.push(new Delivered(source, offset, timestamp, key, value, headers))
        })
      },
    })
    const rebalanceTimeoutMs = Math.min(handlerTimeoutMs + REVOCATION_MS, TIMER_MS_MAX)
    const load = offsets && loaderOf(offsets, reading)
    const group: GroupReading<Delivered> = new GroupReading(reading, {
      groupId,
      topics,
      protocol,
      rebalanceTimeoutMs,
      load,
    })
    return Object.assign(reading, { run: (givingUp: AbortSignal) => group.run(givingUp) })
  })
}

function loaderOf(offsets: StoredOffsets, reading: Reading<Delivered>) {
  return async (of: AssignedPartition<Delivered>): Promise<number> => {
    const offset: unknown = await reading.withinTimeout(
      `${of.name}: offsets.load`,
      offsets.load(of.topic, of.partition),
    )
    // Database drivers return a 64-bit integer as a string or a bigint.
    if (!/^\d{1,15}$/.test(`${offset}`))
      reading.fail(new TypeError(`offsets.load has returned ${offset} for ${of.name}, not an offset`))
    return Number(offset)
  }
}

async function decoded({ schemas }: ConsumerContext, record: Delivered): Promise<Delivered> {
  return Delivered.withValue(record, await schemas.decode(record.topic, record))
}
