// A state has all that a cluster needs beside its records, as plain JSON. Pure.

import type { Acl } from '../../base/model/acl.ts'
import type { QuotaEntity } from '../../base/model/quota.ts'
import type { TopicPartition } from '../../client/partitions.ts'
import type { StoredRecord } from '../registry/state/records.ts'

export const PARTS = ['schemas', 'configs', 'users', 'acls', 'topics', 'offsets', 'quotas'] as const
export type Part = (typeof PARTS)[number]

export type Configs = Readonly<Record<string, string>>

export interface SavedTopic {
  readonly name: string
  readonly topicId: string
  readonly partitions: number
  readonly replicationFactor: number
  /** These are its own. */
  readonly configs: Configs
  /** A tiered topic has the offsets that each partition had in the store, or null where they were unknown. */
  readonly tier?: {
    readonly folder: string
    readonly ranges: readonly (readonly [start: number, end: number] | null)[]
  }
}

export interface SavedOffset extends TopicPartition {
  readonly offset: number
  readonly metadata: string
}

export interface SavedGroup {
  readonly groupId: string
  /** The offsets of a share group are its start offsets. */
  readonly isShareGroup: boolean
  readonly offsets: readonly SavedOffset[]
}

/** The dynamic configs of a broker, of all brokers, of a group, or of a subscription to client metrics. */
export interface SavedResource {
  readonly resourceType: number
  readonly resourceName: string
  /** A secret has the value null. */
  readonly configs: Readonly<Record<string, string | null>>
}

export interface SavedSchemas {
  readonly topicId: string
  readonly endOffset: number
  /** The last record of each key of `_schemas`, in the order of the log. */
  readonly records: readonly StoredRecord[]
}

export interface ClusterState {
  readonly clusterId: string
  readonly savedAtMs: number
  /** The ids of all topics, internal ones too. New disks may get the old cluster id, but never one of these. */
  readonly topicIds: readonly string[]
  readonly topics: readonly SavedTopic[]
  /** See `inheritedConfigs`. */
  readonly inherited: Configs
  readonly resources: readonly SavedResource[]
  readonly schemas: SavedSchemas | null
  readonly groups: readonly SavedGroup[]
  readonly acls: readonly Acl[]
  readonly quotas: readonly {
    readonly entity: QuotaEntity
    readonly values: readonly { key: string; value: number }[]
  }[]
  readonly users: readonly string[]
  /** See sealed-keys.ts. It is base64, or null if the broker had no secret. */
  readonly sealedKeys: string | null
}

/** A restore says here what it has done, what the operator must know, and what has failed. */
export interface Report {
  readonly done: string[]
  readonly warnings: string[]
  readonly errors: string[]
}

const NAMES_MAX = 10

export function someOf(names: readonly string[]): string {
  return (
    names.slice(0, NAMES_MAX).join(', ') + (names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : '')
  )
}
