// Events and effects: they pass between the quorum's machine and its driver.
//
// The driver carries effects out in order, each to its end before the next: so a vote is on disk before it is answered. Only
// `append` goes on behind: the driver writes what it gets in order, syncs it, and then says `synced`.

import type { Uuid } from '../../model/uuid.ts'
import type { FetchSnapshotRequest, LogBatch, QuorumRequest, QuorumResponse, Standing } from './quorum-messages.ts'
import type { Endpoint, Peer, ReplicaKey, Voter } from './replicas.ts'
import type { SnapshotId } from './snapshot-id.ts'

/** It must survive a restart: Kafka's `quorum-state`. */
export interface ElectionState {
  readonly leaderEpoch: number
  /** -1 while unknown. */
  readonly leaderId: number
  /** -1 if no vote was given in this epoch. */
  readonly votedId: number
  readonly votedDirectoryId: Uuid
}

export type QuorumEvent =
  | { readonly type: 'time' }
  /** `ticket` comes back with the answer. */
  | { readonly type: 'request'; readonly ticket: number; readonly request: QuorumRequest }
  /** The answer to a `send`; null if none came. `isDead`: the node's machine says that no process listens there. */
  | {
      readonly type: 'answer'
      readonly from: number
      readonly ticket: number
      readonly answer: QuorumResponse | null
      readonly isDead: boolean
    }
  /** An operator wants the log to name the voters from now on. `isTrial`: only whether it could. The answer is as of a voter's change. */
  | { readonly type: 'name-voters'; readonly ticket: number; readonly isTrial: boolean }
  /** This node leads, and has more records: they were given offsets from the log's end on. */
  | { readonly type: 'propose'; readonly epoch: number; readonly recordCount: number; readonly content: unknown }
  /** Everything before `endOffset` is on this node's disk. */
  | { readonly type: 'synced'; readonly endOffset: number }
  /** This node made a snapshot of what is committed. The log begins at `startOffset` now. */
  | { readonly type: 'snapshot-made'; readonly id: SnapshotId; readonly startOffset: number }
  /** The leader's snapshot took the place of the log. `voters`: whom it names. */
  | { readonly type: 'snapshot-taken'; readonly id: SnapshotId; readonly voters: readonly Voter[] | null }
  /** The leader's snapshot was not whole: it is asked for again. */
  | { readonly type: 'snapshot-refused' }
  /** The node stops: whoever leads hands over first. */
  | { readonly type: 'resign' }

export type QuorumEffect =
  | { readonly type: 'persist'; readonly state: ElectionState }
  | { readonly type: 'send'; readonly to: Peer; readonly ticket: number; readonly request: QuorumRequest }
  | { readonly type: 'answer'; readonly ticket: number; readonly answer: QuorumResponse }
  /** A piece of a snapshot: the driver has the file, if it is still there. */
  | {
      readonly type: 'answer-snapshot'
      readonly ticket: number
      readonly request: FetchSnapshotRequest
      readonly standing: Standing
    }
  | { readonly type: 'append'; readonly batch: LogBatch }
  /** The first batch of the epoch. It also names the voters if no record does, or not as they are: `named`. */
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
      /** Until now the settings have named them. */
      readonly isFirst: boolean
    }
  | { readonly type: 'truncate'; readonly to: number }
  | { readonly type: 'begin-snapshot'; readonly id: SnapshotId }
  | { readonly type: 'write-snapshot'; readonly position: number; readonly bytes: Uint8Array }
  /** It is whole: `snapshot-taken` follows. */
  | { readonly type: 'take-snapshot'; readonly id: SnapshotId }
  /** Everything before `to` is committed. */
  | { readonly type: 'commit'; readonly to: number }
  /** This node knows a leader, or none. If it led before, records that it proposed and are not committed may be lost. */
  | {
      readonly type: 'leader'
      readonly epoch: number
      readonly leaderId: number
      readonly endpoints: readonly Endpoint[]
    }
  /** The node must stop: going on would lose what was committed. */
  | { readonly type: 'fail'; readonly reason: string }
