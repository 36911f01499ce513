// The roles that a node can have in the quorum, and what it knows in each. Plain data; quorum-machine.ts says who becomes what.
import type { ReplicaKey } from './replicas.ts'
import type { SnapshotId } from './snapshot-id.ts'
import type { Term } from './term.ts'

/** Knows no leader, or none that answers. */
export interface Unattached {
  readonly type: 'unattached'
  readonly deadlineMs: number
}

/** `prospective`: asks whether it would be elected, which binds nobody. `candidate`: asks for votes. */
export interface Standing {
  readonly type: 'prospective' | 'candidate'
  readonly deadlineMs: number
  readonly granting: Set<number>
  readonly refusing: Set<number>
}

export interface Follower {
  readonly type: 'follower'
  deadlineMs: number
  /** The leader has answered a fetch. So it is alive, and who stands against it gets no promise. */
  hasFetched: boolean
  /** At its last fetch this node had everything that it knew to be committed. */
  hasAll: boolean
  /** The leader's snapshot that is on its way here. */
  snapshot: { readonly id: SnapshotId; position: number } | null
  /** The leader says that everything before this is committed. */
  highWatermark: number
  /** Not before this it is told again where this node listens. */
  updateAtMs: number
  /** It knows this node's directory and versions, which the settings do not have. It needs them to name the voters in the log. */
  isIntroduced: boolean
}

export interface Leader {
  readonly type: 'leader'
  readonly term: Term
}

/** Led, and tells the voters that it does not any more. */
export interface Resigned {
  readonly type: 'resigned'
  readonly deadlineMs: number
  readonly preferred: readonly ReplicaKey[]
  readonly told: Set<number>
}

export type Role = Unattached | Standing | Follower | Leader | Resigned
