// DeleteRecords for a partition of another shard. The response waits for the disk, so the request spends no credit.
import { fromWords, highWord, lowWord } from '../../../lib/int64.ts'
import { DELETE_RECORDS, DELETE_RECORDS_RESPONSE } from './kinds.ts'
import type { Message, Request } from './message.ts'

/** An `offset` of -1 means the high watermark. */
export class DeleteRecordsMessage implements Request {
  ticket = 0
  handle = 0
  metadataVersion = 0
  offset = 0
  /** How long the owner waits for the followers. */
  timeoutMs = 0

  write(words: Int32Array, at: number): void {
    words[at] = DELETE_RECORDS
    words[at + 1] = this.ticket
    words[at + 2] = this.handle
    words[at + 3] = this.metadataVersion
    words[at + 4] = lowWord(this.offset)
    words[at + 5] = highWord(this.offset)
    words[at + 6] = this.timeoutMs
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.handle = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.offset = fromWords(words[at + 4]!, words[at + 5]!)
    this.timeoutMs = words[at + 6]!
    return this
  }
}

/** Carries the new log start offset. */
export class DeleteRecordsResponseMessage implements Message {
  ticket = 0
  error = 0
  logStartOffset = 0

  write(words: Int32Array, at: number): void {
    words[at] = DELETE_RECORDS_RESPONSE
    words[at + 1] = this.ticket
    words[at + 2] = this.error
    words[at + 3] = lowWord(this.logStartOffset)
    words[at + 4] = highWord(this.logStartOffset)
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.error = words[at + 2]!
    this.logStartOffset = fromWords(words[at + 3]!, words[at + 4]!)
    return this
  }
}
