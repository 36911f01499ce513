// The arguments and results of `Admin`.
import type { ParentWait } from '../../../client/admin/parent-wait.ts'
import type { PartitionName } from '../reports.ts'

/** The options of `createTopic`. The defaults are the brokers'. */
export interface NewTopicOptions {
  /** The number of partitions. */
  readonly partitions?: number
  /** The replication factor. An engine keeps one copy, whatever this says. */
  readonly replicas?: number
  /** Its configs, by Kafka's names. */
  readonly config?: Readonly<Record<string, string | number | boolean>>
}

/** One partition of a topic, with its brokers. */
export interface PartitionDescription {
  /** The partition's number. */
  readonly partition: number
  /** The id of its leader, or null while it has none. */
  readonly leader: number | null
  /** The ids of the brokers that have it. */
  readonly replicas: readonly number[]
  /** The ids of those that are in sync. */
  readonly isr: readonly number[]
}

/** The offset range of one partition. */
export interface PartitionOffsets {
  /** The partition's number. */
  readonly partition: number
  /** The log start offset. */
  readonly start: number
  /** The offset that the next record will get. */
  readonly end: number
}

/** Something that has configs. */
export type ConfigResource =
  | {
      /** A topic's name. */
      readonly topic: string
    }
  | {
      /** A group's id. */
      readonly group: string
    }

/** One group of a cluster. */
export interface GroupListing {
  /** The group's id. */
  readonly group: string
  /** `classic`, `consumer`, `share` or `streams`. */
  readonly type: string
  /** Its state by Kafka's name, such as `Stable` or `Empty`. */
  readonly state: string
}

/** One member of a group. */
export interface MemberDescription {
  /** The id that the group knows it by. */
  readonly memberId: string
  /** The id of a static member, or null. */
  readonly instanceId: string | null
  /** Its client id. */
  readonly clientId: string
  /** The host that it connects from. */
  readonly host: string
  /** Its partitions. */
  readonly partitions: readonly PartitionName[]
}

/** A group's place in one partition. */
export interface GroupOffset extends PartitionName {
  /** The committed offset, or a share group's start offset. It is null if there is none. */
  readonly offset: number | null
  /** The records that the group has yet to finish. It is null without an offset, or without a leader. */
  readonly lag: number | null
}

/** A group with its members and offsets. */
export interface GroupDescription {
  /** Its state by Kafka's name. */
  readonly state: string
  /** Its members. */
  readonly members: readonly MemberDescription[]
  /** Its place in each partition that it reads or has read. */
  readonly offsets: readonly GroupOffset[]
  /** The partitions that it does not get yet, because it must read others first. It is absent if there are none. */
  readonly waits?: readonly ParentWait[]
}

/** A topic, or some of its partitions. */
export interface TopicSelection {
  /** The topic's name. */
  readonly topic: string
  /** The default is all partitions. */
  readonly partitions?: readonly number[]
}

/** A partition's new offset. */
export interface MovedOffset extends PartitionName {
  /** The offset. */
  readonly offset: number
}
