// Topics that are restored from the store, and nodes that are restored from a backup.
import { cpSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { millrace } from '../cli/millrace.ts'
import { createTopic, deleteTopic, fetch } from '../kit/client.ts'
import { storeOf } from '../kit/object-store.ts'
import type { NodeSettings } from '../kit/settings.ts'
import { until } from '../kit/until.ts'
import { fill, numbers, offsetOf, read, TIERED, untilEvicted } from './history.ts'

import { scratch, start, startFilled } from './node.ts'

/** The backup has 150 records, and the tier 400. */
async function restoreBackup(changed: NodeSettings = {}) {
  const [node, backup] = [await start(), scratch()]
  const copy = async (from: string, to: string, given: NodeSettings) => {
    await node.broker.stop()
    rmSync(to, { recursive: true })
    cpSync(from, to, { recursive: true })
    await node.broker.start({ ...node.settings, ...given })
    node.client = await node.broker.connect()
  }
  await fill(node.client, 0, 150)
  await untilEvicted(node.client, 100)
  await copy(node.broker.directory, backup, {})
  await fill(node.client, 150, 450)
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
  await untilEvicted(node.client, 400)
  expect(await read(node.client)).toEqual(numbers(0, 400))
  await deleteTopic(node.client, 'events')
  await until(async () => (await tier(`remove --folder ${folder}`)).includes('exit 0'))
  expect([await node.runs(), await listed()]).toEqual([0, undefined])
})

test('a restore forgets producers, and fences the cluster that still lives', async () => {
  const old = await startFilled()
  const node = await start(old.settings, null)
  for (const _ of [1, 2]) expect(await node.restore('--all')).toContain('exit 0')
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
  const [folder] = await storeOf(node.settings).list('')
  await createTopic(node.client, 'copy', 1, {
    ...TIERED,
    'millrace.tier.folder': folder!.slice(0, -1),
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
  [50, "lacks this log's batch at offset 199"],
  [400, 'has another record than this log at offset 399'],
])(
  'a node from an old backup that takes %i records before it sees the store loses neither side',
  async (count, message) => {
    const node = await restoreBackup({ 'millrace.tier.url': '' })
    await fill(node.client, 1000, 1000 + count, 8)
    await node.crash()
    await node.untilStatus(message)
    expect(await read(node.client)).toEqual([...numbers(0, 150), ...numbers(1000, 1000 + count)])
    await deleteTopic(node.client, 'events')
    await until(async () => (await node.restore('--topic events')).includes('restored events'))
    await untilEvicted(node.client, 400)
    expect(await read(node.client)).toEqual(numbers(0, 400))
  },
)

test('a cluster leaves the folders of unknown topics alone, and two with one name need --folder', async () => {
  const first = await startFilled({ 'millrace.tier.delete.delay.ms': 0 })
  const [folder] = await storeOf(first.settings).list('')
  await first.broker.stop()
  await (await startFilled(first.settings)).broker.stop()
  const node = await start(first.settings, null)
  expect(await node.restore('--topic events')).toMatch(/exit 1.*--folder/s)
  expect(await node.restore(`--folder ${folder!.slice(0, -1)}`)).toContain('restored events')
  await untilEvicted(node.client, 400)
  expect([await node.runs(), await read(node.client)]).toEqual([8, numbers(0, 400)])
})
