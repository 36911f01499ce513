// Transactional batches on the shard of their partition: when the coordinator is asked, what waits meanwhile, and what is refused. The test
// plays the coordinator.
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { ErrorCode } from '../../src/model/error-codes.ts'
import type { PartitionVerification } from '../../src/shard/produce/verification-requests.ts'
import { TRANSACTIONAL } from '../../src/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../src/wire/record-batch-builder.ts'
import { partitionChange, partitionRecord, topicRecord } from '../metadata/records.ts'
import { crc32c } from '../raft/crc32c.ts'
import { FakeDisk } from '../raft/fake-disk.ts'
import { type Appended, SmallNode } from '../simulation/small-node.ts'

const { None, InvalidTxnState, InvalidProducerEpoch, OutOfOrderSequenceNumber, ConcurrentTransactions } = ErrorCode
const METADATA = {
  offset: 10,
  epoch: 1,
  records: [topicRecord('t', 1), partitionRecord(1, 0), partitionRecord(1, 1)],
}
/** Produce versions: the first that adds the partition to the transaction, and the last that only asks. */
const ADDS = 12
const VERIFIES = 11

interface Asked extends PartitionVerification {
  readonly answer: (error: ErrorCode) => void
}

let node: SmallNode
let asked: Asked[]

beforeEach(async () => {
  node = new SmallNode(new FakeDisk(), 2, 1, 4 * 32 * 1024, METADATA)
  await node.start()
  asked = []
  for (const { transactions } of node.shards) {
    transactions.verificationRequests.addPartition = (question) =>
      new Promise((answer) => {
        asked.push({ ...question, answer })
      })
  }
})

afterEach(() => node.discard())

interface Sent {
  epoch?: number
  sequence?: number
  producerId?: number
  partition?: number
  version?: number
  via?: number
  transactionalId?: string | null
  isPlain?: boolean
}

/** A batch of one record. */
function send({ epoch = 5, sequence = 0, producerId = 7, isPlain = false, ...sent }: Sent = {}): Promise<Appended> {
  const { partition = 0, version = ADDS, via = 0, transactionalId = 'pay' } = sent
  const batch = new RecordBatchBuilder(crc32c)
    .begin({ producerId, producerEpoch: epoch, baseSequence: sequence, attributes: isPlain ? 0 : TRANSACTIONAL })
    .add({ timestampMs: node.wallMs, value: Buffer.from('x') })
    .finish()
  return node.append(via, 't', partition, batch, -1, 30_000, { apiVersion: version, transactionalId })
}

async function errorOf(answer: Promise<Appended>): Promise<number> {
  return (await node.settle(answer)).error
}

/** Answers the question that is open, when there is one. */
async function answer(error: ErrorCode = None): Promise<void> {
  await someTicks()
  asked.at(-1)!.answer(error)
}

async function someTicks(): Promise<void> {
  for (let i = 0; i < 5; i++) await node.tick()
}

async function mark(producerEpoch: number, { transactionVersion = 2, partition = 0 } = {}): Promise<ErrorCode> {
  const [shard] = node.shards
  const marker = { producerId: 7, producerEpoch, isCommit: true, coordinatorEpoch: 0, transactionVersion }
  return (await shard!.markers.write(shard!.routes.topicByName('t')!.partitions[partition]!, marker)).error
}

test.each([
  ['from version 12 on has the partition added', ADDS, 0, false],
  ['of another shard, too', ADDS, 1, false],
  ['before that only asks whether it was', VERIFIES, 0, true],
  ['before that only asks whether it was, also in the old encoding', 8, 1, true],
])('the first batch of a transaction %s', async (_, version, via, isVerifyOnly) => {
  for (const partition of [0, 1]) {
    const first = send({ version, via, partition })
    await answer()
    const question = { transactionalId: 'pay', producerId: 7, producerEpoch: 5, topic: 't', partition, isVerifyOnly }
    expect(asked.at(-1)).toMatchObject(question)
    expect(await node.settle(first)).toEqual({ error: None, baseOffset: 0 })
    // The transaction is open here.
    expect(await errorOf(send({ version, via, partition, sequence: 1 }))).toBe(None)
    expect(asked).toHaveLength(partition + 1)
  }
})

