// Truncation, as on a follower with records that its leader never had. The state of what is left is fully restored.

import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { ProducerState } from '../../../src/storage/log/producers/producer-state.ts'
import { producersAt } from '../../../src/storage/log/read/producers-at.ts'
import { producersIn, snapshotOf } from '../../../src/storage/log/segment/producer-snapshot.ts'
import { segmentPath } from '../../../src/storage/log/segment/segment.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { World } from '../../server/shard/world.ts'

const DIRECTORY = 'data/t-0'

describe.each([
  ['durable', {}],
  ['os', { 'millrace.durability': 'os' }],
])('a topic that is %s, whose producers have written much after the truncation offset', (_name, durability) => {
  const first = { producerId: 1, producerEpoch: 0, baseSequence: 0 }
  const fencing = { producerId: 2, producerEpoch: 1, baseSequence: 0 }

  /** Producer 1 wrote offset 0, and producer 2 wrote offset 2 in its second epoch. */
  async function written(): Promise<World> {
    const world = await new World({ ...durability, 'segment.bytes': '300' }).start()
    await world.sent('a', -1, first)
    await world.sent('b', -1, { ...fencing, producerEpoch: 0 })
    await world.sent('c', -1, fencing)
    for (let i = 1; i < 7; i++) {
      await world.sent('gone', -1, { ...first, baseSequence: i })
      await world.sent('gone', -1, { ...fencing, baseSequence: i })
      // Each batch takes a block of memory.
      world.node.shards[0]!.relieve()
    }
    return world
  }

  async function expectKnown(world: World): Promise<void> {
    const fenced = { ...fencing, producerEpoch: 0, baseSequence: 1 }
    expect(await world.sent('a', -1, first), 'a retry').toBe(0)
    expect(await world.sent('c', -1, fencing), 'a retry of the second epoch').toBe(2)
    expect((await world.node.settle(world.send('d', -1, fenced))).error).toBe(ErrorCode.InvalidProducerEpoch)
    expect(world.log.endOffset).toBe(3)
  }

  test('detects retries and fenced epochs after a truncation', async () => {
    const world = await written()
    expect(await world.node.settle(world.node.truncate('t', 0, 3))).toBe(3)
    await expectKnown(world)
    await world.sent('next', -1, { ...first, baseSequence: 1 })
    expect(world.log.endOffset).toBe(4)
  })

  test('detects them after a crash before any file was truncated', async () => {
    const world = await written()
    const truncating = world.node.truncate('t', 0, 3)
    await world.until(() => world.log.endOffset === 3)
    const disk = world.node.disk.afterProcessKill()
    await world.node.settle(truncating)
    await world.start(disk)
    await expectKnown(world)
  })
})

test('records that are only in memory and in the journal are truncated there, and no file is written', async () => {
  const world = await new World({}).start()
  const batch = (baseSequence: number) => ({ producerId: 7, producerEpoch: 0, baseSequence })
  for (const [i, value] of ['a', 'b', 'c', 'd'].entries()) await world.sent(value, -1, batch(i))
  expect(await world.node.settle(world.node.truncate('t', 0, 2))).toBe(2)
  const { drainedOffset, endOffset, highWatermark, active } = world.log
  expect([drainedOffset, endOffset, highWatermark, active.drainedBytes]).toEqual([0, 2, 2, 0])
  expect(await world.sent('b', -1, batch(1)), 'a retry').toBe(1)
  expect(await world.sent('new', -1, batch(2))).toBe(2)
  await world.start(world.node.disk.afterProcessKill())
  expect(world.values()).toEqual(['a', 'b', 'new'])
  expect(await world.sent('newer', -1, batch(3))).toBe(3)
  await world.restart()
  expect(world.values()).toEqual(['a', 'b', 'new', 'newer'])
})

test.each([
  [5, 'all that it can have in flight', 0],
  [6, 'all that are remembered', 2],
])(
  'a producer that loses %i batches to a truncation, %s, continues with the next sequence',
  async (count, _, drainedOffset) => {
    const world = await new World({}).start()
    const batch = (baseSequence: number) => ({ producerId: 7, producerEpoch: 0, baseSequence })
    for (let i = 0; i < 2 + count; i++) await world.sent('v', -1, batch(i))
    expect(await world.node.settle(world.node.truncate('t', 0, 2))).toBe(2)
    expect(world.log.drainedOffset).toBe(drainedOffset)
    const early = await world.node.settle(world.send('early', -1, batch(3)))
    expect(early.error).toBe(ErrorCode.OutOfOrderSequenceNumber)
    expect(await world.sent('v', -1, batch(1)), 'a retry').toBe(1)
    expect(await world.sent('next', -1, batch(2))).toBe(2)
  },
)

