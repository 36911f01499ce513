// Defines what this folder reads from a cluster. It is plain JSON, and the names of its members are a stored format.

import type { TopicPartition } from '../../client/partitions.ts'
import type { StoredRecord } from '../registry/state/records.ts'

export interface SavedOffset extends TopicPartition {
  readonly offset: number
  readonly metadata: string
}

export interface SavedGroup {
  readonly groupId: string
  readonly isShareGroup: boolean
  /** These are the committed offsets of a consumer group, or the start offsets of a share group. */
  readonly offsets: readonly SavedOffset[]
}

/** The dynamic configs of a broker, of all brokers, of a group, or of a subscription to client metrics. */
export interface SavedResource {
  readonly resourceType: number
  /** As in Kafka's protocol, the empty name stands for the default of all brokers. */
  readonly resourceName: string
  /** A sensitive config has the value null, because DescribeConfigs does not reveal it. */
  readonly configs: Readonly<Record<string, string | null>>
}

/** The content of `_schemas`, the topic in which the schema registry keeps all that it knows. */
export interface SavedSchemas {
  readonly topicId: string
  /** The topic has been read up to this offset, so the next read can continue there. */
  readonly endOffset: number
  /** The list has the last record of each key, in the order of the log. */
  readonly records: readonly StoredRecord[]
}