test('while the coordinator is asked, later batches of the producer wait in order, and nobody else does', async () => {
  const told: string[] = []
  const tell = (name: string, sent: Sent) =>
    send(sent).then(({ error, baseOffset }) => told.push(`${name}: ${error} ${baseOffset}`))
  const waiting = [0, 1, 2].map((sequence) => tell(`batch ${sequence}`, { sequence }))
  await node.settle(tell('another producer', { producerId: 8, isPlain: true, transactionalId: null }))
  await node.settle(tell('a plain batch', { producerId: -1, epoch: -1, sequence: -1, isPlain: true }))
  expect([told, asked.length]).toEqual([['another producer: 0 0', 'a plain batch: 0 1'], 1])
  asked[0]!.answer(None)
  // Comes before the answer has arrived.
  waiting.push(tell('batch 3', { sequence: 3 }))
  await node.settle(Promise.all(waiting))
  expect(told.slice(2)).toEqual(['batch 0: 0 2', 'batch 1: 0 3', 'batch 2: 0 4', 'batch 3: 0 5'])
  expect(asked).toHaveLength(1)
  expect(node.logOf('t', 0).lastStableOffset).toBe(2)
})

test('a batch is held until the coordinator has answered, and then no longer than others', async () => {
  const held = node.arenas[0]!.heldBytes()
  const waiting = send()
  await someTicks()
  expect(node.arenas[0]!.heldBytes()).toBeGreaterThan(held)
  expect(node.shards.map(({ isQuiet }) => isQuiet)).toContain(false)
  asked[0]!.answer(ErrorCode.TransactionAbortable)
  await errorOf(waiting)
  expect(node.arenas[0]!.heldBytes()).toBe(held)
  expect(node.shards.every(({ isQuiet }) => isQuiet)).toBe(true)
})

describe('between the question and its answer', () => {
  test.each([
    ['the end of the transaction, and the batch is not appended', 5, VERIFIES, InvalidTxnState],
    ['its abort after a timeout, which raises the epoch', 6, VERIFIES, InvalidProducerEpoch],
    ['its end with the next epoch', 6, ADDS, InvalidProducerEpoch],
    ['the end of the transaction before, and the batch is appended', 5, ADDS, None],
  ])('comes %s', async (_, markerEpoch, version, error) => {
    const batch = send({ version })
    await someTicks()
    expect(await node.settle(mark(markerEpoch, { transactionVersion: version === ADDS ? 2 : 1 }))).toBe(None)
    await answer()
    expect(await errorOf(batch)).toBe(error)
    expect(node.logOf('t', 0).endOffset).toBe(error === None ? 2 : 1)
  })

  test('another replica leads for a while, whose markers are not known: the batch has to come again', async () => {
    const batch = send()
    await someTicks()
    for (const [i, leader] of [2, 1].entries()) {
      const records = [partitionChange(1, 0, { leader })]
      for (const shard of node.shards) shard.applyMetadata({ offset: 11 + i, epoch: 1, records })
    }
    await answer()
    expect(await errorOf(batch)).toBe(ErrorCode.NotLeaderOrFollower)
    const again = send()
    await answer()
    expect(await errorOf(again)).toBe(None)
  })
})

test('the next transaction is checked anew, whether it has an epoch of its own or not', async () => {
  const first = send({ version: VERIFIES })
  await answer()
  await node.settle(first)
  expect(await node.settle(mark(5, { transactionVersion: 1 }))).toBe(None)
  const second = send({ version: VERIFIES, sequence: 1 })
  await answer()
  expect(await errorOf(second)).toBe(None)
  expect(await node.settle(mark(6))).toBe(None)
  const third = send({ epoch: 6 })
  await answer()
  expect(await errorOf(third)).toBe(None)
  expect(asked.map(({ producerEpoch }) => producerEpoch)).toEqual([5, 5, 6])
})

const REFUSALS: [keyof typeof ErrorCode, number, number, number][] = [
  // From the coordinator; to a producer with Produce 10, 11 and 12.
  ['TransactionAbortable', InvalidTxnState, ErrorCode.TransactionAbortable, ErrorCode.TransactionAbortable],
  ['InvalidTxnState', InvalidTxnState, InvalidTxnState, InvalidTxnState],
  ['ProducerFenced', InvalidProducerEpoch, InvalidProducerEpoch, InvalidProducerEpoch],
  ['InvalidProducerEpoch', InvalidProducerEpoch, InvalidProducerEpoch, InvalidProducerEpoch],
  ['ClusterAuthorizationFailed', InvalidTxnState, InvalidTxnState, InvalidTxnState],
  ...(['NetworkException', 'NotCoordinator', 'CoordinatorNotAvailable', 'CoordinatorLoadInProgress'] as const).map(
    (name): [keyof typeof ErrorCode, number, number, number] => [
      name,
      ErrorCode.NotEnoughReplicas,
      ErrorCode.NotEnoughReplicas,
      ErrorCode.NotEnoughReplicas,
    ],
  ),
]

test.each(REFUSALS)(
  '%s from the coordinator reaches each version of Produce as it knows it',
  async (name, ...errors) => {
    for (const [i, error] of errors.entries()) {
      const batch = send({ version: 10 + i, producerId: 20 + i })
      await answer(ErrorCode[name])
      expect(await errorOf(batch)).toBe(error)
    }
    expect(node.logOf('t', 0).endOffset).toBe(0)
  },
)

