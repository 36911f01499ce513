// A log that is truncated, moved or copied leaves nothing behind that could come back, and loses nothing on its way.
import { expect, test } from 'vitest'
import { LogCopy } from '../../../src/storage/shard-storage/relocation/log-copy.ts'
import { partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf, recordsIn } from '../../kit/batches.ts'
import { SmallNode } from '../../simulation/small-node.ts'
import { World } from './world.ts'

const JOURNAL_BYTES = 1 << 20

test('a producer snapshot goes with the truncation of its batches, so that a later truncation does not load it', async () => {
  const world = await new World({}).start()
  const { node } = world
  const sent = (producerId: number, baseSequence: number) =>
    world.sent('x', -1, { producerId, producerEpoch: 0, baseSequence })
  const stored = async () => {
    const { drainer } = node.shards[0]!.logs.storage
    await node.settle(drainer.drainTo(world.log, world.log.endOffset).then(() => drainer.syncLog(world.log)))
  }
  for (const sequence of [0, 1]) await sent(7, sequence)
  world.log.roll()
  await sent(7, 2)
  await stored()
  expect(node.disk.hasFile('data/t-0/00000000000000000002.snapshot')).toBe(true)

  await node.settle(node.truncate('t', 0, 1))
  expect([await sent(8, 0), await sent(9, 0)]).toEqual([1, 2])
  // Memory has only the last five batches of a producer.
  for (let sequence = 1; sequence <= 6; sequence++) await sent(8, sequence)
  await stored()
  await node.settle(node.truncate('t', 0, 3))
  expect([await sent(8, 0), world.log.endOffset]).toEqual([1, 3])
})

// A start reads the journals in the order of their shards, whichever has the later entries.
test.each([0, 1])(
  'a truncation in the journal of shard %i does not void what a moved log has appended',
  async (from) => {
    const records = [topicRecord('t', 1), ...[0, 1, 2, 3].map((partition) => partitionRecord(1, partition))]
    const metadata = { offset: 10, epoch: 1, records }
    const node = new SmallNode(new FakeDisk(), 2, 1, JOURNAL_BYTES, metadata)
    await node.start()
    const sent = (partition: number, value: string) => node.settle(node.append(0, 't', partition, batchOf([value])))
    const shards = node.shards[0]!.routes.topicByName('t')!.partitions.map((route) => route!.shard)
    const moved = shards.indexOf(from)
    // Its batch stays in the journal, so no checkpoint passes the writes that follow.
    await sent(shards.lastIndexOf(from), 'neighbour')
    for (const value of ['a', 'b', 'c']) await sent(moved, value)
    await node.settle(node.truncate('t', moved, 1))
    expect(await node.settle(node.move('t', moved, 1 - from))).toBe(true)
    for (const value of ['d', 'e']) await sent(moved, value)

    const restarted = new SmallNode(node.disk.afterProcessKill(), 2, 2, JOURNAL_BYTES, metadata)
    await restarted.start()
    const segment = restarted.disk.bytesOf(restarted.logOf('t', moved).active.path)
    expect(recordsIn(Buffer.from(segment)).map(({ value }) => value)).toEqual(['a', 'd', 'e'])
  },
)

/** Resolves when the new shard takes appends, and the old one still has its row and its journal's batches. */
async function moveUntilRelease(from: number) {
  const records = [topicRecord('t', 1), ...[0, 1].map((partition) => partitionRecord(1, partition))]
  const metadata = { offset: 10, epoch: 1, records }
  const node = new SmallNode(new FakeDisk(), 2, 1, JOURNAL_BYTES, metadata)
  await node.start()
  const partition = node.shards[0]!.routes.topicByName('t')!.partitions.findIndex((route) => route!.shard === from)
  const send = (value: string) => node.settle(node.append(0, 't', partition, batchOf([value])))
  const giver = node.shards[from]!.logs
  await send('a')
  await node.settle(giver.storage.passJournal())
  await send('b')

  const release = giver.moves.release.bind(giver.moves)
  const reached = Promise.withResolvers<void>()
  const allowed = Promise.withResolvers<void>()
  giver.moves.release = async (...given) => {
    reached.resolve()
    await allowed.promise
    await release(...given)
  }
  const moved = node.move('t', partition, 1 - from)
  await node.settle(reached.promise)
  const valuesAfterKill = async () => {
    const restarted = new SmallNode(node.disk.afterProcessKill(), 2, 2, JOURNAL_BYTES, metadata)
    await restarted.start()
    const segment = restarted.disk.bytesOf(restarted.logOf('t', partition).active.path)
    return recordsIn(Buffer.from(segment)).map(({ value }) => value)
  }
  return { node, partition, send, moved, allowRelease: allowed.resolve, valuesAfterKill }
}

test.each([0, 1])(
  "producers do not wait for shard %i to remove its row, and a start takes the taker's",
  async (from) => {
    const { node, send, valuesAfterKill } = await moveUntilRelease(from)
    await send('c')
    await node.settle(node.shards[1 - from]!.logs.storage.passJournal())
    await send('d')
    expect(await valuesAfterKill()).toEqual(['a', 'b', 'c', 'd'])
  },
)

test.each([0, 1])(
  "a truncation waits until the journal of shard %i has none of the moved log's batches",
  async (from) => {
    const { node, partition, send, moved, allowRelease, valuesAfterKill } = await moveUntilRelease(from)
    const truncated = node.truncate('t', partition, 1)
    for (let i = 0; i < 100; i++) await node.tick()
    expect(node.logOf('t', partition).endOffset).toBe(2)

    allowRelease()
    await node.settle(Promise.all([moved, truncated]))
    await send('c')
    expect(await valuesAfterKill()).toEqual(['a', 'c'])
  },
)

