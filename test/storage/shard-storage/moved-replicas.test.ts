// A replica is reassigned to another broker and back. It then starts empty, whatever a crash has left of the earlier
// one.
import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { LogStartCheckpoint } from '../../../src/storage/shard-storage/disk/log-start-checkpoint.ts'
import { configRecord, partitionChange, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { seededRandom } from '../../kit/random.ts'
import { SmallNode } from '../../simulation/small-node.ts'
import { batchesIn } from '../../simulation/storage/scan.ts'

const DIRECTORY = 'data/t-0'
const HERE = { replicas: [2, 1], isr: [2], directories: [uuid(2002), uuid(2001)] }
const AWAY = { replicas: [2], isr: [2], directories: [uuid(2002)] }

class Follower {
  readonly #configs: Record<string, string>
  node!: SmallNode
  #runs = 0
  #offset = 10

  constructor(configs: Record<string, string>) {
    this.#configs = configs
  }

  async start(disk = new FakeDisk(), where = HERE): Promise<this> {
    const records = [
      topicRecord('t', 1),
      ...Object.entries(this.#configs).map(([key, value]) => configRecord('t', key, value)),
      partitionRecord(1, 0, { leader: 2, leaderEpoch: 3, ...where }),
    ]
    const starts = await LogStartCheckpoint.open(disk, 'data', () => uuid(1))
    this.#offset += records.length
    const metadata = { offset: this.#offset, epoch: 1, records }
    this.node = new SmallNode(disk, 1, ++this.#runs, 1 << 20, metadata, starts)
    await this.node.start()
    return this
  }

  /** Kills the process, and starts it with metadata that places the replica at `where`. */
  restart(where = HERE): Promise<this> {
    return this.start(this.node.disk.afterProcessKill(), where)
  }

  move(where: typeof HERE): void {
    const records = [partitionChange(1, 0, where)]
    this.node.shards[0]!.applyMetadata({ offset: ++this.#offset, epoch: 1, records })
  }

  async until(isSo: () => boolean): Promise<void> {
    for (let ticks = 0; !isSo(); ticks++) {
      expect(ticks, 'the condition is met in time').toBeLessThan(2000)
      await this.node.tick()
    }
  }

  get isOpen(): boolean {
    return this.node.logOf('t', 0) !== null
  }

  /** The leader sends a batch of one record for each value. A log may have to become direct first. */
  async take(...values: string[]): Promise<void> {
    for (const value of values) {
      const { endOffset } = this.node.logOf('t', 0)
      const batch = batchOf([value], { baseOffset: endOffset, leaderEpoch: 3 })
      await this.until(() => this.node.follow('t', 0, batch) === ErrorCode.None)
      await this.until(() => this.node.logOf('t', 0).promisedOffset === endOffset + 1)
    }
  }

  /** The base offsets in the segments, after everything is drained. */
  async offsetsOnDisk(): Promise<number[]> {
    const log = this.node.logOf('t', 0)
    this.node.shards[0]!.relieve()
    await this.until(() => log.drainedOffset === log.endOffset)
    const { disk } = this.node
    const paths = [...disk.names.keys()].filter((path) => /\/t-0\/\d{20}\.log$/.test(path)).sort()
    return paths.flatMap((path) => batchesIn(disk.bytesOf(path), path).map(({ baseOffset }) => baseOffset))
  }
}

describe.each([
  ['that is journaled', {}],
  ['that is direct', { 'millrace.durability': 'os', 'flush.messages': '1' }],
  ['with small segments', { 'segment.bytes': '150' }],
])('a replica %s', (_, configs) => {
  /** Some of its records are in segments, and some in the journal only. */
  async function moved(): Promise<Follower> {
    const follower = await new Follower(configs).start()
    await follower.take('a', 'b', 'c')
    await follower.offsetsOnDisk()
    await follower.take('d', 'e', 'f')
    follower.move(AWAY)
    return follower
  }

  test('is removed when it is reassigned, and starts empty when it is back', async () => {
    const follower = await moved()
    await follower.until(() => !follower.node.disk.names.has(`${DIRECTORY}/partition.metadata`))
    follower.move(HERE)
    await follower.until(() => follower.isOpen)
    expect(follower.node.logOf('t', 0).endOffset).toBe(0)
    await follower.take('A', 'B')
    await follower.restart()
    expect(follower.node.logOf('t', 0).endOffset).toBe(2)
    await follower.take('C')
    expect(await follower.offsetsOnDisk()).toEqual([0, 1, 2])
  })

  test('starts empty when it is back before its files are gone', async () => {
    const follower = await moved()
    follower.move(HERE)
    expect(follower.isOpen).toBe(false)
    await follower.until(() => follower.isOpen)
    await follower.take('A')
    await follower.restart()
    expect(await follower.offsetsOnDisk()).toEqual([0])
  })

  test('is complete or empty after a crash at any moment, if it came back meanwhile', async () => {
    const follower = await moved()
    const random = seededRandom(7)
    for (let ticks = 0; ticks < 60; ticks += 3) {
      for (let i = 0; i < 3; i++) await follower.node.tick()
      const { disk } = follower.node
      for (const left of [disk.afterProcessKill(), disk.afterPowerCut(random)]) {
        const { node } = await new Follower(configs).start(left)
        // Recovery finds all of it, or nothing.
        expect([0, 6], `after ${ticks} ticks`).toContain(node.logOf('t', 0).endOffset)
      }
    }
  })

  test('has what was acknowledged since it came back, also after a power cut', async () => {
    const random = seededRandom(8)
    for (let cut = 0; cut < 6; cut++) {
      const follower = await moved()
      for (let i = 0; i < cut * 4; i++) await follower.node.tick()
      follower.move(HERE)
      await follower.until(() => follower.isOpen)
      await follower.take('A', 'B')
      await follower.start(follower.node.disk.afterPowerCut(random))
      expect(follower.node.logOf('t', 0).endOffset, `cut ${cut}`).toBe(2)
      expect(await follower.offsetsOnDisk()).toEqual([0, 1])
    }
  })
})

test('a replica that recovery has set aside does not replace one that was assigned later', async () => {
  const follower = await new Follower({}).start(undefined, AWAY)
  follower.move(HERE)
  await follower.until(() => follower.isOpen)
  expect(follower.node.disk.names.has(`${DIRECTORY}/partition.metadata`)).toBe(true)
})
