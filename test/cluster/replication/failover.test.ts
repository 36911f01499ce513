// How clients and followers see this broker become the leader, and lose the leadership.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { LIMITS } from '../../../src/base/config/limits.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../../src/base/model/ids.ts'
import { DURABLE, EARLIEST } from '../../../src/base/model/offset-marks.ts'
import { setBatchLeaderEpoch } from '../../../src/base/wire/record-batch.ts'
import { batchOf, recordsIn } from '../../kit/batches.ts'
import { epochEnd, type FetchOptions, fetch, offsetAt, produce } from '../../kit/client.ts'
import { commit, committed, describeGroups } from '../../kit/group-client.ts'
import type { Appended } from '../../simulation/small-node.ts'
import { partitionChange } from '../metadata/records.ts'
import { Play } from './play.ts'
import { type TestPartition, TwoShards } from './two-shards.ts'

const LONG_MS = 20_000
const FOLLOWER = { version: 17, replicaId: 2, replicaEpoch: 12 }

let shards: TwoShards
beforeAll(async () => {
  shards = await TwoShards.start()
})
afterAll(() => shards.close())

async function follow({ topic, topicId, far }: TestPartition, offset: number, options: FetchOptions = {}) {
  const fetched = await fetch(far, topic, 0, offset, { topicId, ...FOLLOWER, ...options })
  return [fetched.errorCode, fetched.highWatermark, recordsIn(fetched.bytes).map(({ value }) => value)]
}

describe('a request that knows a newer leader epoch', () => {
  test('waits until this broker knows that it leads, and a follower fetch counts then', async () => {
    const partition = await shards.partition()
    const { near, topic } = partition
    await produce(near, topic, 0, batchOf(['a']), { acks: 1 })
    while ((await offsetAt(near, topic, 0, DURABLE)).offset < 1);
    await partition.change({ leader: 2 })
    const { far, topicId } = partition
    const [follower, consumer, latest, end] = await Promise.all([0, 0, 1, 1].map((shard) => shards.connect(shard)))
    const currentLeaderEpoch = 2
    const waiting = Promise.all([
      fetch(follower!, topic, 0, 1, { topicId, ...FOLLOWER, currentLeaderEpoch }),
      fetch(consumer!, topic, 0, 0, { topicId, currentLeaderEpoch }),
      offsetAt(latest!, topic, 0, EARLIEST, { currentLeaderEpoch }),
      epochEnd(end!, topic, 0, 0, currentLeaderEpoch),
    ])
    // The requests have arrived by the time that other connections have a response.
    await Promise.all([near, far].map((client) => offsetAt(client, topic, 0, DURABLE)))
    await partition.change({ leader: 1 })
    expect((await waiting).map(({ errorCode }) => errorCode)).toEqual(Array(4).fill(ErrorCode.None))
    expect((await fetch(far, topic, 0, 0, { topicId })).highWatermark).toBe(1)
  })

  test('is rejected when the metadata does not come', async () => {
    const partition = await shards.partition()
    const { near, spare, topic } = partition
    const rejected = await Promise.all([
      follow(partition, 0, { currentLeaderEpoch: 1 }).then(([error]) => error),
      offsetAt(near, topic, 0, EARLIEST, { currentLeaderEpoch: 1 }).then(({ errorCode }) => errorCode),
      epochEnd(spare, topic, 0, 0, 1).then(({ errorCode }) => errorCode),
    ])
    expect(rejected).toEqual(Array(3).fill(ErrorCode.UnknownLeaderEpoch))
    expect(await follow(partition, 0, { currentLeaderEpoch: 0 })).toEqual([ErrorCode.None, 0, []])
  })
})

test('a former leader tells clients that their metadata is stale', async () => {
  const { near, far, topic, change } = await shards.partition()
  await change({ leader: 2 })
  for (const [currentLeaderEpoch, error] of [
    [0, ErrorCode.FencedLeaderEpoch],
    [1, ErrorCode.NotLeaderOrFollower],
    [-1, ErrorCode.NotLeaderOrFollower],
  ] as const) {
    const version = 10
    expect(await fetch(near, topic, 0, 0, { version, currentLeaderEpoch })).toMatchObject({ errorCode: error })
    expect(await offsetAt(far, topic, 0, EARLIEST, { currentLeaderEpoch })).toMatchObject({ errorCode: error })
    expect(await epochEnd(far, topic, 0, 0, currentLeaderEpoch)).toMatchObject({ errorCode: error })
  }
})

