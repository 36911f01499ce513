// The metadata log as the quorum's machine sees it: where it begins and ends, which epoch wrote what, and who votes.
// Pure.
//
// Invariant: the outline is ahead of the disk. All that it has was handed to the driver, which writes in the same
// order.
import { assert } from '../../../base/lib/assert.ts'
import { type EpochEnd, LeaderEpochs } from '../../replication/leader-epochs.ts'
import type { LogBatch } from './quorum-messages.ts'
import type { ReplicaKey, Voter } from './replicas.ts'
import type { SnapshotId } from './snapshot-id.ts'

/** Says how a follower continues whose log ends with `lastEpoch` at `offset`. */
export type Continuation =
  | { readonly type: 'records' }
  | { readonly type: 'diverging'; readonly end: EpochEnd }
  | { readonly type: 'snapshot'; readonly id: SnapshotId }

/** These nodes are the voters from `offset` on. */
export interface VoterSet {
  readonly offset: number
  readonly voters: readonly Voter[]
}

export interface LogState {
  readonly startOffset: number
  readonly endOffset: number
  /** Pairs of an epoch and its first offset. */
  readonly epochs: readonly (readonly [number, number])[]
  /** The latest snapshot; null if there is none with records. */
  readonly snapshot: SnapshotId | null
  /** The voter sets that the log names, by rising offset. */
  readonly voterSets: readonly VoterSet[]
  /** The voters come from records, not from the settings: kraft.version is 1. */
  readonly hasDynamicVoters: boolean
  /** The quorum is dynamic, but the next leader still has to write its voters record. */
  readonly isUnnamed?: boolean
}

export class LogOutline {
  startOffset: number
  endOffset: number
  snapshot: SnapshotId | null
  readonly #epochs: LeaderEpochs
  /** The voter sets by rising offset. The first comes from the settings, or from a snapshot. */
  readonly #voterSets: VoterSet[]
  #isDynamic: boolean
  /** The snapshot has no voters yet. */
  #isUnnamed: boolean

  /** `voters` are the voters until the log says otherwise. */
  constructor(voters: readonly Voter[], state: LogState) {
    this.startOffset = state.startOffset
    this.endOffset = state.endOffset
    this.snapshot = state.snapshot
    this.#epochs = LeaderEpochs.of(state.epochs)
    this.#voterSets = [{ offset: -1, voters }, ...state.voterSets]
    this.#isDynamic = state.hasDynamicVoters
    this.#isUnnamed = state.isUnnamed ?? false
  }

  /** The epoch of the last record. */
  get lastEpoch(): number {
    return Math.max(this.#epochs.latest(), this.snapshot?.epoch ?? 0, 0)
  }

  /** The newest voter set counts, whether it is committed or not. */
  get voters(): readonly Voter[] {
    return this.#voterSets.at(-1)!.voters
  }

  /** In a dynamic quorum, records of the log add and remove voters (KIP-853). Otherwise the settings name them. */
  get hasDynamicVoters(): boolean {
    return this.#isDynamic || this.#voterSets.length > 1
  }

  /** A record names the voters, so every follower of this log learns them. */
  get namesVoters(): boolean {
    return this.#voterSets.length > 1 || (this.#isDynamic && this.snapshot !== null && !this.#isUnnamed)
  }

  /** The offset of the newest voter set. */
  get votersOffset(): number {
    return this.#voterSets.at(-1)!.offset
  }

  /**
   * Returns whether the replica was a voter at `offset` or later. A snapshot keeps only the last set that it covers.
   */
  hasHadVoter({ id, directoryId }: ReplicaKey, offset: number): boolean {
    // A static voter has no directory id, and so says nothing of this disk.
    const isReplica = (voter: Voter) => voter.id === id && voter.directoryId === directoryId
    const first = this.#voterSets.findLastIndex((set) => set.offset <= offset)
    return this.#voterSets.slice(first).some((set) => set.voters.some(isReplica))
  }

  append({ epoch, baseOffset, endOffset, voters }: LogBatch): void {
    assert(baseOffset === this.endOffset && endOffset > baseOffset, 'a batch goes on where the log ends')
    assert(epoch >= this.lastEpoch, 'epochs never go back')
    this.#epochs.assign(epoch, baseOffset)
    this.endOffset = endOffset
    if (voters !== null) this.#voterSets.push({ offset: baseOffset, voters })
  }

  /** Removes the records from `offset` on. */
  truncateTo(offset: number): void {
    this.#epochs.truncateFrom(offset)
    this.endOffset = offset
    while (this.votersOffset >= offset) this.#voterSets.pop()
  }

  /** The snapshot covers all records before its end. Later records stay. */
  noteSnapshot(id: SnapshotId, startOffset: number): void {
    this.snapshot = id
    if (startOffset <= this.startOffset) return
    this.startOffset = startOffset
    this.#epochs.truncateBefore(startOffset)
  }

  /** Truncates fully: the snapshot has replaced the whole log. */
  truncateFully(id: SnapshotId, voters: readonly Voter[] | null): void {
    this.#epochs.truncateFrom(0)
    this.snapshot = id
    this.startOffset = id.endOffset
    this.endOffset = id.endOffset
    const before = this.#voterSets[0]!.voters
    this.#voterSets.length = 0
    this.#voterSets.push({ offset: -1, voters: voters ?? before })
    this.#isDynamic ||= voters !== null
  }

  continuationOf(offset: number, lastEpoch: number): Continuation {
    const { snapshot, startOffset } = this
    // A snapshot is shorter than all the records that it covers.
    if (snapshot !== null && (offset === 0 || offset < startOffset)) return { type: 'snapshot', id: snapshot }
    if (snapshot !== null && offset === snapshot.endOffset && lastEpoch === snapshot.epoch) return { type: 'records' }
    // The end of an epoch that the log no longer has is unknown.
    if (snapshot !== null && lastEpoch < this.#epochs.at(startOffset)) return { type: 'snapshot', id: snapshot }
    const end = this.endOf(lastEpoch)
    return end.epoch === lastEpoch && end.endOffset >= offset ? { type: 'records' } : { type: 'diverging', end }
  }

  /** Returns the largest epoch up to `epoch` that has records here, and its end offset. */
  endOf(epoch: number): EpochEnd {
    return this.#epochs.endOf(epoch, this.endOffset) ?? { epoch: this.lastEpoch, endOffset: this.endOffset }
  }
}
