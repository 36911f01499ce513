// Paces the drains by the journal's writes, each of which waits for whatever the disk was given before it.
//
// Pure. A drain is about as large as a few journal writes, so it is short under a light load, and cheap under a heavy
// one. Evenly loaded logs fill up in the same moment. So a drain is due only when the journal has taken half of its
// size since the last one, which spreads them out and still lets them catch up.
import { LIMITS } from '../../../base/config/limits.ts'

const WRITES_A_DRAIN = 4
/** The moving average covers about 2 ** WRITES_AVERAGED journal writes. */
const WRITES_AVERAGED = 5

export class DrainPace {
  /** No log with fewer bytes is drained. */
  bytesMin: number
  readonly #bytesMax: number
  #averageWriteBytes = 0
  #bytesSinceDrain = 0

  /** A log with `bytesMax` is drained whatever the pace. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
    this.bytesMin = bytesMax
  }

  onJournalWrite(bytes: number): void {
    const bytesMax = this.#bytesMax
    this.#averageWriteBytes += (Math.min(bytes, bytesMax) - this.#averageWriteBytes) >> WRITES_AVERAGED
    this.bytesMin = Math.min(Math.max(this.#averageWriteBytes * WRITES_A_DRAIN, LIMITS.drainBytesMin), bytesMax)
    this.#bytesSinceDrain = Math.min(this.#bytesSinceDrain + bytes, bytesMax)
  }

  isDue(bytes: number): boolean {
    return bytes >= (this.#bytesSinceDrain * 2 >= this.bytesMin ? this.bytesMin : this.#bytesMax)
  }

  onDrain(): void {
    this.#bytesSinceDrain = 0
  }
}
