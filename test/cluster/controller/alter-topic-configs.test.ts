import { expect, test } from 'vitest'
import { errorName } from '../../../src/base/model/error-codes.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { ConfigChange } from '../../../src/cluster/controller/commands.ts'
import { Controller } from '../../../src/cluster/controller/controller.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { imageRecords } from '../../../src/cluster/metadata/image-records.ts'
import { configRecord, topicRecord } from '../metadata/records.ts'

/** Creates a topic `t` with these configs. Each alteration returns its records, or the error. */
function play(configs: Record<string, string> = {}) {
  const settings = {
    partitionCountDefault: 1,
    replicationFactorDefault: 1,
    deleteTopicEnable: true,
    partitionsPerCommandMax: 100,
  }
  const own = Object.entries(configs).map(([name, value]) => configRecord('t', name, value))
  const earlier: MetadataRecord[] = [topicRecord('t', 1), ...own]
  const committed = new MetadataImage()
  committed.apply({ offset: earlier.length - 1, epoch: 0, records: earlier })
  const controller = new Controller(settings, 1, committed.copy(), earlier.length, 0)
  const alter = (changes: readonly ConfigChange[], { name = 't', isWhole = false, validateOnly = false } = {}) => {
    const command = { topics: [{ name, changes }], isWhole, validateOnly }
    const { records, result } = controller.execute('alter-topic-configs', command, 0)
    const { error } = result[0]!
    if (error !== null) return `${errorName(error.code)} ${error.message}`
    return records.map((each) => each.type === 'ConfigRecord' && `${each.name}=${each.value}`)
  }
  const ownConfigs = () => Object.fromEntries(controller.image.configs.ofTopic('t') ?? [])
  return { alter, own: ownConfigs, controller }
}

const set = (name: string, value: string): ConfigChange => ({ name, operation: 'set', value })
const remove = (name: string): ConfigChange => ({ name, operation: 'delete', value: '' })
const append = (name: string, value: string): ConfigChange => ({ name, operation: 'append', value })
const subtract = (name: string, value: string): ConfigChange => ({ name, operation: 'subtract', value })

test('a config is set, set anew, and deleted; what changes nothing writes nothing', () => {
  const { alter, own } = play()
  expect(alter([set('retention.ms', '5'), set('segment.bytes', '2000000')])).toEqual([
    'retention.ms=5',
    'segment.bytes=2000000',
  ])
  expect(alter([set('retention.ms', '5'), set('segment.bytes', '3000000')])).toEqual(['segment.bytes=3000000'])
  expect(alter([remove('retention.ms'), remove('compression.type'), remove('no.such.config')])).toEqual([
    'retention.ms=null',
  ])
  expect(own()).toEqual({ 'segment.bytes': '3000000' })
})

test("a list's items are appended and subtracted, beginning with the default", () => {
  const { alter } = play()
  expect(alter([append('cleanup.policy', 'compact')])).toEqual(['cleanup.policy=delete,compact'])
  expect(alter([append('cleanup.policy', 'compact,delete')])).toEqual([])
  expect(alter([subtract('cleanup.policy', 'delete')])).toEqual(['cleanup.policy=compact'])
  expect(alter([subtract('leader.replication.throttled.replicas', '0:1')])).toEqual([
    'leader.replication.throttled.replicas=',
  ])
  expect(alter([append('retention.ms', '5')])).toBe(
    "INVALID_CONFIG Can't APPEND to key retention.ms because its type is not LIST.",
  )
  expect(alter([subtract('no.such.config', '5')])).toBe(
    "INVALID_CONFIG Can't SUBTRACT to key no.such.config because its type is not LIST.",
  )
})

test('AlterConfigs deletes the configs that it does not name', () => {
  const { alter, own } = play({ 'retention.ms': '5', 'segment.bytes': '2000000' })
  expect(alter([set('segment.bytes', '2000000'), set('segment.ms', '7')], { isWhole: true })).toEqual([
    'retention.ms=null',
    'segment.ms=7',
  ])
  expect(alter([], { isWhole: true })).toEqual(['segment.bytes=null', 'segment.ms=null'])
  expect(own()).toEqual({})
})

test.each([
  ['a value of the wrong kind', [set('retention.ms', 'soon')], {}, /^INVALID_CONFIG Invalid value soon for config/],
  ['a value out of bounds', [set('segment.bytes', '1')], {}, /^INVALID_CONFIG .*Value must be at least 1048576$/],
  ['an unknown config', [set('color', 'red')], {}, /^INVALID_CONFIG Unknown topic config name: color$/],
  ['an item that may not be', [append('cleanup.policy', 'burn')], {}, /^INVALID_CONFIG .*String must be one of/],
  ['an unknown topic', [set('retention.ms', '5')], { name: 'u' }, /^UNKNOWN_TOPIC_OR_PARTITION The topic 'u' does not/],
  ['no topic', [set('retention.ms', '5')], { name: '' }, /^INVALID_REQUEST Default topic resources are not allowed.$/],
  ['no name of a topic', [], { name: 'a b' }, /^INVALID_TOPIC_EXCEPTION/],
  [
    'a value no record holds',
    [set('cleanup.policy', 'delete,'.repeat(5000))],
    {},
    /^INVALID_CONFIG .*maximum value size/,
  ],
])('%s is refused, and nothing is changed', (_, changes, options, error) => {
  const { alter, own } = play()
  expect(alter([set('segment.ms', '7'), ...changes], options)).toMatch(error)
  expect(own()).toEqual({})
})

test("a change is validated together with the topic's existing configs", () => {
  const { alter } = play({ 'max.compaction.lag.ms': '10' })
  expect(alter([set('min.compaction.lag.ms', '11')])).toMatch(/^INVALID_CONFIG conflict topic config setting/)
  expect(alter([remove('max.compaction.lag.ms'), set('min.compaction.lag.ms', '11')])).toHaveLength(2)
})

test('validateOnly writes nothing, but returns the errors', () => {
  const { alter, own } = play()
  expect(alter([set('retention.ms', '5')], { validateOnly: true })).toEqual([])
  expect(alter([set('retention.ms', 'soon')], { validateOnly: true })).toMatch(/^INVALID_CONFIG/)
  expect(own()).toEqual({})
})

test("one topic's error does not affect the others, and a snapshot has what was set", () => {
  const { controller, own } = play()
  const topics = [
    { name: 'u', changes: [set('retention.ms', '5')] },
    { name: 't', changes: [set('retention.ms', '6')] },
  ]
  const { result } = controller.execute('alter-topic-configs', { topics, isWhole: false, validateOnly: false }, 0)
  expect(result.map(({ error }) => error === null)).toEqual([false, true])
  expect(own()).toEqual({ 'retention.ms': '6' })
  expect([...imageRecords(controller.image)]).toContainEqual(configRecord('t', 'retention.ms', '6'))
})

test('an internal topic stays durable, and no group holds back its retention', () => {
  const { alter } = play()
  const internal = { name: '__consumer_offsets' }
  expect(alter([set('millrace.durability', 'os')])).toEqual(['millrace.durability=os'])
  expect(alter([set('millrace.durability', ' os ')], internal)).toBe(
    "INVALID_CONFIG The internal topic '__consumer_offsets' is durable.",
  )
  expect(alter([set('millrace.retention.hold.groups', 'a')], internal)).toBe(
    "INVALID_CONFIG The internal topic '__consumer_offsets' waits for no group.",
  )
})
