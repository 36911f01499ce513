// The time limit of a log's or a consumer's `close`.
import { checkOptions, checkWholeNumber } from '../../base/config/options.ts'
import { TIMER_MS_MAX } from '../../base/lib/timers.ts'

/** The options of `close`. */
export interface CloseOptions {
  /**
   * After this time it waits no longer, and rejects if anything was left undone. Handlers are aborted two seconds
   * earlier, or at half of a shorter limit, so that what they have finished can be committed.
   */
  readonly timeoutMs?: number | undefined
}

const EXIT_CODE_MAX = 255

/** @internal A listener such as `process.on('SIGTERM', close)` passes other arguments: a signal, or an exit code. */
export function closeTimeoutOf(options: CloseOptions | undefined): number | undefined {
  const given: unknown = options
  if (typeof given === 'number' && given > EXIT_CODE_MAX)
    throw new TypeError(`close takes an object, as in close({ timeoutMs: ${given} })`)
  if (typeof options !== 'object' || options === null) return undefined
  const isPlain = Object.getPrototypeOf(options) === Object.prototype
  checkOptions('close', isPlain ? options : {}, { timeoutMs: null }, options.timeoutMs === undefined)
  if (options.timeoutMs === undefined) return undefined
  checkWholeNumber('timeoutMs', options.timeoutMs, 0, TIMER_MS_MAX)
  return options.timeoutMs
}
