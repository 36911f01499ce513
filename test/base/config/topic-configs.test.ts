import { expect, test } from 'vitest'
import {
  effectiveTopicConfig,
  topicConfigs,
  topicSettings,
  validateTopicConfigs,
} from '../../../src/base/config/topic-configs.ts'

// Apache Kafka 4.3.1's validation gives these results for the same pairs.
test.each([
  ['retention.ms', 'abc', 'Invalid value abc for configuration retention.ms: Not a number of type LONG'],
  ['retention.ms', '-2', 'Invalid value -2 for configuration retention.ms: Value must be at least -1'],
  ['segment.bytes', '100', 'Invalid value 100 for configuration segment.bytes: Value must be at least 1048576'],
  [
    'cleanup.policy',
    'foo',
    'Invalid value foo for configuration cleanup.policy: String must be one of: compact, delete',
  ],
  ['cleanup.policy', '', null],
  ['cleanup.policy', 'compact,delete', null],
  ['cleanup.policy', 'delete,', "Configuration 'cleanup.policy' values must not be empty."],
  [
    'compression.type',
    'lzma',
    'Invalid value lzma for configuration compression.type: String must be one of: uncompressed, zstd, lz4, snappy, gzip, producer',
  ],
  [
    'min.cleanable.dirty.ratio',
    '1.5',
    'Invalid value 1.5 for configuration min.cleanable.dirty.ratio: Value must be no more than 1',
  ],
  ['preallocate', 'x', 'Invalid value x for configuration preallocate: Expected value to be either true or false'],
  ['preallocate', 'TRUE', null],
  [
    'max.message.bytes',
    '99999999999',
    'Invalid value 99999999999 for configuration max.message.bytes: Not a number of type INT',
  ],
  ['max.message.bytes', ' 100 ', null],
  ['min.insync.replicas', '0', 'Invalid value 0 for configuration min.insync.replicas: Value must be at least 1'],
  [
    'compression.gzip.level',
    '0',
    'Invalid value 0 for configuration compression.gzip.level: Value must be between 1 and 9 or equal to -1',
  ],
  ['compression.gzip.level', '-1', null],
  [
    'compression.zstd.level',
    '23',
    'Invalid value 23 for configuration compression.zstd.level: Value must be no more than 22',
  ],
  ['leader.replication.throttled.replicas', '*', null],
  ['leader.replication.throttled.replicas', '1:2,3:4', null],
  ['flush.ms', '9223372036854775807', null],
  [
    'flush.ms',
    '9223372036854775808',
    'Invalid value 9223372036854775808 for configuration flush.ms: Not a number of type LONG',
  ],
  ['retention.bytes', '-100', null],
  ['foo', 'bar', 'Unknown topic config name: foo'],
  ['millrace.durability', 'os', null],
  ['millrace.retention.hold.groups', 'billing, audit', null],
  ['millrace.retention.hold.groups', 'é'.repeat(16_383), null],
  [
    'millrace.retention.hold.groups',
    'é'.repeat(16_384),
    'The configuration value cannot be added because it exceeds the maximum value size of 32767 bytes.',
  ],
  [
    'millrace.retention.hold.groups',
    Array.from({ length: 17 }, (_, i) => i).join(),
    'Invalid value 0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16 for configuration millrace.retention.hold.groups: There may be no more than 16 groups',
  ],
])('%s=%s', (name, value, error) => {
  expect(validateTopicConfigs(new Map([[name, value]]))).toBe(error)
})

test('lags that contradict each other are rejected', () => {
  const configs = new Map([
    ['min.compaction.lag.ms', '100'],
    ['max.compaction.lag.ms', '10'],
  ])
  expect(validateTopicConfigs(configs)).toBe(
    'conflict topic config setting min.compaction.lag.ms (100) > max.compaction.lag.ms (10)',
  )
})

test('every default is valid', () => {
  const listed = [...topicConfigs.values()].filter(({ isInternal }) => !isInternal)
  const defaults = new Map(listed.map((each) => [each.name, each.default]))
  expect(validateTopicConfigs(defaults)).toBeNull()
})

test("a topic's own value goes before the server's, and that before the default", () => {
  const retention = topicConfigs.get('retention.ms')!
  const server = new Map([
    ['log.retention.hours', '2'],
    ['log.retention.minutes', '3'],
  ])
  expect(effectiveTopicConfig(retention, new Map([['retention.ms', '5']]), (name) => server.get(name))).toEqual({
    value: '5',
    source: 'topic',
  })
  expect(effectiveTopicConfig(retention, undefined, (name) => server.get(name))).toEqual({
    value: '180000',
    source: 'server',
  })
  expect(effectiveTopicConfig(retention, undefined, () => undefined)).toEqual({ value: '604800000', source: 'default' })
  const unlimited = effectiveTopicConfig(retention, undefined, (name) =>
    name === 'log.retention.hours' ? '-1' : undefined,
  )
  expect(unlimited.value).toBe('-1')
})

// Apache Kafka 4.3.1 gives these values for the same texts.
test.each([
  ['retention.ms', ' 7000 ', '7000'],
  ['retention.ms', '-0', '0'],
  ['retention.bytes', '007', '7'],
  ['segment.ms', '+600000', '600000'],
  ['flush.messages', '9223372036854775807', '9223372036854775807'],
  ['preallocate', ' True ', 'true'],
  ['min.cleanable.dirty.ratio', '.50', '0.5'],
  ['min.cleanable.dirty.ratio', '1', '1.0'],
  ['min.cleanable.dirty.ratio', '1.0E-3', '0.001'],
  ['min.cleanable.dirty.ratio', '0.0001', '1.0E-4'],
  ['min.cleanable.dirty.ratio', '12e-6', '1.2E-5'],
  ['cleanup.policy', ' compact ,delete,compact ', 'compact,delete'],
  ['cleanup.policy', ' ', ''],
  ['compression.type', ' gzip ', 'gzip'],
])('%s typed as %j is %j', (name, typed, value) => {
  const own = new Map([[name, typed]])
  expect(validateTopicConfigs(own)).toBeNull()
  expect(effectiveTopicConfig(topicConfigs.get(name)!, own, () => undefined)).toEqual({ value, source: 'topic' })
})

test('a log gets its settings parsed', () => {
  const own = new Map([
    ['cleanup.policy', 'compact, delete'],
    ['retention.bytes', '-1'],
    ['segment.bytes', ' 2000000 '],
    ['max.compaction.lag.ms', '1000'],
    ['message.timestamp.type', 'LogAppendTime'],
    ['millrace.durability', 'os'],
    ['millrace.retention.hold.groups', 'billing, audit, billing'],
    ['millrace.retention.hold.ms', '9223372036854775807'],
  ])
  expect(topicSettings(own, () => undefined)).toMatchObject({
    cleanupPolicy: { compact: true, delete: true },
    durable: false,
    logAppendTime: true,
    retentionBytes: Number.POSITIVE_INFINITY,
    retentionMs: 604800000,
    messageTimestampBeforeMaxMs: Number.POSITIVE_INFINITY,
    segmentBytes: 2_000_000,
    // The active segment is not compacted.
    segmentMs: 1000,
  })
  own.set('cleanup.policy', 'delete')
  expect(topicSettings(own, () => undefined).segmentMs).toBe(604800000)
})
