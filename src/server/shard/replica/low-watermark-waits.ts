// Makes DeleteRecords wait for the low watermark (KIP-107): until the other replicas have deleted the records too. One
// that still had them could bring them back as the next leader. A replica on a broker that is down is not waited for:
// the deletion is stored in the metadata instead, where that replica finds it before it leads.
//
// Owner: the shard. A follower sends its log start offset with each fetch. That is used only while a request waits.

import { Deadlines, type Timed } from '../../../base/lib/deadlines.ts'
import type { Clock } from '../../../base/lib/env.ts'
import type { NotedDeletion } from '../../../base/model/controller-calls.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { isInternalTopic } from '../../../base/model/internal-topics.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { partitionOf } from '../../../cluster/metadata/topics.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { DeletionResult } from '../../api/owner-calls.ts'

const NOTE_RETRY_MS = 200

export interface LowWatermarkWaitsOptions {
  clock: Clock
  image: ImageView
  nodeId: number
  /** Schedules a tick. */
  wake: () => void
  /** See `ShardOptions`. */
  noteDeletion: ((deletion: NotedDeletion) => Promise<boolean>) | undefined
}

export class LowWatermarkWaits {
  readonly #options: LowWatermarkWaitsOptions
  readonly #waits = new Set<DeletionWait>()
  readonly #deadlines = new Deadlines<DeletionWait>()

  constructor(options: LowWatermarkWaitsOptions) {
    this.#options = options
  }

  /** Resolves to the low watermark once no replica can bring a record before `offset` back, or to an error. */
  deleted(log: PartitionLog, offset: number, timeoutMs: number): Promise<DeletionResult> {
    const { clock, wake } = this.#options
    const replicas = this.#othersOf(log)
    if (replicas.length === 0) return Promise.resolve({ error: ErrorCode.None, logStartOffset: log.logStartOffset })
    return new Promise((resolve) => {
      const wait = new DeletionWait(log, offset, new Set(replicas), resolve)
      wait.deadlineMs = clock.nowMs() + timeoutMs
      this.#waits.add(wait)
      this.#deadlines.add(wait)
      this.#settle(wait)
      log.waits.wakeFollowers()
      wake()
    })
  }

  /** The replica's log begins at `logStartOffset`. */
  onFetch(log: PartitionLog, replica: number, logStartOffset: number): void {
    if (this.#waits.size === 0) return
    for (const wait of this.#waits) {
      if (wait.log !== log || logStartOffset < wait.offset || !wait.missing.delete(replica)) continue
      wait.lowWatermark = Math.min(wait.lowWatermark, logStartOffset)
      this.#settle(wait)
    }
  }

  /** Another replica may lead, or a broker may be down. */
  onMetadataApplied(): void {
    for (const wait of this.#waits) {
      const error = wait.log.partition.checkLeaderEpoch(-1)
      if (error === ErrorCode.None) this.#settle(wait)
      else this.#end(wait, error)
    }
  }

  /** Fails the waits that have timed out. It runs once a tick. */
  run(nowMs: number): void {
    for (let due = this.#deadlines.popDue(nowMs); due !== undefined; due = this.#deadlines.popDue(nowMs)) {
      this.#end(due, ErrorCode.RequestTimedOut)
    }
  }

  /** The latest time at which `run` must be called; Infinity for never. */
  nextDeadlineMs(): number {
    return this.#deadlines.nextMs()
  }

  /** Ends the wait if only replicas on brokers that are down still have the records. */
  #settle(wait: DeletionWait): void {
    const missing = this.#othersOf(wait.log).filter((id) => wait.missing.has(id))
    if (missing.length === 0) this.#end(wait, ErrorCode.None)
    else if (!wait.isNoting && !missing.some((id) => this.#options.image.brokers.isAlive(id))) void this.#note(wait)
  }

  async #note(wait: DeletionWait): Promise<void> {
    const { noteDeletion, clock } = this.#options
    const { identity, partition: state, logStartOffset: offset } = wait.log
    const { topic, topicId, partition } = identity
    const deletion = { topicId, partition, leaderEpoch: state.leaderEpoch, offset }
    wait.isNoting = true
    // A coordinator deletes only records that later ones supersede, and these may return.
    if (noteDeletion !== undefined && !isInternalTopic(topic)) {
      while (this.#waits.has(wait) && !(await noteDeletion(deletion))) await clock.sleep(NOTE_RETRY_MS)
    }
    this.#end(wait, ErrorCode.None)
  }

  #end(wait: DeletionWait, error: ErrorCode): void {
    if (!this.#waits.delete(wait)) return
    this.#deadlines.remove(wait)
    const logStartOffset = error === ErrorCode.None ? Math.min(wait.lowWatermark, wait.log.logStartOffset) : -1
    wait.resolve({ error, logStartOffset })
  }

  #othersOf({ identity }: PartitionLog): readonly number[] {
    const { image, nodeId } = this.#options
    const replicas = partitionOf(image.topics.byId(identity.topicId), identity.partition)?.replicas
    if (replicas === undefined) return []
    return replicas.filter((id) => id !== nodeId)
  }
}

class DeletionWait implements Timed {
  readonly log: PartitionLog
  readonly offset: number
  /** Replicas that may still have records before the offset. */
  readonly missing: Set<number>
  readonly resolve: (result: DeletionResult) => void
  lowWatermark = Number.POSITIVE_INFINITY
  isNoting = false
  deadlineMs = 0
  heapIndex = -1

  constructor(log: PartitionLog, offset: number, missing: Set<number>, resolve: (result: DeletionResult) => void) {
    this.log = log
    this.offset = offset
    this.missing = missing
    this.resolve = resolve
  }
}
