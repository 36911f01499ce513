// `millrace topic accept-loss`: gives up the records that a disk has lost and no replica has, so that consumers go on.

import { lossInWords } from '../../../base/model/damage.ts'
import { type Cluster, chosenPartitions } from '../../../client/admin/cluster.ts'
import { type AcceptLossOptions, acceptLosses } from '../../../client/admin/losses.ts'
import { nameOf, type TopicChoice, type TopicPartition } from '../../../client/partitions.ts'
import type { Result } from '../remote.ts'

/** Without a choice, all partitions of the cluster count. */
export async function acceptLossesOf(
  cluster: Cluster,
  choice: TopicChoice | null,
  options: AcceptLossOptions,
): Promise<Result> {
  const { partitions, errors } =
    choice === null ? { partitions: [], errors: [] as string[] } : await chosenPartitions(cluster, [choice])
  const names = new Set(partitions.map(nameOf))
  const isChosen = (each: TopicPartition) => choice === null || names.has(nameOf(each))
  const { accepted, refused, hiddenCount } = await acceptLosses(cluster, isChosen, options)

  for (const each of refused) errors.push(`${nameOf(each)}: ${each.reason}`)
  if (hiddenCount > 0) errors.push(`${hiddenCount} damaged partitions are of topics that this user may not describe`)
  for (const each of [...accepted, ...refused]) names.delete(nameOf(each))
  if (choice?.partitions) for (const name of names) errors.push(`${name}: it has lost no records`)
  if (accepted.length + errors.length === 0)
    errors.push(`${choice ? `${choice.topic}: ` : ''}no partition has lost records`)
  return {
    json: accepted.map(({ topic, partition, holes, missingCount }) => ({ topic, partition, holes, missingCount })),
    text: accepted.map((each) => `${nameOf(each)}: gave up ${lossInWords(each)}`).join('\n'),
    errors,
  }
}
