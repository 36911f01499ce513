// The steps that a shard takes when a partition is relocated to another log directory. The control thread calls them:
// see server/broker/relocation/README.md. The *source* is the shard that has the partition, and the *target* is the one
// that gets it.
import type { Uuid } from '../../../base/model/uuid.ts'
import type { MovedLog } from '../../../storage/shard-storage/log-moves.ts'
import type { CopyProgress } from '../../../storage/shard-storage/relocation/log-copy.ts'
import type { NamedPartition } from '../../../storage/shard-storage/relocation/notes.ts'

/** Why a step has had no effect. */
export interface Obstacle {
  readonly reason: string
  /** Another attempt would not help. */
  readonly isFinal: boolean
}

export interface HandedLog extends NamedPartition {
  readonly log: MovedLog
}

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
  /** Does beforehand what would make the switch slow, and checks that it may begin. */
  prepareSwitch(): Promise<Obstacle | null>
  /** Resolves to whether nothing is left to remove of a log that was released. It may be called again. */
  endCopy(): Promise<boolean>

  // The switch, in this order. No metadata is applied meanwhile.
  /**
   * Every shard stops its appends. Resolves to false if some are still in flight after `waitMsMax`. `endSwitch` follows
   * in any case.
   */
  beginSwitch(topicId: Uuid, partition: number, waitMsMax: number): Promise<boolean>
  /** The source drains the log, and completes the copy. */
  freezeLog(): Promise<MovedLog | Obstacle>
  /** The target gives the copy its final name, opens it, and makes its row durable. It appends nothing yet. */
  adoptCopy(path: string, log: MovedLog): Promise<Obstacle | null>
  /** The source closes the log, and begins to remove its files. */
  releaseLog(target: number): Promise<void>
  /** Every shard resumes its appends, the owner first. The target is null if the partition has stayed. */
  endSwitch(target: number | null): Promise<void>

  // A start hands displaced partitions over after the first checkpoints, and before the journals open.
  /** Every shard drains the displaced logs that it has recovered. */
  freezeDisplaced(): Promise<readonly HandedLog[]>
  /** Every shard opens those that are its own now. Resolves to false if its directory has failed. */
  adoptDisplaced(logs: readonly (HandedLog & { readonly foundIn: number })[]): Promise<boolean>
  /** Every shard routes the partitions to their new owners, and the former owners close them. */
  releaseDisplaced(partitions: readonly (NamedPartition & { readonly foundIn: number })[]): Promise<void>
}

export function isObstacle<Other extends object>(result: Other | Obstacle): result is Obstacle {
  return 'reason' in result
}
