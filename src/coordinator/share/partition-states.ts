// The share partitions of one partition of __share_group_state, and the records that change them.
//
// A state changes at once, and its record is retried until the log has it. All states share one backlog: one batch is in flight, and
// the writes that arrive meanwhile become the next.
import { ErrorCode } from '../../model/error-codes.ts'
import type { ShareUpdateValue } from '../../wire/generated/share-state-records.ts'
import type { CoordinatorRecord } from '../contract.ts'
import { GroupWrites } from '../groups/group-writes.ts'
import type { Settled, Turn } from '../turn.ts'
import type { ShareStateOptions } from './contract.ts'
import { PartitionState, RANGE_HELD_BYTES, UNSET } from './partition-state.ts'
import { coordinatorKey, type SharePartitionKey } from './state-apis.ts'
import {
  encodeKey,
  encodeSnapshot,
  encodeUpdate,
  RANGE_BYTES,
  readRecord,
  SNAPSHOT_BYTES,
  SNAPSHOT_KEY,
} from './state-records.ts'

const BACKLOG = ''

export class PartitionStates {
  readonly #turn: Turn
  readonly #options: ShareStateOptions
  readonly #writes: GroupWrites
  readonly #byKey = new Map<string, PartitionState>()
  /** Whether the log has records that a round of snapshots would make redundant. */
  hasChanged = false

  constructor(turn: Turn, options: ShareStateOptions) {
    this.#turn = turn
    this.#options = options
    this.#writes = new GroupWrites(turn, options.memory, options.settings)
  }

  get({ groupId, topicId, partition }: SharePartitionKey): PartitionState | undefined {
    return this.#byKey.get(coordinatorKey(groupId, topicId, partition))
  }

  all(): MapIterator<PartitionState> {
    return this.#byKey.values()
  }

  replay(keyBytes: Uint8Array, value: Uint8Array | null, offset: number): void {
    const record = readRecord(keyBytes, value)
    if (record === undefined) return
    const known = this.get(record.key)
    this.hasChanged = true
    if (record.type === 'tombstone') {
      if (known !== undefined) this.#remove(known)
      return
    }
    // A pruned log may begin with updates. A snapshot or a tombstone follows them.
    const state = known ?? this.#add(new PartitionState(record.key, offset))
    const { heldBytes } = state
    if (record.type === 'snapshot') state.applySnapshot(record.value, offset)
    else state.applyUpdate(record.value)
    this.#options.memory.add(state.heldBytes - heldBytes)
  }

  awaitLoaded(): void {
    this.#writes.awaitLoaded()
  }

  /** Calls `settled` once everything that the states show now is committed, or at the first failure. That may be at once. */
  whenCommitted(settled: Settled): void {
    this.#writes.whenCommitted(BACKLOG, settled)
  }

  /** Creates the state, or resets it. Returns why that is not possible now, or None. */
  initialize(key: SharePartitionKey, stateEpoch: number, startOffset: number): ErrorCode {
    const { memory, logEndOffset } = this.#options
    const { wallMs } = this.#turn
    const known = this.get(key)
    const state = known ?? new PartitionState(key, logEndOffset())
    const { heldBytes } = state
    if (known === undefined && !memory.hasRoomFor(heldBytes)) return ErrorCode.CoordinatorNotAvailable
    const snapshot = {
      ...{ snapshotEpoch: state.snapshotEpoch + 1, stateEpoch, leaderEpoch: 0, startOffset, stateBatches: [] },
      ...{ deliveryCompleteCount: startOffset === UNSET ? UNSET : 0, createTimestamp: wallMs, writeTimestamp: wallMs },
    }
    const records = [{ key: encodeKey(SNAPSHOT_KEY, key), value: encodeSnapshot(snapshot) }]
    const error = this.#writes.validate(BACKLOG, records)
    if (error !== ErrorCode.None) return error
    if (known === undefined) this.#add(state)
    state.applySnapshot(snapshot, logEndOffset())
    memory.add(state.heldBytes - heldBytes)
    this.#write(records)
    return ErrorCode.None
  }

