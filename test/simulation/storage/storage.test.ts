// A small part of the campaign (main.ts), and proof that it works: injected bugs are found.
import { expect, test } from 'vitest'
import { LONG } from '../../kit/tier.ts'
import { atAll, testCanaries, testHistories } from '../histories.ts'
import { FIRST_SEED } from '../seeds.ts'
import { Campaign, emptyOutcome } from './campaign.ts'
import { CANARIES } from './canaries.ts'
import { DISK_CANARIES } from './disk-canaries.ts'
import { noDiskCounts } from './two-disks.ts'

const SEEDS = 4
const CANARY_SEEDS = 3000
/** Most tests try only one in so many crashes of a history, which leaves time for more histories. */
const STRIDE = 10
/** With two disks a history has many more operations, and so more crashes. */
const TWO_DISK_SEEDS = 2
const TWO_DISK_STRIDE = 60

// Few disks fail here, and few batches are replayed out of order. power-cut.test.ts has many of those.
const { faults: _faults, cachedRestarts: _restarts, batchesAhead: _ahead, ...deeds } = emptyOutcome()
/** shards.test.ts has these. */
const ELSEWHERE = ['begunShards', 'endedShards', ...Object.keys(noDiskCounts())]

testHistories(
  'nothing that was promised is lost, whenever the node crashes',
  SEEDS,
  (seed) => new Campaign(seed, STRIDE).run(),
  atAll(Object.keys(deeds).filter((name) => !ELSEWHERE.includes(name))),
)

testHistories(
  'nothing is lost when partitions move between two disks, whenever the node crashes',
  TWO_DISK_SEEDS,
  (seed) => new Campaign(seed, TWO_DISK_STRIDE, 'two-disks').run(),
  atAll(Object.keys(noDiskCounts())),
)

// The largest histories have hundreds of crashes, and take minutes. The runner's limit on silence ends one that hangs.
test('nothing is lost at any crash of four histories', { ...LONG, timeout: 0 }, async () => {
  let points = 0
  // A disk that fails early leaves a history few crashes.
  for (let seed = FIRST_SEED; seed < FIRST_SEED + 4 || points <= 4 * 50; seed++) {
    const outcome = await new Campaign(seed, 1).run()
    process.stdout.write(`seed ${seed} has ${outcome.points} crashes\n`)
    expect(outcome.points).toBeGreaterThan(0)
    points += outcome.points
  }
})

testCanaries(CANARIES, CANARY_SEEDS, (seed) => new Campaign(seed, STRIDE).run())
testCanaries(DISK_CANARIES, CANARY_SEEDS, (seed) => new Campaign(seed, STRIDE, 'two-disks').run())
