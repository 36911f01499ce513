// Waits for conditions on child processes, without polling.

/** Every call of `changed` evaluates the pending conditions. */
export class Changes {
  #waiting = new Set<() => void>()

  changed = () => {
    for (const check of this.#waiting) check()
  }

  /** Resolves when the condition holds. At the timeout it rejects with `failure()` and `details()`. */
  until(condition: () => boolean, timeoutMs: number, failure: () => string, details: () => string): Promise<void> {
    return new Promise((resolve, reject) => {
      const finish = (error?: unknown) => {
        this.#waiting.delete(check)
        clearTimeout(timer)
        if (error === undefined) resolve()
        else reject(error)
      }
      const check = () => {
        try {
          if (condition()) finish()
        } catch (error) {
          finish(error)
        }
      }
      const timer = setTimeout(
        () => finish(new Error(`${failure()} after ${timeoutMs / 1000} s\n${details()}`)),
        timeoutMs,
      )
      this.#waiting.add(check)
      check()
    })
  }
}
