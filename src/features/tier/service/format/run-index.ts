// Defines the content of a run's `.index` object. A run is a range of a partition's batches that is stored as a unit
// (see manifest.ts). Its index does the work of the offset index, time index, transaction index and producer snapshot
// of a Kafka segment.
//
// partition/run-writer.ts writes the index after all the run's batches, and partition/run-reader.ts reads it. The
// property names are part of the stored format. This file is pure.
import type { ProducerSeed } from '../../../../storage/log/producers/producer-state.ts'

/**
 * A chunk is a sequence of whole batches within one `.log` object, normally of up to 4 MiB. It is the unit of reading:
 * one range request downloads it, one CRC checks it, and one file of the cache holds it.
 */
export interface Chunk {
  /** The `n` of the object `<run name>.<n>.log` that has the chunk. */
  readonly object: number
  /** The byte position within that object. */
  readonly position: number
  readonly length: number
  /** The offset after the chunk's last batch. */
  readonly endOffset: number
  readonly largestTimestamp: number
  /** The CRC-32C of all its bytes. Unlike the CRC of a batch, it also covers base offsets and leader epochs. */
  readonly crc: number
}

/** An aborted transaction. */
export interface Aborted {
  readonly producerId: number
  readonly firstOffset: number
  /** The offset of the abort marker. */
  readonly lastOffset: number
}

/** The producer state is that at the run's end, for a replica that begins its log there. */
export interface RunIndex extends ProducerSeed {
  /** The chunks are in the order of their offsets. */
  readonly chunks: readonly Chunk[]
  /**
   * Every aborted transaction that overlaps the run, even if its marker lies in a later run. So a read_committed fetch
   * needs no other index.
   */
  readonly aborted: readonly Aborted[]
  /**
   * `endOffset` and `writtenMs` repeat the run's entry in the manifest, so that a repair can rebuild a lost manifest.
   * Earlier releases did not store them.
   */
  readonly endOffset?: number
  readonly writtenMs?: number
}

/** Whether this producer's batch at `offset` lies within one of the aborted transactions. */
export function isAborted({ aborted }: Pick<RunIndex, 'aborted'>, producerId: number, offset: number): boolean {
  return aborted.some(
    (transaction) =>
      transaction.producerId === producerId && transaction.firstOffset <= offset && offset <= transaction.lastOffset,
  )
}
