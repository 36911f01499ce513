// Keeps the log short. __share_group_state is never compacted: every state is stored anew now and then, and the log is
// deleted below the oldest snapshot in use.
//
// Invariant: nothing is deleted before the snapshots and tombstones that replace it are committed.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { Timer, type Turn } from '../turn.ts'
import type { ShareStateEffects, ShareStateOptions } from './contract.ts'
import type { PartitionStates } from './partition-states.ts'

/** A round of snapshots writes about this much, and goes on once that is committed. */
const SLICE_BYTES = 256 << 10

export class Pruning {
  readonly #turn: Turn<ShareStateEffects>
  readonly #states: PartitionStates
  readonly #options: ShareStateOptions
  readonly #snapshotTimer = new Timer(() => this.#beginRound())
  readonly #pruneTimer = new Timer(() => this.#prune())

  constructor(turn: Turn<ShareStateEffects>, states: PartitionStates, options: ShareStateOptions) {
    this.#turn = turn
    this.#states = states
    this.#options = options
  }

  start(): void {
    this.#endRound()
    this.#turn.schedule(this.#pruneTimer, this.#options.settings.pruneIntervalMs)
  }

  /**
   * A topic may have been deleted while the partition had no leader. That is not checked at the load, when the metadata
   * may be behind.
   */
  #beginRound(): void {
    const states = this.#states
    for (const state of states.all()) if (this.#options.partitionCountOf(state.key.topicId) === 0) states.delete(state)
    if (states.hasChanged) {
      states.hasChanged = false
      this.#snapshotSlice(states.storeAll())
    } else this.#endRound()
  }

  #snapshotSlice(rest: Iterator<number>): void {
    this.#states.whenCommitted((error) => {
      if (error !== ErrorCode.None) {
        this.#states.hasChanged = true
        return this.#endRound()
      }
      for (let bytes = 0; bytes < SLICE_BYTES;) {
        const { done, value } = rest.next()
        if (done) return this.#endRound()
        bytes += value
      }
      this.#snapshotSlice(rest)
    })
  }

  #endRound(): void {
    this.#turn.schedule(this.#snapshotTimer, this.#options.settings.snapshotIntervalMs)
  }

  #prune(): void {
    let offset = this.#options.logEndOffset()
    for (const { neededOffset } of this.#states.all()) offset = Math.min(offset, neededOffset)
    this.#states.whenCommitted((error) => {
      if (error === ErrorCode.None && offset > 0) this.#turn.effects.prune(offset)
      this.#turn.schedule(this.#pruneTimer, this.#options.settings.pruneIntervalMs)
    })
  }
}
