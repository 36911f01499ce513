import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { ConfigChange } from '../../../src/cluster/controller/commands.ts'
import { ClusterPlay } from './cluster-play.ts'

const stored = (resourceName: string, name: string, value: string) =>
  ({ type: 'ConfigRecord', resourceType: 4, resourceName, name, value }) as const

function playWith(...records: ReturnType<typeof stored>[]): ClusterPlay {
  const play = new ClusterPlay()
  play.commit(records)
  play.failOver()
  return play
}

function alter(play: ClusterPlay, changes: readonly ConfigChange[], { broker = '', isWhole = false } = {}) {
  const brokers = [{ name: broker, changes }]
  const { result } = play.do('alter-broker-configs', { brokers, isWhole, validateOnly: false })
  return result[0]!.error?.code ?? Object.fromEntries(play.controller.image.configs.of(4, broker) ?? [])
}

const change = (operation: ConfigChange['operation'], name: string, value = '') => ({ name, operation, value })

test('a stored setting of all brokers is deleted, and nothing else', () => {
  const records = [
    stored('', 'log.retention.ms', '1'),
    stored('', 'num.io.threads', '1'),
    stored('1', 'log.retention.ms', '1'),
  ]
  const play = playWith(...records)
  expect(alter(play, [change('delete', 'log.retention.ms'), change('delete', 'log.cleaner.threads')])).toEqual({
    'num.io.threads': '1',
  })
  expect(alter(play, [], { isWhole: true })).toEqual({})
  expect(alter(play, [], { broker: '1' })).toEqual({ 'log.retention.ms': '1' })
})

test('defaults of topics are set, for one broker or for all, if they may have the value', () => {
  const play = playWith()
  expect(alter(play, [change('set', 'min.insync.replicas', '2')])).toEqual({ 'min.insync.replicas': '2' })
  expect(alter(play, [change('append', 'log.cleanup.policy', 'compact')], { broker: '1' })).toEqual({
    'log.cleanup.policy': 'delete,compact',
  })
  expect(alter(play, [change('set', 'min.insync.replicas', '0')])).toBe(ErrorCode.InvalidConfig)
})

test('a replication throttle is set for a broker, and deleted again', () => {
  const play = playWith()
  const rate = 'leader.replication.throttled.rate'
  expect(alter(play, [change('set', rate, '1000')], { broker: '1' })).toEqual({ [rate]: '1000' })
  expect(alter(play, [change('set', rate, '-1')], { broker: '1' })).toBe(ErrorCode.InvalidConfig)
  expect(alter(play, [change('delete', rate)], { broker: '1' })).toEqual({})
})

test("a change of the cluster's min.insync.replicas affects the ELR at once", () => {
  const play = new ClusterPlay({ elr: true }).join(1, 2, 3).topic(1, [1, 2, 3])
  play.alterIsr([1])
  expect(play.state()).toBe('1@0 [1] []')
  alter(play, [change('set', 'min.insync.replicas', '2')])
  play.alterIsr([1, 2])
  play.alterIsr([1])
  expect(play.state()).toBe('1@0 [1] [2]')
  expect(alter(play, [change('delete', 'min.insync.replicas')])).toBe(ErrorCode.InvalidConfig)
  expect(alter(play, [change('set', 'min.insync.replicas', '1')], { broker: '1' })).toBe(ErrorCode.InvalidConfig)
})
