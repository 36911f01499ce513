// Compaction in a running broker: old values are removed while consumers read, and committed offsets survive it.
import { expect, test } from 'vitest'
import { crc32c } from '../../src/base/lib/crc32c.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { RecordBatchBuilder } from '../../src/base/wire/record-batch-builder.ts'
import { alterTopic, type Client, createTopic, fetch, produce } from '../kit/client.ts'
import { commit, committed, findCoordinators } from '../kit/group-client.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { batchesIn } from '../storage/cleaner/logs.ts'

const OPTIONS = { 'millrace.shards': 2, 'log.cleaner.backoff.ms': 50, 'millrace.http.listener': '127.0.0.1:0' }
/** Offsets are committed for this many partitions and rounds, which makes a few megabytes. */
const PARTITIONS = 90
const ROUNDS = 100
const PADDING = 'x'.repeat(20_000)

function keyed(records: readonly (readonly [key: string | null, value: string | null])[]): Buffer {
  const builder = new RecordBatchBuilder(crc32c).begin()
  for (const [key, value] of records) {
    builder.add({
      timestampMs: Date.now(),
      key: key === null ? null : Buffer.from(key),
      value: value === null ? null : Buffer.from(value),
    })
  }
  return Buffer.from(builder.finish())
}

/**
 * Reads from `from` to the end. Resolves to the last value by key, the next offset, the record count and the
 * tombstones' keys.
 */
async function readTable(client: Client, topic: string, from = 0) {
  const table = new Map<string, string>()
  const tombstones: string[] = []
  let next = from
  let count = 0
  for (;;) {
    const fetched = await fetch(client, topic, 0, next)
    expect(fetched.errorCode).toBe(ErrorCode.None)
    for (const { lastOffset, records } of batchesIn(fetched.bytes)) {
      if (lastOffset < next) continue
      for (const record of records) {
        const [, digits, key, value] = /^(\d+):([^=]*)(?:=(\w+) x*)?$/.exec(record)!
        if (Number(digits) < next) continue
        count++
        if (value !== undefined) table.set(key!, value)
        else {
          table.delete(key!)
          tombstones.push(key!)
        }
      }
      next = lastOffset + 1
    }
    if (next >= fetched.highWatermark) return { table, next, count, tombstones }
  }
}

test.each(['durable', 'os'])(
  'a %s topic keeps the last value of each key, and a consumer sees all of them',
  async (durability) => {
    const broker = await TestBroker.start(OPTIONS)
    try {
      let client = await broker.connect()
      await createTopic(client, 'table', 1, {
        'cleanup.policy': 'compact',
        'segment.bytes': 1 << 20,
        'millrace.durability': durability,
      })
      const expected = new Map<string, string>()
      let isDone = false
      const reader = (async () => {
        const consumer = await broker.connect()
        const table = new Map<string, string>()
        for (let next = 0; ;) {
          const wasDone = isDone
          const read = await readTable(consumer, 'table', next)
          for (const [key, value] of read.table) table.set(key, value)
          next = read.next
          if (wasDone) return table
        }
      })()
      for (let i = 0; i < 400; i++) {
        const key = `key${i % 7}`
        expected.set(key, `${i}`)
        const { errorCode } = await produce(client, 'table', 0, keyed([[key, `${i} ${PADDING}`]]))
        expect(errorCode).toBe(ErrorCode.None)
      }
      isDone = true
      expect(await reader).toEqual(expected)
      await expect.poll(() => broker.logBytes('table-0')).toBeLessThan(1_400_000)
      expect((await readTable(client, 'table')).table).toEqual(expected)
      expect(await broker.metric('millrace_cleaner_passes_total')).toBeGreaterThan(0)
      await broker.crash()
      await broker.start(OPTIONS)
      client = await broker.connect()
      const read = await readTable(client, 'table')
      expect([read.table, read.next]).toEqual([expected, 400])
      // The gaps stay when the topic is no longer compacted.
      await alterTopic(client, 'table', { 'cleanup.policy': 'delete', 'retention.ms': -1 })
      await broker.restart(OPTIONS)
      client = await broker.connect()
      expect((await readTable(client, 'table')).table).toEqual(expected)
      expect((await produce(client, 'table', 0, keyed([[null, 'no key']]))).baseOffset).toBe(400)
    } finally {
      await broker.destroy()
    }
  },
)

