// A batch to append to a partition of another shard. The message carries a hold on the batch's arena block.
import { fromWords, highWord, lowWord } from '../../../../base/lib/int64.ts'
import { PRODUCE, PRODUCE_RESPONSE } from './kinds.ts'
import type { Message, Request } from './message.ts'

export class ProduceMessage implements Request {
  ticket = 0
  handle = 0
  metadataVersion = 0
  /** These four locate the bytes of the batch. */
  arena = 0
  block = 0
  offset = 0
  length = 0
  acks = 0
  timeoutMs = 0
  /** The version of the Produce request. */
  apiVersion = 0
  /** The offset of the request's transactional id in the same block, in its wire encoding, or -1 if there is none. */
  transactionalIdOffset = -1
  expectedOffset = -1
  /** These locate the batch's condition in the same block. The length is -1 if it has none. */
  conditionOffset = 0
  conditionLength = -1
  connectionId = 0
  /** It has 16 bits, and shares a word with `acks` and `apiVersion`. */
  producerOwner = 0

  write(words: Int32Array, at: number): void {
    words[at] = PRODUCE
    words[at + 1] = this.ticket
    words[at + 2] = this.handle
    words[at + 3] = this.metadataVersion
    words[at + 4] = this.arena
    words[at + 5] = this.block
    words[at + 6] = this.offset
    words[at + 7] = this.length
    words[at + 8] = (this.acks << 24) | (this.apiVersion << 16) | this.producerOwner
    words[at + 9] = this.conditionLength
    words[at + 10] = this.timeoutMs
    words[at + 11] = this.transactionalIdOffset
    words[at + 12] = lowWord(this.expectedOffset)
    words[at + 13] = highWord(this.expectedOffset)
    words[at + 14] = this.connectionId
    words[at + 15] = this.conditionOffset
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.handle = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.arena = words[at + 4]!
    this.block = words[at + 5]!
    this.offset = words[at + 6]!
    this.length = words[at + 7]!
    this.acks = words[at + 8]! >> 24
    this.apiVersion = (words[at + 8]! >> 16) & 0xff
    this.producerOwner = words[at + 8]! & 0xffff
    this.conditionLength = words[at + 9]!
    this.timeoutMs = words[at + 10]!
    this.transactionalIdOffset = words[at + 11]!
    this.expectedOffset = fromWords(words[at + 12]!, words[at + 13]!)
    this.connectionId = words[at + 14]!
    this.conditionOffset = words[at + 15]!
    return this
  }
}

/** A response with a record error (server/api/record-errors.ts) returns the hold on the block to the requester. */
export class ProduceResponseMessage implements Message {
  ticket = 0
  error = 0
  baseOffset = 0
  appendTimeMs = 0
  logStartOffset = 0

  write(words: Int32Array, at: number): void {
    words[at] = PRODUCE_RESPONSE
    words[at + 1] = this.ticket
    words[at + 2] = this.error
    words[at + 3] = lowWord(this.baseOffset)
    words[at + 4] = highWord(this.baseOffset)
    words[at + 5] = lowWord(this.appendTimeMs)
    words[at + 6] = highWord(this.appendTimeMs)
    words[at + 7] = lowWord(this.logStartOffset)
    words[at + 8] = highWord(this.logStartOffset)
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.error = words[at + 2]!
    this.baseOffset = fromWords(words[at + 3]!, words[at + 4]!)
    this.appendTimeMs = fromWords(words[at + 5]!, words[at + 6]!)
    this.logStartOffset = fromWords(words[at + 7]!, words[at + 8]!)
    return this
  }
}
