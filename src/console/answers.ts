// What the console's page is told: the JSON of each of its answers. Types alone, since the page is compiled without Node.
import type { Status as ClusterStatus } from '../cli/health/report.ts'

/** Text of a client, or bytes that are none. */
export interface ShownBytes {
  /** The whole length. */
  readonly bytes: number
  /** Its beginning, if it is text. */
  readonly text?: string
  /** Its beginning, if it is not. */
  readonly hex?: string
}

export interface Refused {
  readonly error: string
}

/** What the page may do. */
export interface Access {
  readonly nodeId: number
  /** Whether a token is set, without which nothing can be changed. */
  readonly hasToken: boolean
  /** Whether the request had the token. */
  readonly mayChange: boolean
}

/** `lacking` has only the first of these partitions. */
export interface Status extends ClusterStatus {
  readonly lackingCount: number
}

/** What the node has done since its start; two of them make a rate. */
export interface Load {
  readonly atMs: number
  readonly connections: number
  readonly writtenBytes: number
  readonly writtenRecords: number
  readonly readBytes: number
  /** How often something took as long as `bucketEndsMs` says, the last without an end. */
  readonly produces: readonly number[]
  readonly syncs: readonly number[]
  readonly bucketEndsMs: readonly (number | null)[]
}

/** A part of a list, of which there may be more. */
export interface Page<Row> {
  readonly rows: readonly Row[]
  /** As many fit the search. */
  readonly found: number
  readonly total: number
  /** Why rows or values are missing. */
  readonly problems?: readonly string[]
}

export interface TopicRow {
  readonly topic: string
  readonly partitions: number
  readonly replicas: number
  readonly isInternal: boolean
  /** One replica of each partition counts. It is null if a partition's leader does not respond. */
  readonly bytes: number | null
  /** Partitions without a leader, or with replicas that are not in sync. */
  readonly lacking: number
}

export interface PartitionRow {
  readonly partition: number
  readonly leader: number | null
  readonly replicas: readonly number[]
  readonly inSync: readonly number[]
  readonly beginOffset: number | null
  readonly endOffset: number | null
  /** Of its leader. */
  readonly bytes: number | null
}

export interface ConfigRow {
  readonly name: string
  readonly value: string | null
  readonly source: string
  readonly isReadOnly: boolean
}

export interface GroupRow {
  readonly group: string
  readonly state: string
  /** Null: its coordinator does not say. */
  readonly members: number | null
  readonly topics: number | null
  /** Null: nothing is committed, or the lag is unknown. */
  readonly lag: number | null
  readonly isLagUnknown: boolean
}

export interface GroupAnswer {
  readonly group: string
  readonly state: string
  readonly protocol: string
  readonly atMs: number
  /** Null: the end of a partition is unknown, and `problems` says why. */
  readonly lag: number | null
  /** Sums over its partitions: two answers make rates. They are null with the lag. */
  readonly committed: number | null
  readonly written: number | null
  readonly problems: readonly string[]
  readonly members: readonly {
    readonly memberId: string
    readonly instanceId: string | null
    readonly host: string
    readonly clientId: string
    readonly partitions: number | null
  }[]
  readonly memberCount: number
  /** Unknown lags first, then the greatest. */
  readonly offsets: readonly {
    readonly topic: string
    readonly partition: number
    readonly currentOffset: number | null
    readonly logEndOffset: number | null
    readonly lag: number | null
    readonly clientId: string | null
  }[]
  readonly offsetCount: number
}

export interface Message {
  readonly partition: number
  readonly offset: number
  /** Null: it has none. */
  readonly timestampMs: number | null
  readonly key: ShownBytes | null
  readonly value: ShownBytes | null
  readonly headers: readonly { readonly name: string; readonly value: ShownBytes | null }[]
  readonly headerCount: number
}

export interface Messages {
  readonly messages: readonly Message[]
  /** Where to go on, for `at`. Null: there are no more. */
  readonly next: string | null
  readonly searched: number
  /** Partitions of the topic that were left out. */
  readonly leftOut: number
  /** Partitions and batches that could not be read. */
  readonly problems: readonly string[]
}

export interface MoveRow {
  readonly topic: string
  readonly partition: number
  readonly currentOffset: number | null
  readonly newOffset: number
}
