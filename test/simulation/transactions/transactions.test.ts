// Transactions under faults, seed by seed, and bugs that it must find. More seeds: `npm run sim -- --transactions
// --seeds 50000`.
import { expect, test } from 'vitest'
import { testCanaries, testHistories } from '../histories.ts'
import { CANARIES } from './canaries.ts'
import { DARK } from './climate.ts'
import { World } from './world.ts'

const SEEDS = 50
const CANARY_SEEDS = 5000

testHistories('transactions are atomic under any faults', SEEDS, (seed) => new World(seed).run(), {
  elections: 5000,
  crashes: 1000,
  powerCuts: 300,
  committed: 5000,
  aborted: 2000,
})

// One history in twenty of the usual ones would notice a marker that is not fsynced, and every second of these.
testHistories('transactions are atomic when all brokers lose their power', 16, (seed) => new World(seed, DARK).run(), {
  powerCuts: 1000,
})

/** These seeds have found bugs that are now fixed. */
test.each([
  [77, 'a fenced producer of version 2 stays fenced after its successor of version 1 has ended a transaction'],
  [15790, 'a group coordinator loads what another one has written between two of its epochs'],
])('seed %i: %s', async (seed) => {
  await new World(seed).run()
})

test('the same seed gives the same history', async () => {
  for (const seed of [3, 17]) expect(await new World(seed).run()).toEqual(await new World(seed).run())
})

testCanaries(CANARIES, CANARY_SEEDS, (seed, climate) => new World(seed, climate).run())
