// The stored state of one share partition. A request changes it by the same methods as a replayed record, so a load
// finds what was served.

import type { ShareSnapshotValue, ShareUpdateValue } from '../../../base/wire/generated/share-state-records.ts'
import { StateBatches, UNPACKED_RANGES_MAX } from '../../share/state-batches.ts'
import { CommitPace, PACE_BYTES } from '../groups/commit-pace.ts'
import { textBytes, VALUE_BYTES } from '../memory.ts'
import type { ShareProgress } from './contract.ts'
import type { SharePartitionKey } from './state-apis.ts'
import { encodeKey, UPDATE_KEY } from './state-records.ts'

/** An offset or an epoch that a request or a record does not give. */
export const UNSET = -1
const PACKED_RANGE_BYTES = 24
const UNPACKED_RANGE_BYTES = 96

export type Update = Omit<ShareUpdateValue, 'stateEpoch' | 'createTimestamp'>

export function rangesHeldBytes(count: number): number {
  return PACKED_RANGE_BYTES * count + UNPACKED_RANGE_BYTES * Math.min(count, UNPACKED_RANGES_MAX)
}

export class PartitionState implements ShareProgress {
  readonly key: SharePartitionKey
  readonly updateKey: Uint8Array
  snapshotEpoch = UNSET
  stateEpoch = 0
  leaderEpoch = 0
  /** The offsets refer to the log as it was in this leader epoch. A later leader may have other records there. */
  logEpoch = UNSET
  startOffset = UNSET
  deliveryCompleteCount = UNSET
  /** It tells this state from an earlier one of the same key: the state epochs of a deleted group begin anew. */
  createdMs = 0
  batches = new StateBatches()
  /** Requests are fenced by the highest epochs so far, because an initialization may store lower ones. */
  highestStateEpoch = UNSET
  highestLeaderEpoch = UNSET
  /** The number of updates since the snapshot. */
  updateCount = 0
  /** No record before this offset of the log is needed to load the state. */
  neededOffset: number
  readonly #pace = new CommitPace()
  #lastWrite: Parameters<CommitPace['add']>[0] | null = null

  constructor(key: SharePartitionKey, neededOffset: number) {
    this.key = key
    this.updateKey = encodeKey(UPDATE_KEY, key)
    this.neededOffset = neededOffset
  }

  get heldBytes(): number {
    return 4 * VALUE_BYTES + 3 * textBytes(this.key.groupId) + PACE_BYTES + rangesHeldBytes(this.batches.count)
  }

  /** Returns the pace of the start offset. */
  recordsPerSecond(wallMs: number): number {
    return this.#lastWrite === null ? 0 : this.#pace.recordsPerSecond(this.#lastWrite, wallMs)
  }

  openCountBefore(offset: number): number {
    if (this.startOffset === UNSET || offset <= this.startOffset) return 0
    return offset - this.startOffset - this.batches.copy().dropBefore(offset)
  }

  onWritten(wallMs: number): void {
    const write = { offset: this.startOffset, commitTimestampMs: wallMs }
    this.#pace.add(this.#lastWrite ?? { ...write, offset: Number.POSITIVE_INFINITY }, write)
    this.#lastWrite = write
  }

  applySnapshot(snapshot: ShareSnapshotValue, offset: number): void {
    this.batches = new StateBatches()
    this.startOffset = UNSET
    this.leaderEpoch = snapshot.leaderEpoch
    this.applyUpdate(snapshot)
    this.applyIdentity(snapshot)
    this.#lastWrite = null
    this.#onSnapshot(snapshot.snapshotEpoch, offset)
  }

  /** Takes the fields that only a snapshot has, or an update in its place. */
  applyIdentity({ snapshotEpoch, stateEpoch, createTimestamp }: ShareUpdateValue): void {
    this.snapshotEpoch = snapshotEpoch
    this.stateEpoch = stateEpoch
    this.highestStateEpoch = Math.max(this.highestStateEpoch, stateEpoch)
    this.createdMs = createTimestamp
  }

  applyUpdate({ leaderEpoch, logEpoch, startOffset, deliveryCompleteCount, stateBatches }: Update): void {
    if (leaderEpoch !== UNSET) this.leaderEpoch = leaderEpoch
    // In a record without it, a leader epoch of 0 may also stand for an initialization at any later time.
    this.logEpoch = logEpoch === UNSET && this.leaderEpoch > 0 ? this.leaderEpoch : logEpoch
    this.highestLeaderEpoch = Math.max(this.highestLeaderEpoch, leaderEpoch)
    if (startOffset !== UNSET) this.startOffset = startOffset
    this.deliveryCompleteCount = deliveryCompleteCount
    this.batches.merge(stateBatches, this.startOffset)
    this.updateCount++
  }

  /** Returns the state as its next snapshot, which the log will have at or after `offset`. */
  takeSnapshot(wallMs: number, offset: number): ShareSnapshotValue {
    this.#onSnapshot(this.snapshotEpoch + 1, offset)
    const { snapshotEpoch, stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount } = this
    return {
      snapshotEpoch,
      stateEpoch,
      leaderEpoch,
      logEpoch: this.logEpoch,
      startOffset,
      deliveryCompleteCount,
      createTimestamp: this.createdMs,
      writeTimestamp: wallMs,
      stateBatches: this.batches.all(),
    }
  }

  #onSnapshot(snapshotEpoch: number, offset: number): void {
    this.snapshotEpoch = snapshotEpoch
    this.updateCount = 0
    this.neededOffset = offset
  }
}
