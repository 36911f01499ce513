// The ACLs of share fetches, acknowledgements, counts and dead letters.

import { expect, onTestFinished, test } from 'vitest'
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { Operation, ResourceType } from '../../../src/base/model/acl.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { configsOf } from '../../../src/client/admin/configs.ts'
import { fetchRecords } from '../../../src/client/records.ts'
import { shareAcknowledge } from '../../../src/client/share-requests.ts'
import { createTopics } from '../../kit/admin.ts'
import { aclOf, createAcls } from '../../kit/security.ts'
import { allOf } from '../../kit/share-client.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { until } from '../../kit/until.ts'
import { errorsOf, newQueue, rangesOf, SETTINGS, WAIT } from './queues.ts'

const { GroupAuthorizationFailed, TopicAuthorizationFailed } = ErrorCode

async function startWithAcls(): Promise<TestBroker> {
  const broker = await TestBroker.start({
    ...SETTINGS,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true,
  })
  onTestFinished(() => broker.destroy())
  return broker
}

test('a member needs Read on the group and the topic in every request, and counts need Describe', async () => {
  const broker = await startWithAcls()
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

test('dead letters go only where the user who directs them could copy them', async () => {
  const broker = await startWithAcls()
  const admin = await broker.connect()
  const { member, first, produce, name, client, configure, storedStart } = await newQueue(broker)
  const allow = (operation: Operation, topic: string) =>
    createAcls(admin, [aclOf('ANONYMOUS', operation, ResourceType.Topic, topic)])
  await allow(Operation.Read, 'dlq.foreign')
  await expect(configure({ 'errors.deadletterqueue.topic.name': 'dlq.foreign' })).rejects.toThrow('right to write')
  await configure({ 'errors.deadletterqueue.topic.name': 'dlq.own', 'errors.deadletterqueue.copy.record.enable': true })
  await produce(1)
  const a = await member('a')
  await a.acknowledge(allOf(await a.fetch([first], WAIT), AcknowledgeType.Reject))

  // The topic's first ACL takes all other rights away.
  await allow(Operation.Describe, name)
  await createTopics(client, [
    { name: 'dlq.own', partitions: 1, configs: { 'errors.deadletterqueue.group.enable': true } },
  ])
  await until(async () => (await a.counts([first]))[0]!.notices?.endsWith(`lacks Read on ${name}`) === true)
  expect(await fetchRecords(client, 'dlq.own', 0, 0)).toEqual([])
  await allow(Operation.Read, name)
  await until(async () => (await storedStart()) === 1)
  expect(await fetchRecords(client, 'dlq.own', 0, 0)).toHaveLength(1)

  await createAcls(admin, [aclOf('admin', Operation.Alter, ResourceType.Cluster, 'kafka-cluster')])
  await expect(configure({ 'millrace.setter.errors.deadletterqueue.topic.name': '|User:admin' })).rejects.toThrow(
    'Unknown',
  )
})

test("a tool that writes a group's configs back does not become the user who directs its dead letters", async () => {
  const broker = await startWithAcls()
  const { name, client, configure } = await newQueue(broker)
  const topic = { 'errors.deadletterqueue.topic.name': 'dlq.own' }
  const setter = 'millrace.setter.errors.deadletterqueue.topic.name'
  const setterNow = async () => (await configsOf(client, [{ group: name }], [setter]))[0]!.configs[0]!.value
  await configure({ ...topic, [setter]: '/10.0.0.1|User:tenant' })

  await configure({ ...topic, 'share.delivery.count.limit': 3 })
  expect(await setterNow()).toBe('/10.0.0.1|User:tenant')
  await configure(topic)
  expect(await setterNow()).toBe('/127.0.0.1|User:ANONYMOUS')
})
