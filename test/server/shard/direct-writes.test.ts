// Topics with millrace.durability=os, on a shard whose disk does a step a tick: when they are acknowledged, what they
// leave on the disk, and how they become durable and back.
import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { World } from './world.ts'

const CHECKPOINT_MS = 60_000
const OS = { 'millrace.durability': 'os' }
const FIRST_SEGMENT = 'data/t-0/00000000000000000000.log'

describe('an os topic', () => {
  test('is acknowledged when its segment is written: no journal, no fsync, nothing left in memory', async () => {
    const world = await new World(OS).start()
    const { arenas } = world.node
    const heldBefore = arenas[0]!.heldBytes()
    expect([await world.sent('a', 1), await world.sent('b', -1), await world.sent('c', 1)]).toEqual([0, 1, 2])
    expect(world.offsets).toEqual([0, 3, 3])
    expect(world.log.writtenOffset).toBe(3)
    expect(world.journalWrites).toBe(0)
    expect([world.log.tail!.count, arenas[0]!.heldBytes()]).toEqual([0, heldBefore])
    expect(world.values()).toEqual(['a', 'b', 'c'])
  })

  test('gathers while a write is in flight', async () => {
    const world = await new World(OS).start()
    await world.sent('first')
    const one = world.send('a')
    await world.node.tick()
    const rest = [world.send('b'), world.send('c', 0), world.send('d', -1)]
    const seen = new Set<number>()
    await world.until(() => seen.add(world.log.highWatermark).has(5))
    expect([...seen]).toEqual([1, 2, 5])
    expect((await Promise.all([one, ...rest])).map(({ error }) => error)).toEqual([0, 0, 0, 0])
  })

  test('on a fast disk, responds in the tick in which the batch came', async () => {
    const world = await new World(OS).start()
    await world.sent('first')
    world.node.isDiskQuick = true
    const one = world.send('a')
    await world.node.tick()
    expect([world.log.highWatermark, world.log.tail!.count]).toEqual([2, 0])
    expect((await one).baseOffset).toBe(1)
    expect(world.values()).toEqual(['first', 'a'])
  })

  test('on a fast disk, requests another tick for what is left', async () => {
    const world = await new World({ ...OS, 'segment.bytes': '200' }).start()
    await world.sent('first')
    world.node.isDiskQuick = true
    const results = ['a', 'b'].map((value) => world.send(value))
    const { wakeCount } = world.node
    await world.node.tick()
    // The last one begins a segment, whose file is another write.
    expect([world.log.highWatermark, world.log.endOffset]).toEqual([2, 3])
    expect(world.node.wakeCount).toBeGreaterThan(wakeCount)
    await world.node.settle(Promise.all(results))
    expect(world.values()).toEqual(['first', 'a', 'b'])
  })

  test('goes on in the next segment', async () => {
    const world = await new World({ ...OS, 'segment.bytes': '200' }).start()
    const results = Array.from({ length: 9 }, (_, i) => world.send(`${i}`))
    await world.node.settle(Promise.all(results))
    expect(world.log.segments.length).toBeGreaterThan(3)
    expect(world.values()).toEqual(['0', '1', '2', '3', '4', '5', '6', '7', '8'])
  })

  test('is made durable by flush.messages: before the response', async () => {
    const world = await new World({ ...OS, 'flush.messages': '1' }).start()
    for (const [i, acks] of [1, -1].entries()) {
      await world.sent('v', acks)
      expect(world.offsets).toEqual([i + 1, i + 1, i + 1])
    }
    world.configure('flush.messages', '3')
    const after: number[][] = []
    for (let i = 0; i < 4; i++) {
      await world.sent('v')
      after.push(world.offsets)
    }
    expect(after).toEqual([
      [2, 3, 3],
      [2, 4, 4],
      [5, 5, 5],
      [5, 6, 6],
    ])
  })

  test('is made durable by flush.ms: so long after a write', async () => {
    const world = await new World({ ...OS, 'flush.ms': '500' }).start()
    await world.sent('a')
    await world.node.pass(400)
    await world.sent('b')
    expect(world.offsets).toEqual([0, 2, 2])
    await world.node.pass(100)
    await world.until(() => world.log.durableOffset === 2)
    await world.sent('c')
    await world.node.pass(600)
    await world.until(() => world.log.durableOffset === 3)
  })

  test('is fsynced and checkpointed in time, so that a start scans nothing older', async () => {
    const world = await new World(OS).start()
    await world.sent('a')
    await world.sent('b')
    await world.node.pass(CHECKPOINT_MS)
    await world.until(() => world.log.durableOffset === 2)
    await world.sent('c')
    await world.restart((disk) => {
      // Within the first batch, whose CRC is wrong now.
      disk.bytesOf(FIRST_SEGMENT)[65]! ^= 1
    })
    expect(world.offsets).toEqual([3, 3, 3])
    expect(await world.sent('d')).toBe(3)
  })

  test('goes with what was in flight when it is deleted', async () => {
    const world = await new World(OS).start()
    const heldBefore = world.node.arenas[0]!.heldBytes()
    await world.sent('a')
    const results = [world.send('b'), world.send('c', -1)]
    await world.node.tick()
    results.push(world.send('d'))
    world.apply({ type: 'RemoveTopicRecord', topicId: uuid(1) })
    const gone = ErrorCode.UnknownTopicOrPartition
    const errors = (await world.node.settle(Promise.all(results))).map(({ error }) => error)
    expect(errors).toEqual([gone, gone, gone])
    const { disk, arenas } = world.node
    await world.until(() => ![...disk.names.keys()].some((path) => path.startsWith('data/t-0')))
    expect(arenas[0]!.heldBytes()).toBe(heldBefore)
  })
})

