// `consume` and `consumeBatches`: their options, and how each calls a program's handler.

import { checkChoice, checkWholeNumber } from '../../base/config/options.ts'
import { realClock } from '../../base/lib/real-env.ts'
import type { Attempt } from '../../client/consumer/handler-failures.ts'
import type { HandlerCall } from '../../client/handling/handler-call.ts'
import { spareSignalsFor } from '../../client/handling/watched-signal.ts'
import type { Consumer, ConsumerContext } from './consumer.ts'
import { type ConsumedRecord, Delivered, type DeliveredRecord } from './delivered.ts'
import type { Delivery } from './delivery.ts'
import { GROUP_OPTIONS, type GroupOptions, type Handling, joinGroup, type StoredOffsets } from './group-member.ts'
import { type Handler, memberSettings } from './member-options.ts'
import { epochText } from './stored-positions.ts'
import { handleChannel, traceHandler } from './tracing.ts'
import type { Decode } from './values.ts'

/**
 * The fetched records of one partition. Its `release` and `reject` apply to all that are not finished. Each record has
 * those words too: a rejected one is given up alone, and a released one comes again with all that follow it.
 */
export interface ConsumedBatch<Value = Buffer> extends Delivery {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
  /** At least one record, in the order of their offsets. */
  readonly records: readonly DeliveredRecord<Value>[]
  /**
   * With `offsets`, what must be stored now: the `next` of `load`, or that of the last batch. Otherwise the first
   * record's offset.
   */
  readonly from: number
  /** The offset to resume at after this batch. */
  readonly next: number
  /** A text to store with `next`. It tells a later consumer whether the log before that offset is still the same. */
  readonly epoch: string
  /**
   * Counts this record and all before it as finished, even if the handler throws later. They are committed while it
   * runs, and its time limit counts anew.
   */
  finish(record: ConsumedRecord<Value>): void
}

/** The options of `consume`. */
export interface ConsumeOptions extends GroupOptions {
  /** The records that are handled one after the other: those of a partition, by default, or those of a key. */
  readonly order?: 'partition' | 'key' | undefined
}

/** The options of `consumeBatches`. */
export interface BatchOptions extends GroupOptions {
  /** These take the place of the group's offsets, which then only show the lag. */
  readonly offsets?: StoredOffsets | undefined
  /** The most records in one batch. By default a batch has all that is fetched of its partition. */
  readonly maxRecords?: number | undefined
}

/** @internal */
export function consume(context: ConsumerContext, options: ConsumeOptions, given: Handler<never>): Consumer {
  const settings = memberSettings('consume', context.schemas, options, { ...GROUP_OPTIONS, order: null }, given)
  const { order = 'partition' } = options
  checkChoice('order', order, ['partition', 'key'])
  const { group, decode } = settings
  const handler = given as Handler<Delivered>
  const traced = (call: HandlerCall, record: Delivered, signal: AbortSignal) =>
    traceHandler(context, call, { group, records: [record], isBatch: false, run: () => handler(record, signal) })

  function run(attempt: Attempt<Delivered>, fetched: Delivered): unknown {
    const record = Delivered.handTo(attempt.call, fetched, attempt.task.failureCount + 1)
    const { signal } = attempt.call
    return handleChannel.hasSubscribers ? traced(attempt.call, record, signal) : handler(record, signal)
  }

  const handle: Handling['handle'] =
    decode === null
      ? (attempt) => run(attempt, attempt.task.records[attempt.task.index]!)
      : (attempt) => {
          const record = decoded(decode, attempt, attempt.task.index)
          return 'then' in record ? record.then((each) => run(attempt, each)) : run(attempt, record)
        }
  return joinGroup(context, settings, options, { order, handle, spareSignals: spareSignalsFor(handler) })
}

