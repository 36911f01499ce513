// The JSON responses of the console's HTTP API. This file has only types, because the page is compiled without Node.

import type { ShardsReport, TrafficReport } from '../../base/model/private-calls.ts'
import type { ShownBytes } from '../../base/model/shown-bytes.ts'
import type { Status as ClusterStatus } from '../../client/admin/health/report.ts'
import type { ParentWait } from '../../client/admin/parent-wait.ts'
import type { PastRebalance } from '../../client/admin/rebalances.ts'

export type { ShownBytes }

export interface ErrorResponse {
  readonly error: string
  /** The ACLs do not allow the user this. */
  readonly isDenied?: true
}

/** `token` is the node's token, which is sent as it is. The others begin a session. */
export type LoginMethod = 'password' | 'jwt' | 'token'

export interface LoginMethods {
  readonly methods: readonly LoginMethod[]
}

export interface LoggedIn {
  readonly user: string
  /** The session's bearer token. */
  readonly token: string
  readonly expiresAtMs: number
}

/** The page learns from this who is logged in, and where. */
export interface Access {
  readonly nodeId: number
  /** It is absent on a node without a schema registry. */
  readonly hasRegistry?: true
  /** The user of the request's session. It is null for the holder of the token. */
  readonly user: string | null
}

/** `lacking` holds only the first of the `lackingCount` unhealthy partitions. */
export interface Status extends ClusterStatus {
  readonly lackingCount: number
}

/** The node's counters since its start. Two samples give a rate. */
export interface Load {
  /** It changes when the node restarts. */
  readonly startedAtMs: number
  readonly atMs: number
  readonly connections: number
  readonly writtenBytes: number
  readonly writtenRecords: number
  readonly readBytes: number
  /** Latency histograms, with the bucket bounds in `bucketEndsMs`. The last bucket is unbounded. */
  readonly produces: readonly number[]
  readonly syncs: readonly number[]
  readonly bucketEndsMs: readonly (number | null)[]
}

export interface ClusterLoad {
  readonly atMs: number
  /** Where `load` is null, `problem` says why. */
  readonly nodes: readonly { readonly node: number; readonly load: Load | null; readonly problem: string | null }[]
}

export interface ClusterTraffic {
  /** Where `traffic` is null, `problem` says why. */
  readonly nodes: readonly {
    readonly node: number
    readonly traffic: TrafficReport | null
    readonly problem: string | null
  }[]
}

export interface BrokerResponse {
  readonly node: number
  readonly address: string
  readonly rack: string | null
  readonly isFenced: boolean
  /** It is null if the broker does not respond. */
  readonly disks: readonly DiskRow[] | null
  readonly problems: readonly string[]
}

/** Where `report` is null, `problem` says why. */
export interface ShardsResponse {
  readonly report: ShardsReport | null
  readonly problem: string | null
}

/** A log directory. Its numbers are null if it has failed. */
export interface DiskRow {
  readonly path: string
  readonly hasFailed: boolean
  readonly replicas: number | null
  /** The size of those replicas. */
  readonly bytes: number | null
  readonly totalBytes: number | null
  readonly usableBytes: number | null
}

export interface UserRow {
  readonly name: string
  readonly credentials: readonly { readonly mechanism: string; readonly iterations: number }[]
}

export type AclRow = Readonly<
  Record<'principal' | 'resourceType' | 'resourceName' | 'patternType' | 'permission' | 'operation' | 'host', string>
>

export interface QuotaRow {
  readonly entity: string
  readonly key: string
  readonly value: number
}

export interface TopicResponse {
  readonly topic: string
  readonly partitions: number
  /**
   * The sum of the end offsets less the start offsets, or null if one is unknown. The topic has at most so many
   * records.
   */
  readonly offsets: number | null
  readonly problems: readonly string[]
}