describe('after a kill', () => {
  test('everything is there, and producers and epochs are known', async () => {
    const world = await new World({ ...OS, 'segment.bytes': '300' }).start()
    const producer = { producerId: 7, producerEpoch: 0 }
    for (let i = 0; i < 9; i++) await world.sent(`${i}`, 1, { ...producer, baseSequence: i })
    await world.restart()
    expect(world.offsets).toEqual([9, 9, 9])
    expect(world.log.leaderEpochs.pairs()).toEqual([[0, 0]])
    // Sent again.
    expect(await world.sent('6', 1, { ...producer, baseSequence: 6 })).toBe(6)
    expect(await world.sent('9', 1, { ...producer, baseSequence: 9 })).toBe(9)
    expect(world.values()).toEqual(Array.from({ length: 10 }, (_, i) => `${i}`))
  })

  test('a batch longer than what is read at a time is', async () => {
    const world = await new World({ ...OS, 'max.message.bytes': '1800000' }).start()
    const long = 'x'.repeat(1_500_000)
    await world.sent('short')
    await world.sent(long)
    await world.sent('short')
    await world.restart()
    expect(world.offsets).toEqual([3, 3, 3])
    expect(world.values().map((value) => value.length)).toEqual([5, long.length, 5])
  })
})

describe('after a power cut', () => {
  const configs = { ...OS, 'segment.bytes': '300' }

  async function nineBatches(): Promise<{ world: World; bases: number[] }> {
    const world = await new World(configs).start()
    for (let i = 0; i < 9; i++) await world.sent(`${i}`)
    const bases = world.log.segments.map(({ baseOffset }) => baseOffset)
    expect(bases).toEqual([0, 4, 8])
    return { world, bases }
  }

  test('what is whole is kept, up to the first batch that is not', async () => {
    const { world } = await nineBatches()
    await world.restart((disk) => {
      disk.bytesOf(FIRST_SEGMENT.replace('0.log', '4.log'))[100]! ^= 1
    })
    expect(world.offsets).toEqual([5, 5, 5])
    expect(world.values()).toEqual(['0', '1', '2', '3', '4'])
    expect(await world.sent('again')).toBe(5)
    await world.restart()
    expect(world.values()).toEqual(['0', '1', '2', '3', '4', 'again'])
  })

  test('what comes after a gap is not, though it is whole', async () => {
    const { world } = await nineBatches()
    await world.restart((disk) => {
      const bytes = disk.bytesOf(FIRST_SEGMENT)
      disk.setBytes(FIRST_SEGMENT, bytes.subarray(0, bytes.length / 2))
      disk.syncNames()
    })
    expect(world.offsets).toEqual([2, 2, 2])
    expect(world.values()).toEqual(['0', '1'])
    // Nor does it come back behind what will be written.
    const { names, durableNames } = world.node.disk
    const later = FIRST_SEGMENT.replace('0.log', '8.log')
    expect([names.has(later), durableNames.has(later)]).toEqual([false, false])
  })
})

