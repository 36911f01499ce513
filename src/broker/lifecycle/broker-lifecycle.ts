// A broker's standing with the controllers: it registers, says at intervals that it lives, and takes its leave. Pure.
//
//   register → catch up with the metadata → recover the logs → ask to be unfenced → serve → ask to be let go → stop
//
// A broker whose disk is full asks to be fenced, if others can lead all that it leads: their producers go on at once. It serves again when
// there is room.
//
// Invariants: one request is under way at a time, and its driver sees to it that it ends. Each heartbeat names the epoch of this
//             process's latest registration. The broker asks to be unfenced only after `ready`.
import { ErrorCode, errorName } from '../../model/error-codes.ts'
import { NO_EPOCH } from '../../model/ids.ts'
import type { Uuid } from '../../model/uuid.ts'

export interface LifecycleTimes {
  /** broker.heartbeat.interval.ms */
  readonly intervalMs: number
  /** broker.session.timeout.ms */
  readonly sessionMs: number
  /** initial.broker.registration.timeout.ms */
  readonly registrationMs: number
  /** log.dir.failure.timeout.ms */
  readonly directoryFailureMs: number
}

export type LifecycleEvent =
  | { readonly type: 'time' }
  /** All threads of the broker have the metadata up to and including `offset`. */
  | { readonly type: 'applied'; readonly offset: number }
  /** The answer to `register`. */
  | { readonly type: 'registered'; readonly error: ErrorCode; readonly brokerEpoch: number }
  /** The answer to `heartbeat`. */
  | {
      readonly type: 'heard'
      readonly error: ErrorCode
      readonly isFenced: boolean
      readonly shouldShutDown: boolean
    }
  /** The request under way has no answer: there is no active controller, or it did not answer in time. */
  | { readonly type: 'unanswered' }
  /** Every log is recovered, and clients can connect. */
  | { readonly type: 'ready' }
  | { readonly type: 'directory-lost'; readonly directoryId: Uuid }
  /** Records are refused for want of room, or taken again. */
  | { readonly type: 'disk'; readonly isFull: boolean }
  /** The broker shall stop, and others shall lead what it leads. */
  | { readonly type: 'stop' }

export interface Heartbeat {
  readonly brokerEpoch: number
  readonly currentMetadataOffset: number
  readonly wantFence: boolean
  readonly wantShutDown: boolean
  /** All that have failed so far. */
  readonly offlineLogDirs: readonly Uuid[]
  /** Null until the logs are recovered: only then the broker knows its directories. */
  readonly cordonedLogDirs: readonly Uuid[] | null
}

export type LifecycleEffect =
  | { readonly type: 'register' }
  | { readonly type: 'heartbeat'; readonly heartbeat: Heartbeat }
  /** The broker has all metadata that was committed before it registered. Once. */
  | { readonly type: 'caught-up' }
  /** Clients are sent to this broker from now on. Once. */
  | { readonly type: 'unfenced' }
  /** The broker is ready, and stays fenced because its disk is full. At most once, before `unfenced`. */
  | { readonly type: 'stood-back' }
  /** Nothing depends on this broker any more, or nobody answers who could say so. Once. */
  | { readonly type: 'may-stop' }
  /** A request was refused, and is tried again. Not repeated for the same reason. */
  | { readonly type: 'refused'; readonly request: 'registration' | 'heartbeat'; readonly error: ErrorCode }
  /** The broker can't be part of this cluster. */
  | { readonly type: 'fail'; readonly reason: string }

/** Pauses grow from the one to the other until an answer is as it should be. */
const RETRY_MS_MIN = 50
const RETRY_MS_MAX = 500
/** A broker that stops asks for so long at least: the controllers may just be back from a long absence. */
const STOP_TRIES_MS = 2000

/** A response to a registration has an error code, and no message. */
const REFUSALS: Partial<Record<ErrorCode, string>> = {
  [ErrorCode.DuplicateBrokerRegistration]: 'another running broker has this node.id',
  [ErrorCode.InconsistentClusterId]: 'the log directories are of another cluster than the controllers',
  [ErrorCode.UnsupportedVersion]: 'the cluster has a feature level that this version of millrace does not support',
  [ErrorCode.InvalidRegistration]:
    'the controller does not take its log directories: one may be a copy, with the directory.id of another broker',
}

export function refusalWords(error: ErrorCode): string {
  return error in REFUSALS ? `${REFUSALS[error]} (${errorName(error)})` : errorName(error)
}

