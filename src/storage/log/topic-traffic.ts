// Counts a topic's traffic on one shard. The counts belong to the shard and not to a partition, so they stay
// when a partition leaves.

export class TopicTraffic {
  /** These two count the batches that were appended as the leader. */
  inBytes = 0
  inRecords = 0
  /** The bytes of batches in responses to consumers. */
  outBytes = 0

  onAppended(bytes: number, records: number): void {
    this.inBytes += bytes
    this.inRecords += records
  }
}

/** A log has this until its manager has opened it. Nobody reads it. */
export const UNCOUNTED = new TopicTraffic()
