// The shard of a connection sends these requests to the shards that own its share partitions. All of it is plain data,
// since it crosses threads as JSON.

import type { Caller } from '../../../base/model/caller.ts'
import type { OpenKind, OpenRecords } from '../../../base/model/open-records.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { ShareCounts } from '../../../client/share-requests.ts'
import type { AcknowledgementBatch, AcquiredRecords } from '../../../groups/share/contract.ts'

export interface Member {
  readonly groupId: string
  readonly memberId: string
}

export interface PartitionId {
  readonly topicId: Uuid
  readonly partition: number
}

/** The room that is left in a response. */
export interface Room {
  recordsMax: number
  bytesMax: number
  /** A range of acquired records ends with the batch that brings it to this size. Unless it is positive, none does. */
  readonly batchSize: number
  /** The limit on slices. */
  rowsMax: number
  /** The first batch of a response is sent whatever its size. */
  isEmpty: boolean
}

export interface AcquireOrder {
  /** It names the wait for `endWait`, and is unique among all shards. */
  readonly id: number
  readonly handles: readonly number[]
  /** By handle, where the member wants a group without a start offset to begin. */
  readonly starts?: Readonly<Record<number, number>> | undefined
  /** With null nothing is acquired: the response only says that the wait is over. */
  readonly room: Room | null
  readonly isExact: boolean
  readonly bytesMin: number
  readonly waitMs: number
}

export interface Visit extends Member {
  /** Its quota pays for the dead letters. It is missing while the cluster has no quota. */
  readonly caller?: Caller | undefined
  readonly acknowledgements: readonly { readonly handle: number; readonly batches: readonly AcknowledgementBatch[] }[]
  readonly order: AcquireOrder | null
}

/** The receiver holds the slice table (base/memory/slices.ts), if it has rows. */
export interface AcquiredPart {
  readonly handle: number
  readonly error: number
  readonly acquired: readonly AcquiredRecords[]
  readonly recordCount: number
  readonly tableArena: number
  readonly tableOffset: number
  readonly rows: number
  readonly byteLength: number
}

export interface Served {
  /** Only partitions with records or with an error are listed. */
  readonly parts: readonly AcquiredPart[]
  /** The member's session has ended, or a partition is moving to another shard. The fetch acquires no more. */
  readonly isInterrupted: boolean
}

export interface VisitResult extends Served {
  /** These are in the order of the acknowledgements. */
  readonly acknowledgeErrors: readonly number[]
}

/** A request's change of its session. */
export interface SessionStep extends Member {
  readonly epoch: number
  readonly added: readonly PartitionId[]
  readonly forgotten: readonly PartitionId[]
  /** The request wants records, so the next one begins with another partition. A full one would starve the rest. */
  readonly takesTurn?: boolean
}

export interface SteppedSession {
  readonly error: number
  readonly partitions: readonly PartitionId[]
}

export interface ListOrder {
  readonly groupId: string
  readonly handle: number
  readonly kind: OpenKind
  readonly from: number
}

/** Each shard serves these. Calls from one shard begin in their order. */
export interface ShareShard {
  visit(visit: Visit): Promise<VisitResult>
  /** Ends a visit's wait without acquiring anything. */
  endWait(id: number): void
  /** Releases the member's records, and ends its waits. */
  release(member: Member): Promise<void>
  counts(request: { readonly groupId: string; readonly handle: number }): ShareCounts
  /** Returns null while the state is being loaded. */
  list(order: ListOrder): OpenRecords[] | null
  /** Returns null if the session is not on this shard. */
  stepSession(step: SessionStep): SteppedSession | null
  /** Another shard has opened a session for the member. Resolves when no release of an older one is in flight. */
  dropSession(member: Member): Promise<void>
}

export interface ShareShards {
  readonly running: readonly number[]
  /** A call to the caller's own shard begins before this returns. Never rejects. */
  call<Name extends keyof ShareShard>(
    shard: number,
    name: Name,
    argument: Parameters<ShareShard[Name]>[0],
  ): Promise<Awaited<ReturnType<ShareShard[Name]>>>
}

export function failedPart(handle: number, error: number): AcquiredPart {
  return { handle, error, acquired: [], recordCount: 0, tableArena: 0, tableOffset: 0, rows: 0, byteLength: 0 }
}

export function takeRoom(room: Room, { recordCount, byteLength, rows }: AcquiredPart): void {
  room.recordsMax -= recordCount
  room.bytesMax -= byteLength
  room.rowsMax -= rows
  room.isEmpty &&= rows === 0
}

export function isFull({ recordsMax, bytesMax, rowsMax, isEmpty }: Room): boolean {
  return recordsMax <= 0 || rowsMax <= 0 || (bytesMax <= 0 && !isEmpty)
}

export const keyOf = ({ topicId, partition }: PartitionId): string => `${topicId}${partition}`
