// ListOffsets for a partition of another shard: by timestamp, or by one of the negative special values (model/offset-marks.ts).
import { fromWords, highWord, lowWord } from '../../../lib/int64.ts'
import { HIGH_WATERMARK } from '../../../log/read/commit-limit.ts'
import { LIST_OFFSETS, LIST_OFFSETS_RESPONSE } from './kinds.ts'
import type { Message, Request } from './message.ts'

export class ListOffsetsMessage implements Request {
  ticket = 0
  handle = 0
  metadataVersion = 0
  timestamp = 0
  currentLeaderEpoch = 0
  /** No offset beyond the limit of this isolation is returned: see log/read/commit-limit.ts. */
  isolation = HIGH_WATERMARK
  /** It limits the wait for the tier. 0 stands for the default. */
  timeoutMs = 0

  write(words: Int32Array, at: number): void {
    words[at] = LIST_OFFSETS
    words[at + 1] = this.ticket
    words[at + 2] = this.handle
    words[at + 3] = this.metadataVersion
    words[at + 4] = lowWord(this.timestamp)
    words[at + 5] = highWord(this.timestamp)
    words[at + 6] = this.currentLeaderEpoch
    words[at + 7] = this.isolation
    words[at + 8] = this.timeoutMs
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.handle = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.timestamp = fromWords(words[at + 4]!, words[at + 5]!)
    this.currentLeaderEpoch = words[at + 6]!
    this.isolation = words[at + 7]!
    this.timeoutMs = words[at + 8]!
    return this
  }
}

/** An unknown offset, timestamp or epoch is -1. */
export class ListOffsetsResponseMessage implements Message {
  ticket = 0
  error = 0
  offset = 0
  timestamp = 0
  leaderEpoch = 0

  write(words: Int32Array, at: number): void {
    words[at] = LIST_OFFSETS_RESPONSE
    words[at + 1] = this.ticket
    words[at + 2] = this.error
    words[at + 3] = lowWord(this.offset)
    words[at + 4] = highWord(this.offset)
    words[at + 5] = lowWord(this.timestamp)
    words[at + 6] = highWord(this.timestamp)
    words[at + 7] = this.leaderEpoch
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.error = words[at + 2]!
    this.offset = fromWords(words[at + 3]!, words[at + 4]!)
    this.timestamp = fromWords(words[at + 5]!, words[at + 6]!)
    this.leaderEpoch = words[at + 7]!
    return this
  }
}
