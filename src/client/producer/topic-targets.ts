// The partitions of one topic that a producer appends to, and the choice among them.
import { casualUint32 } from '../../base/lib/real-env.ts'
import { type KeyHash, UNPLACED } from '../../base/model/key-hashes.ts'
import { type EngineError, TopicNotFoundError } from '../log/errors.ts'
import type { RecordInput } from '../log/records.ts'
import { partitionOfKey } from '../partitioner.ts'
import type { Accumulator } from './accumulator.ts'
import { AwaitedAppend } from './awaited-append.ts'
import type { AppendLog, AppendTarget, BatchSink } from './batch.ts'

/** A topic as the engine's shards or a cluster's leaders serve it. */
export interface TopicSinks {
  readonly name: string
  readonly batchBytesMax: number
  partitionCount(): number
  /** A topic may take a key only where this hash puts it. */
  requiredHash?(): KeyHash | null
  hasLeader(partition: number): boolean
  sinkOf(partition: number): BatchSink
}

export class TopicTargets implements AppendLog {
  readonly accumulator: Accumulator
  readonly sinks: TopicSinks
  readonly batchBytesMax: number
  batchBytes: number
  unflushed = new AwaitedAppend()
  unreported: EngineError | null = null
  readonly #targets: AppendTarget[] = []
  #flushing: Promise<unknown> = Promise.resolve()
  #sticky: AppendTarget | null = null
  /** The first turn is random, so that many short runs spread their records too. */
  #turn = casualUint32()

  constructor(accumulator: Accumulator, sinks: TopicSinks) {
    this.accumulator = accumulator
    this.sinks = sinks
    this.batchBytes = accumulator.options.batchBytes
    this.batchBytesMax = sinks.batchBytesMax
  }

  at(partition: number): AppendTarget {
    return this.#targets[partition] ?? this.#add(partition)
  }

  /** Records without a key stay with one partition until its batch closes. */
  ofKey(key: RecordInput['key'], chosenHash: KeyHash | null = null): AppendTarget {
    const partition = key === null || key === undefined ? UNPLACED : this.partitionOf(key, chosenHash)
    if (partition !== UNPLACED) return this.at(partition)
    if (this.#sticky === null || this.#sticky.open === null) this.#sticky = this.at(this.#leastLoaded())
    return this.#sticky
  }

  /** Returns UNPLACED if the hash leaves the choice to the producer. */
  partitionOf(key: Uint8Array | string, chosenHash: KeyHash | null): number {
    const { sinks } = this
    return partitionOfKey(key, sinks.partitionCount(), chosenHash ?? sinks.requiredHash?.() ?? 'murmur2')
  }

  /** Resolves when all earlier records are acknowledged. Each failure rejects one flush. */
  async flush(): Promise<void> {
    const { unflushed } = this
    this.unflushed = new AwaitedAppend()
    this.unreported = null
    this.accumulator.closeAll(this)
    const done = this.#flushing.then(() => unflushed.settled())
    this.#flushing = done.catch(() => undefined)
    await done
  }

  /** Chooses among the partitions that have a leader, if any has. Equals take turns. */
  #leastLoaded(): number {
    const count = this.sinks.partitionCount()
    const loadOf = (partition: number) =>
      this.sinks.hasLeader(partition) ? (this.#targets[partition]?.closedCount ?? 0) : Number.POSITIVE_INFINITY
    let best = this.#turn % count
    for (let i = 1; i < count && loadOf(best) > 0; i++) {
      const partition = (this.#turn + i) % count
      if (loadOf(partition) < loadOf(best)) best = partition
    }
    this.#turn = best + 1
    return best
  }

  #add(given: number): AppendTarget {
    this.accumulator.check()
    const { sinks } = this
    const name = `${sinks.name}-${given}`
    const count = sinks.partitionCount()
    const partition = Number(given)
    if (!/^(0|[1-9]\d*)$/.test(`${given}`) || partition >= count)
      throw new TopicNotFoundError(`there is no ${name}: ${sinks.name} has ${count} partitions, from 0 on`)
    const sink = sinks.sinkOf(partition)
    const target = { log: this, partition, name, sink, open: null, closedCount: 0, acknowledgedOffset: 0 }
    this.#targets[partition] = target
    return target
  }
}
