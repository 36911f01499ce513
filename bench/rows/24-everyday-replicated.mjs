// What does a user get who sets nothing, on three nodes with three replicas?
import { EVERYDAY, sampleEveryday } from '../compare/everyday.mjs'
import replicated from './02-replicated.mjs'

export default {
  number: 24,
  name: 'everyday-replicated',
  title: 'Everyday traffic, acks=all, three brokers, three replicas',
  nodes: 3,
  durability: replicated.durability,
  floor: 'three times what row 23 costs, and sending it twice',
  target: 'none beside Kafka',
  targets: {},
  variants: ['java', 'wide', 'lz4', 'zstd', 'single', 'light'],
  byVariant: EVERYDAY,
  keepsServer: true,
  sample: sampleEveryday,
}