test('committed offsets survive the compaction of their topic, and restarts', async () => {
  const options = { ...OPTIONS, 'offsets.topic.num.partitions': 1, 'offsets.topic.segment.bytes': 1 << 20 }
  const broker = await TestBroker.start(options)
  try {
    let client = await broker.connect()
    await createTopic(client, 'read', PARTITIONS)
    const groups = Array.from({ length: 5 }, (_, i) => `group${i}`)
    await findCoordinators(client, groups)
    const partitions = Array.from({ length: PARTITIONS }, (_, partition) => partition)
    const offsetsOf = (group: number, round: number) =>
      Object.fromEntries(partitions.map((partition) => [partition, round * 1000 + group * 100 + partition]))
    const areKept = async () => {
      for (const [i, group] of groups.entries()) {
        await expect
          .poll(async () => (await committed(client, group, 'read', partitions)).offsets)
          .toEqual(offsetsOf(i, ROUNDS))
      }
    }
    await expect.poll(() => commit(client, 'group0', 'read', { 0: 0 })).toEqual([ErrorCode.None])
    for (let round = 1; round <= ROUNDS; round++) {
      for (const [i, group] of groups.entries()) {
        expect(new Set(await commit(client, group, 'read', offsetsOf(i, round)))).toEqual(new Set([ErrorCode.None]))
      }
    }
    await expect.poll(() => broker.logBytes('__consumer_offsets-0')).toBeLessThan(1_500_000)
    await areKept()
    await broker.restart(options)
    client = await broker.connect()
    await areKept()
    await broker.crash()
    await broker.start(options)
    client = await broker.connect()
    await areKept()
  } finally {
    await broker.destroy()
  }
})

test('a tombstone waits for the group that has not read it', async () => {
  const broker = await TestBroker.start(OPTIONS)
  try {
    const client = await broker.connect()
    const config = {
      'cleanup.policy': 'compact',
      'segment.bytes': 1 << 20,
      'min.cleanable.dirty.ratio': 0,
      'delete.retention.ms': 0,
    }
    await createTopic(client, 'free', 1, config)
    await createTopic(client, 'held', 1, { ...config, 'millrace.retention.hold.groups': 'slow' })
    await findCoordinators(client, ['slow'])
    for (const topic of ['free', 'held']) {
      await produce(client, topic, 0, keyed([['gone', `1 ${PADDING}`]]))
      await produce(client, topic, 0, keyed([['gone', null]]))
    }
    await expect.poll(() => commit(client, 'slow', 'held', { 0: 1 })).toEqual([ErrorCode.None])
    /** Produces enough for another pass over both topics, and resolves to the remaining tombstones. */
    const tombstonesOf = async (read: string) => {
      for (const topic of ['free', 'held']) {
        for (let i = 0; i < 60; i++) await produce(client, topic, 0, keyed([['other', `${i} ${PADDING}`]]))
      }
      return (await readTable(client, read)).tombstones
    }
    const passes = () => broker.metric('millrace_cleaner_passes_total')
    await expect.poll(() => tombstonesOf('free')).toEqual([])
    const before = await passes()
    await expect.poll(async () => [await tombstonesOf('held'), (await passes()) > before + 5]).toEqual([['gone'], true])
    expect(await broker.metric('millrace_held_for_groups_bytes')).toBeGreaterThan(0)
    await commit(client, 'slow', 'held', { 0: 2 })
    await expect.poll(() => tombstonesOf('held')).toEqual([])
    expect(await broker.metric('millrace_unread_deleted_bytes_total')).toBe(0)
  } finally {
    await broker.destroy()
  }
})
