// Decides what a journal's lost writes mean for each log, and lets a log go on whose end is lost.
//
// A lost write may have had anything for any partition of its shard: batches, or a truncation that makes earlier
// batches void. A replica that has a leader to ask fetches everything again that it does not know to be committed. An
// only replica keeps all that it has. If its end is unknown, it skips so many offsets that it uses none twice.

import { SKIPPED_OFFSETS } from '../../../base/model/damage.ts'
import { PartitionMap } from '../../../base/model/partition-map.ts'
import { type Uuid, uuidFromWords } from '../../../base/model/uuid.ts'
import type { PartitionCheckpoint } from '../../journal/checkpoint-row.ts'
import type { JournalReader } from '../../journal/journal-reader.ts'
import type { JournalEntry } from '../../journal/write-format.ts'
import { UNKNOWN_END } from '../../log/damage.ts'
import { ENTRY_REFERENCE, isBatchEntry } from '../../log/entry-kinds.ts'
import type { PartitionLog } from '../../log/partition-log.ts'

/** `middle` says that a later write shows where the log ends. */
export type Exposure = 'none' | 'middle' | 'end'

/** Tells for each partition whether lost writes may have concerned it. */
export class LostWrites {
  readonly #exposures = new PartitionMap<Exposure>()

  /** Resolves to null if no write is lost. The journals are open. */
  static async of(journals: readonly JournalReader[]): Promise<LostWrites | null> {
    if (journals.every(({ lostSequence }) => lostSequence === 0)) return null
    const lostWrites = new LostWrites()
    for (const journal of journals) await lostWrites.#read(journal)
    return lostWrites
  }

  /** A partition of which no checkpoint and no journal knows may have been on any shard. */
  exposureOf(topicId: Uuid, partition: number): Exposure {
    return this.#exposures.get(topicId, partition) ?? 'end'
  }

  async #read(journal: JournalReader): Promise<void> {
    const { lostSequence, checkpoint } = journal
    const ofShard = new PartitionMap<Exposure>()
    const unlessSeenLater = lostSequence === 0 ? 'none' : 'end'
    for (const { topicId, partition } of checkpoint.partitions) ofShard.set(topicId, partition, unlessSeenLater)
    const note = ({ topicIdWords, partition, kind }: JournalEntry, sequence: number) => {
      const topicId = uuidFromWords(topicIdWords)
      const showsEnd = lostSequence > 0 && sequence > lostSequence && (isBatchEntry(kind) || kind === ENTRY_REFERENCE)
      ofShard.set(topicId, partition, showsEnd ? 'middle' : (ofShard.get(topicId, partition) ?? unlessSeenLater))
    }
    await journal.read({
      onEntry: (entry, _offset, _block, sequence) => note(entry, sequence),
      onLostBatch: (entry, _path, sequence) => note(entry, sequence),
    })

    // A partition that has moved is known to two shards, and the worse finding counts.
    ofShard.forEach((exposure, topicId, partition) => {
      const known = this.#exposures.get(topicId, partition) ?? 'none'
      if (known === 'none' || exposure === 'end') this.#exposures.set(topicId, partition, exposure)
    })
  }
}

/** Comes before the replay. */
export function exposeLog(
  log: PartitionLog,
  exposure: Exposure,
  row: PartitionCheckpoint | undefined,
  isOnlyReplica: boolean,
): void {
  if (exposure === 'none') return
  if (isOnlyReplica) {
    const isJournaled = log.config.durable || (row !== undefined && !row.isWalked)
    if (exposure === 'end' && isJournaled) log.noteDamage({ type: 'end-in-doubt', requiredEnd: UNKNOWN_END })
    return
  }
  log.noteDamage({ type: 'end-in-doubt', requiredEnd: exposure === 'end' ? UNKNOWN_END : log.endOffset })
  log.noteDamage({ type: 'state-in-doubt', offset: row?.highWatermark ?? 0 })
}

/** Follows the replay, for a log that is damaged. */
export function settleEnd(log: PartitionLog, isOnlyReplica: boolean): void {
  const { refetchOffset, isShort } = log.damage!
  if (refetchOffset >= log.endOffset) log.noteDamage({ type: 'state-settled' })
  if (isShort) log.noteDamage({ type: 'end-in-doubt', requiredEnd: log.endOffset })
  if (isOnlyReplica) giveUpEnd(log)
}

/** No other replica has the end of this log. The offsets that it may have used become a hole, and it can lead again. */
export function giveUpEnd(log: PartitionLog): void {
  const { requiredEnd } = log.damage!
  log.noteDamage({ type: 'end-settled' })
  if (requiredEnd <= log.endOffset || log.policies.some((policy) => policy.refillsLostEnd)) return
  log.skipHole(requiredEnd === UNKNOWN_END ? log.endOffset + SKIPPED_OFFSETS : requiredEnd)
}
