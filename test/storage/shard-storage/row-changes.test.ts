// Checkpoint rows are a snapshot of one moment, while the logs go on changing.

import { expect, test } from 'vitest'
import type { TopicSettings } from '../../../src/base/config/topic-configs.ts'
import { topicSettings } from '../../../src/base/config/topic-configs.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { LeaderEpochs } from '../../../src/cluster/replication/leader-epochs.ts'
import { Batch } from '../../../src/storage/log/batch.ts'
import { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { Segment } from '../../../src/storage/log/segment/segment.ts'
import { RowChanges, type RowSnapshot } from '../../../src/storage/shard-storage/checkpoint/row-changes.ts'
import { DirtyLogs } from '../../../src/storage/shard-storage/write/dirty-logs.ts'

const rows = new RowChanges([])

/** A log with this many durable batches of one record in memory. */
function logWith(partition: number, batches: number): PartitionLog {
  const identity = { topic: 't', topicId: 'AAAAAAAAAAAAAAAAAAAAEQ', partition, directory: `data/t-${partition}` }
  const settings = {
    segmentBytes: 1e6,
    segmentMs: 60_000,
    segmentJitterMs: 0,
    segmentIndexBytes: 800,
    indexIntervalBytes: 100,
  }
  const state = {
    leaderEpoch: 0,
    logStartOffset: 0,
    endOffset: 0,
    segments: [new Segment(identity, 0, 0)],
    leaderEpochs: new LeaderEpochs(),
    producers: null,
    transactions: null,
  }
  const rolls = { wallMs: 0, chance: () => 0 }
  const log = new PartitionLog(
    identity,
    new Int32Array(4),
    { ...topicSettings(undefined, () => undefined), ...settings } as TopicSettings,
    state,
    rolls,
    rows,
  )
  for (let i = 0; i < batches; i++) append(log, 1)
  return log
}

function append(log: PartitionLog, sequence: number): Batch {
  const batch = new Batch()
  batch.length = 100
  batch.sequence = sequence
  log.append(batch, 1, 0)
  log.advanceDurable(log.endOffset)
  return batch
}

/** Drains one batch, as the drainer does. */
function drain(log: PartitionLog): void {
  rows.changing(log)
  log.tail!.shift()
}

function taken(snapshot: RowSnapshot): string[] {
  const all: string[] = []
  for (let checkpointRow = snapshot.next(); checkpointRow !== null; checkpointRow = snapshot.next()) {
    all.push(`${checkpointRow.partition}: ${checkpointRow.drainedOffset} at ${checkpointRow.segmentBytes}`)
  }
  return all.sort()
}

test('a row shows the moment of its snapshot, whenever it is taken', () => {
  const one = logWith(1, 5)
  const two = logWith(2, 5)
  const three = logWith(3, 5)
  drain(one)
  drain(two)
  const snapshot = rows.begin(null)
  expect(snapshot.next()!.drainedOffset).toBe(1)
  for (const log of [one, two, two, three]) drain(log)
  append(two, 2)
  expect(taken(snapshot)).toEqual(['2: 1 at 100'])
  rows.end()
  // The changes made meanwhile are in the next snapshot.
  drain(one)
  expect(taken(rows.begin(null))).toEqual(['1: 3 at 300', '2: 3 at 300', '3: 1 at 100'])
  rows.end()
  expect(taken(rows.begin(null))).toEqual([])
  rows.end()
})

test('a full snapshot also has unchanged logs, and logs that are created while it is taken', () => {
  const logs = new Set([logWith(1, 2), logWith(2, 2)])
  const [one, two] = [...logs]
  const snapshot = rows.begin(logs)
  drain(two!)
  logs.add(logWith(3, 0))
  expect(taken(snapshot)).toEqual(['1: 0 at 0', '2: 0 at 0', '3: 0 at 0'])
  rows.end()
  drain(one!)
  expect(taken(rows.begin(null))).toEqual(['1: 1 at 100', '2: 1 at 100'])
  rows.end()
})

test('a deleted log is listed as removed, once', () => {
  const one = logWith(1, 2)
  const two = logWith(2, 2)
  drain(one)
  const before = rows.begin(null)
  // The log is deleted before its row was taken, so the snapshot still has the row.
  one.close(ErrorCode.UnknownTopicOrPartition)
  two.close(ErrorCode.UnknownTopicOrPartition)
  expect([taken(before), before.removed]).toEqual([['1: 1 at 100'], []])
  rows.end()
  const after = rows.begin(null)
  expect([taken(after), after.removed.map(({ partition }) => partition)]).toEqual([[], [1, 2]])
  rows.end()
  expect(rows.begin(null).removed).toEqual([])
  rows.end()
})

test('dirty logs are ordered as the journal frees their writes', () => {
  let unsynced = 1
  const dirty = new DirtyLogs(() => unsynced)
  const logs = [logWith(0, 0), logWith(1, 0), logWith(2, 0), logWith(3, 0)]
  const before = (sequence: number) => [...dirty.before(sequence)].map(({ identity }) => identity.partition)
  expect(dirty.oldestSequence()).toBe(1)
  for (const log of logs) {
    append(log, unsynced)
    dirty.add(log)
    unsynced += 10
  }
  expect([dirty.oldestSequence(), before(1), before(12), before(99)]).toEqual([1, [], [0, 1], [0, 1, 2, 3]])
  // The first log is carried into the last fsynced write. The second is drained, except for a new batch.
  logs[0]!.tail!.at(0).sequence = 40
  dirty.addCarried(logs[0]!, 40)
  append(logs[1]!, 0)
  logs[1]!.tail!.shift()
  dirty.add(logs[1]!)
  expect([dirty.oldestSequence(), before(40), before(41), before(99)]).toEqual([21, [2, 3], [2, 3, 0], [2, 3, 0, 1]])
  // A half-drained log keeps its place, but no longer needs the older write.
  append(logs[2]!, 35)
  logs[2]!.tail!.shift()
  expect([dirty.oldestSequence(), before(35)]).toEqual([31, [3]])
  // A deleted log needs nothing.
  logs[3]!.close(ErrorCode.UnknownTopicOrPartition)
  expect([dirty.oldestSequence(), before(99)]).toEqual([35, [2, 0, 1]])
  dirty.delete(logs[2]!)
  dirty.delete(logs[3]!)
  expect([dirty.oldestSequence(), dirty.size]).toEqual([40, 2])
})
