// Names a snapshot of the metadata log (KIP-630). Plain data.

export interface SnapshotId {
  /** All records below this are in it. */
  readonly endOffset: number
  /** The last record in it bears it. */
  readonly epoch: number
}
