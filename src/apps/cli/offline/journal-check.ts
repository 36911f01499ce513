// Replays the journals for `millrace log check`, as a start would, and reports what they lack.

import type { Disk } from '../../../base/lib/env.ts'
import { Pool } from '../../../base/lib/pool.ts'
import type { Arena } from '../../../base/memory/arena.ts'
import type { PartitionMap } from '../../../base/model/partition-map.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { Native } from '../../../base/native/contract.ts'
import type { Checkpoint } from '../../../storage/journal/checkpoint.ts'
import { manifestPath } from '../../../storage/journal/manifest.ts'
import { Batch } from '../../../storage/log/batch.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { type Evidence, gatherEvidence, type Surroundings } from '../../../storage/shard-storage/recovery/evidence.ts'
import { Replay } from '../../../storage/shard-storage/recovery/replay.ts'
import { restoreLogStart } from '../../../storage/shard-storage/recovery/shard-recovery.ts'
import type { Finding, Verdict } from './finding.ts'
import { faultsOf } from './segment-check.ts'

const NOTHING_DRAINS = { drainer: { drainTo: async () => undefined } }

export interface JournalCheckOptions {
  readonly arena: Arena
  readonly native: Native
  readonly disk: Disk
  readonly directory: string
  /** The caller opens these between `open` and `run`. */
  readonly logs: PartitionMap<PartitionLog>
  readonly report: (finding: Finding) => void
}

export class JournalCheck {
  readonly #options: JournalCheckOptions
  readonly #replay: Replay

  constructor(options: JournalCheckOptions, checkpoints: readonly Checkpoint[]) {
    this.#options = options
    this.#replay = new Replay(
      {
        ...options,
        shardIndex: 0,
        drainer: { onAppended: () => undefined },
        makeRoom: async () => this.#releaseBatches(),
        batches: new Pool(() => new Batch()),
        nowMs: 0,
        onTorn: async (_journal, path, position, bytes) => {
          this.#reportFile(
            path,
            'torn',
            `the next start ignores its last write, of ${bytes} bytes from byte ${position} on`,
          )
        },
      },
      checkpoints,
    )
  }

  async open(surroundings: Surroundings): Promise<Evidence> {
    const evidence = await gatherEvidence(this.#replay, surroundings)
    for (const { place, isManifestDamaged, damage } of evidence.journals) {
      if (isManifestDamaged) {
        const detail = 'its checksum is wrong, so the next start cannot tell whether the journal is complete'
        this.#reportFile(manifestPath(place), 'damaged', detail)
      }
      if (damage === null) continue
      const noLoss = `no acknowledged record is ${isManifestDamaged ? 'known to be ' : ''}missing`
      const outcome = damage.hasLoss ? 'the next start recovers only its intact records' : noLoss
      const verdict = damage.hasLoss ? 'damaged' : 'torn'
      this.#options.report({ log: 'journal', verdict, detail: `${damage.fault}; ${outcome}` })
    }
    return evidence
  }

  /** Resolves to the detail of intact journals, or to null. `onUnknown` gets the partitions that have no log. */
  async run(evidence: Evidence, onUnknown: (topicId: Uuid, partition: number) => void): Promise<string | null> {
    const { logs, report } = this.#options
    const undamaged = logs.values().filter(({ damage }) => damage === null)
    await this.#replay.run((topicId, partition) => {
      const log = logs.get(topicId, partition)
      if (log === undefined) onUnknown(topicId, partition)
      return log ?? null
    })
    for (const log of logs.values()) await restoreLogStart(NOTHING_DRAINS, log, evidence)

    for (const { identity, damage, endOffset } of undamaged) {
      const isEndLost = evidence.lostWrites?.exposureOf(identity.topicId, identity.partition) === 'end'
      const faults = isEndLost ? [`it may lack records from offset ${endOffset} on`] : damage && faultsOf(damage)
      if (faults?.length)
        report({ log: `${identity.topic}-${identity.partition}`, verdict: 'damaged', detail: faults.join('; ') })
    }
    const { batches, bytes, journals } = this.#replay
    return journals.some(({ damage }) => damage !== null)
      ? null
      : `${batches} batches with ${bytes} bytes that are not in a segment yet`
  }

  #reportFile(path: string, verdict: Verdict, detail: string): void {
    const { directory, report } = this.#options
    report({ log: path.slice(directory.length + 1), verdict, detail })
  }

  /** The arena has room for one file only. */
  #releaseBatches(): void {
    const { logs, arena } = this.#options
    for (const { tail } of logs.values()) {
      while (tail !== null && tail.count > 0) arena.release(tail.shift().block)
    }
  }
}
