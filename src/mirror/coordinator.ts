// Takes mirror topics from phase to phase, and runs one follower for each source. It is a client of both clusters, and keeps nothing
// that a successor would need.
//
// Thread: the mirror's, on the first unfenced broker. Two may run for a moment: the controller accepts only one change of each version.

import { Cluster } from '../client/admin/cluster.ts'
import { findingLines } from '../client/admin/health/mirrors.ts'
import { changeMirrors, queryMirrors, viewMirrors } from '../client/admin/mirrors.ts'
import { NodeLink } from '../client/routing/node-link.ts'
import type { Settings } from '../config/settings.ts'
import { Alarm } from '../lib/alarm.ts'
import { realClock } from '../lib/real-env.ts'
import type { Calls } from '../lib/thread-calls.ts'
import type { MirrorThreadHost } from './contract.ts'
import type { Local } from './local.ts'
import { nextChange } from './phases.ts'
import { firstLineOf, sourceNamed } from './source.ts'
import { SourceFollower } from './source-follower.ts'

const LOCAL_TIMEOUT_MS = 10_000
const [BUSY_MS, RETRY_MS, IDLE_MS] = [100, 500, 5000]
/** A large cluster is polled so seldom that this takes at most a fifth of the time. */
const PAUSE_FACTOR = 4

export class MirrorCoordinator {
  readonly #settings: Settings
  readonly #host: Calls<MirrorThreadHost>
  readonly #alarm = new Alarm()
  /** Each source's loop waits on its alarm. */
  readonly #following = new Map<string, Alarm>()
  #link: NodeLink | null = null
  #isClosed = false

  constructor(settings: Settings, host: Calls<MirrorThreadHost>) {
    this.#settings = settings
    this.#host = host
    this.#repeat(this.#alarm, 'mirrors cannot advance', () => this.#advance())
  }

  wake(): void {
    for (const alarm of [this.#alarm, ...this.#following.values()]) alarm.ring()
  }

  close(): void {
    this.#isClosed = true
    this.#link?.close()
    this.wake()
  }

  /** `pass` resolves to the time until the next one. An error is logged once, and only if it repeats. */
  async #repeat(alarm: Alarm, failure: string, pass: () => Promise<number>): Promise<void> {
    for (let failures = 0; !this.#isClosed; ) {
      const beganMs = realClock.nowMs()
      let waitMs = RETRY_MS
      try {
        waitMs = Math.max(await pass(), Math.min(LOCAL_TIMEOUT_MS, PAUSE_FACTOR * (realClock.nowMs() - beganMs)))
        failures = 0
      } catch (error) {
        if (++failures === 3) this.#host.log('error', `${failure}: ${firstLineOf(error)}`)
      }
      await alarm.wait(waitMs)
    }
  }

  #local = async (): Promise<Local> => {
    const route = await this.#host.route()
    if (route === null || this.#isClosed) throw new Error('this node cannot log in to its own cluster')
    this.#link = this.#link?.renewed(route) ?? new NodeLink(route, { clientId: 'millrace-mirror' })
    const { client, cluster } = await Cluster.through(this.#link, LOCAL_TIMEOUT_MS)
    return { client, cluster, view: await viewMirrors(cluster, await queryMirrors(client, 'stored')) }
  }

  async #advance(): Promise<number> {
    const { cluster, view } = await this.#local()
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
    const [alarm, intervalMs] = [new Alarm(), this.#settings['millrace.mirror.interval.ms']]
    const follower = new SourceFollower(name, () => sourceNamed(this.#settings, name), this.#local)
    let logged = new Set<string>()
    this.#following.set(name, alarm)
    await this.#repeat(alarm, `${name} cannot be followed`, async () => {
      const { pass, isPromoting } = await follower.pass()
      if (this.#isClosed) return 0
      this.#host.onPass(pass)
      for (const line of pass.problems.filter((each) => !logged.has(each))) this.#host.log('warn', `${name}: ${line}`)
      logged = new Set(pass.problems)
      return isPromoting ? BUSY_MS : intervalMs
    })
    follower.close()
  }
}
