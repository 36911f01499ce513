// The offsets that a log lacks, and why. Gaps are intended: compaction has left them out, here or at the leader that
// this log follows. Holes are damage. The log's checkpoint row records both, so that a start can tell them apart.
//
// Owner: the shard of the partition. This is the only place that changes an open log's `Damage`.

import type { TopicSettings } from '../../base/config/topic-configs.ts'
import { assert } from '../../base/lib/assert.ts'
import { CheckpointMarks } from './checkpoint-marks.ts'
import { Damage, type DamageEvent, type ReadonlyDamage } from './damage.ts'
import { LogProgress } from './log-progress.ts'
import type { RecoveredLog } from './recovered-log.ts'

export abstract class LogGaps extends LogProgress {
  readonly checkpoint = new CheckpointMarks()
  /** A leader has sent batches with offsets missing between or within them. The log's checkpoint row records this. */
  isSparse: boolean
  /** Compaction may have removed offsets from its sealed segments. The row records this too. */
  wasCompacted: boolean
  /** The first dirty offset. Before it, compaction has kept only each key's last record. It is 0 if none ran here. */
  cleanOffset = 0
  /** It is null while the replica is healthy. Only `noteDamage` and `endDamage` change it. */
  #damage: Damage | null

  constructor(config: TopicSettings, state: RecoveredLog) {
    super(config, state)
    this.isSparse = state.isSparse === true
    this.wasCompacted = state.wasCompacted === true
    this.#damage = state.damage ?? null
  }

  abstract beforeRowChange(): void

  /** Offsets may be missing. Compaction removes some, and they stay missing when `cleanup.policy` changes. */
  get hasGaps(): boolean {
    return this.config.cleanupPolicy.compact || this.wasCompacted || this.isSparse
  }

  /** Marks the log as one in which offsets may be missing. Its next checkpoint row records that. */
  markSparse(): void {
    if (this.isSparse) return
    this.beforeRowChange()
    this.isSparse = true
    this.checkpoint.onSparse()
  }

  /** Compaction has kept only the last record of each key before `offset`. */
  markClean(offset: number): void {
    this.cleanOffset = offset
    if (offset > 0) this.markCompacted()
  }

  /** A row must record this before compaction replaces a segment. */
  markCompacted(): void {
    if (this.wasCompacted) return
    this.beforeRowChange()
    this.wasCompacted = true
  }

  get damage(): ReadonlyDamage | null {
    return this.#damage
  }

  /** The log counts as damaged from now on, until its repair has found that it lacks nothing. */
  noteDamage(event: DamageEvent): void {
    this.beforeRowChange()
    this.#damage ??= new Damage()
    this.#damage.apply(event)
  }

  endDamage(): void {
    assert(this.#damage?.isEmpty === true, 'only a log that lacks nothing is healthy again')
    this.beforeRowChange()
    this.#damage = null
  }
}
