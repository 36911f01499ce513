// The nodes of the quorum ask each other these questions, whatever version of the protocol carries them. Plain data; the driver has
// the bytes.
//
//   vote            A voter that hears no leader asks for votes; first for promises, which bind nobody (pre-vote).
//   begin-epoch     A new leader says that it leads.
//   end-epoch       A leader says that it leads no more, and who should follow it.
//   fetch           Followers ask the leader for records. The offset says what they have on disk.
//   fetch-snapshot  The same for a snapshot, by its position in the file.
//   change-voters   A voter shall come or go, or listens elsewhere.

import type { ErrorCode } from '../../model/error-codes.ts'
import type { EpochEnd } from '../../replication/leader-epochs.ts'
import type { Endpoint, ReplicaKey, Voter } from './replicas.ts'
import type { SnapshotId } from './snapshot-id.ts'

export interface VoteRequest {
  readonly type: 'vote'
  /** The one to be elected in; of a pre-vote the epoch of now. */
  readonly epoch: number
  readonly candidate: ReplicaKey
  /** Whom it asks; null if an old version does not say. */
  readonly voter: ReplicaKey | null
  /** The epoch of the candidate's last record, and where its log ends. */
  readonly lastEpoch: number
  readonly endOffset: number
  readonly isPreVote: boolean
}

export interface BeginEpochRequest {
  readonly type: 'begin-epoch'
  readonly epoch: number
  readonly leaderId: number
  readonly leaderEndpoints: readonly Endpoint[]
  readonly voter: ReplicaKey | null
}

export interface EndEpochRequest {
  readonly type: 'end-epoch'
  readonly epoch: number
  readonly leaderId: number
  readonly leaderEndpoints: readonly Endpoint[]
  /** The voters that have most of the log first. */
  readonly preferred: readonly ReplicaKey[]
}

export interface FetchRequest {
  readonly type: 'fetch'
  readonly epoch: number
  readonly replica: ReplicaKey
  /** The replica has everything before this on disk. */
  readonly offset: number
  readonly lastEpoch: number
  /** The replica knows that everything before this is committed; Infinity if it does not say. */
  readonly highWatermark: number
  readonly waitMs: number
}

export interface FetchSnapshotRequest {
  readonly type: 'fetch-snapshot'
  readonly epoch: number
  readonly replica: ReplicaKey
  readonly id: SnapshotId
  readonly position: number
  /** The piece may not be longer. */
  readonly bytesMax: number
}

export interface ChangeVotersRequest {
  readonly type: 'change-voters'
  readonly change: 'add' | 'remove' | 'update'
  /** The leader's, as far as the voter knows that moved. Tools do not say it. */
  readonly epoch?: number
  readonly voter: Voter
  /** Else it is answered when the change is committed. */
  readonly isAnsweredAtOnce: boolean
}

export type QuorumRequest =
  | VoteRequest
  | BeginEpochRequest
  | EndEpochRequest
  | FetchRequest
  | FetchSnapshotRequest
  | ChangeVotersRequest

/** Every answer says what its sender knows of the leader. */
export interface Standing {
  readonly error: ErrorCode
  readonly epoch: number
  /** NO_BROKER while it is not known. */
  readonly leaderId: number
  readonly leaderEndpoints: readonly Endpoint[]
}

/** Records of the log that were written, or fetched, at once. */
export interface LogBatch {
  readonly epoch: number
  readonly baseOffset: number
  readonly endOffset: number
  /** If one of its records says who votes from now on. */
  readonly voters: readonly Voter[] | null
  /** The driver's. */
  readonly content: unknown
}

export interface VoteAnswer extends Standing {
  readonly type: 'vote'
  readonly isGranted: boolean
}

export interface EpochAnswer extends Standing {
  readonly type: 'begin-epoch' | 'end-epoch'
}

export interface FetchAnswer extends Standing {
  readonly type: 'fetch'
  /** -1 while the leader does not know it. */
  readonly highWatermark: number
  /** Where the follower's log and the leader's begin to differ. */
  readonly diverging: EpochEnd | null
  /** The log does not begin as early as the follower's ends: it must take this snapshot first. */
  readonly snapshot: SnapshotId | null
  /** A leader's answer has none: `recordsFrom` says which its driver adds. */
  readonly batches: readonly LogBatch[]
  readonly recordsFrom: number
}

export interface FetchSnapshotAnswer extends Standing {
  readonly type: 'fetch-snapshot'
  readonly id: SnapshotId
  readonly size: number
  readonly position: number
  readonly bytes: Uint8Array
}

export interface ChangeVotersAnswer extends Standing {
  readonly type: 'change-voters'
  /** Why it was refused. */
  readonly message: string | null
}

export type QuorumResponse = VoteAnswer | EpochAnswer | FetchAnswer | FetchSnapshotAnswer | ChangeVotersAnswer
