// The state of groups at a switch: offsets that are deleted or begun anew, share groups, holds, and members.
import { afterEach, expect, test } from 'vitest'
import { joinGroupApi } from '../../../src/base/wire/generated/11-join-group.ts'
import { writeConsumerProtocolSubscription } from '../../../src/base/wire/generated/consumer-protocol.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import { shareOffsetsAt } from '../../../src/client/admin/share-groups.ts'
import { Client } from '../../../src/client/client.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { deleteRecords } from '../../kit/client.ts'
import { commit, leave, sync } from '../../kit/group-client.ts'
import { type Site, startSites, stopSites } from './sites.ts'

afterEach(stopSites)

const TEN = Array.from({ length: 10 }, (_, i) => `${i}`)

async function startOffset({ broker }: Site, group: string): Promise<number | undefined> {
  const client = await Client.connect({ host: '127.0.0.1', port: broker.port })
  const [found] = await shareOffsetsAt(client, [group]).finally(() => client.close())
  return found!.offsets[0]?.offset
}

/** Resolves to a member of a classic group that is subscribed to the topic, and commits nothing. */
async function subscribe({ client }: Site, groupId: string, topic: string) {
  const writer = new Writer()
  writer.writeInt16(0)
  const subscription = { topics: [topic], userData: null, ownedPartitions: [], generationId: -1, rackId: null }
  writeConsumerProtocolSubscription(writer, 0, subscription)
  const request = {
    groupId,
    sessionTimeoutMs: 120_000,
    rebalanceTimeoutMs: 30_000,
    groupInstanceId: null,
    protocolType: 'consumer',
    protocols: [{ name: 'any', metadata: writer.written() }],
    reason: null,
  }
  const { memberId } = await client.call(joinGroupApi, { ...request, memberId: '' })
  const member = await client.call(joinGroupApi, { ...request, memberId })
  expect((await sync(client, groupId, member)).errorCode).toBe(0)
  return member
}

/** Runs a command that consumes until the returned function is called. */
function consuming({ broker }: Site, line: string): () => Promise<unknown> {
  let stop = () => {}
  const interrupt = new Promise<void>((resolve) => {
    stop = resolve
  })
  const ended = millrace(line, `127.0.0.1:${broker.port}`, { interrupt })
  return () => {
    stop()
    return ended
  }
}

test('a group that has not reached the time of --from holds up the promotion', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  const at = (year: number) => [{ value: `${year}`, timestampMs: Date.UTC(year, 0) }]
  await east.create('orders', { 'retention.ms': '-1' }, at(2020), at(2021), at(2024))
  await east.commit('billing', 'orders', 1)
  const skips = 'the group billing has not reached the time of --from in the source, and would skip records of orders-0'
  await west.ok('mirror start east --topics orders --from 2023-01-01T00:00Z')
  expect((await west.run('mirror promote east')).join()).toMatch(new RegExp(`^exit 1.*${skips}`))

  await east.commit('billing', 'orders', 2)
  await west.ok('mirror promote east')
})

test('a group that is deleted and begun anew follows, also while no coordinator watches', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', {}, TEN)
  await east.create('other', {}, TEN)
  await east.commit('billing', 'orders', 8)
  await west.ok('mirror start east --topics .*')
  await expect.poll(() => west.committed('billing', 'orders')).toBe(8)

  await east.ok('group delete billing')
  await expect.poll(() => west.committed('billing', 'orders')).toBe(-1)
  await east.commit('billing', 'orders', 6)
  await east.commit('billing', 'other', 6)
  await expect.poll(() => west.committed('billing', 'other')).toBe(6)

  await west.broker.stop()
  await east.ok('group delete billing')
  await east.commit('billing', 'orders', 2)
  await west.start()
  await expect.poll(() => west.committed('billing', 'orders')).toBe(2)
  // The new coordinator cannot know that the offset in the other topic is a copy.
  expect((await west.run('mirror promote east')).join()).toMatch(
    /^exit 1.*billing has offsets here that the source lacks.*other-0/,
  )
  await west.ok('group delete-offsets billing --topic other')
  await west.ok('mirror promote east')
  expect(await west.ok('consume orders --group billing --count 1')).toEqual(['2'])
})

