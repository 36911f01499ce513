// A transaction marker for a partition of another shard. The response waits for the disk, so the request spends no
// credit.
import { fromWords, highWord, lowWord } from '../../../../base/lib/int64.ts'
import { WRITE_MARKER, WRITE_MARKER_RESPONSE } from './kinds.ts'
import type { Message, Request } from './message.ts'

export class WriteMarkerMessage implements Request {
  ticket = 0
  handle = 0
  metadataVersion = 0
  producerId = 0
  producerEpoch = 0
  isCommit = false
  coordinatorEpoch = 0
  transactionVersion = 0

  write(words: Int32Array, at: number): void {
    words[at] = WRITE_MARKER
    words[at + 1] = this.ticket
    words[at + 2] = this.handle
    words[at + 3] = this.metadataVersion
    words[at + 4] = lowWord(this.producerId)
    words[at + 5] = highWord(this.producerId)
    words[at + 6] = this.producerEpoch
    words[at + 7] = this.isCommit ? 1 : 0
    words[at + 8] = this.coordinatorEpoch
    words[at + 9] = this.transactionVersion
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.handle = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.producerId = fromWords(words[at + 4]!, words[at + 5]!)
    this.producerEpoch = words[at + 6]!
    this.isCommit = words[at + 7] === 1
    this.coordinatorEpoch = words[at + 8]!
    this.transactionVersion = words[at + 9]!
    return this
  }
}

export class WriteMarkerResponseMessage implements Message {
  ticket = 0
  error = 0
  isOpen = false

  write(words: Int32Array, at: number): void {
    words[at] = WRITE_MARKER_RESPONSE
    words[at + 1] = this.ticket
    words[at + 2] = this.error
    words[at + 3] = this.isOpen ? 1 : 0
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.error = words[at + 2]!
    this.isOpen = words[at + 3] === 1
    return this
  }
}
