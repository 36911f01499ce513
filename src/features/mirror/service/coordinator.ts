// The mirror coordinator drives all mirrors of a cluster, except for their records, which the partition leaders copy.
// It runs two kinds of loops:
// - The phase loop reads the leaders' reports, and stores each topic's next state (phases.ts). It never contacts a
//   source, so a failover goes through while the source is down.
// - One sync loop for each source runs passes that copy topics, configs, ACLs and group offsets (source-sync.ts).
//
// The coordinator is a client of both clusters. It runs on a broker, because a controller may have neither the source's
// credentials nor a way to reach the group coordinators. All that a successor must know is in the metadata log.
//
// Thread: the mirror's thread of the unfenced broker with the lowest id, where mirror-worker.ts starts and closes it.
// Two coordinators may overlap for a moment. They cannot both change a state, because each change names the next
// version, and the controller accepts each version only once.
//
// The numbers in this file were chosen, not measured.

import type { Settings } from '../../../base/config/settings.ts'
import { Alarm } from '../../../base/lib/alarm.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import type { Calls } from '../../../base/lib/thread-calls.ts'
import { findingLines } from '../admin/health.ts'
import { changeMirrors, type ViewedTopic } from '../admin/mirrors.ts'
import type { Pass, Phase, Rehearsal, TopicChange } from '../model/mirror.ts'
import type { MirrorThreadHost } from './contract.ts'
import { firstLineOf } from './error-line.ts'
import { LocalClusterClient } from './local.ts'
import { nextChange } from './phases.ts'
import { sourceNamed } from './source.ts'
import { SourceSync } from './source-sync.ts'

/** A loop polls this often while a topic is changing its phase, because an operator is waiting for that. */
const BUSY_INTERVAL_MS = 100
/** Otherwise the phase loop only stores what leaders have found, which is less urgent. A command wakes it at once. */
const IDLE_INTERVAL_MS = 5000
/** A loop waits this long after an error. */
const RETRY_MS = 500
/** An error is logged at this many failures in a row. A short one, as during an election, is not worth a line. */
const FAILURES_UNTIL_LOGGED = 3
/**
 * With many topics an iteration is slow, and a fixed interval would keep both clusters busy all the time. So a loop
 * pauses for four times as long as its iteration took, and works for a fifth of the time at most.
 */
const PAUSE_FACTOR = 4
/** That pause has a bound, so that an iteration that was slow because of a timeout does not delay the next for long. */
const STRETCHED_PAUSE_MS_MAX = 10_000

/** These phases end as soon as all leaders have done their work. */
const SHORT_PHASES: readonly Phase[] = ['stopping', 'aborting', 'truncating']

interface SyncLoop {
  readonly sync: SourceSync
  /** The loop waits on this alarm between its passes. */
  readonly alarm: Alarm
}

export class MirrorCoordinator {
  readonly #settings: () => Settings
  readonly #host: Calls<MirrorThreadHost>
  readonly #localCluster: LocalClusterClient
  readonly #phaseAlarm = new Alarm()
  /** By the name of the source. */
  readonly #syncLoops = new Map<string, SyncLoop>()
  #isClosed = false

  /** Starts the phase loop, which starts a sync loop for each mirror that it finds. */
  constructor(settings: () => Settings, host: Calls<MirrorThreadHost>) {
    this.#settings = settings
    this.#host = host
    this.#localCluster = new LocalClusterClient(host.route)
    this.#repeat(this.#phaseAlarm, 'mirrors cannot advance', () => this.#advancePhases())
  }

