// Three nodes, topics with replication factor 3, and clients that produce and consume all the time. `end` checks their
// history.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../../src/client/client.ts'
import { createTopics, electPreferredLeaders, metadataOf } from '../../kit/admin.ts'
import { ClientHistory } from '../../kit/client-history.ts'
import { type Cluster, type ClusterOptions, startCluster } from '../../kit/cluster.ts'
import { type NodeSettings, STRESS_SETTINGS } from '../../kit/settings.ts'
import { retry } from '../../kit/until.ts'
import { recordsOf, waitFor } from '../lib/cluster-admin.ts'
import { listed } from '../lib/parts.ts'
import type { TestNetwork } from '../lib/test-network.ts'
import type { Report } from '../lib/verify.ts'
import { Producer } from './producer.ts'
import { startReader } from './reader.ts'
import { TopicLedger } from './topic-ledger.ts'

export const NODES = 3
export const ORDERS = { name: 'orders', configs: { 'min.insync.replicas': 2 } }
const PARTITIONS = 6
const READERS = 2
const REQUEST_TIMEOUT_MS = 2000
const TIMEOUT_MS = 60_000
export const RECOVERY_MS_MAX = 10_000

interface Topic {
  readonly name: string
  readonly configs: NodeSettings
  /** Its settings allow the loss of acknowledged records. */
  readonly isLossy?: boolean
}

export interface WorldOptions {
  readonly topics?: readonly Topic[]
  readonly settings?: NodeSettings
  readonly network?: TestNetwork
  /** These options take the place of three nodes with stress settings. */
  readonly cluster?: ClusterOptions
  /** The partitions of each topic. Each has a producer. */
  readonly partitions?: number
  /** The least time between two batches of a producer. */
  readonly intervalMs?: number
  /** The time between the starts of two producers. */
  readonly staggerMs?: number
  /** Large keys fill segments. */
  readonly keyBytes?: number
  /** Admin clients create, alter and delete other topics meanwhile. */
  readonly hasAdmins?: boolean
  /** This runs when the topics are in sync, before the clients begin. */
  readonly prepare?: (cluster: Cluster) => Promise<void>
}

export class World {
  readonly cluster: Cluster
  readonly producers: Producer[] = []
  readonly #report: Report
  readonly #topics: (Topic & { history: ClientHistory })[]
  readonly #partitionsOfTopic: number
  readonly #stopReaders: (() => Promise<string[]>)[] = []
  readonly #suspended = new Set<number>()
  readonly #recoveriesMs: number[] = []
  #ledger: TopicLedger | null = null

  private constructor(cluster: Cluster, report: Report, topics: readonly Topic[], partitionsOfTopic: number) {
    this.cluster = cluster
    this.#partitionsOfTopic = partitionsOfTopic
    this.#report = report
    this.#topics = topics.map((topic) => ({ ...topic, history: new ClientHistory() }))
  }

  /** Every other producer has five batches in flight, and the rest one. */
  static async begin(report: Report, random: () => number, options: WorldOptions = {}): Promise<World> {
    const { topics = [ORDERS], settings, network, partitions = PARTITIONS, intervalMs = 10, keyBytes = 0 } = options
    const stressed = { ...network, settings: { ...STRESS_SETTINGS, ...settings } }
    const cluster = await startCluster(report.directory, options.cluster ?? stressed)
    const world = new World(cluster, report, topics, partitions)
    const created = topics.map((topic) => ({ ...topic, partitions, replicationFactor: NODES }))
    await cluster.withClient(1, (client) => createTopics(client, created))
    await world.untilInSync()
    await options.prepare?.(cluster)
    for (const { name: topic, isLossy = false, history } of world.#topics) {
      for (let partition = 0; partition < partitions; partition++) {
        const load = { inFlightMax: partition % 2 === 0 ? 5 : 1, intervalMs, keyBytes, isLossy }
        world.producers.push(new Producer(cluster, { topic, partition, random, history, ...load }))
        if (partition < READERS && !isLossy)
          world.#stopReaders.push(startReader(cluster, { topic, partition, random }, history))
      }
    }
    for (const producer of world.producers) {
      producer.run()
      if (options.staggerMs !== undefined) await sleep(options.staggerMs)
    }
    await world.untilAcknowledged()
    if (options.hasAdmins) world.#ledger = new TopicLedger(cluster, random)
    return world
  }