test('a group that is deleted while no coordinator watches holds up the promotion', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', {}, TEN)
  await east.commit('billing', 'orders', 8)
  await west.ok('mirror start east --topics orders')
  await expect.poll(() => west.committed('billing', 'orders')).toBe(8)

  await west.broker.stop()
  await east.ok('group delete billing')
  await west.start()
  expect((await west.run('mirror promote east')).join()).toMatch(
    /^exit 1.*billing has offsets here that the source lacks/,
  )
  await west.ok('group delete billing')
  await west.ok('mirror promote east')
})

test('a group that has moved keeps its offsets when the old cluster deletes it', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', {}, TEN)
  await east.commit('billing', 'orders', 8)
  await west.ok('mirror start east --topics orders')
  await expect.poll(() => west.committed('billing', 'orders')).toBe(8)
  const member = await west.joinGroup('billing')
  await commit(west.client, 'billing', 'orders', { 0: 8 }, member)
  await leave(west.client, 'billing', member.memberId)

  await east.ok('group delete billing')
  await west.untilStatus(/billing has been used here, and keeps offsets/)
  expect(await west.committed('billing', 'orders')).toBe(8)
})

test('only a group whose members read a topic keeps it from being promoted', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  for (const topic of ['orders', 'alerts']) await east.create(topic, {}, TEN)
  await east.commit('late', 'alerts', 1)
  await subscribe(east, 'pager', 'alerts')
  const late = await subscribe(east, 'late', 'orders')
  const stopWorker = consuming(east, 'consume alerts --share sirens')
  await expect.poll(async () => (await east.ok('group list')).join('\n')).toMatch(/sirens.*Stable/)
  await west.ok('mirror start east --topics .*')

  expect(await west.run('mirror promote east --topics orders')).toEqual([
    'exit 1',
    '! millrace: nothing was promoted',
    '! millrace: the group late has members in east: stop them',
  ])
  await leave(east.client, 'late', late.memberId)
  await west.ok('mirror promote east --topics orders')
  expect((await west.run('mirror promote east')).join()).toMatch(/^exit 1.*pager has members.*sirens has members/)
  await stopWorker()
})

test("a queue's backlog and configs follow, and its dead-letter topic must move with it", async () => {
  const { east, west } = await startSites({ east: { 'group.share.delivery.count.limit': 9 }, west: {} })
  await east.create('jobs', {}, ['0', '1', '2'])
  await east.create('dlq.jobs', { 'errors.deadletterqueue.group.enable': 'true' })
  await east.ok(
    'config set --group workers share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.jobs',
  )
  await east.ok('config set --group unused share.auto.offset.reset=earliest')
  await east.ok('consume jobs --share workers --count 3')
  await east.write('jobs', TEN.slice(3))
  await west.ok('mirror start east --topics .*jobs')
  await expect.poll(() => startOffset(west, 'workers')).toBe(3)

  await east.ok('group reset-offsets workers --topic jobs --to-offset 2')
  await expect.poll(() => startOffset(west, 'workers')).toBe(2)
  expect((await west.run('mirror promote east --topics jobs')).join()).toMatch(/^exit 1.*workers needs dlq.jobs/)
  await west.ok('mirror promote east')

  const configs = (await west.ok('config describe --group workers')).join('\n')
  expect(configs).toMatch(/errors.deadletterqueue.topic.name +dlq.jobs.*share.delivery.count.limit +9/s)
  expect(await west.ok('consume jobs --share workers --until-end')).toEqual(TEN.slice(2))
  expect(await west.ok('consume jobs --share unused --count 10')).toEqual(TEN)
})

test('what cannot follow makes promote refuse, also while paused, and failover names it without the source', async () => {
  const { east, west } = await startSites({
    east: {},
    west: { 'group.share.max.delivery.count.limit': 6, 'millrace.http.listener': '127.0.0.1:0' },
  })
  await east.create('jobs', {}, TEN)
  await east.ok('group reset-offsets workers --share --topic jobs --to-offset 3')
  await east.ok('config set --group workers share.delivery.count.limit=9')
  await east.commit('billing', 'jobs', 1)
  await west.create('local', {})
  await west.ok('group reset-offsets billing --share --topic local --to-earliest')
  const gaps = /share.delivery.count.limit must be at most.*the group billing is of another kind here/
  expect((await west.ok('mirror start east --topics jobs')).join()).toMatch(gaps)

  expect((await west.run('mirror promote east --dry-run')).join()).toMatch(gaps)
  expect(await west.broker.metrics('millrace_mirror_gaps')).toEqual([2])
  await west.ok('mirror pause east')
  const trial = await west.run('mirror promote east --dry-run')
  expect(trial.join()).toMatch(gaps)
  expect([trial[0], await west.run('mirror promote east')]).toEqual(['exit 1', trial])

  await east.broker.stop()
  await west.run('mirror resume east --timeout 1')
  await west.untilStatus(/^exit 1/)
  expect((await west.ok('mirror failover east --dry-run')).join()).toMatch(gaps)
  await west.broker.stop()
  await west.start()
  expect((await west.ok('mirror failover east')).join()).toMatch(/it is unknown whether the offsets.*: jobs/)
})

