// Describes the damaged replicas that the brokers report. Pure.
import { byUrgency, lossInWords } from '../../../base/model/damage.ts'
import { isInternalTopic } from '../../../base/model/internal-topics.ts'
import { nameOf } from '../../partitions.ts'
import type { SurveyedBroker } from './brokers.ts'
import type { ReplicaDamage } from './report.ts'

const REPLICAS_NAMED_MAX = 10
const INTERNAL_LOSS =
  'internal topics lack records, so some groups or transactions may be neither served nor listed until that loss is accepted'

export function judgeDamage(brokers: readonly SurveyedBroker[]): { damaged: ReplicaDamage[]; problems: string[] } {
  const reports = brokers.flatMap(({ node, facts }) =>
    'unknown' in facts || !facts.damage ? [] : { node, ...facts.damage },
  )
  const damaged = reports
    .flatMap(({ node, replicas }) => replicas.map((replica) => ({ node, ...replica })))
    .sort(byUrgency)
  const problems = damaged.slice(0, REPLICAS_NAMED_MAX).map(problemOf)

  const count = reports.reduce((sum, { repairingCount, lostCount }) => sum + repairingCount + lostCount, 0)
  const hasMoreLost = reports.reduce((sum, { lostCount }) => sum + lostCount, 0) > problems.length
  const advice = hasMoreLost ? '. To list what they have lost: millrace topic accept-loss --all --dry-run' : ''
  if (count > problems.length) problems.push(`${count - problems.length} more replicas are damaged${advice}`)
  if (damaged.some(({ topic, state }) => state === 'lost' && isInternalTopic(topic))) problems.push(INTERNAL_LOSS)
  return { damaged, problems }
}

function problemOf(replica: ReplicaDamage): string {
  const { node, topic, partition, state, problem, fault } = replica
  const name = nameOf(replica)
  if (replica.isOffline) {
    return `${name} is offline on node ${node}, which cannot open it (${fault}). Its files are unchanged: mend that, and restart the node`
  }
  const cause = fault === undefined ? '' : ` (${fault})`
  if (state === 'repairing') {
    const repair = problem === null ? 'is being repaired' : `its repair fails: ${problem}`
    return `${name} is damaged on node ${node}, and ${repair}${cause}`
  }
  const loss = `lacks ${lossInWords(replica)}`
  if (!replica.isLeader) {
    return `${name} has no leader: node ${node} ${loss}, and ${problem}${cause}. See "A partition is offline" in docs/cluster.md`
  }
  if (problem !== null) {
    return `${name} on node ${node} ${loss}, and ${problem}. Consumers stop there${cause}. See "Limits" in docs/bad-disk.md`
  }
  const putBack = replica.hasAbsentFiles
    ? 'If you have the files, put them back, and restart the node if this line stays. '
    : ''
  return (
    `${name} on node ${node} ${loss}, no other replica gives those records, and consumers stop there${cause}. ` +
    `${putBack}To go on without them: millrace topic accept-loss ${topic}:${partition}`
  )
}
