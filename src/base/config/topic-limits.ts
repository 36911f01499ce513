// Defines the topic configs that limit the size of a record and the delay of an upload. Pure data, a part of
// topic-configs.ts.
import { atLeast, between } from './config-value.ts'
import { KAFKA_KEYS } from './kafka-keys.ts'

export const DECOMPRESSED_LIMIT = 'max.decompressed.message.bytes'
export const NO_DECOMPRESSED_LIMIT = KAFKA_KEYS[DECOMPRESSED_LIMIT].max

export const TOPIC_LIMITS = [
  {
    name: DECOMPRESSED_LIMIT,
    type: 'INT',
    default: `${NO_DECOMPRESSED_LIMIT}`,
    rule: between(1, NO_DECOMPRESSED_LIMIT),
    synonyms: [{ name: DECOMPRESSED_LIMIT, factor: 1 }],
    documentation:
      'The largest record that is accepted in a compressed batch, after decompression. With a limit, batches are always validated in full.',
  },
  {
    name: 'remote.copy.lag.bytes',
    type: 'LONG',
    default: '-1',
    rule: atLeast(-1),
    synonyms: [{ name: 'log.remote.copy.lag.bytes', factor: 1 }],
    documentation:
      'A segment that waits for remote.copy.lag.ms is uploaded once this many bytes follow it. -1 means local.retention.bytes, which also caps it.',
  },
  {
    name: 'remote.copy.lag.ms',
    type: 'LONG',
    default: '0',
    rule: atLeast(-1),
    synonyms: [{ name: 'log.remote.copy.lag.ms', factor: 1 }],
    documentation:
      'A sealed segment is uploaded once its latest record has this age. -1 means local.retention.ms, which also caps it.',
  },
] as const
