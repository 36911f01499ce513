// Offsets in transactions, from a request on one shard to the log and the coordinator on another, and back after a crash. The test plays the
// coordinator of transactions.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ANONYMOUS } from '../../src/model/caller.ts'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../src/model/ids.ts'
import type { PartitionVerification } from '../../src/shard/produce/verification-requests.ts'
import { offsetFetchCodec } from '../../src/wire/generated/09-offset-fetch.ts'
import { txnOffsetCommitCodec } from '../../src/wire/generated/28-txn-offset-commit.ts'
import { partitionChange, partitionRecord, topicRecord } from '../metadata/records.ts'
import { FakeDisk } from '../raft/fake-disk.ts'
import { SmallNode } from '../simulation/small-node.ts'

const { None, InvalidTxnState, TransactionAbortable, UnstableOffsetCommit } = ErrorCode
const CALLER = { principal: ANONYMOUS, clientId: 'c', clientHost: '', listenerName: '' }
const METADATA = {
  offset: 10,
  epoch: 1,
  records: [topicRecord('t', 1), partitionRecord(1, 0), topicRecord(OFFSETS_TOPIC, 2), partitionRecord(2, 0)],
}

let disk: FakeDisk
let node: SmallNode
let asked: PartitionVerification[]
/** The coordinator's answer. */
let answer: Promise<ErrorCode>

async function start(run: number): Promise<void> {
  node = new SmallNode(disk, 2, run, 4 * 32 * 1024, METADATA)
  for (const { transactions } of node.shards) {
    transactions.verificationRequests.addPartition = (question) => {
      asked.push(question)
      return answer
    }
  }
  await node.start()
}

beforeEach(async () => {
  disk = new FakeDisk()
  asked = []
  answer = Promise.resolve(None)
  await start(1)
})

afterEach(() => node.discard())

function calls(via: number, apiVersion: number) {
  return node.shards[via]!.coordinatorRequests.callsOf(OFFSETS_TOPIC, CALLER, apiVersion, { onGone: null })
}

