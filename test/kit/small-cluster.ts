// Three millrace nodes with quick settings in a temporary directory, and a connection to each. The requests here are
// for the first partition of a topic, and find its leader as a client does.
import type { Client } from '../../src/client/client.ts'
import { fetchRecords, produceRecords } from '../../src/client/records.ts'
import { createTopics, partitionsOf } from './admin.ts'
import { Cluster } from './cluster.ts'
import { removeDirectory, temporaryDirectory } from './directories.ts'
import type { NodeProcess } from './node-process.ts'
import { type NodeSettings, QUICK_SETTINGS } from './settings.ts'
import { until } from './until.ts'

export interface PartitionState {
  readonly leader: number
  /** The replicas in their order, joined by commas. */
  readonly replicas: string
  /** The ISR by rising id, joined by commas. */
  readonly isr: string
}

export class SmallCluster extends Cluster {
  /** The connections to the running nodes. */
  readonly clients = new Map<number, Client>()

  static start(settings: NodeSettings = {}): Promise<SmallCluster> {
    return new SmallCluster(temporaryDirectory('cluster'), { settings: { ...QUICK_SETTINGS, ...settings } }).startAll()
  }

  /** A node gets another port at each start, so the others must follow its registration. */
  override async start(id: number): Promise<void> {
    await this.changePort(id)
    await super.start(id)
    this.clients.set(id, await this.connect(id))
  }

  protected override remove(id: number): NodeProcess | undefined {
    this.clients.get(id)?.close()
    this.clients.delete(id)
    return super.remove(id)
  }

  override async close(): Promise<void> {
    await super.close()
    await removeDirectory(this.directory)
  }

  get anyClient(): Client {
    const [client] = this.clients.values()
    return client!
  }

  create(name: string, replicas: readonly number[]): Promise<void> {
    return createTopics(this.anyClient, [{ name, assignments: [replicas] }])
  }

  /** Resolves to the partition as one of the running nodes knows it. */
  async stateOf(topic: string): Promise<PartitionState> {
    const [partition] = await partitionsOf(this.anyClient, topic)
    if (partition === undefined) return { leader: -1, replicas: '', isr: '' }
    const { leaderId, isrNodes, replicaNodes } = partition
    return { leader: leaderId, isr: isrNodes.toSorted().join(), replicas: replicaNodes.join() }
  }

  /** Resolves when the partition has exactly these replicas, and all are in the ISR. */
  async untilReplicas(topic: string, replicas: readonly number[]): Promise<void> {
    const isDone = (state: PartitionState) =>
      state.replicas === replicas.join() && state.isr === replicas.toSorted().join()
    await until(() => this.stateOf(topic).then(isDone, () => false))
  }

  /** Looks up the leader and retries until the attempt resolves to true. Any node may be killed meanwhile. */
  async atLeader(topic: string, attempt: (client: Client) => Promise<boolean>): Promise<void> {
    const isDone = async () => {
      const client = this.clients.get((await this.stateOf(topic)).leader)
      return client !== undefined && (await attempt(client))
    }
    await until(() => isDone().catch(() => false))
  }

  async write(topic: string, value: string): Promise<void> {
    await this.atLeader(topic, async (client) => {
      await produceRecords(client, topic, 0, [{ value }])
      return true
    })
  }

  /**
   * Reads from the beginning until there are `count` distinct values. A retry of `write` may have appended one twice.
   */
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
}
