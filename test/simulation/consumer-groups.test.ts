// Consumer groups (KIP-848), with classic members among them, and streams groups under faults. No partition has two owners, a group settles
// when the faults stop, its log holds its state also after compaction, and Apache Kafka would load that log.
//
//   GROUP_SEEDS=20000 npx vitest run test/simulation/consumer-groups.test.ts -t faults       as many runs
//   GROUP_SEED=4711 GROUP_SEEDS=1 …                                                          one of them again
import { expect, test } from 'vitest'
import { CANARIES, KAFKA_CANARIES } from './consumer-groups/canaries.ts'
import { World } from './consumer-groups/world.ts'

const FIRST_SEED = Number(process.env.GROUP_SEED ?? 1)
const SEEDS = Number(process.env.GROUP_SEEDS ?? 200 * Number(process.env.HISTORIES_TIMES ?? 1))
const CANARY_SEEDS = 500

test(
  'consumer groups keep their promises under faults',
  () => {
    const violations: string[] = []
    const seen = { moves: 0, conversions: 0 }
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const world = new World(seed).run()
      for (const violation of world.violations) violations.push(`seed ${seed}: ${violation}`)
      seen.moves += world.seen.moves
      seen.conversions += world.seen.conversions
    }
    process.stdout.write(`${SEEDS} seeds from ${FIRST_SEED}: ${JSON.stringify(seen)}\n`)
    expect(violations.slice(0, 20)).toEqual([])
    expect(seen.moves / SEEDS).toBeGreaterThan(10)
  },
  180_000 + SEEDS * 200,
)

test.each(Object.entries({ ...CANARIES, ...KAFKA_CANARIES }))('a bug is found: %s', (_, install) => {
  const remove = install()
  let found = 0
  try {
    for (let seed = 1; seed <= CANARY_SEEDS && found === 0; seed++)
      if (new World(seed).run().violations.length > 0) found = seed
  } finally {
    remove()
  }
  expect(found).toBeGreaterThan(0)
})
