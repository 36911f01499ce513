// Cuts committed batches into slices that a shard can apply between two ticks. Pure; owned by the control thread.
//
// Every shard gets the same slices, so a version of the image is the same on all of them. Slices keep the order of the
// log, except that the partitions of new topics come last: their logs open with all configs in place.
//
// Invariants: no record of a transaction is passed on before it has ended, or after an abort. Records that are about
// neither topics nor partitions stay with their neighbours, so no request sees half of a change of ACLs. Nor is an
// internal topic ever cut, because its number of partitions decides where each group is.

import { isInternalTopic } from '../../base/model/internal-topics.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import { isAboutPartition } from '../../base/wire/alike-records.ts'
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import type { MetadataBatch } from './image.ts'
import type { TopicsImage } from './topics.ts'

/**
 * A shard applies this many records between two ticks. Its listeners take some microseconds for each partition, so that
 * is a few milliseconds. With fewer, the controller's usual batches would have to be cut and encoded again.
 */
export const SLICE_RECORDS = 1000

/** Holds back the records of a metadata transaction, so that the shards get only what has become visible. */
export class OpenTransaction {
  #held: AnyMetadataRecord[] | null

  /** `held` has the records of a transaction that is open already. */
  constructor(held: readonly AnyMetadataRecord[] | null) {
    this.#held = held === null ? null : [...held]
  }

  /** Returns the records that become visible with these. An image has accepted them, so their markers are in order. */
  visibleOf(records: readonly AnyMetadataRecord[]): readonly AnyMetadataRecord[] {
    if (this.#held === null && !records.some(({ type }) => type === 'BeginTransactionRecord')) return records

    const visible: AnyMetadataRecord[] = []
    for (const record of records) {
      if (record.type === 'BeginTransactionRecord') this.#held = []
      else if (record.type === 'AbortTransactionRecord') this.#held = null
      else if (record.type === 'EndTransactionRecord') {
        for (const each of this.#held!) visible.push(each)
        this.#held = null
      } else (this.#held ?? visible).push(record)
    }
    return visible
  }
}

/** `batch` has no transaction markers, and `topics` has applied it. The last slice completes the batch. */
export function slicesOf(batch: MetadataBatch, topics: TopicsImage): MetadataBatch[] {
  if (batch.records.length <= SLICE_RECORDS) return [batch]

  const { bytes: _, ...whole } = batch
  const slices: MetadataBatch[] = []
  let records: AnyMetadataRecord[] = []
  for (const record of withNewPartitionsLast(batch.records)) {
    if (records.length >= SLICE_RECORDS && mayBeginSlice(record, topics)) {
      slices.push({ offset: batch.offset, epoch: batch.epoch, records, isPart: true, isSlice: true })
      records = []
    }
    records.push(record)
  }
  slices.push({ ...whole, records })
  return slices
}

function mayBeginSlice(record: AnyMetadataRecord, topics: TopicsImage): boolean {
  if (isAboutPartition(record)) return !isInternalTopic(topics.byId(record.topicId)?.name ?? '')
  return record.type === 'TopicRecord' || record.type === 'RemoveTopicRecord'
}

function withNewPartitionsLast(records: readonly AnyMetadataRecord[]): readonly AnyMetadataRecord[] {
  if (!records.some(({ type }) => type === 'TopicRecord')) return records

  const created = new Set<Uuid>()
  const ordered: AnyMetadataRecord[] = []
  const postponed: AnyMetadataRecord[] = []
  for (const record of records) {
    if (record.type === 'TopicRecord' && !isInternalTopic(record.name)) created.add(record.topicId)
    // These act on the partitions before them, which therefore must not pass them.
    if (record.type === 'RemoveTopicRecord' || record.type === 'ClearElrRecord') {
      for (const each of postponed.splice(0)) ordered.push(each)
    }
    if (isAboutPartition(record) && created.has(record.topicId)) postponed.push(record)
    else ordered.push(record)
  }
  return ordered.concat(postponed)
}
