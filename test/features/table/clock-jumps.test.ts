// Rows that expire, and ids, on a single node whose clock jumps.
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../src/base/lib/units.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { connect } from '../../apps/node-api/package.ts'
import { startBroker } from '../../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { freePort } from '../../kit/ports.ts'
import { SettableClock } from '../../kit/settable-clock.ts'
import { until } from '../../kit/until.ts'

const CONFLICT = { code: 'ERR_KEY_CONFLICT' }

async function nodeWithClock() {
  const directory = temporaryDirectory('clock-jumps')
  const clock = new SettableClock(join(directory, 'clock'))
  const bootstrap = `127.0.0.1:${await freePort()}`
  const settings = { 'log.retention.check.interval.ms': 100, listeners: `PLAINTEXT://${bootstrap}` }
  const launch = { directory: join(directory, 'data'), settings, ...clock.launch }
  let broker = await startBroker(launch)
  const log = await connect({ bootstrap, onNotice: () => undefined })
  onTestFinished(async () => {
    await log.close()
    await broker.kill()
    await removeDirectory(directory)
  })
  const restart = async () => {
    await broker.stop()
    broker = await startBroker(launch)
  }
  return { broker, bootstrap, clock, log, restart }
}

/** Resolves to the timestamp that the node gives a record now. */
async function stampOf(log: Awaited<ReturnType<typeof connect>>) {
  const probes = await log.table('probes', { partitions: 1 })
  await probes.put('probe', '', { ttlMs: DAY_MS })
  const { expiresAt } = probes.get('probe')!
  await probes.close()
  return expiresAt! - DAY_MS
}

test.each([
  ['ahead', 30 * DAY_MS],
  ['back', -2 * HOUR_MS],
])('after a jump %s, an older row keeps its life, and a new lease has its own length', async (_, jumpMs) => {
  const { broker, bootstrap, clock, log } = await nodeWithClock()
  const holder = await log.table('locks', { partitions: 1 })
  const older = await holder.put('older', 'holder', { lastOffset: null, ttlMs: HOUR_MS })

  clock.set(jumpMs)
  await until(() => broker.log.includes('the clock has jumped'))
  const rival = await log.table('locks')
  await expect(rival.put('older', 'rival', { lastOffset: null })).rejects.toMatchObject(CONFLICT)
  await holder.put('older', 'holder', { lastOffset: older.offset, ttlMs: HOUR_MS })

  const taken = await holder.put('new', 'holder', { lastOffset: null, ttlMs: HOUR_MS })
  await expect(rival.put('new', 'rival', { lastOffset: null })).rejects.toMatchObject(CONFLICT)
  const renewed = await holder.put('new', 'holder', { lastOffset: taken.offset, ttlMs: 200 })
  await rival.refresh()
  await until(() => rival.get('new') === undefined)
  await expect(holder.put('new', 'holder', { lastOffset: renewed.offset })).rejects.toMatchObject(CONFLICT)
  await rival.put('new', 'rival', { lastOffset: null, ttlMs: HOUR_MS })

  clock.set(0)
  await until(() => broker.log.includes('the clock is trusted again'))
  await expect(holder.put('new', 'holder', { lastOffset: null })).rejects.toMatchObject(CONFLICT)
  expect(await millrace('get locks older', bootstrap)).toContain('holder')
})

test.each([
  ['ahead', 15 * MINUTE_MS],
  ['back', -15 * MINUTE_MS],
])('after a trusted step %s and after a restart, ids and leases count elapsed time', async (_, stepMs) => {
  const { clock, log, restart } = await nodeWithClock()
  const open = () => log.table('locks', { partitions: 1 })
  const first = await open()
  await first.put('long', 'holder', { lastOffset: null, id: 'before', ttlMs: 10 * MINUTE_MS })
  await first.put('short', 'holder', { lastOffset: null, ttlMs: 2000 })
  clock.set(stepMs)
  await until(async () => Math.abs((await stampOf(log)) - Date.now() - stepMs) < MINUTE_MS)
  await first.put('other', 'value', { id: 'after' })

  const check = async (table: typeof first) => {
    await table.refresh()
    expect(await table.put('long', 'holder', { id: 'before' })).toMatchObject({ isDuplicate: true })
    expect(await table.put('other', 'value', { id: 'after' })).toMatchObject({ isDuplicate: true })
    await expect(table.put('long', 'rival', { lastOffset: null })).rejects.toMatchObject(CONFLICT)
  }
  await check(first)
  await check(await open())
  await until(() => first.get('short') === undefined)
  await first.put('short', 'rival', { lastOffset: null, ttlMs: MINUTE_MS })
  await restart()
  await check(await open())
})

