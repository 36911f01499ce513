// Promises that resolve when an offset is reached. One thread. There are at most as many as requests in flight, since
// each waits once.

export class OffsetPromises {
  #waiting: { offset: number; resolve: () => void }[] = []

  /** Resolves once `reach` is called with `offset` or more. */
  wait(offset: number): Promise<void> {
    return new Promise((resolve) => this.#waiting.push({ offset, resolve }))
  }

  reach(reached: number): void {
    if (this.#waiting.length === 0) return
    const due = this.#waiting.filter(({ offset }) => offset <= reached)
    this.#waiting = this.#waiting.filter(({ offset }) => offset > reached)
    for (const { resolve } of due) resolve()
  }
}
