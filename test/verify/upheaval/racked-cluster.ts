// Three combined nodes in three racks with a dynamic quorum, as the manual sets them up, and two further brokers.
import { appendFileSync } from 'node:fs'
import { balanceOf } from '../../../src/client/admin/balance.ts'
import type { Balance } from '../../../src/client/admin/health/report.ts'
import { topicsOf } from '../../../src/client/admin/topics.ts'
import type { Client } from '../../../src/client/client.ts'
import { formatMillrace, millraceCommand } from '../../kit/broker-process.ts'
import { Cluster } from '../../kit/cluster.ts'
import type { NodeProcess } from '../../kit/node-process.ts'
import { runToEnd } from '../../kit/run.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { retry } from '../../kit/until.ts'

export const PATIENCE_MS = 240_000
const REQUEST_TIMEOUT_MS = 5000
const RACKS = ['a', 'b', 'c', 'a', 'b']

const SETTINGS: NodeSettings = {
  'controller.quorum.voters': '',
  'controller.quorum.auto.join.enable': true,
  'unclean.leader.election.interval.ms': 1000,
  'millrace.log.level': 'info',
  'millrace.balance.imbalance.ms': 2000,
  'millrace.balance.lost.ms': 12_000,
  // A copy takes some seconds, so that a fault meets it.
  'millrace.balance.bytes.per.second': 400_000,
}

export interface PartitionState {
  readonly topic: string
  readonly partition: number
  readonly leader: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

export class RackedCluster extends Cluster {
  #requestCount = 0

  constructor(directory: string) {
    super(directory, {
      ids: [1, 2, 3, 4, 5],
      rolesOf: (id) => (id <= 3 ? 'broker,controller' : 'broker'),
      launch: () => ({ shards: 2 }),
      settings: SETTINGS,
    })
  }

  get bootstrap(): string {
    return this.brokers.map(this.addressOf).join()
  }

  override settingsOf(id: number): NodeSettings {
    return {
      ...super.settingsOf(id),
      'controller.quorum.bootstrap.servers': this.voters.map(this.controllerOf).join(),
      'broker.rack': RACKS[id - 1]!,
    }
  }

  async found(): Promise<void> {
    await this.assignPorts()
    await formatMillrace(this.settingsOf(1), { formatting: ['--standalone'] })
    await this.start(1)
    await Promise.all([2, 3, 4].map((id) => this.join(id)))
  }

  async join(id: number): Promise<void> {
    await formatMillrace(this.settingsOf(id), { formatting: ['--no-initial-controllers'] })
    await this.start(id)
  }

  /** The next start overwrites the node's log, so all its runs are collected in one file. */
  protected override remove(id: number): NodeProcess | undefined {
    const node = super.remove(id)
    void node?.exited.then(() => appendFileSync(`${this.dataOf(id)}.earlier`, node.log))
    return node
  }

  /** Retries at the nodes in turn. */
  request<Result>(action: (client: Client) => Promise<Result>): Promise<Result> {
    return retry(() => {
      const id = this.brokers[this.#requestCount++ % this.brokers.length]!
      return this.withClient(id, action, REQUEST_TIMEOUT_MS)
    }, PATIENCE_MS)
  }

  commandOf(words: string): string[] {
    return millraceCommand([...words.split(' '), '--bootstrap', this.bootstrap])
  }

  command(words: string): Promise<string> {
    return retry(() => runToEnd(this.commandOf(words)), PATIENCE_MS)
  }

  async balance(): Promise<Balance> {
    return (await this.request(balanceOf))!
  }

  async partitions(): Promise<PartitionState[]> {
    const topics = await this.request((client) => topicsOf(client, null))
    return topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => ({
        topic: name!,
        partition: partitionIndex,
        leader: leaderId,
        replicas: replicaNodes,
        isr: isrNodes,
      })),
    )
  }
}
