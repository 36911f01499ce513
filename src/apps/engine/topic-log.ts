// A topic of the engine: it has a durability, and an append that promises an fsync.
import { NotDurableError } from '../../client/log/errors.ts'
import type { NewRecord } from '../../client/log/records.ts'
import type { TopicTargets } from '../../client/producer/topic-targets.ts'
import { type AppendOptions, expectedOffsetOf, Topic, type TopicParts } from '../node-api/topic.ts'

/**
 * The promise for a record that `flush` or an awaited append has acknowledged. With `durable` it is fsynced, and
 * survives a power cut. With `os` it is in the page cache, and survives a crash of the process.
 */
export type Durability = 'durable' | 'os'

/** A topic of an open engine; `Engine.topic` makes it. It needs no closing. */
export class TopicLog<Value = Uint8Array | string> extends Topic<Value> {
  readonly #targets: TopicTargets
  readonly #durability: () => Durability

  /** @internal */
  constructor(parts: TopicParts, durability: () => Durability) {
    super(parts)
    this.#targets = parts.targets
    this.#durability = durability
  }

  /** The topic's durability. */
  get durability(): Durability {
    return this.#durability()
  }

  /**
   * Appends a record, and resolves to its offset once it is fsynced. Concurrent calls share an fsync, and the records
   * of a partition keep their order. Rejects with a `NotDurableError` in a topic whose durability is `os`.
   */
  appendDurable(partition: number, record: NewRecord<Value>, options?: AppendOptions): Promise<number> {
    try {
      if (this.durability === 'os')
        throw new NotDurableError(`${this.name} is a topic of durability os: nothing syncs it`)
      const { accumulator } = this.#targets
      const target = this.#targets.at(partition)
      const expectedOffset = expectedOffsetOf('appendDurable', options)
      const batch =
        expectedOffset === undefined
          ? accumulator.put(target, this.encoded(record))
          : accumulator.putAt(target, [this.encoded(record)], expectedOffset)
      return accumulator.awaitRecords(batch, 1).promiseOffset(batch.recordCount - 1)
    } catch (error) {
      return Promise.reject(error)
    }
  }
}
