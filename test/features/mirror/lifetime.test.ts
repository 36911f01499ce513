// A mirror from its start to its removal: pauses, and promoted topics that are deleted.
import { afterEach, expect, test } from 'vitest'
import { startSites, stopSites } from './sites.ts'

afterEach(stopSites)

test('start ends a pause of the whole mirror, and names a topic that was paused by itself', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  for (const topic of ['logs', 'orders']) await east.create(topic, {})
  await west.ok('mirror start east --topics .*')
  await west.ok('mirror pause east')
  await east.write('orders', ['a'])
  expect(await west.ok('mirror start east --bytes-per-second 50000000')).toEqual([
    'resumed, after a pause: logs, orders',
    'mirroring 2 topics of east: logs, orders',
  ])
  await west.untilRange('orders', 0, 1)

  await west.ok('mirror pause east --topics logs')
  expect(await west.ok('mirror start east')).toEqual([
    'mirroring 1 topics of east: orders',
    '! millrace: warning: these stay paused until `mirror resume`: logs',
  ])
})

test('a promoted topic stays deleted, and a new one of its name is not taken over, until --again', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  for (const topic of ['counts', 'orders']) await east.create(topic, {}, ['stale'])
  await west.ok('mirror start east --topics .*')
  await west.ok('mirror failover east --topics counts')
  await west.ok('topic delete counts')
  await east.ok('topic delete counts')
  await east.create('counts', {}, ['anew'])
  await west.broker.stop()
  await west.start()
  await east.create('later', {}, ['a'])
  await west.untilRange('later', 0, 1)

  await expect.poll(async () => (await west.run('mirror status east')).join()).toContain('only with --again: counts')

  await west.create('counts', {})
  expect((await west.ok('mirror start east --topics .*')).join()).toContain('only with --again: counts')
  await west.ok('mirror promote east --dry-run')
  await west.write('counts', ['mine'])

  await west.ok('topic delete counts')
  await west.ok('mirror start east --again')
  await expect.poll(() => west.ok('consume counts --until-end')).toEqual(['anew'])
})

test('after a reversal, the live site may use the name of a topic that was deleted here', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  for (const topic of ['events', 'orders']) await east.create(topic, {}, ['old'])
  await west.ok('mirror start east --topics .*')
  await west.ok('mirror failover east')
  await west.ok('topic delete events')
  expect((await east.ok('mirror reverse west --discard')).join()).toContain('stay writable here: events')
  await east.ok('topic delete events')
  await east.ok('mirror promote west')
  await west.ok('mirror reverse east')

  await east.create('events', {}, ['new'])
  await expect.poll(() => west.run('consume events --until-end')).toEqual(['exit 0', 'new'])
})

test('a mirror is removed once nothing follows it, and the other site can still reverse', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  for (const topic of ['orders', 'trial']) await east.create(topic, {}, ['a'])
  await west.ok('mirror start east --topics .*')
  expect((await west.run('mirror remove east')).join()).toMatch(/^exit 1.*these still mirror east: orders, trial/)

  await west.ok('mirror promote east')
  await west.ok('topic delete trial')
  expect((await west.ok('mirror start east --topics .*')).join()).toContain('only with --again: trial')
  await west.ok('topic delete orders')
  expect((await west.ok('mirror start east --topics .*')).join()).toContain('mirroring 2 topics')
  await west.ok('mirror promote east')
  expect(await west.ok('mirror remove east --dry-run')).toEqual(['removed the mirror east (dry run)'])
  expect(await west.ok('mirror remove east')).toEqual(['removed the mirror east'])
  expect(await west.ok('mirror status')).toEqual(['there are no mirrors'])
  expect((await west.run('mirror remove east')).join()).toMatch(/^exit 1.*there is no mirror east/)

  await west.write('orders', ['b'])
  expect((await east.ok('mirror reverse west')).join()).toContain('west has removed its mirror')
  await east.untilRange('orders', 0, 2)
})
