// What a broker says about its links to other nodes.

/** The reporting broker keeps failing to reach a node. */
export interface FailingLink {
  readonly to: number
  /** The role in which that node listens at `address`. */
  readonly role: 'broker' | 'controller'
  readonly address: string
  /** The reason for the last failure. */
  readonly error: string
  /** The time since the first failure. */
  readonly failingMs: number
}

/** The followers cannot reach the leader, and the best of them may lack acknowledged records. */
export interface StrandedPartition {
  readonly topic: string
  readonly partition: number
  readonly successor: number
  readonly lostCount: number
}

export interface LinkReport {
  readonly failing: readonly FailingLink[]
  /** These brokers and voters have failed or are late in responding, but not for long enough to tell. */
  readonly doubted: readonly number[]
  readonly doubtedVoters: readonly number[]
  /** These are the first of `strandedCount` partitions, with the largest loss first. */
  readonly stranded: readonly StrandedPartition[]
  readonly strandedCount: number
}

export const NO_LINKS: LinkReport = { failing: [], doubted: [], doubtedVoters: [], stranded: [], strandedCount: 0 }
