// Describes the clocks that the controller has found wrong, and those that a broker doubts. Pure.
import type { NodeVerdict } from '../../../base/model/health/verdicts.ts'
import type { SurveyedBroker } from './brokers.ts'

const ADVICE = 'See "A clock is wrong" in docs/operating.md'
const UNITS = [
  ['days', 86_400_000],
  ['hours', 3_600_000],
  ['minutes', 60_000],
  ['seconds', 1000],
] as const

/** All brokers read them from the metadata. A broker that is fenced may have old ones, and may be down itself. */
export function verdictsAmong(brokers: readonly SurveyedBroker[]): readonly NodeVerdict[] {
  const reports = brokers.flatMap(({ isFenced, facts }) =>
    isFenced || 'unknown' in facts ? [] : (facts.verdicts ?? []),
  )
  const isFenced = (id: number) => brokers.some(({ node, isFenced }) => node === id && isFenced)
  return reports[0]?.verdicts.filter(({ node }) => !isFenced(node)) ?? []
}

export function clockProblems(verdicts: readonly NodeVerdict[], brokers: readonly SurveyedBroker[]): string[] {
  const wrong = verdicts.flatMap(({ node, clock }) => {
    if (clock === undefined) return []
    const offset = `the clock of node ${node} is ${spanOf(clock.offsetMs)} ${clock.offsetMs > 0 ? 'ahead of' : 'behind'}`
    return clock.isDisputed
      ? `${offset} the active controller's, and no majority says which is right. ${ADVICE}`
      : `${offset} the other nodes'. ${ADVICE}`
  })
  const doubted = brokers.flatMap(({ node, facts }) => {
    const jumpMs = 'unknown' in facts ? 0 : (facts.verdicts?.jumpMs ?? 0)
    if (jumpMs === 0) return []
    const jump = `${spanOf(jumpMs)} ${jumpMs > 0 ? 'ahead' : 'back'}`
    return `the time on node ${node} has jumped ${jump}, and retention does not follow it yet. ${ADVICE}`
  })
  return [...wrong, ...doubted]
}

function spanOf(ms: number): string {
  const [name, unitMs] = UNITS.find(([, each]) => Math.abs(ms) >= 2 * each) ?? UNITS.at(-1)!
  return `${Math.round(Math.abs(ms) / unitMs)} ${name}`
}
