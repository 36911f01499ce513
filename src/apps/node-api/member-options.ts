// `consume`, `consumeBatches` and `work` share these options.
import { isRegExp } from 'node:util/types'
import { checkOptions, checkWholeNumber, type OptionKinds } from '../../base/config/options.ts'
import { TIMER_MS_MAX } from '../../base/lib/timers.ts'
import type { Schemas } from './schemas.ts'

/** Handles a record, a batch or a job. The signal aborts when its result no longer counts. */
export type Handler<Item> = (item: Item, signal: AbortSignal) => unknown

/** Where a handler has failed. */
export interface FailurePlace {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
  /** The record's offset, or that of a batch's first. It is null for a failure of `offsets.load`. */
  readonly offset: number | null
}

/** The options of every kind of consumer. */
export interface MemberOptions {
  /** The group's id. */
  readonly group: string
  /** The names of its topics, which must exist, and patterns, which also take topics that are created later. */
  readonly topics: readonly (string | RegExp)[]
  /** The number of handlers that may run at once; 1 by default. */
  readonly concurrency?: number
  /** A handler that runs longer is aborted, its member leaves, and `closed` rejects. The default is five minutes. */
  readonly handlerTimeoutMs?: number
  /**
   * `close` waits this long for running handlers, and then aborts them. The default is ten seconds, or the time limit
   * of the log's `close`.
   */
  readonly closeTimeoutMs?: number
  /** Decodes each value by the schema that it names. */
  readonly schema?: boolean
  /** Gets each error of a handler, which is a notice by default. If it throws, the consumer ends with that error. */
  readonly onError?: (error: unknown, place: FailurePlace) => void
}

/** @internal */
export interface MemberSettings extends Required<Omit<MemberOptions, 'onError' | 'closeTimeoutMs'>> {
  readonly closeTimeoutMs: number | undefined
  readonly onError: MemberOptions['onError']
  readonly deadLetterTopic?: string | undefined
}

const MEMBER_OPTIONS: OptionKinds = {
  group: null,
  topics: null,
  concurrency: null,
  handlerTimeoutMs: null,
  closeTimeoutMs: null,
  schema: ['boolean'],
  onError: ['function'],
}

/** @internal `kinds` has the further options of the call. */
export function memberSettings(
  call: string,
  schemas: Schemas,
  options: MemberOptions,
  kinds: OptionKinds,
  handler: unknown,
): MemberSettings {
  checkOptions(call, options, { ...MEMBER_OPTIONS, ...kinds })
  const { group, topics, onError, concurrency = 1, schema = false } = options
  const { handlerTimeoutMs = 300_000, closeTimeoutMs } = options
  if (typeof group !== 'string' || group === '') throw new TypeError(`${call}: group is the id of a group`)
  const isTopic = (each: unknown) => typeof each === 'string' || isRegExp(each)
  if (!Array.isArray(topics) || topics.length === 0 || !topics.every(isTopic)) {
    throw new TypeError(`${call}: topics is an array of names and regular expressions`)
  }
  if (typeof handler !== 'function') throw new TypeError(`${call} takes a function as its second argument`)
  checkWholeNumber('concurrency', concurrency, 1, 10_000)
  checkWholeNumber('handlerTimeoutMs', handlerTimeoutMs, 1, TIMER_MS_MAX)
  if (closeTimeoutMs !== undefined) checkWholeNumber('closeTimeoutMs', closeTimeoutMs, 0, TIMER_MS_MAX)
  if (schema) schemas.requireRegistry()
  return { group, topics: [...new Set(topics)], concurrency, handlerTimeoutMs, closeTimeoutMs, schema, onError }
}
