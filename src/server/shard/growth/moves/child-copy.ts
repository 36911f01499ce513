// Fills a child with its parent's records of the child's keys, at the offsets that they have in the parent.
//
// Owner: the shard, while it leads the child in one leader epoch. The child's log is the only state, so a new leader
// goes on at its end.
//
// Invariants: the log reaches the cut only when it has the whole copy. A transaction that is open at the cut stays open
// in the copy, and gets the parent's marker later, between the child's own records. The child cannot wait for that
// transaction, whose producer may be waiting for the child.

import type { Limited } from '../../../../base/lib/limited.ts'
import { ErrorCode, errorName } from '../../../../base/model/error-codes.ts'
import { awaitsCopy, isCopiedProducer, movingStepOf } from '../../../../base/model/key-moves.ts'
import { isReadOnly } from '../../../../base/model/mirror.ts'
import { CHILD_RECORDS } from '../../../../base/model/offset-marks.ts'
import { CONSUMER_REPLICA_ID } from '../../../../base/model/protocol-values.ts'
import { type ListOffsetsPartitionResponse, listOffsetsCodec } from '../../../../base/wire/generated/02-list-offsets.ts'
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchBaseSequence,
  batchBytes,
  batchIsControl,
  batchLastOffset,
  batchProducerId,
  emptyBatchHeader,
  sealBatch,
  setBatchBaseOffset,
  setBatchHeader,
} from '../../../../base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../../base/wire/record-batch-builder.ts'
import { partitionOf } from '../../../../cluster/metadata/topics.ts'
import { isWholeBatch } from '../../../../services/mirror/whole-batches.ts'
import type { PartitionLog } from '../../../../storage/log/partition-log.ts'
import { markerBatch } from '../../../../storage/log/producers/transaction-marker.ts'
import type { TransactionalProducer } from '../../../../storage/log/producers/transactions.ts'
import type { PartitionRoute } from '../../../../storage/shard-storage/routes.ts'
import type { Brokers } from '../../inter-broker/broker-requests.ts'
import { appendCopies, type CopyHost, onCommitted } from '../../replica/copied-batches.ts'
import { viewOf } from '../../share/batch-records.ts'
import { headerAt } from '../../tier/comparison.ts'

/** Producers wait for the child, and this adds to their wait. */
const POLL_MS = 50
const RETRY_MS = 1000
/** Memory comes free within a tick or two. */
const NO_ROOM_MS = 2

export interface ChildCopyHost extends CopyHost {
  readonly toParents: Brokers
  /** It limits the responses that the children of the shard have in memory. */
  readonly turns: Limited
  readonly onFailure: (error: Error, log: PartitionLog) => void
}

/** The next offset to read in the parent, and the parent's leader epoch before it, or -1. */
interface Position {
  readonly offset: number
  readonly epoch: number
}

export class ChildCopy {
  readonly leaderEpoch: number
  readonly #host: ChildCopyHost
  readonly #route: PartitionRoute
  readonly #log: PartitionLog
  /** It is null if it has to be found from the log. */
  #position: Position | null = null
  #isEnded = false

  constructor(host: ChildCopyHost, route: PartitionRoute, log: PartitionLog) {
    this.#host = host
    this.#route = route
    this.#log = log
    this.leaderEpoch = log.partition.leaderEpoch
  }

  end(): void {
    this.#isEnded = true
  }

