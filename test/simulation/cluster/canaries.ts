// Deliberate bugs that only whole nodes reveal: they lie between what a replica has told the others and what its disk
// still has after a crash.

import { HighWatermarkTracker } from '../../../src/cluster/replication/high-watermark.ts'
import { GroupMachine } from '../../../src/groups/coordinator/groups/group-machine.ts'
import { RunRecordKeeper } from '../../../src/server/broker/directories/run-record.ts'
import { ENTRY_TRUNCATE } from '../../../src/storage/log/entry-kinds.ts'
import { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { LogManager } from '../../../src/storage/shard-storage/log-manager.ts'
import { JournalEntryWriter } from '../../../src/storage/shard-storage/write/journal-entry-writer.ts'
import { FakeFile } from '../../cluster/raft/fake-disk.ts'
import type { Canary } from '../canary.ts'
import { replaceMethod } from '../replace-method.ts'

export const CANARIES: Readonly<Record<string, Canary>> = {
  'recovery drops records that a follower has acknowledged': {
    breaks: /a consumer has read beyond the end|was acknowledged, and is lost/,
    install: () =>
      replaceMethod(
        LogManager.prototype,
        'openForReplay',
        (original: LogManager['openForReplay']) =>
          function (this: LogManager, ...partition: Parameters<LogManager['openForReplay']>) {
            const log = original.apply(this, partition)
            return log === null || log.partition.isLeader ? log : null
          },
      ),
  },
  'acknowledged records are not fsynced': {
    breaks: /is found damaged|was acknowledged, and is lost/,
    install: () => {
      // The first fsync of a file goes through. Otherwise recovery would refuse the journal for its length alone.
      const synced = new WeakSet<FakeFile>()
      return replaceMethod(
        FakeFile.prototype,
        'syncNow',
        (original: FakeFile['syncNow']) =>
          function (this: FakeFile) {
            if (!this.path.includes('.journal-') || !synced.has(this)) original.call(this)
            synced.add(this)
          },
      )
    },
  },
  'truncated records come back after a crash': {
    breaks: /is found damaged/,
    install: () =>
      replaceMethod(
        JournalEntryWriter.prototype,
        'write',
        (original: JournalEntryWriter['write']) =>
          async function (this: JournalEntryWriter, ...args: Parameters<JournalEntryWriter['write']>) {
            const [, kind, , apply] = args
            if (kind !== ENTRY_TRUNCATE) return original.apply(this, args)
            apply()
          },
      ),
  },
  'after a start the end of the log counts as committed': {
    breaks: /is committed at broker \d+, and broker \d+ ends at/,
    install: () =>
      replaceMethod(
        HighWatermarkTracker.prototype,
        'begin',
        (original: HighWatermarkTracker['begin']) =>
          function (
            this: HighWatermarkTracker,
            ...[, others, inSyncMin]: Parameters<HighWatermarkTracker['begin']>
          ): void {
            original.call(this, Number.POSITIVE_INFINITY, others, inSyncMin)
          },
      ),
  },
  'an epoch without records is forgotten (KAFKA-7415)': {
    breaks: /epoch \d+ has begun, and -?\d+ is known/,
    install: () => replaceMethod(PartitionLog.prototype, 'beginEpoch', () => () => false),
  },
  'a coordinator starts without the committed offsets': {
    breaks: /committed \d+, and gets -1/,
    install: () => replaceMethod(GroupMachine.prototype, 'replay', () => () => undefined),
  },
  'a power cut takes a broker out of the eligible leader replicas': {
    breaks: /leads by an unclean election/,
    install: () => replaceMethod(RunRecordKeeper.prototype, 'onMetadata', () => () => undefined),
  },
}
