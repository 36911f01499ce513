// Wakes one loop before its wait is over. A ring while the loop is busy ends its next wait.
import { clearTimeout, setTimeout } from './timers.ts'

export class Alarm {
  #hasRung = false
  #wake: (() => void) | null = null

  readonly ring = (): void => {
    this.#hasRung = true
    this.#wake?.()
  }

  async wait(ms: number): Promise<void> {
    if (!this.#hasRung) {
      const timer = setTimeout(this.ring, Math.max(1, ms))
      await new Promise<void>((resolve) => (this.#wake = resolve))
      clearTimeout(timer)
    }
    this.#hasRung = false
    this.#wake = null
  }
}
