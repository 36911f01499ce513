// Defines the quorum's requests and responses, apart from the protocol version that carries them. Plain data; the
// driver has the bytes.
//
//   vote            A voter that hears no leader asks for votes; first in a pre-vote, which binds nobody.
//   begin-epoch     A new leader says that it leads.
//   end-epoch       A leader says that it leads no more, and who should follow it.
//   fetch           Followers fetch records from the leader. The offset says what they have on disk.
//   fetch-snapshot  The same for a snapshot, by its position in the file.
//   change-voters   A voter is added or removed, or has a new address.

import type { ErrorCode } from '../../../base/model/error-codes.ts'
import type { EpochEnd } from '../../replication/leader-epochs.ts'
import type { Endpoint, ReplicaKey, Voter } from './replicas.ts'
import type { SnapshotId } from './snapshot-id.ts'

export interface VoteRequest {
  readonly type: 'vote'
  /** The epoch to be elected in. For a pre-vote it is the current epoch. */
  readonly epoch: number
  readonly candidate: ReplicaKey
  /** The voter that the request is meant for; null in old versions. */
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
  /** The preferred successors, the longest log first. */
  readonly preferred: readonly ReplicaKey[]
}

export interface FetchRequest {
  readonly type: 'fetch'
  readonly epoch: number
  readonly replica: ReplicaKey
  /** The replica has everything before this offset on disk. */
  readonly offset: number
  readonly lastEpoch: number
  /** The high watermark that the replica knows; Infinity if it does not say. */
  readonly highWatermark: number
  readonly waitMs: number
}

export interface FetchSnapshotRequest {
  readonly type: 'fetch-snapshot'
  readonly epoch: number
  readonly replica: ReplicaKey
  readonly id: SnapshotId
  readonly position: number
  /** The maximum size of the piece. */
  readonly bytesMax: number
}

export interface ChangeVotersRequest {
  readonly type: 'change-voters'
  readonly change: 'add' | 'remove' | 'update'
  /** The leader's epoch, as the voter that updates itself knows it. Tools do not send it. */
  readonly epoch?: number
  readonly voter: Voter
  /** If this is false, the response waits until the change is committed. */
  readonly respondsAtOnce: boolean
}

export type QuorumRequest =
  VoteRequest | BeginEpochRequest | EndEpochRequest | FetchRequest | FetchSnapshotRequest | ChangeVotersRequest

/** Every response carries an error code, and what its sender knows of the leader. */
export interface ResponseBase {
  readonly error: ErrorCode
  readonly epoch: number
  /** The id is NO_BROKER while the leader is unknown. */
  readonly leaderId: number
  readonly leaderEndpoints: readonly Endpoint[]
}

/** One batch of the metadata log. */
export interface LogBatch {
  readonly epoch: number
  readonly baseOffset: number
  readonly endOffset: number
  /** The new voter set, if the batch has a voters record. */
  readonly voters: readonly Voter[] | null
  /** Only the driver reads this. */
  readonly content: unknown
}

export interface VoteResponse extends ResponseBase {
  readonly type: 'vote'
  readonly isGranted: boolean
}

export interface EpochResponse extends ResponseBase {
  readonly type: 'begin-epoch' | 'end-epoch'
}

export interface FetchResponse extends ResponseBase {
  readonly type: 'fetch'
  /** The offset is -1 while the leader does not know it. */
  readonly highWatermark: number
  /** The point at which the follower's log and the leader's diverge. */
  readonly diverging: EpochEnd | null
  /** The leader's log begins after the follower's ends, so the follower must fetch this snapshot first. */
  readonly snapshot: SnapshotId | null
  /** The leader's machine leaves this empty. Its driver adds the batches from `recordsFrom` on. */
  readonly batches: readonly LogBatch[]
  readonly recordsFrom: number
}

export interface FetchSnapshotResponse extends ResponseBase {
  readonly type: 'fetch-snapshot'
  readonly id: SnapshotId
  readonly size: number
  readonly position: number
  readonly bytes: Uint8Array
}

export interface ChangeVotersResponse extends ResponseBase {
  readonly type: 'change-voters'
  /** The error message. */
  readonly message: string | null
}

export type QuorumResponse = VoteResponse | EpochResponse | FetchResponse | FetchSnapshotResponse | ChangeVotersResponse
