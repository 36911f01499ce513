// Consumer groups (KIP-848), with classic members among them, and streams groups under faults. No partition has two
// owners, a group settles when the faults stop, its log holds its state also after compaction, and Apache Kafka would
// load that log. A share group assigns only partitions with state, never resets one in use, and leaves no state behind.
import { CANARIES, KAFKA_CANARIES, SHARE_CANARIES } from './consumer-groups/canaries.ts'
import { ShareWorld } from './consumer-groups/share-world.ts'
import { World } from './consumer-groups/world.ts'
import { requireNone, testCanaries, testHistories } from './histories.ts'

const CONSUMER_SEEDS = 50
const SHARE_SEEDS = 10
const CANARY_SEEDS = 5000

type Run = (seed: number) => { readonly violations: readonly string[]; readonly seen: Readonly<Record<string, number>> }
const consumers: Run = (seed) => new World(seed).run()
const workers: Run = (seed) => new ShareWorld(seed).run()

const checked = (run: Run) => (seed: number) => {
  const { violations, seen } = run(seed)
  requireNone(violations)
  return seen
}

testHistories('consumer groups keep their promises under faults', CONSUMER_SEEDS, checked(consumers), { moves: 10_000 })
testHistories('share groups keep their promises under faults', SHARE_SEEDS, checked(workers), {
  initializations: 10_000,
})

testCanaries({ ...CANARIES, ...KAFKA_CANARIES }, CANARY_SEEDS, consumers)
testCanaries(SHARE_CANARIES, CANARY_SEEDS, workers)
