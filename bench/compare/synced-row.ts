// Rows 9 and 10: how long a producer waits for the fsync of its record, alone or among others.
import type { Row } from './run.ts'
import { REQUEST_MEASURES, requestValues } from './values.ts'

type SyncedRow = Omit<Row, 'durability' | 'variants' | 'sample'> & {
  partitions: number
  connections: number
  mode: string
}

export function syncedRow({ partitions, connections, mode, ...row }: SyncedRow): Row {
  return {
    ...row,
    durability: 'both acknowledge after the fsync: millrace with acks=all, Kafka with acks=all and flush.messages=1',
    measures: REQUEST_MEASURES,
    variants: ['closed loop'],
    keepsServer: true,
    pace: 'requests',
    shapes: [{ connections, inflight: 1 }],
    async sample(run) {
      const topic = await run.topic({ partitions, isSynced: true })
      const load = {
        topic,
        partitions,
        ...run.shape,
        acks: -1,
        records: 1,
        recordBytes: 1000,
        seconds: run.size(10, 1),
      }
      return requestValues(await run.charged(mode, load))
    },
  }
}
