// Each of Apache Kafka's settings is acted on, harmless, or rejected. features/tier/settings.test.ts counts them.
import { expect, test } from 'vitest'
import type { Environment } from '../../../src/base/config/environment.ts'
import { CONFIG_FEATURES } from '../../../src/base/config/features.ts'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { topicConfigs, topicSettings } from '../../../src/base/config/topic-configs.ts'

const load = (overrides: string[], environment: Environment = {}) =>
  loadSettings({ overrides, environment }, { hostName: 'mill', coreCount: 2 })

test('every config of a topic is read, rejected, or harmless', () => {
  const read = new Set<string>()
  for (const codec of ['gzip', 'zstd', 'lz4']) {
    const values = new Map([['compression.type', codec]])
    const get = (name: string) => {
      read.add(name)
      return values.get(name)
    }
    topicSettings({ get } as unknown as ReadonlyMap<string, string>, () => undefined)
  }
  const others = {
    'follower.replication.throttled.replicas': 'The replica fetchers read it.',
    'leader.replication.throttled.replicas': 'The leader reads it.',
    'confluent.key.subject.name.strategy': 'Every value but the default is rejected.',
    'confluent.value.subject.name.strategy': 'Every value but the default is rejected.',
    'errors.deadletterqueue.group.enable': 'The writer of dead letters reads it.',
    'file.delete.delay.ms': 'It is as harmless as log.segment.delete.delay.ms.',
    'millrace.balance.exclude': 'The balancer reads it.',
    'millrace.deletion.protected': 'The controller reads it.',
    preallocate: 'It is as harmless as log.preallocate.',
    'unclean.leader.election.enable': 'The controller reads it.',
  }
  // The tests of each feature cover its own configs.
  for (const { name } of CONFIG_FEATURES.flatMap((feature) => feature.topicConfigs ?? [])) read.add(name)
  expect([...topicConfigs.keys()].filter((name) => !read.has(name)).sort()).toEqual(Object.keys(others).sort())
})

test.each([
  ['create.topic.policy.class.name', 'com.example.Policy', ''],
  ['alter.config.policy.class.name', 'com.example.Policy', ''],
  ['group.streams.assignors', 'com.example.Assignor', 'sticky'],
  ['group.streams.topology.description.plugin.class', 'com.example.Plugin', ''],
  ['listener.name.plaintext.max.connections', '0', '100'],
])('%s=%s stops the start, from the environment too, and "%s" does not', (key, on, off) => {
  const variable = `KAFKA_${key.toUpperCase().replaceAll('.', '_')}`
  expect(() => load([`${key}=${on}`])).toThrow(new RegExp(`^${key}=${on} \\(-o\\) .*millrace`))
  expect(() => load([], { [variable]: on })).toThrow(`${key}=${on} (${variable}) `)
  expect(load([`${key}=${off}`]).warnings).toEqual([`settings of Kafka that have no effect here: ${key}`])
})

test('a variable of a config provider is not taken for a value', () => {
  const providers = 'config.providers=env'
  const variable = ['$', '{env:DATA}'].join('')
  expect(() => load([providers, `log.dirs=${variable}`])).toThrow('has a variable that cannot be resolved')
  expect(() => load([providers, `ssl.key.password=${variable}`])).not.toThrow()
  expect(() => load([`log.dirs=${variable}`])).not.toThrow()
})

test('an empty cleanup policy from the environment deletes nothing', () => {
  const { given } = load([], { KAFKA_LOG_CLEANUP_POLICY: '' }).settings
  expect(topicSettings(undefined, (name) => given[name]).cleanupPolicy).toEqual({ compact: false, delete: false })
})
