// Describes the damaged replicas that the brokers report. Pure.
import { holesInWords } from '../../../model/damage.ts'
import { nameOf } from '../../partitions.ts'
import type { SurveyedBroker } from './brokers.ts'
import type { ReplicaDamage } from './report.ts'

const REPLICAS_NAMED_MAX = 10

export function judgeDamage(brokers: readonly SurveyedBroker[]): { damaged: ReplicaDamage[]; problems: string[] } {
  const reports = brokers.flatMap(({ node, facts }) =>
    'unknown' in facts || !facts.damage ? [] : { node, ...facts.damage },
  )
  const damaged = reports
    .flatMap(({ node, replicas }) => replicas.map((replica) => ({ node, ...replica })))
    .sort((a, b) => Number(b.state === 'lost') - Number(a.state === 'lost'))
  const problems = damaged.slice(0, REPLICAS_NAMED_MAX).map(problemOf)

  const count = reports.reduce((sum, { repairingCount, lostCount }) => sum + repairingCount + lostCount, 0)
  if (count > problems.length) problems.push(`${count - problems.length} more replicas are damaged`)
  return { damaged, problems }
}

function problemOf(replica: ReplicaDamage): string {
  const { node, topic, partition, state, problem } = replica
  if (state === 'repairing') {
    const repair = problem === null ? 'is being repaired' : `its repair fails: ${problem}`
    return `${nameOf(replica)} is damaged on node ${node}, and ${repair}`
  }
  return (
    `${nameOf(replica)} lacks ${holesInWords(replica)} on node ${node}, no other replica gives those records, and ` +
    `consumers stop there. To go on without them: millrace topic accept-loss ${topic}:${partition}`
  )
}
