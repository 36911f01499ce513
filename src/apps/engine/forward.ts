// Copies a local topic to a cluster, at least once and in order. A consumer group remembers how far it has come.

import { checkOptions } from '../../base/config/options.ts'
import { TIMER_MS_MAX } from '../../base/lib/timers.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { hasCode } from '../../client/client.ts'
import { AppendRefusedError, EngineClosedError, RecordTooLargeError } from '../../client/log/errors.ts'
import { type ConnectOptions, remoteLogOf } from '../node-api/connect.ts'
import type { Consumer } from '../node-api/consumer.ts'
import type { ConsumedBatch } from '../node-api/consuming.ts'
import type { ConsumedRecord } from '../node-api/delivered.ts'
import type { Log } from '../node-api/log.ts'
import type { Connect } from './local-log.ts'
import { passLostRanges } from './lost-ranges.ts'

/** The options of `Engine.forward`. */
export interface ForwardOptions {
  /** The remote topic. The default is the local one's name. */
  readonly to?: string | undefined
  /**
   * The local group that has the position. The default is `millrace-forward.TOPIC.TO`. Each destination needs its own.
   */
  readonly group?: string | undefined
}

/** @internal The engine whose records are forwarded. */
export interface ForwardSource {
  readonly log: Log
  readonly connect: Connect
  readonly notify: (message: string) => void
}

const PARTITIONS_AT_ONCE = 8
const CLOSE_MS = 2000
/** It waits for room after this many bytes, which is little beside the least memory that a log can have. */
const UNCHECKED_BYTES_MAX = 64 << 10
/** This stands for a record's headers, and for its promise. */
const RECORD_OVERHEAD_BYTES = 512
/** Two members of one group would each forward only some partitions. */
const groupsInUse = new WeakMap<Log, Set<string>>()

/** @internal */
export function forward(
  { log: local, connect, notify }: ForwardSource,
  topic: string,
  remote: Log | ConnectOptions,
  options: ForwardOptions,
): Consumer {
  checkOptions('forward', options, { to: ['string'], group: ['string'] })
  const { to = topic, group = `millrace-forward.${topic}.${to}` } = options
  const groups = groupsInUse.get(local) ?? new Set()
  if (groups.has(group)) throw new TypeError(`${topic} is being forwarded already: give each destination its own group`)
  // A send that never times out is never repeated as a new one, so an outage makes no duplicates.
  const own = isLog(remote) ? null : remoteLogOf({ onNotice: notify, sendTimeoutMs: TIMER_MS_MAX, ...remote })
  const onError = (error: unknown) => {
    if (error instanceof EngineClosedError) throw error
    notify(`forwarding ${topic}: ${(error as Error).message}`)
  }
  const limits = { concurrency: PARTITIONS_AT_ONCE, handlerTimeoutMs: TIMER_MS_MAX, closeTimeoutMs: CLOSE_MS }
  const giveUp = ({ partition, offset }: ConsumedRecord, error: Error) =>
    consumer.reports.onGivenUp(
      { topic, partition, offset, attempts: 1, error },
      `and is not forwarded: ${error.message}`,
    )
  const consumer: Consumer = local.consumeBatches(
    { ...limits, group, topics: [topic], holdRetention: true, onError },
    (batch) => copy(batch, own ?? (remote as Log), to, giveUp),
  )
  consumer.mayAbort = true
  passLostRanges(consumer, connect)
  groupsInUse.set(local, groups.add(group))
  consumer.onEnd = () => {
    groups.delete(group)
    own?.abort(new EngineClosedError('the forwarding has ended'))
  }
  return consumer
}

/** A key chooses its partition there. Other records of a partition stay together. */
async function copy(
  batch: ConsumedBatch,
  remote: Log,
  to: string,
  giveUp: (record: ConsumedRecord, error: Error) => void,
) {
  const target = await remote.topic(to)
  const { partitions } = target
  const send = (record: ConsumedRecord) => {
    const partition = record.key === null ? batch.partition % partitions : undefined
    return target.send(record, { partition }).then(succeeded, failed)
  }

  const sending: Promise<Error | null>[] = []
  let uncheckedBytes = UNCHECKED_BYTES_MAX
  for (const record of batch.records) {
    if (uncheckedBytes >= UNCHECKED_BYTES_MAX) await remote.ready()
    uncheckedBytes %= UNCHECKED_BYTES_MAX
    uncheckedBytes += RECORD_OVERHEAD_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0)
    sending.push(send(record))
  }

  // A refusal fails a whole batch. From there on the records go again one by one, which finds the culprits and keeps
  // the order.
  const errors = await Promise.all(sending)
  let isAlone = false
  for (const [i, record] of batch.records.entries()) {
    isAlone ||= errors[i] instanceof AppendRefusedError && isRecordsFault(errors[i])
    const error = isAlone ? await send(record) : errors[i]!
    if (error !== null && !isRecordsFault(error)) throw error
    if (error !== null) giveUp(record, error)
    batch.finish(record)
  }
}

const succeeded = () => null
const failed = (error: Error) => error

/** A missing right may be granted later, but these refusals are for what the record is. The engine's have no cause. */
function isRecordsFault(error: Error): boolean {
  if (error instanceof RecordTooLargeError) return true
  if (!(error instanceof AppendRefusedError)) return false
  return error.cause === undefined || hasCode(error.cause, ErrorCode.InvalidRecord, ErrorCode.InvalidTimestamp)
}

function isLog(remote: Log | ConnectOptions): remote is Log {
  if (typeof remote !== 'object' || remote === null)
    throw new TypeError('forward takes a log, or the options of connect')
  return 'consume' in remote
}
