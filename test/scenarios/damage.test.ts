// The disk of a single node loses records. The node serves the rest, names what is lost, and goes on when it is told
// to.
import { readdirSync, readFileSync, renameSync, rmSync, statSync, symlinkSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { connect } from '../../src/apps/node-api/index.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { millrace } from '../apps/cli/millrace.ts'
import { parseBlocks, patternOf } from '../docs/manual.ts'
import { batchOf, recordsIn } from '../kit/batches.ts'
import { millraceCommand } from '../kit/broker-process.ts'
import { type Client, createTopic, fetch, produce } from '../kit/client.ts'
import { FIELD, flipBit, segmentsIn, storedBatchAt } from '../kit/damage.ts'
import { commit, committed, findCoordinators } from '../kit/group-client.ts'
import { run } from '../kit/run.ts'
import type { NodeSettings } from '../kit/settings.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { initProducer, write } from '../kit/transaction-client.ts'
import { until } from '../kit/until.ts'

const COUNT = 250
const SETTINGS = { 'millrace.http.listener': '127.0.0.1:0', 'offsets.topic.num.partitions': 1 }

let broker: TestBroker
afterEach(() => broker.destroy())

const command = async (line: string) => (await millrace(line, `127.0.0.1:${broker.port}`)).join('\n')
const offsetsFrom = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
const directory = () => join(broker.directory, 'orders-0')

/** Leaves three segments, and a broker that is stopped. */
async function fill(): Promise<void> {
  broker = await TestBroker.start(SETTINGS)
  const client = await broker.connect()
  await createTopic(client, 'orders', 1, { 'segment.bytes': 1 << 20 })
  for (let i = 0; i < COUNT; i++) {
    expect((await produce(client, 'orders', 0, batchOf([`${i}`.padEnd(10_000)]))).errorCode).toBe(0)
  }
  await broker.stop()
}

async function start(settings: NodeSettings = {}): Promise<Client> {
  await broker.start({ ...SETTINGS, ...settings })
  return broker.connect()
}

/** Resolves to the offsets that a consumer gets from `from` on, and to the error at which it stops. */
async function consume(client: Client, from: number) {
  const offsets: number[] = []
  for (;;) {
    const { errorCode, bytes, highWatermark } = await fetch(client, 'orders', 0, (offsets.at(-1) ?? from - 1) + 1)
    if (errorCode !== ErrorCode.None) return { offsets, errorCode }
    offsets.push(...recordsIn(bytes).map(({ offset }) => offset))
    if (offsets.at(-1) === highWatermark - 1) return { offsets, errorCode }
  }
}

/** Runs a command of the manual, and compares its output with the page's. */
async function expectAsOnPage(nth: number, exit: string): Promise<void> {
  const blocks = parseBlocks('docs/bad-disk.md').filter(({ heading }) => heading === 'Records that no replica has')
  const { lines, output } = blocks[nth]!
  expect(await command(lines[0]!.replace('millrace ', ''))).toMatch(patternOf(`${exit}\n${output}`))
}

const untilLostAt = (client: Client, offset: number, topic = 'orders') =>
  until(async () => (await fetch(client, topic, 0, offset)).errorCode === ErrorCode.CorruptMessage)

test('consumers stop at a lost batch until an operator accepts the loss', async () => {
  await fill()
  const { path, position } = storedBatchAt(directory(), 50)
  flipBit(path, position + FIELD.baseOffset, 1)
  let client = await start({ 'millrace.scrub.interval.ms': 50 })
  await untilLostAt(client, 50)

  expect(await consume(client, 0)).toEqual({ offsets: offsetsFrom(0, 50), errorCode: ErrorCode.CorruptMessage })
  expect(await consume(client, 51)).toEqual({ offsets: offsetsFrom(51, COUNT), errorCode: ErrorCode.None })
  expect((await produce(client, 'orders', 0, batchOf(['new']))).baseOffset).toBe(COUNT)
  await expectAsOnPage(0, 'exit 1')
  expect(await broker.metric('millrace_damaged_replicas')).toBe(1)

  await broker.stop()
  expect((await millrace(`log check ${broker.directory}`)).join('\n')).toMatch(/^exit 1.*it lacks offset 50/s)
  client = await start()
  await untilLostAt(client, 50)
  expect(await command('topic accept-loss orders --dry-run')).toMatch(/^exit 0.*gave up offset 50 \(dry run\)/s)
  expect((await fetch(client, 'orders', 0, 50)).errorCode).toBe(ErrorCode.CorruptMessage)
  await expectAsOnPage(1, 'exit 0')

  await broker.crash()
  client = await start({ 'millrace.scrub.interval.ms': 50 })
  const rest = [...offsetsFrom(0, 50), ...offsetsFrom(51, COUNT + 1)]
  expect(await consume(client, 0)).toEqual({ offsets: rest, errorCode: ErrorCode.None })
  expect(await command('consume orders --from 49 --until 52 --format %o\\n')).toMatch(
    /^exit 0\n49\n51\n.*orders-0: there is no record at offset 50: /,
  )
  expect(await command('consume orders --from 51 --until 53 --format %o\\n')).toBe('exit 0\n51\n52')
  expect(await command('status')).toMatch(/^exit 0/)
  expect(await command('topic accept-loss orders:0')).toMatch(/^exit 1.*it has lost no records/s)
  await broker.stop()
  expect((await millrace(`log check ${broker.directory}`))[0]).toBe('exit 0')
})

test.each([
  ['the first segment is missing', 0, () => rmSync(segmentsIn(directory())[0]!)],
  ['a later segment is missing', 104, () => rmSync(segmentsIn(directory())[1]!)],
  [
    'a segment ends after a whole batch',
    150,
    () => truncateSync(segmentsIn(directory())[1]!, storedBatchAt(directory(), 150).position),
  ],
])('a start finds that %s, and no consumer skips its records', async (_, offset, harm) => {
  await fill()
  const { path } = storedBatchAt(directory(), offset)
  const segments = segmentsIn(directory())
  const next = Number(segments[segments.indexOf(path) + 1]!.slice(-24, -4))
  harm()
  const client = await start()
  await untilLostAt(client, offset)
  expect(await consume(client, 0)).toEqual({ offsets: offsetsFrom(0, offset), errorCode: ErrorCode.CorruptMessage })
  expect(await consume(client, next)).toEqual({ offsets: offsetsFrom(next, COUNT), errorCode: ErrorCode.None })
  expect(await command('status')).toContain(`orders-0 on node 1 lacks offsets ${offset} to ${next - 1}`)
})

test('a node starts without the directory of a partition, and uses none of its offsets again', async () => {
  await fill()
  rmSync(directory(), { recursive: true })
  const client = await start()
  await untilLostAt(client, 0)
  expect(await broker.metric('millrace_damaged_segments_total')).toBeGreaterThan(0)
  expect((await produce(client, 'orders', 0, batchOf(['new']))).baseOffset).toBe(COUNT)
  await until(async () => (await command('status')).includes(`orders-0 on node 1 lacks offsets 0 to ${COUNT - 1}`))
  expect(await command('topic accept-loss orders')).toMatch(/^exit 0/)
  expect(await consume(client, 0)).toEqual({ offsets: [COUNT], errorCode: ErrorCode.None })
})

test('a segment that the kernel cannot send is checked when the client asks again', async () => {
  await fill()
  const client = await start()
  // The broker reads only the first header of a response itself.
  expect((await fetch(client, 'orders', 0, 0)).errorCode).toBe(ErrorCode.None)
  const { path, position } = storedBatchAt(directory(), 50)
  truncateSync(path, position)
  await expect(fetch(client, 'orders', 0, 0)).rejects.toThrow()

  const again = await broker.connect()
  expect((await fetch(again, 'orders', 0, 0)).errorCode).toBe(ErrorCode.KafkaStorageError)
  await untilLostAt(again, 50)
  expect((await consume(again, 0)).offsets).toEqual(offsetsFrom(0, 50))
})

test.each([
  ['a flipped bit in the directory id', (path: string) => flipBit(path, statSync(path).size - 5, 1)],
  ['been removed', (path: string) => rmSync(path)],
])('a start mends a meta.properties that has %s', async (_, harm) => {
  await fill()
  const path = join(broker.directory, 'meta.properties')
  const before = readFileSync(path, 'utf8')
  harm(path)
  expect((await consume(await start(), 0)).offsets).toEqual(offsetsFrom(0, COUNT))
  expect(readFileSync(path, 'utf8')).toBe(before)
})

/** One producer aborts its first transaction, and commits its second. Each has one record, and then its marker. */
async function fillWithTransactions(): Promise<void> {
  broker = await TestBroker.start(SETTINGS)
  await createTopic(await broker.connect(), 'orders', 1)
  const connection = await connect({ bootstrap: `127.0.0.1:${broker.port}` })
  const transact = (value: string) =>
    connection.transaction('writer', async (open) => {
      await open.send('orders', { value })
      if (value === 'aborted') throw new Error(value)
    })
  await expect(transact('aborted')).rejects.toThrow('aborted')
  await transact('committed')
  await expect.poll(() => command('consume orders --until-end')).toBe('exit 0\ncommitted')
  await connection.close()
  await broker.stop()
}

test('a flipped bit in the index of aborted transactions shows no aborted record', async () => {
  await fillWithTransactions()
  flipBit(join(directory(), '00000000000000000000.txnindex'), 9, 1)
  await start()
  expect(await command('consume orders --until-end')).toBe('exit 0\ncommitted')
})

test('no aborted record is served while the segment with its marker is away', async () => {
  broker = await TestBroker.start(SETTINGS)
  await createTopic(await broker.connect(), 'orders', 1, { 'segment.bytes': 1 << 20 })
  const connection = await connect({ bootstrap: `127.0.0.1:${broker.port}` })
  const orders = await connection.topic('orders')
  const fillSegment = async () => {
    for (const _ of offsetsFrom(0, 15)) await orders.send({ value: 'plain'.padEnd(100_000) })
  }
  const aborting = connection.transaction('writer', async (open) => {
    await open.send(orders, { value: 'aborted' })
    await fillSegment()
    throw new Error('no')
  })
  await expect(aborting).rejects.toThrow('no')
  await fillSegment()
  await connection.transaction('writer', (open) => open.send(orders, { value: 'committed' }))
  await connection.close()
  await broker.stop()

  const second = segmentsIn(directory())[1]!
  rmSync(second)
  rmSync(second.replace(/log$/, 'txnindex'))
  await start()
  await using reader = await connect({ bootstrap: `127.0.0.1:${broker.port}` })
  const topic = await reader.topic('orders')
  expect(await topic.offsets(0, { isolation: 'read_committed' })).toEqual({ start: 0, end: 0 })
  expect(await Array.fromAsync(topic.read(0))).toEqual([])
})

test('a transaction is not called hanging while its coordinator lacks a file', async () => {
  const settings = { 'transaction.state.log.num.partitions': 1 }
  broker = await TestBroker.start({ ...SETTINGS, ...settings })
  const client = await broker.connect()
  await createTopic(client, 'orders', 1)
  await write(client, await initProducer(client, 'writer'), 'orders', [[0, 'open']])
  await broker.stop()

  renameSync(segmentsIn(join(broker.directory, '__transaction_state-0'))[0]!, join(broker.directory, 'away'))
  await start(settings)
  await expect.poll(() => command('status')).toContain('it is unknown whether transactions hang')
  expect(await command('transaction abort --topic orders:0 --start-offset 0')).toMatch(/^exit 1.*COORDINATOR/s)
})

test('the built log check passes a file that it cannot read, and names a lost metadata log', async () => {
  await fill()
  const check = async () => (await run(millraceCommand(['log', 'check', broker.directory]))).stdout
  const path = join(directory(), 'partition.metadata')
  rmSync(path)
  symlinkSync(path, path)
  expect(await check()).toMatch(/orders-0\/partition.metadata: damaged.*\d whole/s)

  const metadata = join(broker.directory, '__cluster_metadata-0')
  for (const name of readdirSync(metadata)) if (name.includes('.log')) rmSync(join(metadata, name))
  expect(await check()).toMatch(/^__cluster_metadata: damaged: its files are missing/)
})

test('a lost abort marker is made anew, and costs no record', async () => {
  await fillWithTransactions()
  const { path, position } = storedBatchAt(directory(), 1)
  flipBit(path, position + FIELD.record)
  await start()
  expect(await command('consume orders --until-end')).toBe('exit 0\ncommitted')
  await until(async () => (await command('status')).startsWith('exit 0'))
})

test("millrace's consumer has the broker check a batch that arrives corrupt", async () => {
  await fill()
  const { path, position } = storedBatchAt(directory(), 240)
  flipBit(path, position + FIELD.record)
  await start()
  const output = await command('consume orders --from 238 --format %o\\n')
  expect(output).toMatch(/^exit 1.*the batch at offset 240 cannot be read: .*no replica has it/s)
  expect(await command('status')).toContain('orders-0 on node 1 lacks offset 240')
})

test('so does a read without a group, after the records before it', async () => {
  await fill()
  const { path, position } = storedBatchAt(directory(), 240)
  flipBit(path, position + FIELD.record)
  await start()
  const log = await connect({ bootstrap: `127.0.0.1:${broker.port}`, onNotice: () => undefined })
  const offsets: number[] = []
  const read = async () => {
    for await (const batch of (await log.topic('orders')).read(0, { from: 238 })) offsets.push(batch.firstOffset)
  }
  await expect(read().finally(() => log.close())).rejects.toMatchObject({ name: 'LogReadError' })
  expect(offsets).toEqual([238, 239])
  expect(await command('status')).toContain('orders-0 on node 1 lacks offset 240')
})

test.each([
  ['raised', 1],
  ['lowered', 16],
])("millrace's consumer gets no batch whose base offset is %s", async (_, mask) => {
  await fill()
  const { path, position } = storedBatchAt(directory(), 240)
  flipBit(path, position + FIELD.baseOffset, mask)
  await start()
  const output = await command('consume orders --from 238 --until-end --format %o\\n')
  expect(output).toMatch(/^exit 1\n238\n239\n.*the batch at offset 240 cannot be read: .*no replica has it/s)
})

test('deleting the records up to a lost one leaves no damage', async () => {
  await fill()
  const { path, position } = storedBatchAt(directory(), 50)
  flipBit(path, position + FIELD.record)
  await untilLostAt(await start({ 'millrace.scrub.interval.ms': 50 }), 50)
  expect(await command('topic delete-records orders --before 70')).toMatch(/^exit 0/)
  await until(async () => (await command('status')).startsWith('exit 0'))
  await broker.stop()
  expect((await millrace(`log check ${broker.directory}`)).join('\n')).toMatch(/^exit 0/)
})

test('a repair that drops a corrupt batch before the log start leaves a log that is whole', async () => {
  await fill()
  await start()
  expect(await command('topic delete-records orders --before 5')).toMatch(/^exit 0/)
  await broker.stop()
  const { path, position } = storedBatchAt(directory(), 0)
  flipBit(path, position + FIELD.record)
  await start({ 'millrace.scrub.interval.ms': 50 })
  await until(async () => (await broker.metric('millrace_repaired_segments_total')) === 1)
  await broker.stop()
  expect((await millrace(`log check ${broker.directory}`)).join('\n')).toMatch(/^exit 0/)
})

test.for([0, 2])(
  'a transaction whose journal was lost does not commit, with %i restarts after that is accepted',
  async (restarts) => {
    broker = await TestBroker.start(SETTINGS)
    await createTopic(await broker.connect(), 'orders', 1)
    const settings = { listeners: `PLAINTEXT://127.0.0.1:${broker.port}` }
    const connection = await connect({ bootstrap: `127.0.0.1:${broker.port}` })
    const transfer = connection.transaction('writer', async (open) => {
      await open.send('orders', { value: 'debit' })
      await broker.stop()
      await start(settings)
      await open.send('orders', { value: 'credit' })
      await broker.crash()
      for (const name of readdirSync(broker.directory))
        if (name.includes('.journal-')) rmSync(join(broker.directory, name))
      await untilLostAt(await start(settings), 1)
      await until(async () => (await command('topic accept-loss --all')).includes('no partition has lost records'))
      for (let i = 0; i < restarts; i++) {
        await (i === 0 ? broker.crash() : broker.stop())
        await start(settings)
      }
    })
    await expect(transfer).rejects.toThrow('UNKNOWN_PRODUCER_ID')
    await connection.transaction('writer', (open) => open.send('orders', { value: 'later' }))
    await expect.poll(() => command('consume orders --until-end')).toMatch(/^exit 0\nlater(\n!.*)?$/)
    await connection.close()
  },
)

test('a share group gets no corrupt batch, so its deliveries are not used up', async () => {
  await fill()
  const { path, position } = storedBatchAt(directory(), 240)
  flipBit(path, position + FIELD.record)
  const client = await start()
  await command('config set --group workers share.auto.offset.reset=earliest')
  const consumed = command('consume orders --share workers --until-end --format %o\\n')
  await untilLostAt(client, 240)
  expect(await command('topic accept-loss orders:0')).toMatch(/^exit 0/)
  const lines = [await consumed, await command('consume orders --share workers --until-end --format %o\\n')]
  const offsets = lines.flatMap((output) => output.split('\n')).filter((line) => /^\d+$/.test(line))
  expect(offsets.map(Number).sort((a, b) => a - b)).toEqual([...offsetsFrom(0, 240), ...offsetsFrom(241, COUNT)])
})

test('a group whose last commit is lost gets no older offset until the loss is accepted', async () => {
  await fill()
  let client = await start()
  await until(async () => (await findCoordinators(client, ['billing'])).coordinators[0]!.errorCode === ErrorCode.None)
  await until(async () => (await commit(client, 'billing', 'orders', { 0: 10 }))[0] === ErrorCode.None)
  expect(await commit(client, 'billing', 'orders', { 0: 20 })).toEqual([ErrorCode.None])
  expect(await commit(client, 'audit', 'orders', { 0: 30 })).toEqual([ErrorCode.None])
  await broker.stop()
  const { path, position } = storedBatchAt(join(broker.directory, '__consumer_offsets-0'), 1)
  flipBit(path, position + FIELD.record)

  client = await start()
  await untilLostAt(client, 1, '__consumer_offsets')
  expect((await committed(client, 'billing', 'orders', [0])).errorCode).toBe(ErrorCode.NotCoordinator)
  expect(await command('topic accept-loss __consumer_offsets')).toMatch(/^exit 0/)
  await until(async () => (await committed(client, 'billing', 'orders', [0])).errorCode === ErrorCode.None)
  expect((await committed(client, 'billing', 'orders', [0])).offsets).toEqual({ 0: 10 })
  expect((await committed(client, 'audit', 'orders', [0])).offsets).toEqual({ 0: 30 })
})
