// A store is damaged, or slow, under a node that runs.
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Client } from '../../../src/client/client.ts'
import { fetchRecords } from '../../../src/client/records.ts'
import { Folders } from '../../../src/features/tier/service/folders.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { batchOf } from '../../kit/batches.ts'
import { alterTopic, createTopic, fetch, offsetAt, produce } from '../../kit/client.ts'
import { FIELD, flipBit, storedBatchAt } from '../../kit/damage.ts'
import { fill, numbers, offsetOf, read, TIERED, untilEvicted } from '../../kit/tiered-topic.ts'
import { until } from '../../kit/until.ts'
import { storeOf } from './buckets.ts'
import { bucket, start, startFilled } from './node.ts'

async function startUploaded(settings = {}) {
  const node = await start(settings, { 'local.retention.bytes': -2 })
  await fill(node.client, 0, 450)
  await until(async () => (await offsetOf(node.client, -6)) === 400)
  return node
}

test.each(['directory', 'bucket'])(
  '%s: damaged objects are uploaded again before their segments are evicted',
  async (kind) => {
    const node = await startUploaded(kind === 'bucket' ? (await bucket()).settings : {})
    const store = storeOf(node.settings)
    const logs = await node.keys('.log')
    const indexes = await node.keys('.index')
    const { bytes } = (await store.get(logs[3]!))!
    await store.remove(logs[0]!)
    await store.remove(indexes[2]!)
    await store.put(logs[3]!, kind === 'bucket' ? bytes.subarray(1) : bytes.fill(1, 500, 501))
    await alterTopic(node.client, 'events', { 'local.retention.bytes': 1 })
    await untilEvicted(node.client, 400)
    expect(await read(node.client)).toEqual(numbers(0, 450))
    await node.untilStatus('all is well')
    expect([await node.runs(), await store.list('.cluster/damaged/')]).toEqual([4, []])
  },
)

test('a leader uploads again what a repair has given up', async () => {
  const node = await startUploaded()
  rmSync(`${node.directory}/${(await node.keys('.log'))[1]}`)
  expect(await node.offline('tier repair --all --accept-loss')).toMatch(/^exit 0.*offsets 100 to 199 are lost/s)
  await alterTopic(node.client, 'events', { 'local.retention.bytes': 1 })
  await untilEvicted(node.client, 400)
  expect(await read(node.client)).toEqual(numbers(0, 450))
})

test('a corrupt object stays in status until it is put back or given up, and uploads go on', async () => {
  const node = await startFilled()
  const path = `${node.directory}/${(await node.keys('.log'))[1]}`
  const intact = readFileSync(path)
  writeFileSync(path, Buffer.from(intact).fill(1, 500, 501))
  await fetch(node.client, 'events', 0, 100)
  await node.untilStatus('put a copy back')
  await node.crash()
  await fill(node.client, 450, 550)
  await untilEvicted(node.client, 500)
  await node.untilStatus('is corrupt from position 0 on')
  writeFileSync(path, intact)
  await node.untilStatus('all is well')

  rmSync(path)
  expect(await node.offline('tier verify --quick')).toMatch(
    /^exit 1.*events-0: records at offsets 100 to 199 are lost/s,
  )
  await node.untilStatus('is missing')
  expect(await node.offline('tier repair --topic events')).toMatch(/^exit 1.*--accept-loss/s)
  expect(await node.offline('tier repair --topic events --accept-loss')).toMatch(/^exit 0/)
  await node.untilStatus('all is well')
  const client = await Client.connect({ host: '127.0.0.1', port: node.broker.port })
  onTestFinished(() => client.close())
  const left = [...numbers(0, 100), ...numbers(200, 550)]
  expect((await fetchRecords(client, 'events', 0, 0)).map(({ offset }) => offset)).toEqual(left)
  await node.command('config set --group workers share.auto.offset.reset=earliest')
  expect((await node.command('consume events --share workers --count 450')).split('\n').slice(1).map(Number)).toEqual(
    left,
  )
})

test.each(['missing', 'corrupt', 'stale'])(
  'a leader deletes nothing beside a %s manifest, and goes on after its repair',
  async (damage) => {
    const node = await startFilled()
    const path = `${node.directory}/${await node.keys('manifest')}`
    const stale = readFileSync(path)
    await fill(node.client, 450, 650)
    await untilEvicted(node.client, 600)
    if (damage === 'missing') rmSync(path)
    else writeFileSync(path, damage === 'stale' ? stale : stale.subarray(1))
    await node.crash()
    await node.untilStatus(damage === 'corrupt' ? 'manifest is corrupt' : 'millrace tier repair')
    expect(await node.offline('tier repair --all')).toMatch(/^exit 0\nrepaired events: partitions 0/)
    await fill(node.client, 650, 750)
    await untilEvicted(node.client, 700)
    expect(await read(node.client)).toEqual(numbers(0, 750))
  },
)

test('a compaction that hangs holds up no upload, not even of its own partition', async () => {
  const slow = await bucket()
  let downloads = 0
  slow.respond = ({ headers }, serve) => (headers.range && ++downloads ? new Promise(() => undefined) : serve())
  const { client } = await start({ ...slow.settings, 'millrace.tier.roll.ms': 50, 'millrace.shards': 1 }, null)
  await createTopic(client, 'state', 10, { ...TIERED, 'local.retention.bytes': -2, 'cleanup.policy': 'compact' })
  for (const end of [1, 2]) {
    for (const partition of numbers(0, 10))
      await produce(client, 'state', partition, batchOf([{ key: 'k', value: 'v' }]))
    for (const partition of numbers(0, 10))
      await until(async () => (await offsetAt(client, 'state', partition, -6, { version: 11 })).offset === end)
    await until(() => downloads > 0)
  }
})

test('the tier serves the records that the disk has lost', async () => {
  const node = await startUploaded({ 'millrace.scrub.interval.ms': 50 })
  const { path, position } = storedBatchAt(`${node.broker.directory}/events-0`, 150)
  flipBit(path, position + FIELD.record)
  await untilEvicted(node.client, 200)
  expect(await read(node.client)).toEqual(numbers(0, 450))
  await node.untilStatus('all is well')
  expect(await offsetOf(node.client, -4)).toBe(200)
})

test('a node without the directory of a partition loses only what the tier lacks', async () => {
  const node = await startUploaded()
  await node.stopWithoutUpload()
  rmSync(`${node.broker.directory}/events-0`, { recursive: true })
  await node.crash()
  await node.untilStatus('events-0 on node 1 lacks offsets 400 to 449, no other replica')
  expect(await node.command('topic accept-loss events')).toContain('gave up offsets 400 to 449')
  await produce(node.client, 'events', 0, batchOf(['new']))
  const client = await Client.connect({ host: '127.0.0.1', port: node.broker.port })
  onTestFinished(() => client.close())
  expect((await fetchRecords(client, 'events', 0, 0)).map(({ offset }) => offset)).toEqual([...numbers(0, 400), 451])
  await node.broker.stop()
  expect((await millrace(`log check ${node.broker.directory}`)).join('\n')).toMatch(/^exit 0/)
})

test('a topic whose folder cannot be read is not said to be missing, and the error stays text', async () => {
  const node = await startUploaded()
  const failing = vi.spyOn(Folders.prototype, 'read').mockRejectedValue(new Error('the store is \x1b[2Jbusy'))
  onTestFinished(() => failing.mockRestore())
  expect(await node.offline('tier verify --topic events')).toMatch(
    /^exit 1.*the store is \\x1b\[2Jbusy; the store may have events, but could not be read/s,
  )
})
