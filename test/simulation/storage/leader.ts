// The leader that a log follows. Its batches are as compaction has left them: after gaps, thinned out or empty, and in
// transactions.

import { setBatchBaseOffset, setBatchLeaderEpoch, TRANSACTIONAL } from '../../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { markerBatch } from '../../../src/storage/log/producers/transaction-marker.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { leaderBatch } from '../../storage/log/leader-batches.ts'
import type { LeaderProducer, PartitionHistory } from './history.ts'

/** A gap that no segment can span. */
const FAR = 2 ** 31 + 5
const TRANSACTIONAL_PRODUCERS = 3
/** Transactional producer ids begin after the others. */
const TRANSACTIONAL_FROM = 1e9
const builder = new RecordBatchBuilder(crc32c)
const text = new TextEncoder()

export interface LeaderBatch {
  readonly baseOffset: number
  readonly nextOffset: number
  readonly bytes: Buffer
  readonly producerId: number
  /** The producer's state after the batch. */
  readonly producer: LeaderProducer
}

export interface LeaderOptions {
  readonly promised: PartitionHistory
  readonly endOffset: number
  readonly leaderEpoch: number
  readonly isTransactional: boolean
  readonly timestampMs: number
  readonly valueBytesMax: number
  readonly newValue: () => string
  readonly random: () => number
}

/** Some batches that follow on `endOffset`. */
export function leaderBatches(options: LeaderOptions): LeaderBatch[] {
  const { promised, random } = options
  const producers = new Map(promised.producers)
  const batches: LeaderBatch[] = []
  let { endOffset } = options
  for (let i = 2 + (random() % 4); i > 0; i--) {
    const gap = random() % 3 > 0 ? 0 : random() % 20 === 0 ? FAR : 1 + (random() % 40)
    const isTransactional = options.isTransactional && random() % 4 > 0
    const producerId = isTransactional
      ? transactionalId(promised, random() % TRANSACTIONAL_PRODUCERS)
      : promised.producerId
    const producer = producers.get(producerId) ?? { epoch: 0, nextSequence: 0, isOpen: false }
    const isMarker = isTransactional && random() % (producer.isOpen ? 3 : 10) === 0
    const next = isMarker ? marker : records
    const batch = next(options, endOffset + gap, producerId, producer, isTransactional)
    producers.set(producerId, batch.producer)
    endOffset = batch.nextOffset
    batches.push(batch)
  }
  return batches
}

function transactionalId({ producerId }: PartitionHistory, number: number): number {
  return TRANSACTIONAL_FROM + Math.floor(producerId / 100) * 100 + number
}

function records(
  { leaderEpoch, timestampMs, valueBytesMax, newValue, random }: LeaderOptions,
  baseOffset: number,
  producerId: number,
  { epoch, nextSequence }: LeaderProducer,
  isTransactional: boolean,
): LeaderBatch {
  const offsets = 1 + (random() % 4)
  const left = [0, 1, 5, 15, 15][random() % 5]!
  const padding = random() % valueBytesMax
  const all = Array.from({ length: offsets }, () => {
    const value = newValue()
    return { timestampMs, key: text.encode(value), value: text.encode(`${value}:${'v'.repeat(padding)}`) }
  })
  const header = { baseOffset, leaderEpoch, producerId, producerEpoch: epoch, baseSequence: nextSequence }
  const attributes = isTransactional ? TRANSACTIONAL : 0
  return {
    baseOffset,
    nextOffset: baseOffset + offsets,
    bytes: leaderBatch({ ...header, attributes }, all, (index) => (left & (1 << index)) !== 0),
    producerId,
    producer: { epoch, nextSequence: nextSequence + offsets, isOpen: isTransactional },
  }
}

/** A marker may bump the epoch, and may end no transaction, since coordinators retry when they get no response. */
function marker(
  { leaderEpoch, timestampMs, random }: LeaderOptions,
  baseOffset: number,
  producerId: number,
  { epoch, nextSequence }: LeaderProducer,
): LeaderBatch {
  const isNewEpoch = random() % 2 === 0
  const producerEpoch = isNewEpoch ? epoch + 1 : epoch
  const isCommit = random() % 2 === 0
  const ended = { producerId, producerEpoch, isCommit, coordinatorEpoch: 0, timestampMs }
  const bytes = Buffer.from(markerBatch(builder, ended))
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  setBatchBaseOffset(view, 0, baseOffset)
  setBatchLeaderEpoch(view, 0, leaderEpoch)
  return {
    baseOffset,
    nextOffset: baseOffset + 1,
    bytes,
    producerId,
    producer: { epoch: producerEpoch, nextSequence: isNewEpoch ? 0 : nextSequence, isOpen: false },
  }
}
