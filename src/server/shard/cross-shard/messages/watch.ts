// A caught-up fetch waits for new records in a partition of another shard. That may take long, so the request spends no
// credit.
import { fromWords, highWord, lowWord } from '../../../../base/lib/int64.ts'
import { HIGH_WATERMARK } from '../../../../storage/log/read/commit-limit.ts'
import { CANCEL, WATCH, WATCH_RESPONSE } from './kinds.ts'
import type { Message, Request } from './message.ts'

/**
 * The response comes when the high watermark differs from this one, or the log start offset passes `fetchOffset`. For a
 * follower it comes when the log end offset passes `fetchOffset`.
 */
export class WatchMessage implements Request {
  ticket = 0
  handle = 0
  metadataVersion = 0
  highWatermark = 0
  changeCount = -1
  fetchOffset = 0
  /** See storage/log/read/commit-limit.ts. */
  isolation = HIGH_WATERMARK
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
    words[at + 8] = this.isolation
    words[at + 9] = this.mustLead ? 1 : 0
    words[at + 10] = this.changeCount
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.handle = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.highWatermark = fromWords(words[at + 4]!, words[at + 5]!)
    this.fetchOffset = fromWords(words[at + 6]!, words[at + 7]!)
    this.isolation = words[at + 8]!
    this.mustLead = words[at + 9] !== 0
    this.changeCount = words[at + 10]!
    return this
  }
}

/** Every request gets one response, even a cancelled one. */
export class WatchResponseMessage implements Message {
  ticket = 0

  write(words: Int32Array, at: number): void {
    words[at] = WATCH_RESPONSE
    words[at + 1] = this.ticket
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    return this
  }
}

/** Cancels a watch. It has no effect if the response is already sent. */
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
