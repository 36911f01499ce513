// Defines the events and effects that pass between the quorum's machine and its driver.
//
// The driver carries effects out in order, each to its end before the next, so a vote is on disk before its response is
// sent. Only `append` completes in the background: the driver writes and fsyncs in order, and then sends `synced`.

import type { Uuid } from '../../../base/model/uuid.ts'
import type { FetchSnapshotRequest, LogBatch, QuorumRequest, QuorumResponse, ResponseBase } from './quorum-messages.ts'
import type { Destination, Endpoint, ReplicaKey, Voter } from './replicas.ts'
import type { SnapshotId } from './snapshot-id.ts'

/** This state must survive a restart. It is Kafka's `quorum-state`. */
export interface ElectionState {
  readonly leaderEpoch: number
  /** The id is -1 while the leader is unknown. */
  readonly leaderId: number
  /** The id is -1 if no vote was granted in this epoch. */
  readonly votedId: number
  readonly votedDirectoryId: Uuid
}

export type QuorumEvent =
  | { readonly type: 'time' }
  /** Another node's request. `ticket` comes back with the response. */
  | { readonly type: 'request'; readonly ticket: number; readonly request: QuorumRequest }
  /** The response to a `send`; null if none came. `isDead` means that the connection was refused. */
  | {
      readonly type: 'response'
      readonly from: number
      readonly ticket: number
      readonly response: QuorumResponse | null
      readonly isDead: boolean
    }
  /** An operator upgrades to a dynamic quorum. `isTrial` only validates. The response is that of a voter change. */
  | { readonly type: 'name-voters'; readonly ticket: number; readonly isTrial: boolean }
  /** The leader has new records, which were given offsets from the log's end on. */
  | { readonly type: 'propose'; readonly epoch: number; readonly recordCount: number; readonly content: unknown }
  /** Everything before `endOffset` is on this node's disk. */
  | { readonly type: 'synced'; readonly endOffset: number }
  /** This node made a snapshot of committed records. The log now begins at `startOffset`. */
  | { readonly type: 'snapshot-made'; readonly id: SnapshotId; readonly startOffset: number }
  /** The leader's snapshot has replaced the log. `voters` are those that it names. */
  | { readonly type: 'snapshot-loaded'; readonly id: SnapshotId; readonly voters: readonly Voter[] | null }
  /** The leader's snapshot was incomplete, so it is fetched again. */
  | { readonly type: 'snapshot-rejected' }
  /** The node is stopping. A leader resigns first. */
  | { readonly type: 'resign' }

export type QuorumEffect =
  | { readonly type: 'persist'; readonly state: ElectionState }
  | { readonly type: 'send'; readonly to: Destination; readonly ticket: number; readonly request: QuorumRequest }
  | { readonly type: 'response'; readonly ticket: number; readonly response: QuorumResponse }
  /** The driver responds with a piece of the snapshot's file, if it still has the file. */
  | {
      readonly type: 'respond-with-snapshot'
      readonly ticket: number
      readonly request: FetchSnapshotRequest
      readonly base: ResponseBase
    }
  | { readonly type: 'append'; readonly batch: LogBatch }
  /** The first batch of the epoch. It also names the voters, in `named`, if no record does or if they are outdated. */
  | {
      readonly type: 'append-leader-change'
      readonly epoch: number
      readonly baseOffset: number
      readonly endOffset: number
      readonly voters: readonly Voter[]
      readonly granting: readonly ReplicaKey[]
      readonly named: readonly Voter[] | null
    }
  | {
      readonly type: 'append-voters'
      readonly epoch: number
      readonly baseOffset: number
      readonly endOffset: number
      readonly voters: readonly Voter[]
      /** Until now the settings have named the voters. */
      readonly isFirst: boolean
    }
  | { readonly type: 'truncate'; readonly to: number }
  | { readonly type: 'begin-snapshot'; readonly id: SnapshotId }
  | { readonly type: 'write-snapshot'; readonly position: number; readonly bytes: Uint8Array }
  /** The snapshot is complete. `snapshot-loaded` follows. */
  | { readonly type: 'load-snapshot'; readonly id: SnapshotId }
  /** Everything before `to` is committed. */
  | { readonly type: 'commit'; readonly to: number }
  /** A node that had lost its log has all that is committed on its disk again, and votes from now on. */
  | { readonly type: 'caught-up' }
  /** The leader has changed, or is unknown. If this node led before, its uncommitted records may be lost. */
  | {
      readonly type: 'leader'
      readonly epoch: number
      readonly leaderId: number
      readonly endpoints: readonly Endpoint[]
    }
  /** The node must stop, because continuing would lose committed records. */
  | { readonly type: 'fail'; readonly reason: string }
