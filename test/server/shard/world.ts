// One partition on one shard, whose disk does one step for each tick. Tests see the responses to a client, and the
// disk's contents.
import { expect } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { COUNTER } from '../../../src/base/observe/counters.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { LogStartCheckpoint } from '../../../src/storage/shard-storage/disk/log-start-checkpoint.ts'
import { configRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf, recordsIn } from '../../kit/batches.ts'
import { type Appended, SmallNode } from '../../simulation/small-node.ts'

const JOURNAL_BYTES = 16 << 20

export class World {
  node!: SmallNode
  readonly #configs: Record<string, string>
  readonly #overrides: string[]
  readonly #topic: string
  #runs = 0
  #metadataOffset = 10

  constructor(configs: Record<string, string>, { topic = 't', overrides = [] as string[] } = {}) {
    this.#configs = { ...configs }
    this.#topic = topic
    this.#overrides = overrides
  }

  async start(disk = new FakeDisk(), { mayBeDamaged = false, isUntorn = false } = {}): Promise<this> {
    const configs = Object.entries(this.#configs).map(([name, value]) => configRecord(this.#topic, name, value))
    const records = [topicRecord(this.#topic, 1), ...configs, partitionRecord(1, 0)]
    const metadata = { offset: this.#metadataOffset, epoch: 1, records }
    const starts = await LogStartCheckpoint.open(disk, 'data', (name) => (name === this.#topic ? uuid(1) : undefined))
    this.node = new SmallNode(disk, 1, ++this.#runs, JOURNAL_BYTES, metadata, starts, this.#overrides)
    if (isUntorn) this.node.untornTopics.push(uuid(1))
    await this.node.start({ mayBeDamaged })
    return this
  }

  /** Restarts on the files that a killed process leaves, after `damage` has changed them. */
  restart(damage: (disk: FakeDisk) => void = () => undefined, options = {}): Promise<this> {
    const disk = this.node.disk.afterProcessKill()
    damage(disk)
    return this.start(disk, options)
  }

  get log(): PartitionLog {
    return this.node.logOf(this.#topic, 0)
  }

  get journalWrites(): number {
    return this.node.shards[0]!.counters.get(COUNTER.journalGroups)
  }

  /** The durable offset, the high watermark and the log end offset. */
  get offsets(): number[] {
    const { durableOffset, highWatermark, endOffset } = this.log
    return [durableOffset, highWatermark, endOffset]
  }

  send(value: string, acks = 1, options = {}): Promise<Appended> {
    return this.node.append(0, this.#topic, 0, batchOf([value], options), acks)
  }

  async sent(value: string, acks = 1, options = {}): Promise<number> {
    const { error, baseOffset } = await this.node.settle(this.send(value, acks, options))
    expect(error).toBe(ErrorCode.None)
    return baseOffset
  }

  apply(...records: MetadataRecord[]): void {
    this.node.shards[0]!.applyMetadata({ offset: ++this.#metadataOffset, epoch: 1, records })
  }

  configure(name: string, value: string): void {
    this.#configs[name] = value
    this.apply(configRecord(this.#topic, name, value))
  }

  async until(condition: () => boolean): Promise<void> {
    for (let ticks = 0; !condition(); ticks++) {
      expect(ticks, 'the condition becomes true').toBeLessThan(1000)
      await this.node.tick()
    }
  }

  /** The values in the segment files, in order. */
  values(): string[] {
    const { disk } = this.node
    const paths = [...disk.names.keys()].filter((path) => /\/t-0\/\d{20}\.log$/.test(path)).sort()
    return paths.flatMap((path) => recordsIn(Buffer.from(disk.bytesOf(path))).map(({ value }) => value))
  }
}
