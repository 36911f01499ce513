// Deliberate bugs that only whole nodes reveal: they lie between what a replica has told the others and what its disk still has
// after a crash.

import { RunRecordKeeper } from '../../../src/broker/directories/run-record.ts'
import { GroupMachine } from '../../../src/coordinator/groups/group-machine.ts'
import { ENTRY_TRUNCATE } from '../../../src/log/entry-kinds.ts'
import { PartitionLog } from '../../../src/log/partition-log.ts'
import { HighWatermarkTracker } from '../../../src/replication/high-watermark.ts'
import { LogManager } from '../../../src/storage/log-manager.ts'
import { JournalEntryWriter } from '../../../src/storage/write/journal-entry-writer.ts'
import { FakeFile } from '../../raft/fake-disk.ts'
import { replaceMethod } from '../replace-method.ts'

export interface Canary {
  /** The tests begin with this seed, which finds the bug quickly. */
  readonly firstSeed: number
  /** Returns a function that removes the bug. */
  install(): () => void
}

export const CANARIES: Readonly<Record<string, Canary>> = {
  'recovery drops records that a follower has acknowledged': {
    firstSeed: 1,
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
    firstSeed: 1,
    install: () =>
      replaceMethod(
        FakeFile.prototype,
        'syncNow',
        (original: FakeFile['syncNow']) =>
          function (this: FakeFile) {
            if (!this.path.includes('.journal-')) original.call(this)
          },
      ),
  },
  'truncated records come back after a crash': {
    firstSeed: 5,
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
    firstSeed: 1,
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
    firstSeed: 1,
    install: () => replaceMethod(PartitionLog.prototype, 'beginEpoch', () => () => false),
  },
  'a coordinator starts without the committed offsets': {
    firstSeed: 1,
    install: () => replaceMethod(GroupMachine.prototype, 'replay', () => () => undefined),
  },
  'a power cut takes a broker out of the eligible leader replicas': {
    firstSeed: 1,
    install: () => replaceMethod(RunRecordKeeper.prototype, 'onMetadata', () => () => undefined),
  },
}
