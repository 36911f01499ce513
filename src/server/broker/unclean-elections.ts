// Counts and logs unclean leader elections, after which a partition may lack acknowledged records. Thread: control.

import { RECOVERING } from '../../base/model/protocol-values.ts'
import type { MetadataBatch, MetadataImage } from '../../cluster/metadata/image.ts'

const NAMED_MAX = 10

export class UncleanElections {
  /** The number of unclean elections since this node started. */
  count = 0
  /** Those of them that this node has decided as the active controller. */
  decidedCount = 0
  readonly #warn: (message: string) => void

  constructor(warn: (message: string) => void = () => undefined) {
    this.#warn = warn
  }

  /**
   * `image` has already applied the batch. Only the active controller logs, so that a cluster logs each election once.
   */
  onBatch({ records }: MetadataBatch, image: MetadataImage, isActiveController: boolean): void {
    const names: string[] = []
    const before = this.count
    for (const record of records) {
      if (record.type !== 'PartitionChangeRecord' || record.leaderRecoveryState !== RECOVERING) continue
      this.count++
      if (names.length < NAMED_MAX) names.push(`${image.topics.byId(record.topicId)?.name}-${record.partitionId}`)
    }
    const found = this.count - before
    if (found === 0 || !isActiveController) return
    this.decidedCount += found
    const rest = found > names.length ? ` and ${found - names.length} more` : ''
    this.#warn(`a leader that may lack acknowledged records was elected for ${names.join(', ')}${rest}`)
  }
}
