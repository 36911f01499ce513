// Clears old journal files: drains their batches to segments, or carries them forward. It fsyncs nothing. A checkpoint
// does that later, when the journal needs the files again (checkpointer.ts).
//
// Owner: the shard. It works in rounds, one at a time, each with a bounded number of logs.
import { type CarryBounds, LIMITS } from '../../../base/config/limits.ts'
import { assert } from '../../../base/lib/assert.ts'
import { JOURNAL_ENTRY_BYTES } from '../../journal/write-format.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Drainer } from '../write/drainer.ts'
import type { Carrier } from './carrier.ts'
import type { Checkpointer } from './checkpointer.ts'

/** A log may take one part in this many of the remaining carry budget, which leaves room for small logs. */
const CARRY_SHARE = 8
/** A drain into an open file is cheaper, so such a log is carried only up to this share of the usual size. */
const OPEN_SHARE = 1 / 8

export interface JournalClearerOptions {
  drainer: Drainer
  carrier: Carrier
  checkpointer: Checkpointer
  bounds: CarryBounds
  /** The batches of the journal writes before this sequence must be cleared; 0 if none have to. */
  sequenceToDrain: () => number
  /** Schedules a tick. */
  wake: () => void
  onFailure: (error: Error) => void
}

export class JournalClearer {
  readonly #options: JournalClearerOptions
  #running: Promise<void> | null = null
  #isStopped = false
  /** The pending calls of `clearBefore`, in the order of their sequences. */
  readonly #pending: { readonly sequence: number; readonly resolve: () => void }[] = []
  /** The end sequence of the file that is being cleared, and how many bytes may still be carried out of it. */
  #carriedFor = 0
  #carryBytesLeft = 0

  constructor(options: JournalClearerOptions) {
    this.#options = options
  }

  /** Clears what the journal needs, in the background, and starts a checkpoint if one is needed. */
  start(): void {
    if (this.#running !== null || this.#isStopped) return
    const { drainer, checkpointer, sequenceToDrain, wake, onFailure } = this.#options
    checkpointer.start()
    while (this.#pending.length > 0 && drainer.oldestSequence >= this.#pending[0]!.sequence)
      this.#pending.shift()!.resolve()
    const sequence = Math.max(sequenceToDrain(), this.#pending[0]?.sequence ?? 0)
    if (sequence === 0 || drainer.oldestSequence >= sequence) return
    this.#running = this.#round(sequence).then(() => {
      this.#running = null
      // The journal may be waiting for this.
      wake()
      this.start()
    }, onFailure)
  }

  /**
   * Resolves when no undrained batch has its last copy in a journal write before `sequence`. All those writes must be
   * fsynced.
   */
  clearBefore(sequence: number): Promise<void> {
    return new Promise((resolve) => {
      this.#pending.push({ sequence, resolve })
      this.start()
    })
  }

  /** Resolves when the round in flight has ended. No other follows. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#running
  }

  /** Carries or drains the logs with batches in journal writes before `sequence`, the oldest first. */
  async #round(sequence: number): Promise<void> {
    const { drainer, carrier, checkpointer, bounds } = this.#options
    // A file that is closed before its fsync has to be reopened.
    const drainsMax = Math.min(LIMITS.checkpointDrainsMax, LIMITS.checkpointSegmentsMax - drainer.unsyncedSegments)
    if (drainsMax <= 0) return checkpointer.whenWritten()
    if (this.#carriedFor !== sequence) {
      this.#carriedFor = sequence
      this.#carryBytesLeft = bounds.bytesMax
    }
    const carried: PartitionLog[] = []
    const drained: PartitionLog[] = []
    let agedDrains = 0
    for (const log of drainer.dirtyBefore(sequence)) {
      if (carried.length === LIMITS.checkpointCarriesMax || drained.length === drainsMax) break
      const { byteLength, count, timesCarried } = log.tail!
      const bytes = byteLength + count * JOURNAL_ENTRY_BYTES
      const isAged = timesCarried >= LIMITS.carriesMax && agedDrains++ < LIMITS.agedDrainsMax
      const bytesMax = log.active.slot < 0 ? bounds.logBytesMax : bounds.logBytesMax * OPEN_SHARE
      const isFew = bytes <= bytesMax && bytes * CARRY_SHARE <= this.#carryBytesLeft
      if (isAged || !isFew || drainer.isDraining(log)) drained.push(log)
      else {
        this.#carryBytesLeft -= bytes
        carried.push(log)
      }
    }
    // Otherwise the rounds would loop forever, and starve the event loop.
    assert(carried.length + drained.length > 0, 'some log has the batches that keep a journal file')
    await Promise.all([carrier.carry(carried), drainer.drainBefore(drained, sequence)])
  }
}
