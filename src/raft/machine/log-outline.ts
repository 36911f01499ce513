// The metadata log as the quorum's machine sees it: where it begins and ends, which epoch wrote what, and who votes. Pure.
//
// Invariant: it is ahead of the disk. What it has was handed to the driver, which writes in the same order.
import { assert } from '../../lib/assert.ts'
import { type EpochEnd, LeaderEpochs } from '../../replication/leader-epochs.ts'
import type { LogBatch } from './quorum-messages.ts'
import type { Voter } from './replicas.ts'
import type { SnapshotId } from './snapshot-id.ts'

/** How a follower's log, which ends with `lastEpoch` at `offset`, goes on. */
export type Continuation =
  | { readonly type: 'records' }
  | { readonly type: 'diverging'; readonly end: EpochEnd }
  | { readonly type: 'snapshot'; readonly id: SnapshotId }

/** These vote from `offset` on. */
export interface VoterSet {
  readonly offset: number
  readonly voters: readonly Voter[]
}

export interface LogState {
  readonly startOffset: number
  readonly endOffset: number
  /** Pairs of an epoch and its first offset. */
  readonly epochs: readonly (readonly [number, number])[]
  /** The latest. Null if there is none with records. */
  readonly snapshot: SnapshotId | null
  /** The sets that the log names, by rising offset. */
  readonly voterSets: readonly VoterSet[]
  /** The voters are those of a record, not of the settings: the feature kraft.version is 1. */
  readonly hasDynamicVoters: boolean
  /** They are, but the record is still to be written: the next leader does it. */
  readonly isUnnamed?: boolean
}

export class LogOutline {
  startOffset: number
  endOffset: number
  snapshot: SnapshotId | null
  readonly #epochs: LeaderEpochs
  /** By rising offset. The first is that of the settings, or of a snapshot. */
  readonly #voterSets: VoterSet[]
  #isDynamic: boolean
  /** The snapshot has no voters yet. */
  #isUnnamed: boolean

  /** `voters` vote until the log says otherwise. */
  constructor(voters: readonly Voter[], state: LogState) {
    this.startOffset = state.startOffset
    this.endOffset = state.endOffset
    this.snapshot = state.snapshot
    this.#epochs = LeaderEpochs.of(state.epochs)
    this.#voterSets = [{ offset: -1, voters }, ...state.voterSets]
    this.#isDynamic = state.hasDynamicVoters
    this.#isUnnamed = state.isUnnamed ?? false
  }

  /** The last record bears it. */
  get lastEpoch(): number {
    return Math.max(this.#epochs.latest(), this.snapshot?.epoch ?? 0, 0)
  }

  /** The newest set counts, be it committed or not. */
  get voters(): readonly Voter[] {
    return this.#voterSets.at(-1)!.voters
  }

  /** Voters are added and removed by records of the log. Else they are those of the settings. */
  get hasDynamicVoters(): boolean {
    return this.#isDynamic || this.#voterSets.length > 1
  }

  /** A record names the voters, and whoever follows this log gets it. */
  get namesVoters(): boolean {
    return this.#voterSets.length > 1 || (this.#isDynamic && this.snapshot !== null && !this.#isUnnamed)
  }

  /** Where the newest set stands. */
  get votersOffset(): number {
    return this.#voterSets.at(-1)!.offset
  }

  append({ epoch, baseOffset, endOffset, voters }: LogBatch): void {
    assert(baseOffset === this.endOffset && endOffset > baseOffset, 'a batch goes on where the log ends')
    assert(epoch >= this.lastEpoch, 'epochs never go back')
    this.#epochs.assign(epoch, baseOffset)
    this.endOffset = endOffset
    if (voters !== null) this.#voterSets.push({ offset: baseOffset, voters })
  }

  /** Records from `offset` on go. */
  truncateTo(offset: number): void {
    this.#epochs.truncateFrom(offset)
    this.endOffset = offset
    while (this.votersOffset >= offset) this.#voterSets.pop()
  }

  /** The snapshot stands for all records before its end. Those behind it stay. */
  noteSnapshot(id: SnapshotId, startOffset: number): void {
    this.snapshot = id
    if (startOffset <= this.startOffset) return
    this.startOffset = startOffset
    this.#epochs.truncateBefore(startOffset)
  }

  /** The snapshot took the place of the whole log. */
  restartFrom(id: SnapshotId, voters: readonly Voter[] | null): void {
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
    // A snapshot is shorter than all the records that it stands for.
    if (snapshot !== null && (offset === 0 || offset < startOffset)) return { type: 'snapshot', id: snapshot }
    if (snapshot !== null && offset === snapshot.endOffset && lastEpoch === snapshot.epoch) return { type: 'records' }
    // Where an epoch ended that the log does not have any more is not known.
    if (snapshot !== null && lastEpoch < this.#epochs.at(startOffset)) return { type: 'snapshot', id: snapshot }
    const end = this.endOf(lastEpoch)
    return end.epoch === lastEpoch && end.endOffset >= offset ? { type: 'records' } : { type: 'diverging', end }
  }

  /** The largest epoch up to `epoch` that has records here, and where it ends. */
  endOf(epoch: number): EpochEnd {
    return this.#epochs.endOf(epoch, this.endOffset) ?? { epoch: this.lastEpoch, endOffset: this.endOffset }
  }
}
