// Opens a log as recovery does. The defaults are those of an `os` topic without a row, after a power cut.
import { topicSettings } from '../../../src/base/config/topic-configs.ts'
import { segmentPath } from '../../../src/storage/log/segment/segment.ts'
import { type RecoveryOptions, recoverLog } from '../../../src/storage/shard-storage/recovery/log-recovery.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import type { FakeDisk } from '../../cluster/raft/fake-disk.ts'

export const IDENTITY = { topic: 't', topicId: 'AAAAAAAAAAAAAAAAAAAAEQ', partition: 0, directory: 'data/t-0' }

/** The path of a segment's file. */
export const pathOf = (base: number, kind = 'log') => segmentPath(IDENTITY.directory, base, kind)

export function recover(disk: FakeDisk, some: Partial<RecoveryOptions> = {}) {
  return recoverLog({
    disk,
    identity: IDENTITY,
    config: topicSettings(undefined, () => undefined),
    leaderEpoch: 0,
    checkpointRow: undefined,
    logStartOffset: 0,
    truncationOffset: Number.POSITIVE_INFINITY,
    fullTruncationOffset: null,
    mayHaveGaps: false,
    syncedOffset: 0,
    intendedOffset: 0,
    lastStop: 'power cut',
    evictFile: disk.evictFile,
    crc32c,
    nowMs: 0,
    ...some,
  })
}
