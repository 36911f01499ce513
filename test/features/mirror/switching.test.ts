// Promotion, failover and reversal, also with transactions, tiers and schemas.
import { mkdirSync } from 'node:fs'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { EARLIEST_LOCAL } from '../../../src/base/model/offset-marks.ts'
import { MirrorOperation } from '../../../src/features/mirror/cli/operation.ts'
import { batchOf } from '../../kit/batches.ts'
import { offsetAt, produce } from '../../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { leave } from '../../kit/group-client.ts'
import { freePort } from '../../kit/ports.ts'
import { endTransaction, initProducer, readCommitted, whenComplete, write } from '../../kit/transaction-client.ts'
import { until } from '../../kit/until.ts'
import { type Site, startSites, stopSites } from './sites.ts'

afterEach(stopSites)

/** Resolves to the error and the offset of a batch of producer 7. */
async function send({ client }: Site, value: string, baseSequence: number, producerEpoch = 0, producerId = 7) {
  const { errorCode, baseOffset } = await produce(
    client,
    'orders',
    0,
    batchOf([value], { producerId, producerEpoch, baseSequence }),
  )
  return [errorCode, baseOffset]
}

test("promote waits for the source's clients, and a group resumes although the source's leader epoch was higher", async () => {
  const { east, west } = await startSites({ east: {}, west: { 'millrace.mirror.interval.ms': 600_000 } })
  await east.create('orders', {})
  for (const value of ['a', 'b', 'c']) {
    await east.broker.stop()
    await (await east.start()).write('orders', [value])
  }
  await west.ok('mirror start east --topics orders')
  await east.ok('consume orders --group readers --count 2')
  const member = await east.joinGroup('readers')
  let refusal: string[] | undefined
  west.run('mirror promote east').then((lines) => (refusal = lines))
  await until(() => east.write('orders', ['d']).then(() => refusal !== undefined))
  expect(refusal!.join()).toMatch(
    /exit 1.*nothing was promoted.*orders still gets records in east.*the group readers has members in east/,
  )
  await leave(east.client, 'readers', member.memberId)
  expect(await west.ok('mirror promote east --dry-run')).toEqual([
    'orders is writable (dry run)',
    'fenced in east: orders (dry run)',
  ])
  await west.ok('mirror pause east')
  await east.write('orders', ['last'])
  expect(await west.ok('mirror promote east')).toEqual(['orders is writable', 'fenced in east: orders'])
  expect(await west.batches('orders')).toEqual(await east.batches('orders'))
  expect(await west.ok('consume orders --group readers --count 1')).toEqual(['c'])
  expect(await send(west, 'mine', 0)).toEqual([0, (await east.range('orders'))[1]])
})

test.each(['durable', 'os'])(
  "a producer with a mirrored one's id is no duplicate, in a chain of three and after crashes: %s",
  async (durability) => {
    const settings = { 'millrace.durability': durability }
    const { east, west, north } = await startSites({ east: {}, west: settings, north: settings })
    await east.create('orders', {})
    for (const id of [7, 8, 9]) await send(east, 'east', 0, id === 9 ? 5 : 0, id)
    await west.ok('mirror start east --topics orders')
    await north.ok('mirror start west --topics orders')
    for (const [site, source, end] of [
      [west, 'east', 3],
      [north, 'west', 6],
    ] as const) {
      await site.untilRange('orders', 0, end)
      await site.ok(`mirror failover ${source}`)
      await site.broker.stop()
      await site.start()
      for (const [i, id] of [7, 8, 9].entries()) {
        expect(await send(site, 'new', 0, 0, id)).toEqual([0, end + i])
        await site.broker.crash()
        expect(await send(await site.start(), 'new', 0, 0, id), 'its own retry is one').toEqual([0, end + i])
      }
    }
  },
)

