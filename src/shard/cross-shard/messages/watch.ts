// A reader that has all of a partition of another shard is told when there is more. That may take long, so it holds no credit.
import { fromWords, highWord, lowWord } from '../../../lib/int64.ts'
import { HIGH_WATERMARK } from '../../../log/read/commit-limit.ts'
import { CANCEL, WATCH, WATCH_ANSWER } from './kinds.ts'
import type { Message, Request } from './message.ts'

/**
 * Answered when the high watermark is another than this, or the log begins later than `fetchOffset`; to a follower, when the log ends
 * later than that.
 */
export class WatchMessage implements Request {
  ticket = 0
  handle = 0
  metadataVersion = 0
  highWatermark = 0
  changeCount = -1
  fetchOffset = 0
  /** See log/read/commit-limit.ts. */
  readerKind = HIGH_WATERMARK
  mustLead = true

  write(words: Int32Array, at: number): void {
    words[at] = WATCH
    words[at + 1] = this.ticket
    words[at + 2] = this.handle
    words[at + 3] = this.metadataVersion
    words[at + 4] = lowWord(this.highWatermark)
    words[at + 5] = highWord(this.highWatermark)
    words[at + 6] = lowWord(this.fetchOffset)
    words[at + 7] = highWord(this.fetchOffset)
    words[at + 8] = this.readerKind
    words[at + 9] = this.mustLead ? 1 : 0
    words[at + 10] = this.changeCount
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.handle = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.highWatermark = fromWords(words[at + 4]!, words[at + 5]!)
    this.fetchOffset = fromWords(words[at + 6]!, words[at + 7]!)
    this.readerKind = words[at + 8]!
    this.mustLead = words[at + 9] !== 0
    this.changeCount = words[at + 10]!
    return this
  }
}

/** Once for each request, also for one that was cancelled. */
export class WatchAnswer implements Message {
  ticket = 0

  write(words: Int32Array, at: number): void {
    words[at] = WATCH_ANSWER
    words[at + 1] = this.ticket
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    return this
  }
}

/** Cancels a request. If that was answered already, this means nothing. */
export class WatchCancel implements Message {
  ticket = 0
  metadataVersion = 0

  write(words: Int32Array, at: number): void {
    words[at] = CANCEL
    words[at + 1] = this.ticket
    words[at + 2] = 0
    words[at + 3] = this.metadataVersion
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.metadataVersion = words[at + 3]!
    return this
  }
}
