// This row is row 1 with acks=all, the default of clients, on one node.
import largeBatches, { produceLargeBatches } from './01-produce-1k.mjs'

export default {
  ...largeBatches,
  number: 22,
  name: 'acks-all',
  title: '1 KB records, 128 KB batches, acks=all',
  durability: {
    durable: 'millrace answers when the batch is synced, Kafka when it is in the page cache',
    os: largeBatches.durability.os,
  },
  floor: 'to receive, check the CRC, write and sync',
  floors: ['produce 128 x 1 KB synced'],
  target: 'CPU-s/GB ≥ 2×',
  targets: { cpuPerGb: { ratio: 2 } },
  sample: (run) => produceLargeBatches(run, -1),
}
