import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { describeClusterApi } from '../../../src/base/wire/generated/60-describe-cluster.ts'
import { describeCluster } from '../../../src/server/api/60-describe-cluster.ts'
import { brokerRecord } from '../../cluster/metadata/records.ts'
import { client, imageOf, shardContext, versionsOf } from './harness.ts'

const call = client(describeCluster)
const request = { includeClusterAuthorizedOperations: false, endpointType: 1, includeFencedBrokers: false }
const context = shardContext(imageOf(brokerRecord(1), brokerRecord(2, { fenced: true })))

test.each(versionsOf(describeClusterApi))('v%i: the cluster and its brokers', async (version) => {
  const response = await call(version, request, context)
  expect(response).toMatchObject({ errorCode: 0, clusterId: 'the-cluster', controllerId: 1, endpointType: 1 })
  expect(response.brokers.map(({ brokerId, host, port }) => [brokerId, host, port])).toEqual([[1, 'host1', 9092]])
  expect(response.clusterAuthorizedOperations).toBe(-2147483648)
})

test('a fenced broker names another broker as the controller', async () => {
  expect(await call(0, request, { ...context, nodeId: 2 })).toMatchObject({ controllerId: 1 })
  const nobody = shardContext(imageOf(brokerRecord(1, { fenced: true })))
  expect(await call(0, request, nobody)).toMatchObject({ controllerId: -1 })
})

test('fenced brokers are included on request', async () => {
  const response = await call(2, { ...request, includeFencedBrokers: true }, context)
  expect(response.brokers.map(({ brokerId, isFenced }) => [brokerId, isFenced])).toEqual([
    [1, false],
    [2, true],
  ])
})

test('a broker rejects the controller endpoint type, and unknown ones', async () => {
  const ofType = async (endpointType: number) => (await call(1, { ...request, endpointType }, context)).errorCode
  expect([await ofType(2), await ofType(9)]).toEqual([
    ErrorCode.MismatchedEndpointType,
    ErrorCode.UnsupportedEndpointType,
  ])
})

test('authorized operations are included on request', async () => {
  const response = await call(0, { ...request, includeClusterAuthorizedOperations: true }, context)
  expect(response.clusterAuthorizedOperations).toBe(0x1fa0)
  const rejected = await call(1, { ...request, endpointType: 2, includeClusterAuthorizedOperations: true }, context)
  expect(rejected.clusterAuthorizedOperations).toBe(-2147483648)
})
