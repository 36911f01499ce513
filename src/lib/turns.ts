// Lets one task at a time work on each key, in the order in which the tasks came. A task must not ask for its own key again.
//
// Owner: the thread that made it. A key without a task takes no memory.

export class Turns<Key extends object> {
  /** The last task of each key that has any. */
  readonly #last = new WeakMap<Key, Promise<void>>()

  isUnderWay(key: Key): boolean {
    return this.#last.has(key)
  }

  /** Resolves when it is the caller's turn. The caller calls the result when it is done. */
  async begin(key: Key): Promise<() => void> {
    const before = this.#last.get(key)
    let end = (): void => undefined
    const last = new Promise<void>((resolve) => {
      end = resolve
    })
    this.#last.set(key, last)
    await before
    return () => {
      if (this.#last.get(key) === last) this.#last.delete(key)
      end()
    }
  }

  async run<Result>(key: Key, task: () => Promise<Result>): Promise<Result> {
    const end = await this.begin(key)
    try {
      return await task()
    } finally {
      end()
    }
  }

  /** Resolves when every task is done that came before. */
  async whenIdle(key: Key): Promise<void> {
    await this.#last.get(key)
  }
}
