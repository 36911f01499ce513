// A model of one partition in a source cluster: producers, transactions, deletion, compaction, restarts and unclean
// elections.

import { batchProducerId, setBatchBaseOffset, TRANSACTIONAL } from '../../../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../../src/base/wire/record-batch-builder.ts'
import type { FetchedPartition } from '../../../../src/features/mirror/service/partition-copy.ts'
import { markerBatch } from '../../../../src/storage/log/producers/transaction-marker.ts'
import { crc32c } from '../../../base/wire/support/crc32c.ts'
import type { Random } from '../../../kit/random.ts'
import { leaderBatch } from '../../../storage/log/leader-batches.ts'

export const PRODUCERS = [0, 1, 2, 3]
/** The topic's `delete.retention.ms`. */
export const MARKER_MS = 30

export interface ModelBatch {
  readonly bytes: Uint8Array
  readonly base: number
  readonly next: number
  /** It is unique, and also the batch's timestamp. `previous` is the id of the batch that it followed. */
  readonly id: number
  readonly previous: number
}

export const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)

export function markerAt(offset: number, producerId: number, isCommit: boolean, timestampMs: number): Uint8Array {
  const bytes = Uint8Array.from(
    markerBatch(new RecordBatchBuilder(crc32c), {
      producerId,
      producerEpoch: producerId % 2,
      coordinatorEpoch: 3,
      isCommit,
      timestampMs,
    }),
  )
  setBatchBaseOffset(viewOf(bytes), 0, offset)
  return bytes
}

export class SourceLog {
  batches: ModelBatch[] = []
  start = 0
  end = 0
  highWatermark = 0
  readonly open = new Set<number>()
  readonly #random: Random
  readonly #thinned = new Map<number, () => Uint8Array>()
  /** The offset of the marker that has ended each transactional batch, by the batch's id. */
  readonly markerOffsets = new Map<number, number>()
  /** The time from which each spent marker may be removed, by its id. */
  readonly #horizonsMs = new Map<number, number>()
  #unended: ModelBatch[] = []
  #lastId = 0

  constructor(random: Random) {
    this.#random = random
  }

  /** Producers 2 and 3 are transactional, and the odd ones are in their second epoch. */
  produce(): void {
    const producerId = this.#random.oneOf(PRODUCERS)
    const id = ++this.#lastId
    const options = {
      baseOffset: this.end,
      producerId,
      producerEpoch: producerId % 2,
      baseSequence: 0,
      attributes: producerId > 1 ? TRANSACTIONAL : 0,
    }
    const records = Array.from({ length: 1 + this.#random.below(3) }, () => ({
      timestampMs: id,
      key: null,
      value: null,
    }))
    if (producerId > 1) this.open.add(producerId)
    this.#thinned.set(id, () => leaderBatch(options, records, (i) => i === 1))
    this.#add(leaderBatch(options, records), records.length)
    if (producerId > 1) this.#unended.push(this.batches.at(-1)!)
  }

  endTransaction(producerId: number): void {
    if (!this.open.delete(producerId)) return
    for (const { id, bytes } of this.#unended) {
      if (batchProducerId(viewOf(bytes), 0) === producerId) this.markerOffsets.set(id, this.end)
    }
    this.#unended = this.#unended.filter(({ id }) => !this.markerOffsets.has(id))
    this.#add(markerAt(this.end, producerId, this.#random.chance(2), ++this.#lastId), 1)
  }

  deleteSome(): void {
    this.start = Math.min(this.highWatermark, this.start + this.#random.below(8))
    this.batches = this.batches.filter(({ next }) => next > this.start)
  }

  compact(): void {
    this.batches = this.batches.flatMap((batch) => {
      const thinned = this.#thinned.get(batch.id)
      if (thinned === undefined || batch.next >= this.highWatermark || !this.#random.chance(4)) return batch
      return this.#random.chance(2) ? [] : { ...batch, bytes: thinned() }
    })
  }

  /** Removes the batches of some ended transactions, and the markers that have had no batch for `MARKER_MS`. */
  cleanTransactions(nowMs: number): void {
    const isMarker = ({ id, next }: ModelBatch) => !this.#thinned.has(id) && next < this.highWatermark
    const cleaned = new Set(this.batches.flatMap((each) => (isMarker(each) && this.#random.chance(2) ? each.base : [])))
    this.batches = this.batches.filter(({ id }) => !cleaned.has(this.markerOffsets.get(id) ?? -1))

    const needed = new Set(this.batches.map(({ id }) => this.markerOffsets.get(id)))
    for (const marker of this.batches.filter(isMarker)) {
      if (!needed.has(marker.base) && !this.#horizonsMs.has(marker.id))
        this.#horizonsMs.set(marker.id, nowMs + MARKER_MS)
    }
    const isExpired = (each: ModelBatch) => isMarker(each) && (this.#horizonsMs.get(each.id) ?? Infinity) <= nowMs
    this.batches = this.batches.filter((each) => !isExpired(each))
  }

  /** A new leader's high watermark steps back. After an unclean election its log does too. */
  elect(isUnclean: boolean): void {
    const kept = this.batches.slice(0, Math.max(1, this.batches.length - this.#random.below(4)))
    this.highWatermark = Math.min(this.highWatermark, kept.at(-1)?.next ?? this.end)
    if (isUnclean) [this.batches, this.end] = [kept, kept.at(-1)?.next ?? this.end]
  }

  offsetAt(timeMs: number): number {
    const found = this.batches.find(({ id, next }) => id >= timeMs && next <= this.highWatermark)
    return found === undefined ? -1 : Math.max(this.start, found.base)
  }

  /** Returns null for OFFSET_OUT_OF_RANGE. A response may have no room, and may end within a batch. */
  fetch(offset: number): (FetchedPartition & { readonly batches: readonly ModelBatch[] }) | null {
    if (offset < this.start || offset > this.end) return null
    const all = this.batches.filter(({ next }) => next > offset && next <= this.highWatermark)
    const batches = all.slice(0, this.#random.below(6))
    const partial = all[batches.length]?.bytes.subarray(0, this.#random.below(60)) ?? new Uint8Array(0)
    return {
      batches,
      records: viewOf(Buffer.concat([...batches.map(({ bytes }) => bytes), partial])),
      highWatermark: this.highWatermark,
      logStartOffset: this.start,
    }
  }

  #add(bytes: Uint8Array, offsets: number): void {
    this.batches.push({
      bytes,
      base: this.end,
      next: this.end + offsets,
      id: this.#lastId,
      previous: this.batches.at(-1)?.id ?? 0,
    })
    this.end += offsets
  }
}
