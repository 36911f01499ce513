// Remembers what a connection has been used for, so that a feature can find the clients of a topic.
import { textHash } from '../lib/text-hash.ts'
import type { Uuid } from './uuid.ts'

/** The connection has carried a batch with a producer id. */
export const IDEMPOTENT_PRODUCE = 1
/** It has carried a batch without one. */
export const PLAIN_PRODUCE = 2
export const FETCH = 4

/** This bounds the memory of a connection. A client with more topics is not found by the others. */
const TOPICS_MAX = 1000

export class ConnectionUse {
  /** It has a bit for each of the kinds above. */
  kinds = 0
  /** The hashes of the topics that the client has written to, or has asked for by name. Null until there is one. */
  #topics: Set<number> | null = null
  /** Most connections have one topic, which thus costs a request only one comparison. */
  #lastTopicId = ''

  addTopic(topicId: Uuid): void {
    if (topicId === this.#lastTopicId) return
    this.#lastTopicId = topicId
    this.#add(hashOf(topicId))
  }

  hasTopic(topicId: Uuid): boolean {
    return this.#topics?.has(hashOf(topicId)) === true
  }

  removeTopic(topicId: Uuid): void {
    this.#topics?.delete(hashOf(topicId))
    this.#lastTopicId = ''
  }

  /**
   * Writes the kinds and the latest topics that fit into `count` words, for the shard that takes the connection over.
   */
  write(words: Int32Array, at: number, count: number): void {
    const topics = [...(this.#topics ?? [])].slice(1 - count)
    words.fill(-1, at, at + count).set([this.kinds, ...topics], at)
  }

  read(words: Int32Array, at: number, count: number): this {
    this.kinds = words[at]!
    for (const hash of words.subarray(at + 1, at + count)) if (hash >= 0) this.#add(hash)
    return this
  }

  #add(hash: number): void {
    this.#topics ??= new Set()
    if (this.#topics.size < TOPICS_MAX) this.#topics.add(hash)
  }
}

/** With 30 bits it is a small integer to V8, and two topics are alike once in a billion. */
function hashOf(topicId: Uuid): number {
  return textHash(topicId) & 0x3fff_ffff
}
