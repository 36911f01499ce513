// Has background threads recompress the batches whose topic has another codec, and validate those that the add-on
// cannot decompress. See recompress.ts. The batches of a topic with schema validation pass here too, and then wait for
// `SchemaValidation`, unless that knows their ids already.
//
// Owner: the shard.
// Order: a log has one job at a time. Later batches of the log wait behind it, whether they need a job or not.
// Memory: batches wait where they were received. The number of jobs is bounded, and so is the size of a job's results,
// except for its first batch. A job counts until its results have found room in the arena.

import { LIMITS } from '../../../base/config/limits.ts'
import type { Arena, ArenaView } from '../../../base/memory/arena.ts'
import { Pieces } from '../../../base/memory/pieces.ts'
import { Codec } from '../../../base/model/codec.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { hashOfId, NO_HASH_ID } from '../../../base/model/key-hashes.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { Append } from './append.ts'
import type { Recompressed, RecompressionJob, RecompressionRules } from './recompress.ts'
import type { SchemaValidation } from './schema-validation.ts'
import type { ValidatedBatch } from './validated-batch.ts'

/** The interval at which a result retries to allocate. Other threads free memory without a notification. */
const ROOM_RETRY_MS = 1

export interface RecompressionsOptions {
  shardIndex: number
  arena: Arena
  arenas: readonly ArenaView[]
  recompress: (job: RecompressionJob) => Promise<Recompressed[]>
  schemas: SchemaValidation
  reject: (append: Append, error: number) => void
  /** A whole job has failed, for lack of memory or of a compression library. */
  onFailure: (error: Error) => void
  /** Frees memory when the arena is short of it. */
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
  readonly #queues = new Map<PartitionLog, Append[]>()
  /** These batches of the queues need no job of their own. */
  readonly #onlyWaiting = new Set<Append>()
  /** The logs whose next job may begin, oldest first. */
  readonly #ready: PartitionLog[] = []
  readonly #done: Done[] = []
  readonly #finished: Append[] = []
  #jobs = 0
  /** The time since which there has been no room for the next batch, or -1. */
  #shortSinceMs = -1
  /** The time of the current tick. */
  nowMs = 0

  constructor(options: RecompressionsOptions) {
    this.#options = options
    this.#pieces = new Pieces(options.arena)
  }

  get isIdle(): boolean {
    return this.#queues.size === 0
  }

  /** Returns whether a batch of the log is here. Later batches of the log must then queue behind it. */
  has(log: PartitionLog): boolean {
    return this.#queues.size > 0 && this.#queues.has(log)
  }

