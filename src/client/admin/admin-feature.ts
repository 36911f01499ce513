// Defines how a feature joins the admin calls. features.ts lists those that do.

import type { KeyHash } from '../../base/model/key-hashes.ts'
import type { Client } from '../client.ts'
import type { TopicPartition } from '../partitions.ts'
import type { Cluster } from './cluster.ts'
import type { GroupDescription } from './groups.ts'
import type { SurveyedBroker } from './health/brokers.ts'
import type { Findings } from './health/report.ts'
import type { ParentWait } from './parent-wait.ts'
import type { TravellingState } from './travelling-state.ts'

export interface AdminFeature {
  readonly travelling?: TravellingState
  /** Finds the feature's part of the cluster's health. Never rejects: what it cannot learn is a finding too. */
  survey?(client: Client, cluster: Cluster, brokers: readonly SurveyedBroker[]): Promise<Findings>
  /** Resolves to null if the topic takes any key in any partition. */
  keyRuleOf?(broker: Client, topic: string): Promise<KeyRule | null>
  /** Resolves to the partitions that the feature's policy keeps from the group. */
  waitsOf?(cluster: Cluster, group: GroupDescription): Promise<ParentWait[]>
  /** Rejects with a `RefusedError` if the group must not be reset so. `offsets` are all that it has. */
  validateReset?(
    coordinator: Client,
    group: string,
    resets: readonly PlannedReset[],
    offsets: readonly Place[],
  ): Promise<void>
}

/** A topic takes a key only in the partition that the hash gives it among so many. */
export interface KeyRule {
  readonly hash: KeyHash
  readonly partitionCount: number
  /** The topic has had these numbers of partitions before, the lowest first. */
  readonly formerCounts: readonly number[]
  /** A key's earlier records are copied to its present partition, and keep their offsets there. */
  readonly copiesRecords: boolean
  /** Each partition has those records once its log reaches this offset. It is null while one of them is unknown. */
  readonly copyEnds: readonly number[] | null
}

export interface PlannedReset extends TopicPartition {
  readonly currentOffset: number | null
  readonly newOffset: number
}

/** A committed offset, or the start offset of a share group. It is negative if there is none. */
export interface Place {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}
