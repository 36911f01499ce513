// The fetch session cache: what it keeps, and which session it evicts.
import { expect, test } from 'vitest'
import { Counters, createCountersMemory, TotalCounters } from '../../../src/base/observe/counters.ts'
import type { FetchSession } from '../../../src/server/api/fetch-session.ts'
import { FetchSessions } from '../../../src/server/api/fetch-sessions.ts'
import { NodeSessionSlots } from '../../../src/server/shard/fetch/node-session-slots.ts'
import { Routes } from '../../../src/storage/shard-storage/routes.ts'
import { sessionSlots } from './session-slots.ts'

const USER = 'User:alice'

const NAME = 'x'.repeat(1000)
/** The memory of one partition of such a topic. */
const BYTES = 2640

function sessionsOf(bytesMax: number, slots = sessionSlots(100), partitionCount = 0) {
  let id = 0
  const random = { uint32: () => ++id, bytes: () => new Uint8Array(0) }
  return new FetchSessions({ slots, bytesMax, partitionCount: () => partitionCount, random })
}

function add(session: FetchSession, partition: number): void {
  session.add(NAME, '', partition)
}

test('the memory of all sessions is bounded: the least recently used one is evicted', () => {
  const sessions = sessionsOf(10 * BYTES)
  const a = sessions.create(USER, false, 0)!
  const b = sessions.create(USER, false, 0)!
  const c = sessions.create(USER, false, 0)!
  for (const session of [a, b, c]) {
    for (let partition = 0; partition < 3; partition++) add(session, partition)
    sessions.measure(session)
  }
  expect([a, b, c].every(({ id }) => sessions.find(id, USER, 0) !== undefined)).toBe(true)
  sessions.find(a.id, USER, 0)
  for (let partition = 3; partition < 5; partition++) add(c, partition)
  sessions.find(c.id, USER, 0)
  sessions.measure(c)
  expect([a, b, c].map(({ id }) => sessions.find(id, USER, 0) !== undefined)).toEqual([true, false, true])
})

test('a full cache evicts a session that has been unused for two minutes', () => {
  const sessions = sessionsOf(BYTES)
  const [first, second] = Array.from({ length: 100 }, () => sessions.create(USER, false, 0)!)
  expect(sessions.find(first!.id, USER, 60_000)).toBe(first)
  expect(sessions.create(USER, false, 119_999)).toBeNull()
  expect(sessions.create(USER, false, 120_000)).not.toBeNull()
  expect(sessions.find(first!.id, USER, 120_000)).toBe(first)
  expect(sessions.find(second!.id, USER, 120_000)).toBeUndefined()
})

test('forgotten partitions and removed sessions free their memory; an oversized session is not cached', () => {
  const sessions = sessionsOf(3 * BYTES)
  const kept = sessions.create(USER, false, 0)!
  add(kept, 0)
  sessions.measure(kept)
  for (let round = 0; round < 20; round++) {
    const session = sessions.create(USER, false, 0)!
    add(session, 0)
    add(session, 1)
    sessions.measure(session)
    session.remove(NAME, '', 0)
    sessions.measure(session)
    if (round % 2 === 0) session.remove(NAME, '', 1)
    sessions.measure(session)
    sessions.remove(session)
    expect(sessions.find(kept.id, USER, 0)).toBe(kept)
  }
  const large = sessions.create(USER, false, 0)!
  for (let partition = 0; partition < 4; partition++) add(large, partition)
  sessions.measure(large)
  expect(sessions.find(large.id, USER, 0)).toBeUndefined()
})

test('a follower gets a session although no slot is free, and takes none', () => {
  const sessions = sessionsOf(10 * BYTES, sessionSlots(1))
  const first = sessions.create(USER, true, 0, true)!
  const consumer = sessions.create(USER, true, 0)!
  const second = sessions.create(USER, true, 0, true)!
  expect(sessions.create(USER, true, 0)).toBeNull()
  expect([first, consumer, second].map(({ id }) => sessions.find(id, USER, 0))).toEqual([first, consumer, second])
})

test("consumers never take a follower's memory, which grows with the cluster's partitions and has a limit too", () => {
  const sessions = sessionsOf(BYTES, sessionSlots(1), 100)
  const grow = (session: FetchSession, count: number) => {
    for (let i = 0; i < count; i++) session.add('', 'id', session.count)
    sessions.measure(session)
  }
  const follower = sessions.create(USER, true, 0, true)!
  const consumer = sessions.create(USER, true, 0)!
  grow(follower, 200)
  grow(consumer, 200)
  expect([follower.isClosed, consumer.isClosed]).toEqual([false, true])
  grow(follower, 10)
  expect(follower.isClosed).toBe(true)
})

test('one shard may take all slots of the node, and returns its unused ones when another has none', () => {
  const memory = createCountersMemory(2)
  let nowMs = 0
  let messageCount = 0
  const send = (shard: number) => {
    messageCount++
    shards[shard]!.evictUnused(nowMs)
  }
  const shards = [0, 1].map((shardIndex) => {
    const settings = { 'max.incremental.fetch.session.cache.slots': 3 }
    const counts = { counters: new Counters(memory, shardIndex), totals: new TotalCounters(memory) }
    const slots = new NodeSessionSlots({
      settings,
      ...counts,
      channels: { send },
      shardIndex,
      routes: new Routes(2),
    } as never)
    return sessionsOf(BYTES, slots)
  })
  const create = (shard: number) => shards[shard]!.create(USER, true, nowMs)

  const active = create(0)
  expect([create(0), create(0)]).not.toContain(null)
  expect([create(0), create(1), create(1), messageCount]).toEqual([null, null, null, 1])

  nowMs = 120_000
  shards[0]!.find(active!.id, USER, nowMs)
  expect([create(1), create(1), create(1), create(1)].map((session) => session !== null)).toEqual([
    false,
    true,
    true,
    false,
  ])
  expect(active!.isClosed).toBe(false)
})
