// Finds the file that a send has failed on, by reading what the next responses would send: see
// `DescriptorHolds.onSendFailed`.
//
// Owner: the shard.
import type { Clock, DiskFile } from '../../../base/lib/env.ts'
import { ReadablePart } from '../../../base/lib/readable-part.ts'
import type { DescriptorHolds } from '../../../base/memory/descriptor-holds.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { CorruptRange, Segment } from '../segment/segment.ts'

const PIECE_BYTES = 256 << 10

export interface SendSuspicionOptions {
  readonly holds: DescriptorHolds
  readonly clock: Clock
  /** Has the segment checked for damage. */
  readonly inspect: (log: PartitionLog, segment: Segment) => Promise<unknown>
}

export class SendSuspicion {
  readonly #options: SendSuspicionOptions
  /** All reads share it, because nobody looks at their bytes. */
  #piece: Uint8Array | null = null

  constructor(options: SendSuspicionOptions) {
    this.#options = options
  }

  async requireReadable(
    log: PartitionLog,
    segment: Segment,
    file: DiskFile,
    { from, to }: CorruptRange,
  ): Promise<void> {
    const { holds, clock, inspect } = this.#options
    holds.expireSuspicion(clock.wallMs())
    this.#piece ??= new Uint8Array(PIECE_BYTES)
    for (let position = from; position < to; position += PIECE_BYTES) {
      const piece = this.#piece.subarray(0, to - position)
      const read = await new ReadablePart(file).read(piece, position)
      if (read === piece.length) continue
      void inspect(log, segment)
      throw new Error(`${segment.path} cannot be read at byte ${position + read}`)
    }
  }
}
