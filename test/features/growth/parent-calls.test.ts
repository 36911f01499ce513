// The marks of ListOffsets that a parent serves.
import { expect, test } from 'vitest'
import { Operation } from '../../../src/base/model/acl.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { CHILD_RECORDS } from '../../../src/base/model/offset-marks.ts'
import { allowAll } from '../../../src/cluster/security/authorizer.ts'
import { parentCalls } from '../../../src/features/growth/shard/parent-calls.ts'
import { listOffsets } from '../../../src/server/api/02-list-offsets.ts'
import { partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { client, imageOf, shardContext } from '../../server/api/harness.ts'

test('only a broker gets the records of a child, which need no right to read', async () => {
  const image = imageOf(topicRecord('a', 1), partitionRecord(1, 0))
  const ownerCalls = { define: () => async () => ({ error: ErrorCode.None, offset: 0 }) }
  const context = shardContext(image, {
    routes: { topicByName: () => ({ partitions: [{ topic: { image: image.topics.byName('a') } }] }) } as never,
    requestPolicies: [parentCalls(ownerCalls as never, image, null as never)],
  })
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: CHILD_RECORDS }]
  const request = { replicaId: -1, isolationLevel: 0, topics: [{ name: 'a', partitions }], timeoutMs: 0 }
  const errorIfDenied = async (denied: Operation) => {
    const authorizer = { ...allowAll, allows: (_: unknown, operation: Operation) => operation !== denied }
    return (await client(listOffsets)(11, request, { ...context, authorizer })).topics[0]!.partitions[0]!.errorCode
  }
  expect(await errorIfDenied(Operation.ClusterAction)).toBe(ErrorCode.ClusterAuthorizationFailed)
  expect(await errorIfDenied(Operation.Read)).toBe(ErrorCode.None)
})
