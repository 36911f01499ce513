// Decides which time a broker trusts, tells its threads, and keeps that for the next start. README.md has the rules.
//
// Owner: the control thread.
import type { Settings } from '../../../base/config/settings.ts'
import type { Disk } from '../../../base/lib/env.ts'
import type { NodeTime } from '../../../base/lib/node-time.ts'
import { clearInterval, setInterval } from '../../../base/lib/timers.ts'
import type { Log } from '../../../base/observe/log.ts'
import { readSteps, storeSteps } from './stored-steps.ts'
import { TrustedTime } from './trusted-time.ts'
import { type Trust, WallClockGuard } from './wall-clock-guard.ts'

/** A node that is killed sooner after a jump takes the jump for its downtime. */
const LOOK_MS_MAX = 2000
const LOOK_MS_MIN = 100
/**
 * After an outage of all brokers, the controller waits 5 s for those that are still down, and the next heartbeat takes
 * 2 s more. A majority that has not agreed by then may take hours.
 */
const CHECK_WAIT_MS = 10_000

export class TimeKeeper {
  readonly #time: NodeTime
  readonly #log: Log
  readonly #jumpMsMax: number
  readonly #file: TrustedTime
  readonly #writeSteps: () => Promise<void>
  readonly #beganInDoubt: boolean
  readonly #timer: NodeJS.Timeout
  #guard: WallClockGuard
  /** Without a controller that compares clocks, the guard judges the node's own. */
  #source: 'own clock' | 'majority' | 'none yet'
  #hasHeardController = false
  #hasWarnedOfWait = false
  #wasWrong = false
  #hasWatched = false
  #isClosed = false
  #storingSteps: Promise<void> = Promise.resolve()
  #storing: Promise<void> = Promise.resolve()

  static async open(disk: Disk, directory: string, time: NodeTime, settings: Settings, log: Log): Promise<TimeKeeper> {
    for (const step of await readSteps(disk, directory)) time.steps.add(step)
    const writeSteps = () => storeSteps(disk, directory, time.steps.list())
    return new TimeKeeper(await TrustedTime.open(disk, directory), writeSteps, time, settings, log)
  }

