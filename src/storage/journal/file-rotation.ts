// Decides which journal file is written next, which must be drained, and which a checkpoint must free.
//
// Pure. Files are numbered from 0, and journal writes have sequences from 1. A file's end is the sequence after its
// last write.
//
// Invariants: a file is reused only after `release` has passed its end. Undrained batches span at most
// `LIMITS.journalFiles` files, however many files there are, so a larger journal takes no more memory.
import { LIMITS } from '../../base/config/limits.ts'

/** A journal that has grown keeps this share of its files free, to last while a checkpoint is written. */
const FREE_SHARE = 1 / 3

interface UsedFile {
  readonly number: number
  end: number
}

export class FileRotation {
  /** The files that are not free, in the order in which they were written. */
  readonly #used: UsedFile[] = []
  /** The last of the used files; null before the first write, and after that file was retired. */
  #current: UsedFile | null = null
  /** Files from this number on are retired or do not exist. */
  #count = 0

  /** The file that is being written; -1 if there is none. */
  get current(): number {
    return this.#current?.number ?? -1
  }

  /** The batches of the writes before this sequence must be drained or carried forward. 0 if none have to. */
  get sequenceToDrain(): number {
    const behind = this.#used.at(-1 - (LIMITS.journalFiles - LIMITS.journalFilesFree))
    return Math.max(behind?.end ?? 0, this.sequenceToFree)
  }

  /**
   * A checkpoint must release the writes before this sequence. 0 while enough files are free and no retired file is in
   * use.
   */
  get sequenceToFree(): number {
    const retired = this.#lastRetired()
    if (retired !== undefined) return retired.end
    const oldest = this.#used[0]
    const isShort = this.#count - this.#used.length < Math.max(LIMITS.journalFilesFree, this.#count * FREE_SHARE)
    return isShort && oldest !== undefined && oldest !== this.#current ? oldest.end : 0
  }

  /** Whether a retired file still has writes that are needed. */
  get isRetiring(): boolean {
    return this.#lastRetired() !== undefined
  }

  /** Adds a file. Must not be called while `isRetiring`. */
  add(): void {
    this.#count++
  }

  /** Only the first `count` files are written from now on. */
  retire(count: number): void {
    this.#count = count
    if (this.current >= count) this.#current = null
  }

  /**
   * Moves to the lowest free file. Returns false if there is none, or if too much is undrained. `oldestSequence` is the
   * oldest write with an undrained batch.
   */
  advance(oldestSequence: number): boolean {
    if (oldestSequence < (this.#used.at(-LIMITS.journalFiles)?.end ?? 0)) return false
    for (let number = 0; number < this.#count; number++) {
      if (this.#used.some((file) => file.number === number)) continue
      this.#current = { number, end: 0 }
      this.#used.push(this.#current)
      return true
    }
    return false
  }

  /** Records that the write went to the current file. */
  onWrite(sequence: number): void {
    this.#current!.end = sequence + 1
  }

  /** Frees the files that have only writes before `sequence`. */
  release(sequence: number): void {
    while (this.#used.length > 0 && this.#used[0] !== this.#current && this.#used[0]!.end <= sequence)
      this.#used.shift()
  }

  #lastRetired(): UsedFile | undefined {
    return this.#used.findLast(({ number }) => number >= this.#count)
  }
}
