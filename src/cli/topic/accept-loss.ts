// `millrace topic accept-loss`: gives up the records that a disk has lost and no replica has, so that consumers go on.
import { type Cluster, chosenPartitions } from '../../client/admin/cluster.ts'
import { callBroker } from '../../client/admin/private-calls.ts'
import { nameOf, type TopicChoice, type TopicPartition } from '../../client/partitions.ts'
import { type DamagedReplica, holesInWords } from '../../model/damage.ts'
import { NO_BROKER } from '../../model/ids.ts'
import type { MetadataResponsePartition } from '../../wire/generated/03-metadata.ts'
import type { Result } from '../remote.ts'

export interface AcceptLossOptions {
  readonly dryRun?: boolean
  /** Accepts the loss although a replica is down that may have the records. */
  readonly force?: boolean
}

export async function acceptLosses(cluster: Cluster, choice: TopicChoice, options: AcceptLossOptions): Promise<Result> {
  const { partitions, errors } = await chosenPartitions(cluster, [choice])
  const states = await cluster.statesOf(choice.topic)
  const accepted: DamagedReplica[] = []
  for (const each of partitions) {
    try {
      const state = states.get(each.partition)!
      const damage = await damageOf(cluster, each, state)
      if (damage !== undefined) accepted.push(await accept(cluster, damage, state, options))
      else if (choice.partitions !== null) throw new Error('it has lost no records')
    } catch (error) {
      errors.push(`${nameOf(each)}: ${(error as Error).message}`)
    }
  }

  if (accepted.length + errors.length === 0) errors.push(`${choice.topic}: no partition has lost records`)
  return {
    json: accepted.map(({ topic, partition, holes, missingCount }) => ({ topic, partition, holes, missingCount })),
    text: accepted.map((each) => `${nameOf(each)}: gave up ${holesInWords(each)}`).join('\n'),
    errors,
  }
}

/** Resolves to the damage of the partition's leader, if it has any. */
async function damageOf(
  cluster: Cluster,
  { topic, partition }: TopicPartition,
  { leaderId }: MetadataResponsePartition,
): Promise<DamagedReplica | undefined> {
  if (leaderId === NO_BROKER) throw new Error('it has no leader')
  const report = await cluster.call(leaderId, (leader) => callBroker(leader, 'describeDamage', {}))
  if (report === undefined) throw new Error(`its leader, node ${leaderId}, does not know this command`)
  return report.replicas.find((each) => each.topic === topic && each.partition === partition)
}

async function accept(
  cluster: Cluster,
  damage: DamagedReplica,
  state: MetadataResponsePartition,
  { dryRun, force }: AcceptLossOptions,
): Promise<DamagedReplica> {
  if (damage.state !== 'lost') throw new Error('its repair is still under way')
  const down = await downReplicas(cluster, damage, state)
  if (down.length > 0 && !force) {
    throw new Error(`node ${down.join(', ')} is down, and may have ${holesInWords(damage)}: start it, or add --force`)
  }

  const { topic, partition, missingCount } = damage
  const acceptance = { topic, partition, missingCount }
  if (!dryRun) await cluster.call(state.leaderId, (leader) => callBroker(leader, 'acceptLoss', acceptance))
  return damage
}

/** The metadata lists a damaged replica as offline too, but the leader has asked that one. */
async function downReplicas(
  cluster: Cluster,
  { topic, partition }: TopicPartition,
  { replicaNodes, offlineReplicas }: MetadataResponsePartition,
): Promise<number[]> {
  const down: number[] = []
  for (const node of replicaNodes) {
    const report = await cluster.call(node, (broker) => callBroker(broker, 'describeDamage', {})).catch(() => null)
    const isDamaged = report?.replicas.some((each) => each.topic === topic && each.partition === partition) === true
    if (report === null || (offlineReplicas.includes(node) && !isDamaged)) down.push(node)
  }
  return down
}
