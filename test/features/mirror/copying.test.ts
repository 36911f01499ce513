// What follows a source: batches, log starts, partitions, configs and committed offsets.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { incrementalAlterConfigsApi } from '../../../src/base/wire/generated/44-incremental-alter-configs.ts'
import { batchOf } from '../../kit/batches.ts'
import { deleteRecords, produceErrors } from '../../kit/client.ts'
import { commit, leave } from '../../kit/group-client.ts'
import { type Site, startSites, stopSites } from './sites.ts'

let east: Site
let west: Site

beforeAll(async () => {
  ;({ east, west } = await startSites({
    east: { 'log.retention.ms': -1 },
    west: { 'millrace.http.listener': '127.0.0.1:0' },
  }))
  await east.create(
    'orders',
    { 'max.message.bytes': 9_000_000, 'min.insync.replicas': 2 },
    ['a', 'b'],
    ['c'.repeat(8_900_000)],
    ['d'],
  )
  await east.create('other', {}, ['x'])
  expect(await west.ok('mirror start east --topics orders.*')).toEqual(['mirroring 1 topics of east: orders'])
})
afterAll(stopSites)

test('batches keep their offsets and checksums, whatever their size', async () => {
  await west.untilRange('orders', 0, 4)
  expect(await west.batches('orders')).toEqual(await east.batches('orders'))
  expect(await west.range('other')).toEqual([-1, -1])
  await west.untilStatus(/^exit 0\nmirror east: 1 topics; lag 0 records, 0 seconds\n.*\norders +mirroring +1 +0 +0 +0$/)
  expect((await west.ok('status')).join('\n')).toContain('mirror east: 1 topics; lag 0 records')
  expect(await west.broker.metrics('millrace_mirror_lag_records')).toEqual([0])
})

test('nothing but the source changes a mirror topic', async () => {
  const errorMessage = 'The topic orders is a read-only mirror of east: see millrace mirror status.'
  expect(await produceErrors(west.client, 'orders', 0, batchOf(['x']))).toMatchObject({
    errorCode: ErrorCode.PolicyViolation,
    errorMessage,
  })
  expect(await deleteRecords(west.client, 'orders', [[0, 1]])).toEqual([[ErrorCode.PolicyViolation, -1]])
  for (const line of ['topic alter orders --partitions 2 --force', 'config set --topic orders retention.ms=1'])
    expect(await west.run(line)).toEqual(['exit 1', expect.stringContaining(errorMessage)])
  await west.ok('config set --topic orders millrace.durability=os')
})

test("new topics, partitions and configs follow, with the source's defaults and without its replication", async () => {
  const configs = async (topic: string) => (await west.run(`config describe --topic ${topic}`)).join('\n')
  expect(await configs('orders')).toMatch(/^retention\.ms +-1 /m)
  expect(await configs('orders')).not.toMatch(/^min\.insync\.replicas +2 /m)
  await east.create('orders-2', { 'segment.ms': 7777 }, ['a'])
  await west.untilRange('orders-2', 0, 1)
  await east.ok('topic alter orders-2 --partitions 3 --force')
  await east.ok('config delete --topic orders-2 segment.ms')
  await east.ok('produce orders-2 --partition 2', 'b\n')
  await expect.poll(() => west.range('orders-2', 2)).toEqual([0, 1])
  await expect.poll(() => configs('orders-2')).toMatch(/^segment\.ms +604800000 /m)
})

test('a protection from deletion is copied, and stays when the source ends it', async () => {
  const deletion = async () => (await west.run('topic delete orders-2 --dry-run')).join()
  await east.ok('config set --topic orders-2 millrace.deletion.protected=true')
  await expect.poll(deletion).toMatch(/^exit 1.*millrace.deletion.protected=true/)
  await east.ok('config set --topic orders-2 millrace.deletion.protected=false segment.ms=8888')
  await expect.poll(async () => (await west.ok('config describe --topic orders-2')).join()).toContain('8888')
  expect(await deletion()).toMatch(/^exit 1/)
  await west.ok('config delete --topic orders-2 millrace.deletion.protected')
  expect(await deletion()).toMatch(/^exit 0/)
})

