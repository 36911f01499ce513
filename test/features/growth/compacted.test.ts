// A compacted topic grows: its keys are copied to the new partitions, and then dropped in the old ones.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { CHILD_RECORDS } from '../../../src/base/model/offset-marks.ts'
import { listOffsetsApi } from '../../../src/base/wire/generated/02-list-offsets.ts'
import { writeTxnMarkersApi } from '../../../src/base/wire/generated/27-write-txn-markers.ts'
import { TRANSACTIONAL } from '../../../src/base/wire/record-batch.ts'
import { COPIED_PRODUCER_IDS } from '../../../src/features/growth/model/key-moves.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { batchOf } from '../../kit/batches.ts'
import { type Client, produce } from '../../kit/client.ts'
import { keyFor, misplacedIn, ordersIn } from '../../kit/keyed-records.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { addPartitions, endTransaction, initProducer, readCommitted } from '../../kit/transaction-client.ts'
import { retry, until } from '../../kit/until.ts'
import { COMPACTED, commandsAt, KEEPS_HISTORY, QUICK } from './compacted.ts'

let broker: TestBroker

// A growth may close the connections of any topic, so each test has a broker of its own.
beforeEach(async () => {
  broker = await TestBroker.start({ ...QUICK, 'millrace.shards': 2, 'log.cleaner.backoff.ms': 100 })
})
afterEach(() => broker.destroy())

const { ok, described, untilMoved, recordsIn, fill } = commandsAt(() => broker.port)
const failure = async (line: string) => (await millrace(line, `127.0.0.1:${broker.port}`)).join('\n')

/** A growth closes the idle connections of its producers. */
function connected<Result>(request: (client: Client) => Promise<Result>): Promise<Result> {
  return retry(async () => request(await broker.connect()))
}

test('groups get each record once, and the parents drop the keys only when all have read them', async () => {
  const configs = `--config cleanup.policy=compact,delete --config compression.type=zstd ${KEEPS_HISTORY}`
  await ok(`topic create table --partitions 2 ${configs}`)
  await fill('table', 0, 2)
  await ok('group reset-offsets slow --topic table --to-earliest')
  await ok('consume table --group idle --until-end')
  expect((await ok('topic grow table --times 3')).join()).toMatch(/grew table from 2 to 6.*compacted:/)
  await fill('table', 2, 3)
  await until(async () => (await described('table')).includes('left table:0,1 stay there too'))
  await ok('topic grow table --times 2')
  await fill('table', 3, 4)

  expect(ordersIn(await ok('consume table --group idle --until-end'))).toEqual(['2,3'])
  expect(ordersIn(await ok('consume table --group early --until-end'))).toEqual(['0,1,2,3'])
  expect(await described('table')).toMatch(/table:0,1 stay there too.*group slow does not get/s)
  expect(await failure('topic grow table --forget')).toMatch(/^exit 1.*still moving/s)
  expect(await failure('topic delete-records table --all')).toMatch(/^exit 1.*still moving/s)
  expect(await failure('config set --topic table cleanup.policy=delete')).toMatch(/^exit 1.*must stay compacted/s)
  expect(ordersIn(await ok('consume table --group slow --until-end'))).toEqual(['0,1,2,3'])

  await untilMoved('table')
  const records = await recordsIn('table')
  expect(misplacedIn(records, 12)).toEqual([])
  expect(ordersIn(records.map(({ value }) => value))).toEqual(['0,1,2,3'])
  expect(ordersIn(await ok('consume table --group late --until-end'))).toEqual(['0,1,2,3'])
  expect(await ok('consume table --group slow --until-end')).toEqual([])
})

test('a group that begins while the parents drop their keys gets each record once', async () => {
  await ok(`topic create during --partitions 1 ${COMPACTED} ${KEEPS_HISTORY}`)
  await fill('during', 0, 2)
  await ok('topic grow during --times 2 --hash murmur2')
  await fill('during', 2, 3)
  await retry(
    async () => expect(await described('during')).not.toMatch(/being copied|being committed|stay there/),
    60_000,
  )
  expect(ordersIn(await ok('consume during --group in-time --until-end'))).toEqual(['0,1,2'])
})

