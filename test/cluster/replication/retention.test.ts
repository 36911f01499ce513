// Retention in a partition with two replicas. The test is the controller of both brokers.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../../src/base/model/ids.ts'
import { EARLIEST } from '../../../src/base/model/offset-marks.ts'
import { batchOf } from '../../kit/batches.ts'
import { type Client, deleteRecords, offsetAt, produce } from '../../kit/client.ts'
import { commit } from '../../kit/group-client.ts'
import { until } from '../../kit/until.ts'
import { configRecord, uuid } from '../metadata/records.ts'
import { TwoShards } from './two-shards.ts'

const OFTEN = ['log.retention.check.interval.ms=20', 'log.initial.task.delay.ms=1']
let one: TwoShards
let two: TwoShards
beforeAll(async () => {
  ;[one, two] = await Promise.all([TwoShards.start(...OFTEN), TwoShards.startAs(2, ...OFTEN)])
  await one.join(two)
})
afterAll(() => Promise.all([one.close(), two.close()]))

/** Each record has a segment of its own, and only the last one is to be kept. */
async function smallTopic(replicas: number[], ...configs: [string, string][]) {
  const partition = await one.partition({ replicas, isr: replicas })
  const { topic } = partition
  const small: [string, string][] = [
    ['segment.bytes', '200'],
    ['retention.bytes', '100'],
    ['retention.ms', '-1'],
  ]
  await one.apply(...[...configs, ...small].map(([name, value]) => configRecord(topic, name, value)))
  return partition
}

async function write(client: Client, topic: string, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    expect((await produce(client, topic, 0, batchOf(['v'.repeat(60)]))).errorCode).toBe(ErrorCode.None)
  }
}

const startOf = async (client: Client, topic: string) => (await offsetAt(client, topic, 0, EARLIEST)).offset

test('the leader holds unread records for a group that another broker coordinates', async () => {
  const there = { leader: 2, replicas: [2], isr: [2], directories: [uuid(2002)] }
  await one.partition(there, 'durable', OFFSETS_TOPIC)
  const { near, topic } = await smallTopic([1, 2], ['millrace.retention.hold.groups', 'slow'])
  const coordinator = await two.connect()
  await write(near, topic, 6)
  await commit(coordinator, 'slow', topic, { 0: 2 })
  await until(async () => (await startOf(near, topic)) === 2)
  await commit(coordinator, 'slow', topic, { 0: 4 })
  await until(async () => (await startOf(near, topic)) === 4)
})

test('a follower takes the log start of its leader, even if it joins after records were deleted', async () => {
  const { near, topic, change } = await smallTopic([1])
  await write(near, topic, 6)
  await until(async () => (await startOf(near, topic)) === 5)
  await change({ replicas: [1, 2] })
  await until(() => one.isrChanges.some(({ members }) => members.length === 2))
  await change({ isr: [1, 2] })
  await write(near, topic, 3)
  await until(async () => (await startOf(near, topic)) === 8)
  // The request completes when the follower has it too. From here on nothing more is deleted.
  await deleteRecords(near, topic, [[0, 8]])
  await one.apply(configRecord(topic, 'retention.bytes', '-1'))
  await change({ leader: 2 })
  const other = await two.connect()
  expect(await startOf(other, topic)).toBe(8)
})
