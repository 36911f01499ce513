// Tiered topics on one node with two shards.

import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { listOffsetsApi } from '../../../src/base/wire/generated/02-list-offsets.ts'
import { decodeDocument } from '../../../src/features/tier/service/format/documents.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { batchOf, spoiledBatch } from '../../kit/batches.ts'
import {
  alterGroup,
  alterTopic,
  Client,
  createTopic,
  deleteRecords,
  deleteTopic,
  fetch,
  fetchAll,
  produce,
} from '../../kit/client.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { WITH_MINIO } from '../../kit/object-store.ts'
import { hasProgram, runToEnd } from '../../kit/run.ts'
import { LONG } from '../../kit/tier.ts'
import {
  FIRST_MS,
  fill,
  numbers,
  OFTEN,
  offsetOf,
  padded,
  RETAINING,
  read,
  TIERED,
  untilEvicted,
} from '../../kit/tiered-topic.ts'
import { endTransaction, initProducer, whenComplete, write } from '../../kit/transaction-client.ts'
import { until } from '../../kit/until.ts'
import { keysIn, SECRET, startMinio, storeOf } from './buckets.ts'

import { scratch, start, startFilled } from './node.ts'

const withKcat = test.runIf(hasProgram('kcat'))

test.each(['durable', 'os'])(
  '%s: evicted records read back by offset and time, also after crashes',
  async (durability) => {
    const node = await startFilled({}, { 'millrace.durability': durability })
    // Forecasts divide this size by the records of both tiers.
    expect(await offsetOf(node.client, -1005)).toBeGreaterThan(4 << 20)
    for (const shards of [1, 3, 2]) {
      for (const client of await node.broker.connectMany(2)) expect(await read(client)).toEqual(numbers(0, 450))
      expect(await read(node.client, 255)).toEqual(numbers(255, 450))
      const marks = [-2, -4, -5, -6, -3, 0, FIRST_MS + 123, FIRST_MS + 420, FIRST_MS + 450]
      expect(await Promise.all(marks.map((mark) => offsetOf(node.client, mark)))).toEqual([
        0, 400, 399, 400, 449, 0, 123, 420, -1,
      ])
      await node.crash({ 'millrace.shards': shards })
    }
    expect(await node.broker.logBytes('events-0')).toBeLessThan(1 << 20)
    expect(await node.command('status')).toMatch(/all is well.*tiered storage: /s)
    await node.broker.stop()
    expect(await millrace(`log check ${node.broker.directory}`)).toContain('exit 0')
  },
)

test('an idle segment rolls, and a timestamp in the future neither keeps it on disk nor is forgotten', async () => {
  const node = await start({ 'millrace.tier.roll.ms': 50 }, { 'local.retention.bytes': -2, 'local.retention.ms': 1 })
  await produce(node.client, 'events', 0, batchOf(['0', { value: '1', timestampMs: Date.now() + 3_000_000 }]))
  await untilEvicted(node.client, 2)
  await node.crash({ 'millrace.tier.roll.ms': 3_600_000 })
  await produce(node.client, 'events', 0, batchOf(['2']))
  expect([await offsetOf(node.client, -3), await read(node.client)]).toEqual([1, [0, 1, 2]])
})

test('DeleteRecords and retention move the start through the tier, and remove objects', async () => {
  const node = await startFilled(RETAINING)
  expect(await deleteRecords(node.client, 'events', [[0, 135]])).toEqual([[0, 135]])
  await node.crash()
  expect((await fetch(node.client, 'events', 0, 134)).errorCode).toBe(ErrorCode.OffsetOutOfRange)
  expect([await offsetOf(node.client, 0), await read(node.client, 135)]).toEqual([135, numbers(135, 450)])
  await until(async () => (await node.runs()) === 3)
  await alterTopic(node.client, 'events', { 'retention.bytes': 2_000_000 })
  await until(async () => (await node.runs()) === 2)
  expect(await offsetOf(node.client, -2)).toBe(200)
  await alterTopic(node.client, 'events', { 'retention.ms': 1000 })
  await until(async () => (await node.runs()) === 0)
  expect(await offsetOf(node.client, -2)).toBe(450)
})

test('a retention hold keeps the start, and not the local start', async () => {
  const node = await startFilled(RETAINING, { 'retention.bytes': 1, 'millrace.retention.hold.groups': 'slow' })
  expect(await read(node.client)).toEqual(numbers(0, 450))
  await alterTopic(node.client, 'events', { 'millrace.retention.hold.groups': null })
  await until(async () => (await offsetOf(node.client, -2)) === 400)
})

