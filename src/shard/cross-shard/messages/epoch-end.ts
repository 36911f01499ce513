// OffsetForLeaderEpoch for a partition of another shard.
import { fromWords, highWord, lowWord } from '../../../lib/int64.ts'
import { EPOCH_END, EPOCH_END_RESPONSE } from './kinds.ts'
import type { Message, Request } from './message.ts'

export class EpochEndMessage implements Request {
  ticket = 0
  handle = 0
  metadataVersion = 0
  leaderEpoch = 0
  currentLeaderEpoch = 0

  write(words: Int32Array, at: number): void {
    words[at] = EPOCH_END
    words[at + 1] = this.ticket
    words[at + 2] = this.handle
    words[at + 3] = this.metadataVersion
    words[at + 4] = this.leaderEpoch
    words[at + 5] = this.currentLeaderEpoch
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.handle = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.leaderEpoch = words[at + 4]!
    this.currentLeaderEpoch = words[at + 5]!
    return this
  }
}

/** An unknown epoch or offset is -1. */
export class EpochEndResponseMessage implements Message {
  ticket = 0
  error = 0
  leaderEpoch = 0
  endOffset = 0

  write(words: Int32Array, at: number): void {
    words[at] = EPOCH_END_RESPONSE
    words[at + 1] = this.ticket
    words[at + 2] = this.error
    words[at + 3] = this.leaderEpoch
    words[at + 4] = lowWord(this.endOffset)
    words[at + 5] = highWord(this.endOffset)
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.error = words[at + 2]!
    this.leaderEpoch = words[at + 3]!
    this.endOffset = fromWords(words[at + 4]!, words[at + 5]!)
    return this
  }
}
