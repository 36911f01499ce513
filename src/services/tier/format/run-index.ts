// The `.index` object of a run. Pure.
import type { SnapshotProducer } from '../../../storage/log/producers/producer-state.ts'

/** A chunk is whole batches, one range read, and one file of the cache. */
export interface Chunk {
  /** The number in the name of its `.log` object. */
  readonly object: number
  readonly position: number
  readonly length: number
  readonly endOffset: number
  readonly largestTimestamp: number
  readonly crc: number
}

export interface Aborted {
  readonly producerId: number
  readonly firstOffset: number
  /** The offset of its marker. */
  readonly lastOffset: number
}

export interface RunIndex {
  readonly chunks: readonly Chunk[]
  /** Every aborted transaction that overlaps the run, so that a read needs no other index. */
  readonly aborted: readonly Aborted[]
  /** The producers at the run's end. */
  readonly producers: readonly SnapshotProducer[]
  /** These two are the run's, for a manifest that has to be rebuilt. Earlier releases did not store them. */
  readonly endOffset?: number
  readonly writtenMs?: number
}

export function isAborted({ aborted }: Pick<RunIndex, 'aborted'>, producerId: number, offset: number): boolean {
  return aborted.some(
    (each) => each.producerId === producerId && each.firstOffset <= offset && offset <= each.lastOffset,
  )
}
