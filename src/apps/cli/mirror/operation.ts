// What the mirror commands share: views of the cluster, changes that are decided again on a newer state, and waits that
// outlast a broker.

import {
  type BrokerMirrors,
  isCopying,
  type MirrorChanges,
  type MirrorLink,
  type MirrorQuery,
  type Pass,
  PHASES,
  type Phase,
  type StoredMirrors,
} from '../../../base/model/mirror.ts'
import { Cluster } from '../../../client/admin/cluster.ts'
import { figuresOf, findingLines, problemLines } from '../../../client/admin/health/mirrors.ts'
import {
  changeMirrors,
  type MirrorView,
  queryMirrors,
  type ViewedTopic,
  viewMirrors,
} from '../../../client/admin/mirrors.ts'
import type { Client } from '../../../client/client.ts'
import { describeBrokers } from '../../../client/routing/brokers.ts'
import { Connections } from '../../../client/routing/connections.ts'
import { KnownBrokers } from '../../../client/routing/known-brokers.ts'
import { NOTICE_MS, pause } from '../../../client/routing/retries.ts'
import type { Local } from '../../../services/mirror/local.ts'
import { matcherOf } from '../../../services/mirror/source.ts'
import { CLIENT, type RemoteOptions } from '../remote.ts'
import { shownText } from '../table.ts'
import { InputError, type Terminal } from '../terminal.ts'

const POLL_MS = 100
const BROKER_TIMEOUT_MS = 10_000
/** An error that lasts this long is no election. */
export const PATIENCE_MS = 5000

export interface MirrorOptions extends RemoteOptions {
  readonly topics?: string
  readonly discard?: boolean
  /** It is in seconds. */
  readonly timeout: number
}

export class MirrorOperation<Options extends MirrorOptions = MirrorOptions> {
  readonly name: string
  readonly options: Options
  readonly terminal: Terminal
  readonly #brokers: KnownBrokers
  /** By topic id: the versions that this command has stored. A broker with older ones has not caught up. */
  readonly #versions = new Map<string, number>()
  #hasConnected = false

  constructor(name: string, options: Options, terminal: Terminal) {
    this.name = name
    this.options = options
    this.terminal = terminal
    this.#brokers = new KnownBrokers(options.bootstrap, CLIENT)
  }

  /** The action must be safe to repeat. */
  use<Found>(action: (local: Local) => Promise<Found>): Promise<Found> {
    return this.#connected(async (look) => action(await look()))
  }

  view(): Promise<MirrorView> {
    return this.use(async ({ view }) => view)
  }

  /** A broker reads the source, because only the brokers have its credentials. */
  atSource<Type extends 'survey' | 'storedAtSource'>(type: Type, fields: Partial<MirrorQuery> = {}) {
    return this.use(({ client }) => queryMirrors(client, type, { ...fields, source: this.name }))
  }

  /** `decide` runs again until all of its changes are accepted, so it must leave out what is done. */
  change(decide: (view: MirrorView) => Partial<MirrorChanges>): Promise<MirrorView> {
    return this.wait('the controller has not accepted the change', async ({ cluster, view }) => {
      const changes = decide(view)
      const { isStale, errors } = await changeMirrors(cluster, changes)
      if (errors.length > 0) throw refusal(errors)
      if (!isStale) for (const { topicId, state } of changes.topics ?? []) this.#versions.set(topicId, state.version)
      return isStale ? ['the mirror keeps changing'] : []
    })
  }