export interface ResetResponse {
  readonly partitions: readonly {
    readonly partition: number
    readonly currentOffset: number | null
    readonly newOffset: number
  }[]
}

/** One page of a list. */
export interface Page<Row> {
  readonly rows: readonly Row[]
  /** The number of rows that match the search. */
  readonly found: number
  readonly total: number
  /** The reasons why rows or values are missing. */
  readonly problems?: readonly string[]
}

export interface TopicRow {
  readonly topic: string
  readonly partitions: number
  readonly replicas: number
  readonly isInternal: boolean
  /** One replica of each partition counts. It is null if a partition's leader does not respond. */
  readonly bytes: number | null
  /** The number of offline and under-replicated partitions. */
  readonly lacking: number
}

export interface PartitionRow {
  readonly partition: number
  readonly leader: number | null
  readonly replicas: readonly number[]
  readonly inSync: readonly number[]
  readonly beginOffset: number | null
  readonly endOffset: number | null
  /** The size of the leader's replica. */
  readonly bytes: number | null
}

export interface ConfigRow {
  readonly name: string
  readonly value: string | null
  readonly source: string
  readonly isReadOnly: boolean
  /** The value is a secret, and null. */
  readonly isSensitive: boolean
}

export interface GroupRow {
  readonly group: string
  readonly state: string
  /** `classic`, `consumer`, `streams` or `share`. */
  readonly type: string
  /** It is null if the coordinator did not respond. */
  readonly members: number | null
  readonly topics: number | null
  /** It is null if the group has no committed offset, or the lag is unknown. */
  readonly lag: number | null
  readonly isLagUnknown: boolean
}

export interface HotSpots {
  readonly records: number
  readonly sampled: number
  readonly uncounted: number
  readonly findings: readonly string[]
  readonly problems: readonly string[]
}

export interface GroupResponse {
  readonly group: string
  readonly state: string
  readonly protocol: string
  /** In a share group the offsets are start offsets, and `committed` counts the settled records. */
  readonly isShareGroup: boolean
  readonly atMs: number
  /** It is null if a partition's end offset is unknown, and `problems` says why. */
  readonly lag: number | null
  /**
   * The sums of the committed offsets and of the end offsets. Two responses give rates. They are null when the lag is.
   */
  readonly committed: number | null
  readonly written: number | null
  readonly problems: readonly string[]
  /** These sentences say when retention will overtake the group. */
  readonly dataLoss: readonly string[]
  readonly members: readonly {
    readonly memberId: string
    readonly instanceId: string | null
    readonly host: string
    readonly clientId: string
    readonly partitions: number | null
  }[]
  readonly memberCount: number
  /** The latest comes first. It is null if the coordinator keeps no history, as Apache Kafka's. */
  readonly rebalances: readonly PastRebalance[] | null
  /** Unknown lags come first, then the largest. */
  readonly offsets: readonly {
    readonly topic: string
    readonly partition: number
    readonly currentOffset: number | null
    readonly logEndOffset: number | null
    readonly lag: number | null
    readonly clientId: string | null
    /** Only a share group has these. Null is unknown. */
    readonly records?: Readonly<Record<'inFlight' | 'waiting' | 'redeliveries' | 'deadLetters', number | null>>
  }[]
  readonly offsetCount: number
  /** It is absent unless the group waits for some partitions. */
  readonly waits?: readonly ParentWait[]
}

export interface SubjectRow {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly schemaType: string
}

export interface SchemaLine {
  readonly change: 'same' | 'added' | 'removed'
  readonly text: string
}

export interface SubjectVersion extends SubjectRow {
  readonly versions: readonly number[]
  readonly compatibilityLevel: string
  readonly references: readonly { readonly name: string; readonly subject: string; readonly version: number }[]
  /** The lines are marked as changed since this version. */
  readonly against: number
  readonly lines: readonly SchemaLine[]
  /** It exceeds the length of `lines` if those are truncated. */
  readonly lineCount: number
}
