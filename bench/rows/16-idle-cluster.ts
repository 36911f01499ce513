// Measures an idle cluster of three nodes that holds 10,000 partitions with replication factor 3.
//
// Followers keep fetching. The figures are the sum of all nodes. Both clusters run all the time, so one side's idle
// work goes on during the other's samples.

import { createMany } from '../compare/admin.ts'
import { cpuSeconds, descriptors, residentMb } from '../compare/processes.ts'
import type { Row } from '../compare/run.ts'
import { less, processCpu } from '../compare/values.ts'

const NODES = 3
const PARTITIONS_PER_TOPIC = 100
/** Three Java brokers on two cores take minutes. */
const CREATE_TIMEOUT_MS = 900_000
/** The work of creating the topics ends within this time: fsyncs, first fetches and JIT compilation. */
const SETTLE_SECONDS = 40

export default {
  number: 16,
  name: 'idle-cluster',
  title: '10,000 idle partitions of three replicas on three nodes',
  nodes: NODES,
  durability: 'not applicable, since the partitions are empty',
  floor: 'none, since idle nodes have nothing to do',
  targets: { idleCpu: { ratio: 10 } },
  measures: {
    idleCpu: processCpu('% of a core'),
    residentMb: less('resident', 'MB'),
    descriptors: less('descriptors'),
  },
  variants: ['idle'],
  keepsServer: true,
  /** A heap that is sized and touched for load would count against Kafka here. */
  settings: 'default',
  async fill(run) {
    const topics = run.size(100, 2)
    const created = await createMany(run.server, {
      prefix: 'idle-',
      topics,
      partitions: PARTITIONS_PER_TOPIC,
      replicationFactor: NODES,
      perRequest: 5,
      timeoutMs: CREATE_TIMEOUT_MS,
    })
    if (created < topics * PARTITIONS_PER_TOPIC) throw new Error(`only ${created} partitions were created in time`)
    await run.idle(run.size(SETTLE_SECONDS, 1))
    return { values: {} }
  },
  async sample(run) {
    const { pids } = run.server
    const before = cpuSeconds(pids)
    const startedAt = performance.now()
    await run.idle(run.size(15, 2))
    const seconds = (performance.now() - startedAt) / 1000
    const idleCpu = ((cpuSeconds(pids) - before) / seconds) * 100
    return { values: { idleCpu, residentMb: residentMb(pids), descriptors: descriptors(pids) } }
  },
} satisfies Row
