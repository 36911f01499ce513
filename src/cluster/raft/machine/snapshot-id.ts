// Names a snapshot of the metadata log (KIP-630). Plain data.

export interface SnapshotId {
  /** The snapshot covers all records below this offset. */
  readonly endOffset: number
  /** The epoch of the last record that it covers. */
  readonly epoch: number
}