  /** Resolves to the active controller of an epoch above `afterEpoch`. Rejects if two nodes have led in one epoch. */
  async quorum(afterEpoch = -1): Promise<{ leaderId: number; leaderEpoch: number }> {
    for (let i = 0, endMs = performance.now() + TIMEOUT_MS; performance.now() < endMs; i++) {
      const quorum = await this.#on(i, (client) => this.cluster.quorumBy(client)).catch((error) => {
        if (/ led in epoch /.test(error.message)) throw error
        return null
      })
      if (quorum !== null && quorum.leaderEpoch > afterEpoch) return quorum
      await sleep(10)
    }
    throw new Error(`there is no active controller after epoch ${afterEpoch}`)
  }

  async controller(): Promise<number> {
    return (await this.quorum()).leaderId
  }

  /** Runs an action while a node is suspended. The world sends no requests to that node. */
  async whileSuspended(id: number, action: () => Promise<unknown>): Promise<void> {
    this.#suspended.add(id)
    this.cluster.processOf(id).signal('SIGSTOP')
    await action()
    this.cluster.processOf(id).signal('SIGCONT')
    this.#suspended.delete(id)
  }

  /** Returns the matching lines that these nodes have logged since their last start. */
  logLines(pattern: RegExp, ids = this.cluster.running): string[] {
    return ids.flatMap((id) => this.cluster.processOf(id).log.split('\n')).filter((line) => pattern.test(line))
  }

  beginGap(): void {
    for (const producer of this.producers) producer.beginGap()
  }

  get longestGapMs(): number {
    return Math.max(...this.producers.map(({ gapMs }) => gapMs))
  }

  /** Resolves to all partitions as one node knows them. */
  async partitions() {
    const names = this.#topics.map(({ name }) => name)
    const { topics } = await this.#onAny((client) => metadataOf(client, names))
    return topics.flatMap(({ name, partitions }) =>
      partitions.map((each) => ({ ...each, name: `${name}-${each.partitionIndex}` })),
    )
  }

  /** Resolves when every partition has a leader and a full ISR. */
  untilInSync(): Promise<void> {
    return retry(async () => {
      const all = await this.partitions()
      const lacking = all.filter(({ leaderId, isrNodes }) => leaderId < 0 || isrNodes.length < NODES)
      if (lacking.length === 0 && all.length === this.#topics.length * this.#partitionsOfTopic) return
      const states = lacking.map(({ name, leaderId, isrNodes }) => `${name} has leader ${leaderId}, ISR ${isrNodes}`)
      throw new Error(`not all replicas are in sync: ${states.join('; ')}`)
    }, TIMEOUT_MS)
  }

  /** Waits for the ISRs and the producers after the end of a fault. `end` checks how long the ISRs took. */
  async recover(producers = this.producers): Promise<void> {
    const startedMs = performance.now()
    await this.untilInSync()
    this.#recoveriesMs.push(performance.now() - startedMs)
    await this.untilAcknowledged(producers)
  }

  /** Resolves when each producer has a new acknowledgement from another broker than `except`. */
  async untilAcknowledged(producers = this.producers, except?: number): Promise<void> {
    const waits = producers.map((each) => {
      const count = each.acknowledgedCount
      const isAcknowledged = () => each.acknowledgedCount > count && each.acknowledgedBy !== except
      return waitFor(`an acknowledgement for ${each.name}`, isAcknowledged)
    })
    await Promise.all(waits)
  }

  async electPreferredLeaders(): Promise<void> {
    await this.#onAny((client) => electPreferredLeaders(client, null))
  }

  /** Stops the load, and compares what the clients were told with what the cluster has. */
  async end(recoveryMsMax = RECOVERY_MS_MAX): Promise<void> {
    const { check, say } = this.#report
    if (this.#recoveriesMs.length > 0) {
      const ms = Math.max(...this.#recoveriesMs)
      check(ms <= recoveryMsMax, `every ISR is full ${ms.toFixed(0)} ms after a fault (limit ${recoveryMsMax} ms)`)
    }
    if (this.#ledger !== null) await this.#checkTopics(this.#ledger)
    const stopped = await Promise.all(this.producers.map((producer) => producer.stop(TIMEOUT_MS)))
    const stuck = this.producers.filter((_, i) => !stopped[i]).map(({ name, trace }) => `${name}: ${trace}`)
    check(stuck.length === 0, `every batch was acknowledged in the end${listed(stuck)}`)
    await this.untilInSync()
    const errors = (await Promise.all(this.#stopReaders.map((stop) => stop()))).flat()
    errors.push(...this.producers.flatMap(({ unexpectedErrors }) => unexpectedErrors))
    check(errors.length === 0, `clients got ${errors.length} unexpected errors${listed(errors)}`)
    for (const { name, isLossy, history } of this.#topics) {
      const records = await recordsOf(this.cluster, this.cluster.running[0]!, name)
      // With a limit, permitted losses could hide other anomalies.
      const all = history.anomalies(records, Number.POSITIVE_INFINITY)
      const anomalies = isLossy ? all.filter((line) => !line.includes('and is lost')) : all
      if (isLossy) say(`${name} has lost ${all.length - anomalies.length} records, as its settings allow`)
      const claim = `${history.acknowledgedCount} records, none ${isLossy ? '' : 'lost, '}duplicated or reordered`
      check(anomalies.length === 0, `${name}: ${claim}${listed(anomalies)}`)
    }
  }

  async #checkTopics(ledger: TopicLedger): Promise<void> {
    await ledger.stop()
    for (const id of this.cluster.ids) {
      let differences: string[] = []
      // The last changes may still be on their way to this node.
      for (const endMs = performance.now() + TIMEOUT_MS; performance.now() < endMs; await sleep(200)) {
        differences = await this.cluster.withClient(id, (client) => ledger.differences(client))
        if (differences.length === 0) break
      }
      const claim = `node ${id} has all ${ledger.acknowledged} acknowledged changes of topics${listed(differences)}`
      this.#report.check(differences.length === 0 && ledger.acknowledged > 0, claim)
    }
    this.#report.say(`${ledger.unknown} had an unknown outcome; ${this.cluster.leaders.size} epochs, one leader each`)
  }

  #onAny<Result>(action: (client: Client) => Promise<Result>): Promise<Result> {
    let attempt = 0
    return retry(() => this.#on(attempt++, action), TIMEOUT_MS)
  }

  #on<Result>(attempt: number, action: (client: Client) => Promise<Result>): Promise<Result> {
    const ids = this.cluster.running.filter((id) => !this.#suspended.has(id))
    return this.cluster.withClient(ids[attempt % ids.length]!, action, REQUEST_TIMEOUT_MS)
  }
}
