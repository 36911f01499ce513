// Says which of a journal's files is written next, which must be drained, and which a checkpoint must free.
//
// Pure. Files have numbers from 0; groups have sequences from 1. A file's end is the sequence after its last group.
//
// Invariants: a file is written again only after `release` has passed its end. Batches that no segment has span at most
//             `LIMITS.journalFiles` files, however many there are: so a larger journal takes no more memory.
import { LIMITS } from '../config/limits.ts'

/** Of a journal that has grown, this part of the files is kept free for the time that a checkpoint takes. */
const FREE_SHARE = 1 / 3

interface UsedFile {
  readonly number: number
  end: number
}

export class FileRotation {
  /** The files that are not free, in the order in which they were written. */
  readonly #used: UsedFile[] = []
  /** The last of the used files; null before the first group, and after that file was retired. */
  #current: UsedFile | null = null
  /** Files from this number on are retired, or not there. */
  #count = 0

  /** The file that is being written; -1 if there is none. */
  get current(): number {
    return this.#current?.number ?? -1
  }

  /** The batches of the groups before this one shall leave memory, or be carried forward. 0 if none have to. */
  get sequenceToDrain(): number {
    const behind = this.#used.at(-1 - (LIMITS.journalFiles - LIMITS.journalFilesFree))
    return Math.max(behind?.end ?? 0, this.sequenceToFree)
  }

  /** A checkpoint shall release the groups before this one. 0 while enough files are free, and no retired file is in use. */
  get sequenceToFree(): number {
    const retired = this.#lastRetired()
    if (retired !== undefined) return retired.end
    const oldest = this.#used[0]
    const isShort = this.#count - this.#used.length < Math.max(LIMITS.journalFilesFree, this.#count * FREE_SHARE)
    return isShort && oldest !== undefined && oldest !== this.#current ? oldest.end : 0
  }

  /** Some retired file has groups that are still needed. */
  get isRetiring(): boolean {
    return this.#lastRetired() !== undefined
  }

  /** There is one more file. Not while `isRetiring`. */
  add(): void {
    this.#count++
  }

  /** Only the first `count` files are written from now on. */
  retire(count: number): void {
    this.#count = count
    if (this.current >= count) this.#current = null
  }

  /** Goes on to the lowest free file. False if there is none, or too much is in memory: no group before `oldestSequence` has any. */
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

  /** The current file has this group. */
  onGroup(sequence: number): void {
    this.#current!.end = sequence + 1
  }

  /** No group before `sequence` is needed any more. */
  release(sequence: number): void {
    while (this.#used.length > 0 && this.#used[0] !== this.#current && this.#used[0]!.end <= sequence)
      this.#used.shift()
  }

  #lastRetired(): UsedFile | undefined {
    return this.#used.findLast(({ number }) => number >= this.#count)
  }
}
