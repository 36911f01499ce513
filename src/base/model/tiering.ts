// The settings of a topic's tiered storage (KIP-405), as its logs have them. Plain data.

export interface TopicTiering {
  readonly isOn: boolean
  /** This node is configured with a store. */
  readonly hasStore: boolean
  /** Segments are uploaded and evicted. */
  readonly copies: boolean
  /** Tiering is off, and what the tier has is to be deleted. */
  readonly isCleared: boolean
  /** The topic accepts unclean elections, so a leader may truncate a tier that has other leader epochs than its log. */
  readonly mayTruncate: boolean
  /** Retention, compaction and truncation leave the tier alone, as they do after a restore. */
  readonly isPaused: boolean
  readonly localRetentionBytes: number
  readonly localRetentionMs: number
  /** A sealed segment is uploaded once it has reached either lag. */
  readonly copyLagBytes: number
  readonly copyLagMs: number
  /** Only a restored topic has these two. Otherwise they are empty and 0. */
  readonly folder: string
  readonly firstEpoch: number
}

export const NO_TIERING: TopicTiering = {
  isOn: false,
  hasStore: false,
  copies: false,
  isCleared: false,
  mayTruncate: false,
  isPaused: false,
  localRetentionBytes: Number.POSITIVE_INFINITY,
  localRetentionMs: Number.POSITIVE_INFINITY,
  copyLagBytes: 0,
  copyLagMs: 0,
  folder: '',
  firstEpoch: 0,
}
