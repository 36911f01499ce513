// `consume` and `consumeBatches`: their options, and how each calls a program's handler.

import { checkChoice, checkWholeNumber } from '../../base/config/options.ts'
import { realClock } from '../../base/lib/real-env.ts'
import type { AssignedPartition } from '../../client/consumer/assigned-partition.ts'
import type { Task } from '../../client/consumer/partition-work.ts'
import type { Consumer, ConsumerContext } from './consumer.ts'
import { type ConsumedRecord, Delivered } from './delivered.ts'
import { GROUP_OPTIONS, type GroupOptions, type Handling, joinGroup, type StoredOffsets } from './group-member.ts'
import { type Handler, memberSettings } from './member-options.ts'
import { handleChannel, traceHandler } from './tracing.ts'

/** The fetched records of one partition. */
export interface ConsumedBatch<Value = Buffer> {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
  /** At least one record, in the order of their offsets. */
  readonly records: readonly ConsumedRecord<Value>[]
  /**
   * With `offsets`, what must be stored now: the result of `load`, or the last batch's `next`. Otherwise the first
   * record's offset.
   */
  readonly from: number
  /** The offset to resume at after this batch. */
  readonly next: number
  /**
   * Counts this record and all before it as finished, even if the handler throws later. They are committed while it
   * runs.
   */
  finish(record: ConsumedRecord<Value>): void
}

/** The options of `consume`. */
export interface ConsumeOptions extends GroupOptions {
  /** The records that are handled one after the other: those of a partition, by default, or those of a key. */
  readonly order?: 'partition' | 'key'
}

/** The options of `consumeBatches`. */
export interface BatchOptions extends GroupOptions {
  /** These take the place of the group's offsets, which then only show the lag. */
  readonly offsets?: StoredOffsets
  /** The most records in one batch. By default a batch has all that is fetched of its partition. */
  readonly maxRecords?: number
}

/** @internal */
export function consume<Value>(
  context: ConsumerContext,
  options: ConsumeOptions,
  given: Handler<ConsumedRecord<Value>>,
): Consumer {
  const settings = memberSettings('consume', context.schemas, options, { ...GROUP_OPTIONS, order: null }, given)
  const { order = 'partition' } = options
  checkChoice('order', order, ['partition', 'key'])
  const handler = given as Handler<ConsumedRecord<unknown>>
  const traced = (record: Delivered, signal: AbortSignal) =>
    traceHandler(settings.group, [record], () => handler(record, signal))
  const call = (record: Delivered, signal: AbortSignal) =>
    handleChannel.hasSubscribers ? traced(record, signal) : handler(record, signal)
  const handle: Handling['handle'] = settings.schema
    ? async (task, _, signal) => call(await decoded(context, task, task.index), signal)
    : ({ records, index }, _, signal) => call(records[index]!, signal)
  // A signal costs more than a record, so a handler that names only its record gets none of its own.
  return joinGroup(context, settings, options, { order, handle, hasOwnSignals: handler.length !== 1 })
}

/** @internal */
export function consumeBatches<Value>(
  context: ConsumerContext,
  options: BatchOptions,
  given: Handler<ConsumedBatch<Value>>,
): Consumer {
  const kinds = { ...GROUP_OPTIONS, offsets: null, maxRecords: null }
  const settings = memberSettings('consumeBatches', context.schemas, options, kinds, given)
  const { offsets, maxRecords = Number.MAX_SAFE_INTEGER } = options
  if (offsets !== undefined) checkStoredOffsets(options)
  checkWholeNumber('maxRecords', maxRecords, 1, Number.MAX_SAFE_INTEGER)
  const handler = given as Handler<ConsumedBatch<unknown>>

  const handle: Handling['handle'] = async (task, partition, signal, onFinished) => {
    const first = task.index
    const isAlone = task.records[first]!.offset < partition.isolateUntilOffset
    task.end = isAlone ? first + 1 : Math.min(first + maxRecords, task.records.length)
    const records = settings.schema ? await decodedPart(context, task) : task.records.slice(first, task.end)
    const next = task.records[task.end]?.offset ?? task.next
    let isRunning = true
    const batch: ConsumedBatch<unknown> = {
      topic: partition.topic,
      partition: partition.partition,
      records,
      from: partition.stored ?? records[0]!.offset,
      next,
      finish(record) {
        if (isRunning) onFinished(finishUpTo(task, partition, record))
      },
    }
    Delivered.endBatchWith(batch, records.at(-1)!)
    try {
      const run = () => handler(batch, signal)
      await (handleChannel.hasSubscribers ? traceHandler(settings.group, records, run) : run())
    } finally {
      isRunning = false
    }
    if (partition.stored !== null) partition.stored = next
    return task.end - task.index
  }
  return joinGroup(context, settings, options, { order: 'batch', handle, hasOwnSignals: true, offsets })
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

/** Returns the number of records that are newly finished. */
function finishUpTo(
  task: Task<Delivered>,
  partition: AssignedPartition<Delivered>,
  { offset }: ConsumedRecord<unknown>,
): number {
  if (partition.stored !== null) throw new TypeError('with offsets, the stored offset says what is finished')
  if (!Number.isInteger(offset)) throw new TypeError('finish takes a record of the batch')
  const before = task.index
  while (!partition.isLost && task.index < task.end && task.records[task.index]!.offset <= offset) {
    task.index++
    task.failureCount = 0
  }
  return task.index - before
}

/** The batch ends before a record that cannot be decoded. That one then fails in a call of its own. */
async function decodedPart(context: ConsumerContext, task: Task<Delivered>): Promise<Delivered[]> {
  const records: Delivered[] = []
  try {
    for (let index = task.index; index < task.end; index++) records.push(await decoded(context, task, index))
  } catch (error) {
    task.end = task.index + Math.max(1, records.length)
    if (records.length === 0) throw error
  }
  return records
}

/** The wait for the registry is not the handler's time. */
async function decoded({ schemas }: ConsumerContext, task: Task<Delivered>, index: number): Promise<Delivered> {
  const record = task.records[index]!
  task.beganMs = Number.POSITIVE_INFINITY
  try {
    return Delivered.withValue(record, await schemas.decode(record.topic, record))
  } finally {
    task.beganMs = realClock.nowMs()
  }
}
