// Defines the roles that a node can have in the quorum, and its state in each. Plain data; quorum-machine.ts has the
// transitions.
import type { ReplicaKey } from './replicas.ts'
import type { SnapshotId } from './snapshot-id.ts'
import type { Term } from './term.ts'

/** The node knows no leader, or none that responds. */
export interface Unattached {
  readonly type: 'unattached'
  readonly deadlineMs: number
}

/** A `prospective` holds a pre-vote, which binds nobody. A `candidate` requests real votes. */
export interface Candidacy {
  readonly type: 'prospective' | 'candidate'
  readonly deadlineMs: number
  readonly granting: Set<number>
  readonly rejecting: Set<number>
}

export interface Follower {
  readonly type: 'follower'
  deadlineMs: number
  /** The leader has responded to a fetch. So it is alive, and this follower rejects pre-votes. */
  hasFetched: boolean
  /** This node had given the same leader up, and follows it again on the word of another. */
  readonly hadGivenUp: boolean
  /** At its last fetch this node had everything that it knew to be committed. */
  hasAll: boolean
  /** The leader's snapshot that is being fetched. */
  snapshot: { readonly id: SnapshotId; position: number } | null
  /** The leader's high watermark. */
  highWatermark: number
  /** The earliest time for the next request to add or update this voter. */
  updateAtMs: number
  /**
   * The leader knows this node's directory id and versions, which the settings lack. It needs them to upgrade to a
   * dynamic quorum.
   */
  isIntroduced: boolean
}

export interface Leader {
  readonly type: 'leader'
  readonly term: Term
}

/** The node has led, and sends EndQuorumEpoch to the voters. */
export interface Resigned {
  readonly type: 'resigned'
  readonly deadlineMs: number
  readonly preferred: readonly ReplicaKey[]
  readonly notified: Set<number>
}

export type Role = Unattached | Candidacy | Follower | Leader | Resigned