export class BrokerLifecycle {
  readonly #times: LifecycleTimes
  /** When a start that is not registered yet fails. */
  readonly #registrationDeadlineMs: number
  readonly #offlineLogDirs = new Set<Uuid>()
  /** How many of them the last heartbeat named, and when the controller must know of all. */
  #namedLogDirs = 0
  #tellLogDirsByMs = Number.POSITIVE_INFINITY
  #brokerEpoch = NO_EPOCH
  #appliedOffset = -1
  #hasRegistered = false
  #isCaughtUp = false
  #isReady = false
  #isUnfenced = false
  #isStopping = false
  #isDiskFull = false
  #hasStartedFenced = false
  readonly #areOthersInSync: () => boolean
  /** The last heartbeat asked others to lead in this broker's place. */
  #hasStoodBack = false
  #hasEnded = false
  #isAsking = false
  /** What has happened since the last request was sent must be told at once. */
  #hasNews = false
  #askAtMs: number
  #isFailing = false
  /** Requests in a row whose answer was not as it should be. */
  #tries = 0
  #lastError: ErrorCode = ErrorCode.None
  /** When a controller answered last. */
  #answeredAtMs: number
  #stopAskedAtMs = Number.NEGATIVE_INFINITY

  /** `areOthersInSync`: whether every partition would still have a leader without this broker. */
  constructor(times: LifecycleTimes, nowMs: number, areOthersInSync: () => boolean = () => false) {
    this.#times = times
    this.#areOthersInSync = areOthersInSync
    this.#registrationDeadlineMs = nowMs + times.registrationMs
    this.#askAtMs = nowMs
    this.#answeredAtMs = nowMs
  }

  /** NO_EPOCH while it is not registered. */
  get brokerEpoch(): number {
    return this.#brokerEpoch
  }

  /** When a broker that stops no longer waits for the controllers. */
  get #stopDeadlineMs(): number {
    return Math.max(this.#answeredAtMs + this.#times.sessionMs, this.#stopAskedAtMs + STOP_TRIES_MS)
  }

