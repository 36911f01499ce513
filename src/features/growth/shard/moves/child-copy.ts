// Fills a child with its parent's records of the child's keys, at the offsets that they have in the parent.
//
// Owner: the shard, while it leads the child in one leader epoch. The child's log is the only state, so a new leader
// goes on at its end.
//
// Invariants: the log reaches the cut only when it has the whole copy. A transaction that is open at the cut stays open
// in the copy, and gets the parent's marker later, between the child's own records. The child cannot wait for that
// transaction, whose producer may be waiting for the child.

import type { LimitFunction } from 'p-limit'
import { viewOf } from '../../../../base/lib/view-of.ts'
import { ErrorCode, errorName } from '../../../../base/model/error-codes.ts'
import { CHILD_RECORDS } from '../../../../base/model/offset-marks.ts'
import { CONSUMER_REPLICA_ID } from '../../../../base/model/protocol-values.ts'
import { type ListOffsetsPartitionResponse, listOffsetsCodec } from '../../../../base/wire/generated/02-list-offsets.ts'
import {
  batchBaseOffset,
  batchBaseSequence,
  batchBytes,
  batchIsControl,
  batchLastOffset,
  batchProducerId,
  setBatchBaseOffset,
} from '../../../../base/wire/record-batch.ts'
import { emptyBatchAt } from '../../../../base/wire/record-batch-builder.ts'
import { isWholeBatch } from '../../../../base/wire/whole-batches.ts'
import { partitionOf } from '../../../../cluster/metadata/topics.ts'
import type { Brokers } from '../../../../server/shard/inter-broker/broker-requests.ts'
import {
  abortMarkerOf,
  appendCopies,
  type CopyHost,
  onCommitted,
} from '../../../../server/shard/replica/copied-batches.ts'
import type { PartitionLog } from '../../../../storage/log/partition-log.ts'
import type { TransactionalProducer } from '../../../../storage/log/producers/transactions.ts'
import { headerAt } from '../../../../storage/shard-storage/header-at.ts'
import type { PartitionRoute } from '../../../../storage/shard-storage/routes.ts'
import { awaitsCopy, isCopiedProducer, movingStepOf } from '../../model/key-moves.ts'
import { movingGrowthOf } from '../growth-policy.ts'

/** Producers wait for the child, and this adds to their wait. */
const POLL_MS = 50
const RETRY_MS = 1000
/** Memory comes free within a tick or two. */
const NO_ROOM_MS = 2

export interface ChildCopyHost extends CopyHost {
  readonly toParents: Brokers
  /** It limits the responses that the children of the shard have in memory. */
  readonly turns: LimitFunction
  readonly onFailure: (error: Error, log: PartitionLog) => void
}

/** The next offset to read in the parent, and the parent's leader epoch before it, or -1. */
interface Position {
  readonly offset: number
  readonly epoch: number
}

export class ChildCopy {
  readonly #host: ChildCopyHost
  readonly #route: PartitionRoute
  readonly #log: PartitionLog
  readonly #leaderEpoch: number
  /** It is null if it has to be found from the log. */
  #position: Position | null = null
  #isEnded = false

  constructor(host: ChildCopyHost, route: PartitionRoute, log: PartitionLog) {
    this.#host = host
    this.#route = route
    this.#log = log
    this.#leaderEpoch = log.partition.leaderEpoch
  }

  end(): void {
    this.#isEnded = true
  }

  /** Resolves when the copy is complete, or this leader cannot go on. Never rejects. */
  async run(): Promise<void> {
    const { core, turns, onFailure } = this.#host
    const log = this.#log
    while (this.#mayAppend && hasWork(log)) {
      const waitMs = await turns(() => this.#copyMore()).catch((error) => {
        this.#position = null
        if (this.#mayAppend) onFailure(error, log)
        return RETRY_MS
      })
      // This keeps the copy from running ahead of the followers, which would leave the ISR.
      if (this.#mayAppend && log.highWatermark < log.endOffset)
        await new Promise<void>((done) => onCommitted(log, done))
      if (waitMs > 0 && hasWork(log)) await core.clock.sleep(waitMs)
    }
  }

  get #mayAppend(): boolean {
    const { isClosed, isMoving, isTruncating, partition, config } = this.#log
    const isLeading = partition.isLeader && partition.leaderEpoch === this.#leaderEpoch && !config.isCopy
    return isLeading && !this.#isEnded && !isClosed && !isMoving && !isTruncating && this.#route.moved === null
  }

  /** Resolves to the time to wait before the next call. */
  async #copyMore(): Promise<number> {
    const log = this.#log
    const { core, logs } = this.#host
    if (!this.#mayAppend || !hasWork(log)) return 0
    if (logs.storage.isFull) return RETRY_MS
    const step = movingStepOf(movingGrowthOf(log)!, log.identity.partition)!
    const parent = log.identity.partition % step.from
    // This is read before the parent's leader epoch, so that only a leader that has all records before it can respond.
    const cut = step.cuts[parent]!

    this.#position ??= await this.#findPosition()
    const response = await this.#fetch(parent, this.#position)
    if (response?.errorCode !== ErrorCode.None || response.timestamp !== CHILD_RECORDS) return POLL_MS
    const { records = new Uint8Array(), offset, leaderEpoch, stableOffset = -1, isExhausted } = response

    for (const run of runsIn(records, log.endOffset, cut)) await this.#take(run)
    if (cut > 0 && (offset >= cut || isExhausted) && log.endOffset < cut)
      await this.#append(viewOf(emptyBatchAt(cut - 1, this.#leaderEpoch, core.crc32c, Math.floor(core.clock.wallMs()))))
    this.#position = { offset, epoch: isOpen(log) ? -1 : leaderEpoch }

    // The parent has lost the marker of a transaction that is stable there, and still open here.
    const orphans = isOpen(log) ? copiedTransactionsOf(log).filter(({ firstOffset }) => firstOffset < stableOffset) : []
    for (const orphan of orphans) await this.#append(abortMarkerOf(orphan, core))
    return stableOffset < 0 ? 0 : POLL_MS
  }

