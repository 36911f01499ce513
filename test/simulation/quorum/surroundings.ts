// A node of the simulation has this around it, instead of a machine with disks, a clock and connections.
import type { QuorumEffect } from '../../../src/cluster/raft/machine/quorum-border.ts'
import type { QuorumRequest, QuorumResponse } from '../../../src/cluster/raft/machine/quorum-messages.ts'
import type { QuorumTimes } from '../../../src/cluster/raft/machine/quorum-node.ts'
import type { Voter } from '../../../src/cluster/raft/machine/replicas.ts'
import type { SnapshotId } from '../../../src/cluster/raft/machine/snapshot-id.ts'
import type { FakeNode, Snapshot } from './fake-node.ts'

export const TIMES: QuorumTimes = {
  electionTimeoutMs: 1000,
  fetchTimeoutMs: 2000,
  fetchWaitMsMax: 500,
  requestTimeoutMs: 2000,
  retryMs: 20,
  deadLeaderMs: 150,
}

export interface Surroundings {
  readonly nowMs: number
  /** Every new disk names these. */
  readonly voters: readonly Voter[]
  /** A follower gets so many in a response. */
  readonly batchesAtOnce: number
  /** From 0 to 1. `node`: whose waiting times it is for. */
  chance(node?: FakeNode): number
  /** How long the disk takes. */
  diskMs(): number
  after(ms: number, action: () => void): void
  /** The node is stepped at `atMs`, unless it is before. */
  wakeAt(node: FakeNode, atMs: number): void
  send(from: FakeNode, toId: number, ticket: number, request: QuorumRequest): void
  response(by: FakeNode, ticket: number, response: QuorumResponse): void
  snapshotOf(id: SnapshotId): Snapshot
  onEffect(node: FakeNode, effect: QuorumEffect): void
  onCommitted(node: FakeNode): void
  onSnapshotLoaded(node: FakeNode, snapshot: Snapshot): void
  check(holds: boolean, invariant: string): void
}
