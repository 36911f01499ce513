// A broker's duties to the store beside its partitions: its heartbeat, and the cluster's state if it is the first
// unfenced broker.
//
// Thread: control. The tier's thread does the work.

import pLimit from 'p-limit'
import { isTrue } from '../../../base/config/config-value.ts'
import { clearTimeout, setTimeout } from '../../../base/lib/timers.ts'
import type { NodeRoute } from '../../../client/routing/node-link.ts'
import { someOf } from '../../../services/transfer/report.ts'
import { TIER_PAUSED } from '../config/topic-tiering.ts'
import { tieredTopics } from '../metadata/tiered-topics.ts'
import type { TierDeletionsOptions } from './tier-deletions.ts'

/** Some stores take one write a second to a key. A restore watches a heartbeat for two intervals. */
const INTERVAL_MS_MIN = 1000
const HEARTBEAT_MS_MAX = 30_000
/** A large state is saved so seldom that this takes at most a fifth of the time. */
const PAUSE_FACTOR = 4
/** A duty fails for a moment whenever a leader or a coordinator changes. */
const FAILURES_MIN = 3
const FAILING_MS_MIN = 10_000

export class StoreDuties {
  readonly #options: TierDeletionsOptions
  readonly #problems = new Map<string, string>()
  /** A timer that is left would keep the memory of a closed engine. */
  readonly #timers = new Map<string, NodeJS.Timeout>()
  #route: (() => NodeRoute | null) | null = null
  readonly #saves = pLimit(1)
  /** The node's objects in the store have this name. */
  #name = ''
  #isClosed = false

  constructor(options: TierDeletionsOptions) {
    this.#options = options
  }

  get problems(): string[] {
    return [...this.#problems.values()]
  }

  /** `route` is null for an engine without listeners. The default store of an embedded broker gets no state either. */
  open(directoryId: string, route: (() => NodeRoute | null) | null): void {
    const { settings, image, relay, env } = this.#options
    const name = `node-${settings['node.id']}-${directoryId}`
    this.#name = name
    const taskMs = Math.max(INTERVAL_MS_MIN, settings['remote.log.manager.task.interval.ms'])
    const intervalMs = Math.min(taskMs, HEARTBEAT_MS_MAX)
    this.#repeat(
      'the heartbeat',
      () => intervalMs,
      () => {
        const topicIds = tieredTopics(image).flatMap((topic) => image.topics.byName(topic)?.topicId ?? [])
        return topicIds.length === 0
          ? null
          : relay('beat', [{ name, atMs: Math.floor(env.clock.wallMs()), intervalMs, topicIds }])
      },
    )
    if (route === null || !settings['millrace.tier.url']) return
    this.#route = route
    this.#repeat(
      "the cluster's state",
      (tookMs) => Math.max(taskMs, PAUSE_FACTOR * tookMs),
      () => this.saveState(),
    )
  }

  /** Saves take turns, so that an older state never replaces a newer one. Another broker may have this duty. */
  saveState(): Promise<unknown> {
    return this.#saves(() => {
      const route = this.#savesState ? this.#route?.() : null
      return route && this.#options.relay('saveState', [this.#name, route])
    })
  }

  close(): void {
    this.#isClosed = true
    for (const timer of this.#timers.values()) clearTimeout(timer)
  }

  advice(): string[] {
    const { image, settings } = this.#options
    const paused = tieredTopics(image).filter((name) => isTrue(image.configs.ofTopic(name), TIER_PAUSED))
    const lines =
      paused.length === 0
        ? []
        : [
            `retention and compaction are paused since a restore in ${someOf(paused.sort())}: see \`millrace tier resume\``,
          ]
    if (this.#route?.() === null)
      lines.push(
        'the store gets no schemas, offsets, ACLs or users, because a broker has no login of its own: set sasl.mechanism.inter.broker.protocol, and the username and password of its sasl.jaas.config',
      )
    else if (this.#route !== null && image.security.users.size > 0 && settings['millrace.state.secret'] === null)
      lines.push('a restore from the store would lack the SCRAM users: set millrace.state.secret on every broker')
    return lines
  }

  seesProbe(id: string): Promise<boolean> {
    return this.#options.relay('seesProbe', [id]).then(Boolean, () => false)
  }

  get #savesState(): boolean {
    const { image, settings } = this.#options
    const ids = [...image.brokers.all()].flatMap(({ id, fenced }) => (fenced ? [] : id))
    return Math.min(...ids) === settings['node.id'] && image.topics.partitionCount > 0
  }

  #repeat(what: string, pauseMsAfter: (tookMs: number) => number, write: () => Promise<unknown> | null): void {
    const { env, log } = this.#options
    let failures = 0
    let wellMs = env.clock.nowMs()
    const pass = async () => {
      const beganMs = env.clock.nowMs()
      const error = await write()?.then(
        () => null,
        (error: Error) => error,
      )
      const nowMs = env.clock.nowMs()
      if (!error) {
        failures = 0
        wellMs = nowMs
        this.#problems.delete(what)
      } else if (++failures >= FAILURES_MIN && nowMs - wellMs > FAILING_MS_MIN && !this.#isClosed) {
        const problem = `${what} is not saved: ${error.message}`
        if (!this.#problems.has(what)) log.error(problem)
        this.#problems.set(what, problem)
      }
      passAfter(pauseMsAfter(error ? 0 : nowMs - beganMs))
    }
    const passAfter = (ms: number) => {
      if (!this.#isClosed) this.#timers.set(what, setTimeout(pass, ms).unref())
    }
    passAfter(INTERVAL_MS_MIN)
  }
}
