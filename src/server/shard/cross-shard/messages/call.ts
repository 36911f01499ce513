// A call of `ShardCalls`, or its result. It lends a piece of JSON text from the sender's arena.
import { CALL } from './kinds.ts'
import type { Message } from './message.ts'

export class CallMessage implements Message {
  metadataVersion = 0
  offset = 0
  length = 0
  /** This piece ends the text. */
  isLast = true

  write(words: Int32Array, at: number): void {
    words[at] = CALL
    words[at + 1] = this.offset
    words[at + 2] = this.length
    words[at + 3] = this.metadataVersion
    words[at + 4] = Number(this.isLast)
  }

  read(words: Int32Array, at: number): this {
    this.offset = words[at + 1]!
    this.length = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.isLast = words[at + 4] === 1
    return this
  }
}
