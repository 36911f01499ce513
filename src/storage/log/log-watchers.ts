// Wakes the watchers of a partition when it grows. They form a linked list, so adding and removing one needs no
// allocation or search.
//
// Owner: the shard of the partition. A watcher stays until it leaves; waking does not remove it.

export abstract class LogWatcher {
  before: LogWatcher | null = null
  after: LogWatcher | null = null
  list: LogWatchers | null = null

  /** The reader's limit has moved, or the log is gone. This watcher and others may leave the list during the call. */
  abstract onGrown(): void

  leave(): void {
    this.list?.remove(this)
  }
}

export class LogWatchers {
  #first: LogWatcher | null = null
  /** The watcher that `wake` calls next. */
  #next: LogWatcher | null = null

  get isEmpty(): boolean {
    return this.#first === null
  }

  add(watcher: LogWatcher): void {
    watcher.list = this
    watcher.before = null
    watcher.after = this.#first
    if (this.#first !== null) this.#first.before = watcher
    this.#first = watcher
  }

  remove(watcher: LogWatcher): void {
    if (watcher.list !== this) return
    if (this.#next === watcher) this.#next = watcher.after
    if (watcher.before === null) this.#first = watcher.after
    else watcher.before.after = watcher.after
    if (watcher.after !== null) watcher.after.before = watcher.before
    watcher.list = null
    watcher.before = null
    watcher.after = null
  }

  wake(): void {
    for (let watcher = this.#first; watcher !== null; watcher = this.#next) {
      this.#next = watcher.after
      watcher.onGrown()
    }
  }
}
