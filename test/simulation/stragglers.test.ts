// Very many logs with little in memory each, while the power is cut again and again, also during recovery. Recovery
// does not drain so many logs: they stay in memory, and checkpoints store them until the journal does.
import { expect, test } from 'vitest'
import { LIMITS } from '../../src/base/config/limits.ts'
import { partitionRecord, topicRecord } from '../cluster/metadata/records.ts'
import { FakeDisk, PowerCut } from '../cluster/raft/fake-disk.ts'
import { seededRandom } from '../kit/random.ts'
import { type Acked, checkPartition, load } from './many-logs.ts'
import { seedsOf } from './seeds.ts'
import { SmallNode } from './small-node.ts'

/** More than recovery drains, whatever the number of shards. */
const PARTITIONS = LIMITS.checkpointDrainsMax * 2 + 200
const JOURNAL_BYTES = 4 * 256 * 1024
const RUNS = 6
/** With this many logs, a clean shutdown leaves either most of them in the journals, or none. */
const STOPS = ['millrace.stop.drains.max=100', 'millrace.stop.drains.max=-1']
/** The seed chooses the shutdown, and the gate plays each. */
const SEEDS = STOPS.length

const METADATA = {
  offset: 10,
  epoch: 1,
  records: [
    topicRecord('logs', 1),
    ...Array.from({ length: PARTITIONS }, (_, partition) => partitionRecord(1, partition)),
  ],
}

function check(node: SmallNode, acked: Acked): void {
  for (let partition = 0; partition < PARTITIONS; partition++) checkPartition(node, acked, partition)
}

async function untilCut(action: () => Promise<void>): Promise<void> {
  try {
    await action()
  } catch (error) {
    if (!(error instanceof PowerCut) && !String((error as Error).cause).includes('PowerCut')) throw error
  }
}

test.each(seedsOf(SEEDS))('very many small logs lose nothing, seed %i', async (seed) => {
  const random = seededRandom(seed)
  const acked: Acked = Array.from({ length: PARTITIONS }, () => new Map())
  let disk = new FakeDisk()
  let keptStarts = 0
  const stop = STOPS[seed % STOPS.length]!
  for (let run = 1; run <= RUNS; run++) {
    const isLast = run === RUNS
    if (run > 1) disk = disk.afterPowerCut(random)
    // Some runs end during recovery.
    if (!isLast) disk.operationsLeft = run === 1 ? 2000 : random() % 300
    await untilCut(async () => {
      const node = new SmallNode(disk, 1 + (random() % 2), run, JOURNAL_BYTES, METADATA, null, [stop])
      await node.start()
      check(node, acked)
      if (run > 1 && node.logOf('logs', 0).tail !== null) keptStarts++
      await load(node, acked, random, PARTITIONS * 2)
      if (!isLast) return
      await node.close()
      const left = Array.from({ length: PARTITIONS }, (_, partition) => node.logOf('logs', partition).tail)
      expect(left.some((tail) => tail !== null)).toBe(stop === STOPS[0])
    })
  }
  expect(keptStarts).toBeGreaterThan(0)
  const node = new SmallNode(disk, 1, RUNS + 1, JOURNAL_BYTES, METADATA)
  await node.start()
  check(node, acked)
})
