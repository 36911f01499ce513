// A promotion and a failover fence a millrace source, so that it acknowledges no record that would never arrive.
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { MirrorOperation } from '../../../src/features/mirror/cli/operation.ts'
import { batchOf } from '../../kit/batches.ts'
import { produce } from '../../kit/client.ts'
import { type Site, startSites, stopSites } from './sites.ts'

afterEach(stopSites)

const { None, PolicyViolation } = ErrorCode

async function send({ client }: Site, topic = 'orders'): Promise<number> {
  return (await produce(client, topic, 0, batchOf(['late']))).errorCode
}

async function mirroredSites() {
  const sites = await startSites({ east: {}, west: {}, north: {} })
  await sites.east.create('orders', {}, ['a'])
  await sites.west.ok('mirror start east --topics orders')
  return sites
}

/** Runs `action` just before the next command first stores a change. */
function beforeNextChange(action: () => Promise<unknown>): void {
  const spy = vi.spyOn(MirrorOperation.prototype, 'storeChanges')
  onTestFinished(() => spy.mockRestore())
  spy.mockImplementationOnce(async function (this: MirrorOperation, decide) {
    spy.mockRestore()
    await action()
    await this.storeChanges(decide)
  })
}

test('a promoted source refuses producers, also after a restart, until its operator lifts the fence', async () => {
  const { east, west } = await mirroredSites()
  await west.ok('mirror promote east --dry-run')
  expect(await send(east)).toBe(None)
  expect(await west.ok('mirror promote east')).toEqual(['orders is writable', 'fenced in east: orders'])
  expect(await send(east)).toBe(PolicyViolation)

  await east.broker.crash()
  await east.start()
  const { source } = await east.storedState('orders')
  expect((await east.run('produce orders', 'late\n')).join()).toMatch(/is fenced.*mirror resume <id> --topics orders/)
  expect((await east.ok('mirror status')).join()).toContain('1 topics are fenced')
  await east.ok('status')
  expect(await east.ok(`mirror resume ${source} --topics orders`)).toContain('orders is writable again')
  // A pass of the promoted cluster does not fence the topic again.
  await east.create('orders-2', {}, ['a'])
  await west.ok('mirror start east --topics orders.*')
  expect(await send(east)).toBe(None)
})

test('a source that returns after a failover is fenced, and a reversal that is refused leaves it so', async () => {
  const { east, west } = await mirroredSites()
  await west.ok('mirror pause east')
  await east.write('orders', ['lost'])
  await east.broker.stop()
  await west.ok('mirror failover east')
  await west.broker.crash()
  await (await west.start()).untilStatus(/^exit 0.*not fenced yet, so they may take records in east: orders/s)

  await east.start()
  await east.untilStatus(/1 topics are fenced/)
  await expect.poll(async () => (await west.ok('mirror status')).join()).not.toContain('not fenced')
  expect((await east.run('mirror reverse west')).join()).toMatch(/^exit 1.*add --discard/)
  expect(await send(east)).toBe(PolicyViolation)

  await east.ok('mirror reverse west --discard')
  await west.write('orders', ['b'])
  await east.untilRange('orders', 0, 2)
  expect(await east.ok('mirror promote west')).toContain('fenced in west: orders')
  expect([await send(east), await send(west)]).toEqual([None, PolicyViolation])
})

test('a promotion that a late record calls off lifts its fence', async () => {
  const { east, west } = await mirroredSites()
  beforeNextChange(() => east.write('orders', ['b']))
  expect((await west.run('mirror promote east')).join()).toMatch(/^exit 1.*go on mirroring/)
  expect(await send(east)).toBe(None)
})

test.each(['promote', 'failover'])('a trial with %s --no-fence leaves the source writable', async (command) => {
  const { east, west } = await mirroredSites()
  await west.ok(`mirror ${command} east --no-fence`)
  await east.create('orders-2', {}, ['a'])
  await west.ok('mirror start east --topics orders.*')
  expect([await send(east), await send(west)]).toEqual([None, None])
})

test('a source that is a mirror itself cannot be fenced, and a removed mirror fences no more', async () => {
  const { east, west, north } = await mirroredSites()
  await north.ok('mirror start west --topics orders')
  expect((await north.run('mirror promote west')).join()).toMatch(/^exit 1.*orders is a mirror in west too.*--no-fence/)

  await east.broker.stop()
  await west.ok('mirror failover east')
  expect((await west.ok('mirror remove east')).join()).toContain('these will not be fenced in east: orders')
})

test('where two sites mirror each other, a fence neither falls with a resume nor holds up a failover', async () => {
  const { east, west } = await mirroredSites()
  await west.create('logs', {}, ['a'])
  await east.ok('mirror start west --topics logs')
  await west.ok('mirror promote east')

  await east.ok('mirror pause west')
  await east.ok('mirror resume west')
  await east.ok('mirror failover west')
  expect([await send(east), await send(east, 'logs')]).toEqual([PolicyViolation, None])
})

test('a topic that another mirror has taken over is not promoted a second time', async () => {
  const { west, north } = await mirroredSites()
  await north.ok('mirror start east --topics orders')
  await west.ok('mirror promote east')
  expect((await north.run('mirror promote east')).join()).toMatch(/^exit 1.*orders is fenced there already/)
})

test('a promotion that has fenced its source is neither deleted nor silently overtaken', async () => {
  const { east, west } = await mirroredSites()
  await west.ok('mirror start east --bytes-per-second 1000')
  for (let i = 0; i < 4; i++) await produce(east.client, 'orders', 0, batchOf(['x'.repeat(900_000)]))
  await west.untilStatus(/unknown/)
  expect((await west.run('mirror promote east --timeout 3')).join()).toMatch(/^exit 1/)
  await east.untilStatus(/fenced/)

  expect((await west.run('topic delete orders')).join()).toMatch(/^exit 1.*A promotion has fenced orders in east/)
  expect((await west.ok('mirror failover east --no-fence')).join()).toContain('unfinished promotion has fenced')
})
