// Takes mirror topics from phase to phase, and runs one follower for each source. It is a client of both clusters, and
// keeps nothing that a successor would need.
//
// Thread: the mirror's, on the first unfenced broker. Two may run for a moment: the controller accepts only one change
// of each version.

import type { Settings } from '../../base/config/settings.ts'
import { Alarm } from '../../base/lib/alarm.ts'
import { realClock } from '../../base/lib/real-env.ts'
import type { Calls } from '../../base/lib/thread-calls.ts'
import type { Rehearsal } from '../../base/model/mirror.ts'
import { findingLines } from '../../client/admin/health/mirrors.ts'
import { changeMirrors } from '../../client/admin/mirrors.ts'
import type { MirrorThreadHost } from './contract.ts'
import { LOCAL_TIMEOUT_MS, OwnCluster } from './local.ts'
import { nextChange } from './phases.ts'
import { firstLineOf, sourceNamed } from './source.ts'
import { SourceFollower } from './source-follower.ts'

const BUSY_MS = 100
const RETRY_MS = 500
const IDLE_MS = 5000
/** A large cluster is polled so seldom that this takes at most a fifth of the time. */
const PAUSE_FACTOR = 4

/** A source's loop waits on its alarm. */
interface Following {
  readonly follower: SourceFollower
  readonly alarm: Alarm
}

export class MirrorCoordinator {
  readonly #settings: () => Settings
  readonly #host: Calls<MirrorThreadHost>
  readonly #own: OwnCluster
  readonly #alarm = new Alarm()
  readonly #following = new Map<string, Following>()
  #isClosed = false

  constructor(settings: () => Settings, host: Calls<MirrorThreadHost>) {
    this.#settings = settings
    this.#host = host
    this.#own = new OwnCluster(host.route)
    this.#repeat(this.#alarm, 'mirrors cannot advance', () => this.#advance())
  }

  wake(): void {
    this.#alarm.ring()
    for (const { alarm } of this.#following.values()) alarm.ring()
  }

  /** The source's settings have changed. */
  reconnect(name: string): void {
    this.#following.get(name)?.follower.disconnect()
    this.wake()
  }

  async rehearse(name: string, topics: readonly string[]): Promise<Rehearsal> {
    const following = this.#following.get(name)
    if (following === undefined) throw new Error(`the mirror ${name} is not being followed yet`)
    return following.follower.rehearse(topics)
  }

  close(): void {
    this.#isClosed = true
    this.#own.close()
    this.wake()
  }

  /** `pass` resolves to the time until the next one, or to null for none. An error is logged once, if it repeats. */
  async #repeat(alarm: Alarm, failure: string, pass: () => Promise<number | null>): Promise<void> {
    for (let failures = 0; !this.#isClosed; ) {
      const beganMs = realClock.nowMs()
      let waitMs = RETRY_MS
      try {
        const intervalMs = await pass()
        if (intervalMs === null) return
        waitMs = Math.max(intervalMs, Math.min(LOCAL_TIMEOUT_MS, PAUSE_FACTOR * (realClock.nowMs() - beganMs)))
        failures = 0
      } catch (error) {
        if (++failures === 3) this.#host.log('error', `${failure}: ${firstLineOf(error)}`)
      }
      await alarm.wait(waitMs)
    }
  }

  async #advance(): Promise<number> {
    const { cluster, view } = await this.#own.look()
    for (const { name } of view.links) if (!this.#following.has(name)) this.#follow(name)
    const changes = view.topics.flatMap((topic) => {
      const change = nextChange(topic)
      for (const line of change === null ? [] : findingLines(topic).slice(topic.state.findings.length))
        this.#host.log('error', line)
      return change ?? []
    })
    const { errors, isStale } = await changeMirrors(cluster, { topics: changes })
    if (errors.length > 0) throw new Error(errors[0])
    for (const { name, state } of isStale ? [] : changes)
      if (state.phase === 'writable')
        this.#host.log('info', `${name} no longer mirrors ${state.source}, and is writable`)
    return view.topics.some(({ state }) => ['stopping', 'aborting', 'truncating'].includes(state.phase))
      ? BUSY_MS
      : IDLE_MS
  }

  async #follow(name: string): Promise<void> {
    const alarm = new Alarm()
    const connect = () => sourceNamed(this.#settings(), name)
    const allowsIfNoAcl = this.#settings().security.authorizer?.allowsIfNoAcl ?? false
    const follower = new SourceFollower(name, connect, () => this.#own.look(), allowsIfNoAcl)
    this.#following.set(name, { follower, alarm })

    let logged = new Set<string>()
    await this.#repeat(alarm, `${name} cannot be followed`, async () => {
      const outcome = await follower.pass()
      if (outcome === null || this.#isClosed) return null
      const { pass, isPromoting } = outcome
      this.#host.onPass(pass)

      const gaps = pass.lastKnown?.filter(({ kind }) => kind === 'gap').map(({ text }) => text) ?? []
      const lines = [...pass.problems, ...gaps]
      for (const line of lines.filter((each) => !logged.has(each))) this.#host.log('warn', `${name}: ${line}`)
      logged = new Set(lines)
      return isPromoting ? BUSY_MS : this.#settings()['millrace.mirror.interval.ms']
    })

    follower.disconnect()
    this.#following.delete(name)
    // A mirror of the same name may have been started meanwhile.
    this.#alarm.ring()
  }
}
