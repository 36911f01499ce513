// Checks the queries of Kafka's usual dashboards on three nodes: while all run, while the active controller is dead,
// and when it is back.
import { throwIfError } from '../../../src/client/client.ts'
import { createTopics, leadersOf } from '../../kit/admin.ts'
import { batchOf } from '../../kit/batches.ts'
import { Client, fetch as fetchFrom, produce } from '../../kit/client.ts'
import { Cluster } from '../../kit/cluster.ts'
import { commit, findCoordinators, join, sync } from '../../kit/group-client.ts'
import { QUICK_SETTINGS } from '../../kit/settings.ts'
import { retry, until } from '../../kit/until.ts'
import type { Prometheus } from './prometheus.ts'

const RECORDS = 10
/** It is far larger than the probes and the queries for lags, which brokers send each other as clients. */
const BATCH = batchOf(Array.from({ length: RECORDS }, () => 'x'.repeat(90_000)))
const GROUP = 'billing'
const COMMITTED = 4
const SESSION_MS = 600_000
/** Each partition of `orders` and of the offsets topic has a replica on every node. */
const REPLICATED_COUNT = 6

const SETTINGS = {
  ...QUICK_SETTINGS,
  'millrace.shards': 2,
  'offsets.topic.replication.factor': 3,
  'min.insync.replicas': 2,
  'millrace.balance.mode': 'off',
  'group.initial.rebalance.delay.ms': 0,
}

/** `httpAddresses` has one for each node. */
export function startNodes(directory: string, httpAddresses: readonly string[]): Promise<Cluster> {
  class ScrapedCluster extends Cluster {
    override settingsOf(id: number) {
      return { ...super.settingsOf(id), 'millrace.http.listener': httpAddresses[id - 1]! }
    }
  }
  return new ScrapedCluster(directory, { settings: SETTINGS }).startAll()
}

const sum = (name: string, labels = '') => `sum(${name}{job="cluster"${labels && `,${labels}`}})`
const ofOrders = (name: string) => sum(name, 'topic="orders"')
const ofGroup = (name: string) => sum(name, `consumergroup="${GROUP}"`)

/** The nodes are the targets of the job `cluster`. */
export async function checkKilledNode(prometheus: Prometheus, cluster: Cluster): Promise<void> {
  await fill(cluster)
  await prometheus.checkValues('three nodes', {
    ...health(3),
    ...usage({ batchesIn: 3, batchesOut: 1, replicas: 3, batchesEach: 1 }),
    [sum('kafka_server_replicamanager_leadercount')]: REPLICATED_COUNT + 3,
    [sum('kafka_server_replicamanager_partitioncount')]: 3 * REPLICATED_COUNT + 3,
    [sum('kafka_server_brokertopicmetrics_bytesout_total', 'topic=""')]: BATCH.length,
    [`floor(${sum('kafka_server_brokertopicmetrics_replicationbytesout_total')} / ${BATCH.length})`]: 6,
    [`floor(${sum('kafka_server_brokertopicmetrics_replicationbytesin_total')} / ${BATCH.length})`]: 6,
    [`floor(${sum('millrace_received_bytes_total')} / ${BATCH.length})`]: 3,
    [`floor(${sum('millrace_sent_bytes_total')} / ${BATCH.length})`]: 1,
    [ofOrders('kafka_topic_partition_leader')]: 1 + 2 + 3,
    [ofOrders('kafka_topic_partition_leader_is_preferred')]: 3,
  })

  const victim = await cluster.activeController()
  await cluster.kill(victim)
  await prometheus.checkValues(`node ${victim} is killed`, {
    ...health(2),
    // The counters of a dead node are gone, as on Kafka.
    ...usage({ batchesIn: 2, batchesOut: victim === 1 ? 0 : 1, replicas: 2, batchesEach: 1 }),
    [sum('kafka_server_replicamanager_leadercount')]: REPLICATED_COUNT + 2,
    [ofOrders('kafka_topic_partition_leader_is_preferred')]: 2,
  })
  await writeOrders(cluster)
  const written = { batchesIn: 5, batchesOut: victim === 1 ? 0 : 1, batchesEach: 2 }
  await prometheus.checkValues('written meanwhile', { ...health(2), ...usage({ ...written, replicas: 2 }) })

  await cluster.start(victim)
  await prometheus.checkValues(`node ${victim} is back`, { ...health(3), ...usage({ ...written, replicas: 3 }) })
}