test('a failover aborts open transactions, a reversal counts what it drops, and the first site takes over again', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', {}, ['a'])
  await initProducer(east.client, 'checkout')
  const producer = await initProducer(east.client, 'checkout')
  await write(east.client, producer, 'orders', [[0, 'open']])
  await east.write('orders', ['b'])
  await west.ok('mirror start east --topics orders.*')
  await west.untilRange('orders', 0, 3)
  await east.broker.stop()
  expect(await west.ok('mirror failover east --no-fence')).toEqual([
    expect.stringMatching(/^orders is writable; its last known lag: 0 records, \d+ seconds$/),
    `orders-0: aborted the transaction of producer ${producer.producerId}, from offset 1 on`,
  ])
  const successor = await initProducer(west.client, 'checkout')
  expect(successor.producerId).not.toBe(producer.producerId)
  expect(await write(west.client, successor, 'orders', [[0, 'west']])).toEqual([0])
  await endTransaction(west.client, successor, true)
  await expect.poll(() => readCommitted(west.client, 'orders', 0)).toEqual(['a', 'b', 'west'])

  await endTransaction((await east.start()).client, producer, true)
  await whenComplete(east.client, 'checkout')
  await east.write('orders', ['lost', 'too'])
  const late = await initProducer(east.client, 'late')
  await write(east.client, late, 'orders', [[0, 'late']])
  await east.commit('only-east', 'orders', 6)
  const loss = 'orders-0: 4 records at offsets 1 to 6, 1 of them in transactions that the failover aborted'
  expect(await east.run('mirror reverse west')).toEqual(['exit 1', loss, expect.stringContaining('add --discard')])
  expect(await east.ok('mirror reverse west --discard')).toEqual([`discarding ${loss}`, 'orders mirrors west'])
  expect(await east.committed('only-east', 'orders')).toBe(3)
  await endTransaction(east.client, late, false)
  expect(await whenComplete(east.client, 'late')).toBe('CompleteAbort')
  await west.create('orders-2', {}, ['x'])
  await east.untilRange('orders-2', 0, 1)
  await east.broker.crash()
  expect((await (await east.start()).ok('mirror promote west')).join()).toContain('only-east has offsets here')
  expect(await east.batches('orders')).toEqual(await west.batches('orders'))
  expect(await readCommitted(east.client, 'orders', 0)).toEqual(['a', 'b', 'west'])

  await east.write('orders', ['back'])
  expect((await east.run('mirror reverse west --discard')).join()).toMatch(/exit 1.*promoted no such topic/)
  expect(await west.ok('mirror reverse east')).toEqual(['orders mirrors east', 'orders-2 mirrors east'])
  await west.untilRange('orders', 0, 7)
})

test('a reversal brings back a value that compaction had replaced by a discarded one', async () => {
  const { east, west } = await startSites({ east: { 'log.cleaner.backoff.ms': 20 }, west: {} })
  const keyed = (i: number) => [{ key: 'k', value: `${i}`, timestampMs: Date.now() + 10 * i }]
  await east.create(
    'table',
    { 'cleanup.policy': 'compact', 'segment.ms': 1, 'min.cleanable.dirty.ratio': 0 },
    keyed(0),
    [{ key: 'other', value: 'x' }],
  )
  await west.ok('mirror start east --topics table')
  await west.untilRange('table', 0, 2)
  await west.ok('mirror failover east --no-fence')
  await east.write('table', ...[1, 2].map(keyed))
  await expect.poll(() => east.ok('consume table --until-end')).not.toContain('0')
  await east.ok('mirror reverse west --discard')
  await expect.poll(() => east.ok('consume table --until-end')).toEqual(['0', 'x'])
})

test('a reversal keeps the history that the other site never had', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', {}, ['old'])
  await west.ok('mirror start east --topics orders --from 2025-01-01T00:00Z')
  await west.ok('mirror failover east')
  await east.ok('mirror reverse west')
  await west.write('orders', ['new'])
  await east.untilRange('orders', 0, 2)
})

test('tiered topics are mirrored from the tier and into one, and a reversal truncates the tier', async ({
  onTestFinished,
}) => {
  const stores = temporaryDirectory('stores')
  onTestFinished(() => removeDirectory(stores))
  const tiered = (name: string) => ({
    'millrace.tier.url': `file://${mkdirSync(`${stores}/${name}`, { recursive: true })}`,
    'remote.log.manager.task.interval.ms': 50,
    'millrace.tier.roll.ms': 50,
  })
  const { east, west } = await startSites({ east: tiered('east'), west: tiered('west') })
  const evicted = ({ client }: Site, offset: number) =>
    expect
      .poll(async () => (await offsetAt(client, 'orders', 0, EARLIEST_LOCAL)).offset, { timeout: 20_000 })
      .toBe(offset)
  await east.create('orders', { 'remote.storage.enable': 'true', 'local.retention.ms': 1, 'retention.ms': -1 }, ['a'])
  await send(east, 'b', 0)
  await evicted(east, 2)
  await west.ok('mirror start east --topics orders')
  await west.ok('config set --topic orders remote.storage.enable=true local.retention.ms=1')
  await evicted(west, 2)
  await west.broker.stop()
  await west.start()
  await east.write('orders', ['c'])
  await evicted(west, 3)
  await west.ok('mirror failover east --no-fence')
  await east.write('orders', ['lost'], ['too'])
  await evicted(east, 5)
  expect(await send(west, 'west', 0)).toEqual([0, 3])
  expect(await east.ok('mirror reverse west --discard')).toContain('discarding orders-0: 2 records at offsets 3 to 4')
  await evicted(east, 4)
  await east.broker.crash()
  expect(await (await east.start()).ok('consume orders --until-end')).toEqual(['a', 'b', 'c', 'west'])
  await east.ok('status')
})

