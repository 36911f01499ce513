// Batches of durable topics that are written once: when they are acknowledged, and what recovery makes of their
// references.
import { describe, expect, test, vi } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { COUNTER } from '../../../src/base/observe/counters.ts'
import { SealTimer } from '../../../src/storage/journal/seal-timer.ts'
import { partitionRecord, uuid } from '../../cluster/metadata/records.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { World } from './world.ts'

const SEGMENT = 'data/t-0/00000000000000000000.log'
const LARGE = 'x'.repeat(100_000)
const overrides = ['millrace.write.once.bytes=50000']

const counted = (world: World, counter: number) => world.node.shards[0]!.counters.get(counter)
const lengths = (world: World) => world.values().map(({ length }) => length)
const powerCut = (world: World) => world.start(world.node.disk.afterPowerCut(() => 0))

/** A log with one small record, and the checkpoint row that lets it be written once. */
async function readyWorld(configs = {}): Promise<World> {
  const world = await new World(configs, { overrides }).start()
  await world.sent('first', -1)
  return world.restart()
}

describe('a partition with many bytes waiting', () => {
  test('goes inline until it has a checkpoint row, and asks for one', async () => {
    const world = await new World({}, { overrides }).start()
    await world.sent(LARGE, -1)
    expect(counted(world, COUNTER.directBytes)).toBe(0)
    await world.until(() => world.log.checkpoint.isRowCurrent(false))
    await world.sent(LARGE, -1)
    expect(counted(world, COUNTER.directBytes)).toBeGreaterThan(LARGE.length)
  })

  test.each([1, -1])('is acknowledged with acks=%i only when its segment and its intent are fsynced', async (acks) => {
    const world = await readyWorld()
    const { disk } = world.node
    let isAcknowledged = false
    const result = world.send(LARGE, acks).then(() => {
      isAcknowledged = true
    })
    await world.until(() => world.log.drainedOffset === 2)
    expect([disk.names.get(SEGMENT)!.isSynced, isAcknowledged, ...world.offsets]).toEqual([true, false, 1, 1, 2])
    await world.node.settle(result)
    expect(counted(world, COUNTER.journalBytes)).toBe(4096)
    await powerCut(world)
    expect(lengths(world)).toEqual([5, LARGE.length])
  })

  test('survives a power cut at its acknowledgement, although a checkpoint has passed its intent', async () => {
    const world = await readyWorld()
    const { node } = world
    const writesBefore = world.journalWrites
    node.disk.fault = (operation, path) => (operation === 'write' && path === SEGMENT ? 'ENOSPC' : null)
    const result = world.send(LARGE, -1)
    await world.until(() => world.journalWrites > writesBefore && node.shards[0]!.logs.storage.isSealed)
    await node.settle(node.shards[0]!.logs.storage.passJournal())
    node.disk.fault = null

    await world.until(() => world.log.highWatermark === 2)
    const disk = node.disk.afterPowerCut(() => 0)
    expect(await node.settle(result)).toEqual({ error: ErrorCode.None, baseOffset: 1 })
    await world.start(disk)
    expect(lengths(world)).toEqual([5, LARGE.length])
  })

  test('shares a sync round with others, and each is fsynced when it is acknowledged', async () => {
    const world = await readyWorld()
    const { node } = world
    const partitions = [0, 1, 2, 3, 4, 5]
    world.apply(...partitions.slice(1).map((partition) => partitionRecord(1, partition)))
    const sendAll = () => partitions.map((partition) => node.append(0, 't', partition, batchOf([LARGE])))
    await node.settle(Promise.all(sendAll()))
    await world.until(() => partitions.every((partition) => node.logOf('t', partition).checkpoint.isRowCurrent(false)))

    const bytesBefore = counted(world, COUNTER.directBytes)
    const isSynced = (partition: number) => node.disk.names.get(SEGMENT.replace('t-0', `t-${partition}`))!.isSynced
    // The first writes wait for their files, and so miss their round.
    for (let i = 0; i < 3; i++) {
      const synced = sendAll().map((result, partition) => result.then(() => isSynced(partition)))
      expect(await node.settle(Promise.all(synced))).toEqual(partitions.map(() => true))
    }
    expect(counted(world, COUNTER.directBytes) - bytesBefore).toBeGreaterThan(3 * partitions.length * LARGE.length)
  })

  test('gets its turn while a shortage of memory starts a drain at every tick', async () => {
    const world = await readyWorld()
    await world.sent('small', -1)
    let isAcknowledged = false
    world.send(LARGE, -1).then(() => {
      isAcknowledged = true
    })
    await world.until(() => {
      world.node.shards[0]!.relieve()
      return isAcknowledged
    })
    expect(lengths(world)).toEqual([5, 5, LARGE.length])
  })

  test('mixes with small batches in any order, also across segments', async () => {
    const world = await readyWorld({ 'segment.bytes': '250000' })
    const values = ['a', LARGE, 'b', 'c', LARGE, LARGE, 'd', LARGE, 'e']
    const results = []
    for (const value of values) {
      results.push(world.send(value, -1))
      for (let ticks = 0; ticks < 3; ticks++) await world.node.tick()
    }
    const offsets = (await world.node.settle(Promise.all(results))).map(({ baseOffset }) => baseOffset)
    expect(offsets).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9])
    await powerCut(world)
    expect(world.values()).toEqual(['first', ...values])
  })

  test('does not hold up the small batches that were sent before it', async () => {
    const world = await readyWorld()
    world.node.disk.fault = (operation, path) => (operation === 'write' && path === SEGMENT ? 'ENOSPC' : null)
    const small = world.send('small', -1)
    await world.node.tick()
    world.send(LARGE, -1)
    expect(await world.node.settle(small)).toEqual({ error: ErrorCode.None, baseOffset: 1 })
  })

  test('is truncated, and later appends are kept', async () => {
    const world = await readyWorld()
    await world.sent(LARGE, -1)
    await world.sent(`${LARGE}gone`, -1)
    expect(await world.node.settle(world.node.truncate('t', 0, 2))).toBe(2)
    await world.sent(`${LARGE}!`, -1)
    await world.sent(`${LARGE}!!`, -1)
    await powerCut(world)
    expect(lengths(world)).toEqual([5, 100_000, 100_001, 100_002])
  })

  test.each([0, 1, 2, 3, 4, 5])('goes with what was in flight when it is deleted after %i ticks', async (ticks) => {
    const world = await readyWorld()
    const { disk, arenas } = world.node
    const heldBefore = arenas[0]!.heldBytes()
    const results = [world.send('a', -1), world.send(LARGE, -1)]
    for (let i = 0; i < ticks; i++) await world.node.tick()
    results.push(world.send('b', 1))
    world.apply({ type: 'RemoveTopicRecord', topicId: uuid(1) })
    await world.node.settle(Promise.all(results))
    await world.until(() => ![...disk.names.keys()].some((path) => path.startsWith('data/t-0')))
    await world.until(() => world.node.shards[0]!.isQuiet)
    expect(arenas[0]!.heldBytes()).toBe(heldBefore)
  })
})

