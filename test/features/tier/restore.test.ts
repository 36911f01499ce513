// Topics that are restored from the store, and nodes that are restored from a backup.
import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { alterConfigsApi } from '../../../src/base/wire/generated/33-alter-configs.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { batchOf } from '../../kit/batches.ts'
import { createTopic, deleteTopic, fetch, produce } from '../../kit/client.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { fill, numbers, offsetOf, RETAINING, read, TIERED, untilEvicted } from '../../kit/tiered-topic.ts'
import { until } from '../../kit/until.ts'

import { scratch, start, startFilled } from './node.ts'

/** The backup has 200 records, and the tier 400. */
async function restoreBackup(changed: NodeSettings = {}) {
  const node = await start()
  const backup = scratch()
  const copy = async (from: string, to: string, given: NodeSettings) => {
    await node.stopWithoutUpload()
    rmSync(to, { recursive: true })
    cpSync(from, to, { recursive: true })
    await node.broker.start({ ...node.settings, ...given })
    node.client = await node.broker.connect()
  }
  await fill(node.client, 0, 200)
  await untilEvicted(node.client, 100)
  await copy(node.broker.directory, backup, {})
  await fill(node.client, 200, 450)
  await untilEvicted(node.client, 400)
  await copy(backup, node.broker.directory, changed)
  return node
}

test('a deleted topic is restored, deleted again, and removed', async () => {
  const node = await startFilled()
  const tier = (line: string) => millrace(`tier ${line} -o millrace.tier.url=file://${node.directory}`)
  const listed = async () => JSON.parse((await tier('list --json')).slice(1).join('\n'))[0]
  const { folder } = await listed()
  expect((await tier(`remove --folder ${folder}`)).join()).toContain('not marked as deleted')
  expect(await node.restore('--all')).toContain('has a topic events already')
  await deleteTopic(node.client, 'events')
  await until(async () => (await listed()).deletedAt !== null)
  await until(async () => (await node.restore('--topic events')).includes('restored events: 2 partitions'))
  await untilEvicted(node.client, 450)
  expect(await read(node.client)).toEqual(numbers(0, 450))
  await deleteTopic(node.client, 'events')
  await until(async () => (await tier(`remove --folder ${folder}`)).includes('exit 0'))
  expect([await node.runs(), await listed()]).toEqual([0, undefined])
})

test('a restore forgets producers, and fences the cluster that still lives only by force', async () => {
  const old = await startFilled()
  const node = await start(old.settings, null)
  await old.untilSaved()
  expect(await node.restore('--all')).toMatch(/^exit 1.*is in use by a cluster that runs/s)
  expect(await node.offline(`tier remove --force --folder ${await old.folder()}`)).toMatch(/^exit 1.*is in use/s)
  for (const flags of ['--all --force', '--all']) expect(await node.restore(flags)).toContain('exit 0')
  expect(await fill(node.client, 390, 400)).toBe(400)
  await node.crash()
  await fill(old.client, 450, 650)
  await old.untilStatus('belongs to the topic with the id')
  expect(await offsetOf(old.client, -4)).toBe(400)
  await fill(node.client, 400, 550)
  await untilEvicted(node.client, 500)
  expect(await read(node.client)).toEqual([...numbers(0, 400), ...numbers(390, 550)])
})

test("a topic that names another topic's folder gets none of it", async () => {
  const node = await startFilled()
  const folder = await node.folder()
  await createTopic(node.client, 'copy', 1, {
    ...TIERED,
    'millrace.tier.folder': folder,
    'millrace.tier.first.epoch': 9,
  })
  await fetch(node.client, 'copy', 0, 0)
  await node.untilStatus('to hand it over')
  expect((await fetch(node.client, 'copy', 0, 0)).bytes).toHaveLength(0)
  expect(await read(node.client)).toEqual(numbers(0, 450))
})

test("a node from an old backup goes on at the tier's end, and forgets producers", async () => {
  const { client } = await restoreBackup()
  await untilEvicted(client, 400)
  expect(await fill(client, 390, 400)).toBe(400)
  expect(await read(client)).toEqual([...numbers(0, 400), ...numbers(390, 400)])
})

test.each([
  [50, "lacks this log's batch at offset 249"],
  [400, 'has another record than this log at offset 399'],
])(
  'a node from an old backup that takes %i records before it sees the store loses neither side',
  async (count, message) => {
    const node = await restoreBackup({ 'millrace.tier.url': '' })
    await fill(node.client, 1000, 1000 + count, 8)
    await node.crash()
    await node.untilStatus(message)
    expect(await read(node.client)).toEqual([...numbers(0, 200), ...numbers(1000, 1000 + count)])
    expect(await node.command('topic delete events')).toMatch(/^exit 1.*are not uploaded/s)
    await node.command('config set --topic events remote.log.copy.disable=true local.retention.bytes=-2')
    await deleteTopic(node.client, 'events')
    await until(async () => (await node.restore('--topic events')).includes('restored events'))
    await untilEvicted(node.client, 400)
    expect(await read(node.client)).toEqual(numbers(0, 400))
  },
)