test('schemas follow with their ids, the registry is read-only meanwhile, and it forgets what a reversal drops', async () => {
  const ports = { east: await freePort(), west: await freePort() }
  const registry = (port: number) => ({ 'millrace.schema.registry.listener': `127.0.0.1:${port}` })
  const { east, west } = await startSites({ east: registry(ports.east), west: registry(ports.west) })
  const call = async (site: keyof typeof ports, path: string, type?: string) => {
    const post = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schema: `"${type}"` }),
    }
    return (await fetch(`http://127.0.0.1:${ports[site]}${path}`, type ? post : {})).json()
  }
  expect(await call('east', '/subjects/a/versions', 'int')).toMatchObject({ id: 1 })
  expect(await call('west', '/subjects')).toEqual([])
  await west.ok('mirror start east --topics orders --schemas --from 2100-01-01T00:00Z')
  await expect.poll(() => call('west', '/schemas/ids/1')).toMatchObject({ schema: '"int"' })
  expect(await call('west', '/subjects/b/versions', 'long')).toMatchObject({ error_code: 42205 })
  await west.ok('mirror failover east --no-fence')
  expect(await call('east', '/subjects/lost/versions', 'string')).toMatchObject({ id: 2 })
  expect(await call('west', '/subjects/b/versions', 'long')).toMatchObject({ id: 1002 })
  await east.ok('mirror reverse west --discard')
  await expect.poll(() => call('east', '/subjects')).toEqual(['a', 'b'])
  expect(await call('east', '/schemas/ids/1002')).toMatchObject({ schema: '"long"' })
  expect(await call('east', '/schemas/ids/2')).toMatchObject({ error_code: 40403 })
})

/** Runs `overtake` just before or just after the next command first stores a change. */
function overtakeNextCommand(moment: 'before' | 'after', overtake: () => Promise<unknown>): void {
  const spy = vi.spyOn(MirrorOperation.prototype, 'storeChanges')
  onTestFinished(() => spy.mockRestore())
  spy.mockImplementationOnce(async function (this: MirrorOperation, decide) {
    spy.mockRestore()
    if (moment === 'before') await overtake()
    await this.storeChanges(decide)
    if (moment === 'after') await overtake()
  })
}

test('a resume that a promotion has overtaken fails, and new topics do not follow again', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', {}, ['a'])
  await west.ok('mirror start east --topics orders')
  await west.ok('mirror pause east')

  overtakeNextCommand('before', () => west.ok('mirror promote east'))
  expect((await west.run('mirror resume east')).join()).toMatch(/^exit 1.*orders is writable, not mirroring/)
  expect((await west.ok('mirror status')).join()).toContain('new topics do not follow')
})

test('a resume that a pause has overtaken does not make new topics follow', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', {}, ['a'])
  await west.ok('mirror start east --topics orders')
  await west.ok('mirror pause east')

  overtakeNextCommand('after', () => west.ok('mirror pause east'))
  expect((await west.run('mirror resume east')).join()).toMatch(/^exit 1.*orders is paused, not mirroring/)
  expect((await west.ok('mirror status')).join()).toContain('new topics do not follow')
})