  /** Polls until nothing is awaited. At the timeout it rejects with `failure`, and with what still is. */
  wait(failure: string, awaited: (local: Local) => string[] | Promise<string[]>): Promise<MirrorView> {
    const untilMs = performance.now() + this.options.timeout * 1000
    return this.#connected(async (look) => {
      for (let noticeMs = performance.now() + 3 * NOTICE_MS; ; await pause(POLL_MS)) {
        const local = await look()
        const isBehind = local.view.topics.some(
          ({ topicId, state }) => state.version < (this.#versions.get(topicId) ?? 0),
        )
        const lines = isBehind ? ['the broker lacks the newest metadata'] : await awaited(local)
        if (lines.length === 0) return local.view
        if (performance.now() > untilMs) throw refusal([`after ${this.options.timeout} s, ${failure}`, ...lines])
        if (performance.now() < noticeMs) continue
        noticeMs += 3 * NOTICE_MS
        this.terminal.writeError(`millrace: waiting: ${shownText(lines[0]!)}`)
      }
    })
  }

  /** Waits until the topics have left the phases. */
  leave(names: ReadonlySet<string>, phases: readonly Phase[]): Promise<MirrorView> {
    return this.wait('the change is not complete. The cluster goes on with it', ({ view }) => {
      const left = view.topics.filter(({ name, state }) => names.has(name) && phases.includes(state.phase))
      const ofPass = left.some(({ state }) => isCopying(state)) ? (this.passIn(view)?.problems ?? []) : []
      return [...left.flatMap(findingLines), ...problemLines(left), ...ofPass, ...left.map(waitingLine)]
    })
  }

  linkIn({ links }: StoredMirrors): MirrorLink {
    const link = links.find(({ name }) => name === this.name)
    if (link === undefined) throw new InputError(`there is no mirror ${this.name}: see millrace mirror status`)
    return link
  }

  passIn({ passes }: MirrorView): Pass | undefined {
    return passes.find(({ source }) => source === this.name)
  }

  /** Returns the change that switches the following of new topics. A command for some topics leaves it as it is. */
  following(view: MirrorView, isFollowing: boolean): MirrorLink[] {
    const link = view.links.find(({ name }) => name === this.name)
    return this.options.topics !== undefined || link?.isFollowing !== !isFollowing
      ? []
      : [{ ...link, version: link.version + 1, isFollowing }]
  }

  /** Returns the source's topics that `--topics` matches, in the phases. Throws if it matches none in any phase. */
  chosen(view: MirrorView, phases: readonly Phase[] = PHASES): ViewedTopic[] {
    const matches = matcherOf(this.options.topics ?? '.*')
    const all = view.topics.filter(({ name, state }) => state.source === this.name && matches(name))
    if (all.length === 0 && this.linkIn(view) && this.options.topics !== undefined)
      throw new InputError(`no topic of the mirror ${this.name} matches '${this.options.topics}'`)
    return all.filter(({ state }) => phases.includes(state.phase))
  }

  /** Any broker may lead a mirror partition. A fenced one reports a missing source when it does. */
  async requireSourceEverywhere({ brokers }: MirrorView): Promise<void> {
    const described = await this.use(({ client }) => describeBrokers(client))
    const lines = [...brokers].flatMap(([id, each]) => {
      if (described.brokers.some(({ brokerId, isFenced }) => brokerId === id && isFenced)) return []
      if ('unknown' in each) return `broker ${id}: ${each.unknown}`
      return each.sources.includes(this.name)
        ? []
        : `broker ${id} has no millrace.mirror.source.${this.name}.bootstrap.servers: add it, and run \`millrace mirror reload ${this.name}\``
    })
    if (lines.length > 0) throw refusal(lines)
  }

  #connected<Found>(action: (look: () => Promise<Local>) => Promise<Found>): Promise<Found> {
    const poll = async (client: Client) => {
      this.#hasConnected = true
      const connections = new Connections({ ...CLIENT, security: client.security })
      const look = async () => {
        const cluster = await Cluster.around(client, connections, BROKER_TIMEOUT_MS)
        return { client, cluster, view: await viewMirrors(cluster, await queryMirrors(client, 'stored')) }
      }
      return action(look).finally(() => connections.close())
    }
    return this.#hasConnected
      ? this.#brokers.retry(poll, (line) => this.terminal.writeError(`millrace: ${line}`))
      : this.#brokers.use(poll)
  }
}

function waitingLine(topic: ViewedTopic): string {
  const lag = isCopying(topic.state) ? `, and lacks ${figuresOf([topic]).lagRecords ?? 'unknown'} records` : ''
  return `${topic.name} is ${topic.state.phase}${lag}`
}

export function refusal(lines: readonly string[]): InputError {
  const shown = [...lines.slice(0, 20), ...(lines.length > 20 ? [`and ${lines.length - 20} more`] : [])]
  return new InputError(shown.map(shownText).join('\nmillrace: '))
}

/** A broker of an earlier release serves only the queries that it has always had. */
export function servesQuery({ queries = [] }: BrokerMirrors, type: MirrorQuery['type']): boolean {
  return queries.includes(type)
}

/**
 * An earlier controller gives the cluster no producer ids of its own, and an earlier broker tells no two producers
 * apart.
 */
export function producerIdWarnings({ brokers }: MirrorView): string[] {
  const isSafe = [...brokers.values()].every((facts) => 'unknown' in facts || facts.hasSiteRange === true)
  if (isSafe) return []
  return [
    'a node of this cluster runs an earlier release, which can drop the records of a producer that outlives the switch: upgrade it first, or restart the producers as they move',
  ]
}
