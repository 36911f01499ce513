// Has background threads compress batches anew whose topic keeps another codec, and check batches that the opener thread cannot open;
// see recompress.ts.
//
// Owner: the shard.
// Order:   a log has one job at a time. Later batches of the log wait behind it, whether they need a job or not.
// Memory:  batches wait where they were received. The number of jobs is bounded, and so are the bytes that one brings back (or it
//          brings one batch). The next job begins when these bytes have found room in the arena.
import { LIMITS } from '../../config/limits.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Arena, ArenaView } from '../../memory/arena.ts'
import { Pieces } from '../../memory/pieces.ts'
import { Codec } from '../../model/codec.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { Append } from './append.ts'
import type { Recompressed, RecompressionJob, RecompressionRules } from './recompress.ts'

/** How often a job looks for room again: other threads give memory back without telling. */
const ROOM_RETRY_MS = 1

export interface RecompressionsOptions {
  shardIndex: number
  arena: Arena
  arenas: readonly ArenaView[]
  recode: (job: RecompressionJob) => Promise<Recompressed[]>
  refuse: (append: Append, error: number) => void
  /** A job has failed, not a batch of it: memory, or a library that is not there. */
  onFailure: (error: Error) => void
  /** Memory runs short. */
  relieve: () => void
  wake: () => void
}

/** The results of a finished job that are not passed on yet. */
interface Done {
  readonly log: PartitionLog
  readonly results: Recompressed[]
}

export class Recompressions {
  readonly #options: RecompressionsOptions
  readonly #pieces: Pieces
  /** The batches of each log that wait or are in its job, oldest first. */
  readonly #lines = new Map<PartitionLog, Append[]>()
  /** Logs whose next job may begin, the one that waits longest first. */
  readonly #ready: PartitionLog[] = []
  readonly #done: Done[] = []
  readonly #recoded: Append[] = []
  #jobs = 0
  /** Since when there is no room for the next batch; -1 if there is. */
  #shortSinceMs = -1
  /** The time of this tick. */
  nowMs = 0

  constructor(options: RecompressionsOptions) {
    this.#options = options
    this.#pieces = new Pieces(options.arena)
  }

  get isIdle(): boolean {
    return this.#lines.size === 0
  }

  /** Whether a batch of the log is here: what comes for the log meanwhile waits behind it. */
  has(log: PartitionLog): boolean {
    return this.#lines.size > 0 && this.#lines.has(log)
  }

  nextDeadlineMs(): number {
    return this.#shortSinceMs < 0 ? Number.POSITIVE_INFINITY : this.nowMs + ROOM_RETRY_MS
  }

  /** Its log is known, and its batch is valid as far as that can be seen from outside. */
  add(append: Append): void {
    const log = append.log!
    const line = this.#lines.get(log)
    if (line !== undefined) {
      line.push(append)
      return
    }
    this.#lines.set(log, [append])
    this.#ready.push(log)
  }

  /** Once a tick, when all that came is queued. */
  begin(): void {
    while (this.#jobs < LIMITS.recodingJobsMax && this.#ready.length > 0) this.#beginJob(this.#ready.shift()!)
  }

  /** Once a tick. Returns the batches to append now, in this order, before anything else. The array is used again. */
  takeRecoded(): readonly Append[] {
    this.#recoded.length = 0
    while (this.#done.length > 0 && this.#pass(this.#done[0]!)) this.#done.shift()
    return this.#recoded
  }

  #beginJob(log: PartitionLog): void {
    const { arenas, recode, onFailure, wake } = this.#options
    const appends = this.#lines.get(log)!.slice(0, LIMITS.recodingBatchesMax)
    const batches = appends.map(({ arena, offset, length }) => arenas[arena]!.bytes.subarray(offset, offset + length))
    this.#jobs++
    recode({ rules: rulesOf(log), batches, resultBytesMax: LIMITS.recodedBytesMax })
      .catch((error) => {
        onFailure(error)
        return appends.map(() => ErrorCode.UnknownServerError)
      })
      .then((results) => {
        this.#done.push({ log, results })
        wake()
      })
  }

  /** False when there is no room for all of it. */
  #pass({ log, results }: Done): boolean {
    const line = this.#lines.get(log)!
    let count = 0
    while (count < results.length && this.#passOne(line[count]!, results[count]!)) count++
    line.splice(0, count)
    results.splice(0, count)
    if (results.length > 0) return false
    this.#jobs--
    if (line.length > 0) this.#ready.push(log)
    else this.#lines.delete(log)
    return true
  }

  #passOne(append: Append, result: Recompressed): boolean {
    const batch = typeof result === 'number' ? null : result.batch
    if (typeof result === 'number' && result !== ErrorCode.None) this.#options.refuse(append, result)
    else if (batch === null || this.#place(append, batch)) {
      append.isRecoded = true
      append.opened = typeof result === 'number' ? null : result
      this.#recoded.push(append)
    } else if (!this.#isOutOfTime()) return false
    else this.#options.refuse(append, ErrorCode.RequestTimedOut)
    this.#shortSinceMs = -1
    return true
  }

  /** Puts the new batch where the old one lay, if it is not longer; else in the own arena, if there is room. */
  #place(append: Append, batch: Uint8Array): boolean {
    const { shardIndex, arena, arenas } = this.#options
    const before = arenas[append.arena]!
    if (batch.length <= append.length) before.bytes.set(batch, append.offset)
    else {
      const offset = this.#pieces.put(batch)
      if (offset < 0) return false
      before.release(append.block)
      append.arena = shardIndex
      append.block = arena.blockOf(offset)
      append.offset = offset
    }
    append.length = batch.length
    return true
  }

  #isOutOfTime(): boolean {
    if (this.#shortSinceMs < 0) {
      this.#shortSinceMs = this.nowMs
      this.#options.relieve()
    }
    return this.nowMs - this.#shortSinceMs > LIMITS.longRequestWaitMsMax
  }
}

function rulesOf({ config }: PartitionLog): RecompressionRules {
  const { codec, compressionLevel, checksRecords, maxMessageBytes } = config
  // A batch that is kept uncompressed must not be longer than the topic allows.
  const openedBytesMax = Math.min(
    LIMITS.openedBatchBytesMax,
    codec === Codec.None ? maxMessageBytes : Number.POSITIVE_INFINITY,
  )
  return { codec, level: compressionLevel, checksRecords, openedBytesMax }
}
