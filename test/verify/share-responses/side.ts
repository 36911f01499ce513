// One of the two brokers that are compared, with the same topics and records as the other.

import { openBroker } from '../../../scripts/clients/lib/brokers.ts'
import { describeShareGroupOffsetsApi } from '../../../src/base/wire/generated/90-describe-share-group-offsets.ts'
import { alterShareGroupOffsetsApi } from '../../../src/base/wire/generated/91-alter-share-group-offsets.ts'
import { batchOf } from '../../kit/batches.ts'
import { Client, createTopic, offsetAt, produce } from '../../kit/client.ts'
import { findCoordinators } from '../../kit/group-client.ts'
import { Random } from '../../kit/random.ts'
import { until } from '../../kit/until.ts'

/** With one partition in each subscribed topic, every assignor computes the same. `jobs` has the records. */
const PARTITION_COUNTS = { orders: 1, refunds: 1, jobs: 2 }
const BATCHES = 60
const SETTINGS = {
  'offsets.topic.num.partitions': 1,
  'share.coordinator.state.topic.num.partitions': 2,
  'share.coordinator.state.topic.replication.factor': 1,
  'share.coordinator.state.topic.min.isr': 1,
  'group.share.assignment.interval.ms': 0,
  'group.share.max.size': 3,
  // The kit's batches are old.
  'log.retention.ms': -1,
}

export interface Side {
  readonly isKafka: boolean
  readonly port: number
  readonly client: Client
  /** The topics' names by id. */
  readonly names: ReadonlyMap<string, string>
}

// biome-ignore lint/suspicious/noExplicitAny: an outline has the fields of whichever API was called
export type Outline = any

export interface Part {
  /** `send` resolves to the gist of one random request to the group, and its response. */
  begin(side: Side, groupId: string): Promise<{ send(random: Random): Promise<object>; end(): unknown }>
  /** Returns why millrace responds differently on purpose, or null. */
  reasonOf?(theirs: Outline, ours: Outline): string | null
}

export async function openSide(which: string, directory: string): Promise<Side> {
  const { port } = await openBroker(which, directory, SETTINGS)
  const client = await Client.connect(port)
  const names = new Map<string, string>()
  for (const [name, count] of Object.entries(PARTITION_COUNTS)) {
    names.set((await createTopic(client, name, count)).topicId, name)
    for (let i = 0; i < count; i++) await until(async () => (await offsetAt(client, name, i, -1)).errorCode === 0)
  }
  const random = new Random(1)
  for (let i = 0; i < BATCHES; i++) await produce(client, 'jobs', 0, batchOf(Array(1 + random.below(6)).fill('job')))
  await until(async () => (await findCoordinators(client, ['first'])).coordinators[0]!.errorCode === 0)
  await until(async () => (await alterStart(client, 'first', 0)) === 0)
  return { isKafka: which === 'kafka', port, client, names }
}

/** Sets the start of the partition with the records, and resolves to the error. */
export async function alterStart(client: Client, groupId: string, startOffset: number): Promise<number> {
  const topics = [{ topicName: 'jobs', partitions: [{ partitionIndex: 0, startOffset }] }]
  const { errorCode, responses } = await client.call(alterShareGroupOffsetsApi, { groupId, topics })
  return errorCode || responses[0]!.partitions[0]!.errorCode
}

/**
 * Both brokers initialize partitions after they have responded to a heartbeat, and Kafka also after
 * AlterShareGroupOffsets.
 */
export function untilInitialized(client: Client, groupId: string, topicName: string, partition = 0): Promise<unknown> {
  return until(async () => {
    const { groups } = await client.call(describeShareGroupOffsetsApi, { groups: [{ groupId, topics: null }] })
    const topic = groups[0]!.topics.find((each) => each.topicName === topicName)
    return topic?.partitions.some(({ partitionIndex }) => partitionIndex === partition) === true
  })
}
