// The fetch session cache: what it keeps, and which session it evicts.
import { expect, test } from 'vitest'
import type { FetchSession } from '../../../src/server/api/fetch-session.ts'
import { FetchSessions } from '../../../src/server/api/fetch-sessions.ts'

const USER = 'User:alice'

const NAME = 'x'.repeat(1000)
/** The memory of one partition of such a topic. */
const BYTES = 2640

function sessionsOf(bytesMax: number) {
  let id = 0
  return new FetchSessions(100, bytesMax, { uint32: () => ++id, bytes: () => new Uint8Array(0) })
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
    sessions.remove(session.id)
    expect(sessions.find(kept.id, USER, 0)).toBe(kept)
  }
  const large = sessions.create(USER, false, 0)!
  for (let partition = 0; partition < 4; partition++) add(large, partition)
  sessions.measure(large)
  expect(sessions.find(large.id, USER, 0)).toBeUndefined()
})

test("a follower's session evicts a consumer's, and stays while it is in use", () => {
  let id = 0
  const sessions = new FetchSessions(2, 10 * BYTES, { uint32: () => ++id, bytes: () => new Uint8Array(0) })
  const consumer = sessions.create(USER, true, 0)!
  const first = sessions.create(USER, true, 0, true)!
  expect(sessions.create(USER, true, 1000)).toBeNull()
  const second = sessions.create(USER, true, 1000, true)!
  expect([consumer, first, second].map((session) => sessions.find(session.id, USER, 1000) !== undefined)).toEqual([
    false,
    true,
    true,
  ])
  expect([sessions.create(USER, true, 2000), sessions.create(USER, true, 2000, true)]).toEqual([null, null])
  // A shortage of memory does not evict it either.
  sessions.remove(second.id)
  const greedy = sessions.create(USER, true, 2000)!
  for (let partition = 0; partition < 11; partition++) add(greedy, partition)
  sessions.measure(greedy)
  expect([sessions.find(greedy.id, USER, 2000), sessions.find(first.id, USER, 2000)]).toEqual([undefined, first])
  // The follower has gone.
  expect([sessions.create(USER, true, 2000), sessions.create(USER, true, 122_000)]).not.toContain(null)
  expect(sessions.find(first.id, USER, 122_000)).toBeUndefined()
})
