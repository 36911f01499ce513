// This row is row 1 with acks=all, the default of clients, on one node.

import { ACKS_ALL } from '../compare/durability.ts'
import type { Row } from '../compare/run.ts'
import largeBatches, { produceLargeBatches } from './01-produce-1k.ts'

export default {
  ...largeBatches,
  number: 22,
  name: 'acks-all',
  title: '1 KB records, 128 KB batches, acks=all',
  durability: ACKS_ALL,
  floor: 'receiving, checking the CRC, writing and an fsync',
  floors: ['produce 128 x 1 KB synced'],
  targets: { cpuPerGb: { ratio: 2 } },
  sample: (run) => produceLargeBatches(run, -1),
} satisfies Row
