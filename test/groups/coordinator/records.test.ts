// Records that other versions of Kafka wrote, and corrupt ones.
import { expect, test } from 'vitest'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { subscribedTopicsOf } from '../../../src/base/wire/consumer-protocol.ts'
import { DecodeError } from '../../../src/base/wire/errors.ts'
import { groupTombstone, offsetRecord, readGroupRecord } from '../../../src/groups/coordinator/groups/group-records.ts'
import { Bench, bytes, ORDERS, subscription } from './harness.ts'

const VALUE = {
  offset: 5,
  leaderEpoch: 2,
  metadata: 'm',
  commitTimestampMs: 1_000_000,
  expireTimestampMs: -1,
  isOfKafkaClient: true,
  topicId: ORDERS,
}
const OFFSET = { topic: 'orders', partition: 0, value: VALUE }

test('an offset without a topic id belongs to the topic that has its name now', () => {
  const bench = new Bench()
  bench.log.push(offsetRecord('g', { ...OFFSET, value: { ...VALUE, topicId: ZERO_UUID } }))
  bench.restart()
  expect(bench.committed(0)).toBe(5)
  bench.topicsDeleted(ORDERS)
  expect(bench.committed(0)).toBe(-1)
})

test('a key from before Kafka 0.9 is read like a current one', () => {
  const { key, value } = offsetRecord('g', OFFSET)
  key[1] = 0
  expect(readGroupRecord(key, value)).toEqual({ type: 'offset', group: 'g', ...OFFSET })
})

test('records of an unknown type are skipped', () => {
  const bench = new Bench()
  bench.log.push({ key: bytes(0, 99, 0, 1, 103), value: bytes(0, 0, 0, 0, 0, 1) })
  bench.restart()
  expect(bench.request(16, 5, { statesFilter: [], typesFilter: [] }).groups).toEqual([])
})

test('a value of an unknown version is an error', () => {
  const { key } = offsetRecord('g', OFFSET)
  expect(() => readGroupRecord(key, bytes(0, 5, 0))).toThrow(DecodeError)
  expect(() => readGroupRecord(key, bytes(0, 4, 0))).toThrow(DecodeError)
  expect(() => readGroupRecord(bytes(0, 1, 0), null)).toThrow(DecodeError)
})

test('tombstones of unknown keys change nothing, and a group’s tombstone leaves its offsets', () => {
  const bench = new Bench()
  bench.log.push(groupTombstone('g'), offsetRecord('g', { ...OFFSET, value: null }))
  bench.log.push(offsetRecord('g', OFFSET), groupTombstone('g'))
  bench.restart()
  expect(bench.committed(0)).toBe(5)
  expect(bench.describe()).toMatchObject({ groupState: 'Empty', protocolType: '' })
})

test('a subscription is decoded up to its topics, and invalid bytes give null', () => {
  expect(subscribedTopicsOf(subscription('a', 'bc'))).toEqual(['a', 'bc'])
  for (const not of [
    bytes(),
    bytes(255, 255, 0, 0, 0, 0),
    bytes(0, 0, 127, 255, 255, 255),
    bytes(0, 0, 0, 0, 0, 1, 0, 9),
  ])
    expect(subscribedTopicsOf(not)).toBeNull()
})