test('resume, pause, start and reverse fail if they are overtaken after storing a change', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  for (const topic of ['a', 'b', 'c']) await east.create(topic, {}, ['x'])
  await west.ok('mirror start east --topics .*')

  const commandsByTopic = { a: 'resume east --topics a', b: 'pause east --topics b', c: 'start east' }
  for (const [topic, command] of Object.entries(commandsByTopic)) {
    overtakeNextCommand('after', () => west.ok(`mirror failover east --topics ${topic} --no-fence`))
    expect.soft((await west.run(`mirror ${command}`)).join()).toMatch(new RegExp(`^exit 1.*${topic} is writable, not`))
  }

  // The resume comes once the fence has settled, so that the reversal gets past its wait for that.
  const { waitFor } = MirrorOperation.prototype
  const spy = vi.spyOn(MirrorOperation.prototype, 'waitFor')
  onTestFinished(() => spy.mockRestore())
  spy.mockImplementation(async function (this: MirrorOperation, timeoutMessage, listPending) {
    const view = await waitFor.call(this, timeoutMessage, listPending)
    if (timeoutMessage.includes('stay fenced')) await east.ok('mirror resume west')
    return view
  })
  expect((await east.run('mirror reverse west --topics a')).join()).toMatch(/^exit 1.*a is writable, not mirroring/)
})

test('a reversal takes the options of every mirror that its topics came from', async () => {
  const port = await freePort()
  const { east, west } = await startSites({
    east: { listeners: `PLAINTEXT://127.0.0.1:${port}` },
    west: {
      'millrace.mirror.source.east.bootstrap.servers': `127.0.0.1:${port}`,
      'millrace.mirror.source.orient.bootstrap.servers': `127.0.0.1:${port}`,
    },
  })
  for (const topic of ['logs', 'orders']) await east.create(topic, {}, ['a'])
  await west.ok('mirror start east --topics logs.* --groups audit')
  expect((await west.run('mirror start orient --topics logs')).join()).toMatch(
    /^exit 1.*belong to another mirror: logs/,
  )
  await west.ok('mirror start orient --topics orders.* --groups billing')
  for (const source of ['east', 'orient']) await west.ok(`mirror failover ${source}`)
  await west.create('orders-2', {}, ['x'])
  await west.commit('audit', 'logs', 1)
  await west.commit('billing', 'orders', 1)

  await east.ok('mirror reverse west')
  expect(await east.ok('mirror start west')).toContain('mirroring 3 topics of west: logs, orders, orders-2')
  await expect.poll(() => east.committed('audit', 'logs')).toBe(1)
  await expect.poll(() => east.committed('billing', 'orders')).toBe(1)
})

test('a failover after a pause still names the topics that are not mirrored', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  for (const topic of ['logs', 'orders']) await east.create(topic, {}, ['a'])
  await west.ok('mirror start east --topics .*')
  await west.create('taken', {}, ['mine'])
  await east.create('taken', {})
  const remark = 'not mirrored, because they exist here: taken'
  await west.untilStatus(new RegExp(remark))

  await west.ok('mirror pause east')
  // The status has only the last pass's problems, so it shows when a pass has seen the pause.
  await west.untilStatus(/^exit 0/)
  expect((await west.ok('mirror failover east --dry-run')).join()).toContain(remark)
  await west.ok('mirror resume east --topics orders')
  expect((await west.ok('mirror failover east')).join()).toContain(remark)
})

test('the lag of a paused topic is unknown, and a failover warns of the pause', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.create('orders', {}, ['a'])
  await west.ok('mirror start east --topics orders')
  await west.untilStatus(/lag 0 records/)
  await west.ok('mirror pause east')
  await east.write('orders', ['b'])

  expect((await west.ok('mirror status')).join()).toContain('lag unknown records')
  expect((await west.ok('mirror failover east')).join()).toMatch(/warning: these were paused.*: orders/)
})

test('a start refuses flags that this cluster cannot follow, and a switch says why it has nothing to do', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  const said = async (line: string) => (await west.run(line)).join('\n')
  for (const more of ['', ' --dry-run']) {
    expect(await said(`mirror start east --topics orders --acls --replication-factor 3${more}`)).toMatch(
      /^exit 1.*nothing was changed.*--replication-factor is 3.*leave out --acls/s,
    )
  }
  expect(await said('mirror failover east')).toMatch('there is no mirror east')

  await west.ok('mirror start east --topics orders')
  expect(await said('mirror failover east')).toMatch(/^exit 1.*none has been copied/s)

  await east.create('orders', {}, ['a'])
  await west.untilRange('orders', 0, 1)
  await east.broker.stop()
  expect(await said('mirror promote east')).toMatch(/^exit 1.*east cannot be read.*millrace mirror failover east/s)
})