test('while the last transaction still ends, the coordinator is asked soon and then less often, and the producer told after 100 ms', async () => {
  const times: number[] = []
  let refusals = Number.POSITIVE_INFINITY
  for (const { transactions } of node.shards) {
    transactions.verificationRequests.addPartition = async () => {
      times.push(node.clock.nowMs())
      return refusals-- > 0 ? ConcurrentTransactions : None
    }
  }
  const since = node.clock.nowMs()
  expect(await errorOf(send())).toBe(ConcurrentTransactions)
  const pauses = times.slice(1).map((time, i) => time - times[i]!)
  for (const [i, pauseMs] of [2, 4, 8, 16, 20, 20].entries()) expect(pauses[i]).toBeGreaterThanOrEqual(pauseMs)
  expect(pauses[0]).toBeLessThan(10)
  expect(pauses.length).toBeLessThanOrEqual(8)
  expect(node.clock.nowMs() - since).toBeLessThan(150)
  // Older producers wait by themselves.
  const count = times.length
  expect(await errorOf(send({ version: VERIFIES }))).toBe(ErrorCode.NotEnoughReplicas)
  expect(times).toHaveLength(count + 1)
  refusals = 1
  expect(await errorOf(send())).toBe(None)
})

describe('a producer that the partition does not know', () => {
  test.each([
    ['begins with sequence 0 if transactions have epochs of their own', ADDS, OutOfOrderSequenceNumber],
    ['begins with any sequence if not', VERIFIES, None],
  ])('%s', async (_, version, error) => {
    const batch = send({ version, sequence: 3 })
    await answer()
    expect(await errorOf(batch)).toBe(error)
  })

  test('does not go on before a batch that was refused for now', async () => {
    const first = send({ version: VERIFIES, sequence: 3 })
    await answer(ErrorCode.NotCoordinator)
    expect(await errorOf(first)).toBe(ErrorCode.NotEnoughReplicas)
    const second = send({ version: VERIFIES, sequence: 4 })
    await answer()
    expect(await errorOf(second)).toBe(OutOfOrderSequenceNumber)
    const again = [3, 4].map((sequence) => send({ version: VERIFIES, sequence }))
    expect(await Promise.all(again.map(errorOf))).toEqual([None, None])
  })
})

test('a producer with an older epoch is refused before anybody is asked', async () => {
  expect(await node.settle(mark(6))).toBe(None)
  expect(await errorOf(send({ epoch: 5 }))).toBe(InvalidProducerEpoch)
  expect(asked).toEqual([])
})

test('a newer producer does not join the transaction of the older one without a question', async () => {
  const first = send()
  await answer()
  await node.settle(first)
  const second = send({ epoch: 6 })
  await answer(ConcurrentTransactions)
  expect(await node.settle(mark(6))).toBe(None)
  for (let i = 0; i < 25; i++) await node.tick()
  await answer()
  expect(await errorOf(second)).toBe(None)
  expect(asked.map(({ producerEpoch }) => producerEpoch)).toEqual([5, 6, 6])
})

test('a transactional batch needs a transactional id, and with one plain batches may come', async () => {
  expect(await errorOf(send({ transactionalId: null }))).toBe(ErrorCode.TransactionalIdAuthorizationFailed)
  expect(await errorOf(send({ producerId: -1, epoch: -1, sequence: -1 }))).toBe(ErrorCode.InvalidRecord)
  expect(await errorOf(send({ isPlain: true }))).toBe(None)
  expect(asked).toEqual([])
})

test('a plain batch of a producer is refused while its transaction is open here', async () => {
  const first = send()
  await answer()
  await node.settle(first)
  expect(await errorOf(send({ sequence: 1, isPlain: true }))).toBe(InvalidTxnState)
  expect(await errorOf(send({ epoch: 4, sequence: 1, isPlain: true }))).toBe(InvalidProducerEpoch)
})

test('a marker that is repeated does not end the next transaction, which has begun in the same moment', async () => {
  const first = send()
  await answer()
  await node.settle(first)
  expect(await node.settle(mark(6))).toBe(None)
  expect(await node.settle(mark(6))).toBe(None)
  const next = send({ epoch: 6 })
  await someTicks()
  asked.at(-1)!.answer(None)
  // Both are appended in one tick.
  await Promise.resolve()
  const [, repeated] = await node.settle(Promise.all([next, mark(6)]))
  expect(repeated).toBe(InvalidProducerEpoch)
  expect(node.logOf('t', 0).transactions!.isOpen(7)).toBe(true)
})
