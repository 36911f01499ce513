// Measures the time from when a record is due until a consumer has it, with one record per request.
//
// The loop is open, so no pair is void: a broker that falls behind shows it in its latencies and its rate. The lower
// rate gives the latency when both sides keep up.

import { ACKS_1_CONSUMED } from '../compare/durability.ts'
import type { Values } from '../compare/pairs.ts'
import type { Row } from '../compare/run.ts'
import { chargedCpu, latencyValues, more, p50, p99, p999 } from '../compare/values.ts'

const RATES: Values = { '10,000 a second': 10_000, '1,000 a second': 1000 }

export default {
  number: 8,
  name: 'end-to-end',
  title: 'End to end at 10,000 records/s, linger 0, acks=1',
  durability: ACKS_1_CONSUMED,
  floor: 'wake-ups of four threads',
  ceiling: 'end-to-end 10k/s',
  targets: { p50: { ratio: 2 }, p99: { ratio: 2.5 }, p999: { ratio: 1.5 } },
  measures: {
    p50,
    p99,
    p999,
    cores: chargedCpu('cores'),
    rate: more('records', '/s'),
  },
  variants: Object.keys(RATES),
  keepsServer: true,
  writesLittle: true,
  shapes: [{ connections: 4, inflight: 16 }],
  async sample(run) {
    const topic = await run.topic({ partitions: 4 })
    const requests = { acks: 1, records: 1, recordBytes: 100, rate: RATES[run.variant], verify: 1 }
    const times = { warmup: run.size(2, 0.3), seconds: run.size(15, 1.5) }
    return latencyValues(await run.charged('end-to-end', { topic, partitions: 4, ...run.shape, ...requests, ...times }))
  },
} satisfies Row