  async #findPosition(): Promise<Position> {
    const log = this.#log
    const { core, logs } = this.#host
    if (isOpen(log)) return { offset: copiedTransactionsOf(log)[0]!.firstOffset, epoch: -1 }

    const offset = log.endOffset
    if (offset <= log.localStartOffset) return { offset, epoch: -1 }
    // `headerAt` would wait for an fsync that a topic with `millrace.durability=os` does not ask for.
    await logs.storage.directWrites.sync(log)
    const last = await headerAt(log, offset - 1, { disk: core.disk, storage: logs.storage })
    return { offset, epoch: last === null ? -1 : batchBaseSequence(last, 0) }
  }

  async #fetch(parent: number, { offset, epoch }: Position): Promise<ListOffsetsPartitionResponse | undefined> {
    const { core, toParents } = this.#host
    const { topic: name, topicId, partition: child } = this.#log.identity
    const state = partitionOf(core.image.topics.byId(topicId), parent)
    if (state === undefined) return undefined

    const question = { timestamp: CHILD_RECORDS, child, fromOffset: offset, lastFetchedEpoch: epoch }
    const partitions = [{ partitionIndex: parent, currentLeaderEpoch: state.leaderEpoch, ...question }]
    const request = { replicaId: CONSUMER_REPLICA_ID, isolationLevel: 0, topics: [{ name, partitions }], timeoutMs: 0 }
    const sending = toParents.send(state.leader, listOffsetsCodec, request)
    core.wakeAgain()
    return (await sending)?.topics[0]?.partitions[0]
  }

  async #take(run: DataView): Promise<void> {
    const log = this.#log
    if (!batchIsControl(run, 0)) {
      if (batchLastOffset(run, 0) >= log.endOffset) await this.#append(run)
      return
    }
    const producerId = batchProducerId(run, 0)
    const open = log.transactions?.isOpen(producerId) ? log.transactions.producer(producerId) : undefined
    if (open !== undefined && open.firstOffset < batchBaseOffset(run, 0)) await this.#append(run)
  }

  /** Rejects if the log does not take the batches. Once the child is open, it takes only a marker, at its end. */
  async #append(run: DataView): Promise<void> {
    const log = this.#log
    const { clock } = this.#host.core
    let deadlineMs = clock.nowMs() + RETRY_MS
    for (let at = 0; at < run.byteLength;) {
      if (!this.#mayAppend || clock.nowMs() >= deadlineMs)
        throw new Error(`a batch of ${batchBytes(run, at)} bytes finds no room: see millrace.arena.bytes`)
      if (isOpen(log)) {
        if (!batchIsControl(run, at)) return
        setBatchBaseOffset(run, at, log.endOffset)
      }
      const { end, error } = appendCopies(this.#host, log, run, at)
      if (error !== ErrorCode.None) throw new Error(`a batch of its parent is invalid: ${errorName(error)}`)
      if (end === at) await clock.sleep(NO_ROOM_MS)
      else deadlineMs = clock.nowMs() + RETRY_MS
      at = end
    }
  }
}

/** Returns whether the child lacks a part of its copy, or a marker for it. */
export function hasWork(log: PartitionLog): boolean {
  const growth = movingGrowthOf(log)
  if (growth === null || movingStepOf(growth, log.identity.partition) === undefined) return false
  return !isOpen(log) || copiedTransactionsOf(log).length > 0
}

function isOpen(log: PartitionLog): boolean {
  const growth = movingGrowthOf(log)
  return growth === null || !awaitsCopy(growth, log.identity.partition, log.endOffset)
}

/** The oldest comes first. */
function copiedTransactionsOf({ transactions }: PartitionLog): TransactionalProducer[] {
  return [...(transactions?.open ?? [])].filter(({ producerId }) => isCopiedProducer(producerId))
}

/**
 * Splits the records into runs of batches that are appended together. A batch is alone if the child may not need it:
 * a marker, one before `endOffset`, and one beyond a known cut.
 */
function* runsIn(records: Uint8Array, endOffset: number, cut: number): Generator<DataView> {
  const all = viewOf(records)
  const isAlone = (at: number) =>
    batchIsControl(all, at) || batchLastOffset(all, at) < endOffset || (cut > 0 && batchLastOffset(all, at) >= cut)
  for (let from = 0, end = 0; from < all.byteLength; from = end) {
    if (!isWholeBatch(all, from)) throw new Error('its parent has sent a part of a batch')
    do end += batchBytes(all, end)
    while (!isAlone(from) && isWholeBatch(all, end) && !isAlone(end))
    yield viewOf(records.subarray(from, end))
  }
}