  /** Returns why the state cannot take the update now, or None. */
  update(state: PartitionState, update: ShareUpdateValue): ErrorCode {
    const { memory, settings } = this.#options
    const records = [{ key: state.updateKey, value: encodeUpdate(update) }]
    const error = this.#writes.validate(BACKLOG, records) || this.#validateGrowth(state, update)
    if (error !== ErrorCode.None) return error
    const { heldBytes } = state
    state.applyUpdate(update)
    memory.add(state.heldBytes - heldBytes)
    if (state.updateCount <= settings.updatesPerSnapshot || !this.#fitsSnapshot(state, 0)) this.#write(records)
    else {
      state.createdMs = this.#turn.wallMs
      this.#write([this.#snapshotOf(state)])
    }
    return ErrorCode.None
  }

  /** Stores the unchanged state again. Returns the size of its record. */
  snapshot(state: PartitionState): number {
    if (!this.#fitsSnapshot(state, 0)) return 0
    const record = this.#snapshotOf(state)
    this.#writes.write(BACKLOG, [record])
    return record.key.length + record.value!.length
  }

  /** A tombstone is never rejected: it frees more memory than it takes while it waits. */
  delete(state: PartitionState): void {
    this.#remove(state)
    this.#write([{ key: encodeKey(SNAPSHOT_KEY, state.key), value: null }])
  }

  /** A state must fit into one snapshot, and into memory. An update that does not enlarge it always passes. */
  #validateGrowth(state: PartitionState, { startOffset, stateBatches }: ShareUpdateValue): ErrorCode {
    const errorOf = (added: number) => {
      if (added <= 0) return ErrorCode.None
      if (!this.#fitsSnapshot(state, added)) return ErrorCode.MessageTooLarge
      const hasRoom = this.#options.memory.hasRoomToGrow(added * RANGE_HELD_BYTES)
      return hasRoom ? ErrorCode.None : ErrorCode.CoordinatorNotAvailable
    }
    // A batch adds two ranges at most, and one for each hole between the ranges that it covers.
    const offsetCount = stateBatches.reduce((sum, batch) => sum + batch.lastOffset - batch.firstOffset + 1, 0)
    const addedMax = 2 * stateBatches.length + Math.min(offsetCount, state.batches.count)
    if (errorOf(addedMax) === ErrorCode.None) return ErrorCode.None
    const trial = state.batches.copy()
    trial.merge(stateBatches, Math.max(startOffset, state.startOffset))
    return errorOf(trial.count - state.batches.count)
  }

  #fitsSnapshot({ updateKey, batches }: PartitionState, added: number): boolean {
    const bytes = SNAPSHOT_BYTES + updateKey.length + RANGE_BYTES * (batches.count + added)
    return bytes <= this.#options.settings.batchBytesMax
  }

  #snapshotOf(state: PartitionState): CoordinatorRecord {
    const snapshot = state.takeSnapshot(this.#turn.wallMs, this.#options.logEndOffset())
    return { key: encodeKey(SNAPSHOT_KEY, state.key), value: encodeSnapshot(snapshot) }
  }

  #write(records: readonly CoordinatorRecord[]): void {
    this.hasChanged = true
    this.#writes.write(BACKLOG, records)
  }

  #add(state: PartitionState): PartitionState {
    const { groupId, topicId, partition } = state.key
    this.#byKey.set(coordinatorKey(groupId, topicId, partition), state)
    this.#options.memory.add(state.heldBytes)
    return state
  }

  #remove({ key, heldBytes }: PartitionState): void {
    this.#byKey.delete(coordinatorKey(key.groupId, key.topicId, key.partition))
    this.#options.memory.add(-heldBytes)
  }
}
