// Recovery leaves very many small logs asleep. Some are woken, written and drained while the journal wraps around and
// the power is cut. Others sleep through all runs. No acknowledged record is lost, and a client cannot tell which log
// slept.
import { afterEach, expect, test, vi } from 'vitest'
import { LIMITS } from '../../src/base/config/limits.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import type { MetadataRecord } from '../../src/base/wire/generated/metadata-records.ts'
import { activeProducers } from '../../src/server/shard/reports/active-producers.ts'
import { CheckpointWriter } from '../../src/storage/journal/checkpoint-writer.ts'
import { LogStartCheckpoint } from '../../src/storage/shard-storage/disk/log-start-checkpoint.ts'
import { configRecord, partitionChange, partitionRecord, topicRecord, uuid } from '../cluster/metadata/records.ts'
import { FakeDisk, untilCut } from '../cluster/raft/fake-disk.ts'
import { batchOf } from '../kit/batches.ts'
import { seededRandom } from '../kit/random.ts'
import { type Acked, Client, checkPartition, load, valuesOf } from './many-logs.ts'
import { seedsOf } from './seeds.ts'
import { LoneNode, type SmallNode } from './small-node.ts'

/** Each of two shards has more than recovery opens. */
const PARTITIONS = LIMITS.checkpointDrainsMax * 2 + 400
const LAST = PARTITIONS - 1
const JOURNAL_BYTES = 4 * 256 * 1024
const RUNS = 8
const TICKS_MAX = 10_000
const SEEDS = 1
const QUICK_STOP = 'millrace.stop.drains.max=100'
const NUMBERS = Array.from({ length: PARTITIONS }, (_, partition) => partition)

class History {
  disk = new FakeDisk()
  readonly acked: Acked = NUMBERS.map(() => new Map())
  readonly random: () => number
  readonly records: MetadataRecord[] = [
    topicRecord('busy', 2),
    partitionRecord(2, 0),
    topicRecord('logs', 1),
    ...NUMBERS.map((partition) => partitionRecord(1, partition)),
  ]
  #runs = 0

  constructor(seed = 1) {
    this.random = seededRandom(seed)
  }

  /** Each partition has a record, and the power is cut. */
  async fill(): Promise<this> {
    const node = await this.start(1)
    const client = new Client(node)
    const responses = NUMBERS.map((partition) => {
      this.acked[partition]!.set(0, 'first')
      return client.append(0, partition, batchOf(['first'], { producerId: 7, producerEpoch: 0, baseSequence: 0 }))
    })
    for (const { error } of await node.settle(Promise.all(responses))) expect(error).toBe(ErrorCode.None)
    this.cutPower()
    return this
  }

