// Measures three nodes with untuned clients and replication factor 3.

import { REPLICATED } from '../compare/durability.ts'
import { EVERYDAY } from '../compare/everyday.ts'
import type { Row } from '../compare/run.ts'

export default {
  number: 24,
  name: 'everyday-replicated',
  title: 'Everyday traffic, acks=all, three brokers, three replicas',
  nodes: 3,
  durability: REPLICATED,
  floor: 'three times the cost of row 23, and sending each batch twice',
  variants: ['java', 'wide', 'lz4', 'zstd', 'single', 'light'],
  byVariant: EVERYDAY,
  keepsServer: true,
  sample: EVERYDAY.java.sample,
} satisfies Row