describe('durability is changed', () => {
  test('to os: from the next checkpoint on, and what the journal has stays promised', async () => {
    const world = await new World({}).start()
    await world.sent('a', -1)
    world.configure('millrace.durability', 'os')
    const results = [world.send('b', -1), world.send('c', 1)]
    expect(world.log.isDirect).toBe(false)
    await world.until(() => world.log.isDirect)
    await world.node.settle(Promise.all(results))
    const groups = world.journalWrites
    const durable = world.log.durableOffset
    await world.sent('d', -1)
    expect([world.journalWrites, world.log.durableOffset, world.log.highWatermark]).toEqual([groups, durable, 4])
    await world.restart()
    expect(world.values()).toEqual(['a', 'b', 'c', 'd'])
    expect([world.log.isDirect, world.offsets]).toEqual([true, [4, 4, 4]])
  })

  test('to os: not while the durable row would have recovery cut the segment', async () => {
    const world = await new World({}).start()
    await world.sent('a', -1)
    await world.restart()
    // No checkpoint becomes durable.
    world.node.disk.gate = new Promise(() => undefined)
    world.configure('millrace.durability', 'os')
    for (const value of ['b', 'c']) await world.sent(value, -1)
    expect(world.log.isDirect).toBe(false)
    await world.restart()
    expect(world.values()).toEqual(['a', 'b', 'c'])
  })

  test('to durable: committed by the journal before the next response', async () => {
    const world = await new World(OS).start()
    await world.sent('a')
    await world.sent('b')
    expect(world.offsets).toEqual([0, 2, 2])
    world.configure('millrace.durability', 'durable')
    const results = [world.send('c', -1), world.send('d', 1), world.send('e', -1)]
    await world.until(() => world.log.highWatermark > 2)
    expect(world.log.durableOffset).toBeGreaterThanOrEqual(world.log.highWatermark)
    await world.node.settle(Promise.all(results))
    await world.until(() => !world.log.isDirect)
    const groups = world.journalWrites
    await world.sent('f', -1)
    expect([world.journalWrites, ...world.offsets]).toEqual([groups + 1, 6, 6, 6])
    await world.restart()
    expect(world.values()).toEqual(['a', 'b', 'c', 'd', 'e', 'f'])
    expect(world.log.isDirect).toBe(false)
  })

  test('while nothing is sent, too', async () => {
    const world = await new World(OS).start()
    await world.sent('a')
    world.configure('millrace.durability', 'durable')
    await world.until(() => !world.log.isDirect)
    expect(world.offsets).toEqual([1, 1, 1])
    world.configure('millrace.durability', 'os')
    await world.until(() => world.log.isDirect)
    await world.sent('b')
    expect(world.offsets).toEqual([1, 2, 2])
  })
})

describe('the default of the broker', () => {
  const overrides = ['millrace.durability=os', 'log.flush.interval.messages=2']

  test('applies to topics without their own config, and so does the flush default', async () => {
    const world = await new World({}, { overrides }).start()
    await world.sent('a')
    expect([world.log.isDirect, ...world.offsets]).toEqual([true, 0, 1, 1])
    await world.sent('b')
    expect(world.offsets).toEqual([2, 2, 2])
    const durable = await new World({ 'millrace.durability': 'durable' }, { overrides }).start()
    expect(durable.log.isDirect).toBe(false)
  })

  test('does not apply to internal topics', async () => {
    const topic = '__consumer_offsets'
    expect((await new World(OS, { topic, overrides }).start()).log.isDirect).toBe(false)
  })
})