/** @internal */
export function consumeBatches(context: ConsumerContext, options: BatchOptions, given: Handler<never>): Consumer {
  const kinds = { ...GROUP_OPTIONS, offsets: null, maxRecords: null }
  const settings = memberSettings('consumeBatches', context.schemas, options, kinds, given)
  const { offsets, maxRecords = Number.MAX_SAFE_INTEGER } = options
  if (offsets !== undefined) checkStoredOffsets(options)
  checkWholeNumber('maxRecords', maxRecords, 1, Number.MAX_SAFE_INTEGER)
  const { group, decode } = settings
  const handler = given as Handler<ConsumedBatch>

  const handle: Handling['handle'] = async (attempt, passFinished) => {
    const { task, partition, call } = attempt
    const first = task.index
    const isAlone = task.records[first]!.offset < partition.isolateUntilOffset
    const endMax = isAlone ? first + 1 : Math.min(first + maxRecords, task.records.length)
    const records = decode === null ? task.records.slice(first, endMax) : await decodedPart(decode, attempt, endMax)
    const end = first + records.length
    for (let i = 0; i < records.length; i++) records[i] = Delivered.handTo(call, records[i]!, task.failureCount + 1)
    call.lastOffset = records.at(-1)!.offset

    const next = task.records[end]?.offset ?? task.next
    const batch = batchOf(attempt, records, next, passFinished)
    const { signal } = call
    const run = () => handler(batch, signal)
    await (handleChannel.hasSubscribers ? traceHandler(context, call, { group, records, isBatch: true, run }) : run())
    if (partition.stored !== null && call.isPlain) partition.stored = next
    return end - task.index
  }
  return joinGroup(context, settings, options, { order: 'batch', handle, offsets, spareSignals: null })
}

function batchOf(
  attempt: Attempt<Delivered>,
  records: readonly Delivered[],
  next: number,
  passFinished: (attempt: Attempt<Delivered>) => void,
): ConsumedBatch {
  const { partition, call } = attempt
  // The handler may reorder or empty the array that it gets.
  const inOrder = [...records]
  const first = inOrder[0]!
  const unfinished = () => inOrder.filter(({ offset }) => offset > call.finishedOffset)
  const batch: Omit<ConsumedBatch, 'stopping'> = {
    topic: partition.topic,
    partition: partition.partition,
    records,
    from: partition.stored ?? first.offset,
    next,
    epoch: epochText(partition, attempt.task.epoch),
    deliveryCount: first.deliveryCount,
    finish(record) {
      if (!call.isRunning || !call.has(first.offset)) return
      if (partition.stored !== null) throw new TypeError('with offsets, the stored offset says what is finished')
      if (!Number.isInteger(record?.offset)) throw new TypeError('finish takes a record of the batch')
      call.finish(record.offset)
      passFinished(attempt)
    },
    release(options) {
      for (const record of unfinished()) if (!call.rejected?.has(record.offset)) record.release(options)
    },
    reject(cause) {
      for (const record of unfinished()) record.reject(cause)
    },
    renew: first.renew,
  }
  Delivered.endBatchWith(batch, inOrder.at(-1)!)
  // It is not enumerable, so that a spread or a logger does not count as reading it.
  return Object.defineProperty(batch, 'stopping', { get: () => first.stopping }) as ConsumedBatch
}

function checkStoredOffsets({ offsets, from, maxAttempts, deadLetterTopic }: BatchOptions): void {
  if (typeof offsets?.load !== 'function') throw new TypeError('offsets.load is a function')
  if (from !== undefined) throw new TypeError('with offsets, load says where to begin, and from does not')
  if ((maxAttempts ?? deadLetterTopic) !== undefined) {
    throw new TypeError(
      'with offsets only the handler can pass a record, so maxAttempts and deadLetterTopic do not apply',
    )
  }
}

/** The batch ends before a record that cannot be decoded. That one then fails in a call of its own. */
async function decodedPart(decode: Decode, attempt: Attempt<Delivered>, end: number): Promise<Delivered[]> {
  const records: Delivered[] = []
  try {
    for (let index = attempt.task.index; index < end; index++) {
      const record = decoded(decode, attempt, index)
      records.push('then' in record ? await record : record)
    }
  } catch (error) {
    if (records.length === 0) throw error
  }
  return records
}

/** The wait for the registry is not the handler's time. */
function decoded(decode: Decode, { task, call }: Attempt<Delivered>, index: number): Delivered | Promise<Delivered> {
  const record = task.records[index]!
  const value = decode(record.topic, record)
  if (typeof (value as PromiseLike<unknown> | null)?.then !== 'function') return Delivered.withValue(record, value)
  call.renewedMs = Number.POSITIVE_INFINITY
  return Promise.resolve(value)
    .then((each) => Delivered.withValue(record, each))
    .finally(() => {
      call.renewedMs = realClock.nowMs()
    })
}
