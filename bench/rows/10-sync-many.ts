// Measures fsynced batches per second, when a hundred producers write to a hundred partitions.
import { syncedRow } from '../compare/synced-row.ts'

export default syncedRow({
  number: 10,
  name: 'sync-many',
  title: 'An fsync per batch, 100 partitions, 100 producers, one record of 1 KB at a time',
  floor: 'one fsync for 100 partitions',
  ceiling: '100 connections, 100 partitions',
  targets: { requests: { ratio: 15 } },
  mode: 'partitions',
  partitions: 100,
  connections: 100,
})
