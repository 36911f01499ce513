// Keeps a value for each partition, by topic id and number. A look-up allocates nothing, because a start looks up every
// partition several times.
import type { Uuid } from './uuid.ts'

export class PartitionMap<Value> {
  readonly #byTopic = new Map<Uuid, Map<number, Value>>()

  get isEmpty(): boolean {
    return this.#byTopic.size === 0
  }

  get(topicId: Uuid, partition: number): Value | undefined {
    return this.#byTopic.get(topicId)?.get(partition)
  }

  set(topicId: Uuid, partition: number, value: Value): void {
    const values = this.#byTopic.get(topicId)
    if (values === undefined) this.#byTopic.set(topicId, new Map([[partition, value]]))
    else values.set(partition, value)
  }

  /** Removes the partition's value, and returns it. */
  take(topicId: Uuid, partition: number): Value | undefined {
    const values = this.#byTopic.get(topicId)
    const value = values?.get(partition)
    if (values?.delete(partition) && values.size === 0) this.#byTopic.delete(topicId)
    return value
  }

  /** Removes the values of all partitions of the topic, and returns them. */
  takeTopic(topicId: Uuid): Iterable<Value> {
    const values = this.#byTopic.get(topicId)?.values() ?? []
    this.#byTopic.delete(topicId)
    return values
  }

  forEach(visit: (value: Value, topicId: Uuid, partition: number) => void): void {
    for (const [topicId, values] of this.#byTopic) {
      for (const [partition, value] of values) visit(value, topicId, partition)
    }
  }

  values(): Value[] {
    return [...this.#byTopic.values()].flatMap((values) => [...values.values()])
  }
}

export type ReadonlyPartitionMap<Value> = Omit<PartitionMap<Value>, 'set' | 'take' | 'takeTopic'>
