import { expect, test } from 'vitest'
import { Operation } from '../../../src/base/model/acl.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { offsetCommitCodec } from '../../../src/base/wire/generated/08-offset-commit.ts'
import { summarizeCall } from '../../../src/server/api/call-summaries.ts'
import { SUMMARIES, summarizeChange } from '../../../src/server/api/change-summaries.ts'
import { atController } from '../../../src/server/api/controller-calls.ts'
import { brokerApis, controllerApis } from '../../../src/server/api/table.ts'

const READS =
  /^(Describe|List|Read|Get)|Describe$|^(Metadata|ApiVersions|FindCoordinator|OffsetFetch|OffsetForLeaderEpoch)$/
/** These are how clients log in, read and write. The level `all` has their verdicts. */
const OF_CLIENTS = `SaslHandshake SaslAuthenticate Produce Fetch ShareFetch ShareAcknowledge PushTelemetry
  JoinGroup SyncGroup Heartbeat LeaveGroup ConsumerGroupHeartbeat ShareGroupHeartbeat StreamsGroupHeartbeat
  StreamsGroupTopologyDescriptionUpdate InitProducerId AddPartitionsToTxn AddOffsetsToTxn TxnOffsetCommit EndTxn`.split(
  /\s+/,
)
/** Only their handler knows the token that an HMAC stands for, so it logs them. */
const OF_HANDLERS = ['RenewDelegationToken', 'ExpireDelegationToken']

test('every API has a summary for the audit log, or a reason to have none', () => {
  const served = [brokerApis, controllerApis].flatMap(({ all, cold, quorum }) =>
    [...all.values()].filter(
      ({ key }) => (cold.get(key) ?? quorum.get(key))?.clusterOperation !== Operation.ClusterAction,
    ),
  )
  const lacking = served.filter(({ key, name }) => !SUMMARIES.has(key) && !READS.test(name))
  expect(new Set(lacking.map(({ name }) => name))).toEqual(new Set([...OF_CLIENTS, ...OF_HANDLERS]))
})

test('a new call counts as a change, with an item for each element of its list', () => {
  const call = {
    to: 'controller',
    method: 'paint',
    capability: 'growth',
    example: { color: '', topics: [''] },
    needs: null,
  } as const
  const features = [
    {
      controllerCalls: [call, { ...call, method: 'look', onlyReads: true } as const].map((each) =>
        atController(each, async () => null),
      ),
    },
  ]
  const json = (value: object) => Buffer.from(JSON.stringify(value))
  const itemsOf = (method: string, argument: object, outcome: object) =>
    summarizeCall({ call: json({ method, argument }) }, { callResult: json(outcome) }, features)?.items

  expect(itemsOf('paint', { color: 'red', topics: ['a', 'b'] }, { result: true })).toEqual([
    { text: '"a" {"color":"red"}', outcome: 'done', error: null },
    { text: '"b" {"color":"red"}', outcome: 'done', error: null },
  ])
  const error = { code: ErrorCode.TopicAuthorizationFailed }
  expect(itemsOf('paint', { topics: ['a'] }, { error })).toMatchObject([{ outcome: 'denied' }])
  expect(itemsOf('acceptLosses', { losses: [1, 2] }, { result: [null, 'no'] })).toMatchObject([
    { outcome: 'done' },
    { outcome: 'failed' },
  ])
  expect(itemsOf('look', {}, { result: true })).toBeUndefined()
  expect(itemsOf('describeLinks', {}, { result: {} })).toBeUndefined()
})

test('a long name is not repeated in full for each of its items', () => {
  const name = 'x'.repeat(32_000)
  const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, committedOffset: 5 }))
  const results = [0, ErrorCode.TopicAuthorizationFailed].map((errorCode, partitionIndex) => ({
    partitionIndex,
    errorCode,
  }))
  const request = { groupId: name, generationIdOrMemberEpoch: -1, topics: [{ name, partitions }] }
  const response = { topics: [{ name, partitions: results }] }
  const change = summarizeChange(offsetCommitCodec, request, response, {} as never)!
  expect(change.items.map(({ outcome }) => outcome)).toEqual(['done', 'denied'])
  expect(JSON.stringify(change.items).length).toBeLessThan(3000)
})
