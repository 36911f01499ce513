// A stage has one history's topic on three nodes, and its clients. Each node and each client has its own host.
import { join } from 'node:path'
import type { LogRecord } from '../../../../../src/client/log/records.ts'
import { connect } from '../../../../apps/node-api/package.ts'
import { type Cluster, startCluster } from '../../../../kit/cluster.ts'
import { SettableClock } from '../../../../kit/settable-clock.ts'
import { type NodeSettings, QUICK_SETTINGS } from '../../../../kit/settings.ts'
import { retry } from '../../../../kit/until.ts'
import { bootstrapOf } from '../../../../verify/exactly-once/cluster.ts'
import { createTopic, leadersBy, untilInSync, waitFor } from '../../../../verify/lib/cluster-admin.ts'
import type { TestNetwork } from '../../../../verify/lib/test-network.ts'
import { ROOT } from '../../../../verify/lib/verify.ts'
import { HistoryClient } from './client.ts'
import type { Operation, StoredRecord } from './operations.ts'

export const NODES = [1, 2, 3]
/** These are the nodes, four tables and a plain producer. */
export const HOST_COUNT = 8
const PATIENT_MS = 30_000
/** The cleaner removes no record within a run, and so the topic has all that was stored. */
const TABLE_CONFIGS = {
  'cleanup.policy': 'compact',
  'min.compaction.lag.ms': 86_400_000,
  'message.timestamp.type': 'LogAppendTime',
}
const HOUR_MS = 3_600_000
/** No promise may depend on a client's clock. So the clients' are ahead by this much, in the order of their opening. */
const CLOCKS_AHEAD_MS = [HOUR_MS, -HOUR_MS, 0, HOUR_MS, -HOUR_MS]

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
  readonly #release: string

  /** The clients run the package in the folder `release`. */
  constructor(network: TestNetwork, cluster: Cluster, topic: string, release = ROOT) {
    this.network = network
    this.cluster = cluster
    this.topic = topic
    this.#release = release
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
            for (const record of batch) records.push(storedRecordOf(record))
        return records
      } finally {
        await log.close()
      }
    })
  }

  async #open(timeoutMs: number, isPlain: boolean): Promise<HistoryClient> {
    const host = NODES.length + 1 + this.#clients.length
    const aheadMs = CLOCKS_AHEAD_MS[this.#clients.length]!
    const clock = new SettableClock(this.pathOf(`clock-${host}`))
    clock.set(aheadMs)
    const client = new HistoryClient(host, this.network.launch(host).tracer, clock, this.history)
    this.#clients.push(client)
    const bootstrap = bootstrapOf(this.cluster)
    const foundMs = await client.open({ release: this.#release, bootstrap, topic: this.topic, timeoutMs, isPlain })
    if (Math.abs(foundMs - aheadMs) > PATIENT_MS)
      throw new Error(`the clock of client ${host} is ahead by ${foundMs} ms, and not by ${aheadMs}`)
    return client
  }
}

function storedRecordOf({ key, value, offset, timestamp, headers }: LogRecord): StoredRecord {
  const textOf = (name: string) => headers.find((header) => header.key === name)?.value?.toString()
  const ttl = textOf('millrace-ttl-ms')
  return {
    key: `${key}`,
    value: value?.toString().trimEnd() ?? null,
    id: textOf('millrace-id'),
    offset,
    timestamp,
    ttlMs: ttl === undefined ? undefined : Number(ttl),
  }
}
