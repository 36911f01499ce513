// With those of tiered storage, each of Apache Kafka's settings is acted on, harmless, or rejected.
import { expect, test } from 'vitest'
import { DEFINITIONS } from '../../../src/base/config/definitions.ts'
import { HARMLESS_SETTINGS } from '../../../src/base/config/harmless-settings.ts'
import { KAFKA_KEYS } from '../../../src/base/config/kafka-keys.ts'
import { PROTECTIVE_SETTINGS } from '../../../src/base/config/protective-settings.ts'
import { validateTopicConfigs } from '../../../src/base/config/topic-configs.ts'
import { pinnedConfigs } from '../../../src/features/tier/config/inherited-configs.ts'
import { TIER_TOPIC_CONFIGS } from '../../../src/features/tier/config/topic-configs.ts'
import { TIERED } from '../../../src/features/tier/config/topic-tiering.ts'
import { tierPolicyOf } from '../../../src/features/tier/shard/tier-policy.ts'

const patterns = HARMLESS_SETTINGS.flatMap(({ names }) => names)
const matches = (pattern: string, name: string) =>
  pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern

test('every setting of Kafka 4.4.0 is in exactly one class', () => {
  const names = Object.keys(KAFKA_KEYS)
  expect(names).toHaveLength(379)
  const classesOf = (name: string) =>
    [
      // The controller reads it as the default of a topic config.
      DEFINITIONS.has(name) || name === 'unclean.leader.election.enable',
      PROTECTIVE_SETTINGS.has(name),
      ...patterns.map((pattern) => matches(pattern, name)),
    ].filter(Boolean).length
  expect(names.filter((name) => classesOf(name) !== 1)).toEqual([])
  expect(patterns.filter((pattern) => !names.some((name) => matches(pattern, name)))).toEqual([])
})

test('tiering can be switched on and off', () => {
  for (const value of ['true', 'false']) expect(validateTopicConfigs(new Map([[TIERED, value]]))).toBeNull()
})

test("the policy of a tiered topic reads each of the tier's configs", () => {
  const read = new Set<string>()
  for (const isOn of ['true', 'false']) {
    const get = (name: string) => {
      read.add(name)
      return { [TIERED]: isOn, 'remote.log.delete.on.disable': 'true' }[name]
    }
    tierPolicyOf({ get, keys: () => [TIERED] } as unknown as ReadonlyMap<string, string>, () => undefined, true)
  }
  expect(TIER_TOPIC_CONFIGS.filter(({ name }) => !read.has(name))).toEqual([])
})

test('a restored topic keeps a minimum ISR that its old brokers had set, but not the lack of one', () => {
  const newBroker = (name: string) => ({ 'min.insync.replicas': '2' })[name]
  expect(pinnedConfigs({}, {}, [newBroker])).toEqual({})
  expect(pinnedConfigs({}, { 'min.insync.replicas': '3' }, [newBroker])).toEqual({ 'min.insync.replicas': '3' })
})
