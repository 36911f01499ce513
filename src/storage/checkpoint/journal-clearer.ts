// Takes the batches of old journal files out of memory: drains them to their segments, or carries them forward. It syncs nothing. A
// checkpoint does that later, when the journal needs the files again (checkpointer.ts).
//
// Owner: the shard. There is one run at a time, in rounds with a bounded number of logs each.
import { type CarryBounds, LIMITS } from '../../config/limits.ts'
import { GROUP_ENTRY_BYTES } from '../../journal/group.ts'
import { assert } from '../../lib/assert.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Drainer } from '../write/drainer.ts'
import type { Carrier } from './carrier.ts'
import type { Checkpointer } from './checkpointer.ts'

/** A log takes at most this part of what can still be carried, so that there is room for small logs. */
const CARRY_SHARE = 8
/** A drain into a file that is open costs less, so such a log is carried only with this part of the bytes. */
const OPEN_SHARE = 1 / 8

export interface JournalClearerOptions {
  drainer: Drainer
  carrier: Carrier
  checkpointer: Checkpointer
  bounds: CarryBounds
  /** The batches of the groups before this one shall leave; 0 if none have to. */
  sequenceToDrain: () => number
  /** Has a tick run soon. */
  wake: () => void
  onFailure: (error: Error) => void
}

export class JournalClearer {
  readonly #options: JournalClearerOptions
  #running: Promise<void> | null = null
  #isStopped = false
  /** The caller of `clearBefore` waits. There is one at a time. */
  #asked: { readonly sequence: number; readonly resolve: () => void } | null = null
  /** The file that is being cleared, by the sequence at which its groups end, and how much may still be carried out of it. */
  #carriedFor = 0
  #carryBytesLeft = 0

  constructor(options: JournalClearerOptions) {
    this.#options = options
  }

  /** Clears what the journal asks for, in the background, and has a checkpoint follow if one is needed. */
  start(): void {
    if (this.#running !== null || this.#isStopped) return
    const { drainer, checkpointer, sequenceToDrain, wake, onFailure } = this.#options
    checkpointer.start()
    if (this.#asked !== null && drainer.oldestSequence >= this.#asked.sequence) {
      this.#asked.resolve()
      this.#asked = null
    }
    const sequence = Math.max(sequenceToDrain(), this.#asked?.sequence ?? 0)
    if (sequence === 0 || drainer.oldestSequence >= sequence) return
    this.#running = this.#round(sequence).then(() => {
      this.#running = null
      // The journal may be waiting for this.
      wake()
      this.start()
    }, onFailure)
  }

  /** Resolves when no batch in memory has its last copy in a group before `sequence`. All those groups are synced. */
  clearBefore(sequence: number): Promise<void> {
    return new Promise((resolve) => {
      this.#asked = { sequence, resolve }
      this.start()
    })
  }

  /** Resolves when the round in flight has ended. No other follows. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#running
  }

  /** Carries or drains logs that have batches in journal groups before `sequence`, the oldest first. */
  async #round(sequence: number): Promise<void> {
    const { drainer, carrier, checkpointer, bounds } = this.#options
    // A file that is closed before it is synced has to be opened once more.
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
      const bytes = byteLength + count * GROUP_ENTRY_BYTES
      const isAged = timesCarried >= LIMITS.carriesMax && agedDrains++ < LIMITS.agedDrainsMax
      const bytesMax = log.active.slot < 0 ? bounds.logBytesMax : bounds.logBytesMax * OPEN_SHARE
      const isFew = bytes <= bytesMax && bytes * CARRY_SHARE <= this.#carryBytesLeft
      if (isAged || !isFew || drainer.isDraining(log)) drained.push(log)
      else {
        this.#carryBytesLeft -= bytes
        carried.push(log)
      }
    }
    // The rounds would never end, nor let anything else run.
    assert(carried.length + drained.length > 0, 'some log has the batches that keep a journal file')
    await Promise.all([carrier.carry(carried), drainer.drainBefore(drained, sequence)])
  }
}
