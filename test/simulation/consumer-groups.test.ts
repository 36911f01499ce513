// Consumer groups (KIP-848), with classic members among them, and streams groups under faults. No partition has two
// owners, a group settles when the faults stop, its log holds its state also after compaction, and Apache Kafka would
// load that log. A share group assigns only partitions with state, never resets one in use, and leaves no state behind.
//
//   GROUP_SEEDS=20000 npx vitest run test/simulation/consumer-groups.test.ts -t faults       as many runs, and a fifth
//   of share groups
//   GROUP_SEED=4711 GROUP_SEEDS=1 …                                                          one of them again
import { expect, test } from 'vitest'
import { isFullTier } from '../kit/tier.ts'
import { CANARIES, KAFKA_CANARIES, SHARE_CANARIES } from './consumer-groups/canaries.ts'
import { ShareWorld } from './consumer-groups/share-world.ts'
import { World } from './consumer-groups/world.ts'
import { testCanaries } from './histories.ts'

const FIRST_SEED = Number(process.env.GROUP_SEED ?? 1)
const SEEDS = Number(process.env.GROUP_SEEDS ?? (isFullTier ? 200 * Number(process.env.HISTORIES_TIMES ?? 1) : 4))
const CANARY_SEEDS = 500

type Run = (seed: number) => { readonly violations: readonly string[]; readonly seen: Readonly<Record<string, number>> }
const consumers: Run = (seed) => new World(seed).run()
const workers: Run = (seed) => new ShareWorld(seed).run()

test.each([
  ['consumer', consumers, SEEDS, 'moves'],
  ['share', workers, Math.ceil(SEEDS / 5), 'initializations'],
])(
  '%s groups keep their promises under faults',
  (_, run, seeds, event) => {
    const violations: string[] = []
    const seen: Record<string, number> = {}
    for (let seed = FIRST_SEED; seed < FIRST_SEED + seeds; seed++) {
      const world = run(seed)
      for (const violation of world.violations) violations.push(`seed ${seed}: ${violation}`)
      for (const [name, count] of Object.entries(world.seen)) seen[name] = (seen[name] ?? 0) + count
    }
    process.stdout.write(`${seeds} seeds from ${FIRST_SEED}: ${JSON.stringify(seen)}\n`)
    expect(violations.slice(0, 20)).toEqual([])
    if (isFullTier) expect(seen[event]! / seeds).toBeGreaterThan(10)
  },
  180_000 + SEEDS * 200,
)

testCanaries({ ...CANARIES, ...KAFKA_CANARIES }, CANARY_SEEDS, consumers)
testCanaries(SHARE_CANARIES, CANARY_SEEDS, workers)