test('a wrong, missing or unset store is named, and loses nothing', async () => {
  const node = await startFilled()
  const cases = [
    [`file://${scratch()}`, 'has evicted up to 400'],
    [`file://${node.directory}/typo`, 'typo'],
    ['', 'millrace.tier.url is not set'],
  ]
  for (const [i, [url, message]] of cases.entries()) {
    await node.crash({ 'millrace.tier.url': url! })
    await fill(node.client, 450 + i * 100, 550 + i * 100)
    await node.untilStatus(message!)
    expect([await offsetOf(node.client, -2), await offsetOf(node.client, -4)]).toEqual([0, 400])
    expect((await fetch(node.client, 'events', 0, 0)).errorCode).toBe(0)
  }
  await node.crash()
  await untilEvicted(node.client, 700)
  expect(await read(node.client)).toEqual(numbers(0, 750))
})

test('retention goes on while the store is gone', async () => {
  const node = await startFilled(RETAINING)
  await node.crash({ 'millrace.tier.url': `file://${node.directory}/gone` })
  await alterTopic(node.client, 'events', { 'retention.ms': 1000 })
  await until(async () => (await offsetOf(node.client, -2)) === 450)
})

test('switching off needs consent, and switching on again works', async () => {
  const { client, runs } = await startFilled()
  for (const refused of [
    { 'remote.storage.enable': 'false' },
    { 'remote.log.copy.disable': 'true' },
    { 'retention.bytes': 0 },
    { 'millrace.tier.first.epoch': 5 },
  ])
    expect(await alterTopic(client, 'events', refused)).toBe(ErrorCode.InvalidConfig)
  await alterTopic(client, 'events', { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' })
  await until(async () => (await runs()) === 0)
  expect(await offsetOf(client, -2)).toBe(400)
  await alterTopic(client, 'events', { 'remote.storage.enable': 'true' })
  await fill(client, 450, 650)
  await untilEvicted(client, 600)
  expect(await read(client, 400)).toEqual(numbers(400, 650))
})

test('the duty to remove a deleted topic survives a restart and a dead store', async () => {
  const node = await startFilled({ 'millrace.tier.delete.delay.ms': 0 })
  renameSync(node.directory, `${node.directory}.away`)
  await deleteTopic(node.client, 'events')
  await node.untilStatus('deleting events-')
  await node.crash()
  renameSync(`${node.directory}.away`, node.directory)
  await until(async () => (await keysIn(storeOf(node.settings))).every((key) => key.endsWith('/manifest')))
})

withKcat('aborted records stay hidden across runs, from consumers and from share groups', async () => {
  const node = await start()
  const { client } = node
  const committed: string[] = []
  for (const [i, commits] of [true, false, true, false, true].entries()) {
    const producer = await initProducer(client, 'shop')
    for (const n of numbers(0, 7)) await write(client, producer, 'events', [[0, `${i}.${n}`.padEnd(300_000)]], n)
    if (i === 0) await node.untilStatus('events-0 waits for an open transaction')
    await endTransaction(client, producer, commits)
    await whenComplete(client, 'shop')
    if (commits) committed.push(...numbers(0, 7).map((n) => `${i}.${n}`))
  }
  await untilEvicted(client, 33)
  expect((await node.kcat()).match(/\d\.\d/g)).toEqual(committed)
  expect((await node.kcat('-o', '12')).match(/\d\.\d/g)).toEqual(committed.slice(7))
  await alterGroup(client, 'workers', {
    'share.auto.offset.reset': 'earliest',
    'share.isolation.level': 'read_committed',
  })
  expect((await node.command('consume events --share workers --count 21')).match(/\d\.\d/g)).toEqual(committed)
})

withKcat('compaction of the tier keeps the last values, and no deleted key returns', async () => {
  const node = await start(
    { 'log.cleaner.backoff.ms': 50 },
    {
      'cleanup.policy': 'compact',
      'delete.retention.ms': 0,
      'min.cleanable.dirty.ratio': 0.01,
      'local.retention.bytes': 1_500_000,
    },
  )
  const send = (lines: string[]) =>
    runToEnd(['kcat', '-b', `127.0.0.1:${node.broker.port}`, '-t', 'events', '-p', '0', '-PZ', '-K:'], {
      input: `${lines.join('\n')}\n`,
    })
  const last = async () =>
    new Map(
      (await node.kcat('-K:'))
        .trim()
        .split('\n')
        .map((line) => line.trim().split(':') as [string, string]),
    )
  let filler = 0
  const pushOn = () => send(numbers(0, 100).map(() => `filler${filler++}:${padded('x')}`))
  for (const round of numbers(0, 3)) await send(numbers(0, 200).map((key) => `${key}:${padded(round)}`))
  await send(numbers(0, 100).map((key) => `${key}:`))
  await until(async () => {
    await pushOn()
    const values = await last()
    expect(numbers(0, 200).map((key) => values.get(`${key}`) ?? '')).toEqual(
      numbers(0, 200).map((key) => (key < 100 ? '' : '2')),
    )
    return !values.has('0')
  }, 90_000)
})

test("another broker's directory with evicted segments is refused by name", async () => {
  const { broker, settings } = await startFilled()
  await broker.stop()
  for (const name of [
    'events-0/millrace.tier',
    'log-start-offset-checkpoint',
    ...readdirSync(broker.directory).filter((name) => name.startsWith('millrace')),
  ])
    rmSync(`${broker.directory}/${name}`, { recursive: true })
  await expect(broker.start(settings)).rejects.toThrow(
    'events-0: the records before offset 400 are only in the remote tier',
  )
  await broker.start({ ...settings, 'millrace.metadata.ignore': 'tiering' })
  expect(await offsetOf(await broker.connect(), -2)).toBe(400)
})

test('a bucket that is down, loses responses and damages chunks holds up no other partition', WITH_MINIO, async () => {
  const { faults, settings, close } = await startMinio(scratch())
  onTestFinished(async () => void (await close()))
  const node = await startFilled(settings('faults', true))
  faults.isDown = true
  await fill(node.client, 450, 650)
  await produce(node.client, 'events', 1, batchOf(['local']))
  const { partitions } = await fetchAll(
    node.client,
    'events',
    [
      [0, 0],
      [1, 0],
    ],
    { maxWaitMs: 600_000 },
  )
  expect(partitions.map(({ errorCode, bytes }) => [errorCode, bytes.length > 0])).toEqual([
    [0, false],
    [0, true],
  ])
  await node.untilStatus('tiered storage fails')
  const configs = await node.command('config describe --broker 1 --all')
  expect([configs.includes('secret.access.key'), configs.includes(SECRET)], configs).toEqual([true, false])
  Object.assign(faults, { isDown: false, rangesToDamage: 3, writesToLose: 2 })
  await untilEvicted(node.client, 600)
  expect(await read(node.client)).toEqual(numbers(0, 650))
  expect(faults.rangesToDamage).toBe(0)
  await until(async () => (await node.runs()) === 6)
  faults.delayMs = 3000
  const topics = [
    { name: 'events', partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: FIRST_MS + 5 }] },
  ]
  for (const client of await node.broker.connectMany(2)) {
    const response = await client.call(listOffsetsApi, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 100 })
    expect(response.topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.RequestTimedOut)
  }
})

