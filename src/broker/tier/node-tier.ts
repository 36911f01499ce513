// A broker's tiered storage outside its shards: the thread, the deletions, its other duties, and the report about all of it.
//
// Thread: control.
import { tieredTopics } from '../../metadata/protections.ts'
import { type TierReport, totalOf } from '../../tier/contract.ts'
import { StoreDuties } from './store-duties.ts'
import { TierDeletions, type TierDeletionsOptions } from './tier-deletions.ts'
import { TierThread } from './tier-thread.ts'

export interface NodeTierOptions extends Omit<TierDeletionsOptions, 'relay'> {
  readonly holds: SharedArrayBuffer
  readonly onFatal: (error: Error) => void
}

export class NodeTier {
  readonly thread: TierThread
  /** These two are null without a store. */
  readonly duties: StoreDuties | null
  readonly deletions: TierDeletions | null
  readonly #options: NodeTierOptions

  constructor(options: NodeTierOptions) {
    const { settings, directory, holds, log, onFatal } = options
    this.#options = options
    this.thread = new TierThread({ settings, cacheDirectory: directory, holds }, log, onFatal)
    this.duties = settings.tier && new StoreDuties({ ...options, relay: this.thread.relay })
    this.deletions = settings.tier && new TierDeletions({ ...options, relay: this.thread.relay })
  }

  get isUsed(): boolean {
    return (
      Boolean(this.deletions?.problem || this.duties?.problems.length) || tieredTopics(this.#options.image).length > 0
    )
  }

  report(shards: readonly { readonly tier: TierReport }[]): TierReport {
    const problem =
      this.deletions === null ? 'there are tiered topics, but millrace.tier.url is not set' : this.deletions.problem
    const problems = [problem ?? [], this.duties?.problems ?? []].flat()
    return totalOf([...shards.map(({ tier }) => tier), { problem: problems[0] ?? null, failures: problems.length }])
  }

  /** The shards must have ended. */
  async close(): Promise<void> {
    await Promise.all([this.deletions?.close(), this.thread.close()])
  }
}
