// Decides when a log has enough bytes in memory to be drained, which means written to its segment (drainer.ts).
//
// Drains share the disk with the journal. A journal write waits for whatever the disk was given before it, and
// producers wait for the journal write. A fixed drain size has two faults, and each has a rule here:
//
// - Large drains cost less for each byte, but under a light load they delay small journal writes by far more than those
//   take themselves. So the size follows the load: a drain is as large as a few average journal writes.
// - Evenly loaded logs all reach the size in the same moment, so their drains would come in a burst. So after each
//   drain, of any log, the journal must write half a drain's size before the next is due. Drains can then still move
//   twice as many bytes as arrive, which lets them catch up.
//
// Pure. journal-progress.ts reports the journal's writes, and the drainer asks.
import { LIMITS } from '../../../base/config/limits.ts'

/**
 * A drain is as large as this many average journal writes. A higher number makes drains cheaper, and the journal write
 * behind one slower. It was chosen, not measured.
 */
const JOURNAL_WRITES_PER_DRAIN = 4
/**
 * Each journal write moves the average by 1 / 2 ** AVERAGE_SHIFT of its difference from it, so the average covers about
 * 32 writes. That was chosen to ignore a single large write, and yet follow a change of the load quickly.
 */
const AVERAGE_SHIFT = 5

export class DrainPace {
  /** The present size of a drain. No log with fewer bytes is due. */
  bytesMin: number
  readonly #bytesMax: number
  #averageWriteBytes = 0
  /** The bytes that the journal has written since the last drain began, up to `#bytesMax`. */
  #bytesSinceDrain = 0

  /** A log with `bytesMax` in memory is always due, whatever the pace. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
    this.bytesMin = bytesMax
  }

  /** Called when a journal write with this many bytes of batches is fsynced. */
  onJournalWrite(bytes: number): void {
    const bytesMax = this.#bytesMax
    const differenceBytes = Math.min(bytes, bytesMax) - this.#averageWriteBytes
    this.#averageWriteBytes += differenceBytes >> AVERAGE_SHIFT

    const wantedBytes = this.#averageWriteBytes * JOURNAL_WRITES_PER_DRAIN
    this.bytesMin = Math.min(Math.max(wantedBytes, LIMITS.drainBytesMin), bytesMax)
    this.#bytesSinceDrain = Math.min(this.#bytesSinceDrain + bytes, bytesMax)
  }

  /** Returns whether a log that could drain this many bytes should do so now. */
  isDue(bytes: number): boolean {
    const isPauseOver = this.#bytesSinceDrain * 2 >= this.bytesMin
    const dueBytes = isPauseOver ? this.bytesMin : this.#bytesMax
    return bytes >= dueBytes
  }

  /** Called when a drain begins because `isDue` has said so. */
  onDrain(): void {
    this.#bytesSinceDrain = 0
  }
}
