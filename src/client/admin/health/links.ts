// Describes the broken links that the brokers report, and what the handovers that they hold back would lose. Pure.
import { nameOf } from '../../partitions.ts'
import type { SurveyedBroker } from './brokers.ts'
import type { BrokenLink } from './report.ts'

const LINKS_NAMED_MAX = 20
const PARTITIONS_NAMED_MAX = 5

/** A node that neither this command nor the controller hears of is down, and no link to it is at fault. */
export function brokenLinksOf(brokers: readonly SurveyedBroker[], heardIds: ReadonlySet<number>): BrokenLink[] {
  const isDown = (id: number) =>
    !heardIds.has(id) && !brokers.some(({ node, facts }) => node === id && !('unknown' in facts))
  return brokers.flatMap(({ node: from, facts }) => {
    const failing = 'unknown' in facts ? [] : (facts.links?.failing ?? [])
    return failing.filter(({ to }) => !isDown(to)).map((link) => ({ from, ...link }))
  })
}

/** Returns the pairs of nodes in which the first has just failed to reach the controller listener of the second. */
export function unreachedVoters(brokers: readonly SurveyedBroker[]): { from: number; to: number }[] {
  return brokers.flatMap(({ node: from, facts }) => {
    const { failing = [], doubtedVoters = [] } = ('unknown' in facts ? undefined : facts.links) ?? {}
    const ids = [...failing.flatMap(({ to, role }) => (role === 'controller' ? to : [])), ...doubtedVoters]
    return ids.map((to) => ({ from, to }))
  })
}

export function linkProblems(links: readonly BrokenLink[]): string[] {
  const named = links.slice(0, LINKS_NAMED_MAX).map(({ from, to, role, address, error, failingMs }) => {
    return `node ${from} cannot reach ${role} ${to} at ${address}, for ${Math.round(failingMs / 1000)} s now: ${error}`
  })
  const left = links.length - named.length
  return left > 0 ? [...named, `${left} more links are broken`] : named
}

/** Returns null unless the broker keeps leaderships because their handover would lose records. */
export function strandedProblem({ node, facts }: SurveyedBroker): string | null {
  const { stranded = [], strandedCount = 0 } = ('unknown' in facts ? undefined : facts.links) ?? {}
  if (strandedCount === 0) return null
  const losses = stranded
    .slice(0, PARTITIONS_NAMED_MAX)
    .map((each) => `${each.lostCount} of ${nameOf(each)} (to node ${each.successor})`)
  const more = strandedCount > losses.length ? `, and some of ${strandedCount - losses.length} more partitions` : ''
  return (
    `node ${node} still leads ${strandedCount} partitions whose followers cannot reach it. A move would lose ` +
    `acknowledged records: up to ${losses.join(', ')}${more}. See "A link is broken" in docs/cluster.md`
  )
}

/** Returns what to say in place of calling the node slow, or null if none of its links is in question. */
export function linkDoubtOf(node: number, brokers: readonly SurveyedBroker[]): string | null {
  const facts = brokers.find((each) => each.node === node)?.facts
  const { failing = [], doubted = [] } = (facts === undefined || 'unknown' in facts ? undefined : facts.links) ?? {}
  const ids = new Set([...failing.map(({ to }) => to), ...doubted])
  return ids.size === 0 ? null : `gets no response from node ${[...ids].join(', ')}, and leads nothing for now`
}