test('a run of several chunks is served from any of them, but never from a corrupt one', async () => {
  const node = await start({}, { 'segment.bytes': 10_100_000 })
  await fill(node.client, 0, 1050)
  await untilEvicted(node.client, 1000)
  const path = `${node.directory}/${(await keysIn(storeOf(node.settings))).find((key) => key.endsWith('.log'))}`
  const intact = readFileSync(path)
  writeFileSync(path, Buffer.from(intact).fill(1, 500, 501))
  expect(await read(node.client, 505)).toEqual(numbers(505, 1050))
  const reading = read(node.client)
  await node.untilStatus('is corrupt from position 0 on')
  writeFileSync(path, intact)
  expect(await reading).toEqual(numbers(0, 1050))
})

test('a reader in order gets full responses across chunks', async () => {
  const { client } = await startFilled()
  const lengthAt = async (offset: number) =>
    (await fetch(client, 'events', 0, offset, { maxBytes: 350_000, maxWaitMs: 600_000 })).bytes.length
  const full = await lengthAt(0)
  await lengthAt(100)
  await until(async () => (await lengthAt(190)) === full)
})

test('an upload rebuilds a missing snapshot, and stops at a corrupt batch', async () => {
  const node = await start({ 'millrace.tier.url': '' })
  await fill(node.client, 0, 450)
  await node.broker.stop()
  const folder = `${node.broker.directory}/events-0`
  for (const offset of [100, 200]) rmSync(`${folder}/00000000000000000${offset}.snapshot`)
  const path = `${folder}/00000000000000000200.log`
  writeFileSync(path, readFileSync(path).fill(1, 500, 501))
  await node.broker.start({ ...node.settings, 'millrace.tier.url': `file://${node.directory}` })
  await node.untilStatus('events-0 on node 1 lacks offsets 200 to 209')
  expect(await offsetOf(await node.broker.connect(), -6)).toBe(200)
  const key = (await keysIn(storeOf({ 'millrace.tier.url': `file://${node.directory}` }))).find((each) =>
    each.endsWith('.index'),
  )!
  expect(decodeDocument(readFileSync(`${node.directory}/${key}`), key)).toMatchObject({
    producers: [{ producerId: 7 }],
  })
})