describe('recovery', () => {
  test('cuts off what has no durable intent, even if it is intact', async () => {
    const world = await readyWorld()
    await world.sent(LARGE, -1)
    world.send(LARGE, -1)
    await world.until(() => world.log.drainedOffset === 3)
    await world.restart()
    expect([...world.offsets, ...lengths(world)]).toEqual([2, 2, 2, 5, LARGE.length])
  })

  /** The disk that a kill leaves, with one bit of the segment's last batch flipped. */
  const killedAndFlipped = (world: World) => {
    const disk = world.node.disk.afterProcessKill()
    const bytes = disk.bytesOf(SEGMENT).slice()
    bytes[bytes.length - 10]! ^= 1
    disk.setBytes(SEGMENT, bytes)
    return disk
  }

  test('names a referenced batch with a flipped bit as lost, sets it aside, and goes on after its offset', async () => {
    const world = await readyWorld()
    await world.sent(LARGE, -1)
    await world.until(() => world.node.shards[0]!.isQuiet)
    const disk = killedAndFlipped(world)
    await world.start(disk, { mayBeDamaged: true })
    expect(world.log.damage!.holes).toEqual([{ from: 1, to: 2 }])
    const [, setAside] = [...disk.names].find(([path]) => path.includes('millrace.damaged-'))!
    expect(setAside.live.length).toBeGreaterThan(LARGE.length)
    expect(await world.sent('next', -1)).toBe(2)
  })

  test('warns when it cuts off a bad batch that has an intent and no reference yet, which a crash may have torn', async () => {
    const world = await readyWorld()
    const warn = vi.spyOn(world.node.shards[0]!.options.log, 'warn')
    await world.sent(LARGE, -1)
    await world.start(killedAndFlipped(world))
    expect(lengths(world)).toEqual([5])
    expect(warn).toHaveBeenCalledWith(expect.objectContaining({ path: SEGMENT }), expect.stringContaining('discarded'))
    warn.mockRestore()
  })

  test('warns too if the damage makes that batch look longer than the file', async () => {
    const world = await readyWorld()
    const warn = vi.spyOn(world.node.shards[0]!.options.log, 'warn')
    await world.sent(LARGE, -1)
    const disk = world.node.disk.afterProcessKill()
    const bytes = disk.bytesOf(SEGMENT).slice()
    const secondBatch = 12 + new DataView(bytes.buffer).getInt32(8)
    bytes[secondBatch + 9]! ^= 0x40
    disk.setBytes(SEGMENT, bytes)
    await world.start(disk)
    expect(lengths(world)).toEqual([5])
    expect(warn).toHaveBeenCalledWith(expect.objectContaining({ path: SEGMENT }), expect.stringContaining('discarded'))
    warn.mockRestore()
  })

  test.each([
    ['written once', {}],
    ['of an os topic with flush.messages=1', { 'millrace.durability': 'os', 'flush.messages': '1' }],
  ])('does not acknowledge the retry of a batch %s from pages whose fsync failed', async (_name, configs) => {
    const world = await readyWorld(configs)
    const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
    world.node.disk.fault = (operation, path) => (operation === 'fdatasync' && path === SEGMENT ? 'EIO' : null)
    await expect(world.node.settle(world.send(LARGE, -1, producer))).rejects.toThrow('EIO')
    await world.restart()
    expect(await world.sent(LARGE, -1, producer)).toBe(1)
    await powerCut(world)
    expect(world.values()).toEqual(['first', LARGE])
  })

  /** Blocks from `position` on cannot be read, as after a failed write on ext4, until the segment is truncated. */
  const unreadableFrom = (position: number) => (disk: FakeDisk) => {
    const { length } = disk.bytesOf(SEGMENT)
    disk.isUnreadable = (path, _from, to) => path === SEGMENT && to > position && disk.bytesOf(path).length === length
  }

  test('needs no block beyond the last reference', async () => {
    const world = await readyWorld()
    await world.sent(LARGE, -1)
    world.send(LARGE, -1)
    await world.until(() => world.log.drainedOffset === 3)
    await world.restart(unreadableFrom(102_400))
    expect(lengths(world)).toEqual([5, LARGE.length])
  })

  test('takes from the journal what it cannot read of a new log, but does not give up an os log', async () => {
    const durable = await new World({}).start()
    const os = await new World({ 'millrace.durability': 'os' }).start()
    for (const world of [durable, os]) {
      for (let i = 0; i < 3; i++) await world.sent(LARGE, -1)
      world.node.shards[0]!.relieve()
      await world.until(() => world.log.drainedOffset === 3)
    }
    await durable.restart((disk) => {
      disk.isUnreadable = (path, _from, to) => path === SEGMENT && to > 151_552
    })
    expect(lengths(durable)).toEqual([LARGE.length, LARGE.length, LARGE.length])
    await expect(os.restart(unreadableFrom(151_552))).rejects.toThrow(
      `read ${SEGMENT}: EIO. If a write to this disk has failed before, unmount`,
    )
  })

  test('does without a manifest that is damaged', async () => {
    const world = await new World({}).start()
    await world.sent('a', -1)
    await world.restart((disk) => disk.setBytes('data/millrace-shard-0.manifest', new Uint8Array(24).fill(9)))
    expect(world.values()).toEqual(['a'])
  })
})

