// The stored state of one share partition. A request changes it by the same two methods as a replayed record, so a load finds what was served.
import type { ShareSnapshotValue, ShareUpdateValue } from '../../wire/generated/share-state-records.ts'
import { textBytes, VALUE_BYTES } from '../memory.ts'
import type { SharePartitionKey } from './state-apis.ts'
import { StateBatches } from './state-batches.ts'
import { encodeKey, UPDATE_KEY } from './state-records.ts'

/** An offset or an epoch that a request or a record does not give. */
export const UNSET = -1
export const RANGE_HELD_BYTES = 96

export class PartitionState {
  readonly key: SharePartitionKey
  readonly updateKey: Uint8Array
  snapshotEpoch = UNSET
  stateEpoch = 0
  leaderEpoch = 0
  startOffset = UNSET
  deliveryCompleteCount = UNSET
  createdMs = 0
  batches = new StateBatches()
  /** Requests are fenced by the highest epochs so far, because an initialization may store lower ones. */
  highestStateEpoch = UNSET
  highestLeaderEpoch = UNSET
  /** The number of updates since the snapshot. */
  updateCount = 0
  /** No record before this offset of the log is needed to load the state. */
  neededOffset: number

  constructor(key: SharePartitionKey, neededOffset: number) {
    this.key = key
    this.updateKey = encodeKey(UPDATE_KEY, key)
    this.neededOffset = neededOffset
  }

  get heldBytes(): number {
    return 4 * VALUE_BYTES + 3 * textBytes(this.key.groupId) + RANGE_HELD_BYTES * this.batches.count
  }

  applySnapshot(snapshot: ShareSnapshotValue, offset: number): void {
    this.batches = new StateBatches()
    this.startOffset = UNSET
    this.leaderEpoch = snapshot.leaderEpoch
    this.applyUpdate(snapshot)
    this.stateEpoch = snapshot.stateEpoch
    this.highestStateEpoch = Math.max(this.highestStateEpoch, snapshot.stateEpoch)
    this.createdMs = snapshot.createTimestamp
    this.#onSnapshot(snapshot.snapshotEpoch, offset)
  }

  applyUpdate({ leaderEpoch, startOffset, deliveryCompleteCount, stateBatches }: ShareUpdateValue): void {
    if (leaderEpoch !== UNSET) this.leaderEpoch = leaderEpoch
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
      ...{ snapshotEpoch, stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount },
      ...{ createTimestamp: this.createdMs, writeTimestamp: wallMs, stateBatches: this.batches.all() },
    }
  }

  #onSnapshot(snapshotEpoch: number, offset: number): void {
    this.snapshotEpoch = snapshotEpoch
    this.updateCount = 0
    this.neededOffset = offset
  }
}
