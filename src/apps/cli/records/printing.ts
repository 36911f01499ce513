// The three ways in which `consume` reads: alone, in a consumer group, and in a share group. Its handler prints.

import { AcknowledgeType } from '../../../base/model/acknowledge-type.ts'
import { GroupReading } from '../../../client/consumer/group-reading.ts'
import type { ReadRange } from '../../../client/consumer/positions.ts'
import { Reading } from '../../../client/consumer/reading.ts'
import { RecordReader } from '../../../client/record-reader.ts'
import type { FetchedRecord } from '../../../client/records.ts'
import { BACKOFF_MS, onAbort } from '../../../client/routing/retries.ts'
import { type TopicLeaders, topicsByName } from '../../../client/routing/topic-leaders.ts'
import { ShareReading, type ShareTaker } from '../../../client/share/share-reading.ts'
import type { Acquired } from '../../../client/share/share-session.ts'
import type { QueueStart } from '../../node-api/work/queue-start.ts'
import { COMMAND_FEATURES } from '../features.ts'
import { OrderedPartitions } from './ordered-partitions.ts'
import { FETCHED_BYTES_MAX, type RecordOutput } from './record-output.ts'

const REBALANCE_MS = 20_000

export interface Printing {
  readonly topics: readonly TopicLeaders[]
  readonly output: RecordOutput
  readonly untilEnd: boolean
  readonly stopped: AbortSignal
}

export function readingOf({ topics, output, untilEnd, stopped }: Printing, range: ReadRange): Reading<FetchedRecord> {
  const reading = new Reading<FetchedRecord>({
    ...range,
    untilEnd,
    router: topics[0]!.router,
    budget: { bytesMax: FETCHED_BYTES_MAX, usedBytes: 0 },
    order: 'partition',
    concurrency: 1,
    handlerTimeoutMs: Number.POSITIVE_INFINITY,
    isBulk: true,
    freesRecords: true,
    decoderOf: () => (records, batch) => {
      for (const reader = new RecordReader(batch); reader.next();) records.push(reader.placed())
    },
    handle: ({ task, partition: { topic, partition } }) => output.take(topic, partition, task.records),
    onError(error) {
      throw error
    },
  })
  onAbort(stopped, reading.stop)
  return reading
}

/** `chosen` has the partitions of each topic, or null for all, with those that are added later. */
export async function printAlone(
  { topics, untilEnd }: Printing,
  reading: Reading<FetchedRecord>,
  chosen: readonly (readonly number[] | null)[],
) {
  const counts = topics.map(({ partitionCount }) => partitionCount)
  const ordered = topics.map((leaders) => new OrderedPartitions(reading, leaders))
  for (const [i, partitions] of ordered.entries())
    for (const partition of new Set(chosen[i] ?? Array(counts[i]).keys())) partitions.begin(partition, 'from')
  while (!reading.isOver && !reading.isDone) {
    for (const [i, leaders] of topics.entries())
      while (!untilEnd && chosen[i] === null && counts[i]! < leaders.partitionCount)
        ordered[i]!.begin(counts[i]!++, 'added')
    await Promise.all(ordered.map((partitions) => partitions.resumeDue()))
    await reading.alarm.wait(BACKOFF_MS)
  }
  reading.end()
}

/** The classic protocol tells a member when its assignment is complete, which `--until-end` needs. */
export function printInGroup({ topics }: Printing, reading: Reading<FetchedRecord>, groupId: string): Promise<void> {
  const { router } = reading.options
  const group = new GroupReading(reading, {
    groupId,
    topics: topicsByName(topics),
    protocol: 'classic',
    rebalanceTimeoutMs: REBALANCE_MS,
    async expectsMore() {
      const names = topics.map(({ topic }) => topic)
      const expected = COMMAND_FEATURES.map((feature) => feature.expectsPartitions?.(router, groupId, names))
      return (await Promise.all(expected)).includes(true)
    },
  })
  return group.run(router.closed)
}

/** A record gets its acknowledgement only after it is written. Any other is released. */
export function printShared(
  { topics, output, untilEnd, stopped }: Printing,
  groupId: string,
  type: number,
  start: QueueStart | null,
): Promise<void> {
  const { router } = topics[0]!
  const writes = new Set<Promise<void>>()
  const write = async (topic: string, partition: number, acquired: readonly Acquired[]) => {
    const writtenCount = await output.take(
      topic,
      partition,
      acquired.map(({ record }) => record),
    )
    for (const [i, { lock }] of acquired.entries()) lock.settle(i < writtenCount ? type : AcknowledgeType.Release, 0)
  }
  const taker: ShareTaker = {
    room: () => (writes.size > 0 ? 0 : output.leftCount),
    take(...taken) {
      const written = write(...taken)
        .catch(reading.fail)
        .then(() => {
          writes.delete(written)
          reading.wake()
        })
      writes.add(written)
    },
    startOf: (topicId, partition) => start?.(topicId, partition),
    drain: async () => void (await Promise.all(writes)),
    onUnacknowledged: ({ message }) =>
      router.notify(`group ${groupId}: printed records may be delivered again: ${message}`),
  }
  const reading = new ShareReading(router, groupId, topicsByName(topics), taker, untilEnd)
  onAbort(stopped, reading.stop)
  return reading.run()
}
