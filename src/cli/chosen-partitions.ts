// The partitions that a command was told: by topic, or one by one.
import { ErrorCode } from '../model/error-codes.ts'
import { type Cluster, inOrder, nameOf, type TopicChoice, type TopicPartition } from './cluster.ts'
import { refusalOf } from './remote.ts'

/** Resolves to the chosen partitions that exist, each once, and an error for each that does not. */
export async function chosenOf(
  cluster: Cluster,
  choices: readonly TopicChoice[],
): Promise<{ partitions: TopicPartition[]; refusals: string[] }> {
  const existing = await cluster.partitionsOf(new Set(choices.map(({ topic }) => topic)))
  const partitions = new Map<string, TopicPartition>()
  const refusals = new Set<string>()
  const refuse = (subject: string) =>
    refusals.add(refusalOf(subject, ErrorCode.UnknownTopicOrPartition, 'there is no such partition')[0]!)
  for (const { topic, partitions: chosen } of choices) {
    const known = existing.get(topic)
    for (const partition of chosen ?? known ?? []) {
      if (known?.includes(partition)) partitions.set(nameOf({ topic, partition }), { topic, partition })
      else refuse(nameOf({ topic, partition }))
    }
    if (chosen === null && known === undefined) refuse(topic)
  }
  return { partitions: [...partitions.values()].sort(inOrder), refusals: [...refusals] }
}