test('DeleteRecords on an idle source reaches the mirror', async () => {
  await deleteRecords(east.client, 'orders', [[0, 1]])
  await west.untilRange('orders', 1, 4)
})

test('an empty partition keeps its start, and a start inside a batch loses none of its later records', async () => {
  await west.ok('mirror pause east')
  const hundred = Array.from({ length: 100 }, (_, i) => `${i}`)
  await east.create('orders-empty', {}, hundred)
  await east.create('orders-inside', {}, hundred, ['a', 'b', 'c'])
  await deleteRecords(east.client, 'orders-empty', [[0, 100]])
  await deleteRecords(east.client, 'orders-inside', [[0, 101]])
  expect(await west.range('orders-empty')).toEqual([-1, -1])
  await west.ok('mirror resume east')
  await west.untilRange('orders-empty', 100, 100)
  await west.untilRange('orders-inside', 101, 103)
  expect(await west.ok('consume orders-inside --until-end')).toEqual(['b', 'c'])
  await west.untilStatus(/orders-empty +mirroring +1 +0 /)
})

test('a copied commit never exceeds the high watermark, and follows a reset', async () => {
  await east.commit('readers', 'orders', 1000)
  await expect.poll(() => west.committed('readers', 'orders')).toBe(4)
  await east.commit('readers', 'orders', 2)
  await expect.poll(() => west.committed('readers', 'orders')).toBe(2)
})

test('a group with members here keeps its own commits, also after they have left', async () => {
  const member = await west.joinGroup('moved')
  await commit(west.client, 'moved', 'orders', { 0: 2 }, member)
  await east.commit('moved', 'orders', 3)
  await west.untilStatus(/the group moved has members here/)
  expect(await west.committed('moved', 'orders')).toBe(2)
  await commit(west.client, 'moved', 'orders', { 0: 4 }, member)
  await leave(west.client, 'moved', member.memberId)
  await west.untilStatus(/the group moved is ahead of the source/)
  expect(await west.committed('moved', 'orders')).toBe(4)
})

test('--from begins at a time, and at the end if no record is that late', async () => {
  const at = (year: number) => ({ value: `${year}`, timestampMs: Date.UTC(year, 0) })
  await east.create('timed', {}, [at(2020)], [at(2021), at(2024)], [at(2025)])
  await east.create('old', {}, [at(2020), at(2021)])
  await west.ok('mirror start east --topics timed|old --from 2023-01-01T00:00Z')
  await west.untilRange('timed', 2, 4)
  await west.untilRange('old', 2, 2)
})

test.each([
  ['start north --topics a', 'broker 1 has no millrace.mirror.source.north.bootstrap.servers'],
  ['start west --topics a', 'west is this cluster'],
  ['start west', 'a new mirror needs --topics'],
  ['start east --topics *', 'not a regular expression'],
  ['failover north', 'there is no mirror north'],
  ['failover east --topics order', "no topic of the mirror east matches 'order'"],
  ['reverse east', 'east has promoted no such topic'],
])('mirror %s is refused', async (line, message) => {
  expect(await west.run(`mirror ${line}`)).toEqual(['exit 1', expect.stringContaining(message)])
})

test('a topic that has records here is never taken over', async () => {
  await west.create('other', {}, ['mine'])
  expect(await west.run('mirror start east --topics other')).toEqual([
    'exit 1',
    expect.stringContaining('exist here, with records'),
  ])
  await west.write('other', ['still'])
})

test.each(['{', 'null', '{"links":[{}],"topics":[]}', '{"links":[],"topics":[null]}'])(
  'the change %s is not stored',
  async (text) => {
    const request = { resources: [], validateOnly: false, mirrorChanges: Buffer.from(text) }
    expect((await west.client.call(incrementalAlterConfigsApi, request)).responses).toMatchObject([
      { errorCode: ErrorCode.InvalidRequest },
    ])
  },
)
