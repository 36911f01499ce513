// The lifecycle of a broker towards the controllers (KIP-631): registration, heartbeats and controlled shutdown. Pure.
//
//   register → catch up with the metadata → recover the logs → request unfencing → serve → request shutdown → stop
//
// Where the controller does not judge log directories, a broker whose disk is full asks to be fenced, so that its
// producers go on elsewhere. It asks to be unfenced when there is space again.
//
// Invariants: one request is in flight at a time, and the driver makes sure that it completes. Each heartbeat carries
//             the broker epoch of this process's latest registration. The broker asks to be unfenced only after
//             `ready`.

import { backoffMsAfter } from '../../../base/lib/backoff.ts'
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import { NO_EPOCH } from '../../../base/model/ids.ts'
import type { Uuid } from '../../../base/model/uuid.ts'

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
  /** The response to `register`. */
  | { readonly type: 'registered'; readonly error: ErrorCode; readonly brokerEpoch: number }
  /** The response to `heartbeat`. */
  | {
      readonly type: 'heartbeat-response'
      readonly error: ErrorCode
      readonly isFenced: boolean
      readonly shouldShutDown: boolean
    }
  /** The request in flight has failed: there is no active controller, or it did not respond in time. */
  | { readonly type: 'no-response' }
  /** Every log is recovered, and clients can connect. */
  | { readonly type: 'ready' }
  | { readonly type: 'directory-lost'; readonly directoryId: Uuid }
  /** The disk has run out of space for records, or has space again. */
  | { readonly type: 'disk'; readonly isFull: boolean }
  /** The controller is a new one, or has to hear of a slow broker or of the lease. */
  | { readonly type: 'news' }
  /** A controlled shutdown begins: other brokers are to take over the leaderships. */
  | { readonly type: 'stop' }

export interface Heartbeat {
  readonly brokerEpoch: number
  readonly currentMetadataOffset: number
  readonly wantFence: boolean
  readonly wantShutDown: boolean
  /** Every directory that has failed so far (KIP-858). */
  readonly offlineLogDirs: readonly Uuid[]
  /** The logs are recovered. Only then does the broker know its directories and its load. */
  readonly isReady: boolean
}

export type LifecycleEffect =
  | { readonly type: 'register' }
  | { readonly type: 'heartbeat'; readonly heartbeat: Heartbeat }
  /** The broker has all metadata that was committed before it registered. Emitted once. */
  | { readonly type: 'caught-up' }
  /** Clients are directed to this broker from now on. Emitted once. */
  | { readonly type: 'unfenced' }
  /** The broker is ready, but stays fenced because its disk is full. Emitted at most once, before `unfenced`. */
  | { readonly type: 'stayed-fenced' }
  /** Nothing depends on this broker any more, or no controller responds that could say so. Emitted once. */
  | { readonly type: 'may-stop' }
  /** A request was rejected, and will be retried. It is not emitted again for the same error. */
  | { readonly type: 'rejected'; readonly request: 'registration' | 'heartbeat'; readonly error: ErrorCode }
  /** The broker cannot be part of this cluster. */
  | { readonly type: 'fail'; readonly reason: string }

/** The backoff doubles between these bounds until a response is the expected one. */
const BACKOFF_MS_MIN = 50
const BACKOFF_MS_MAX = 500
/**
 * A controlled shutdown retries for at least this long, because the controllers may just have returned from a long
 * outage.
 */
const STOP_RETRY_MS = 2000

/** A BrokerRegistration response has an error code and no message, so the explanations are here. */
const EXPLANATIONS: Partial<Record<ErrorCode, string>> = {
  [ErrorCode.DuplicateBrokerRegistration]:
    'another running broker has this node.id, or the session of a killed one has yet to expire',
  [ErrorCode.InconsistentClusterId]: 'the log directories belong to another cluster than the controllers',
  [ErrorCode.UnsupportedVersion]:
    "this release of millrace is too old for the cluster or for one of its feature levels: the active controller's log has the step to take",
  [ErrorCode.InvalidRegistration]:
    'the controller rejects its log directories: one may be a copy, with the directory.id of another broker',
}

export function explainError(error: ErrorCode): string {
  return error in EXPLANATIONS ? `${EXPLANATIONS[error]} (${errorName(error)})` : errorName(error)
}

