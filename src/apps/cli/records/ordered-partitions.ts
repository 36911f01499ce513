// The partitions of one topic that `consume` reads without a group. Where a key has moved to another partition, that
// one is paused until the key's earlier records are printed. A paused partition is still located, so its start and its
// end are those of the time of the call.

import type { AssignedPartition } from '../../../client/consumer/assigned-partition.ts'
import type { Reading } from '../../../client/consumer/reading.ts'
import type { FetchedRecord } from '../../../client/records.ts'
import { Failures, ignoreRefusal } from '../../../client/routing/retries.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import type { Precedent } from '../command-feature.ts'
import { COMMAND_FEATURES } from '../features.ts'

type Partition = AssignedPartition<FetchedRecord>

export class OrderedPartitions {
  readonly #reading: Reading<FetchedRecord>
  readonly #leaders: TopicLeaders
  readonly #partitions = new Map<number, Partition>()
  /** The precedents are null until all their cuts are known. */
  readonly #paused = new Map<Partition, readonly Precedent[] | null>()

  constructor(reading: Reading<FetchedRecord>, leaders: TopicLeaders) {
    this.#reading = reading
    this.#leaders = leaders
  }

  /** The partition is paused at least until the next `resumeDue`. */
  begin(index: number, origin: 'from' | 'added'): void {
    const partition = this.#reading.add(this.#leaders, index)
    this.#partitions.set(index, partition)
    this.#paused.set(partition, null)
    this.#reading.setPartitionPaused(partition.name, true)
    this.#reading.begin(partition, origin)
  }

  async resumeDue(): Promise<void> {
    const precedentsOf = this.#paused.values().some((known) => known === null) ? await this.#lookUp() : null
    for (const [partition, known] of this.#paused) {
      const precedents = known ?? precedentsOf!(partition.partition)
      if (precedents.every(this.#isPrinted)) {
        this.#paused.delete(partition)
        this.#reading.setPartitionPaused(partition.name, false)
      } else if (precedents.every(({ cut }) => cut >= 0)) this.#paused.set(partition, precedents)
    }
  }

  /** A parent that the user has not chosen is not waited for. */
  readonly #isPrinted = ({ parent, cut }: Precedent): boolean => {
    const partition = this.#partitions.get(parent)
    if (partition === undefined || partition.isDone) return true
    return cut >= 0 && (partition.work.firstUnfinished?.offset ?? partition.position?.offset ?? -1) >= cut
  }

  async #lookUp(): Promise<(partition: number) => Precedent[]> {
    const { router, topic } = this.#leaders
    const { stopped, outageMs } = this.#reading
    let turn = 0
    const ask = () =>
      router.atAny(turn++, (broker) =>
        Promise.all(COMMAND_FEATURES.map((feature) => feature.precedentsIn?.(broker, topic).catch(ignoreRefusal))),
      )
    const found = await new Failures(topic, router.notify, outageMs).retry(stopped, ask).catch((error) => {
      if (!stopped.aborted) this.#reading.fail(error)
      return []
    })
    return (partition) => found.flatMap((precedentsOf) => precedentsOf?.(partition) ?? [])
  }
}
