// The tables by which a start decides leave no case open, and have no case that cannot be reached.
import { expect, test } from 'vitest'
import {
  LOG_CASES,
  LOG_FACTS,
  SEGMENT_CASES,
  SEGMENT_FACTS,
} from '../../../src/storage/shard-storage/recovery/decisions.ts'

type Facts = Record<string, string>

function combinationsOf(table: Record<string, readonly string[]>): Facts[] {
  return Object.entries(table).reduce<Facts[]>(
    (combinations, [name, values]) =>
      combinations.flatMap((facts) => values.map((value) => ({ ...facts, [name]: value }))),
    [{}],
  )
}

const matches = ({ when }: { when: object }, facts: Facts) =>
  Object.entries(when).every(([name, values]) => values.includes(facts[name]))

test.each([
  ['a log', LOG_FACTS, LOG_CASES, 324],
  ['a segment', SEGMENT_FACTS, SEGMENT_CASES, 45],
])('every combination of facts about %s matches exactly one case', (_name, table, cases, count) => {
  const combinations = combinationsOf(table)
  expect(combinations).toHaveLength(count)
  expect(combinations.filter((facts) => cases.filter((each) => matches(each, facts)).length !== 1)).toEqual([])
  expect(cases.filter((each) => !combinations.some((facts) => matches(each, facts)))).toEqual([])
})

test('records are cut off without a warning only where the journal has them', () => {
  for (const facts of combinationsOf(LOG_FACTS)) {
    const { plan } = LOG_CASES.find((each) => matches(each, facts))!
    if (plan.badBatch !== 'replayed' || plan.trust === 'empty' || plan.trust === 'truncation') continue
    const isJournaled = facts.row === 'journaled' || (facts.row === 'none' && facts.durability === 'durable')
    expect([facts.lastBroker, isJournaled, facts.journal === 'lost writes'], JSON.stringify(facts)).toEqual([
      'millrace',
      true,
      false,
    ])
  }
})
