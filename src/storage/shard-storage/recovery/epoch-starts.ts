// Gives a recovered log the leader epochs that its row and the journal know.
//
// No CRC covers a batch's leader epoch. If one at the boundary of two epochs is damaged, the segments say that an epoch
// began elsewhere, and a follower of this replica would truncate too little. So every replica journals where its epochs
// begin, and the journal's word counts.

import type { PartitionCheckpoint } from '../../journal/checkpoint-row.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { JournalEntries } from '../write/journal-entries.ts'
import type { OpenedLog } from './log-recovery.ts'

/** The part of a log whose batches were read from its segments. */
export type WalkedPart = Pick<OpenedLog, 'walkedFrom' | 'endOffset' | 'loneEpochOffset'>

/** Takes the last leader epoch from the log's row or the journal, since an epoch without records is in no batch. */
export function takeLastEpoch(
  log: PartitionLog,
  checkpointRow: PartitionCheckpoint | undefined,
  journalEntries: JournalEntries,
): void {
  const { endOffset, leaderEpochs } = log
  const isInRow =
    checkpointRow !== undefined &&
    journalEntries.fullTruncationOffset === null &&
    endOffset <= journalEntries.truncationOffset
  for (const last of [isInRow ? checkpointRow.leaderEpochs.at(-1) : undefined, journalEntries.leaderEpochs.at(-1)]) {
    if (last?.[1] === endOffset && last[0] > leaderEpochs.latest()) leaderEpochs.assign(last[0], endOffset)
  }
}

export function correctEpochStarts(log: PartitionLog, { leaderEpochs }: JournalEntries): void {
  for (const [epoch, startOffset] of leaderEpochs) {
    const offset = startOffset > log.endOffset ? -1 : log.leaderEpochs.correctStart(epoch, startOffset)
    // In a log with gaps or holes there may be no batch at that offset. The scrubber finds one that there is.
    if (offset < log.localStartOffset || log.hasGaps || log.damage?.isShort) continue
    const { baseOffset } = log.segmentOf(offset)
    if (log.damage?.segments.has(baseOffset)) continue
    // The repair corrects the batch, before a follower can copy it.
    log.noteDamage({
      type: 'segment-corrupt',
      baseOffset,
      fault: `the batch at offset ${offset} has a wrong leader epoch`,
    })
  }
}

/**
 * An epoch with a single batch cannot be corrected, because a crash may have taken its journal entry instead. A replica
 * whose batch and journal disagree on one therefore copies that batch again.
 */
export function doubtLoneEpochs(
  log: PartitionLog,
  walked: WalkedPart,
  row: PartitionCheckpoint | undefined,
  entries: JournalEntries,
): void {
  const { walkedFrom, endOffset, loneEpochOffset } = walked
  const known = entries.leaderEpochs
  const isWalked = (offset: number) => offset >= Math.max(walkedFrom, log.localStartOffset) && offset < endOffset
  const doubted = known
    .filter(([epoch, start]) => !log.hasGaps && log.leaderEpochs.at(start) !== epoch)
    .map(([, start]) => start)

  // A log's first epoch has no entry.
  if (loneEpochOffset !== undefined && loneEpochOffset > log.localStartOffset) {
    const lone = log.leaderEpochs.at(loneEpochOffset)
    if (![...(row?.leaderEpochs ?? []), ...known].some(([epoch]) => epoch === lone)) doubted.push(loneEpochOffset)
  }
  for (const offset of doubted.filter(isWalked)) log.noteDamage({ type: 'state-in-doubt', offset })
}