test('a producer whose new epoch is truncated continues in its old one', async () => {
  const world = await new World({}).start()
  await world.sent('old', -1, { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  await world.sent('new', -1, { producerId: 7, producerEpoch: 1, baseSequence: 0 })
  await world.node.settle(world.node.truncate('t', 0, 1))
  expect(await world.sent('next', -1, { producerId: 7, producerEpoch: 0, baseSequence: 1 })).toBe(1)
})

test('a truncated segment is not taken for damaged when the next one begins at the truncation', async () => {
  const large = 'v'.repeat(200)
  const world = await new World({ 'segment.bytes': '300' }).start()
  for (const value of ['a', 'gone', large]) await world.sent(value, -1)
  // The checkpoint of this start has the size of the first segment.
  await world.restart()
  expect(await world.node.settle(world.node.truncate('t', 0, 1))).toBe(1)
  await world.sent(large, -1)
  await world.node.settle(world.node.shards[0]!.logs.storage.drainer.drainTo(world.log, 2))
  await world.restart()
  expect([world.log.damage, world.values()]).toEqual([null, ['a', large]])
})

describe('a log is truncated fully', () => {
  async function fourRecordsFrom2(): Promise<World> {
    const world = await new World({ 'segment.bytes': '160' }).start()
    for (const value of ['a', 'b', 'c', 'd']) await world.sent(value)
    await world.node.settle(world.node.deleteBefore(0, 't', 0, 2))
    return world
  }

  /** Checks the start offset, also after a crash, before and after another append. */
  async function expectToBeginAt(world: World, offset: number): Promise<void> {
    const span = () => [world.log.logStartOffset, world.log.highWatermark, world.log.endOffset]
    expect(span()).toEqual([offset, offset, offset])
    await world.restart()
    expect(span()).toEqual([offset, offset, offset])
    expect(await world.sent('new', -1)).toBe(offset)
    await world.restart()
    expect(span()).toEqual([offset, offset + 1, offset + 1])
    expect(world.values()).toEqual(['new'])
  }

  test('when it is truncated to before its start', async () => {
    const world = await fourRecordsFrom2()
    expect(await world.node.settle(world.node.truncate('t', 0, 1))).toBe(1)
    await expectToBeginAt(world, 1)
  })

  test('when its leader starts beyond its end', async () => {
    const world = await fourRecordsFrom2()
    await world.node.settle(world.node.shards[0]!.logs.followed.truncations.truncateFully(world.log, 9))
    await expectToBeginAt(world, 9)
  })
})

describe('the producer state at an offset', () => {
  const batch = (baseOffset: number, producerId: number) =>
    batchOf(['v'], { baseOffset, producerId, producerEpoch: 0, baseSequence: baseOffset })

  async function at(disk: FakeDisk, offset: number): Promise<ProducerState | null> {
    return producersAt({ disk, directory: DIRECTORY, crc32c, nowMs: 5, localProducersFrom: -1 }, offset, null)
  }

  /** A log of three segments, with a producer for each batch, as a node leaves it. */
  async function diskOfNode(): Promise<FakeDisk> {
    const world = await new World({ 'segment.bytes': '160' }).start()
    for (let i = 0; i < 6; i++) {
      await world.sent('v', -1, { producerId: i, producerEpoch: 0, baseSequence: 0 })
    }
    await world.node.close()
    return world.node.disk
  }

  test('comes from the newest snapshot and the batches since, not from those before', async () => {
    const disk = await diskOfNode()
    const snapshots = [...disk.names.keys()].filter((path) => path.endsWith('.snapshot')).sort()
    expect(snapshots).toEqual([2, 4, 6].map((offset) => segmentPath(DIRECTORY, offset, 'snapshot')))
    disk.setBytes(segmentPath(DIRECTORY, 0, 'log'), Buffer.concat([batch(0, 7), batch(1, 8)]))
    const producers = await at(disk, 3)
    expect(Array.from(producersIn(snapshotOf(producers, null)), ({ producerId }) => producerId)).toEqual([0, 1, 2])
  })

  test("lacks the producers from before a mirror's promotion, also those of its snapshot", async () => {
    const producers = await producersAt(
      { disk: await diskOfNode(), directory: DIRECTORY, crc32c, nowMs: 5, localProducersFrom: 4 },
      5,
      null,
    )
    expect(Array.from(producersIn(snapshotOf(producers, null)), ({ producerId }) => producerId)).toEqual([4])
  })

  test('comes from an older snapshot, or from the batches alone, when a power cut has torn one', async () => {
    const disk = await diskOfNode()
    for (const offset of [4, 2]) {
      disk.setBytes(segmentPath(DIRECTORY, offset, 'snapshot'), new Uint8Array(20))
      expect((await at(disk, 5))!.size).toBe(5)
    }
  })
})

test.each(['index', 'timeindex'])(
  'a checkpoint that comes while a truncation creates the %s waits for it',
  async (kind) => {
    const world = await new World({ 'index.interval.bytes': '0' }).start()
    const { node } = world
    for (const value of ['a', 'b', 'c', 'd']) await world.sent(value, -1)
    node.shards[0]!.relieve()
    await world.until(() => world.log.drainedOffset === 4)
    let create: (() => void) | null = null
    node.disk.slowOpen = async (path) => {
      if (create === null && path.endsWith(`.${kind}`)) await new Promise<void>((resolve) => (create = resolve))
    }
    const truncation = node.truncate('t', 0, 2)
    await world.until(() => create !== null)
    // To measure its disk, a shard writes checkpoints.
    const checkpoint = node.shards[0]!.changes.prepareMoves([], 30)
    for (let ticks = 0; ticks < 20; ticks++) await node.tick()
    create!()
    const [endOffset] = await node.settle(Promise.all([truncation, checkpoint]))
    expect(endOffset).toBe(2)
    expect(node.disk.bytesOf(segmentPath(DIRECTORY, 0, 'index'))).toEqual(world.log.active.offsetIndex!.encode(0))
    expect(world.log.active.offsetIndex!.count).toBe(1)
  },
)
