// `npm test` plays one history of the simulations that load quickly. Their own tests, in the gate, go on from seed 1.
import { expect, test } from 'vitest'
import { World as WorldOfQuorum } from './quorum/world.ts'
import { World as WorldOfReplicas } from './replication/world.ts'
import { World as WorldOfShares } from './share-groups/world.ts'

test.for([
  ['a quorum', WorldOfQuorum],
  ['replicated partitions', WorldOfReplicas],
  ['share groups', WorldOfShares],
] as const)('seed 0 of %s breaks no invariant', async ([, World]) => {
  const counts = Object.values(await new World(0).run())
  expect(Math.max(...counts)).toBeGreaterThan(0)
})