test('a journal is sealed once when it becomes idle, and once a second while it is busy', () => {
  const timer = new SealTimer()
  const sealedAtMs = []
  for (let nowMs = 0; nowMs < 5000; nowMs += 10) {
    const syncedSequence = Math.min(nowMs, 2500) / 10
    if (timer.takeDue(syncedSequence, nowMs)) sealedAtMs.push(nowMs)
  }
  expect(sealedAtMs).toEqual([1010, 2020, 2580])
})

describe('a batch that is too long for the journal', () => {
  const LONG = 'x'.repeat(3_000_000)
  const SIZE = 'max.message.bytes'
  const neverByChoice = { overrides: ['millrace.write.once.bytes=2000000000'] }

  test('is written once, even as the first of its log', async () => {
    const world = await new World({ [SIZE]: '4000000' }, neverByChoice).start()
    await world.sent(LONG, -1)
    await world.sent('short', -1)
    await powerCut(world)
    await world.sent(LONG, -1)
    await powerCut(world)
    expect(lengths(world)).toEqual([LONG.length, 5, LONG.length])
  })

  test('is accepted as soon as its topic allows it', async () => {
    const world = await new World({}, neverByChoice).start()
    await world.sent('short', -1)
    expect((await world.node.settle(world.send(LONG, -1))).error).toBe(ErrorCode.MessageTooLarge)
    world.configure(SIZE, '4000000')
    expect(await world.sent(LONG, -1)).toBe(1)
  })
})
