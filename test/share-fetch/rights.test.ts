// The ACLs of share fetches, acknowledgements and counts.
import { expect, onTestFinished, test } from 'vitest'
import { shareAcknowledge } from '../../src/client/share-requests.ts'
import { Operation, ResourceType } from '../../src/model/acl.ts'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { AcknowledgeType } from '../../src/share/contract.ts'
import { aclOf, createAcls } from '../kit/security.ts'
import { allOf } from '../kit/share-client.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { errorsOf, newQueue, rangesOf, SETTINGS, WAIT } from './queues.ts'

const { GroupAuthorizationFailed, TopicAuthorizationFailed } = ErrorCode

test('a member needs Read on the group and the topic in every request, and counts need Describe', async () => {
  const broker = await TestBroker.start({
    ...SETTINGS,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true,
  })
  onTestFinished(() => broker.destroy())
  const admin = await broker.connect()
  const { member, first, produce, name } = await newQueue(broker)
  await produce(1)
  const a = await member('a')
  const held = allOf(await a.fetch([first], WAIT), AcknowledgeType.Accept)
  await produce(1)

  await createAcls(admin, [aclOf('ANONYMOUS', Operation.Describe, ResourceType.Topic, name)])
  const denied = await a.fetch(held)
  expect([errorsOf(denied), rangesOf(denied)]).toEqual([[TopicAuthorizationFailed], []])
  expect(denied.partitions[0]!.acknowledgeErrorCode).toBe(TopicAuthorizationFailed)
  expect(errorsOf(await a.acknowledge(held))).toEqual([TopicAuthorizationFailed])

  await createAcls(admin, [aclOf('ANONYMOUS', Operation.Describe, ResourceType.Group, name)])
  expect((await a.fetch()).errorCode).toBe(GroupAuthorizationFailed)
  expect((await a.acknowledge(held)).errorCode).toBe(GroupAuthorizationFailed)
  expect(await a.counts([first])).toMatchObject([{ errorCode: 0, inFlightCount: 1 }])

  await createAcls(admin, [aclOf('alice', Operation.Describe, ResourceType.Group, 'secret')])
  const request = { groupId: 'secret', memberId: null, epoch: 0, partitions: [first], onlyCounts: true }
  expect((await a.client.request(shareAcknowledge, request)).errorCode).toBe(GroupAuthorizationFailed)
})