test('a move reads no file of the log, and its segments stay scrubbed', async () => {
  const metadata = { offset: 10, epoch: 1, records: [topicRecord('t', 1), partitionRecord(1, 0)] }
  const node = new SmallNode(new FakeDisk(), 2, 1, JOURNAL_BYTES, metadata)
  await node.start()
  for (const value of ['a', 'b', 'c']) {
    node.logOf('t', 0).roll()
    await node.settle(node.append(0, 't', 0, batchOf([value])))
  }
  const timesOf = () => node.logOf('t', 0).segments.map(({ checkedMs, openedAtMs }) => [checkedMs, openedAtMs])
  const times = timesOf()
  await node.settle(node.shards[0]!.changes.prepareMoves([{ ...node.logOf('t', 0).identity, from: 0, to: 1 }], 100))

  node.disk.denial = (path) => (path.startsWith('data/t-0/0') ? 'EIO' : null)
  expect(await node.settle(node.move('t', 0, 1))).toBe(true)
  expect(timesOf()).toEqual(times)
  expect(times.flat()).not.toContain(0)
})

test('the finished copy of a log has all its files after a power cut, with the records that came after the last step', async () => {
  const world = await new World({}).start()
  const { node, log } = world
  const { disk } = node
  const { moves, storage } = node.shards[0]!.logs
  const path = 'data/t-0.copy-future'
  await disk.makeDirectory(path)
  await disk.syncDirectory('data')
  const copy = new LogCopy({ disk, evictFile: disk.evictFile, log, path, onUnreadable: expect.unreachable })

  await world.sent('early', -1)
  await node.settle(storage.drainer.drainTo(log, 1))
  expect(await copy.step(1 << 20)).toMatchObject({ lagBytes: 0, isCaughtUp: true })
  await world.sent('late', -1)
  await node.settle(moves.freeze([log], 'copied'))
  await copy.finish()

  const filesOf = (each: FakeDisk, folder: string) =>
    [...each.names]
      .filter(([name]) => name.startsWith(`${folder}/`))
      .map(([name, { live }]) => `${name.slice(folder.length)} ${Buffer.from(live).toString('hex')}`)
      .sort()
  expect(world.values()).toEqual(['early', 'late'])
  // With this chance, nothing survives that was not fsynced.
  const survivor = disk.afterPowerCut(() => 1)
  expect(filesOf(survivor, path)).toEqual(filesOf(disk, 'data/t-0'))
})

test('a copy does without the unreadable files that can be made anew, but not without a segment', async () => {
  const world = await new World({}).start()
  const { node, log } = world
  const { disk } = node
  const path = 'data/t-0.copy-future'
  await disk.makeDirectory(path)
  await world.sent('sealed', -1, { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  log.roll()
  await world.sent('active', -1)
  await node.settle(node.shards[0]!.logs.moves.freeze([log], 'copied'))
  const unread: string[] = []
  const copy = new LogCopy({ disk, evictFile: disk.evictFile, log, path, onUnreadable: (file) => unread.push(file) })

  disk.denial = (file) => (file.startsWith('data/t-0/') ? 'EIO' : null)
  await expect(copy.finish()).rejects.toThrow('00.log: EIO')
  disk.denial = (file) => (file.startsWith('data/t-0/') && !file.endsWith('.log') ? 'EIO' : null)
  await copy.finish()
  disk.denial = null
  expect(unread).toContain('data/t-0/00000000000000000001.snapshot')
  const copied = (await disk.list(path)).sort()
  expect(copied).toEqual(['00000000000000000000.log', '00000000000000000001.log', 'partition.metadata'])
  expect(disk.bytesOf(`${path}/partition.metadata`)).toEqual(disk.bytesOf('data/t-0/partition.metadata'))
})

test.each([
  ['fdatasync', '.log'],
  ['write', '.index'],
])('a move whose %s of a %s file fails lets no checkpoint take the records from the journal', async (kind, ending) => {
  const metadata = { offset: 10, epoch: 1, records: [topicRecord('t', 1), partitionRecord(1, 0)] }
  const node = new SmallNode(new FakeDisk(), 1, 1, JOURNAL_BYTES, metadata)
  await node.start()
  const values = ['a', 'b', 'c'].map((letter) => letter.repeat(5000))
  for (const value of values) await node.settle(node.append(0, 't', 0, batchOf([value])))

  node.disk.fault = (operation, path) => {
    if (operation !== kind || !path.endsWith(ending)) return null
    node.disk.fault = null
    return 'EIO'
  }
  const { moves, storage } = node.shards[0]!.logs
  await expect(node.settle(moves.freeze([node.logOf('t', 0)], 'shared'))).rejects.toThrow('EIO')
  // The shard runs on until the control thread has heard of the failure, and has ended it.
  void storage.checkpointAgain()
  for (let ticks = 0; ticks < 50; ticks++) await node.tick().catch(() => undefined)

  const disk = node.disk.afterPowerCut(() => 1)
  const restarted = new SmallNode(disk, 1, 2, JOURNAL_BYTES, metadata)
  await restarted.start({ mayBeDamaged: true })
  expect(restarted.logOf('t', 0).damage).toBeNull()
  const segment = Buffer.from(disk.bytesOf('data/t-0/00000000000000000000.log'))
  expect(recordsIn(segment).map(({ value }) => value)).toEqual(values)
  for (const each of [node, restarted]) each.discard()
})
