// Three millrace nodes in processes of their own, and a client that finds a partition's leader as every client does.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { BrokerProcess } from '../../scripts/verify/lib/broker.mjs'
import { createTopics, metadata } from '../../src/client/apis.ts'
import { Client } from '../../src/client/client.ts'
import { fetchRecords, produceRecords } from '../../src/client/records.ts'
import { ZERO_UUID } from '../../src/model/uuid.ts'
import { alterPartitionReassignmentsApi } from '../../src/wire/generated/45-alter-partition-reassignments.ts'
import { listPartitionReassignmentsApi } from '../../src/wire/generated/46-list-partition-reassignments.ts'
import { freePort } from '../kit/ports.ts'
import { until } from '../kit/until.ts'
import { describeQuorum, type NodeSettings, nodeSettings, startNode } from './nodes.ts'

const IDS = [1, 2, 3]

/** Moves a topic's first partition; null calls a move off. Returns the error. */
export async function reassign(client: Client, topic: string, replicas: readonly number[] | null): Promise<number> {
  const partitions = [{ partitionIndex: 0, replicas: replicas === null ? null : [...replicas] }]
  const { errorCode, responses } = await client.request(alterPartitionReassignmentsApi, {
    timeoutMs: 20_000,
    allowReplicationFactorChange: true,
    topics: [{ name: topic, partitions }],
  })
  return errorCode || responses[0]!.partitions[0]!.errorCode
}

export interface PartitionState {
  readonly leader: number
  /** In their order. */
  readonly replicas: string
  /** By rising id. */
  readonly inSync: string
}

export class SmallCluster {
  readonly directory: string
  readonly nodes = new Map<number, BrokerProcess>()
  readonly clients = new Map<number, Client>()
  readonly #settings: ReadonlyMap<number, NodeSettings>

  static async start(overrides: NodeSettings = {}): Promise<SmallCluster> {
    const directory = await mkdtemp(join(tmpdir(), 'millrace-cluster-'))
    const ports = await Promise.all(IDS.map(() => freePort()))
    const voters = IDS.map((id, i) => `${id}@127.0.0.1:${ports[i]}`).join()
    const settingsOf = (id: number, i: number) => {
      const listeners = `PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${ports[i]}`
      return nodeSettings(directory, id, voters, { 'process.roles': 'broker,controller', listeners, ...overrides })
    }
    const cluster = new SmallCluster(directory, new Map(IDS.map((id, i) => [id, settingsOf(id, i)])))
    await Promise.all(IDS.map((id) => cluster.startNode(id)))
    return cluster
  }

  private constructor(directory: string, settings: ReadonlyMap<number, NodeSettings>) {
    this.directory = directory
    this.#settings = settings
  }

  async close(): Promise<void> {
    for (const client of this.clients.values()) client.close()
    await Promise.all([...this.nodes.values()].map((node) => node.kill()))
    await rm(this.directory, { recursive: true, force: true })
  }

  async startNode(id: number): Promise<void> {
    const node = await startNode(this.directory, this.#settings.get(id)!)
    this.nodes.set(id, node)
    this.clients.set(id, await Client.connect({ host: '127.0.0.1', port: node.port }))
  }

  async kill(id: number): Promise<void> {
    const node = this.nodes.get(id)!
    this.nodes.delete(id)
    this.clients.get(id)!.close()
    this.clients.delete(id)
    await node.kill()
  }

  dataOf(id: number): string {
    return join(this.directory, `node-${id}`)
  }

  get #anyClient(): Client {
    const [client] = this.clients.values()
    return client!
  }

  async activeController(): Promise<number> {
    return (await describeQuorum(this.#anyClient)).leaderId
  }

  async create(topic: string, replicas: readonly number[]): Promise<void> {
    const assignments = [{ partitionIndex: 0, brokerIds: [...replicas] }]
    const wanted = { name: topic, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
    const { topics } = await this.#anyClient.request(createTopics, {
      topics: [wanted],
      timeoutMs: 20_000,
      validateOnly: false,
    })
    if (topics[0]!.errorCode !== 0) throw new Error(`${topic}: ${topics[0]!.errorMessage}`)
  }

  /** As a node that runs knows it. */
  async stateOf(topic: string): Promise<PartitionState> {
    const { topics } = await this.#anyClient.request(metadata, {
      topics: [{ topicId: ZERO_UUID, name: topic }],
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    })
    const partition = topics[0]!.partitions[0]
    if (partition === undefined) return { leader: -1, replicas: '', inSync: '' }
    const { leaderId, isrNodes, replicaNodes } = partition
    return { leader: leaderId, inSync: isrNodes.toSorted().join(), replicas: replicaNodes.join() }
  }

  /** As a client does: it asks who leads, and tries again. The node that it asks may be killed meanwhile. */
  async atLeader(topic: string, ask: (client: Client) => Promise<boolean>): Promise<void> {
    const isDone = async () => {
      const client = this.clients.get((await this.stateOf(topic)).leader)
      return client !== undefined && (await ask(client))
    }
    await until(() => isDone().catch(() => false))
  }

  async write(topic: string, value: string): Promise<void> {
    await this.atLeader(topic, async (client) => {
      await produceRecords(client, topic, 0, [{ value }])
      return true
    })
  }

  /** What is there from the beginning on, once it is `count` records at least. One that was sent twice may be there twice. */
  async valuesIn(topic: string, count: number): Promise<string[]> {
    const values = new Set<string>()
    let offset = 0
    await this.atLeader(topic, async (client) => {
      for (const record of await fetchRecords(client, topic, 0, offset)) {
        values.add(Buffer.from(record.value!).toString())
        offset = record.offset + 1
      }
      return values.size >= count
    })
    return [...values]
  }

  reassign(topic: string, replicas: readonly number[] | null): Promise<number> {
    return reassign(this.#anyClient, topic, replicas)
  }

  /** Which replicas come and go at present. */
  async moves(): Promise<string[]> {
    const { topics } = await this.#anyClient.request(listPartitionReassignmentsApi, { timeoutMs: 20_000, topics: null })
    return topics.flatMap(({ name, partitions }) =>
      partitions.map(({ addingReplicas, removingReplicas }) => `${name} +${addingReplicas} -${removingReplicas}`),
    )
  }

  /** Resolves when exactly these replicas are there, all in sync. */
  async moved(topic: string, replicas: readonly number[]): Promise<void> {
    const isSo = ({ replicas: now, inSync }: PartitionState) =>
      now === replicas.join() && inSync === replicas.toSorted().join()
    await until(() => this.stateOf(topic).then(isSo, () => false))
  }
}