/** Each node has the only replica of one partition of `lonely`. */
function health(nodeCount: 2 | 3): Record<string, number> {
  const deadCount = 3 - nodeCount
  const underReplicated = deadCount * REPLICATED_COUNT
  return {
    [sum('kafka_controller_kafkacontroller_activecontrollercount')]: 1,
    [sum('kafka_controller_kafkacontroller_offlinepartitionscount')]: deadCount,
    [sum('kafka_controller_kafkacontroller_fencedbrokercount')]: deadCount,
    [sum('kafka_brokers')]: nodeCount,
    [sum('kafka_server_replicamanager_underreplicatedpartitions')]: underReplicated,
    [sum('kafka_cluster_partition_underreplicated')]: underReplicated,
    [sum('kafka_topic_partition_under_replicated_partition')]: underReplicated,
    [sum('kafka_server_replicamanager_atminisrpartitioncount')]: underReplicated + nodeCount,
    [sum('kafka_cluster_partition_atminisr')]: underReplicated + nodeCount,
    [sum('kafka_server_replicamanager_underminisrpartitioncount')]: 0,
  }
}

interface Usage {
  /** These two count the batches of `orders` that the running processes have taken, and have sent to consumers. */
  readonly batchesIn: number
  readonly batchesOut: number
  /** Each of its three partitions has this many running replicas, and this many batches. */
  readonly replicas: number
  readonly batchesEach: number
}

function usage({ batchesIn, batchesOut, replicas, batchesEach }: Usage): Record<string, number> {
  const recordCount = 3 * batchesEach * RECORDS
  return {
    [ofOrders('kafka_server_brokertopicmetrics_bytesin_total')]: batchesIn * BATCH.length,
    [ofOrders('kafka_server_brokertopicmetrics_messagesin_total')]: batchesIn * RECORDS,
    [ofOrders('kafka_server_brokertopicmetrics_bytesout_total')]: batchesOut * BATCH.length,
    [ofOrders('kafka_log_log_size')]: 3 * replicas * batchesEach * BATCH.length,
    [ofOrders('kafka_topic_partitions')]: 3,
    [ofOrders('kafka_topic_partition_in_sync_replica')]: 3 * replicas,
    [ofOrders('kafka_topic_partition_current_offset')]: recordCount,
    [ofGroup('kafka_consumergroup_members')]: 1,
    [ofGroup('kafka_consumergroup_current_offset_sum')]: 3 * COMMITTED,
    [ofGroup('kafka_consumergroup_lag')]: recordCount - 3 * COMMITTED,
    [ofGroup('kafka_consumergroup_lag_sum')]: recordCount - 3 * COMMITTED,
  }
}

/** Node 1 serves the only read. */
async function fill(cluster: Cluster): Promise<void> {
  const topics = [
    {
      name: 'orders',
      assignments: [
        [1, 2, 3],
        [2, 3, 1],
        [3, 1, 2],
      ],
    },
    { name: 'lonely', assignments: [[1], [2], [3]] },
  ]
  await cluster.withClient(1, (client) => createTopics(client, topics))
  await writeOrders(cluster)
  await at(cluster, 1, (client) => fetchFrom(client, 'orders', 0, 0))
  const coordinator = await retry(async () => {
    const [found] = (await at(cluster, 1, (client) => findCoordinators(client, [GROUP]))).coordinators
    throwIfError(found!.errorCode)
    return found!.nodeId
  })
  await at(cluster, coordinator, async (client) => {
    const offsets = { 0: COMMITTED, 1: COMMITTED, 2: COMMITTED }
    await until(async () => (await commit(client, GROUP, 'orders', offsets)).every((error) => error === 0))
    const member = await join(client, GROUP, '', SESSION_MS)
    await sync(client, GROUP, member, { [member.memberId]: 'all' })
  })
}

/** Writes one batch to each partition. A broker that does not know yet that it leads appends nothing. */
async function writeOrders(cluster: Cluster): Promise<void> {
  for (const partition of [0, 1, 2]) {
    await retry(async () => {
      const leaders = await cluster.withClient(cluster.running[0]!, (client) => leadersOf(client, 'orders'))
      const produced = await at(cluster, leaders[partition]!, (client) => produce(client, 'orders', partition, BATCH))
      throwIfError(produced.errorCode)
    })
  }
}

async function at<Result>(cluster: Cluster, id: number, action: (client: Client) => Promise<Result>): Promise<Result> {
  const client = await Client.connect(cluster.portOf(id))
  return action(client).finally(() => client.close())
}
