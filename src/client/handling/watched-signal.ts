// A handler's second argument: an AbortSignal that tells whether the handler has used it.
//
// A signal costs more than a record, so one that nobody has used may serve the next call too. And a stop may void only
// the words of a handler that can have heard of it. A function's `length` proves neither, since any wrapper hides it.
//
// Invariant: a use that goes unseen, as by a runtime's native `fetch`, only means that a stop waits for the handler.

const WATCHER = Symbol('millrace watcher')

type Watched = AbortSignal & { [WATCHER]: WatchedSignal }

const PLAIN: AbortSignal = Object.getPrototypeOf(new AbortController().signal)
/** Whatever obeys a signal goes through one of these three. */
const WATCHING = Object.setPrototypeOf(
  {
    get aborted(): boolean {
      ;(this as unknown as Watched)[WATCHER].noteUse()
      return Reflect.get(PLAIN, 'aborted', this)
    },
    throwIfAborted(this: Watched): void {
      this[WATCHER].noteUse()
      PLAIN.throwIfAborted.call(this)
    },
    addEventListener(this: Watched, ...given: Parameters<AbortSignal['addEventListener']>): void {
      PLAIN.addEventListener.apply(this, given)
      this[WATCHER].hasListener = true
      this[WATCHER].noteUse()
    },
  },
  PLAIN,
)

export class WatchedSignal {
  readonly #controller = new AbortController()
  readonly signal: AbortSignal = this.#controller.signal
  /** This is true once it has been read, listened to or aborted. */
  isUsed = false
  hasListener = false
  isAborted = false
  /** It hears of each use, and may abort the signal before the handler gets its answer. */
  holder: { onSignalUsed(): void } | null = null

  constructor() {
    Object.setPrototypeOf(this.signal, WATCHING)
    ;(this.signal as Watched)[WATCHER] = this
  }

  noteUse(): void {
    this.isUsed = true
    if (!this.isAborted) this.holder?.onSignalUsed()
  }

  abort(reason: unknown): void {
    this.isUsed = true
    this.isAborted = true
    this.#controller.abort(reason)
  }
}

/** The calls of one consumer share the signals that their handlers have not used. With null each has its own. */
export type SpareSignals = WatchedSignal[] | null

/** A handler that names its signal may keep it unread, and must not find it aborted for another record. */
export function spareSignalsFor(handler: (...given: never[]) => unknown): SpareSignals {
  return handler.length === 1 ? [] : null
}
