// Checks that the sums of Kafka's series are right on a single node with more partitions than it shows.
import { LIMITS } from '../../../src/base/config/limits.ts'
import { batchOf } from '../../kit/batches.ts'
import { Client, createTopic, produceAll } from '../../kit/client.ts'
import { commit } from '../../kit/group-client.ts'
import type { Prometheus } from './prometheus.ts'

const PARTITIONS = LIMITS.partitionOffsetsMax + 76
/** Together they have more committed offsets than the node shows. An id is any text. */
const GROUPS = ['a "first"\n\\', 'a "second"\n\\']

/** The node is the only target of the job `single`, and has its offsets topic. */
export async function checkWideNode(prometheus: Prometheus, port: number): Promise<void> {
  const client = await Client.connect(port)
  const batch = batchOf(['a', 'b', 'c'])
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => partition)
  // Retention would delete the records of `batchOf`, whose timestamps are old.
  await createTopic(client, 'wide', PARTITIONS, { 'retention.ms': '-1' })
  await produceAll(
    client,
    'wide',
    partitions.map((partition) => [partition, batch]),
  )
  for (const group of GROUPS)
    await commit(client, group, 'wide', Object.fromEntries(partitions.map((each) => [each, 1])))
  client.close()

  const [first, second] = GROUPS.map((group) => `consumergroup=${JSON.stringify(group)}`)
  await prometheus.checkValues('beyond the limits', {
    'sum(kafka_controller_kafkacontroller_activecontrollercount{job="single"})': 1,
    'sum(kafka_controller_kafkacontroller_offlinepartitionscount{job="single"})': 0,
    'kafka_brokers{job="single"}': 1,
    'kafka_topic_partitions{topic="wide"}': PARTITIONS,
    'sum(kafka_log_log_size{topic="wide"})': PARTITIONS * batch.length,
    'count(kafka_log_log_size{topic="wide",partition=""})': 1,
    [`sum(kafka_consumergroup_lag{${first}})`]: 2 * PARTITIONS,
    [`kafka_consumergroup_lag_sum{${second}}`]: 2 * PARTITIONS,
    [`count(kafka_consumergroup_lag{${first},partition=""})`]: 1,
    'kafka_consumergroup_current_offset_sum{topic="wide"}': null,
    'sum(millrace_partitions{job="single"}) - sum(kafka_cluster_partition_atminisr{job="single"})': 0,
  })
}