  nextDeadlineMs(): number {
    if (this.#shortSinceMs >= 0) return this.nowMs + ROOM_RETRY_MS
    return this.#done.length > 0 ? this.nowMs : Number.POSITIVE_INFINITY
  }

  /** The batch's topic has schema validation. False only means that a job must decide. */
  hasKnownSchemas(batch: ValidatedBatch): boolean {
    const { identity, config } = batch.append.log!
    const { schemas } = this.#options
    return config.schemaParts!.every((part) => {
      const id = batch.sharedSchemaId(part)
      return id !== 0 && schemas.areKnown(`${identity.topic}-${part}`, [id], this.nowMs)
    })
  }

  /** The append must have its log, and its batch header must have been validated. */
  add(append: Append, needsJob: boolean): void {
    if (needsJob) this.#onlyWaiting.delete(append)
    else this.#onlyWaiting.add(append)
    const log = append.log!
    const queue = this.#queues.get(log)
    if (queue !== undefined) {
      queue.push(append)
      return
    }
    this.#queues.set(log, [append])
    this.#ready.push(log)
  }

  /** Starts jobs. Runs once a tick, after that tick's batches have been added. */
  begin(): void {
    while (this.#jobs < LIMITS.recompressionJobsMax && this.#ready.length > 0) this.#beginJob(this.#ready.shift()!)
  }

  /** Returns the batches to append now, in order and before any others. Runs once a tick, and reuses the array. */
  takeFinished(): readonly Append[] {
    this.#finished.length = 0
    // Jobs that waited for the registry may end together, and one native call validates a limited number of batches.
    for (let jobs = 0; this.#done.length > 0; jobs++) {
      if (jobs === LIMITS.recompressionJobsMax || !this.#pass(this.#done[0]!)) break
      this.#done.shift()
    }
    return this.#finished
  }

  #beginJob(log: PartitionLog): void {
    const { arenas, recompress, onFailure, wake } = this.#options
    const appends = this.#queues.get(log)!.slice(0, LIMITS.recompressionBatchesMax)
    const batches = appends.map(({ arena, offset, length }) => arenas[arena]!.bytes.subarray(offset, offset + length))
    this.#jobs++
    const rules = rulesOf(log)
    const job = recompress({ rules, batches, resultBytesMax: LIMITS.recompressedBytesMax })
    const validated = rules.schemaParts === undefined ? job : job.then((results) => this.#validateSchemas(log, results))
    validated
      .catch((error) => {
        onFailure(error)
        return appends.map(() => ErrorCode.UnknownServerError)
      })
      .then((results) => {
        this.#done.push({ log, results })
        wake()
      })
  }

  /** A job without new batches holds no memory, so other topics may use its place while the registry takes its time. */
  async #validateSchemas(log: PartitionLog, results: readonly Recompressed[]): Promise<Recompressed[]> {
    const lent = results.every((result) => typeof result === 'number' || result.batch === null) ? 1 : 0
    this.#jobs -= lent
    this.begin()
    const validated = await this.#options.schemas.validate(log.identity.topic, results, this.nowMs)
    this.#jobs += lent
    return validated
  }

  /** Returns false if there is no room for all of the results. */
  #pass({ log, results }: Done): boolean {
    const queue = this.#queues.get(log)!
    // Those that have only waited go with the job before them, or a busy log would never get out of its queue.
    while (results.length < LIMITS.recompressionBatchesMax && this.#onlyWaiting.has(queue[results.length]!))
      results.push(ErrorCode.None)
    let count = 0
    while (count < results.length && this.#passOne(queue[count]!, results[count]!)) count++
    for (const append of queue.splice(0, count)) this.#onlyWaiting.delete(append)
    results.splice(0, count)
    if (results.length > 0) return false
    this.#jobs--
    if (queue.length > 0) this.#ready.push(log)
    else this.#queues.delete(log)
    return true
  }

  #passOne(append: Append, result: Recompressed): boolean {
    const batch = typeof result === 'number' ? null : result.batch
    if (typeof result === 'number' && result !== ErrorCode.None) this.#options.reject(append, result)
    else if (batch === null || this.#place(append, batch)) {
      append.isRecompressed = true
      append.decompressed = typeof result === 'number' ? null : result
      this.#finished.push(append)
    } else if (!this.#isOutOfTime()) return false
    else this.#options.reject(append, ErrorCode.RequestTimedOut)
    this.#shortSinceMs = -1
    return true
  }

  /**
   * Overwrites the old batch if the new one is no longer. Otherwise allocates in this shard's arena, and returns false
   * if it is full.
   */
  #place(append: Append, batch: Uint8Array): boolean {
    const { shardIndex, arena, arenas } = this.#options
    const before = arenas[append.arena]!
    if (batch.length <= append.length) before.bytes.set(batch, append.offset)
    else {
      const offset = this.#pieces.put(batch)
      if (offset < 0) return false
      append.receivedArena = append.arena
      append.receivedBlock = append.block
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
  const { codec, compressionLevel, checksRecords, maxMessageBytes, schemaParts, keyHashId } = config
  // A batch that is kept uncompressed must not be longer than the topic allows.
  const decompressedBytesMax = Math.min(
    LIMITS.decompressedBatchBytesMax,
    codec === Codec.None ? maxMessageBytes : Number.POSITIVE_INFINITY,
  )
  return {
    codec,
    level: compressionLevel,
    checksRecords,
    decompressedBytesMax,
    recordBytesMax: config.maxDecompressedMessageBytes,
    ...(schemaParts && { schemaParts }),
    ...(keyHashId !== NO_HASH_ID && { keyHash: hashOfId(keyHashId) }),
  }
}
