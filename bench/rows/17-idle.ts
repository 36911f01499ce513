// Measures the start time and the footprint of an empty, idle broker.

import { cpuSeconds, descriptors, residentMb, threads } from '../compare/processes.ts'
import type { Row } from '../compare/run.ts'
import { less, processCpu } from '../compare/values.ts'

export default {
  number: 17,
  name: 'idle',
  title: 'Idle process',
  durability: 'not applicable, since it is empty',
  floor: 'V8',
  targets: { residentMb: { ratio: 4, most: 110 }, startSeconds: { ratio: 6, most: 0.3 } },
  measures: {
    startSeconds: less('first start', 's'),
    residentMb: less('resident', 'MB'),
    idleCpu: processCpu('% of a core'),
    threads: less('threads'),
    descriptors: less('descriptors'),
  },
  variants: ['idle'],
  /** A heap that is sized and touched for load would count against Kafka here. */
  settings: 'default',
  async sample(run) {
    const { pids, startMs } = await run.start()
    await run.idle(run.size(5, 1))
    const before = cpuSeconds(pids)
    const seconds = run.size(20, 2)
    await run.idle(seconds)
    return {
      values: {
        startSeconds: startMs / 1000,
        residentMb: residentMb(pids),
        idleCpu: ((cpuSeconds(pids) - before) / seconds) * 100,
        threads: threads(pids),
        descriptors: descriptors(pids),
      },
    }
  },
} satisfies Row
