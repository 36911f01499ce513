// The layout of the shared memory that has the states of a node's foreign partitions, and its reader. A partition is
// foreign if the node has had no replica of it since its start. foreign-table.ts is the only writer.
//
// The memory is an array of 32-bit words, and an address is an index into it:
//
//   slots      for each partition of a topic, the address of its state
//   state      leader | leader epoch | partition epoch | recovery state | 7 × (length | items…)
//   directory  the four words of an id; the items of a state's last list are the addresses of these
//
// A state is never changed. The writer stores a new one, and publishes its address with one atomic store. It reuses the
// old words only after every shard has reported a later offset, which a shard does between two reads. So a reader
// neither waits nor retries. It may see a state that is newer than its image.

import { type Uuid, uuidFromWords } from '../../../base/model/uuid.ts'
import type { ForeignTopic, PartitionImage, StateReader } from '../topics.ts'

export const PARTITION_EPOCH_AT = 2
export const STATE_HEAD_WORDS = 4
export const STATE_LISTS = 7
export const DIRECTORY_WORDS = 4

const NONE: readonly never[] = Object.freeze([])

/** The topics that have got foreign partitions. This is plain data, fit for postMessage. */
export interface ForeignTopics {
  readonly memory: SharedArrayBuffer
  readonly topics: readonly ForeignTopic[]
}

export class ForeignStates implements StateReader {
  readonly #memory: SharedArrayBuffer
  readonly #directories = new Map<number, Uuid>()
  /** This view has a fixed length, because one that follows a growing buffer is much slower. */
  #words: Int32Array = new Int32Array(0)
  /** The address of the next word of the state that is being read. */
  #at = 0

  constructor(memory: SharedArrayBuffer) {
    this.#memory = memory
  }

  read(slotAt: number): PartitionImage {
    this.#cover(slotAt)
    // The writer negates the address when a replica arrives. Until the shard hears of that, the last state holds.
    this.#at = Math.abs(Atomics.load(this.#words, slotAt))
    this.#cover(this.#at)
    return {
      leader: this.#next(),
      leaderEpoch: this.#next(),
      partitionEpoch: this.#next(),
      leaderRecoveryState: this.#next(),
      replicas: this.#nextList(),
      isr: this.#nextList(),
      addingReplicas: this.#nextList(),
      removingReplicas: this.#nextList(),
      eligibleLeaderReplicas: this.#nextList(),
      lastKnownElr: this.#nextList(),
      directories: this.#nextList().map((at) => this.#directoryAt(at)),
    }
  }

  /** Nothing lies across a length that the memory once had, so a view that has a thing's first word has all of them. */
  #cover(at: number): void {
    if (at >= this.#words.length) this.#words = wordsOf(this.#memory)
  }

  #next(): number {
    return this.#words[this.#at++]!
  }

  #nextList(): readonly number[] {
    const length = this.#next()
    if (length === 0) return NONE
    const items = new Array<number>(length)
    for (let i = 0; i < length; i++) items[i] = this.#next()
    return items
  }

  #directoryAt(at: number): Uuid {
    let id = this.#directories.get(at)
    if (id === undefined) {
      this.#cover(at)
      id = uuidFromWords(this.#words.subarray(at, at + DIRECTORY_WORDS))
      this.#directories.set(at, id)
    }
    return id
  }
}

/** Returns a view of all that the memory has now. */
export function wordsOf(memory: SharedArrayBuffer): Int32Array {
  return new Int32Array(memory, 0, memory.byteLength / Int32Array.BYTES_PER_ELEMENT)
}
