import { expect, test } from 'vitest'
import { DEFINITIONS } from '../../../src/base/config/definitions.ts'
import {
  groupConfigsOf,
  validateGroupConfig,
  validateGroupConfigs,
} from '../../../src/base/config/groups/group-configs.ts'
import { offsetResetOf } from '../../../src/base/config/groups/offset-reset.ts'

const settingOf = (name: string) => DEFINITIONS.get(name)!.default!

test.each([
  ['share.record.lock.duration.ms', '14999', 'at least group.share.min.record.lock.duration.ms, which is 15000'],
  ['share.delivery.count.limit', '11', 'at most group.share.max.delivery.count.limit, which is 10'],
  ['share.partition.max.record.locks', '4000', null],
  ['share.isolation.level', 'serializable', 'none of read_committed, read_uncommitted'],
  ['share.renew.acknowledge.enable', ' FALSE ', null],
  ['share.auto.offset.reset', 'none', 'none of earliest, latest and by_duration'],
  ['millrace.share.ordering', 'keys', 'none of none, key'],
  ['millrace.share.delay.max.ms', '-1', 'below 0'],
  ['errors.deadletterqueue.topic.name', 'dlq.jobs', null],
  ['errors.deadletterqueue.topic.name', 'jobs', 'must begin with errors.deadletterqueue.topic.name.prefix'],
  ['errors.deadletterqueue.topic.name', '__consumer_offsets', 'not a valid name'],
])('%s=%s', (name, value, problem) => {
  expect(validateGroupConfig(name, value, settingOf)).toEqual(problem && expect.stringContaining(problem))
})

test('a backoff may not begin above its maximum', () => {
  const configs = new Map([['millrace.share.retry.backoff.ms', '300001']])
  expect(validateGroupConfigs(configs, settingOf)).toMatch('at most millrace.share.retry.backoff.max.ms')
})

test('a stored number is clamped', () => {
  const configOf = groupConfigsOf(new Map([['share.delivery.count.limit', '20']]), settingOf)
  expect([configOf('share.delivery.count.limit'), configOf('share.record.lock.duration.ms')]).toEqual([10, 30_000])
})

test('a duration is one of ISO 8601', () => {
  const parse = (text: string) => offsetResetOf(`by_duration:${text}`)
  expect(['P1DT1H', 'pt1m0,5s'].map(parse)).toEqual([{ durationMs: 90_000_000 }, { durationMs: 60_500 }])
  expect(['', 'P', 'PT', 'P1DT', '-PT1H', 'P1W', '1h'].map(parse)).toEqual(Array(7).fill(null))
})