/** The error of the position, or of the whole request. */
async function commit(
  committedOffset: number,
  { via = 0, version = 5, producerEpoch = 5, producerId = 7, more = {} } = {},
): Promise<number> {
  const partition = { partitionIndex: 0, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' }
  const { response, error } = await calls(via, version).ask(txnOffsetCommitCodec, 'g', {
    ...{ transactionalId: 'pay', groupId: 'g', producerId, producerEpoch, generationId: -1, memberId: '' },
    ...{ groupInstanceId: null, topics: [{ name: 't', partitions: [partition] }], ...more },
  })
  return error ?? response!.topics[0]!.partitions[0]!.errorCode
}

/** What is committed; or the error. */
async function committed(requireStable = true, via = 0): Promise<number | string> {
  const topics = [{ name: 't', topicId: '', partitionIndexes: [0] }]
  const groups = [{ groupId: 'g', memberId: null, memberEpoch: -1, topics }]
  const asked = { groupId: '', topics: null, groups, requireStable }
  const { response, error } = await node.settle(calls(via, 8).ask(offsetFetchCodec, 'g', asked))
  if (error !== null) return `error ${error}`
  const { committedOffset, errorCode } = response!.groups[0]!.topics[0]!.partitions[0]!
  return errorCode === UnstableOffsetCommit ? 'unstable' : committedOffset
}

async function mark(
  isCommit: boolean,
  { producerEpoch = 6, via = 0, transactionVersion = 2 } = {},
): Promise<ErrorCode> {
  const { markers, routes } = node.shards[via]!
  const marker = { producerId: 7, producerEpoch, isCommit, coordinatorEpoch: 0, transactionVersion }
  return (await node.settle(markers.write(routes.topicByName(OFFSETS_TOPIC)!.partitions[0]!, marker))).error
}

/** The power fails. Resolves when the coordinator has read its partition. */
async function restart(run: number): Promise<void> {
  node.discard()
  disk = disk.afterPowerCut(() => 0)
  await start(run)
  while ((await committed()) === `error ${ErrorCode.CoordinatorLoadInProgress}`) await node.tick()
}

test.each([0, 1])('by way of shard %i: offsets count when the marker is in the log and applied', async (via) => {
  expect(await node.settle(commit(20, { via }))).toBe(None)
  expect(asked).toEqual([
    {
      ...{ transactionalId: 'pay', producerId: 7, producerEpoch: 5 },
      ...{ topic: OFFSETS_TOPIC, partition: 0, isVerifyOnly: false },
    },
  ])
  // The transaction is open there.
  expect(await node.settle(commit(21, { via }))).toBe(None)
  expect(asked).toHaveLength(1)
  expect([await committed(), await committed(false)]).toEqual(['unstable', -1])
  expect(node.logOf(OFFSETS_TOPIC, 0).lastStableOffset).toBe(0)
  expect(await mark(true, { via })).toBe(None)
  expect([await committed(), await committed(false)]).toEqual([21, 21])
  expect(node.logOf(OFFSETS_TOPIC, 0).lastStableOffset).toBe(3)
  // A repeat.
  expect([await mark(true, { via }), await committed()]).toEqual([None, 21])
})

test('offsets before version 5 are taken only if the client has added the group', async () => {
  answer = Promise.resolve(TransactionAbortable)
  const errors: number[] = []
  for (const version of [0, 3, 4, 5]) errors.push(await node.settle(commit(20, { version })))
  expect(errors).toEqual([InvalidTxnState, InvalidTxnState, TransactionAbortable, TransactionAbortable])
  expect(asked.map(({ isVerifyOnly }) => isVerifyOnly)).toEqual([true, true, true, false])
  expect([await committed(), node.logOf(OFFSETS_TOPIC, 0).endOffset]).toEqual([-1, 0])
})

test('what is pending outlives a crash, and the end of its transaction counts after it', async () => {
  for (const [i, isCommit] of [true, false].entries()) {
    expect(await node.settle(commit(20 + i, { producerEpoch: 5 + i }))).toBe(None)
    await restart(2 + 2 * i)
    expect(await committed()).toBe('unstable')
    expect(await mark(isCommit, { producerEpoch: 6 + i })).toBe(None)
    expect(await committed()).toBe(20)
    await restart(3 + 2 * i)
    expect(await committed()).toBe(20)
  }
})

test('what is pending moves with the coordinator', async () => {
  expect(await node.settle(commit(20))).toBe(None)
  let offset = 10
  const lead = (leader: number) => {
    offset++
    for (const shard of node.shards) {
      shard.applyMetadata({ offset, epoch: 1, records: [partitionChange(2, 0, { leader })] })
    }
  }
  lead(2)
  expect(await committed()).toBe(`error ${ErrorCode.NotCoordinator}`)
  expect(await mark(true)).toBe(ErrorCode.NotLeaderOrFollower)
  lead(1)
  // The sender of markers knows no coordinator that is loading.
  expect(await mark(true)).toBe(ErrorCode.NotLeaderOrFollower)
  while ((await committed()) === `error ${ErrorCode.CoordinatorLoadInProgress}`) await node.tick()
  expect(await committed()).toBe('unstable')
  expect(await mark(true)).toBe(None)
  expect(await committed()).toBe(20)
})

test('offsets whose transaction ends while the coordinator is asked are not taken, and others do not wait', async () => {
  let tell!: (error: ErrorCode) => void
  answer = new Promise((resolve) => {
    tell = resolve
  })
  const late = commit(20, { version: 3 })
  for (let i = 0; i < 5; i++) await node.tick()
  expect(asked).toHaveLength(1)
  expect(await committed()).toBe(-1)
  expect(await mark(true, { producerEpoch: 5, transactionVersion: 1 })).toBe(None)
  tell(None)
  expect(await node.settle(late)).toBe(InvalidTxnState)
  expect([await committed(), node.logOf(OFFSETS_TOPIC, 0).transactions!.isOpen(7)]).toEqual([-1, false])
})

test('an old epoch is refused, and a marker with the epoch of the transaction that it should follow', async () => {
  expect(await node.settle(commit(20))).toBe(None)
  expect(await mark(true, { producerEpoch: 5 })).toBe(ErrorCode.InvalidProducerEpoch)
  expect(await mark(true)).toBe(None)
  expect(await node.settle(commit(30))).toBe(ErrorCode.InvalidProducerEpoch)
  expect(asked).toHaveLength(1)
  expect(await committed()).toBe(20)
})

test('a member that is none leaves the group in the transaction, which ends all the same', async () => {
  const more = { memberId: 'x', generationId: 1 }
  expect(await node.settle(commit(20, { more }))).toBe(ErrorCode.IllegalGeneration)
  expect(asked).toHaveLength(1)
  expect(await mark(true)).toBe(None)
  expect(await committed()).toBe(-1)
})
