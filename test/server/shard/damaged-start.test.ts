// An only replica starts on a damaged journal, or on damaged segments that no checkpoint covers yet.
import { expect, test } from 'vitest'
import { SKIPPED_OFFSETS } from '../../../src/base/model/damage.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { World } from './world.ts'

const JOURNAL = 'data/millrace-shard-0.journal-0'
const SEGMENT = 'data/t-0/00000000000000000000.log'
const WRITE_BYTES = 4096
const DAMAGED = { mayBeDamaged: true }

/** Each value is a journal write of its own. */
async function worldWith(configs = {}): Promise<World> {
  const world = await new World(configs).start()
  for (const value of ['zero', 'one', 'two']) await world.sent(value, -1)
  await world.until(() => world.node.shards[0]!.logs.storage.isSealed)
  return world
}

const changed = (path: string, change: (bytes: Buffer) => unknown) => (disk: FakeDisk) => {
  const bytes = Buffer.from(disk.bytesOf(path))
  change(bytes)
  disk.setBytes(path, new Uint8Array(bytes))
}
const flipped = (path: string, value: string) => changed(path, (bytes) => bytes.writeUInt8(0, bytes.lastIndexOf(value)))
const zeroed = (write: number) =>
  changed(JOURNAL, (bytes) => bytes.fill(0, write * WRITE_BYTES, (write + 1) * WRITE_BYTES))
const cut = (path: string, length: number) => (disk: FakeDisk) =>
  disk.setBytes(path, disk.bytesOf(path).slice(0, length))

test.each([
  ['a flipped bit in a middle batch', flipped(JOURNAL, 'one'), [1, 2], 3],
  ['a flipped bit in the last batch', flipped(JOURNAL, 'two'), [2, 3], 3],
  ['its first write zeroed', zeroed(0), [0, 1], 3],
  ['a middle write zeroed', zeroed(1), [1, 2], 3],
  ['its last write zeroed', zeroed(2), [2, 2 + SKIPPED_OFFSETS], 2 + SKIPPED_OFFSETS],
  ['its file cut after the first write', cut(JOURNAL, WRITE_BYTES), [1, 1 + SKIPPED_OFFSETS], 1 + SKIPPED_OFFSETS],
  [
    'its file cut and its manifest damaged',
    (disk: FakeDisk) => [cut(JOURNAL, WRITE_BYTES)(disk), cut('data/millrace-shard-0.manifest', 10)(disk)],
    [1, 1 + SKIPPED_OFFSETS],
    1 + SKIPPED_OFFSETS,
  ],
  ['its file removed', (disk: FakeDisk) => disk.drop(JOURNAL), [0, SKIPPED_OFFSETS], SKIPPED_OFFSETS],
])('a journal with %s loses only that, and no offset is used again', async (_name, damage, [from, to], nextOffset) => {
  const world = await worldWith()
  await world.until(() => world.node.disk.names.has('data/millrace-shard-0.journal-3'))
  await world.restart(damage, DAMAGED)
  expect(world.log.damage!.holes).toEqual([{ from, to }])
  expect(await world.sent('next', -1)).toBe(nextOffset)

  await world.restart(undefined, DAMAGED)
  expect([world.log.damage!.holes, world.log.endOffset]).toEqual([[{ from, to }], nextOffset + 1])
})

test.each([
  ['is cut after its last write', cut(JOURNAL, 5 * WRITE_BYTES)],
  ['lacks a file that it has not reached', (disk: FakeDisk) => disk.drop('data/millrace-shard-0.journal-2')],
  ['has lost its manifest', (disk: FakeDisk) => disk.drop('data/millrace-shard-0.manifest')],
  [
    'cannot be read after its last write',
    (disk: FakeDisk) => {
      disk.isUnreadable = (path, from, to) => path === JOURNAL && from <= 9 * WRITE_BYTES && to > 9 * WRITE_BYTES
    },
  ],
])('a journal that %s loses nothing', async (_name, damage) => {
  const world = await worldWith()
  await world.until(() => world.node.disk.names.has('data/millrace-shard-0.journal-3'))
  await world.restart(damage)
  expect(world.values()).toEqual(['zero', 'one', 'two'])
})

test('an intact last batch of a torn journal write proves nothing of the batch before it', async () => {
  const world = await worldWith()
  const { disk } = world.node
  for (const value of ['torn', 'whole']) world.send(value, -1)
  await world.until(() => Buffer.from(disk.bytesOf(JOURNAL)).includes('whole'))
  expect(world.log.highWatermark).toBe(3)
  await world.restart(flipped(JOURNAL, 'torn'))
  expect([world.log.endOffset, ...world.values()]).toEqual([3, 'zero', 'one', 'two'])
})

test('a torn manifest does not make a journal lack the files that a first start had yet to create', async () => {
  const world = await new World({}).start()
  // Records in the second half of a file say nothing of whether the next file was begun.
  const large = 'v'.repeat(750_000)
  for (let i = 0; i < 3; i++) await world.sent(large, -1)
  await world.until(() => world.node.disk.hasFile('data/millrace-shard-0.journal-3'))
  await world.restart((disk) => {
    cut('data/millrace-shard-0.manifest', 10)(disk)
    disk.drop('data/millrace-shard-0.journal-3')
  })
  expect([world.log.damage, world.log.endOffset]).toEqual([null, 3])
})

test('a removed journal loses no record that was drained since the checkpoint', async () => {
  const world = await worldWith()
  world.node.shards[0]!.relieve()
  await world.until(() => world.log.drainedOffset === 3)
  await world.restart((disk) => disk.drop(JOURNAL), DAMAGED)
  expect(world.log.damage!.holes).toEqual([{ from: 3, to: 3 + SKIPPED_OFFSETS }])
})

