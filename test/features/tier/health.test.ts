// What `millrace status` says of tiered storage.
import { expect, test } from 'vitest'
import { judgeTier } from '../../../src/features/tier/admin/health.ts'

test('a broker whose store fails is a problem', () => {
  const brokers = [{ node: 1, facts: { tier: { problem: 'down', failures: 2 } } }]
  expect(judgeTier(brokers as never).problems).toEqual(['tiered storage fails on node 1: down (and 1 more)'])
})
