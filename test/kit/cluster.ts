// A cluster with static voters, each node in a child process. Any of the nodes may be Apache Kafka's. All timeouts are
// the defaults.
import { join } from 'node:path'
import type { Client, ClientOptions } from '../../src/client/client.ts'
import { connect, describeQuorum, withClient } from './admin.ts'
import { type BrokerOptions, type FormatOptions, formatMillrace, startBroker } from './broker-process.ts'
import { Gate } from './gate.ts'
import { formatKafka, KafkaProcess } from './kafka-process.ts'
import type { NodeProcess } from './node-process.ts'
import { freePort } from './ports.ts'
import type { NodeSettings } from './settings.ts'
import { retry } from './until.ts'

const REQUEST_TIMEOUT_MS = 30_000

export interface ClusterOptions extends FormatOptions {
  /** The default is 1, 2 and 3. */
  readonly ids?: readonly number[]
  /** The settings of all nodes. */
  readonly settings?: NodeSettings
  /** The node's `process.roles`. The default is both. */
  readonly rolesOf?: (id: number) => string
  readonly isKafka?: (id: number) => boolean
  readonly rackOf?: (id: number) => string
  /** The default is 127.0.0.1. */
  readonly hostOf?: (id: number) => string
  /** Further options for a millrace node. It is called at each start. */
  readonly launch?: (id: number) => Omit<BrokerOptions, 'directory' | 'settings'>
  /** How `connect` and `withClient` reach a secured cluster. */
  readonly client?: Pick<ClientOptions, 'tls' | 'sasl'>
  /** Controllers are reached through relays on loopback, which `isolate` needs. */
  readonly isGated?: boolean
}

export function startCluster(directory: string, options?: ClusterOptions): Promise<Cluster> {
  return new Cluster(directory, options).startAll()
}

export class Cluster {
  /** It has a folder for each node. */
  readonly directory: string
  readonly ids: readonly number[]
  /** The quorum's leader in each epoch that `quorumBy` has seen. */
  readonly leaders = new Map<number, number>()
  readonly #options: ClusterOptions
  readonly #ports = new Map<number, { broker: number; controller: number }>()
  readonly #gates = new Map<number, Gate>()
  readonly #processes = new Map<number, NodeProcess>()

  constructor(directory: string, options: ClusterOptions = {}) {
    this.directory = directory
    this.ids = options.ids ?? [1, 2, 3]
    this.#options = options
  }

  readonly isKafka = (id: number) => this.#options.isKafka?.(id) ?? false
  readonly dataOf = (id: number) => join(this.directory, `node-${id}`)
  readonly hostOf = (id: number) => this.#options.hostOf?.(id) ?? '127.0.0.1'
  readonly portOf = (id: number) => this.#ports.get(id)!.broker
  readonly controllerPortOf = (id: number) => this.#ports.get(id)!.controller
  readonly addressOf = (id: number) => `${this.hostOf(id)}:${this.portOf(id)}`
  readonly controllerOf = (id: number) => `${this.hostOf(id)}:${this.controllerPortOf(id)}`
  /** The node must be running. */
  readonly processOf = (id: number) => this.#processes.get(id)!
  readonly #rolesOf = (id: number) => this.#options.rolesOf?.(id) ?? 'broker,controller'