test("a retention hold follows, is added to this cluster's own, and keeps its records after a failover", async () => {
  const retention = { 'log.initial.task.delay.ms': 0, 'log.retention.check.interval.ms': 50 }
  const { east, west } = await startSites({ east: {}, west: retention })
  const old = TEN.map((value) => ({ value, timestampMs: Date.now() - 7_200_000 }))
  const hold = { 'millrace.retention.hold.groups': 'billing', 'millrace.retention.hold.ms': 9_000_000_000 }
  await east.create('orders', { 'retention.ms': 3_600_000, ...hold }, old)
  await east.create('unheld', { 'retention.ms': 3_600_000 }, old)
  await east.commit('billing', 'orders', 2)
  await west.ok('mirror start east --topics .*')

  const configs = async () => (await west.ok('config describe --topic orders')).join('\n')
  await west.ok('config set --topic orders millrace.retention.hold.groups=audit')
  await expect.poll(configs).toMatch(/hold.groups +audit,billing .*hold.ms +9000000000 /s)
  await west.ok('config set --topic orders millrace.retention.hold.groups=billing')
  await east.ok('config delete --topic orders millrace.retention.hold.groups')
  await west.untilStatus(/only this cluster holds retention for billing/)

  await east.broker.stop()
  await west.ok('mirror failover east --topics orders')
  await west.ok('mirror failover east')
  await expect.poll(() => west.ok('consume unheld --until-end')).toEqual([])
  expect(await west.ok('consume orders --group billing --until-end')).toEqual(TEN.slice(2))
})

test('a hold keeps what the source deletes, until the group has read it here', async () => {
  const retention = { 'log.initial.task.delay.ms': 0, 'log.retention.check.interval.ms': 50 }
  const { east, west } = await startSites({ east: {}, west: retention })
  await east.create('orders', {}, TEN)
  await west.ok('mirror start east --topics orders')
  await west.ok('config set --topic orders millrace.retention.hold.groups=billing')
  await west.commit('billing', 'orders', 2)

  await deleteRecords(east.client, 'orders', [[0, 8]])
  await west.untilRange('orders', 2, 10)
  await west.commit('billing', 'orders', 10)
  await west.untilRange('orders', 8, 10)
  await deleteRecords(east.client, 'orders', [[0, 10]])
  await west.untilRange('orders', 10, 10)
  await east.write('orders', ['next'])
  await west.untilRange('orders', 10, 11)
})

test("a group's own offset stays its own when the source reaches it, until the source passes it", async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', {}, TEN)
  await east.commit('billing', 'orders', 2)
  // Each start waits for a pass that has begun after it.
  const runPass = () => west.ok('mirror start east --topics orders')
  await runPass()
  await expect.poll(() => west.committed('billing', 'orders')).toBe(2)
  await west.commit('billing', 'orders', 5)

  const localOffsets = []
  for (const sourceOffset of [5, 3, 6, 3]) {
    await east.commit('billing', 'orders', sourceOffset)
    await runPass()
    localOffsets.push(await west.committed('billing', 'orders'))
  }
  expect(localOffsets).toEqual([5, 5, 6, 3])
})

test('after a reversal, an offset that both sites have follows a reset', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', {}, TEN)
  await east.ok('consume orders --group billing --count 5')
  await west.ok('mirror start east --topics orders')
  await expect.poll(() => west.committed('billing', 'orders')).toBe(5)
  await west.ok('mirror failover east')
  await east.ok('mirror reverse west')
  await east.ok('mirror start west')

  await west.commit('billing', 'orders', 1)
  await east.ok('mirror start west')
  expect(await east.committed('billing', 'orders')).toBe(1)
})
