// The share partitions of one partition of __share_group_state, and the records that change them.
//
// A state changes at once, and its record is retried until the log has it. All states share one backlog: one batch is
// in flight, and the writes that arrive meanwhile become the next.
import { addTo, removeFrom } from '../../../base/lib/sets-by-key.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { CoordinatorRecord } from '../contract.ts'
import { GroupWrites } from '../groups/group-writes.ts'
import type { Settled, Turn } from '../turn.ts'
import type { ShareStateOptions } from './contract.ts'
import { PartitionState, rangesHeldBytes, UNSET, type Update } from './partition-state.ts'
import type { SharePartitionKey } from './state-apis.ts'
import {
  encodeKey,
  encodeSnapshot,
  encodeUpdate,
  RANGE_BYTES,
  RETRY_BYTES,
  readRecord,
  SNAPSHOT_BYTES,
  SNAPSHOT_KEY,
} from './state-records.ts'

const BACKLOG = ''
/** One record has no more ranges than this, unless it is a snapshot. */
const UPDATE_RANGES_MAX = 8192
/** A large state is stored anew once it keeps a record of the log for every so many of its ranges. */
const RANGES_PER_KEPT_RECORD = 100

export class PartitionStates {
  readonly #turn: Turn
  readonly #options: ShareStateOptions
  readonly #writes: GroupWrites
  /**
   * The group id is no part of a longer key. V8 hashes a string of more than 16,383 characters by its length alone, so
   * all partitions of a group with such an id would collide.
   */
  readonly #byGroup = new Map<string, Map<string, PartitionState>>()
  readonly #byTopic = new Map<Uuid, Set<PartitionState>>()
  /** Whether the log has records that a round of snapshots would make redundant. */
  hasChanged = false

  constructor(turn: Turn, options: ShareStateOptions) {
    this.#turn = turn
    this.#options = options
    this.#writes = new GroupWrites(turn, options.memory, options.settings, this)
  }

  get(key: SharePartitionKey): PartitionState | undefined {
    return this.#byGroup.get(key.groupId)?.get(keyInGroup(key))
  }

