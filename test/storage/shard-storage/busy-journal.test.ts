// How load affects the journal's size and the page cache, on a real shard over a fake disk.
import { describe, expect, test } from 'vitest'
import { COUNTER } from '../../../src/base/observe/counters.ts'
import { partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { seededRandom } from '../../kit/random.ts'
import { GrowingNode, type SmallNode } from '../../simulation/small-node.ts'

const JOURNAL_BYTES = 4 * 64 * 1024
const BATCH = batchOf(['v'.repeat(6000)])
const METADATA = { offset: 10, epoch: 1, records: [topicRecord('logs', 1), partitionRecord(1, 0)] }

async function startOn(disk: FakeDisk, run = 1): Promise<SmallNode> {
  const node = new GrowingNode(disk, 1, run, JOURNAL_BYTES, METADATA, null, [], 64 << 20)
  await node.start()
  return node
}

/** Eight batches fill a journal file. */
async function load(node: SmallNode, batches: number, afterEach = async (): Promise<void> => undefined): Promise<void> {
  for (let i = 0; i < batches; i++) {
    expect((await node.settle(node.append(0, 'logs', 0, BATCH))).error).toBe(0)
    await afterEach()
  }
}

async function idle(node: SmallNode, ms = 0): Promise<void> {
  await node.pass(ms)
  for (let i = 0; i < 100; i++) await node.tick()
}

const journalFiles = ({ disk }: SmallNode) => [...disk.names.keys()].filter((path) => path.includes('.journal-')).length
const counted = (node: SmallNode, counter: number) => node.shards[0]!.counters.get(counter)

describe('the journal', () => {
  test('grows under load up to its limit, and shrinks two minutes after it', async () => {
    const node = await startOn(new FakeDisk())
    await load(node, 200)
    await idle(node, 100_000)
    expect([journalFiles(node), counted(node, COUNTER.journalSizeBytes)]).toEqual([7, (JOURNAL_BYTES / 4) * 7])
    await idle(node, 20_000)
    expect([journalFiles(node), counted(node, COUNTER.journalSizeBytes)]).toEqual([4, JOURNAL_BYTES])
    await load(node, 1)
    const next = await startOn(node.disk.afterPowerCut(seededRandom(1)), 2)
    expect(next.logOf('logs', 0).endOffset).toBe(201)
  })

  test('shrinks while a write is in flight to a retired file', async () => {
    const node = await startOn(new FakeDisk())
    await load(node, 200)
    await idle(node)
    while (!node.isInGrownFile) await load(node, 1)
    node.isDiskStuck = true
    const appended = node.append(0, 'logs', 0, BATCH)
    await idle(node, 120_000)
    expect(journalFiles(node)).toBe(7)
    node.isDiskStuck = false
    await node.settle(appended)
    await idle(node)
    expect(journalFiles(node)).toBe(4)
  })

  test('stays small under a slow load', async () => {
    const node = await startOn(new FakeDisk())
    await load(node, 100, () => node.pass(200))
    expect(journalFiles(node)).toBe(4)
  })

  test('is replayed from all its files after a power cut, and begins small again', async () => {
    const node = await startOn(new FakeDisk())
    await load(node, 200)
    const next = await startOn(node.disk.afterPowerCut(seededRandom(1)), 2)
    await idle(next)
    expect([journalFiles(node), journalFiles(next), next.logOf('logs', 0).endOffset]).toEqual([7, 4, 200])
  })

  test('shrinks when the disk is full, and grows only into space that can be spared', async () => {
    const node = await startOn(new FakeDisk())
    await load(node, 200)
    node.disk.bytesFree = JOURNAL_BYTES
    await node.pass(1000)
    await node.settle(node.append(0, 'logs', 0, BATCH))
    await idle(node)
    expect(journalFiles(node)).toBe(4)
    node.disk.bytesFree = 3 * JOURNAL_BYTES
    await idle(node, 1000)
    await load(node, 100)
    expect(journalFiles(node)).toBe(4)
  })
})

describe('a drain', () => {
  async function drainedWith(read: (node: SmallNode) => void) {
    const node = await startOn(new FakeDisk())
    let leastInMemory = Number.POSITIVE_INFINITY
    read(node)
    await load(node, 10)
    await load(node, 60, async () => {
      read(node)
      for (let i = 0; i < 3; i++) await node.tick()
      leastInMemory = Math.min(leastInMemory, node.logOf('logs', 0).tail?.count ?? 0)
    })
    return { uncachedShare: counted(node, COUNTER.uncachedBytes) / counted(node, COUNTER.drainedBytes), leastInMemory }
  }

  test('bypasses the page cache, and keeps nothing, if there is no reader', async () => {
    expect(await drainedWith(() => undefined)).toEqual({ uncachedShare: 1, leastInMemory: 0 })
  })

  test('keeps the newest batches in memory, and the others in the page cache, for a reader', async () => {
    const drained = await drainedWith((node) => node.logOf('logs', 0).writes.onRead())
    expect(drained).toEqual({ uncachedShare: 0, leastInMemory: 2 })
  })

  test('goes through the page cache until its reader has been away for a quarter of an hour', async () => {
    const node = await startOn(new FakeDisk())
    node.logOf('logs', 0).writes.onRead()
    await load(node, 20)
    await idle(node, 14 * 60_000)
    await load(node, 200)
    expect(counted(node, COUNTER.uncachedBytes)).toBe(0)
    await idle(node, 61_000)
    await load(node, 20)
    expect(counted(node, COUNTER.uncachedBytes)).toBeGreaterThan(0)
  })
})
