// Finds the end offsets of any number of partitions for one report, a page at a time and in bounded memory.
//
// Owner: the shard.
import { LATEST } from '../../../base/model/offset-marks.ts'
import type { PartitionName } from '../../api/define-api.ts'
import { LeaderOffsets, type LeaderOffsetsOptions, REPORT_MS_MAX } from '../inter-broker/leader-offsets.ts'
import type { EndOffset } from './worst-lags.ts'

/** Many groups read the same partitions, so this many end offsets are kept. That takes a few megabytes. */
const KEPT_MAX = 50_000

export class EndOffsets {
  /** These leaders have let a request time out. Waiting for them again on each page would take minutes. */
  readonly silentLeaders = new Set<number>()
  readonly #options: LeaderOffsetsOptions
  readonly #byTopic = new Map<string, Map<number, EndOffset>>()
  #keptCount = 0

  constructor(options: LeaderOffsetsOptions) {
    this.#options = options
  }

  /** A page takes half of a report's time at most, so that a leader that hangs leaves time for the rest. */
  async of(page: readonly PartitionName[]): Promise<EndOffset[]> {
    if (this.#keptCount > KEPT_MAX) {
      this.#byTopic.clear()
      this.#keptCount = 0
    }

    const deadlineMs = this.#options.clock.nowMs() + REPORT_MS_MAX / 2
    const leaders = new LeaderOffsets(this.#options, deadlineMs, this.silentLeaders)
    const missing = page.filter(({ topic, partition }) => !this.#byTopic.get(topic)?.has(partition))
    const results = await Promise.all(missing.map(({ topic, partition }) => leaders.lookUp(topic, partition, LATEST)))
    for (const [i, found] of results.entries()) {
      const { topic, partition } = missing[i]!
      const ofTopic = this.#byTopic.get(topic) ?? new Map<number, EndOffset>()
      this.#byTopic.set(topic, ofTopic.set(partition, 'unknown' in found ? found : found.offset))
    }
    this.#keptCount += missing.length

    return page.map(({ topic, partition }) => this.#byTopic.get(topic)!.get(partition)!)
  }
}
