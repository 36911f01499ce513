// One user's share sessions leave room for those of others.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { type SessionConnection, ShareSessions } from '../../../src/server/api/share/sessions.ts'

function oneShard(sessionsMax: number) {
  let total = 0
  const counters = { add: (_: number, count: number) => (total += count), get: () => total }
  const shards = { running: [0], call: async () => undefined }
  const sessions = new ShareSessions({ shardIndex: 0, shards, sessionsMax, counters, totals: counters } as never)
  const connection: SessionConnection = { shareSessions: null }
  let members = 0
  async function open(user: string, partitionCount = 0) {
    const added = Array.from({ length: partitionCount }, (_, partition) => ({ topicId: 't', partition }))
    const step = { groupId: user, memberId: `${members++}`, epoch: 0, added, forgotten: [] }
    return (await sessions.open(step, connection, user)).error
  }
  async function openAll(user: string) {
    let count = 0
    while ((await open(user)) === ErrorCode.None) count++
    return count
  }
  return { open, openAll, hangUp: () => connection.shareSessions!.close() }
}

test('each other user gets a few sessions beyond the limit, and all of them an eighth', async () => {
  const { openAll, hangUp } = oneShard(64)
  const counts = []
  for (const user of ['greedy', 'a', 'b', 'c', 'd', 'e', 'greedy']) counts.push(await openAll(user))
  expect(counts).toEqual([64, 2, 2, 2, 2, 0, 0])
  hangUp()
  expect([await openAll('a'), await openAll('greedy')]).toEqual([64, 2])
})

test("one user's partitions end no session of another", async () => {
  const { open } = oneShard(64)
  expect(await open('greedy', 500_000)).toBe(ErrorCode.None)
  expect([await open('greedy', 1), await open('bob', 100)]).toEqual([
    ErrorCode.ShareSessionLimitReached,
    ErrorCode.None,
  ])
})
