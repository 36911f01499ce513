// Names a log's partition and directory. Plain data.

export interface LogIdentity {
  topic: string
  topicId: string
  partition: number
  /** The directory of the segments, which is created with the first file. */
  directory: string
}
