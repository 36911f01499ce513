// Transactional batches on their partition's shard: when they are verified, what waits meanwhile, and what is rejected.
// The test plays the coordinator.
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { TRANSACTIONAL } from '../../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import type { PartitionVerification } from '../../../src/server/shard/produce/verification-requests.ts'
import { partitionChange, partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { type Appended, SmallNode } from '../../simulation/small-node.ts'

const { None, InvalidTxnState, InvalidProducerEpoch, OutOfOrderSequenceNumber, ConcurrentTransactions } = ErrorCode
const METADATA = {
  offset: 10,
  epoch: 1,
  records: [topicRecord('t', 1), partitionRecord(1, 0), partitionRecord(1, 1)],
}
/** The first version of Produce that adds the partition to the transaction, and the last that only verifies it. */
const ADDS = 12
const VERIFIES = 11

interface Verification extends PartitionVerification {
  readonly respond: (error: ErrorCode) => void
}

let node: SmallNode
let verifications: Verification[]

beforeEach(async () => {
  node = new SmallNode(new FakeDisk(), 2, 1, 4 * 32 * 1024, METADATA)
  await node.start()
  verifications = []
  for (const { coordination } of node.shards) {
    coordination.transactions.verificationRequests.addPartition = (request) =>
      new Promise((respond) => {
        verifications.push({ ...request, respond })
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

async function errorOf(result: Promise<Appended>): Promise<number> {
  return (await node.settle(result)).error
}

/** Responds to the verification in flight, once there is one. */
async function respond(error: ErrorCode = None): Promise<void> {
  await someTicks()
  verifications.at(-1)!.respond(error)
}

async function someTicks(): Promise<void> {
  for (let i = 0; i < 5; i++) await node.tick()
}

async function mark(producerEpoch: number, { transactionVersion = 2, partition = 0 } = {}): Promise<ErrorCode> {
  const [shard] = node.shards
  const marker = { producerId: 7, producerEpoch, isCommit: true, coordinatorEpoch: 0, transactionVersion }
  return (await shard!.coordination.markers.write(shard!.routes.topicByName('t')!.partitions[partition]!, marker)).error
}

test.each([
  ['adds the partition from version 12 on', ADDS, 0, false],
  ['adds the partition when it comes through another shard', ADDS, 1, false],
  ['only verifies the partition before version 12', VERIFIES, 0, true],
  ['only verifies the partition in the old encoding too', 8, 1, true],
])('the first batch of a transaction %s', async (_, version, via, isVerifyOnly) => {
  for (const partition of [0, 1]) {
    const first = send({ version, via, partition })
    await respond()
    const request = { transactionalId: 'pay', producerId: 7, producerEpoch: 5, topic: 't', partition, isVerifyOnly }
    expect(verifications.at(-1)).toMatchObject(request)
    expect(await node.settle(first)).toEqual({ error: None, baseOffset: 0 })
    // The transaction is open here.
    expect(await errorOf(send({ version, via, partition, sequence: 1 }))).toBe(None)
    expect(verifications).toHaveLength(partition + 1)
  }
})

test('during a verification the producer’s later batches wait in order, and other producers do not wait', async () => {
  const told: string[] = []
  const tell = (name: string, sent: Sent) =>
    send(sent).then(({ error, baseOffset }) => told.push(`${name}: ${error} ${baseOffset}`))
  const waiting = [0, 1, 2].map((sequence) => tell(`batch ${sequence}`, { sequence }))
  await node.settle(tell('another producer', { producerId: 8, isPlain: true, transactionalId: null }))
  await node.settle(tell('a plain batch', { producerId: -1, epoch: -1, sequence: -1, isPlain: true }))
  expect([told, verifications.length]).toEqual([['another producer: 0 0', 'a plain batch: 0 1'], 1])
  verifications[0]!.respond(None)
  // This batch arrives before the response is processed.
  waiting.push(tell('batch 3', { sequence: 3 }))
  await node.settle(Promise.all(waiting))
  expect(told.slice(2)).toEqual(['batch 0: 0 2', 'batch 1: 0 3', 'batch 2: 0 4', 'batch 3: 0 5'])
  expect(verifications).toHaveLength(1)
  expect(node.logOf('t', 0).lastStableOffset).toBe(2)
})

test('a batch’s memory is held until the coordinator responds, and no longer', async () => {
  const held = node.arenas[0]!.heldBytes()
  const waiting = send()
  await someTicks()
  expect(node.arenas[0]!.heldBytes()).toBeGreaterThan(held)
  expect(node.shards.map(({ isQuiet }) => isQuiet)).toContain(false)
  verifications[0]!.respond(ErrorCode.TransactionAbortable)
  await errorOf(waiting)
  expect(node.arenas[0]!.heldBytes()).toBe(held)
  expect(node.shards.every(({ isQuiet }) => isQuiet)).toBe(true)
})

describe('during a verification', () => {
  test.each([
    ['the marker of the transaction arrives, and the batch is rejected', 5, VERIFIES, InvalidTxnState],
    ['an abort after a timeout arrives, which bumps the epoch', 6, VERIFIES, InvalidProducerEpoch],
    ['the marker of the transaction arrives with the next epoch', 6, ADDS, InvalidProducerEpoch],
    ['the marker of the previous transaction arrives, and the batch is appended', 5, ADDS, None],
  ])('%s', async (_, markerEpoch, version, error) => {
    const batch = send({ version })
    await someTicks()
    expect(await node.settle(mark(markerEpoch, { transactionVersion: version === ADDS ? 2 : 1 }))).toBe(None)
    await respond()
    expect(await errorOf(batch)).toBe(error)
    expect(node.logOf('t', 0).endOffset).toBe(error === None ? 2 : 1)
  })

  test('another replica leads for a while and may write markers, so the producer must retry', async () => {
    const batch = send()
    await someTicks()
    for (const [i, leader] of [2, 1].entries()) {
      const records = [partitionChange(1, 0, { leader })]
      for (const shard of node.shards) shard.applyMetadata({ offset: 11 + i, epoch: 1, records })
    }
    await respond()
    expect(await errorOf(batch)).toBe(ErrorCode.NotLeaderOrFollower)
    const again = send()
    await respond()
    expect(await errorOf(again)).toBe(None)
  })
})

test('the next transaction is verified again, with or without an epoch bump', async () => {
  const first = send({ version: VERIFIES })
  await respond()
  await node.settle(first)
  expect(await node.settle(mark(5, { transactionVersion: 1 }))).toBe(None)
  const second = send({ version: VERIFIES, sequence: 1 })
  await respond()
  expect(await errorOf(second)).toBe(None)
  expect(await node.settle(mark(6))).toBe(None)
  const third = send({ epoch: 6 })
  await respond()
  expect(await errorOf(third)).toBe(None)
  expect(verifications.map(({ producerEpoch }) => producerEpoch)).toEqual([5, 5, 6])
})

const ERRORS: [keyof typeof ErrorCode, number, number, number][] = [
  // Each row has the coordinator's error, and the errors for Produce 10, 11 and 12.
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

test.each(ERRORS)('%s from the coordinator is mapped for each version of Produce', async (name, ...errors) => {
  for (const [i, error] of errors.entries()) {
    const batch = send({ version: 10 + i, producerId: 20 + i })
    await respond(ErrorCode[name])
    expect(await errorOf(batch)).toBe(error)
  }
  expect(node.logOf('t', 0).endOffset).toBe(0)
})

test('while the previous transaction is ending, verification is retried with a backoff and fails after a second', async () => {
  const times: number[] = []
  let failuresLeft = Number.POSITIVE_INFINITY
  for (const { coordination } of node.shards) {
    coordination.transactions.verificationRequests.addPartition = async () => {
      times.push(node.clock.nowMs())
      return failuresLeft-- > 0 ? ConcurrentTransactions : None
    }
  }
  const since = node.clock.nowMs()
  expect(await errorOf(send())).toBe(ConcurrentTransactions)
  const backoffs = times.slice(1).map((time, i) => time - times[i]!)
  for (const [i, backoffMs] of [2, 4, 8, 16, 20, 20].entries()) expect(backoffs[i]).toBeGreaterThanOrEqual(backoffMs)
  expect(backoffs[0]).toBeLessThan(10)
  expect(backoffs.length).toBeLessThanOrEqual(53)
  expect(node.clock.nowMs() - since).toBeGreaterThanOrEqual(1000)
  expect(node.clock.nowMs() - since).toBeLessThan(1050)
  // Older producers back off by themselves.
  const count = times.length
  expect(await errorOf(send({ version: VERIFIES }))).toBe(ErrorCode.NotEnoughReplicas)
  expect(times).toHaveLength(count + 1)
  failuresLeft = 1
  expect(await errorOf(send())).toBe(None)
})

describe('a producer that the partition does not know', () => {
  test.each([
    ['must begin with sequence 0 in transaction version 2', ADDS, OutOfOrderSequenceNumber],
    ['may begin with any sequence in transaction version 1', VERIFIES, None],
  ])('%s', async (_, version, error) => {
    const batch = send({ version, sequence: 3 })
    await respond()
    expect(await errorOf(batch)).toBe(error)
  })

  test('cannot overtake a batch that got a retriable error', async () => {
    const first = send({ version: VERIFIES, sequence: 3 })
    await respond(ErrorCode.NotCoordinator)
    expect(await errorOf(first)).toBe(ErrorCode.NotEnoughReplicas)
    const second = send({ version: VERIFIES, sequence: 4 })
    await respond()
    expect(await errorOf(second)).toBe(OutOfOrderSequenceNumber)
    const again = [3, 4].map((sequence) => send({ version: VERIFIES, sequence }))
    expect(await Promise.all(again.map(errorOf))).toEqual([None, None])
  })
})

test('a producer with an older epoch is rejected without a verification', async () => {
  expect(await node.settle(mark(6))).toBe(None)
  expect(await errorOf(send({ epoch: 5 }))).toBe(InvalidProducerEpoch)
  expect(verifications).toEqual([])
})

test('a newer producer does not join the older one’s transaction without a verification', async () => {
  const first = send()
  await respond()
  await node.settle(first)
  const second = send({ epoch: 6 })
  await respond(ConcurrentTransactions)
  expect(await node.settle(mark(6))).toBe(None)
  for (let i = 0; i < 25; i++) await node.tick()
  await respond()
  expect(await errorOf(second)).toBe(None)
  expect(verifications.map(({ producerEpoch }) => producerEpoch)).toEqual([5, 6, 6])
})

test('a transactional batch needs a transactional id, and a request with one may carry plain batches', async () => {
  expect(await errorOf(send({ transactionalId: null }))).toBe(ErrorCode.TransactionalIdAuthorizationFailed)
  expect(await errorOf(send({ producerId: -1, epoch: -1, sequence: -1 }))).toBe(ErrorCode.InvalidRecord)
  expect(await errorOf(send({ isPlain: true }))).toBe(None)
  expect(verifications).toEqual([])
})

test('a producer’s plain batch is rejected while its transaction is open in the partition', async () => {
  const first = send()
  await respond()
  await node.settle(first)
  expect(await errorOf(send({ sequence: 1, isPlain: true }))).toBe(InvalidTxnState)
  expect(await errorOf(send({ epoch: 4, sequence: 1, isPlain: true }))).toBe(InvalidProducerEpoch)
})

test('a retried marker does not end the next transaction, which begins in the same tick', async () => {
  const first = send()
  await respond()
  await node.settle(first)
  expect(await node.settle(mark(6))).toBe(None)
  expect(await node.settle(mark(6))).toBe(None)
  const next = send({ epoch: 6 })
  await someTicks()
  verifications.at(-1)!.respond(None)
  // Both are appended in one tick.
  await Promise.resolve()
  const [, repeated] = await node.settle(Promise.all([next, mark(6)]))
  expect(repeated).toBe(InvalidProducerEpoch)
  expect(node.logOf('t', 0).transactions!.isOpen(7)).toBe(true)
})