test('a second jump does not end a lease that was taken after the first', async () => {
  const { broker, clock, log } = await nodeWithClock()
  clock.set(2 * HOUR_MS)
  await until(() => broker.log.includes('the clock has jumped'))
  const holder = await log.table('locks', { partitions: 1 })
  await holder.put('lock', 'holder', { lastOffset: null, ttlMs: HOUR_MS })

  clock.set(4 * HOUR_MS)
  await until(async () => {
    await holder.put('probe', '', { ttlMs: HOUR_MS })
    return holder.get('probe')!.expiresAt! > Date.now() + 4 * HOUR_MS
  })
  for (const table of [holder, await log.table('locks')])
    await expect(table.put('lock', 'rival', { lastOffset: null })).rejects.toMatchObject(CONFLICT)
})

test('a doubted jump ahead does not take back an earlier, trusted jump back', async () => {
  const { broker, clock, log } = await nodeWithClock()
  const holder = await log.table('locks', { partitions: 1 })
  clock.set(-30 * MINUTE_MS)
  await until(async () => (await stampOf(log)) < Date.now() - 20 * MINUTE_MS)
  await holder.put('lock', 'holder', { lastOffset: null, ttlMs: 20 * MINUTE_MS })
  // The node must have seen the first jump. It looks at its clock ten times a second.
  const takenMs = await stampOf(log)
  await until(async () => (await stampOf(log)) > takenMs + 1000)

  clock.set(2 * HOUR_MS)
  await until(() => broker.log.includes('the clock has jumped'))
  for (const table of [holder, await log.table('locks')])
    await expect(table.put('lock', 'rival', { lastOffset: null })).rejects.toMatchObject(CONFLICT)
})

test('a jump from two hours behind to two hours ahead ends no lease', async () => {
  const { broker, clock, log } = await nodeWithClock()
  clock.set(-2 * HOUR_MS)
  await until(() => broker.log.includes('the clock has jumped'))
  const holder = await log.table('locks', { partitions: 1 })
  const rival = await log.table('locks')
  await holder.put('lock', 'holder', { lastOffset: null, ttlMs: HOUR_MS })

  clock.set(2 * HOUR_MS)
  await until(async () => (await stampOf(log)) > Date.now() + HOUR_MS)
  await rival.refresh()
  await expect(rival.put('lock', 'rival', { lastOffset: null })).rejects.toMatchObject(CONFLICT)
})

test('after a trusted jump back, open tables show a new lease, and its holder can renew it', async () => {
  const { clock, log } = await nodeWithClock()
  const options = { partitions: 1, timeoutMs: 20_000 }
  const holder = await log.table('locks', options)
  const rival = await log.table('locks', options)
  clock.set(-30 * MINUTE_MS)
  await until(async () => (await stampOf(log)) < Date.now() - 20 * MINUTE_MS)

  const { offset } = await holder.put('lock', 'holder', { lastOffset: null, ttlMs: 10 * MINUTE_MS })
  expect(holder.get('lock')).toMatchObject({ offset })
  await expect(rival.put('lock', 'rival', { lastOffset: null })).rejects.toMatchObject(CONFLICT)
  expect(rival.get('lock')).toMatchObject({ offset })
  await holder.put('lock', 'holder', { lastOffset: offset, ttlMs: 10 * MINUTE_MS })
})

test('the tombstone for a row that was hidden too early is given up, and holds up no put of its key', async () => {
  const { clock, log } = await nodeWithClock()
  const rival = await log.table('locks', { partitions: 1, timeoutMs: MINUTE_MS })
  clock.set(-30 * MINUTE_MS)
  await until(async () => (await stampOf(log)) < Date.now() - 20 * MINUTE_MS)

  const holder = await log.table('locks')
  await holder.put('lock', 'holder', { lastOffset: null, ttlMs: 10 * MINUTE_MS })
  await until(() => rival.get('lock') !== undefined)
  await expect(rival.put('lock', 'rival', { lastOffset: null })).rejects.toMatchObject(CONFLICT)
}, 30_000)
