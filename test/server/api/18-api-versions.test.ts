import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { apiVersionsApi, readApiVersionsResponse } from '../../../src/base/wire/generated/18-api-versions.ts'
import { responseHeaderVersion } from '../../../src/base/wire/generated/apis.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import {
  apiVersions,
  clientSoftware,
  isClientSoftware,
  writeUnsupportedApiVersions,
} from '../../../src/server/api/18-api-versions.ts'
import { ApiTable, brokerApis, controllerApis } from '../../../src/server/api/table.ts'
import { client, decode, imageOf, shardContext, versionsOf } from './harness.ts'

const call = client(apiVersions)
const kcat = { clientSoftwareName: 'librdkafka', clientSoftwareVersion: '2.3.0-RC1', clusterId: null, nodeId: -1 }
const image = imageOf({ type: 'FeatureLevelRecord', name: 'metadata.version', featureLevel: 25 })

test.each(versionsOf(apiVersionsApi))('v%i lists the supported APIs', async (version) => {
  const response = await call(version, kcat, shardContext(image, { advertisedApis: brokerApis.advertised }))
  expect(response.errorCode).toBe(0)
  expect(response.apiKeys.map(({ apiKey, minVersion, maxVersion }) => [apiKey, minVersion, maxVersion])).toEqual(
    brokerApis.advertised.map(({ key, minVersion, maxVersion }) => [key, minVersion, maxVersion]),
  )
})

test('Produce is advertised from v0, and v0 to v2 are rejected', () => {
  expect(brokerApis.advertised[0]).toMatchObject({ key: 0, minVersion: 0 })
  expect([0, 1, 2].map((version) => brokerApis.serves(0, version))).toEqual([false, false, false])
  expect(brokerApis.serves(0, 3)).toBe(true)
})

test('exactly the advertised versions are served', () => {
  for (const api of brokerApis.all.values()) {
    for (const version of versionsOf(api)) expect(brokerApis.serves(api.key, version)).toBe(true)
    expect(brokerApis.serves(api.key, api.maxVersion + 1)).toBe(false)
    expect(brokerApis.serves(api.key, -1)).toBe(false)
  }
  expect(brokerApis.serves(4711, 0)).toBe(false)
  const ofData = [0, 1, 2, 3, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26]
  const ofTools = [
    27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 55, 57, 60, 61,
    64, 65, 66, 68, 69, 71, 72, 74, 75, 76, 77, 78, 79, 80, 81, 83, 84, 85, 86, 87, 88, 89, 90, 91, 92, 93, 94,
  ]
  expect(brokerApis.advertised.map(({ key }) => key)).toEqual([...ofData, ...ofTools])
})

test('the controller listener serves DescribeConfigs and DescribeAcls', () => {
  expect([29, 32].map((key) => controllerApis.serves(key, 3))).toEqual([true, true])
})

test('another kind of listener advertises and serves the APIs of its own table', () => {
  const table = new ApiTable('broker', [], [apiVersions])
  expect(table.advertised).toEqual([{ key: 18, minVersion: 0, maxVersion: apiVersions.maxVersion }])
  expect([table.serves(18, 0), table.serves(1, 12)]).toEqual([true, false])
})

test('Produce, Fetch and Metadata all support topic ids', () => {
  const max = (key: number) => brokerApis.advertised.find((api) => api.key === key)!.maxVersion
  expect([max(0), max(1), max(3)].map((version, index) => version >= [13, 13, 10][index]!)).toEqual([true, true, true])
})

test('an unknown version gets a v0 response, with error 35 and the range of ApiVersions itself', () => {
  const writer = new Writer()
  writeUnsupportedApiVersions(writer)
  expect(Buffer.from(writer.written()).toString('hex')).toBe('0023' + '00000001' + '0012' + '0000' + '0005')
  expect(decode(writer.written().slice(), readApiVersionsResponse, 0).errorCode).toBe(ErrorCode.UnsupportedVersion)
})

test("the response's header is never flexible", () => {
  expect(versionsOf(apiVersionsApi).map((version) => responseHeaderVersion(18, version))).toEqual([0, 0, 0, 0, 0, 0])
})

test.each([
  ['', '1'],
  ['client', ''],
  ['-client', '1'],
  ['client-', '1'],
  ['a client', '1'],
  ['client', '1.0\n'],
  ['client', '1,0'],
  ['clïent', '1'],
])('client software %j %j is rejected from v3 on', async (clientSoftwareName, clientSoftwareVersion) => {
  for (const version of [3, 4]) {
    const response = await call(
      version,
      { ...kcat, clientSoftwareName, clientSoftwareVersion },
      shardContext(image, { advertisedApis: brokerApis.advertised }),
    )
    expect([response.errorCode, response.apiKeys]).toEqual([ErrorCode.InvalidRequest, []])
  }
})

test('a connection keeps the client software only if it is short', () => {
  expect(clientSoftware(3, kcat)).toBe('librdkafka 2.3.0-RC1')
  expect(clientSoftware(2, kcat)).toBe('')
  expect(clientSoftware(3, { ...kcat, clientSoftwareName: 'x'.repeat(30_000) })).toBe('')
  expect(clientSoftware(3, { ...kcat, clientSoftwareName: 'a client' })).toBe('')
})

test('a name that ends in very many dashes is refused', async () => {
  const named = (dashes: number) => ({ ...kcat, clientSoftwareName: `a${'-'.repeat(dashes)}` })
  expect((await call(3, named(30_000), shardContext(image))).errorCode).toBe(ErrorCode.InvalidRequest)
  // A check in quadratic time would outlast the test's timeout with this many, on any machine.
  expect(isClientSoftware(named(2_000_000))).toBe(false)
})

test('features: supported, finalized, and in v3 none whose lowest version is 0', async () => {
  const v3 = await call(3, kcat, shardContext(image))
  expect(v3.supportedFeatures).toEqual([{ name: 'metadata.version', minVersion: 25, maxVersion: 33 }])
  expect(v3.finalizedFeatures).toEqual([{ name: 'metadata.version', maxVersionLevel: 25, minVersionLevel: 25 }])
  expect(v3.finalizedFeaturesEpoch).toBe(image.offset)

  const v4 = await call(4, kcat, shardContext(image, { kraftVersion: () => 1 }))
  expect(v4.supportedFeatures).toContainEqual({ name: 'kraft.version', minVersion: 0, maxVersion: 1 })
  expect(v4.finalizedFeatures).toContainEqual({ name: 'kraft.version', maxVersionLevel: 1, minVersionLevel: 1 })
})

test('transaction.version is reported once it is finalized', async () => {
  const levels = async (level: number) => {
    const raised = { type: 'FeatureLevelRecord', name: 'transaction.version', featureLevel: level } as const
    const { finalizedFeatures } = await call(4, kcat, shardContext(imageOf(raised)))
    return finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel])
  }
  expect(await levels(0)).toEqual([])
  expect(await levels(2)).toEqual([['transaction.version', 2]])
})

test.each([
  ['ours', 7, ErrorCode.None],
  ['ours', 8, ErrorCode.RebootstrapRequired],
  ['theirs', 7, ErrorCode.RebootstrapRequired],
  ['ours', -1, ErrorCode.InvalidRequest],
  [null, 7, ErrorCode.InvalidRequest],
])('a client that expects cluster %s and node %i gets error %i', async (clusterId, nodeId, errorCode) => {
  const context = shardContext(image, { clusterId: 'ours', nodeId: 7 })
  expect(await call(5, { ...kcat, clusterId, nodeId }, context)).toMatchObject({ errorCode })
})
