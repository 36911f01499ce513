// Measures throughput and CPU per GB for 1 KB records in batches of 128 KB, with acks=1.

import { ACKS_1 } from '../compare/durability.ts'
import type { Row } from '../compare/run.ts'
import { BYTE_MEASURES, byteValues, GB, p99 } from '../compare/values.ts'

export default {
  number: 1,
  name: 'produce-1k',
  title: '1 KB records, 128 KB batches, acks=1',
  durability: ACKS_1,
  floor: 'receiving, checking the CRC and writing to the page cache',
  floors: ['produce 128 x 1 KB written'],
  ceiling: 'produce 128 x 1 KB verified',
  targets: { throughput: { ratio: 1.3 }, cpuPerGb: { ratio: 2.5 } },
  measures: { ...BYTE_MEASURES, p99 },
  variants: ['warm'],
  keepsServer: true,
  pace: 'throughput',
  shapes: [
    { connections: 4, inflight: 4 },
    { connections: 2, inflight: 2 },
    { connections: 4, inflight: 1 },
  ],
  async sample(run) {
    const topic = await run.topic({ partitions: 4 })
    const batches = { acks: 1, records: 128, recordBytes: 1000, bytesMax: run.size(2 * GB, GB / 16) }
    return byteValues(await run.charged('produce', { topic, partitions: 4, ...run.shape, ...batches }))
  },
} satisfies Row