  get running(): number[] {
    return this.ids.filter((id) => this.#processes.has(id))
  }

  /** The running nodes that serve clients. */
  get brokers(): number[] {
    return this.running.filter((id) => this.#rolesOf(id).includes('broker'))
  }

  get voters(): number[] {
    return this.ids.filter((id) => this.#rolesOf(id).includes('controller'))
  }

  /** Chooses the ports, and starts no node. */
  async assignPorts(): Promise<void> {
    for (const id of this.ids) {
      this.#ports.set(id, { broker: await freePort(), controller: await freePort() })
      if (this.#options.isGated) this.#gates.set(id, await Gate.to(this.controllerPortOf(id)))
    }
  }

  /** Chooses the ports, formats every node, and resolves when all are ready. */
  async startAll(): Promise<this> {
    await this.assignPorts()
    await Promise.all(this.ids.map((id) => this.format(id)))
    // A broker would wait for the controllers, but not for ever.
    await Promise.all(this.voters.map((id) => this.start(id)))
    await Promise.all(this.ids.filter((id) => !this.voters.includes(id)).map((id) => this.start(id)))
    return this
  }

  settingsOf(id: number): NodeSettings {
    const advertised = (voter: number) =>
      `${this.hostOf(voter)}:${this.#gates.get(voter)?.port ?? this.controllerPortOf(voter)}`
    const listeners = (controller: string) =>
      this.#rolesOf(id)
        .replace('broker', `PLAINTEXT://${this.addressOf(id)}`)
        .replace('controller', `CONTROLLER://${controller}`)
    return {
      'node.id': id,
      'process.roles': this.#rolesOf(id),
      'log.dirs': this.dataOf(id),
      listeners: listeners(this.controllerOf(id)),
      'advertised.listeners': listeners(advertised(id)),
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': this.voters.map((voter) => `${voter}@${advertised(voter)}`).join(),
      ...(this.#options.rackOf && { 'broker.rack': this.#options.rackOf(id) }),
      ...this.#options.settings,
    }
  }

  format(id: number): Promise<void> {
    const settings = this.settingsOf(id)
    if (!this.isKafka(id)) return formatMillrace(settings, this.#options)
    return formatKafka({ ...this.#options, directory: this.dataOf(id), settings })
  }

  async start(id: number): Promise<void> {
    const options = { directory: this.dataOf(id), settings: this.settingsOf(id) }
    const node = this.isKafka(id)
      ? await new KafkaProcess(options).ready()
      : await startBroker({ ...options, ...this.#options.launch?.(id) })
    node.expectAlive(`node ${id}`)
    this.#processes.set(id, node)
  }

  async kill(id: number): Promise<void> {
    await this.remove(id)?.kill()
  }

  /** Requests a controlled shutdown. */
  async stop(id: number): Promise<void> {
    await this.remove(id)?.stop()
  }

  protected remove(id: number): NodeProcess | undefined {
    const node = this.#processes.get(id)
    this.#processes.delete(id)
    return node
  }

  /** Kills the nodes and closes the relays. */
  async close(): Promise<void> {
    await Promise.all(this.running.map((id) => this.kill(id)))
    for (const gate of this.#gates.values()) gate.close()
  }

  /** From its next start, the node serves clients on another port. */
  async changePort(id: number): Promise<void> {
    this.#ports.get(id)!.broker = await freePort()
  }

  /** From now on the node receives no metadata, unless it leads the quorum. */
  isolate(id: number): void {
    for (const gate of this.#gates.values()) gate.hold(id)
  }

  reconnect(id: number): void {
    for (const gate of this.#gates.values()) gate.release(id)
  }

  connect(id: number, timeoutMs = REQUEST_TIMEOUT_MS): Promise<Client> {
    return connect({ host: this.hostOf(id), port: this.portOf(id) }, { ...this.#options.client, timeoutMs })
  }

  /** Runs an action on a connection of its own. */
  withClient<Result>(id: number, action: (client: Client) => Promise<Result>, timeoutMs = REQUEST_TIMEOUT_MS) {
    return withClient({ host: this.hostOf(id), port: this.portOf(id) }, action, { ...this.#options.client, timeoutMs })
  }

  /** Resolves to null if the node knows no leader. Rejects if two nodes have led in one epoch. */
  async quorumBy(client: Client): Promise<{ leaderId: number; leaderEpoch: number } | null> {
    const { errorCode, leaderId, leaderEpoch } = await describeQuorum(client)
    if (errorCode !== 0 || leaderId < 0) return null
    const known = this.leaders.get(leaderEpoch) ?? leaderId
    if (known !== leaderId) throw new Error(`nodes ${known} and ${leaderId} led in epoch ${leaderEpoch}`)
    this.leaders.set(leaderEpoch, leaderId)
    return { leaderId, leaderEpoch }
  }

  /** Retries at the running brokers until one names it. */
  async activeController(timeoutMs = 60_000): Promise<number> {
    let attempts = 0
    return retry(async () => {
      const id = this.brokers[attempts++ % this.brokers.length]!
      const quorum = await this.withClient(id, (client) => this.quorumBy(client))
      if (quorum === null) throw new Error(`node ${id} knows no active controller`)
      return quorum.leaderId
    }, timeoutMs)
  }
}
