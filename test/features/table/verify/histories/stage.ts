// A stage has one history's topic on three nodes, and its clients. Each node and each client has its own host.
import { join } from 'node:path'
import { connect } from '../../../../apps/node-api/package.ts'
import { type Cluster, startCluster } from '../../../../kit/cluster.ts'
import { type NodeSettings, QUICK_SETTINGS } from '../../../../kit/settings.ts'
import { retry } from '../../../../kit/until.ts'
import { bootstrapOf } from '../../../../verify/exactly-once/cluster.ts'
import { createTopic, leadersBy, untilInSync, waitFor } from '../../../../verify/lib/cluster-admin.ts'
import type { TestNetwork } from '../../../../verify/lib/test-network.ts'
import { HistoryClient } from './client.ts'
import type { Operation, StoredRecord } from './operations.ts'

export const NODES = [1, 2, 3]
/** These are the nodes, four tables and a plain producer. */
export const HOST_COUNT = 8
const PATIENT_MS = 30_000
/** The cleaner removes no record within a run, and so the topic has all that was stored. */
const TABLE_CONFIGS = { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': 86_400_000 }

/** `release` is the folder of another build than this clone's. */
export function startNodes(directory: string, network: TestNetwork, release?: string): Promise<Cluster> {
  return startCluster(directory, {
    ids: NODES,
    hostOf: network.hostOf,
    launch: (id) => ({ ...network.launch(id), shards: 2, ...(release && { release }) }),
    settings: {
      ...QUICK_SETTINGS,
      'min.insync.replicas': 2,
      'auto.create.topics.enable': false,
      'auto.leader.rebalance.enable': false,
      'millrace.shards.gather.ms': -1,
    },
  })
}

export class Stage {
  readonly network: TestNetwork
  readonly cluster: Cluster
  readonly topic: string
  readonly history: Operation[] = []
  readonly #clients: HistoryClient[] = []

  constructor(network: TestNetwork, cluster: Cluster, topic: string) {
    this.network = network
    this.cluster = cluster
    this.topic = topic
  }

  /** Returns a path for one of this history's files. */
  pathOf(extension: string): string {
    return join(this.cluster.directory, `${this.topic}.${extension}`)
  }

  async createTopic(replicas: readonly (readonly number[])[], configs: NodeSettings = {}): Promise<void> {
    await createTopic(this.cluster, 1, this.topic, replicas, { ...TABLE_CONFIGS, ...configs })
    await this.untilInSync()
  }

  async untilInSync(): Promise<void> {
    for (const id of NODES) await untilInSync(this.cluster, id, [this.topic])
  }

  /** Resolves when the witness names leaders for all partitions, and the node is none of them. */
  untilDeposed(node: number, witness: number): Promise<void> {
    return waitFor(`node ${node} has lost the partitions of ${this.topic}`, async () => {
      return (await leadersBy(this.cluster, witness, this.topic)).every((leader) => leader >= 0 && leader !== node)
    })
  }

  openTable(timeoutMs = PATIENT_MS): Promise<HistoryClient> {
    return this.#open(timeoutMs, false)
  }

  openProducer(timeoutMs = PATIENT_MS): Promise<HistoryClient> {
    return this.#open(timeoutMs, true)
  }

  healLinks(): void {
    for (let host = 1; host <= HOST_COUNT; host++) this.network.heal(host)
  }

  killClients(): void {
    for (const client of this.#clients) client.kill()
  }

  /** Reads the topic without a table. */
  records(): Promise<StoredRecord[]> {
    return retry(async () => {
      const log = await connect({ bootstrap: bootstrapOf(this.cluster) })
      const records: StoredRecord[] = []
      try {
        const topic = await log.topic(this.topic)
        for (let partition = 0; partition < topic.partitions; partition++)
          for await (const batch of topic.read(partition))
            for (const { key, value, offset, headers } of batch) {
              const id = headers.find((header) => header.key === 'millrace-id')?.value?.toString()
              records.push({ key: `${key}`, value: value?.toString().trimEnd() ?? null, id, offset })
            }
        return records
      } finally {
        await log.close()
      }
    })
  }

  async #open(timeoutMs: number, isPlain: boolean): Promise<HistoryClient> {
    const host = NODES.length + 1 + this.#clients.length
    const client = new HistoryClient(host, this.network.launch(host).tracer, this.history)
    this.#clients.push(client)
    await client.open({ bootstrap: bootstrapOf(this.cluster), topic: this.topic, timeoutMs, isPlain })
    return client
  }
}
