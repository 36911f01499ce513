// Makes a checkpoint due after enough bytes have gone straight to segments. Those bytes fill no journal file, so
// nothing else would ask for one, and a start after a crash has to read all that were written since the last.
//
// Pure.
import { LIMITS } from '../../../base/config/limits.ts'

export class CheckpointPace {
  /** Each write adds its share of the bytes that make a checkpoint due. One is due at 1. */
  #share = 0
  #dueAtMs = Number.POSITIVE_INFINITY

  /** Infinity while nothing was written since the last checkpoint that this class asked for. */
  get dueAtMs(): number {
    return this.#dueAtMs
  }

  /** `isSynced` says that the bytes are fsynced already. */
  onWritten(bytes: number, isSynced: boolean, nowMs: number): void {
    this.#share += bytes / (isSynced ? LIMITS.onceCheckpointBytes : LIMITS.directCheckpointBytes)
    this.#dueAtMs = Math.min(this.#dueAtMs, this.#share >= 1 ? nowMs : nowMs + LIMITS.segmentCheckpointMs)
  }

  /** Returns true once for each checkpoint that is due. */
  takeDue(nowMs: number): boolean {
    if (nowMs < this.#dueAtMs) return false
    this.#share = 0
    this.#dueAtMs = Number.POSITIVE_INFINITY
    return true
  }
}
