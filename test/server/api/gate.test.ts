import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { Reader } from '../../../src/base/wire/reader.ts'
import { RequestHeader } from '../../../src/base/wire/request-header.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { noQuotas } from '../../../src/cluster/quota/quotas.ts'
import { allowAll } from '../../../src/cluster/security/authorizer.ts'
import { Session } from '../../../src/cluster/security/session.ts'
import { heartbeat } from '../../../src/server/api/12-heartbeat.ts'
import { Gate, openGate } from '../../../src/server/api/gate.ts'
import { brokerApis, controllerApis } from '../../../src/server/api/table.ts'
import { shardContext } from './harness.ts'
import { Strict } from './strict-authorizer.ts'

test('only served versions get a caller, and ApiVersions in any version', () => {
  const authenticate = ([requestApiKey, requestApiVersion]: number[]) => {
    const header = Object.assign(new RequestHeader(), { requestApiKey, requestApiVersion })
    return openGate.authenticate(new Session('INSIDE', '10.0.0.7'), brokerApis, new Reader(), header)?.principal
  }
  expect([authenticate([0, 3]), authenticate([18, 99]), authenticate([18, -1])]).toEqual(
    Array(3).fill('User:ANONYMOUS'),
  )
  for (const unserved of [
    [0, 2],
    [3, 99],
    [52, 0],
    [4711, 0],
  ])
    expect(authenticate(unserved), `${unserved}`).toBeUndefined()
})

test('the gate sets the throttle time, also in a response from a coordinator', async () => {
  const gate = new Gate(allowAll, {
    ...noQuotas,
    throttleTimeMs: ({ clientId }, apiKey) => (clientId === 'shop' ? 100 + apiKey : 0),
  })
  const groups = { send: async () => ({ response: { throttleTimeMs: 0, errorCode: 0 }, error: null }) } as never
  const request = { groupId: 'team', generationId: 1, memberId: 'm', groupInstanceId: null }
  const response = await gate.serve(heartbeat, request, shardContext(new MetadataImage(), { groups }))
  expect(response).toEqual({ throttleTimeMs: 112, errorCode: 0 })
})

describe('on the controller listener, without permission', () => {
  test.each([
    ['AlterPartition', 'ClusterAction'],
    ['Envelope', 'ClusterAction'],
    ['DescribeCluster', 'Alter'],
    ['BrokerRegistration', 'ClusterAction'],
    ['BrokerHeartbeat', 'ClusterAction'],
    ['AllocateProducerIds', 'ClusterAction'],
    ['ControllerRegistration', 'ClusterAction'],
    ['AssignReplicasToDirs', 'ClusterAction'],
  ])('%s is rejected for lack of %s, and its handler does not run', async (name, operation) => {
    const api = [...controllerApis.cold.values()].find((each) => each.name === name)!
    const authorizer = new Strict()
    const handle = () => expect.unreachable()
    const response = await new Gate(authorizer).serve({ ...api, handle }, {}, shardContext(new MetadataImage()))
    expect(response.errorCode).toBe(ErrorCode.ClusterAuthorizationFailed)
    expect(authorizer.asked).toEqual([`${operation} Cluster kafka-cluster`])
  })
})