test('a key that is deleted in its new partition does not come back from the old one', async () => {
  const eager = ['delete.retention.ms=1', 'segment.ms=1', 'min.cleanable.dirty.ratio=0']
  const deleted = keyFor(1, 4)
  const other = keyFor(3, 4)
  const send = (key: string, value: string | null) => ok('produce erased --json', `${JSON.stringify({ key, value })}\n`)
  const valuesOf = async (key: string) =>
    (await recordsIn('erased'))
      .filter((each) => each.key === key)
      .map(({ partition, value }) => `${partition} ${value}`)
  await ok(`topic create erased --partitions 1 ${COMPACTED} ${eager.map((each) => `--config ${each}`).join(' ')}`)
  await send(deleted, 'secret')
  await ok('group reset-offsets holding --topic erased --to-earliest')
  await ok('topic grow erased --times 2 --hash murmur2')
  await send(deleted, null)

  // Each record rolls a segment, and so makes the cleaner pass over the tombstone again.
  async function untilCleaned(expected: string[]): Promise<void> {
    const cleanedCount = () => broker.counters.reduce((sum, { cleanedLogs }) => sum + cleanedLogs, 0)
    const before = cleanedCount()
    await until(async () => {
      await send(other, 'filler')
      return cleanedCount() > before + 3 && `${(await valuesOf(deleted)).sort()}` === `${expected}`
    })
  }
  await untilCleaned(['0 secret', '1 null'])
  await ok('group delete holding')
  await untilMoved('erased')
  await untilCleaned([])
})

test.each([true, false])('a transaction that is open at the cut ends in the copy: %s', async (commits) => {
  const topic = `open-${commits}`
  const key = keyFor(1, 2)
  await ok(`topic create ${topic} --partitions 1 ${COMPACTED}`)
  const producer = await connected((client) => initProducer(client, topic))
  const committedIn = (partition: number) => connected((client) => readCommitted(client, topic, partition))
  const send = async (partition: number, value: string) => {
    const batch = batchOf([{ key, value }], { ...producer, attributes: TRANSACTIONAL, baseSequence: 0 })
    return (await connected((client) => produce(client, topic, partition, batch, { transactionalId: topic }))).errorCode
  }
  await ok(`produce ${topic} --key-separator :`, `${key}:before\n`)
  expect(await send(0, 'in the parent')).toBe(ErrorCode.None)

  await ok(`topic grow ${topic} --times 2 --hash murmur2`)
  await connected((client) => addPartitions(client, producer, topic, [1]))
  await until(async () => (await send(1, 'in the child')) === ErrorCode.None)
  expect(await committedIn(1)).toEqual(['before'])
  expect(await described(topic)).toContain('waits for open transactions')

  // Nobody but its parent may end the copy of a transaction.
  expect((await ok('status')).join()).not.toContain('hangs')
  expect(await failure(`transaction abort --topic ${topic}:1 --start-offset 1`)).toMatch(/^exit 1/)
  const marker = { ...producer, producerId: producer.producerId + COPIED_PRODUCER_IDS, transactionResult: false }
  const markers = [
    { ...marker, coordinatorEpoch: 0, transactionVersion: 0, topics: [{ name: topic, partitionIndexes: [1] }] },
  ]
  const [written] = (await connected((client) => client.call(writeTxnMarkersApi, { markers }))).markers
  expect(written!.topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.InvalidProducerIdMapping)
  expect((await connected((client) => endTransaction(client, producer, commits))).errorCode).toBe(ErrorCode.None)
  await ok(`produce ${topic} --key-separator :`, `${key}:after\n`)

  await untilMoved(topic)
  const inTransaction = commits ? ['in the parent', 'in the child'] : []
  expect(await committedIn(1)).toEqual(['before', ...inTransaction, 'after'])
  expect(await committedIn(0)).toEqual([])
})

test('a parent keeps its keys if a child has records that the parent has lost', async () => {
  await ok(`topic create diverged --partitions 1 ${COMPACTED}`)
  await fill('diverged', 0, 1)
  await ok('group reset-offsets of-diverged --topic diverged --to-earliest')
  await ok('topic grow diverged --times 2 --hash murmur2')

  // This is what a child's new leader asks after an unclean election in the parent.
  const client = await broker.connect()
  const question = { timestamp: CHILD_RECORDS, child: 1, fromOffset: 25, lastFetchedEpoch: 0, currentLeaderEpoch: -1 }
  const topics = [{ name: 'diverged', partitions: [{ partitionIndex: 0, ...question }] }]
  const response = await client.call(listOffsetsApi, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 0 })
  expect(response.topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.OffsetNotAvailable)

  await until(async () => (await described('diverged')).includes('stay there for good'))
  await fill('diverged', 1, 2)
  expect(ordersIn(await ok('consume diverged --group of-diverged --until-end'))).toEqual(['0,1'])
  await ok('topic grow diverged --forget')
})
