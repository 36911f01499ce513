// Mirrors and restores keep what a later group needs to read a grown topic in order.
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { changedGrowth } from '../../../src/features/growth/admin/travelling.ts'
import { SPENT, UNSEALED } from '../../../src/features/growth/model/growth.ts'
import { SavedStates } from '../../../src/features/tier/service/cluster/saved-states.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { numbered, ordersIn } from '../../kit/keyed-records.ts'
import { until } from '../../kit/until.ts'
import { startSites, stopSites } from '../mirror/sites.ts'
import { storeOf } from '../tier/buckets.ts'
import { scratch, start } from '../tier/node.ts'

afterAll(stopSites)

test('a mirror keeps a cut that its source has spent, and follows every other change', () => {
  const withCuts = (...cuts: number[]) => ({ hash: 'crc32', steps: [{ from: 2, to: 4, cuts }] }) as const
  expect(changedGrowth(withCuts(5, 7), withCuts(5, UNSEALED))).toEqual(withCuts(5, 7))
  expect(changedGrowth(withCuts(SPENT, UNSEALED), withCuts(5, 7))).toBeNull()
  expect(changedGrowth(null, withCuts(5, 7))).toEqual({ hash: 'crc32', steps: [] })
  expect(changedGrowth(null, null)).toBeNull()
})

test('a mirror gets the growths from before and after its start, and holds groups after a promotion', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  const fill = (from: number) => east.ok('produce orders --key-separator :', numbered(from, from + 1))
  await east.ok('topic create orders --partitions 1')
  await fill(0)
  await east.ok('topic grow orders --times 2 --hash murmur2')
  await west.ok('mirror start east --topics orders')
  await fill(1)
  await east.ok('group reset-offsets billing --topic orders --to-earliest')
  await east.ok('topic grow orders --times 2')
  await fill(2)
  expect((await west.run('topic grow orders --times 2')).join()).toMatch(/^exit 1/)

  await west.untilStatus(/orders +mirroring +4/)
  expect((await west.run('topic grow orders --forget')).join()).toMatch(/^exit 1.*follows the source/)

  await west.ok('mirror promote east')
  const growthLines = async (site: typeof east) => (await site.ok('topic describe orders')).slice(5)
  expect((await growthLines(west)).join()).toMatch(/has grown from 1 to 2 to 4.*group billing does not get orders:1,3/)
  expect(await growthLines(west)).toEqual(await growthLines(east))
  expect(ordersIn(await west.ok('consume orders --group billing --count 60'))).toEqual(['0,1,2'])
})

test('a restored topic has its cuts and releases, and so has one that is exported and imported', async () => {
  const quick = { 'millrace.tier.roll.ms': 1000, 'group.initial.rebalance.delay.ms': 0 }
  const old = await start(quick, null)
  async function fill(from: number): Promise<void> {
    const session = { input: [numbered(from, from + 1)] }
    for (const topic of ['orders', 'plain'])
      await millrace(`produce ${topic} --key-separator :`, `127.0.0.1:${old.broker.port}`, session)
  }
  await old.command('topic create orders --partitions 2 --config remote.storage.enable=true')
  await old.command('topic create plain --partitions 1')
  await fill(0)
  await Promise.all(['orders', 'plain'].map((topic) => old.command(`topic grow ${topic} --times 2 --hash murmur2`)))
  await fill(1)
  await old.command('group reset-offsets billing --topic orders --to-earliest')
  await old.command('topic grow orders --release reports')
  await until(async () => (await old.command('status')).includes(', 0 not yet'))
  const file = join(scratch(), 'state.json')
  await old.command(`state export ${file}`)
  const exported = (await old.command('consume plain --until-end --json')).replace('exit 0\n', '')
  const linesOf = async (node: typeof old) => (await node.command('topic describe orders')).split('\n').slice(6)
  const before = await linesOf(old)
  await old.untilSaved()
  await old.broker.stop()

  const restored = await start(old.settings, null)
  expect(await restored.restore('--all --force')).toMatch(/^exit 0/)
  expect(before.join()).toMatch(/billing does not get orders:2.*reports is released/)
  expect(await linesOf(restored)).toEqual(before)
  const [, ...values] = (await restored.command('consume orders --group billing --count 40')).split('\n')
  expect(ordersIn(values)).toEqual(['0,1'])

  // The next saved state lacks a deleted topic, so its cuts come from the manifests.
  await restored.command('topic delete orders')
  const deletedAtMs = Date.now()
  const states = new SavedStates(storeOf(old.settings))
  await until(async () => (await states.list()).states.some(({ savedAtMs }) => savedAtMs > deletedAtMs))
  await until(async () => (await restored.restore('--topic orders')).startsWith('exit 0'))
  await restored.command('group reset-offsets billing --topic orders --to-earliest')
  expect(await linesOf(restored)).toEqual(before.slice(0, -1))

  const imported = await start(quick, null)
  await imported.command(`state import ${file} --skip offsets`)
  const copy = { input: [`${exported}\n`] }
  expect(
    await millrace('produce plain --json --place-by partition', `127.0.0.1:${imported.broker.port}`, copy),
  ).toContain('exit 0')
  await imported.command(`state import ${file}`)
  const [, ...copied] = (await imported.command('consume plain --group later --until-end')).split('\n')
  expect(ordersIn(copied)).toEqual(['0,1'])
  const misplaced = { input: [numbered(0, 1)] }
  const output = await millrace(
    'produce plain --partition 0 --key-separator :',
    `127.0.0.1:${imported.broker.port}`,
    misplaced,
  )
  expect(output.join()).toMatch(/^exit 1.*belongs in another partition/)
})
