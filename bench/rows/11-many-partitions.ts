// Measures the cost of 10,000 partitions: to create them, to hold them, and to restart with them.

import { createMany, untilProduced } from '../compare/admin.ts'
import { descriptors, memoryMaps, residentMb } from '../compare/processes.ts'
import type { Row } from '../compare/run.ts'
import { less, more } from '../compare/values.ts'

const PARTITIONS_PER_TOPIC = 100
const CREATE_TIMEOUT_MS = 600_000

export default {
  number: 11,
  name: 'many-partitions',
  title: '10,000 partitions on one node',
  durability: 'not applicable, since the partitions are empty',
  floor: 'the metadata log',
  targets: {
    createSeconds: { ratio: 10 },
    restartSeconds: { ratio: 5 },
    residentMb: { ratio: 4 },
    descriptors: { most: 200 },
  },
  measures: {
    partitions: more('partitions created'),
    createSeconds: less('created in', 's'),
    residentMb: less('resident', 'MB'),
    descriptors: less('descriptors'),
    memoryMaps: less('memory maps'),
    stopSeconds: less('stopped in', 's'),
    restartSeconds: less('restart until a record is acknowledged', 's'),
  },
  variants: ['idle'],
  /** A heap that is sized and touched for load would count against Kafka here. */
  settings: 'default',
  async sample(run) {
    const topics = run.size(100, 3)
    const first = await run.start()
    const startedAt = performance.now()
    // The requests are small enough for Kafka. After a timeout, `partitions` says how far it came.
    const created = await createMany(first, {
      prefix: 'many-',
      topics,
      partitions: PARTITIONS_PER_TOPIC,
      perRequest: 10,
      timeoutMs: run.size(CREATE_TIMEOUT_MS, 30_000),
    })
    const createSeconds = (performance.now() - startedAt) / 1000
    await run.idle(run.size(5, 1))
    const held = {
      residentMb: residentMb(first.pids),
      descriptors: descriptors(first.pids),
      memoryMaps: memoryMaps(first.pids),
    }
    const stoppingAt = performance.now()
    await first.stop()
    const stopSeconds = (performance.now() - stoppingAt) / 1000
    const second = await run.start()
    await untilProduced(second, `many-${created / PARTITIONS_PER_TOPIC - 1}`, run.size(CREATE_TIMEOUT_MS, 60_000))
    const restartSeconds = (performance.now() - second.startedAt) / 1000
    return { values: { partitions: created, createSeconds, ...held, stopSeconds, restartSeconds } }
  },
} satisfies Row
