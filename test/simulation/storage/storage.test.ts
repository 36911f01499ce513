// A small part of the campaign (main.ts), and proof that it works: injected bugs are found.
import { describe, expect, test } from 'vitest'
import { Campaign, emptyOutcome, type Outcome } from './campaign.ts'
import { CANARIES } from './canaries.ts'

/** Together they do everything that is counted. */
const SEEDS = [4, 30]
/** Canaries that take more crashes to find are left to `npm run simulate:storage -- --canary NAME`. */
const CANARY_POINTS_MAX = 1000

test('nothing that was promised is lost, whenever the node crashes', async () => {
  const sum = emptyOutcome()
  for (const seed of SEEDS) {
    const outcome = await new Campaign(seed).run()
    for (const key of Object.keys(sum) as (keyof Outcome)[]) sum[key] += outcome[key]
  }
  process.stdout.write(`${JSON.stringify(sum)}\n`)
  expect(sum.points).toBeGreaterThan(SEEDS.length * 50)
  // Few disks fail here, and few batches are replayed out of order. power-cut.test.ts has many of those.
  const { faults: _faults, batchesAhead: _ahead, ...deeds } = sum
  for (const [deed, count] of Object.entries(deeds)) expect(count, deed).toBeGreaterThan(0)
})

describe('a bug is found', () => {
  const soon = Object.entries(CANARIES).filter(([, { points }]) => points <= CANARY_POINTS_MAX)
  test.each(soon)('%s', async (name, { points, firstSeed = 1, install }) => {
    const undo = install()
    let tried = 0
    let violation: string | null = null
    try {
      for (let seed = firstSeed; violation === null && tried < points; seed++) {
        const campaign = new Campaign(seed)
        await campaign.run().catch((error: Error) => {
          violation = error.message
        })
        tried += campaign.outcome.points
      }
    } finally {
      undo()
    }
    process.stdout.write(`${name}: found after ${tried} crashes: ${violation}\n`)
    expect(violation, `not found in ${points} crashes`).not.toBeNull()
  })
})