test('with uploads disabled the tier stays readable, and they go on where they ended', async () => {
  const node = await startFilled()
  await alterTopic(node.client, 'events', { 'remote.log.copy.disable': 'true', 'local.retention.bytes': -2 })
  await fill(node.client, 450, 650)
  await node.crash()
  expect([await read(node.client), await offsetOf(node.client, -6)]).toEqual([numbers(0, 650), 400])
  await alterTopic(node.client, 'events', { 'remote.log.copy.disable': 'false', 'local.retention.bytes': 1 })
  await untilEvicted(node.client, 600)
})

test('a partition that moves between shards all the time is uploaded, evicted and read', LONG, async () => {
  const directory = scratch()
  const script = fileURLToPath(new URL('../../scenarios/restless-broker.mjs', import.meta.url))
  const settings = Object.entries({
    ...OFTEN,
    'millrace.tier.url': `file://${scratch()}`,
    'millrace.journal.bytes': 16 << 20,
  })
  const broker = new NodeProcess(
    [process.execPath, script, `${directory}/data`, ...settings.map((each) => each.join('='))],
    { stderrPath: `${directory}/log` },
  )
  onTestFinished(async () => void (await broker.kill()))
  const client = await Client.connect(Number((await broker.waitForOutput(/port (\d+)/))[1]))
  // A shard keeps its first partition, and gives the second away.
  await createTopic(client, 'staying', 1)
  await createTopic(client, 'events', 1, TIERED)
  let end = 0
  await until(async () => {
    end = (await fill(client, end, end + 20)) + 10
    const from = Math.max(0, end - 400)
    expect(await read(client, from)).toEqual(numbers(from, end))
    return end > 1000 && broker.log.split('the load is gathered').length > 8
  }, 90_000)
  await untilEvicted(client, end - 100)
  expect(await read(client)).toEqual(numbers(0, end))
  expect(broker.log).not.toContain('"level":"error"')
})

test('a segment waits for its copy lag, which is no delay of the upload', async () => {
  const node = await start(
    {},
    { 'local.retention.bytes': -2, 'remote.copy.lag.ms': -1, 'remote.copy.lag.bytes': 2 << 20 },
  )
  await fill(node.client, 0, 450)
  await until(async () => (await offsetOf(node.client, -5)) >= 199)
  await node.untilSaved()
  expect(await offsetOf(node.client, -5)).toBe(199)
  expect(await node.command('status --json')).toMatch(/"pendingMs": ?0\b/)
  await alterTopic(node.client, 'events', { 'remote.copy.lag.ms': '1' })
  await until(async () => (await offsetOf(node.client, -5)) === 399)
})

test("a producer's bad batch stops only its own topic's compaction, and is no problem of the cluster", async () => {
  const node = await start({ 'log.cleaner.backoff.ms': 50 }, { 'millrace.records.check': 'header' })
  expect((await produce(node.client, 'events', 0, spoiledBatch())).errorCode).toBe(0)
  expect(await node.command('topic grow events --times 2')).toMatch(
    /^exit 1.*events-0 has a batch .* cannot be decoded/s,
  )
  expect(await node.command('topic hot events')).toContain('cannot be decoded')

  await fill(node.client, 0, 450)
  await untilEvicted(node.client, 400)
  // A search by time meets the batch in the store.
  await offsetOf(node.client, Date.now() - 600_000)
  await node.command('config set --topic events cleanup.policy=compact,delete')
  await node.untilStatus('events-0: it is not compacted while it has the batch at offset 0')
  expect(await node.command('status')).toMatch(/^exit 0/)
  expect(await node.command('topic delete-records events:0 --before 1')).toMatch(/^exit 0/)
  await expect.poll(() => node.command('status')).not.toContain('not compacted')
})
