// A shard begins, takes partitions and ends, and the node crashes at every step on the way.
import { test } from 'vitest'
import { LONG } from '../../kit/tier.ts'
import { atAll, testCanaries, testHistories } from '../histories.ts'
import { FIRST_SEED } from '../seeds.ts'
import { Campaign } from './campaign.ts'
import { SHARD_CANARIES } from './shard-canaries.ts'

const SEEDS = 5
const CANARY_SEEDS = 100
/** Between the steps of a change, the node crashes at one in so many disk operations. */
const STRIDE = 60

const play = (seed: number) => new Campaign(seed, STRIDE, 'restless').run()

testHistories(
  'nothing is lost while shards begin, trade partitions and end',
  SEEDS,
  play,
  atAll(['points', 'begunShards', 'moves', 'endedShards']),
)

test('nor at any disk operation of those changes', { ...LONG, timeout: 0 }, async ({ expect }) => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + 2; seed++) {
    const { points } = await new Campaign(seed, 1, 'restless').run()
    process.stdout.write(`seed ${seed} has ${points} crashes\n`)
    expect(points).toBeGreaterThan(0)
  }
})

testCanaries(SHARD_CANARIES, CANARY_SEEDS, play)
