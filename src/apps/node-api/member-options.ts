// `consume`, `consumeBatches` and `work` share these options.

import { isRegExp } from 'node:util/types'
import { checkOptions, checkWholeNumber, type OptionKinds } from '../../base/config/options.ts'
import { TIMER_MS_MAX } from '../../base/lib/timers.ts'
import { decodingBySchema, decodingJson } from './decoding.ts'
import { checkFailureOptions, FAILURE_OPTIONS, type FailureOptions } from './failure-options.ts'
import type { Schemas } from './schemas.ts'
import { type Decode, type JsonOptions, jsonDecoderOf } from './values.ts'

/** Handles a record, a batch or a job. The signal aborts when its result no longer counts. */
export type Handler<Item> = (item: Item, signal: AbortSignal) => unknown

/** Where a handler has failed. */
export interface FailurePlace {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
  /** The record's offset, or that of a batch's first. It is null for a failure of `offsets.load` or of a hook. */
  readonly offset: number | null
}

/** The options of every kind of consumer. */
export interface MemberOptions extends FailureOptions {
  /** The group's id. */
  readonly group: string
  /** The names of its topics, which must exist, and patterns, which also take topics that are created later. */
  readonly topics: readonly (string | RegExp)[]
  /** The number of handlers that may run at once; 1 by default. */
  readonly concurrency?: number | undefined
  /** A handler that shows no progress for this long is aborted, and has failed. The default is five minutes. */
  readonly handlerTimeoutMs?: number | undefined
  /**
   * `close` waits this long for running handlers, and then aborts them and rejects. The default is ten seconds, or the
   * time limit of the call of `close`.
   */
  readonly closeTimeoutMs?: number | undefined
  /**
   * Retention and compaction wait for the group, without a limit, until it is deleted. That is the default of a worker,
   * and not of a consumer. With `false` the group needs no hold, and keeps one that it has.
   */
  readonly holdRetention?: boolean | undefined
  /** Decodes each value by the schema that it names. */
  readonly schema?: boolean | undefined
  /** Gets each error of a handler, which is a notice by default. If it throws, the consumer ends with that error. */
  readonly onError?: ((error: unknown, place: FailurePlace) => void) | undefined
}

/** @internal */
export interface MemberSettings extends MemberOptions {
  readonly concurrency: number
  readonly handlerTimeoutMs: number
  readonly deadLetterTopic: string | undefined
  /** It is null if values stay bytes. */
  readonly decode: Decode | null
}

/** @internal This is the default of Kafka's `max.poll.interval.ms`. */
export const HANDLER_TIMEOUT_MS = 300_000

const MEMBER_OPTIONS: OptionKinds = {
  group: null,
  topics: null,
  concurrency: null,
  handlerTimeoutMs: null,
  closeTimeoutMs: null,
  holdRetention: ['boolean'],
  schema: ['boolean'],
  json: ['boolean', 'function'],
  onError: ['function'],
  ...FAILURE_OPTIONS,
}

/** @internal `kinds` has the further options of the call. */
export function memberSettings(
  call: string,
  schemas: Schemas,
  options: MemberOptions & Partial<JsonOptions>,
  kinds: OptionKinds,
  handler: unknown,
): MemberSettings {
  checkOptions(call, options, { ...MEMBER_OPTIONS, ...kinds })
  const { group, topics, onError, concurrency = 1, schema = false } = options
  const { handlerTimeoutMs = HANDLER_TIMEOUT_MS, closeTimeoutMs, maxAttempts, backoffMs } = options
  const deadLetterTopic = options.deadLetterTopic ?? undefined
  if (typeof group !== 'string' || group === '') throw new TypeError(`${call}: group is the id of a group`)
  const isTopic = (each: unknown) => typeof each === 'string' || isRegExp(each)
  if (!Array.isArray(topics) || topics.length === 0 || !topics.every(isTopic)) {
    throw new TypeError(`${call}: topics is an array of names and regular expressions`)
  }
  if (typeof handler !== 'function') throw new TypeError(`${call} takes a function as its second argument`)
  checkWholeNumber('concurrency', concurrency, 1, 10_000)
  checkWholeNumber('handlerTimeoutMs', handlerTimeoutMs, 1, TIMER_MS_MAX)
  if (closeTimeoutMs !== undefined) checkWholeNumber('closeTimeoutMs', closeTimeoutMs, 0, TIMER_MS_MAX)
  checkFailureOptions(options, topics)

  const decodeJson = jsonDecoderOf(options)
  if (schema) schemas.requireRegistry()
  const decode = schema ? decodingBySchema(schemas) : decodeJson && decodingJson(decodeJson, handlerTimeoutMs)
  const limits = { concurrency, handlerTimeoutMs, closeTimeoutMs }
  return { group, topics: [...new Set(topics)], ...limits, maxAttempts, backoffMs, deadLetterTopic, decode, onError }
}