  /** When to step with `time` next. */
  nextDeadlineMs(): number {
    if (this.#hasEnded) return Number.POSITIVE_INFINITY
    const askAtMs = this.#isAsking ? Number.POSITIVE_INFINITY : this.#askAtMs
    if (!this.#hasRegistered) return Math.min(askAtMs, this.#registrationDeadlineMs)
    const nextMs = Math.min(askAtMs, this.#tellLogDirsByMs)
    return this.#isStopping ? Math.min(nextMs, this.#stopDeadlineMs) : nextMs
  }

  step(event: LifecycleEvent, nowMs: number, effects: LifecycleEffect[]): void {
    if (this.#hasEnded) return
    switch (event.type) {
      case 'time':
        break
      case 'applied':
        this.#appliedOffset = event.offset
        this.#catchUp(effects)
        break
      case 'registered':
        this.#onRegistered(event.error, event.brokerEpoch, nowMs, effects)
        break
      case 'heard':
        this.#onHeard(event, nowMs, effects)
        break
      case 'unanswered':
        this.#isAsking = false
        this.#isFailing = true
        this.#askAgain(nowMs)
        break
      case 'ready':
        this.#isReady = true
        this.#hasNews = true
        break
      case 'directory-lost':
        this.#offlineLogDirs.add(event.directoryId)
        this.#tellLogDirsByMs = Math.min(this.#tellLogDirsByMs, nowMs + this.#times.directoryFailureMs)
        this.#hasNews = true
        break
      case 'disk':
        this.#isDiskFull = event.isFull
        this.#hasNews = true
        break
      case 'stop':
        this.#isStopping = true
        this.#hasNews = true
        this.#tries = 0
        this.#stopAskedAtMs = nowMs
        // Nobody counts on a broker that never asked to be unfenced, or is not registered any more.
        if (!this.#isReady || this.#brokerEpoch === NO_EPOCH) this.#end(effects)
        break
    }
    this.#giveUp(nowMs, effects)
    this.#ask(nowMs, effects)
  }

  #onRegistered(error: ErrorCode, brokerEpoch: number, nowMs: number, effects: LifecycleEffect[]): void {
    this.#isAsking = false
    this.#answeredAtMs = nowMs
    if (error === ErrorCode.InconsistentClusterId && !this.#hasRegistered) {
      this.#fail(REFUSALS[error]!, effects)
    } else if (error !== ErrorCode.None) {
      this.#refused('registration', error, nowMs, effects)
    } else {
      this.#brokerEpoch = brokerEpoch
      this.#hasRegistered = true
      this.#succeeded(nowMs)
      this.#catchUp(effects)
    }
  }

  #onHeard(answer: Extract<LifecycleEvent, { type: 'heard' }>, nowMs: number, effects: LifecycleEffect[]): void {
    this.#isAsking = false
    this.#answeredAtMs = nowMs
    const { error, isFenced, shouldShutDown } = answer
    if (error === ErrorCode.None && this.#namedLogDirs === this.#offlineLogDirs.size) {
      this.#tellLogDirsByMs = Number.POSITIVE_INFINITY
    }
    if (error === ErrorCode.StaleBrokerEpoch || error === ErrorCode.BrokerIdNotRegistered) {
      this.#brokerEpoch = NO_EPOCH
      this.#refused('heartbeat', error, nowMs, effects)
      // Whoever is not registered leads nothing.
      if (this.#isStopping) this.#end(effects)
    } else if (error !== ErrorCode.None) {
      this.#refused('heartbeat', error, nowMs, effects)
    } else if (this.#isStopping || (this.#isReady && isFenced && !this.#hasStoodBack)) {
      // The controller waits for this broker to have newer metadata, or for others to lead in its place.
      this.#isFailing = false
      if (this.#isStopping && shouldShutDown) this.#end(effects)
      else this.#askAgain(nowMs)
    } else {
      this.#succeeded(nowMs + this.#times.intervalMs)
      if (!this.#isUnfenced) this.#endStart(isFenced, effects)
    }
  }

  /** A start on a full disk does not wait for room: the node has to serve its metrics, and to wait for room in its writes. */
  #endStart(isFenced: boolean, effects: LifecycleEffect[]): void {
    if (!isFenced) {
      this.#isUnfenced = true
      effects.push({ type: 'unfenced' })
    } else if (this.#isReady && !this.#hasStartedFenced) {
      this.#hasStartedFenced = true
      effects.push({ type: 'stood-back' })
    }
  }

  /** The registration's record is the last that was committed before this broker counts: its offset is the epoch. */
  #catchUp(effects: LifecycleEffect[]): void {
    if (this.#brokerEpoch === NO_EPOCH || this.#appliedOffset < this.#brokerEpoch) return
    if (this.#isCaughtUp) return
    this.#isCaughtUp = true
    effects.push({ type: 'caught-up' })
  }

  #giveUp(nowMs: number, effects: LifecycleEffect[]): void {
    if (this.#hasEnded) return
    if (!this.#hasRegistered && nowMs >= this.#registrationDeadlineMs) {
      const why = this.#lastError === ErrorCode.None ? 'no controller answered' : refusalWords(this.#lastError)
      this.#fail(
        `not registered after initial.broker.registration.timeout.ms=${this.#times.registrationMs}: ${why}`,
        effects,
      )
    } else if (this.#isStopping && nowMs >= this.#stopDeadlineMs) {
      // The controllers have fenced this broker by now, or are not there.
      this.#end(effects)
    } else if (nowMs >= this.#tellLogDirsByMs) {
      // They take it for the leader of partitions that it does not have any more.
      const setting = `log.dir.failure.timeout.ms=${this.#times.directoryFailureMs}`
      this.#fail(`a log directory has failed, and no controller could be told of it: ${setting} is over`, effects)
    }
  }

  #ask(nowMs: number, effects: LifecycleEffect[]): void {
    if (this.#hasEnded || this.#isAsking) return
    if (nowMs < this.#askAtMs && !(this.#hasNews && !this.#isFailing)) return
    this.#isAsking = true
    this.#hasNews = false
    if (this.#brokerEpoch === NO_EPOCH) effects.push({ type: 'register' })
    else effects.push({ type: 'heartbeat', heartbeat: this.#heartbeat() })
  }

  #heartbeat(): Heartbeat {
    this.#namedLogDirs = this.#offlineLogDirs.size
    this.#hasStoodBack = this.#isDiskFull && this.#areOthersInSync()
    return {
      brokerEpoch: this.#brokerEpoch,
      currentMetadataOffset: this.#appliedOffset,
      wantFence: !this.#isReady || this.#hasStoodBack,
      wantShutDown: this.#isStopping,
      offlineLogDirs: [...this.#offlineLogDirs],
      cordonedLogDirs: this.#isReady ? [] : null,
    }
  }

  #refused(request: 'registration' | 'heartbeat', error: ErrorCode, nowMs: number, effects: LifecycleEffect[]): void {
    if (error !== this.#lastError) effects.push({ type: 'refused', request, error })
    this.#lastError = error
    this.#isFailing = true
    this.#askAgain(nowMs)
  }

  #succeeded(askAtMs: number): void {
    this.#isFailing = false
    this.#tries = 0
    this.#lastError = ErrorCode.None
    this.#askAtMs = askAtMs
  }

  #askAgain(nowMs: number): void {
    this.#askAtMs = nowMs + Math.min(RETRY_MS_MIN * 2 ** this.#tries, RETRY_MS_MAX)
    this.#tries++
  }

  #fail(reason: string, effects: LifecycleEffect[]): void {
    this.#hasEnded = true
    effects.push({ type: 'fail', reason })
  }

  #end(effects: LifecycleEffect[]): void {
    this.#hasEnded = true
    effects.push({ type: 'may-stop' })
  }
}