  private constructor(
    file: TrustedTime,
    writeSteps: () => Promise<void>,
    time: NodeTime,
    settings: Settings,
    log: Log,
  ) {
    this.#time = time
    this.#log = log
    this.#file = file
    this.#writeSteps = writeSteps
    this.#beganInDoubt = (file.last?.steadyMs ?? null) !== null
    this.#jumpMsMax = settings['millrace.retention.clock.jump.max.ms']
    const nowMs = time.ownClock.nowMs()
    this.#guard = new WallClockGuard(this.#jumpMsMax, file.last, nowMs)
    this.#source = settings.cluster === null ? 'own clock' : 'none yet'
    // Until the clock has been checked, nothing expires that had not when the last run ended.
    time.setTrusted((file.last?.trustedMs ?? 0) - nowMs, 0)
    if (file.downtime !== null) time.setDowntime(file.downtime)
    if (this.#source === 'none yet') time.awaitCheckUntil(Number.POSITIVE_INFINITY)
    this.#read()
    const everyMs = Math.min(LOOK_MS_MAX, Math.max(LOOK_MS_MIN, settings['log.retention.check.interval.ms']))
    this.#timer = setInterval(() => this.look(), everyMs).unref()
  }

  /** Judges the clock, and stores the result. Returns `WallClockGuard.jumpMs`. */
  look(): number {
    this.#read()
    const trust = this.#guard.trustAt(this.#time.ownClock.nowMs())
    if (trust !== null && !this.#isClosed) this.#store(trust)
    return this.#guard.jumpMs
  }

  /** It is null while the node cannot tell a jump from its downtime. */
  get witnessedMs(): number | null {
    const trust = this.#guard.trustAt(this.#time.ownClock.nowMs())
    return trust === null || (this.#source === 'none yet' && trust.steadyMs === null) ? null : trust.trustedMs
  }

  /**
   * The controller has said what time the majority has, or null if it compares no clocks. A node that has just started
   * goes on from the time that the others trust, since they know how much has passed.
   */
  onClusterTime(majorityMs: number | null, trustedMs: number | null): void {
    const time = this.#time
    const nowMs = time.ownClock.nowMs()
    if (this.#source === 'none yet' && trustedMs !== null)
      this.#guard = new WallClockGuard(this.#jumpMsMax, { trustedMs, steadyMs: this.#file.last?.steadyMs ?? 0 }, nowMs)
    this.#source = majorityMs === null ? 'own clock' : 'majority'
    time.setMajority((majorityMs ?? Number.NaN) - nowMs)
    this.#read()
    this.#hasHeardController = true
    time.awaitCheckUntil(Number.NaN)
  }

  /** The controller has responded without a time that the node can use. */
  onNoClusterTime(): void {
    const time = this.#time
    if (!this.#hasHeardController) time.awaitCheckUntil(time.ownClock.nowMs() + CHECK_WAIT_MS)
    this.#hasHeardController = true
    if (time.isChecked || time.awaitsCheck || this.#hasWarnedOfWait) return

    this.#hasWarnedOfWait = true
    this.#log.warn('retention lags and leases wait until most brokers run and agree on the time: see millrace status')
  }

  /** Resolves when no write is in flight. The next start knows of a jump that has just happened. */
  async close(): Promise<void> {
    clearInterval(this.#timer)
    const time = this.#time
    if (time.isCorrected || !time.knowsStepsTo(time.stampMs())) this.look()
    this.#isClosed = true
    await Promise.all([this.#storing, this.#storingSteps])
  }

  /**
   * A clock that the majority has overruled is stored as doubted. The next start may meet a controller that compares no
   * clocks, and must not take the clock's error for its downtime.
   */
  #store({ trustedMs, steadyMs }: Trust): void {
    this.#storing = this.#file
      .store({ trustedMs, steadyMs: this.#wasWrong ? (steadyMs ?? 0) : steadyMs })
      .catch((error: Error) => this.#log.error({ err: error }, 'the next start may not notice a wrong clock'))
  }

  #noteStart(trustedMs: number): void {
    if (!this.#file.noteStart(trustedMs, this.#jumpMsMax)) return
    const downtime = this.#file.downtime!
    this.#time.setDowntime(downtime)
    const until = new Date(downtime.untilMs).toISOString()
    this.#log.warn(
      { downtimeMs: downtime.ms },
      `the node was down for long, or its clock is ahead: retention leaves that time out until ${until}`,
    )
  }

  #watchStamps(): void {
    const hasStepped = this.#hasWatched ? this.#time.watchStamps() : this.#watchFirstStamp()
    if (!hasStepped || this.#isClosed) return
    this.#storingSteps = this.#storingSteps
      .then(this.#writeSteps)
      .catch((error: Error) => this.#log.error({ err: error }, 'the next start may take a step of the clock for time'))
  }

  /** A doubted jump ahead is no downtime. If the last run has doubted it too, that has noted the step. */
  #watchFirstStamp(): boolean {
    const time = this.#time
    this.#hasWatched = true
    time.watchStamps()
    const byMs = Math.round(this.#guard.jumpMs)
    if (byMs <= 0 || (this.#beganInDoubt && time.steps.list().length > 0)) return false

    // The trusted time may be behind the last run's stamps, but by no more than a jump that it tolerates.
    const nextMs = Math.floor(time.stampMs())
    time.steps.add({ lastMs: nextMs - byMs + Math.min(byMs, this.#jumpMsMax), nextMs, byMs })
    return true
  }

  #read(): void {
    if (this.#source === 'none yet') return
    const time = this.#time
    const log = this.#log
    const guard = this.#guard
    const nowMs = time.ownClock.nowMs()
    const wallMs = time.ownClock.wallMs()
    const agreedMs = time.agreedMs(nowMs, wallMs)
    const wasDoubted = guard.jumpMs !== 0
    guard.read(nowMs, agreedMs)
    if (!this.#hasWatched) this.#noteStart(guard.trustAt(nowMs)!.trustedMs)
    time.setTrusted(guard.distanceMs, this.#jumpMsMax, guard.lagMs)
    this.#watchStamps()

    const offsetMs = wallMs - agreedMs
    if (offsetMs !== 0 && !this.#wasWrong)
      log.warn({ offsetMs }, "the clock is far from the other nodes': retention and timestamps go by theirs")
    if (offsetMs === 0 && this.#wasWrong) log.info("the clock agrees with the other nodes' again")
    this.#wasWrong = offsetMs !== 0
    const jumpMs = Math.round(guard.jumpMs)
    if (jumpMs !== 0 && !wasDoubted)
      log.warn({ jumpMs }, 'the clock has jumped: retention goes by the time that passes')
    if (jumpMs === 0 && wasDoubted) log.info('the clock is trusted again: retention goes by it')
  }
}