test('a cluster leaves the folders of unknown topics alone, and two with one name need --folder', async () => {
  const first = await startFilled({ 'millrace.tier.delete.delay.ms': 0 })
  const folder = await first.folder()
  await first.broker.stop()
  await (await startFilled(first.settings)).broker.stop()
  const node = await start(first.settings, null)
  expect(await node.restore('--topic events')).toMatch(/exit 1.*--folder/s)
  expect(await node.restore(`--folder ${folder}`)).toContain('restored events')
  await untilEvicted(node.client, 450)
  expect([await node.runs(), await read(node.client)]).toEqual([10, numbers(0, 450)])
})

test("a restore refuses a store that is not the broker's", async () => {
  const live = await startFilled()
  const drill = await start({}, null)
  expect(await drill.command(`tier restore --all --force -o millrace.tier.url=file://${live.directory}`)).toMatch(
    /^exit 1.*broker 1 does not use file:/s,
  )
  await fill(live.client, 450, 550)
  await untilEvicted(live.client, 500)
})

test('a topic is restored under another name beside itself, and its deletion spares the original', async () => {
  const node = await startFilled({ 'millrace.tier.delete.delay.ms': 0 })
  expect(await node.restore('--topic events --as events')).toMatch(
    /^exit 1.*has a topic events already: this folder is its tier/s,
  )
  expect(await node.restore('--topic events --as a/b')).toMatch(/^exit 1.*INVALID_TOPIC/s)
  expect(await node.restore('--topic events --as drill --dry-run')).toMatch(/^exit 0\nrestored drill.*dry run/)
  expect(await node.runs()).toBe(4)
  expect(await node.restore('--topic events --as drill')).toMatch(/^exit 0\nrestored drill/)
  expect((await node.command('consume drill --until-end')).split('\n').slice(1).map(Number)).toEqual(numbers(0, 400))
  await deleteTopic(node.client, 'drill')
  await until(async () => (await node.runs()) === 4)
  await fill(node.client, 450, 550)
  await untilEvicted(node.client, 500)
  expect(await read(node.client)).toEqual(numbers(0, 550))
})

test('a restored topic keeps the retention that it inherited, suits config tools, and deletes only after consent', async () => {
  const lost = await start({ 'log.retention.hours': -1 }, null)
  const { 'retention.ms': _, ...configs } = TIERED
  await createTopic(lost.client, 'events', 1, configs)
  await fill(lost.client, 0, 450)
  await untilEvicted(lost.client, 400)
  await lost.broker.stop()
  const node = await start({ ...RETAINING, 'millrace.tier.url': `file://${lost.directory}` }, null)
  expect(await node.restore('--all --force')).toMatch(/^exit 0.*keeps the old cluster's retention.ms=-1/s)
  expect(await node.resume('--all --dry-run')).toBe('exit 0\nresumed events (dry run)')

  const file = `${scratch()}/topics.yaml`
  writeFileSync(file, JSON.stringify({ topics: { events: { configs } } }))
  expect(await node.command(`apply ${file} --prune configs --yes`)).toMatch(/^exit 0/)
  const resources = [
    {
      resourceType: 2,
      resourceName: 'events',
      configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
    },
  ]
  expect((await node.client.call(alterConfigsApi, { resources, validateOnly: false })).responses[0]!.errorCode).toBe(0)
  // The expiry of this topic's records shows that retention has run on both shards.
  await createTopic(node.client, 'clock', 2)
  for (const partition of [0, 1])
    await produce(node.client, 'clock', partition, batchOf([{ value: 'old', timestampMs: 1 }]))
  for (const partition of [0, 1])
    await until(async () => (await fetch(node.client, 'clock', partition, 0)).errorCode !== 0)
  expect(await node.command('status')).toMatch(/^exit 0.*paused since a restore in events/s)
  expect(await node.resume('--all')).toMatch(/^exit 1\nretention would delete offsets 0 to 449 of events-0/)
  expect(await read(node.client)).toEqual(numbers(0, 450))
  expect(await node.resume('--topic events --yes')).toMatch(/^exit 0/)
  await until(async () => (await node.runs()) === 0)
})

test('a partition that is added after a restore leads without the store', async () => {
  const lost = await startFilled()
  await lost.broker.stop()
  const node = await start(lost.settings, null)
  await node.restore('--all --force')
  await node.command('topic alter events --partitions 3 --force')
  const append = () => until(async () => (await produce(node.client, 'events', 2, batchOf(['x']))).errorCode === 0)
  await append()
  await node.crash({ 'millrace.tier.url': `file://${node.directory}/gone` })
  await append()
})
