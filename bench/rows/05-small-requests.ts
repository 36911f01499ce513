// Measures the cost of a request with one small record, when a hundred producers each have one in flight.

import { ACKS_1 } from '../compare/durability.ts'
import type { Row } from '../compare/run.ts'
import { REQUEST_MEASURES, requestValues } from '../compare/values.ts'

export default {
  number: 5,
  name: 'small-requests',
  title: '100 producers, linger 0, one record of 100 B per request, acks=1',
  durability: ACKS_1,
  floor: 'receiving, checking the CRC and writing to the page cache',
  floors: ['100 connections written'],
  ceiling: '100 connections',
  targets: { requests: { ratio: 2 }, cpuPerRequest: { ratio: 3, most: 10 } },
  measures: REQUEST_MEASURES,
  variants: ['closed loop'],
  keepsServer: true,
  pace: 'requests',
  shapes: [{ connections: 100, inflight: 1 }],
  async sample(run) {
    const topic = await run.topic({ partitions: 4 })
    const requests = { acks: 1, records: 1, recordBytes: 100, seconds: run.size(10, 1) }
    return requestValues(await run.charged('connections', { topic, partitions: 4, ...run.shape, ...requests }))
  },
} satisfies Row
