// Measures fsynced batches per second, when a hundred producers write to a hundred partitions.
import type { Row } from '../compare/run.ts'
import { REQUEST_MEASURES, requestValues } from '../compare/values.ts'

const PARTITIONS = 100

export default {
  number: 10,
  name: 'sync-many',
  title: 'An fsync per batch, 100 partitions, 100 producers, one record of 1 KB at a time',
  durability: 'both acknowledge after the fsync: millrace with acks=all, Kafka with acks=all and flush.messages=1',
  floor: 'one fsync for 100 partitions',
  ceiling: '100 connections, 100 partitions',
  targets: { requests: { ratio: 15 } },
  measures: REQUEST_MEASURES,
  variants: ['closed loop'],
  keepsServer: true,
  pace: 'requests',
  shapes: [{ connections: PARTITIONS, inflight: 1 }],
  async sample(run) {
    const topic = await run.topic({ partitions: PARTITIONS, isSynced: true })
    const requests = { acks: -1, records: 1, recordBytes: 1000, seconds: run.size(10, 1) }
    return requestValues(await run.charged('partitions', { topic, partitions: PARTITIONS, ...run.shape, ...requests }))
  },
} satisfies Row
