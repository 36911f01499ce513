// Records are mirrored and promoted only if their schema ids mean here what they mean in the source.
import { afterEach, expect, test } from 'vitest'
import { freePort } from '../../kit/ports.ts'
import { until } from '../../kit/until.ts'
import { startSites, stopSites } from './sites.ts'

afterEach(stopSites)

async function newRegistry() {
  const address = `127.0.0.1:${await freePort()}`
  const register = async (subject: string, type: string) => {
    const body = JSON.stringify({ schema: `"${type}"` })
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
    const response = await fetch(`http://${address}/subjects/${subject}/versions`, request)
    expect(response.status).toBe(200)
    return ((await response.json()) as { id: number }).id
  }
  return { settings: { 'millrace.schema.registry.listener': address }, register }
}

test('a topic whose ids stand for other schemas here is not mirrored, now or later, unless that is waived', async () => {
  const ofEast = await newRegistry()
  const ofWest = await newRegistry()
  const { east, west } = await startSites({ east: ofEast.settings, west: ofWest.settings })
  for (const subject of ['orders-value', 'later-key']) await ofEast.register(subject, 'int')
  await ofWest.register('people-value', 'string')
  for (const topic of ['orders', 'plain']) await east.create(topic, {}, ['a'])

  for (const flag of ['', ' --dry-run'])
    expect((await west.run(`mirror start east --topics orders${flag}`)).join()).toMatch(
      /^exit 1.*the schema id 1 of orders-value stands for another schema/,
    )
  await west.ok('mirror start east --topics plain|later')
  await east.create('later', {}, ['a'])
  await west.untilStatus(/^exit 1.*not mirrored: later: the schema id 1/s)
  expect(await west.range('later')).toEqual([-1, -1])

  await west.ok('mirror start east --ignore-schemas')
  await west.ok('mirror promote east')
  expect(await west.range('later')).toEqual([0, 1])
})

test('promote refuses until the schemas follow, and until this cluster can validate them', async () => {
  const ofEast = await newRegistry()
  const { east, west } = await startSites({ east: ofEast.settings, west: {} })
  await ofEast.register('orders-value', 'int')
  await east.create('orders', { 'confluent.value.schema.validation': 'true' })
  const promote = async () => (await west.run('mirror promote east')).join()

  expect((await west.ok('mirror start east --topics orders')).join()).toContain('lacks schemas of orders-value')
  expect(await promote()).toMatch(/^exit 1.*lacks schemas of orders-value/)
  await west.ok('mirror start east --schemas')
  expect(await promote()).toMatch(/^exit 1.*broker 1 has no millrace.schema.registry.listener: orders$/)

  await west.broker.stop()
  await west.start((await newRegistry()).settings)
  expect(await promote()).toBe('exit 0,_schemas is writable,orders is writable,fenced in east: _schemas, orders')
})

test('after a failover, no id is given that the source may have given too', async () => {
  const ofEast = await newRegistry()
  const ofWest = await newRegistry()
  const { east, west } = await startSites({ east: ofEast.settings, west: ofWest.settings })
  await ofEast.register('orders-value', 'int')
  await west.ok('mirror start east --topics _schemas')
  await until(async () => (await west.range('_schemas'))[1]! > 0)
  await west.ok('mirror pause east')
  expect(await ofEast.register('payments-value', 'long')).toBe(2)
  await east.broker.stop()

  await west.ok('mirror failover east')
  expect([await ofWest.register('refunds-value', 'string'), await ofWest.register('x', 'bytes')]).toEqual([1002, 1003])
})
