// The steps by which a shard copies a partition to another log directory. The control thread calls them: see
// server/broker/relocation/README.md. The *source* is the shard that has the partition, and the *target* is the one
// that gets it. The partition then moves as it would within a directory: see changes/changing-shard.ts.
import type { Obstacle } from '../../../storage/shard-storage/obstacles.ts'
import type { CopyProgress } from '../../../storage/shard-storage/relocation/log-copy.ts'
import type { NamedPartition } from '../../../storage/shard-storage/relocation/notes.ts'

export interface CommitProgress {
  readonly endOffset: number
  /** A switch would have to wait for the records from here on. */
  readonly committedOffset: number
}

/** No step rejects, unless the broker cannot go on. */
export interface RelocatingShard {
  /** Any shard. Resolves to the source, and to the target in that directory; to null without a replica online. */
  shardsFor(partition: NamedPartition, directory: number): Promise<{ source: number; target: number } | null>

  // The copy, on the source. `endCopy` follows in any case.
  beginCopy(partition: NamedPartition, path: string): Promise<Obstacle | null>
  copySome(bytesMax: number): Promise<CopyProgress | Obstacle>
  commitProgress(): Promise<CommitProgress | Obstacle>
  /** Drains the log, so that the copy can catch up with it, and checks that the switch may begin. */
  prepareSwitch(): Promise<Obstacle | null>
  /** Resolves to whether nothing is left to remove of a log that was released. It may be called again. */
  endCopy(): Promise<boolean>

  // These two come between the move's freezing and its taking.
  /** The source makes the copy equal to the frozen log. */
  finishCopy(): Promise<Obstacle | null>
  /** The target gives the copy its final name. */
  adoptCopy(partition: NamedPartition, path: string): Promise<Obstacle | null>
}
