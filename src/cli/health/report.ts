// The health of a cluster as `millrace status --json` prints it and the console gets it. Types only: the console's page is compiled
// without Node.

export interface Status {
  readonly clusterId: string
  /** True only if `problems` is empty. */
  readonly isWell: boolean
  /** Everything that is wrong or unknown, with its cause. */
  readonly problems: readonly string[]
  /** Advice does not make a cluster ill. */
  readonly advice: readonly string[]
  /** Null: no active controller has answered. Brokers and partitions are then as the asked broker last heard of them. */
  readonly quorum: Quorum | null
  readonly nodes: readonly NodeStatus[]
  readonly brokers: readonly Broker[]
  readonly topics: number
  readonly partitionCount: number
  /** Partitions that are being reassigned. Null: unknown. */
  readonly moving: number | null
  readonly lacking: readonly LackingPartition[]
}

export interface Quorum {
  readonly leader: number
  readonly epoch: number
  readonly voters: readonly Replica[]
  readonly observers: readonly Replica[]
}

export interface Replica {
  readonly node: number
  /** Records of the metadata log that it has not fetched yet. */
  readonly behind: number
  /** The time since its last fetch from the active controller. Null: it has never fetched from this one. */
  readonly silentMs: number | null
  /** It has fetched since the cluster was asked for its status. */
  readonly isHeard: boolean
  /** It has had the whole metadata log since then. */
  readonly isCaughtUp: boolean
}

export interface Broker {
  readonly node: number
  readonly address: string
  readonly rack: string | null
  readonly isFenced: boolean
}

export type NodeState =
  | 'serves'
  | 'fenced'
  | 'unreachable'
  | 'disk full'
  | 'disk failed'
  | 'silent'
  | 'catching up'
  | 'no vote'

export interface NodeStatus {
  readonly node: number
  readonly roles: readonly ('broker' | 'controller')[]
  readonly state: NodeState
  /** Records of the metadata log that it lacks. Null: unknown. */
  readonly behind: number | null
}

export interface LackingPartition {
  readonly topic: string
  readonly partition: number
  readonly state: 'offline' | 'under min ISR' | 'under-replicated'
  /** Null: none. */
  readonly leader: number | null
  readonly replicas: readonly number[]
  readonly inSync: readonly number[]
  /** Why replicas are out of the ISR or do not lead. Only the first partitions have it. */
  readonly reasons?: readonly string[]
}
