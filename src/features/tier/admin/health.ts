// Sums up what the brokers report about tiered storage. Pure.

import type { SurveyedBroker } from '../../../client/admin/health/brokers.ts'
import type { Findings } from '../../../client/admin/health/report.ts'
import type { StatusOfTier } from '../model/status.ts'

export function judgeTier(brokers: readonly SurveyedBroker[]): Findings {
  const all = brokers.flatMap(({ node, facts }) =>
    'unknown' in facts || facts.tier === undefined ? [] : { node, ...facts.tier },
  )
  const advice = [...new Set(brokers.flatMap(({ facts }) => ('unknown' in facts ? [] : (facts.tierAdvice ?? []))))]
  if (all.length === 0) return { advice }
  const sum = (key: 'tieredBytes' | 'pendingBytes') => all.reduce((total, each) => total + each[key], 0)
  const { pendingMs, waitsFor } = all.reduce((longest, each) => (each.pendingMs > longest.pendingMs ? each : longest))
  return {
    problems: all.flatMap(({ node, problem, failures }) =>
      problem === null
        ? []
        : `tiered storage fails on node ${node}: ${problem}${failures > 1 ? ` (and ${failures - 1} more)` : ''}`,
    ),
    advice,
    members: {
      tier: { tieredBytes: sum('tieredBytes'), pendingBytes: sum('pendingBytes'), pendingMs, waitsFor },
    } satisfies StatusOfTier,
  }
}