  /** Makes every loop begin its next iteration without a pause. */
  wake(): void {
    this.#phaseAlarm.ring()
    for (const { alarm } of this.#syncLoops.values()) alarm.ring()
  }

  /** Opens new connections to a source whose settings have changed. */
  reconnect(sourceName: string): void {
    this.#syncLoops.get(sourceName)?.sync.disconnect()
    this.wake()
  }

  /** Resolves to the obstacles that a promotion of these topics would meet. `mirror promote` asks before it begins. */
  async rehearse(sourceName: string, topicNames: readonly string[]): Promise<Rehearsal> {
    const loop = this.#syncLoops.get(sourceName)
    if (loop === undefined) throw new Error(`the mirror ${sourceName} is not being followed yet`)
    return loop.sync.rehearse(topicNames)
  }

  close(): void {
    this.#isClosed = true
    this.#localCluster.close()
    this.wake()
  }

  /**
   * Runs `iterate` again and again until the coordinator closes. `iterate` resolves to the interval before its next
   * run, or to null to end the loop. A series of errors is logged once, after `failurePrefix`.
   */
  async #repeat(alarm: Alarm, failurePrefix: string, iterate: () => Promise<number | null>): Promise<void> {
    let failureCount = 0
    while (!this.#isClosed) {
      const beganMs = realClock.nowMs()
      let waitMs = RETRY_MS

      try {
        const intervalMs = await iterate()
        if (intervalMs === null) return

        const elapsedMs = realClock.nowMs() - beganMs
        const stretchedPauseMs = Math.min(STRETCHED_PAUSE_MS_MAX, PAUSE_FACTOR * elapsedMs)
        waitMs = Math.max(intervalMs, stretchedPauseMs)
        failureCount = 0
      } catch (error) {
        failureCount++
        if (failureCount === FAILURES_UNTIL_LOGGED) this.#host.log('error', `${failurePrefix}: ${firstLineOf(error)}`)
      }

      await alarm.wait(waitMs)
    }
  }

  /** Runs one iteration of the phase loop, and resolves to the interval before the next. */
  async #advancePhases(): Promise<number> {
    const { cluster, view } = await this.#localCluster.readMirrors()
    for (const { name } of view.links) {
      if (!this.#syncLoops.has(name)) this.#runSyncLoop(name)
    }

    const changes: TopicChange[] = []
    for (const topic of view.topics) {
      const change = nextChange(topic)
      if (change === null) continue
      this.#logNewFindings(topic)
      changes.push(change)
    }

    // A stale change is no error. The next iteration decides again, on the newer state.
    const { errors, isStale } = await changeMirrors(cluster, { topics: changes })
    if (errors.length > 0) throw new Error(errors[0])
    if (!isStale) this.#logWritableTopics(changes)

    const isBusy = view.topics.some(({ state }) => SHORT_PHASES.includes(state.phase))
    return isBusy ? BUSY_INTERVAL_MS : IDLE_INTERVAL_MS
  }

  #logNewFindings(topic: ViewedTopic): void {
    // The lines begin with the findings that are stored already, which were logged when they were new.
    const newLines = findingLines(topic).slice(topic.state.findings.length)
    for (const line of newLines) this.#host.log('error', line)
  }

  #logWritableTopics(changes: readonly TopicChange[]): void {
    for (const { name, state } of changes) {
      if (state.phase !== 'writable') continue
      this.#host.log('info', `${name} no longer mirrors ${state.source}, and is writable`)
    }
  }

  /** Runs passes over one source until its mirror is removed or the coordinator closes. */
  async #runSyncLoop(sourceName: string): Promise<void> {
    const alarm = new Alarm()
    const connect = () => sourceNamed(this.#settings(), sourceName)
    const allowsIfNoAcl = this.#settings().security.authorizer?.allowsIfNoAcl ?? false
    const sync = new SourceSync(sourceName, connect, () => this.#localCluster.readMirrors(), allowsIfNoAcl)
    this.#syncLoops.set(sourceName, { sync, alarm })

    let previousWarnings = new Set<string>()
    await this.#repeat(alarm, `${sourceName} cannot be followed`, async () => {
      const outcome = await sync.runPass()
      if (outcome === null || this.#isClosed) return null
      this.#host.onPass(outcome.pass)

      // A warning that lasts is logged only by the first pass that has it.
      const warnings = warningsOf(outcome.pass)
      for (const warning of warnings) {
        if (!previousWarnings.has(warning)) this.#host.log('warn', `${sourceName}: ${warning}`)
      }
      previousWarnings = new Set(warnings)

      return outcome.isPromoting ? BUSY_INTERVAL_MS : this.#settings()['millrace.mirror.interval.ms']
    })

    sync.disconnect()
    this.#syncLoops.delete(sourceName)
    // A new mirror of the same name may have been started meanwhile. The phase loop will start a sync loop for it.
    this.#phaseAlarm.ring()
  }
}

/** Returns the lines of a pass that belong in the broker's log: its errors, and what a failover would leave behind. */
function warningsOf({ problems, lastKnown }: Pass): string[] {
  const gaps = lastKnown.filter(({ kind }) => kind === 'gap').map(({ text }) => text)
  return [...problems, ...gaps]
}
