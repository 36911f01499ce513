// The health of a cluster as `millrace status --json` prints it and the console gets it. Types only: the console's page
// is compiled without Node.

import type { DamagedReplica } from '../../../base/model/damage.ts'
import type { FailingLink } from '../../../base/model/health/links.ts'
import type { NodeVerdict } from '../../../base/model/health/verdicts.ts'

export interface BrokenLink extends FailingLink {
  readonly from: number
}

export interface ReplicaDamage extends DamagedReplica {
  readonly node: number
}

/** A feature's part of the health. */
export interface Findings {
  readonly problems?: readonly string[]
  readonly advice?: readonly string[]
  /** These members are added to the `Status`, and the feature has their type. */
  readonly members?: object
}

export interface Status {
  readonly clusterId: string
  /** True only if `problems` is empty. */
  readonly isWell: boolean
  /** It is true only if `problems` is empty. */
  readonly problems: readonly string[]
  /** Advice does not make a cluster unhealthy. */
  readonly advice: readonly string[]
  /**
   * It is null if no active controller responded. Brokers and partitions then come from the bootstrap broker's last
   * metadata.
   */
  readonly quorum: Quorum | null
  readonly nodes: readonly NodeStatus[]
  readonly brokers: readonly Broker[]
  readonly topics: number
  readonly partitionCount: number
  /** The number of partitions that are being reassigned, or null if it is unknown. */
  readonly moving: number | null
  readonly lacking: readonly UnhealthyPartition[]
  /**
   * These are the first of the `lackingTopicCount` topics in `lacking`: the user's worst ones, and then all internal
   * ones.
   */
  readonly lackingTopics: readonly UnhealthyTopic[]
  readonly lackingTopicCount: number
  /** It is missing unless the active controller has a balancer. */
  readonly balance?: Balance
  /** It is missing unless a replica is damaged. A long list is truncated. */
  readonly damaged?: readonly ReplicaDamage[]
  /** It is missing unless a link between nodes keeps failing. */
  readonly brokenLinks?: readonly BrokenLink[]
  /** It is missing unless the controller has found fault with a node. */
  readonly verdicts?: readonly NodeVerdict[]
}

export interface Balance {
  readonly mode: string
  /** Why nothing moves unasked, or null. */
  readonly restraint: string | null
  /** `all` or `evening-out` while the balancer is paused, and otherwise null. */
  readonly paused: string | null
  readonly runningCount: number
  readonly waitingCount: number
  readonly obstacles: readonly string[]
  readonly notices: readonly string[]
  readonly brokers: readonly BrokerLoad[]
  /** The first of the running moves, and then of the waiting ones. */
  readonly moves: readonly Move[]
}

/** A figure is null if it is unknown. The rates include replication. */
export interface BrokerLoad {
  readonly node: number
  readonly rack: string | null
  readonly state: string
  readonly replicaCount: number
  readonly leaderCount: number
  readonly sizeBytes: number | null
  readonly bytesInPerSecond: number | null
  readonly bytesOutPerSecond: number | null
  /** That of its fullest disk. */
  readonly diskPercent: number | null
  /** Why it should get no new replica, such as `leaving` or `full`; null if it may. */
  readonly refusal: string | null
}

export interface Move {
  readonly topic: string
  readonly partition: number
  readonly kind: string
  readonly from: readonly number[]
  readonly to: readonly number[]
  readonly sizeBytes: number
  readonly state: string
  readonly reason: string
  /** Only a running copy has it. */
  readonly progress?: MoveProgress
}

/** A figure is null if it is unknown. */
export interface MoveProgress {
  readonly copiedBytes: number | null
  readonly bytesPerSecond: number | null
  readonly ageMs: number
  /** The time since the copy last advanced. */
  readonly idleMs: number | null
}

export interface Quorum {
  readonly leader: number
  readonly epoch: number
  readonly voters: readonly Replica[]
  readonly observers: readonly Replica[]
}

export interface Replica {
  readonly node: number
  /** The number of metadata records that the replica has not fetched yet. */
  readonly behind: number
  /** The time since its last fetch from the active controller, or null if it has never fetched from this one. */
  readonly silentMs: number | null
  /** The replica has fetched since this status check began. */
  readonly isHeard: boolean
  /** The replica has reached the end of the metadata log since this status check began. */
  readonly isCaughtUp: boolean
}

export interface Broker {
  readonly node: number
  readonly address: string
  readonly rack: string | null
  readonly isFenced: boolean
}

export type NodeState =
  'serves' | 'fenced' | 'unreachable' | 'disk full' | 'disk failed' | 'silent' | 'catching up' | 'no vote' | 'unknown'

export interface NodeStatus {
  readonly node: number
  readonly roles: readonly ('broker' | 'controller')[]
  readonly state: NodeState
  /** The number of metadata records that the node is behind, or null if it is unknown. */
  readonly behind: number | null
}

export interface UnhealthyPartition {
  readonly topic: string
  readonly partition: number
  readonly state: 'offline' | 'under min ISR' | 'under-replicated'
  /** It is null if the partition is offline. */
  readonly leader: number | null
  readonly replicas: readonly number[]
  readonly inSync: readonly number[]
  /**
   * The reasons why replicas are out of the ISR or do not lead. Only the first partitions have them, and those of
   * `lackingTopics`.
   */
  readonly reasons?: readonly string[]
}

/** A topic is shown by its worst partition. */
export interface UnhealthyTopic extends UnhealthyPartition {
  /** It counts all unhealthy partitions of the topic, such as `2 offline, 5 under-replicated`. */
  readonly summary: string
}
