// The network between the sites is narrow, silent or gone.
import { randomBytes } from 'node:crypto'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { freePort } from '../../kit/ports.ts'
import { Relay } from '../../kit/relay.ts'
import { LONG } from '../../kit/tier.ts'
import { startSites, stopSites } from './sites.ts'

afterEach(stopSites)

async function sitesWithRelay() {
  const port = await freePort()
  const relay = await Relay.to(port)
  onTestFinished(() => relay.close())
  const sites = await startSites({
    east: { listeners: `PLAINTEXT://127.0.0.1:${port}` },
    west: { 'millrace.mirror.source.east.bootstrap.servers': relay.address, 'millrace.http.listener': '127.0.0.1:0' },
  })
  return { ...sites, relay }
}

const batchOfBytes = (bytes: number) => [randomBytes(bytes / 2).toString('hex')]

test('a narrow link brings the first records of a large backlog within seconds', LONG, async () => {
  const { east, west, relay } = await sitesWithRelay()
  await east.create('orders', {}, ...Array.from({ length: 200 }, () => batchOfBytes(50_000)))
  relay.bytesPerSecond = 100_000
  await west.ok('mirror start east --topics orders')
  await expect.poll(async () => (await west.range('orders'))[1], { timeout: 20_000 }).toBeGreaterThan(5)

  relay.bytesPerSecond = Number.POSITIVE_INFINITY
  await west.untilRange('orders', 0, 200)
})

test('a batch that takes longer than the timeout of a request is copied', LONG, async () => {
  const { east, west, relay } = await sitesWithRelay()
  await east.create('orders', {})
  await west.ok('mirror start east --topics orders')
  // It takes 35 seconds, and a request has 30.
  relay.bytesPerSecond = 20_000
  await east.write('orders', batchOfBytes(700_000))
  await expect.poll(() => west.range('orders'), { timeout: 100_000 }).toEqual([0, 1])
})

test.each(['dead', 'silent'])('with a source that is %s, the topic fails and its lag is unknown', async (fault) => {
  const { east, west, relay } = await sitesWithRelay()
  await east.create('orders', {}, ['a'])
  await west.ok('mirror start east --topics orders')
  await west.untilStatus(/orders +mirroring +1 +0 /)

  if (fault === 'dead') await east.broker.crash()
  else relay.dropsResponses = true
  await west.untilStatus(/^exit 1\nmirror east: 1 topics; lag unknown records.*\n.*\norders +failing +1 +unknown /)
  expect((await west.run('status')).join('\n')).toContain('mirror east: 1 topics; lag unknown records')
  expect(await west.broker.metrics('millrace_mirror_lag_records')).toEqual([Number.NaN])
  expect((await west.ok('mirror failover east --dry-run')).join()).toContain('its last known lag: 0 records')

  if (fault === 'dead') await east.start()
  relay.dropsResponses = false
  relay.disconnect()
  await west.untilStatus(/orders +mirroring +1 +0 /)
})
