// Limits how many asynchronous tasks run at a time.
import { Queue } from './queue.ts'

/** Runs `action` on every item, `limit` at once. Rejects with the first failure; nothing new is begun after it. */
export async function forEachLimited<Item>(
  items: Iterable<Item>,
  limit: number,
  action: (item: Item) => Promise<unknown>,
): Promise<void> {
  const rest = items[Symbol.iterator]()
  let isFailed = false
  let isExhausted = false
  const runner = async (): Promise<void> => {
    for (let next = rest.next(); next.done !== true && !isFailed; next = rest.next()) {
      try {
        await action(next.value)
      } catch (error) {
        isFailed = true
        throw error
      }
    }
    isExhausted = true
  }
  const runners: Promise<void>[] = []
  while (runners.length < limit && !isExhausted) runners.push(runner())
  await Promise.all(runners)
}

/** Runs at most `limit` tasks at a time. The others wait in the order of their arrival. */
export class Limited {
  #limit: number
  readonly #waiting = new Queue<() => void>()
  #running = 0

  constructor(limit: number) {
    this.#limit = limit
  }

  /** A lower limit lets the running tasks finish. */
  setLimit(limit: number): void {
    this.#limit = limit
    this.#startWaiting()
  }

  async run<Result>(action: () => Promise<Result>): Promise<Result> {
    if (this.#running < this.#limit) this.#running++
    else await new Promise<void>((resolve) => this.#waiting.push(resolve))
    try {
      return await action()
    } finally {
      this.#running--
      this.#startWaiting()
    }
  }

  #startWaiting(): void {
    while (this.#running < this.#limit) {
      const next = this.#waiting.shift()
      if (next === undefined) return
      this.#running++
      next()
    }
  }
}