  async start(shards: number, overrides: readonly string[] = []): Promise<SmallNode> {
    // Each start of a standalone node bumps the leader epoch.
    const records = this.records.map((each) =>
      each.type === 'PartitionRecord' ? { ...each, leaderEpoch: this.#runs } : each,
    )
    const metadata = { offset: records.length, epoch: 1, records }
    const starts = await LogStartCheckpoint.open(this.disk, 'data', () => uuid(1))
    const node = new LoneNode(this.disk, shards, ++this.#runs, JOURNAL_BYTES, metadata, starts, overrides)
    await node.start()
    return node
  }

  cutPower(): void {
    this.disk = this.disk.afterPowerCut(this.random)
  }

  change(node: SmallNode, ...records: MetadataRecord[]): void {
    this.records.push(...records)
    for (const shard of node.shards) shard.applyMetadata({ offset: this.records.length, epoch: 1, records })
  }

  checkAll(node: SmallNode): void {
    for (const partition of NUMBERS) checkPartition(node, this.acked, partition)
  }
}

afterEach(() => void vi.restoreAllMocks())

async function until(node: SmallNode, isDone: () => boolean): Promise<void> {
  for (let ticks = 0; !isDone(); ticks++) {
    expect(ticks).toBeLessThan(TICKS_MAX)
    await node.tick()
  }
}

/** The partitions that have records and no open log. */
function sleepersOf(node: SmallNode): number[] {
  return node.shards.flatMap(({ reports, routes }) =>
    reports
      .logEnds()
      .filter(({ topic, partition }) => routes.topicByName(topic)!.partitions[partition]!.log === null)
      .map(({ partition }) => partition),
  )
}

/** Wraps the journal of the busy partition's shard around, while a client reads now and then. */
async function goRound(history: History, node: SmallNode): Promise<void> {
  const client = new Client(node)
  const batch = batchOf(['x'.repeat(2000)])
  for (let bytes = 0; bytes < JOURNAL_BYTES; bytes += batch.length) {
    const { error } = await node.settle(client.append(0, 0, batch, 'busy'))
    expect(error).toBe(ErrorCode.None)
    if (history.random() % 20 === 0) checkPartition(node, history.acked, history.random() % PARTITIONS)
  }
  client.close()
}

test.each(seedsOf(SEEDS))('sleeping logs lose nothing, seed %i', async (seed) => {
  const history = await new History(seed).fill()
  const { acked, random } = history
  // Otherwise few bases would be written while logs sleep and wake.
  if (seed % 2 === 1) vi.spyOn(CheckpointWriter.prototype, 'isBaseDue', 'get').mockReturnValue(true)
  let sleptCount = 0
  for (let run = 0; run < RUNS; run++) {
    if (random() % 3 === 0) history.disk.operationsLeft = random() % 3000
    await untilCut(async () => {
      const node = await history.start(1 + (random() % 2), [QUICK_STOP])
      sleptCount += sleepersOf(node).length
      const ends = node.shards.flatMap(({ reports }) => reports.logEnds()).filter(({ topic }) => topic === 'logs')
      expect(ends.filter(({ partition, offset }) => offset >= acked[partition]!.size)).toHaveLength(PARTITIONS)
      for (let step = random() % 4; step > 0; step--) {
        if (random() % 2 === 0) await goRound(history, node)
        else await load(node, acked, random, random() % 200)
      }
      if (random() % 3 === 0) await node.close()
    })
    history.cutPower()
  }
  expect(sleptCount).toBeGreaterThan(0)
  history.checkAll(await history.start(1))
})

test('a log that woke and was drained before any row said so is found by its sleeping row', async () => {
  const history = await new History().fill()
  const node = await history.start(1)
  expect(sleepersOf(node)).toContain(LAST)
  const log = node.logOf('logs', LAST)
  await node.settle(node.append(0, 'logs', LAST, batchOf(['second'])))
  node.shards[0]!.relieveMemory()
  await until(node, () => log.drainedOffset === 2)
  history.cutPower()
  const again = await history.start(1)
  expect(sleepersOf(again)).not.toContain(LAST)
  expect([...valuesOf(again, LAST).values()]).toEqual(['first', 'second'])
})

test('a log that slept through two starts knows its producer, its epochs and its size', async () => {
  const history = await new History().fill()
  await history.start(1)
  history.cutPower()
  const node = await history.start(2)
  expect(sleepersOf(node)).toEqual(expect.arrayContaining([LAST - 1, LAST]))
  const sizes = node.shards.flatMap(({ reports }) => reports.logSizes()).map(({ bytes }) => bytes)
  const first = batchOf(['first'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  expect(sizes).toEqual(NUMBERS.map(() => first.length))

  const requested = [{ topic: 'logs', partition: LAST - 1 }]
  expect(node.shards.flatMap(({ routes }) => activeProducers(routes, requested)[0]!)).toMatchObject([{ producerId: 7 }])
  expect(await node.settle(node.append(0, 'logs', LAST, first))).toEqual({ error: ErrorCode.None, baseOffset: 0 })
  const { endOffset, leaderEpochs } = node.logOf('logs', LAST)
  expect(endOffset).toBe(1)
  expect(leaderEpochs.pairs()).toEqual([
    [0, 0],
    [2, 1],
  ])
})

test.each([
  ['millrace.durability', 'os'],
  ['cleanup.policy', 'compact'],
])('logs wake when their topic gets %s=%s, and sleep no more', async (name, value) => {
  const history = await new History().fill()
  const node = await history.start(1)
  history.change(node, configRecord('logs', name, value))
  expect(sleepersOf(node)).toEqual([])
  history.cutPower()
  const again = await history.start(1)
  expect(sleepersOf(again)).toEqual([])
  history.checkAll(again)
})

test('a log wakes when it loses its leader', async () => {
  const history = await new History().fill()
  const node = await history.start(1)
  history.change(node, partitionChange(1, LAST, { leader: -1 }))
  expect(node.logOf('logs', LAST).partition.isLeader).toBe(false)
  expect(sleepersOf(node)).toContain(LAST - 1)
})

test('the logs of a deleted topic do not return in a topic of that name', async () => {
  const history = await new History().fill()
  const node = await history.start(1)
  const recreated = [topicRecord('logs', 3), ...NUMBERS.map((partition) => partitionRecord(3, partition))]
  history.change(node, { type: 'RemoveTopicRecord', topicId: uuid(1) }, ...recreated)
  expect(node.shards[0]!.reports.logEnds()).toEqual([])
  history.cutPower()
  expect((await history.start(1)).shards[0]!.reports.logEnds()).toEqual([])
})

test('retention wakes every log, and deletes what is old', async () => {
  const history = await new History().fill()
  const node = await history.start(1, ['log.initial.task.delay.ms=1000', 'log.retention.ms=500'])
  expect(sleepersOf(node)).toContain(LAST)
  await node.pass(1000)
  await until(node, () => sleepersOf(node).length === 0)
  await until(node, () => NUMBERS.every((partition) => node.logOf('logs', partition).logStartOffset === 1))
  history.cutPower()
  expect((await history.start(1)).logOf('logs', LAST)).toMatchObject({ logStartOffset: 1, endOffset: 1 })
})

test('a shutdown that may drain all logs leaves none asleep', async () => {
  const history = await new History().fill()
  const node = await history.start(2, ['millrace.stop.drains.max=-1'])
  expect(sleepersOf(node)).not.toEqual([])
  await node.close()
  expect(NUMBERS.filter((partition) => node.logOf('logs', partition).drainedOffset === 1)).toEqual(NUMBERS)
})
