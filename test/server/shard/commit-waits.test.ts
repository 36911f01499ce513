// How long a request for the end of a log waits for the fsync in flight.
import { expect, test } from 'vitest'
import { LIMITS } from '../../../src/base/config/limits.ts'
import { LATEST, MAX_TIMESTAMP } from '../../../src/base/model/offset-marks.ts'
import { CommitWaits } from '../../../src/server/shard/fetch/commit-waits.ts'
import { LogWatchers } from '../../../src/storage/log/log-watchers.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { batchOf } from '../../kit/batches.ts'
import { SmallNode } from '../../simulation/small-node.ts'

/** A log with ten records, of which `highWatermark` are committed. */
function world(highWatermark: number) {
  const log = {
    highWatermark,
    endOffset: 10,
    isClosed: false,
    partition: { isLeader: true, isAlone: true },
    waits: { consumers: new LogWatchers() },
  }
  const told: string[] = []
  let nowMs = 5000
  const commits = new CommitWaits({
    clock: { nowMs: () => nowMs, wallMs: () => 0, sleep: async () => undefined },
    wake: () => told.push('tick'),
  })
  return {
    log,
    commits,
    told,
    waitForEnd: (offset?: number) => {
      const wait = commits.committed(log as unknown as PartitionLog, offset)
      wait?.then(() => told.push(`over at ${log.highWatermark}`))
      return wait
    },
    commit: async (offset: number) => {
      log.highWatermark = offset
      log.waits.consumers.wake()
      await Promise.resolve()
    },
    pass: async (ms: number) => {
      nowMs += ms
      commits.run(nowMs)
      await Promise.resolve()
    },
  }
}

test('nothing waits, and no promise is created, when everything is committed', () => {
  const { waitForEnd, told, log } = world(10)
  expect([waitForEnd(), waitForEnd(4), told, log.waits.consumers.isEmpty]).toEqual([null, null, [], true])
})

test('no request waits for other replicas, and a wait ends when they come to decide the high watermark', async () => {
  const { waitForEnd, told, log, commit } = world(7)
  waitForEnd()
  log.partition.isAlone = false
  await commit(7)
  expect([told, waitForEnd()]).toEqual([['tick', 'over at 7'], null])
})

test('a wait ends at the original log end although more is appended', async () => {
  const { waitForEnd, told, log, commits, commit } = world(7)
  waitForEnd()
  expect(told.splice(0)).toEqual(['tick'])
  log.endOffset = 20
  await commit(9)
  expect(told).toEqual([])
  await commit(12)
  expect(told).toEqual(['over at 12'])
  expect([log.waits.consumers.isEmpty, commits.nextDeadlineMs()]).toEqual([true, Number.POSITIVE_INFINITY])
})

test('a wait for a disk that fsyncs nothing times out', async () => {
  const { waitForEnd, told, log, commits, pass } = world(7)
  waitForEnd()
  told.length = 0
  expect(commits.nextDeadlineMs()).toBe(5000 + LIMITS.commitWaitMsMax)
  await pass(LIMITS.commitWaitMsMax - 1)
  expect(told).toEqual([])
  await pass(1)
  expect([told, log.waits.consumers.isEmpty]).toEqual([['over at 7'], true])
})

test('a log that is closed or truncated meanwhile is not waited for', async () => {
  for (const end of [{ isClosed: true }, { endOffset: 7 }]) {
    const { waitForEnd, told, log, commit } = world(7)
    waitForEnd()
    told.length = 0
    Object.assign(log, end)
    await commit(7)
    expect(told).toEqual(['over at 7'])
  }
})

test.each([
  ['syncs', false, [2, 1, 1]],
  ['is stuck', true, [1, 0, -1]],
])(
  'with a disk that %s, ListOffsets returns only committed offsets: latest, max timestamp and by time',
  async (_, isStuck, expected) => {
    const records = [topicRecord('t', 1), partitionRecord(1, 0)]
    const node = new SmallNode(new FakeDisk(), 1, 1, 16 << 20, { offset: 10, epoch: 1, records })
    await node.start()
    const send = (timestampMs: number, acks: number) =>
      node.append(0, 't', 0, batchOf([{ value: 'v', timestampMs }]), acks)
    await node.settle(send(1000, -1))
    node.isDiskStuck = isStuck
    const sent = send(2000, 1)
    await node.tick()
    const results = [LATEST, MAX_TIMESTAMP, 1500].map((timestamp) => node.offsetFor(0, 't', 0, timestamp))
    const offsets = (await node.settle(Promise.all(results))).map(({ offset }) => offset)
    expect(offsets).toEqual(expected)
    node.isDiskStuck = false
    expect((await node.settle(sent)).baseOffset).toBe(1)
  },
)