test('the first segment of a new log comes back from the journal', async () => {
  const world = await new World({}).start()
  for (const value of ['zero', 'one']) {
    await world.sent(value, -1)
    world.log.roll()
  }
  world.node.shards[0]!.relieve()
  await world.until(() => world.log.drainedOffset === 2)
  await world.restart((disk) => disk.drop(SEGMENT))
  expect([world.log.logStartOffset, ...world.values()]).toEqual([0, 'zero', 'one'])
})

test.each([
  ['a middle batch', 'one', { from: 1, to: 2 }],
  ['the last batch', 'two', { from: 2, to: 2 + SKIPPED_OFFSETS }],
])(
  'an os topic names %s with a flipped bit as lost, unless a power cut may have torn it',
  async (_name, value, hole) => {
    const killed = await worldWith({ 'millrace.durability': 'os' })
    await killed.restart(flipped(SEGMENT, value), { ...DAMAGED, isUntorn: true })
    await killed.until(() => killed.log.damage!.isLost)
    expect(killed.log.damage!.holes).toEqual([hole])

    const rebooted = await worldWith({ 'millrace.durability': 'os' })
    await rebooted.restart(flipped(SEGMENT, value))
    expect(rebooted.log.endOffset).toBe(hole.from)
  },
)

test('a last batch whose length has grown is not taken for a write that a kill has interrupted', async () => {
  const world = await worldWith({ 'millrace.durability': 'os' })
  const lengthen = changed(SEGMENT, (bytes) => {
    const endOf = (position: number) => position + 12 + bytes.readInt32BE(position + 8)
    bytes[endOf(endOf(0)) + 10]! ^= 1
  })
  await world.restart(lengthen, { ...DAMAGED, isUntorn: true })
  expect(world.log.damage!.holes).toEqual([{ from: 2, to: 2 + SKIPPED_OFFSETS }])
})

test('retention deletes no segment whose newest timestamp is hidden by damage', async () => {
  const overrides = ['log.retention.check.interval.ms=10', 'log.initial.task.delay.ms=0']
  const world = await new World({ 'retention.ms': '-1', 'segment.ms': '9000000000000' }, { overrides }).start()
  const { node } = world
  for (const timestampMs of [1000, 2000, node.wallMs]) {
    await node.settle(node.append(0, 't', 0, batchOf([{ value: 'value', timestampMs }]), -1))
  }
  world.log.roll()
  await world.sent('next', -1)
  node.shards[0]!.relieve()
  await world.until(() => world.log.drainedOffset === 4)
  await node.settle(node.shards[0]!.logs.storage.checkpointAgain())

  const hideSecond = changed(SEGMENT, (bytes) => bytes.fill(0, bytes.length / 3, bytes.length / 3 + 20))
  await world.restart(hideSecond, DAMAGED)
  world.configure('retention.ms', '3600000')
  await world.until(() => world.log.damage?.isLost === true || world.log.logStartOffset > 0)
  expect([world.log.logStartOffset, world.log.damage?.holes]).toEqual([0, [{ from: 1, to: 2 }]])
})

test('a flipped digit in the file of log start offsets deletes nothing', async () => {
  const world = await worldWith()
  await world.node.settle(world.node.deleteBefore(0, 't', 0, 1))
  await world.node.close()
  await world.restart(changed('data/log-start-offset-checkpoint', (bytes) => bytes.write('3', bytes.lastIndexOf('1'))))
  expect(world.log.logStartOffset).toBe(1)
})

test('a consumer passes an accepted loss at the end of the log, because an empty batch follows it', async () => {
  const world = await worldWith()
  await world.restart(zeroed(2), DAMAGED)
  await world.until(() => world.log.damage!.isLost)
  const [shard] = world.node.shards
  expect(await world.node.settle(shard!.logs.acceptLosses(shard!.reports.damage().replicas))).toEqual([null])
  await world.until(() => world.log.highWatermark === 3 + SKIPPED_OFFSETS)
  await world.restart()
  expect([world.log.endOffset, ...world.values()]).toEqual([3 + SKIPPED_OFFSETS, 'zero', 'one'])
})

test.each([0, 1, 2])(
  'a flipped leader epoch in batch %i of an os topic does not reach the epoch cache',
  async (nth) => {
    const world = await worldWith({ 'millrace.durability': 'os' })
    const raiseEpoch = changed(SEGMENT, (bytes) => {
      let position = 0
      for (let i = 0; i < nth; i++) position += 12 + bytes.readInt32BE(position + 8)
      bytes[position + 12]! ^= 1
    })
    await world.restart(raiseEpoch, { ...DAMAGED, isUntorn: true })
    expect(world.log.leaderEpochs.at(nth)).toBe(0)
    expect(world.log.leaderEpochs.latest()).toBe(world.log.partition.leaderEpoch)
  },
)

test('a node starts on a short segment whose records are all deleted', async () => {
  const world = await worldWith()
  await world.restart()
  const remains = world.node.disk.bytesOf(SEGMENT).slice(0, 100)
  await world.node.settle(world.node.deleteBefore(0, 't', 0, 3))
  const disk = world.node.disk.afterProcessKill()
  await (await disk.open(SEGMENT, 'write')).write(remains, 0)
  await world.start(disk, DAMAGED)
  expect(await world.sent('next', -1)).toBe(3)
  await world.until(() => world.log.damage === null)
})
