// Measures how long a single producer waits for the fsync of one record.
import { syncedRow } from '../compare/synced-row.ts'

export default syncedRow({
  number: 9,
  name: 'sync-one',
  title: 'An fsync per batch, one partition, one record of 1 KB at a time',
  floor: 'a 4 KiB write and fdatasync in a prewritten file',
  ceiling: 'one connection',
  targets: { p50: { ratio: 2.5 }, p99: { ratio: 5 } },
  mode: 'produce',
  partitions: 1,
  connections: 1,
})
