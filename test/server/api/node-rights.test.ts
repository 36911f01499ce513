// A shard of another broker may ask for offsets and groups with ClusterAction alone. No other client may.
import { expect, test } from 'vitest'
import { Operation } from '../../../src/base/model/acl.ts'
import { shardClientId } from '../../../src/base/model/caller.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { type Authorizer, allowAll } from '../../../src/cluster/security/authorizer.ts'
import { listOffsets } from '../../../src/server/api/02-list-offsets.ts'
import { offsetFetch } from '../../../src/server/api/09-offset-fetch.ts'
import { listGroups } from '../../../src/server/api/16-list-groups.ts'
import { topicRecord } from '../../cluster/metadata/records.ts'
import { caller, imageOf, shardContext } from './harness.ts'

test.each([
  [shardClientId(2, 0), true, true],
  [shardClientId(2, 0), false, false],
  ['billing', true, false],
])('the client %s with ClusterAction %s is served: %s', async (clientId, hasClusterAction, isServed) => {
  const authorizer: Authorizer = {
    ...allowAll,
    allows: (_, operation) => hasClusterAction && operation === Operation.ClusterAction,
  }
  const response = { errorCode: ErrorCode.None, groups: [{ groupId: 'team', topics: [], errorCode: ErrorCode.None }] }
  const groups = { send: async () => ({ response, error: null }), sendToAll: async () => [{ response, error: null }] }
  const context = shardContext(imageOf(topicRecord('orders', 1)), {
    authorizer,
    caller: { ...caller, clientId },
    groups: groups as never,
    apiVersion: 9,
  })

  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: -99 }]
  const offsets = await listOffsets.handle({ topics: [{ name: 'orders', partitions }] } as never, context)
  const commits = await offsetFetch.handle({ groups: [{ groupId: 'team', topics: null }] } as never, context)
  const listed = await listGroups.handle({ statesFilter: [], typesFilter: [] }, context)
  expect([
    offsets.topics[0]!.partitions[0]!.errorCode !== ErrorCode.TopicAuthorizationFailed,
    commits.groups[0]!.errorCode === ErrorCode.None,
    listed.groups.length === 1,
  ]).toEqual([isServed, isServed, isServed])
})
