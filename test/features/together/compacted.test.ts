// The keys of a compacted topic that has grown also leave the parents of its mirror, and of its tier.
import { afterAll, expect, test } from 'vitest'
import { misplacedIn, ordersIn } from '../../kit/keyed-records.ts'
import { until } from '../../kit/until.ts'
import { COMPACTED, commandsAt, KEEPS_HISTORY, QUICK } from '../growth/compacted.ts'
import { startSites, stopSites } from '../mirror/sites.ts'
import { start } from '../tier/node.ts'

const { ok, untilMoved, recordsIn, fill } = commandsAt(() => expect.unreachable('each command names its broker'))

afterAll(stopSites)

test('a mirror drops the keys by itself, also if it has missed the whole move', async () => {
  const { east, west } = await startSites({ east: {}, west: {} })
  await east.ok(`topic create table --partitions 1 ${COMPACTED} ${KEEPS_HISTORY}`)
  await fill('table', 0, 2, east.broker.port)
  await west.ok('mirror start east --topics table')
  await until(async () => (await recordsIn('table', west.broker.port).catch(() => [])).length === 40)
  await west.broker.stop()
  await east.ok('topic grow table --times 3 --hash murmur2')
  await fill('table', 2, 3, east.broker.port)
  await untilMoved('table', east.broker.port)

  await west.start()
  await west.untilStatus(/table +mirroring +3/)
  await untilMoved('table', west.broker.port)
  await until(async () => (await recordsIn('table', west.broker.port)).length === 60)
  expect(misplacedIn(await recordsIn('table', west.broker.port), 3)).toEqual([])
  await west.ok('mirror promote east')
  await fill('table', 3, 4, west.broker.port)
  expect(ordersIn(await west.ok('consume table --group later --until-end'))).toEqual(['0,1,2,3'])
})

test('the keys leave the tier too, and a restore in the middle of the move finishes it', async () => {
  const old = await start({ ...QUICK, 'millrace.tier.roll.ms': 1000 }, null)
  const tiered = '--config remote.storage.enable=true --config local.retention.bytes=1'
  const untilUploaded = (node: typeof old) => until(async () => (await node.command('status')).includes(', 0 not yet'))
  await ok(`topic create table --partitions 2 ${COMPACTED} ${tiered} ${KEEPS_HISTORY}`, '', old.broker.port)
  await fill('table', 0, 2, old.broker.port)
  await untilUploaded(old)
  await old.command('group reset-offsets slow --topic table --to-earliest')
  await ok('topic grow table --times 2', '', old.broker.port)
  await fill('table', 2, 3, old.broker.port)
  await untilUploaded(old)
  await old.untilSaved()
  await old.broker.stop()

  const restored = await start(old.settings, null)
  expect(await restored.restore('--all --force')).toMatch(/^exit 0/)
  expect(await restored.resume('--all --yes')).toMatch(/^exit 0/)
  await untilMoved('table', restored.broker.port)
  await restored.untilSaved()
  await restored.broker.stop()

  const again = await start(old.settings, null)
  expect(await again.restore('--all --force')).toMatch(/^exit 0/)
  expect(misplacedIn(await recordsIn('table', again.broker.port), 4)).toEqual([])
  expect(ordersIn(await ok('consume table --group slow --until-end', '', again.broker.port))).toEqual(['0,1,2'])
})
