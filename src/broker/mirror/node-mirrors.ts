// A broker's part in mirrors outside its shards: their queries, their rates, and the coordinator if this is the first unfenced broker.
//
// Thread: control. The mirror's thread starts with the first query about a source, or when there is something to coordinate.

import { clientSecurityOf } from '../../client/security.ts'
import { realClock } from '../../lib/real-env.ts'
import { allMirrors, isMirrorConfig } from '../../metadata/mirrors.ts'
import type { MirrorThreadApi, MirrorThreadHost } from '../../mirror/contract.ts'
import {
  type BrokerMirrors,
  isReadOnly,
  type MirrorLink,
  type MirrorQuery,
  type MirrorTopic,
  type Pass,
  type StoredMirrors,
} from '../../model/mirror.ts'
import type { ChargeMirror } from '../../shard/mirror/mirror-leader.ts'
import type { NodeSecurity } from '../security/node-security.ts'
import type { Service, ServingNode } from '../service.ts'
import { mirrorWorker } from '../thread-programs.ts'
import { ServiceThread } from '../threads/service-thread.ts'

const RESTART_MS = 1000
/** The changes of this time share one reading of all mirrors. */
const REVIEW_MS = 50
const NO_ROUTE =
  'a broker needs a listener and a login of its own for mirrors: set sasl.mechanism.inter.broker.protocol, and the username and password of its sasl.jaas.config'

export interface MirrorFacts extends BrokerMirrors {
  readonly topics: readonly MirrorTopic[]
  readonly fetchedBytes: readonly ReadonlyMap<string, number>[]
}

type Options = NodeSecurity['options']

export class NodeMirrors implements Service {
  readonly #options: Options
  readonly #thread: ServiceThread<MirrorThreadApi, MirrorThreadHost>
  readonly #passes = new Map<string, Pass>()
  /** By source: the time until which its rate is used up. */
  readonly #spent = new Map<string, { readonly rate: number; readonly untilMs: number }>()
  #node: ServingNode | null = null
  #stored: Omit<StoredMirrors, 'clusterId'> = { links: [], topics: [] }
  #isCoordinating = false

  constructor(options: Options) {
    this.#options = options
    this.#thread = new ServiceThread<MirrorThreadApi, MirrorThreadHost>({
      name: 'the mirror',
      program: mirrorWorker,
      workerData: () => options.settings,
      host: {
        route: () => this.#node?.ownRoute?.() ?? null,
        onPass: (pass) => void this.#passes.set(pass.source, pass),
        log: (level, message) => options.log[level]({ component: 'mirror' }, message),
      },
      onDeath: (error) => {
        options.log.error({ err: error }, "the mirror's thread has failed")
        setTimeout(() => this.#review(true), RESTART_MS).unref()
      },
    })
  }

  get isActive(): boolean {
    return (
      this.#stored.links.some(({ isFollowing }) => isFollowing) ||
      this.#stored.topics.some(({ state }) => isReadOnly(state))
    )
  }

  /** A store that cannot be read fails the start, as a listener's does. */
  load(): void {
    for (const { name, security } of this.#options.settings.mirrorSources) {
      try {
        clientSecurityOf(security)
      } catch (error) {
        throw new Error(`the mirror source ${name}: ${(error as Error).message}`)
      }
    }
  }

  open(node: ServingNode): void {
    this.#node = node
    let isDue = false
    const onChanged = () => {
      isDue = false
      this.#review(true)
    }
    node.plane.image.listen({
      hiddenConfigChanged: (name) => {
        if (isDue || !isMirrorConfig(name)) return
        isDue = true
        setTimeout(onChanged, REVIEW_MS).unref()
      },
      batchApplied: () => this.#review(false),
    })
    this.#review(true)
  }

  close(): Promise<void> {
    this.#node = null
    return this.#thread.close()
  }

  async query(query: MirrorQuery): Promise<unknown> {
    if (this.#node === null) throw new Error('the broker is starting or stopping')
    if (query.type === 'stored')
      return { ...allMirrors(this.#node.plane.image), clusterId: this.#node.directories.metadata.clusterId }
    if (query.type === 'broker') {
      const { sources, partitions, passes } = await this.facts()
      return { sources, partitions, passes }
    }
    if (!this.#node.ownRoute?.()) throw new Error(NO_ROUTE)
    return this.#thread.use().call.querySource(query)
  }

  /** A scrape leaves out the shards that hang. */
  async facts(isAsked: (shard: number) => boolean = () => true): Promise<MirrorFacts> {
    const shards = this.#node?.shards.filter((_, shard) => isAsked(shard)) ?? []
    const reports = (await Promise.all(shards.map(({ shared }) => shared.mirrors()))).filter((each) => each !== null)
    const isLoginMissing = this.#isCoordinating && !this.#node?.ownRoute?.()
    const passOf = ({ name: source, version: linkVersion }: MirrorLink) =>
      isLoginMissing ? { source, linkVersion, problems: [NO_ROUTE], notices: [] } : (this.#passes.get(source) ?? [])
    return {
      sources: this.#options.settings.mirrorSources.map(({ name }) => name),
      topics: this.#stored.topics,
      partitions: reports.flatMap(({ partitions }) => partitions),
      fetchedBytes: reports.map(({ fetchedBytes }) => fetchedBytes),
      passes: this.#isCoordinating ? this.#stored.links.flatMap(passOf) : [],
    }
  }

  charge: ChargeMirror = async (source, bytes) => {
    const [nowMs, rate] = [
      realClock.nowMs(),
      this.#stored.links.find(({ name }) => name === source)?.bytesPerSecond ?? -1,
    ]
    if (rate <= 0) return 0
    const spent = this.#spent.get(source)
    // The time that the fetch took counts, up to a second.
    const untilMs = Math.max(spent?.rate === rate ? spent.untilMs : nowMs, nowMs - 1000) + (bytes * 1000) / rate
    this.#spent.set(source, { rate, untilMs })
    return untilMs - nowMs
  }

  #review(hasChanged: boolean): void {
    if (this.#node === null) return
    const { image } = this.#node.plane
    if (hasChanged) this.#stored = allMirrors(image)
    const isFirst = () =>
      Math.min(...[...image.brokers.all()].flatMap(({ id, fenced }) => (fenced ? [] : id))) ===
      this.#options.settings['node.id']
    const [was, is] = [this.#isCoordinating, this.isActive && isFirst()]
    this.#isCoordinating = is
    if (is !== was) this.#passes.clear()
    if (is !== was || (is && hasChanged)) this.#thread.use().notify.coordinate(is)
  }
}
