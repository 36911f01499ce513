// A log of a few segments, as retention sees it.

import type { TopicSettings } from '../../../src/base/config/topic-configs.ts'
import { topicSettings } from '../../../src/base/config/topic-configs.ts'
import { LeaderEpochs } from '../../../src/cluster/replication/leader-epochs.ts'
import { Batch } from '../../../src/storage/log/batch.ts'
import { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { Segment } from '../../../src/storage/log/segment/segment.ts'

const IDENTITY = { topic: 't', topicId: 'AAAAAAAAAAAAAAAAAAAAEQ', partition: 0, directory: 'data/t-0' }
export const NEVER = Number.POSITIVE_INFINITY
export const DELETE = { compact: false, delete: true }

/** Offsets from 0 on, ten to a segment; each segment's bytes and largest timestamp. All of it is readable. */
export function logOf(
  config: Partial<TopicSettings>,
  segments: readonly (readonly [bytes: number, timestamp: number])[],
) {
  const settings = {
    cleanupPolicy: DELETE,
    retentionBytes: NEVER,
    retentionMs: NEVER,
    segmentBytes: 1e9,
    segmentMs: NEVER,
    segmentJitterMs: 0,
    segmentIndexBytes: 1e6,
    indexIntervalBytes: 4096,
    minInSyncReplicas: 1,
    ...config,
  }
  const state = {
    leaderEpoch: 0,
    logStartOffset: 0,
    endOffset: 0,
    segments: [new Segment(IDENTITY, 0, 0)],
    leaderEpochs: new LeaderEpochs(),
    producers: null,
    transactions: null,
  }
  const rolls = { wallMs: 0, chance: () => 0 }
  const log = new PartitionLog(
    IDENTITY,
    new Int32Array(4),
    { ...topicSettings(undefined, () => undefined), ...settings } as TopicSettings,
    state,
    rolls,
  )
  for (const [bytes, timestamp] of segments) {
    log.roll()
    append(log, bytes, timestamp)
  }
  return log
}

export function append(log: PartitionLog, length: number, maxTimestamp: number): void {
  const batch = new Batch()
  batch.length = length
  batch.maxTimestamp = maxTimestamp
  log.append(batch, 10, 0)
  log.tail!.shift()
  log.advanceDurable(log.endOffset)
  log.commit()
}