  /** Resolves when the copy is complete, or this leader cannot go on. Never rejects. */
  async run(): Promise<void> {
    const { core, turns, onFailure } = this.#host
    const log = this.#log
    while (this.#mayAppend && hasWork(log)) {
      const waitMs = await turns
        .run(() => this.#copyMore())
        .catch((error) => {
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
    const isLeading = partition.isLeader && partition.leaderEpoch === this.leaderEpoch && !isReadOnly(config.mirror)
    return isLeading && !this.#isEnded && !isClosed && !isMoving && !isTruncating && this.#route.moved === null
  }

  /** Resolves to the time to wait before the next call. */
  async #copyMore(): Promise<number> {
    const log = this.#log
    if (!this.#mayAppend || !hasWork(log)) return 0
    if (this.#host.logs.storage.isFull) return RETRY_MS
    const step = movingStepOf(log.config.movingGrowth!, log.identity.partition)!
    const parent = log.identity.partition % step.from
    // This is read before the parent's leader epoch, so that only a leader that has all records before it can respond.
    const cut = step.cuts[parent]!

    this.#position ??= await this.#findPosition()
    const response = await this.#fetch(parent, this.#position)
    if (response?.errorCode !== ErrorCode.None || response.timestamp !== CHILD_RECORDS) return POLL_MS
    const { records, offset, leaderEpoch, stableOffset = -1, isExhausted } = response

    for (const batch of batchesIn(records)) await this.#take(batch)
    if (cut > 0 && (offset >= cut || isExhausted) && log.endOffset < cut)
      await this.#append(this.#emptyBatchAt(cut - 1))
    this.#position = { offset, epoch: isOpen(log) ? -1 : leaderEpoch }

    // The parent has lost the marker of a transaction that is stable there, and still open here.
    const orphans = isOpen(log) ? copiedTransactionsOf(log).filter(({ firstOffset }) => firstOffset < stableOffset) : []
    for (const orphan of orphans) await this.#append(this.#abortMarkerOf(orphan))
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

  async #take(batch: DataView): Promise<void> {
    const log = this.#log
    if (!batchIsControl(batch, 0)) {
      if (!isOpen(log) && batchLastOffset(batch, 0) >= log.endOffset) await this.#append(batch)
      return
    }
    const producerId = batchProducerId(batch, 0)
    const open = log.transactions?.isOpen(producerId) ? log.transactions.producer(producerId) : undefined
    if (open !== undefined && open.firstOffset < batchBaseOffset(batch, 0)) await this.#append(batch)
  }

  /** Rejects if the log does not take the batch. Once the child is open, it gets the next offset. */
  async #append(batch: DataView): Promise<void> {
    const log = this.#log
    const { clock } = this.#host.core
    const deadlineMs = clock.nowMs() + RETRY_MS
    for (; this.#mayAppend && clock.nowMs() < deadlineMs; await clock.sleep(NO_ROOM_MS)) {
      if (isOpen(log)) {
        if (!batchIsControl(batch, 0)) return
        setBatchBaseOffset(batch, 0, log.endOffset)
      }
      const { end, error } = appendCopies(this.#host, log, batch, 0)
      if (error !== ErrorCode.None) throw new Error(`a batch of its parent is invalid: ${errorName(error)}`)
      if (end > 0) return
    }
    throw new Error(`a batch of ${batch.byteLength} bytes finds no room: see millrace.arena.bytes`)
  }

  #emptyBatchAt(baseOffset: number): DataView {
    const { clock, crc32c } = this.#host.core
    const batch = new Uint8Array(BATCH_HEADER_BYTES)
    const header = { ...emptyBatchHeader(), baseOffset, maxTimestamp: Math.floor(clock.wallMs()) }
    setBatchHeader(viewOf(batch), 0, batch.length, 0, header)
    sealBatch(batch, crc32c)
    return viewOf(batch)
  }

  #abortMarkerOf({ producerId, epoch: producerEpoch }: TransactionalProducer): DataView {
    const { clock, crc32c } = this.#host.core
    const marker = { producerId, producerEpoch, coordinatorEpoch: 0, isCommit: false, timestampMs: clock.wallMs() }
    return viewOf(new Uint8Array(markerBatch(new RecordBatchBuilder(crc32c), marker)))
  }
}

/** Returns whether the child lacks a part of its copy, or a marker for it. */
export function hasWork(log: PartitionLog): boolean {
  const growth = log.config.movingGrowth
  if (growth === null || movingStepOf(growth, log.identity.partition) === undefined) return false
  return !isOpen(log) || copiedTransactionsOf(log).length > 0
}

function isOpen({ config: { movingGrowth }, identity, endOffset }: PartitionLog): boolean {
  return movingGrowth === null || !awaitsCopy(movingGrowth, identity.partition, endOffset)
}

/** The oldest comes first. */
function copiedTransactionsOf({ transactions, config }: PartitionLog): TransactionalProducer[] {
  return [...(transactions?.open ?? [])].filter(({ producerId }) => isCopiedProducer(config, producerId))
}

function* batchesIn(records: Uint8Array = new Uint8Array()): Generator<DataView> {
  const all = viewOf(records)
  for (let at = 0; at < all.byteLength; at += batchBytes(all, at)) {
    if (!isWholeBatch(all, at)) throw new Error('its parent has sent a part of a batch')
    yield viewOf(records.subarray(at, at + batchBytes(all, at)))
  }
}