export class BrokerLifecycle {
  readonly #times: LifecycleTimes
  /** The time at which the start fails if the broker is not registered. */
  readonly #registrationDeadlineMs: number
  readonly #offlineLogDirs = new Set<Uuid>()
  /**
   * The number of offline directories in the last heartbeat, and the deadline by which the controller must know of all
   * of them.
   */
  #reportedLogDirs = 0
  #reportLogDirsByMs = Number.POSITIVE_INFINITY
  #brokerEpoch = NO_EPOCH
  #appliedOffset = -1
  #hasRegistered = false
  #isCaughtUp = false
  #isReady = false
  #isUnfenced = false
  #isStopping = false
  #isDiskFull = false
  #hasStartedFenced = false
  readonly #fencesForDisk: () => boolean
  /** The last heartbeat asked for fencing because the disk is full. */
  #wantsFenceForDisk = false
  #hasEnded = false
  #isInFlight = false
  /** Something has changed since the last request, so the next one is due at once. */
  #hasChanged = false
  #sendAtMs: number
  #isFailing = false
  /** The number of consecutive requests without the expected response. */
  #attempts = 0
  #lastError: ErrorCode = ErrorCode.None
  /** The time of the last response from a controller. */
  #respondedAtMs: number
  #stopRequestedAtMs = Number.NEGATIVE_INFINITY

  /** `fencesForDisk` says whether fencing is the way to deal with a full disk now. */
  constructor(times: LifecycleTimes, nowMs: number, fencesForDisk: () => boolean = () => false) {
    this.#times = times
    this.#fencesForDisk = fencesForDisk
    this.#registrationDeadlineMs = nowMs + times.registrationMs
    this.#sendAtMs = nowMs
    this.#respondedAtMs = nowMs
  }

  /** NO_EPOCH while the broker is not registered. */
  get brokerEpoch(): number {
    return this.#brokerEpoch
  }

  /** The time at which a controlled shutdown stops waiting for the controllers. */
  get #stopDeadlineMs(): number {
    return Math.max(this.#respondedAtMs + this.#times.sessionMs, this.#stopRequestedAtMs + STOP_RETRY_MS)
  }

