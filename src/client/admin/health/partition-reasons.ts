// Explains why the worst of the unhealthy partitions have no leader or a shrunken ISR.

import type { MetadataResponseTopic } from '../../../base/wire/generated/03-metadata.ts'
import { describeTopicPartitionsApi } from '../../../base/wire/generated/75-describe-topic-partitions.ts'
import type { Client } from '../../client.ts'
import { nameOf } from '../../partitions.ts'
import type { Cluster } from '../cluster.ts'
import type { SurveyedBroker } from './brokers.ts'
import type { Controllers } from './controllers.ts'
import type { UnhealthyPartition } from './report.ts'
import { unhealthyPartitions, unhealthyTopics } from './unhealthy-partitions.ts'

/** Only this many partitions get reasons, beside those that stand for their topics. */
const EXPLAINED_MAX = 20

export async function surveyPartitions(
  client: Client,
  cluster: Cluster,
  topics: readonly MetadataResponseTopic[],
  reassignments: Controllers['reassignments'],
  brokers: readonly SurveyedBroker[],
): Promise<UnhealthyPartition[]> {
  const lacking = await unhealthyPartitions(client, withoutAdding(topics, reassignments))
  const shown = new Set(unhealthyTopics(lacking, topics).lackingTopics.map(nameOf))
  const first = lacking.filter((each, i) => i < EXPLAINED_MAX || shown.has(nameOf(each)))
  const lagOf = await cluster.replicaLags(first.filter(({ leader }) => leader !== null))
  const explained = first.map(async (each) => {
    const missing = each.replicas.filter((id) => !each.inSync.includes(id) || each.leader === null)
    const reasons = missing.map((id) => faultOf(id, each, brokers, topics) ?? lagText(id, each, lagOf(each, id)))
    return { ...each, reasons: each.leader === null ? [...reasons, ...(await candidatesOf(client, each))] : reasons }
  })
  const withReasons = new Map((await Promise.all(explained)).map((each, i) => [first[i], each]))
  return lacking.map((each) => withReasons.get(each) ?? each)
}

/** A replica that a reassignment is still adding does not make its partition under-replicated. */
function withoutAdding(
  topics: readonly MetadataResponseTopic[],
  reassignments: Controllers['reassignments'],
): MetadataResponseTopic[] {
  const reassigned = new Map(reassignments.map(({ name, partitions }) => [name, partitions]))
  return topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((partition) => {
      const reassignment = reassigned
        .get(topic.name ?? '')
        ?.find((each) => each.partitionIndex === partition.partitionIndex)
      if (reassignment === undefined) return partition
      return {
        ...partition,
        replicaNodes: partition.replicaNodes.filter((id) => !reassignment.addingReplicas.includes(id)),
      }
    }),
  }))
}

/** Returns what keeps the replica from catching up, or null if nothing is known to. */
function faultOf(
  id: number,
  { topic, partition, leader }: UnhealthyPartition,
  brokers: readonly SurveyedBroker[],
  topics: readonly MetadataResponseTopic[],
): string | null {
  const broker = brokers.find(({ node }) => node === id)
  if (broker === undefined) return `${id} is not registered`
  if (broker.isFenced) return `${id} is fenced`
  const { facts } = broker
  if ('unknown' in facts) return null

  const state = topics.find(({ name }) => name === topic)?.partitions.find((each) => each.partitionIndex === partition)
  if (state?.offlineReplicas.includes(id) && facts.failedDirectories.length > 0)
    return `${id} has lost its log directory`
  if (facts.fullDirectories.length > 0) return `${id} has a full disk`
  if (facts.links?.failing.some(({ to, role }) => to === leader && role === 'broker'))
    return `${id} cannot reach ${leader}`
  return null
}

function lagText(id: number, { leader }: UnhealthyPartition, lag: number | null | undefined): string {
  if (leader === null) return `${id} may lack records`
  if (lag === 0) return `${id} has all records, but has not rejoined the ISR`
  return lag === null || lag === undefined ? `the lag of ${id} is unknown` : `${id} is ${lag} records behind`
}

/** With eligible leader replicas an offline partition has an empty ISR, and Metadata does not say who may lead it. */
async function candidatesOf(client: Client, { topic, partition, inSync }: UnhealthyPartition): Promise<string[]> {
  let candidates = inSync
  if (candidates.length === 0) {
    const { topics } = await client.request(describeTopicPartitionsApi, {
      topics: [{ name: topic }],
      responsePartitionLimit: 1,
      cursor: { topicName: topic, partitionIndex: partition },
    })
    const { eligibleLeaderReplicas: eligible, lastKnownElr } = topics[0]?.partitions[0] ?? {}
    candidates = (eligible?.length ? eligible : lastKnownElr) ?? []
  }
  return candidates.length === 0 ? [] : [`waiting for ${candidates.join(' or ')}`]
}
