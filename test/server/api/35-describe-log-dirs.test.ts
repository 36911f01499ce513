import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { allowAll } from '../../../src/cluster/security/authorizer.ts'
import { describeLogDirs } from '../../../src/server/api/35-describe-log-dirs.ts'
import { caller, client, versionsOf } from './harness.ts'

const send = client(describeLogDirs)

const logs = [
  { topic: 'a', partition: 0, bytes: 100 },
  { topic: 'b', partition: 1, bytes: 0 },
  { topic: 'a', partition: 3, bytes: 5_000_000_000 },
]
const context = {
  caller,
  authorizer: allowAll,
  features: [],
  isCordoned: () => false,
  queueNotices: async () => [],
  describeLogDirs: async () => [
    { path: '/one', hasFailed: false, totalBytes: 1000, usableBytes: 400, logs },
    { path: '/two', hasFailed: true, totalBytes: -1, usableBytes: -1, logs: [] },
  ],
}
const partition = (partitionIndex: number, partitionSize: number) => {
  return { partitionIndex, partitionSize, offsetLag: 0, isFutureKey: false }
}

test.each(versionsOf(describeLogDirs))('every directory with its partitions, v%i', async (version) => {
  const { results } = await send(version, { topics: null, onlyLoad: false }, context)
  expect(results.map(({ errorCode, logDir }) => [errorCode, logDir])).toEqual([
    [ErrorCode.None, '/one'],
    [ErrorCode.KafkaStorageError, '/two'],
  ])
  expect(results[0]!.topics).toEqual([
    { name: 'a', partitions: [partition(0, 100), partition(3, 5_000_000_000)] },
    { name: 'b', partitions: [partition(1, 0)] },
  ])
  expect(results[0]!.usableBytes).toBe(version < 4 ? -1 : 400)
})

test('only the requested partitions are returned; a duplicate topic merges them', async () => {
  const topics = [
    { topic: 'a', partitions: [3, 4] },
    { topic: 'a', partitions: [5] },
    { topic: 'c', partitions: [0] },
  ]
  const { results } = await send(5, { topics, onlyLoad: false }, context)
  expect(results.map((each) => each.topics)).toEqual([[{ name: 'a', partitions: [partition(3, 5_000_000_000)] }], []])
})