  /** The time of the next `time` event. */
  nextDeadlineMs(): number {
    if (this.#hasEnded) return Number.POSITIVE_INFINITY
    const sendAtMs = this.#isInFlight ? Number.POSITIVE_INFINITY : this.#sendAtMs
    if (!this.#hasRegistered) return Math.min(sendAtMs, this.#registrationDeadlineMs)
    const nextMs = Math.min(sendAtMs, this.#reportLogDirsByMs)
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
      case 'heartbeat-response':
        this.#onHeartbeatResponse(event, nowMs, effects)
        break
      case 'no-response':
        this.#isInFlight = false
        this.#isFailing = true
        this.#backOff(nowMs)
        break
      case 'ready':
        this.#isReady = true
        this.#hasChanged = true
        break
      case 'directory-lost':
        this.#offlineLogDirs.add(event.directoryId)
        this.#reportLogDirsByMs = Math.min(this.#reportLogDirsByMs, nowMs + this.#times.directoryFailureMs)
        this.#hasChanged = true
        break
      case 'disk':
        this.#isDiskFull = event.isFull
        this.#hasChanged = true
        break
      case 'news':
        this.#hasChanged = true
        this.#sendAtMs = nowMs
        this.#attempts = 0
        break
      case 'stop':
        this.#isStopping = true
        this.#hasChanged = true
        this.#attempts = 0
        this.#stopRequestedAtMs = nowMs
        // Nothing depends on a broker that never asked to be unfenced, or is no longer registered.
        if (!this.#isReady || this.#brokerEpoch === NO_EPOCH) this.#end(effects)
        break
    }
    this.#checkDeadlines(nowMs, effects)
    this.#sendIfDue(nowMs, effects)
  }

  #onRegistered(error: ErrorCode, brokerEpoch: number, nowMs: number, effects: LifecycleEffect[]): void {
    this.#isInFlight = false
    this.#respondedAtMs = nowMs
    if (error === ErrorCode.InconsistentClusterId && !this.#hasRegistered) {
      this.#fail(EXPLANATIONS[error]!, effects)
    } else if (error !== ErrorCode.None) {
      this.#onError('registration', error, nowMs, effects)
    } else {
      this.#brokerEpoch = brokerEpoch
      this.#hasRegistered = true
      this.#succeeded(nowMs)
      this.#catchUp(effects)
    }
  }

  #onHeartbeatResponse(
    response: Extract<LifecycleEvent, { type: 'heartbeat-response' }>,
    nowMs: number,
    effects: LifecycleEffect[],
  ): void {
    this.#isInFlight = false
    this.#respondedAtMs = nowMs
    const { error, isFenced, shouldShutDown } = response
    if (error === ErrorCode.None && this.#reportedLogDirs === this.#offlineLogDirs.size) {
      this.#reportLogDirsByMs = Number.POSITIVE_INFINITY
    }
    if (error === ErrorCode.StaleBrokerEpoch || error === ErrorCode.BrokerIdNotRegistered) {
      this.#brokerEpoch = NO_EPOCH
      this.#onError('heartbeat', error, nowMs, effects)
      // An unregistered broker leads nothing.
      if (this.#isStopping) this.#end(effects)
    } else if (error !== ErrorCode.None) {
      this.#onError('heartbeat', error, nowMs, effects)
    } else if (this.#isStopping || (this.#isReady && isFenced && !this.#wantsFenceForDisk)) {
      // The controller waits for this broker to catch up with the metadata, or for other brokers to take over its
      // leaderships.
      this.#isFailing = false
      if (this.#isStopping && shouldShutDown) this.#end(effects)
      else this.#backOff(nowMs)
    } else {
      this.#succeeded(nowMs + this.#times.intervalMs)
      if (!this.#isUnfenced) this.#endStart(isFenced, effects)
    }
  }

  /**
   * A start on a full disk does not wait for space: the node has to serve its metrics, and its writes do the waiting.
   */
  #endStart(isFenced: boolean, effects: LifecycleEffect[]): void {
    if (!isFenced) {
      this.#isUnfenced = true
      effects.push({ type: 'unfenced' })
    } else if (this.#isReady && !this.#hasStartedFenced) {
      this.#hasStartedFenced = true
      effects.push({ type: 'stayed-fenced' })
    }
  }

  /**
   * The broker epoch is the offset of the registration record, so a broker that has applied that offset has caught up.
   */
  #catchUp(effects: LifecycleEffect[]): void {
    if (this.#brokerEpoch === NO_EPOCH || this.#appliedOffset < this.#brokerEpoch) return
    if (this.#isCaughtUp) return
    this.#isCaughtUp = true
    effects.push({ type: 'caught-up' })
  }

  #checkDeadlines(nowMs: number, effects: LifecycleEffect[]): void {
    if (this.#hasEnded) return
    if (!this.#hasRegistered && nowMs >= this.#registrationDeadlineMs) {
      const reason = this.#lastError === ErrorCode.None ? 'no controller responded' : explainError(this.#lastError)
      this.#fail(
        `not registered after initial.broker.registration.timeout.ms=${this.#times.registrationMs}: ${reason}`,
        effects,
      )
    } else if (this.#isStopping && nowMs >= this.#stopDeadlineMs) {
      // The controllers have fenced this broker by now, or are unreachable.
      this.#end(effects)
    } else if (nowMs >= this.#reportLogDirsByMs) {
      // The controllers still consider this broker the leader of partitions that it has lost.
      const setting = `log.dir.failure.timeout.ms=${this.#times.directoryFailureMs}`
      this.#fail(`a log directory has failed, and no controller could be notified within ${setting}`, effects)
    }
  }

  #sendIfDue(nowMs: number, effects: LifecycleEffect[]): void {
    if (this.#hasEnded || this.#isInFlight) return
    if (nowMs < this.#sendAtMs && !(this.#hasChanged && !this.#isFailing)) return
    this.#isInFlight = true
    this.#hasChanged = false
    if (this.#brokerEpoch === NO_EPOCH) effects.push({ type: 'register' })
    else effects.push({ type: 'heartbeat', heartbeat: this.#heartbeat() })
  }

  #heartbeat(): Heartbeat {
    this.#reportedLogDirs = this.#offlineLogDirs.size
    this.#wantsFenceForDisk = this.#isDiskFull && this.#fencesForDisk()
    return {
      brokerEpoch: this.#brokerEpoch,
      currentMetadataOffset: this.#appliedOffset,
      wantFence: !this.#isReady || this.#wantsFenceForDisk,
      wantShutDown: this.#isStopping,
      offlineLogDirs: [...this.#offlineLogDirs],
      isReady: this.#isReady,
    }
  }

  #onError(request: 'registration' | 'heartbeat', error: ErrorCode, nowMs: number, effects: LifecycleEffect[]): void {
    if (error !== this.#lastError) effects.push({ type: 'rejected', request, error })
    this.#lastError = error
    this.#isFailing = true
    this.#backOff(nowMs)
  }

  #succeeded(sendAtMs: number): void {
    this.#isFailing = false
    this.#attempts = 0
    this.#lastError = ErrorCode.None
    this.#sendAtMs = sendAtMs
  }

  #backOff(nowMs: number): void {
    this.#sendAtMs = nowMs + backoffMsAfter(this.#attempts, BACKOFF_MS_MIN, BACKOFF_MS_MAX)
    this.#attempts++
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