  *all(): Generator<PartitionState> {
    for (const states of this.#byGroup.values()) yield* states.values()
  }

  ofTopic(topicId: Uuid): PartitionState[] {
    return [...(this.#byTopic.get(topicId) ?? [])]
  }

  readBack({ key, value }: CoordinatorRecord): void {
    readRecord(key, value)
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
    // A pruned log may begin with updates. A snapshot, a tombstone or the whole state in updates follows them.
    const state = known ?? this.#add(new PartitionState(record.key, offset))
    const { heldBytes } = state
    if (record.type === 'snapshot') state.applySnapshot(record.value, offset)
    else state.applyUpdate(record.value)
    if (record.type === 'update' && record.value.createTimestamp !== UNSET) state.applyIdentity(record.value)
    this.#options.memory.add(state.heldBytes - heldBytes)
  }

  awaitLoaded(): void {
    this.#writes.awaitLoaded()
  }

  /**
   * Calls `settled` once everything that the states show now is committed, or at the first failure. That may be at
   * once.
   */
  whenCommitted(settled: Settled): void {
    this.#writes.whenCommitted(BACKLOG, settled)
  }

  /** Creates the state, or resets it. Returns why that is not possible now, or None. */
  initialize(key: SharePartitionKey, stateEpoch: number, startOffset: number): ErrorCode {
    const { memory, logEndOffset, leaderEpochOf } = this.#options
    const { wallMs } = this.#turn
    const known = this.get(key)
    const state = known ?? new PartitionState(key, logEndOffset())
    const { heldBytes } = state
    if (known === undefined && !memory.hasRoomFor(heldBytes)) return ErrorCode.CoordinatorNotAvailable
    const snapshot = {
      snapshotEpoch: state.snapshotEpoch + 1,
      stateEpoch,
      leaderEpoch: 0,
      logEpoch: leaderEpochOf(key.topicId, key.partition),
      startOffset,
      stateBatches: [],
      deliveryCompleteCount: startOffset === UNSET ? UNSET : 0,
      createTimestamp: wallMs,
      writeTimestamp: wallMs,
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

  /**
   * Forgets the offsets from `endOffset` on, because the log has other records there now. Returns why that is not
   * possible now, or None. No update can lower an offset's state, so a snapshot begins the state anew.
   */
  truncate(state: PartitionState, endOffset: number): ErrorCode {
    const { memory, logEndOffset } = this.#options
    const startOffset = Math.min(state.startOffset, endOffset)
    const kept = state.batches
      .all()
      .filter(({ firstOffset }) => firstOffset < endOffset)
      .map((batch) => ({ ...batch, lastOffset: Math.min(batch.lastOffset, endOffset - 1) }))
    const { snapshotEpoch, stateEpoch, leaderEpoch, logEpoch, createdMs: createTimestamp, heldBytes } = state
    const identity = { snapshotEpoch: snapshotEpoch + 1, stateEpoch, leaderEpoch, logEpoch, createTimestamp }
    const empty = { startOffset, stateBatches: [], deliveryCompleteCount: 0, writeTimestamp: this.#turn.wallMs }
    const snapshot = { ...identity, ...empty }
    const records = [{ key: encodeKey(SNAPSHOT_KEY, state.key), value: encodeSnapshot(snapshot) }]
    const error = this.#writes.validate(BACKLOG, records)
    if (error !== ErrorCode.None) return error

    state.applySnapshot(snapshot, logEndOffset())
    state.applyUpdate({ ...snapshot, stateBatches: kept })
    state.deliveryCompleteCount = state.batches.settledCount
    memory.add(state.heldBytes - heldBytes)
    const [first, ...others] = this.#recordsOf(state, { ...state, stateBatches: kept })
    this.#write([...records, first!])
    for (const record of others) this.#write([record])
    return ErrorCode.None
  }

  /** Returns why the state cannot take the update now, or None. */
  update(state: PartitionState, update: Update): ErrorCode {
    const { memory, settings } = this.#options
    const records = this.#recordsOf(state, update)
    const error = this.#writes.validate(BACKLOG, [records[0]!]) || this.#validateSize(state, update)
    if (error !== ErrorCode.None) return error
    const { heldBytes } = state
    state.applyUpdate(update)
    memory.add(state.heldBytes - heldBytes)
    if (state.updateCount > settings.updatesPerSnapshot && this.#fitsSnapshot(state))
      this.#write([this.#snapshotOf(state)])
    else for (const record of records) this.#write([record])
    return ErrorCode.None
  }

  /** Stores every state again, and yields the size of each record. The states may change in between. */
  *storeAll(): Generator<number> {
    for (const state of this.all()) {
      for (const record of this.#fitsSnapshot(state) ? [this.#snapshotOf(state)] : this.#restated(state)) {
        this.#writes.write(BACKLOG, [record])
        yield record.key.length + record.value!.length
      }
    }
  }

  /** A tombstone is never rejected: it frees more memory than it takes while it waits. */
  delete(state: PartitionState): void {
    this.#remove(state)
    this.#write([{ key: encodeKey(SNAPSHOT_KEY, state.key), value: null }])
  }

  /**
   * Yields a state that is too large for a snapshot as updates. Merging a range again changes nothing, so a log that
   * ends among them is whole, and so is one that begins with them.
   */
  *#restated(state: PartitionState): Generator<CoordinatorRecord> {
    const { snapshotEpoch, stateEpoch, createdMs: createTimestamp, batches } = state
    const logOffset = this.#options.logEndOffset()
    if ((logOffset - state.neededOffset) * RANGES_PER_KEPT_RECORD < batches.count) return
    for (let offset = 0; this.get(state.key) === state && state.snapshotEpoch === snapshotEpoch;) {
      const stateBatches = batches.from(offset, this.#updateRangesMax(state))
      if (stateBatches.length === 0) {
        state.neededOffset = logOffset
        return
      }
      offset = stateBatches.at(-1)!.lastOffset + 1
      yield { key: state.updateKey, value: encodeUpdate({ ...state, stateEpoch, createTimestamp, stateBatches }) }
    }
  }

  /** A large write takes several records. Like any write that fails, it may then be stored in part. */
  #recordsOf(state: PartitionState, update: Update): CoordinatorRecord[] {
    const { snapshotEpoch, leaderEpoch, logEpoch, startOffset, deliveryCompleteCount } = update
    const rangesMax = this.#updateRangesMax(state)
    const records: CoordinatorRecord[] = []
    for (let at = 0; at === 0 || at < update.stateBatches.length; at += rangesMax) {
      const stateBatches = update.stateBatches.slice(at, at + rangesMax)
      const value = {
        snapshotEpoch,
        leaderEpoch,
        logEpoch,
        startOffset,
        deliveryCompleteCount,
        stateBatches,
        stateEpoch: UNSET,
        createTimestamp: UNSET,
      }
      records.push({ key: state.updateKey, value: encodeUpdate(value) })
    }
    return records
  }

  /** A state must fit into memory. An update that does not enlarge it always passes. */
  #validateSize(state: PartitionState, { startOffset, stateBatches }: Update): ErrorCode {
    const { count } = state.batches
    const errorOf = (added: number) => {
      const hasRoom = this.#options.memory.hasRoomToGrow(rangesHeldBytes(count + added) - rangesHeldBytes(count))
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

  #fitsSnapshot(state: PartitionState): boolean {
    return RANGE_BYTES * state.batches.count + RETRY_BYTES * state.batches.timedCount <= this.#rangeBytesMax(state)
  }

  #updateRangesMax(state: PartitionState): number {
    return Math.max(
      1,
      Math.min(UPDATE_RANGES_MAX, Math.floor(this.#rangeBytesMax(state) / (RANGE_BYTES + RETRY_BYTES))),
    )
  }

  #rangeBytesMax({ updateKey }: PartitionState): number {
    return this.#options.settings.batchBytesMax - SNAPSHOT_BYTES - updateKey.length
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
    const { key } = state
    const states = this.#byGroup.get(key.groupId) ?? new Map<string, PartitionState>()
    this.#byGroup.set(key.groupId, states.set(keyInGroup(key), state))
    addTo(this.#byTopic, key.topicId, state)
    this.#options.memory.add(state.heldBytes)
    return state
  }

  #remove(state: PartitionState): void {
    const { key, heldBytes } = state
    removeFrom(this.#byTopic, key.topicId, state)
    const states = this.#byGroup.get(key.groupId)!
    states.delete(keyInGroup(key))
    if (states.size === 0) this.#byGroup.delete(key.groupId)
    this.#options.memory.add(-heldBytes)
  }
}

function keyInGroup({ topicId, partition }: SharePartitionKey): string {
  return `${topicId}:${partition}`
}