// The wait is too short for a busy machine's clock, so these tests move the clock by hand.
describe('a batch sent to an in-sync follower', () => {
  /** Resolves at the last millisecond of the wait. */
  async function waitingBatches() {
    const play = await Play.start({ leader: 2 })
    const { node } = play
    node.msPerTick = 0
    const responses: Appended[] = []
    const sent = ['a', 'b'].map(async (value) => responses.push(await node.append(0, 't', 0, batchOf([value]), 1)))
    await node.tick()
    for (let ms = 1; ms < LIMITS.electionWaitMsMax; ms++) await node.pass(1)
    expect(responses).toEqual([])
    return { play, responses, allResponded: () => node.settle(Promise.all(sent)) }
  }

  test('waits until this broker knows that it leads', async () => {
    const { play, responses, allResponded } = await waitingBatches()
    play.apply(partitionChange(1, 0, { leader: 1, isr: [1] }))
    await allResponded()
    expect(responses).toEqual([0, 1].map((baseOffset) => ({ error: ErrorCode.None, baseOffset })))
  })

  test('is rejected when the metadata does not come', async () => {
    const { play, responses, allResponded } = await waitingBatches()
    await play.node.pass(1)
    await allResponded()
    expect(responses.map(({ error }) => error)).toEqual(Array(2).fill(ErrorCode.NotLeaderOrFollower))
  })
})

test('a new leader knows the retry of a batch that it has got as a follower', async () => {
  const play = await Play.start({ leader: 2 })
  const { node } = play
  const batch = batchOf(['a'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  const copied = Buffer.from(batch)
  setBatchLeaderEpoch(new DataView(copied.buffer, copied.byteOffset, copied.length), 0, 0)
  expect(node.follow('t', 0, copied)).toBe(ErrorCode.None)
  while (play.log.durableOffset < 1) await node.tick()

  play.apply(partitionChange(1, 0, { leader: 1, isr: [1] }))
  expect(await node.settle(node.append(0, 't', 0, batch))).toEqual({ error: ErrorCode.None, baseOffset: 0 })
  expect(play.log.endOffset).toBe(1)
})

test('the group coordinator moves with its partition: a waiting offset commit fails, and may or may not take effect', async () => {
  const { topic } = await shards.partition()
  const offsets = await shards.partition({ leader: 2 }, 'durable', OFFSETS_TOPIC)
  const { far, near } = offsets
  expect(await commit(far, 'shop', topic, { 0: 1 })).toEqual([ErrorCode.NotCoordinator])
  await offsets.change({ leader: 1, isr: [1] })
  expect(await commit(far, 'shop', topic, { 0: 1 })).toEqual([ErrorCode.None])
  // Broker 2 is in sync again, and slow.
  await offsets.change({ isr: [1, 2] })
  const waiting = commit(near, 'shop', topic, { 0: 2 })
  const { topicId } = offsets
  const next = await fetch(far, OFFSETS_TOPIC, 0, 1, { topicId, ...FOLLOWER, maxWaitMs: LONG_MS })
  expect(next.bytes.length).toBeGreaterThan(0)
  await offsets.change({ leader: 2 })
  expect(await waiting).toEqual([ErrorCode.NotCoordinator])
  expect(await committed(far, 'shop', topic, [0])).toMatchObject({ errorCode: ErrorCode.NotCoordinator })
  // This broker leads again, loads to the log end, and finds the unacknowledged commit. Broker 2 lacks it, so it could
  // still be lost.
  await offsets.change({ leader: 1 })
  const { spare } = offsets
  while ((await describeGroups(near, ['shop']))[0]!.errorCode === ErrorCode.CoordinatorLoadInProgress);
  let found: object | null = null
  const finding = committed(near, 'shop', topic, [0]).then((response) => {
    found = response
  })
  for (let i = 0; i < 3; i++) await describeGroups(spare, ['shop'])
  expect(found).toBe(null)
  await fetch(far, OFFSETS_TOPIC, 0, 2, { topicId, ...FOLLOWER })
  await finding
  expect(found).toMatchObject({ errorCode: ErrorCode.None, offsets: { 0: 2 } })
})
