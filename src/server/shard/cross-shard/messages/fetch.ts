// A fetch from a partition of another shard.
import { fromWords, highWord, lowWord } from '../../../../base/lib/int64.ts'
import { HIGH_WATERMARK } from '../../../../storage/log/read/commit-limit.ts'
import type { PartitionData, PartitionFetch } from '../partition-fetch.ts'
import { FETCH, FETCH_RESPONSE } from './kinds.ts'
import type { Message, Request } from './message.ts'

/** The flags of a request. */
const IS_FIRST_READ = 2
const MUST_LEAD = 4

/** This message uses all 16 words. */
export class FetchMessage implements Request, PartitionFetch {
  ticket = 0
  handle = 0
  metadataVersion = 0
  fetchOffset = 0
  bytesMax = 0
  currentLeaderEpoch = 0
  lastFetchedEpoch = 0
  /** See storage/log/read/commit-limit.ts. */
  isolation = HIGH_WATERMARK
  mustLead = true
  isFirstRead = false
  replicaId = -1
  replicaEpoch = -1
  replicaLogStartOffset = -1

  write(words: Int32Array, at: number): void {
    words[at] = FETCH
    words[at + 1] = this.ticket
    words[at + 2] = this.handle
    words[at + 3] = this.metadataVersion
    words[at + 4] = lowWord(this.fetchOffset)
    words[at + 5] = highWord(this.fetchOffset)
    words[at + 6] = this.bytesMax
    words[at + 7] = this.currentLeaderEpoch
    words[at + 8] = this.lastFetchedEpoch
    words[at + 9] = (this.isFirstRead ? IS_FIRST_READ : 0) | (this.mustLead ? MUST_LEAD : 0)
    words[at + 10] = this.isolation
    words[at + 11] = this.replicaId
    words[at + 12] = lowWord(this.replicaEpoch)
    words[at + 13] = highWord(this.replicaEpoch)
    words[at + 14] = lowWord(this.replicaLogStartOffset)
    words[at + 15] = highWord(this.replicaLogStartOffset)
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.handle = words[at + 2]!
    this.metadataVersion = words[at + 3]!
    this.fetchOffset = fromWords(words[at + 4]!, words[at + 5]!)
    this.bytesMax = words[at + 6]!
    this.currentLeaderEpoch = words[at + 7]!
    this.lastFetchedEpoch = words[at + 8]!
    this.isFirstRead = (words[at + 9]! & IS_FIRST_READ) !== 0
    this.mustLead = (words[at + 9]! & MUST_LEAD) !== 0
    this.isolation = words[at + 10]!
    this.replicaId = words[at + 11]!
    this.replicaEpoch = fromWords(words[at + 12]!, words[at + 13]!)
    this.replicaLogStartOffset = fromWords(words[at + 14]!, words[at + 15]!)
    return this
  }
}

/** The flags of a response. */
const HAS_MORE = 1
const HAS_UNCOMMITTED = 2
const HAS_ABORTED = 4
const MAY_IDLE = 8
const IS_THROTTLED = 16
/** The three bytes above the flags hold `changeCount`. */
const FLAG_BITS = 8

/** The slice table lies in the arena of the responding shard, followed by the aborted transactions. */
export class FetchResponseMessage implements Message, PartitionData {
  ticket = 0
  error = 0
  highWatermark = 0
  logStartOffset = 0
  tableOffset = 0
  rows = 0
  byteLength = 0
  divergingEpoch = 0
  divergingEndOffset = 0
  hasMore = false
  hasUncommitted = false
  lastStableOffset = 0
  hasAborted = false
  mayIdle = false
  isThrottled = false
  changeCount = 0

  /** Resets the response to no records and unknown offsets. */
  clear(): void {
    this.error = 0
    this.highWatermark = -1
    this.lastStableOffset = -1
    this.logStartOffset = -1
    this.tableOffset = 0
    this.rows = 0
    this.hasAborted = false
    this.byteLength = 0
    this.divergingEpoch = -1
    this.divergingEndOffset = -1
    this.hasMore = false
    this.hasUncommitted = false
    this.mayIdle = false
    this.isThrottled = false
    this.changeCount = 0
  }

  write(words: Int32Array, at: number): void {
    words[at] = FETCH_RESPONSE
    words[at + 1] = this.ticket
    words[at + 2] = this.error
    words[at + 3] = lowWord(this.highWatermark)
    words[at + 4] = highWord(this.highWatermark)
    words[at + 5] = lowWord(this.logStartOffset)
    words[at + 6] = highWord(this.logStartOffset)
    words[at + 7] = this.tableOffset
    words[at + 8] = this.rows
    words[at + 9] = this.byteLength
    words[at + 10] = this.divergingEpoch
    words[at + 11] = lowWord(this.divergingEndOffset)
    words[at + 12] = highWord(this.divergingEndOffset)
    const flags = (this.hasMore ? HAS_MORE : 0) | (this.hasUncommitted ? HAS_UNCOMMITTED : 0)
    const waitFlags = (this.mayIdle ? MAY_IDLE : 0) | (this.isThrottled ? IS_THROTTLED : 0)
    words[at + 13] = flags | (this.hasAborted ? HAS_ABORTED : 0) | waitFlags | (this.changeCount << FLAG_BITS)
    words[at + 14] = lowWord(this.lastStableOffset)
    words[at + 15] = highWord(this.lastStableOffset)
  }

  read(words: Int32Array, at: number): this {
    this.ticket = words[at + 1]!
    this.error = words[at + 2]!
    this.highWatermark = fromWords(words[at + 3]!, words[at + 4]!)
    this.logStartOffset = fromWords(words[at + 5]!, words[at + 6]!)
    this.tableOffset = words[at + 7]!
    this.rows = words[at + 8]!
    this.byteLength = words[at + 9]!
    this.divergingEpoch = words[at + 10]!
    this.divergingEndOffset = fromWords(words[at + 11]!, words[at + 12]!)
    this.hasMore = (words[at + 13]! & HAS_MORE) !== 0
    this.hasUncommitted = (words[at + 13]! & HAS_UNCOMMITTED) !== 0
    this.hasAborted = (words[at + 13]! & HAS_ABORTED) !== 0
    this.mayIdle = (words[at + 13]! & MAY_IDLE) !== 0
    this.changeCount = words[at + 13]! >>> FLAG_BITS
    this.isThrottled = (words[at + 13]! & IS_THROTTLED) !== 0
    this.lastStableOffset = fromWords(words[at + 14]!, words[at + 15]!)
    return this
  }
}
