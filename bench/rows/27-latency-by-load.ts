// Measures the end-to-end latency of the steady load at rising rates.

import { ACKS_ALL } from '../compare/durability.ts'
import { EVERYDAY } from '../compare/everyday.ts'
import type { Row } from '../compare/run.ts'

export default {
  ...EVERYDAY.steady,
  number: 27,
  name: 'latency-by-load',
  title: 'End-to-end latency by offered load, acks=all',
  durability: ACKS_ALL,
  axis: 'offered load, MB/s',
  variants: ['8 MB/s', '32 MB/s', '64 MB/s', '128 MB/s', '256 MB/s'],
  keepsServer: true,
  sample: (run) =>
    EVERYDAY.steady.sample(run, { rate: Number.parseFloat(run.variant) * run.size(1000, 100), seconds: 6 }),
} satisfies Row
