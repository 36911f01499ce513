// Defines the state of a cluster: everything that it needs beside its records. That is its topics, configs, schemas,
// committed offsets, ACLs, quotas and users. read-state.ts reads a state from a cluster, and restore-state.ts adds it
// to another one. This file is pure.
//
// A state is plain JSON. Brokers save it in the store of tiered storage, and `millrace state export` writes it to a
// file. Later releases read those documents, so the names of the properties here are a stored format.

import type { Acl } from '../../../../base/model/acl.ts'
import type { QuotaEntity } from '../../../../base/model/quota.ts'
import type { SavedGroup, SavedResource, SavedSchemas } from '../../../../services/transfer/saved.ts'

/** These are the parts of a state that an operator can leave out of a restore, with `--skip`. */
export const STATE_PARTS = ['schemas', 'configs', 'users', 'acls', 'topics', 'offsets', 'quotas'] as const
export type StatePart = (typeof STATE_PARTS)[number]

/** The values of configs, by name. */
export type Configs = Readonly<Record<string, string>>

/** A range includes its start offset, and excludes its end offset. */
export type TieredRange = readonly [start: number, end: number]

/** A topic may also have members with travelling state: see client/admin/travelling-state.ts. */
export interface SavedTopic {
  readonly name: string
  readonly topicId: string
  /** This is the number of partitions. */
  readonly partitions: number
  readonly replicationFactor: number
  /** These configs are set on the topic itself. Those that come from the brokers are in `ClusterState.inherited`. */
  readonly configs: Configs
  /** Only a tiered topic has this. It lets a repair tell which records the store has lost. */
  readonly tier?: {
    /** The topic's objects are in this folder of the store. */
    readonly folder: string
    /** The store had these offsets of each partition. A range is null if it was empty or unknown. */
    readonly ranges: readonly (TieredRange | null)[]
  }
}

export interface SavedQuota {
  readonly entity: QuotaEntity
  readonly values: readonly { key: string; value: number }[]
}

export interface ClusterState {
  readonly clusterId: string
  readonly savedAtMs: number
  /**
   * The list has the ids of all topics, including internal ones. A restore tells clusters apart by them: an operator
   * may format new disks with the old cluster id, but the topics on those disks get new ids.
   */
  readonly topicIds: readonly string[]
  /** `_schemas` is included. Kafka's internal topics are left out. */
  readonly topics: readonly SavedTopic[]
  /**
   * These are the defaults for topics that the first broker's settings set. Where the new brokers have other defaults,
   * a restore sets the old values on each topic. Otherwise a shorter default retention would delete the restored
   * records.
   */
  readonly inherited: Configs
  readonly resources: readonly SavedResource[]
  /** It is null if the cluster has no `_schemas` topic. */
  readonly schemas: SavedSchemas | null
  readonly groups: readonly SavedGroup[]
  readonly acls: readonly Acl[]
  readonly quotas: readonly SavedQuota[]
  /** These are the names of the SCRAM users. */
  readonly users: readonly string[]
  /**
   * These are the users' credentials, encrypted by sealed-keys.ts and encoded as base64. It is null if the broker had
   * no `millrace.state.secret`, or was Apache Kafka.
   */
  readonly sealedKeys: string | null
}
