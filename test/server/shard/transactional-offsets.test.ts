// Transactional offsets, from a request on one shard to the log and the group coordinator on another, and across a
// crash. The test plays the transaction coordinator.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ANONYMOUS } from '../../../src/base/model/caller.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../../src/base/model/ids.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { offsetFetchCodec } from '../../../src/base/wire/generated/09-offset-fetch.ts'
import { txnOffsetCommitCodec } from '../../../src/base/wire/generated/28-txn-offset-commit.ts'
import type { PartitionVerification } from '../../../src/server/shard/produce/verification-requests.ts'
import { partitionChange, partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { SmallNode } from '../../simulation/small-node.ts'

const { None, InvalidTxnState, TransactionAbortable, UnstableOffsetCommit } = ErrorCode
const CALLER = { principal: ANONYMOUS, clientId: 'c', clientHost: '', listenerName: '' }
const METADATA = {
  offset: 10,
  epoch: 1,
  records: [topicRecord('t', 1), partitionRecord(1, 0), topicRecord(OFFSETS_TOPIC, 2), partitionRecord(2, 0)],
}

let disk: FakeDisk
let node: SmallNode
let verifications: PartitionVerification[]
/** The transaction coordinator's result. */
let result: Promise<ErrorCode>

async function start(run: number): Promise<void> {
  node = new SmallNode(disk, 2, run, 4 * 32 * 1024, METADATA)
  for (const { coordination } of node.shards) {
    coordination.transactions.verificationRequests.addPartition = (request) => {
      verifications.push(request)
      return result
    }
  }
  await node.start()
}

beforeEach(async () => {
  disk = new FakeDisk()
  verifications = []
  result = Promise.resolve(None)
  await start(1)
})

afterEach(() => node.discard())

function calls(via: number, apiVersion: number) {
  return node.shards[via]!.coordination.requests.callsOf(OFFSETS_TOPIC, CALLER, apiVersion, { onGone: null })
}

/** Resolves to the partition's error, or to that of the whole request. */
async function commit(
  committedOffset: number,
  { via = 0, version = 5, producerEpoch = 5, producerId = 7, more = {} } = {},
): Promise<number> {
  const partition = { partitionIndex: 0, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' }
  const { response, error } = await calls(via, version).send(txnOffsetCommitCodec, 'g', {
    transactionalId: 'pay',
    groupId: 'g',
    producerId,
    producerEpoch,
    generationId: -1,
    memberId: '',
    groupInstanceId: null,
    topics: [{ name: 't', topicId: ZERO_UUID, partitions: [partition] }],
    ...more,
  })
  return error ?? response!.topics[0]!.partitions[0]!.errorCode
}

/** Resolves to the committed offset, or to the error. */
async function committed(requireStable = true, via = 0): Promise<number | string> {
  const topics = [{ name: 't', topicId: '', partitionIndexes: [0] }]
  const groups = [{ groupId: 'g', memberId: null, memberEpoch: -1, topics }]
  const request = { groupId: '', topics: null, groups, requireStable }
  const { response, error } = await node.settle(calls(via, 8).send(offsetFetchCodec, 'g', request))
  if (error !== null) return `error ${error}`
  const { committedOffset, errorCode } = response!.groups[0]!.topics[0]!.partitions[0]!
  return errorCode === UnstableOffsetCommit ? 'unstable' : committedOffset
}

async function mark(
  isCommit: boolean,
  { producerEpoch = 6, via = 0, transactionVersion = 2 } = {},
): Promise<ErrorCode> {
  const { routes } = node.shards[via]!
  const { markers } = node.shards[via]!.coordination
  const marker = { producerId: 7, producerEpoch, isCommit, coordinatorEpoch: 0, transactionVersion }
  return (await node.settle(markers.write(routes.topicByName(OFFSETS_TOPIC)!.partitions[0]!, marker))).error
}

/** Cuts the power and restarts. Resolves when the coordinator has loaded its partition. */
async function restart(run: number): Promise<void> {
  node.discard()
  disk = disk.afterPowerCut(() => 0)
  await start(run)
  while ((await committed()) === `error ${ErrorCode.CoordinatorLoadInProgress}`) await node.tick()
}

test.each([0, 1])('through shard %i: offsets take effect once the marker is committed and applied', async (via) => {
  expect(await node.settle(commit(20, { via }))).toBe(None)
  expect(verifications).toEqual([
    {
      transactionalId: 'pay',
      producerId: 7,
      producerEpoch: 5,
      topic: OFFSETS_TOPIC,
      partition: 0,
      isVerifyOnly: false,
    },
  ])
  // The transaction is open there.
  expect(await node.settle(commit(21, { via }))).toBe(None)
  expect(verifications).toHaveLength(1)
  expect([await committed(), await committed(false)]).toEqual(['unstable', -1])
  expect(node.logOf(OFFSETS_TOPIC, 0).lastStableOffset).toBe(0)
  expect(await mark(true, { via })).toBe(None)
  expect([await committed(), await committed(false)]).toEqual([21, 21])
  expect(node.logOf(OFFSETS_TOPIC, 0).lastStableOffset).toBe(3)
  // The marker is retried.
  expect([await mark(true, { via }), await committed()]).toEqual([None, 21])
})

test('before version 5 offsets are accepted only if the client has added the group', async () => {
  result = Promise.resolve(TransactionAbortable)
  const errors: number[] = []
  for (const version of [0, 3, 4, 5]) errors.push(await node.settle(commit(20, { version })))
  expect(errors).toEqual([InvalidTxnState, InvalidTxnState, TransactionAbortable, TransactionAbortable])
  expect(verifications.map(({ isVerifyOnly }) => isVerifyOnly)).toEqual([true, true, true, false])
  expect([await committed(), node.logOf(OFFSETS_TOPIC, 0).endOffset]).toEqual([-1, 0])
})

test('pending offsets survive a crash, and a later marker applies to them', async () => {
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

test('pending offsets move with the coordinator', async () => {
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
  // A loading coordinator gives the sender of a marker a partition leader's error.
  expect(await mark(true)).toBe(ErrorCode.NotLeaderOrFollower)
  while ((await committed()) === `error ${ErrorCode.CoordinatorLoadInProgress}`) await node.tick()
  expect(await committed()).toBe('unstable')
  expect(await mark(true)).toBe(None)
  expect(await committed()).toBe(20)
})

test('offsets whose transaction ends during their verification are rejected, and other requests do not wait', async () => {
  let tell!: (error: ErrorCode) => void
  result = new Promise((resolve) => {
    tell = resolve
  })
  const late = commit(20, { version: 3 })
  for (let i = 0; i < 5; i++) await node.tick()
  expect(verifications).toHaveLength(1)
  expect(await committed()).toBe(-1)
  expect(await mark(true, { producerEpoch: 5, transactionVersion: 1 })).toBe(None)
  tell(None)
  expect(await node.settle(late)).toBe(InvalidTxnState)
  expect([await committed(), node.logOf(OFFSETS_TOPIC, 0).transactions!.isOpen(7)]).toEqual([-1, false])
})

test('an old epoch is rejected, and so is a version 2 marker that does not bump the epoch', async () => {
  expect(await node.settle(commit(20))).toBe(None)
  expect(await mark(true, { producerEpoch: 5 })).toBe(ErrorCode.InvalidProducerEpoch)
  expect(await mark(true)).toBe(None)
  expect(await node.settle(commit(30))).toBe(ErrorCode.InvalidProducerEpoch)
  expect(verifications).toHaveLength(1)
  expect(await committed()).toBe(20)
})

test('an unknown member’s commit still adds the partition to the transaction, which can end', async () => {
  const more = { memberId: 'x', generationId: 1 }
  expect(await node.settle(commit(20, { more }))).toBe(ErrorCode.IllegalGeneration)
  expect(verifications).toHaveLength(1)
  expect(await mark(true)).toBe(None)
  expect(await committed()).toBe(-1)
})
