// Measures throughput and CPU per GB with replication factor 3 and acks=all. CPU is the sum of the three brokers.

import { REPLICATED } from '../compare/durability.ts'
import type { Row } from '../compare/run.ts'
import { BYTE_MEASURES, byteValues, GB, p99 } from '../compare/values.ts'

const NODES = 3
const PARTITIONS = 6
/** A slow side stops here, with fewer bytes written. */
const SECONDS_MAX = 30

export default {
  number: 2,
  name: 'replicated',
  title: '1 KB records, 128 KB batches, acks=all, three brokers, three replicas',
  nodes: NODES,
  durability: REPLICATED,
  floor: 'three times the cost of row 1, and sending each batch twice',
  targets: { throughput: { ratio: 1.7 }, cpuPerGb: { ratio: 2.5 } },
  measures: { ...BYTE_MEASURES, p99 },
  variants: ['warm'],
  keepsServer: true,
  pace: 'throughput',
  shapes: [
    { connections: 6, inflight: 4 },
    { connections: 6, inflight: 1 },
  ],
  async sample(run) {
    const topic = await run.topic({
      partitions: PARTITIONS,
      replicationFactor: NODES,
      configs: { 'min.insync.replicas': 2 },
    })
    const batches = { records: 128, recordBytes: 1000, bytesMax: run.size(GB / 2, GB / 32), seconds: SECONDS_MAX }
    return byteValues(
      await run.charged('produce', { topic, partitions: PARTITIONS, ...run.shape, acks: -1, ...batches }),
    )
  },
} satisfies Row
