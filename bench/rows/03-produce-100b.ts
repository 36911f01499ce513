// Measures CPU per million records of 100 bytes in batches, and from it the cores for a trillion records a day.

import { ACKS_1 } from '../compare/durability.ts'
import type { Row } from '../compare/run.ts'
import { chargedCpu, less, more, p99, processCpu } from '../compare/values.ts'

/** A trillion records a day, in millions per second. */
const TRILLION_PER_DAY = 11.6

export default {
  number: 3,
  name: 'produce-100b',
  title: '100 B records, 1,000 per batch, acks=1',
  durability: ACKS_1,
  floor: 'receiving, checking the CRC and writing to the page cache',
  floors: ['produce 1000 x 100 B written'],
  ceiling: 'produce 1000 x 100 B',
  targets: { cpuPerMillion: { ratio: 3 } },
  measures: {
    records: more('records', 'M/s'),
    cpuPerMillion: chargedCpu('s per million records'),
    processCpuPerMillion: processCpu('s per million records'),
    coresForTrillion: less('cores for a trillion a day', 'cores'),
    p99,
  },
  variants: ['warm'],
  keepsServer: true,
  pace: 'records',
  shapes: [
    { connections: 4, inflight: 4 },
    { connections: 2, inflight: 2 },
    { connections: 4, inflight: 1 },
  ],
  async sample(run) {
    const topic = await run.topic({ partitions: 4 })
    const batches = { records: 1000, recordBytes: 100, bytesMax: run.size(1.5e9, 5e7) }
    const { load, cpu } = await run.charged('produce', { topic, partitions: 4, ...run.shape, acks: 1, ...batches })
    const millions = load.records / 1e6
    const cpuPerMillion = cpu.charged / millions
    const values = {
      records: millions / load.seconds,
      cpuPerMillion,
      processCpuPerMillion: cpu.process / millions,
      coresForTrillion: cpuPerMillion * TRILLION_PER_DAY,
      p99: load.latencyMs.p99,
    }
    return { values, load, cpu }
  },
} satisfies Row
