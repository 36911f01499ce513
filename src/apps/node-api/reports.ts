// Tells a program what happens to its consumer: by its `onError`, by events, and otherwise by notices.

import type { EventEmitter } from 'node:events'
import { realClock } from '../../base/lib/real-env.ts'
import { within } from '../../base/lib/within.ts'
import { FencedError } from '../../client/log/errors.ts'
import type { Notify } from '../../client/routing/retries.ts'
import { stackOf } from './failure-text.ts'
import type { FailurePlace, MemberSettings } from './member-options.ts'

/** One partition of a topic. */
export interface PartitionName {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
}

/** A record or a job that no handler will get again. */
export interface GivenUp extends PartitionName {
  /** The record's offset. */
  readonly offset: number
  /** How often it was tried. */
  readonly attempts: number
  /** The last attempt has thrown this error, or has passed it to `reject`. It is undefined if there is none. */
  readonly error: unknown
}

/** The events of a consumer, with their arguments. */
export interface ConsumerEvents {
  /**
   * A consumer group has given it these partitions. None of their handlers has run yet, and none waits for a listener.
   */
  assigned: [partitions: PartitionName[]]
  /** It no longer has these partitions. Their handlers have ended, or are aborted. */
  revoked: [partitions: PartitionName[]]
  /** Without a listener, this is a notice. */
  givenUp: [record: GivenUp]
}

/** An outage makes every handler fail. Ten notices in ten seconds show its cause, and leave the log readable. */
const FAILURE_NOTICES_MAX = 10
const FAILURE_WINDOW_MS = 10_000

/** @internal */
export class Reports {
  failedCount = 0
  givenUpCount = 0
  /** A batch that cannot be read ends the consumer. The engine's `forward` replaces this, and seeks past a loss. */
  onUnreadable: (error: Error, partition: PartitionName, offset: number) => void = (error) => {
    throw error
  }
  readonly #settings: MemberSettings
  readonly #events: EventEmitter<ConsumerEvents>
  readonly #notify: Notify
  readonly #notified = new Set<string>()
  #windowEndMs = 0
  #noticeCount = 0
  #omittedCount = 0

  constructor(settings: MemberSettings, events: EventEmitter<ConsumerEvents>, notify: Notify) {
    this.#settings = settings
    this.#events = events
    this.#notify = notify
  }

  notify(message: string): void {
    this.#notify(`group ${this.#settings.group}: ${message}`)
  }

  /** This is for a lasting cause, which every job would meet. */
  notifyOnce(message: string): void {
    if (this.#notified.has(message)) return
    this.#notified.add(message)
    this.notify(message)
  }

  /** Throws, or rejects, if the consumer is to end. `code` names what has failed, if the place has no offset. */
  onError(error: unknown, place: FailurePlace, code = 'offsets.load'): unknown {
    this.failedCount++
    // No retry can succeed after this.
    if (error instanceof FencedError) throw error
    const { onError } = this.#settings
    return onError === undefined ? this.#noteFailure(error, place, code) : this.#withinTimeout(onError(error, place))
  }

  /** An `onError` may hang for the same cause as its handler, and must not hold up the next attempt for ever. */
  async #withinTimeout(running: unknown): Promise<void> {
    const { handlerTimeoutMs } = this.#settings
    await within(handlerTimeoutMs, running, {
      onOverdue: () => this.notify(`onError has run for over ${handlerTimeoutMs} ms, and is no longer waited for`),
    })
  }

  onChange(change: 'assigned' | 'revoked', partitions: PartitionName[]): void {
    this.#emit(change, partitions)
  }

  /** `fate` ends the notice. It is null if the program has decided itself, and needs none. */
  onGivenUp(givenUp: GivenUp, fate: string | null): void {
    const { topic, partition, offset, attempts } = givenUp
    this.givenUpCount++
    if (this.#events.listenerCount('givenUp') > 0) this.#emit('givenUp', givenUp)
    else if (fate !== null)
      this.notify(`${topic}-${partition}: offset ${offset} is given up after attempt ${attempts}, ${fate}`)
  }

  #noteFailure(error: unknown, { topic, partition, offset }: FailurePlace, code: string): void {
    if (realClock.nowMs() >= this.#windowEndMs) {
      this.#windowEndMs = realClock.nowMs() + FAILURE_WINDOW_MS
      this.#noticeCount = 0
    }
    if (++this.#noticeCount > FAILURE_NOTICES_MAX) {
      this.#omittedCount++
      return
    }
    const what = offset === null ? code : `the handler of offset ${offset}`
    const others = this.#omittedCount > 0 ? `, as have ${this.#omittedCount} without a notice` : ''
    this.#omittedCount = 0
    this.notify(`${topic}-${partition}: ${what} has failed${others}: ${stackOf(error)}`)
  }

  #emit<Name extends keyof ConsumerEvents>(name: Name, argument: ConsumerEvents[Name][0]): void {
    emitHarmlessly(this.#events, (message) => this.notify(message), name, argument)
  }
}

/** @internal A listener only watches, so neither its error nor its rejection ends anything. */
export function emitHarmlessly(emitter: object, notify: Notify, name: string, ...given: unknown[]): void {
  for (const listener of (emitter as EventEmitter).rawListeners(name)) {
    const call = async () => listener.call(emitter, ...given)
    call().catch((error) => notify(`a listener of ${name} has failed: ${stackOf(error)}`))
  }
}
