// Flags that say which threads sleep, and which have new messages in a ring. A thread is woken only if it has set its
// sleep flag, so that a message to a busy thread costs no system call. A thread polls its rings only if it has news, so
// that a tick costs the same with any number of shards.
//
// No wake-up is lost: the sleeper stores its flag, then checks for news once more; the sender publishes, stores the
// news, then takes the flag. Both steps are sequentially consistent, so at least one thread sees the other's store.
// No message is lost: the receiver takes the news before it reads its rings.
const WORDS_PER_THREAD = 16 // a cache line each
const SLEEPS = 0
const HAS_NEWS = 1

export function createSleepMemory(threads: number): SharedArrayBuffer {
  return new SharedArrayBuffer(threads * WORDS_PER_THREAD * 4)
}

export class SleepFlags {
  readonly #words: Int32Array

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Int32Array(memory)
  }

  /** Says that `thread` is about to sleep. It must look for work once more after this. */
  fallAsleep(thread: number): void {
    Atomics.store(this.#words, thread * WORDS_PER_THREAD + SLEEPS, 1)
  }

  awake(thread: number): void {
    Atomics.store(this.#words, thread * WORDS_PER_THREAD + SLEEPS, 0)
  }

  /** Says that a message to `thread` was published. True for the one sender that must ring the sleeper's doorbell. */
  announce(thread: number): boolean {
    if (!this.hasNews(thread)) Atomics.store(this.#words, thread * WORDS_PER_THREAD + HAS_NEWS, 1)
    return this.#take(thread * WORDS_PER_THREAD + SLEEPS)
  }

  /** May be true for a message that was read already. */
  hasNews(thread: number): boolean {
    return Atomics.load(this.#words, thread * WORDS_PER_THREAD + HAS_NEWS) === 1
  }

  /** True if `thread` has news. It must read all its rings then. */
  takeNews(thread: number): boolean {
    return this.#take(thread * WORDS_PER_THREAD + HAS_NEWS)
  }

  #take(word: number): boolean {
    return Atomics.load(this.#words, word) === 1 && Atomics.exchange(this.#words, word, 0) === 1
  }
}
