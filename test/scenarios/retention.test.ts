// Retention in a running broker: segments are deleted by size and by time, consumers get errors for them, and the space
// is freed.
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { hasAddon } from '../../src/base/lib/platform.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { batchOf, recordsIn } from '../kit/batches.ts'
import { alterTopic, type Client, createTopic, fetch, offsetAt, produce, readAll } from '../kit/client.ts'
import { commit, findCoordinators } from '../kit/group-client.ts'
import { TestBroker } from '../kit/test-broker.ts'

const EARLIEST = -2
const HOUR_MS = 3_600_000
const LARGE = 'x'.repeat(100_000)
const OPTIONS = {
  'millrace.shards': 2,
  'log.initial.task.delay.ms': 50,
  'log.retention.check.interval.ms': 100,
  'millrace.http.listener': '127.0.0.1:0',
}

async function startOf(client: Client, topic: string, partition: number): Promise<number> {
  return (await offsetAt(client, topic, partition, EARLIEST)).offset
}

test('a partition above retention.bytes loses its oldest segments, once the config is altered', async () => {
  const broker = await TestBroker.start(OPTIONS)
  try {
    let client = await broker.connect()
    await createTopic(client, 'large', 2, { 'segment.bytes': 1 << 20, 'retention.ms': -1 })
    for (const partition of [0, 1]) {
      for (let i = 0; i < 60; i++) await produce(client, 'large', partition, batchOf([`${i}${LARGE}`]))
    }
    // A start drains the journal into segments. Their ages are then known only from their files.
    await broker.restart(OPTIONS)
    client = await broker.connect()
    expect(await broker.logBytes('large-0')).toBeGreaterThan(6_000_000)
    expect(await startOf(client, 'large', 0)).toBe(0)
    await alterTopic(client, 'large', { 'retention.bytes': 2_500_000 })
    for (const partition of [0, 1]) {
      // A segment has ten batches. Three segments stay, since two would be below retention.bytes.
      await expect.poll(() => startOf(client, 'large', partition)).toBe(30)
      await expect.poll(() => broker.logBytes(`large-${partition}`)).toBeLessThan(3_100_000)
      const below = await fetch(client, 'large', partition, 29)
      expect([below.errorCode, below.bytes.length]).toEqual([ErrorCode.OffsetOutOfRange, 0])
      const values = await readAll(client, 'large', partition, { from: 30 })
      const parts = values.map((value) => value.replace(/x+$/, ''))
      expect(parts).toEqual(Array.from({ length: 30 }, (_, i) => `${30 + i}`))
    }
    expect(await broker.metric('millrace_retention_deleted_segments_total')).toBe(6)
    expect(await broker.metric('millrace_retention_deleted_bytes_total')).toBeGreaterThan(6_000_000)
    expect(await broker.metric('millrace_retention_held')).toBe(0)
    await broker.crash()
    await broker.start(OPTIONS)
    client = await broker.connect()
    expect([await startOf(client, 'large', 0), await startOf(client, 'large', 1)]).toEqual([30, 30])
  } finally {
    await broker.destroy()
  }
})

test('a segment whose age was looked up after a start is read from its first record', async () => {
  const broker = await TestBroker.start(OPTIONS)
  try {
    let client = await broker.connect()
    await createTopic(client, 'aged', 1, { 'segment.bytes': 1 << 20, 'retention.ms': -1 })
    for (let i = 0; i < 25; i++) {
      const timestampMs = Date.now() - (i < 10 ? 2 * HOUR_MS : 0)
      await produce(client, 'aged', 0, batchOf([{ value: `${i}${LARGE}`, timestampMs }]))
    }
    await broker.restart(OPTIONS)
    client = await broker.connect()
    // Retention opens the second segment's file, and leaves its indexes on disk.
    await alterTopic(client, 'aged', { 'retention.ms': HOUR_MS })
    await expect.poll(() => startOf(client, 'aged', 0)).toBe(10)
    const { errorCode, bytes } = await fetch(client, 'aged', 0, 10, { maxBytes: 250_000 })
    expect([errorCode, recordsIn(bytes).map(({ offset }) => offset)]).toEqual([ErrorCode.None, [10, 11]])
  } finally {
    await broker.destroy()
  }
})

test('old records are deleted, even if they are the whole log, and recent ones stay', async () => {
  const broker = await TestBroker.start(OPTIONS)
  try {
    const client = await broker.connect()
    await createTopic(client, 'timed', 3, { 'retention.ms': HOUR_MS, 'segment.ms': HOUR_MS })
    const nowMs = Date.now()
    const send = (partition: number, value: string, timestampMs: number) =>
      produce(client, 'timed', partition, batchOf([{ value, timestampMs }]))
    for (let i = 0; i < 10; i++) await send(0, `old ${i}`, nowMs - 2 * HOUR_MS)
    for (let i = 0; i < 5; i++) await send(0, `new ${i}`, nowMs)
    for (let i = 0; i < 5; i++) await send(1, `old ${i}`, nowMs - 2 * HOUR_MS)
    // A segment's greatest timestamp decides, not its last.
    await send(2, 'new', nowMs - HOUR_MS + 60_000)
    await send(2, 'old', nowMs - HOUR_MS - 60_000)
    await expect.poll(() => startOf(client, 'timed', 0)).toBe(10)
    await expect.poll(() => startOf(client, 'timed', 1)).toBe(5)
    expect((await readAll(client, 'timed', 0, { from: 10 })).length).toBe(5)
    expect((await fetch(client, 'timed', 1, 4)).errorCode).toBe(ErrorCode.OffsetOutOfRange)
    expect((await fetch(client, 'timed', 1, 5)).errorCode).toBe(ErrorCode.None)
    expect(await startOf(client, 'timed', 2)).toBe(0)
    expect((await send(1, 'new', nowMs)).baseOffset).toBe(5)
    await alterTopic(client, 'timed', { 'retention.ms': 60_000 })
    await expect.poll(() => startOf(client, 'timed', 2)).toBe(2)
    expect(await startOf(client, 'timed', 1)).toBe(5)
    const trusted = Number(await readFile(join(broker.directory, 'millrace-trusted-time'), 'utf8'))
    expect(trusted).toBeGreaterThanOrEqual(nowMs - 60_000)
  } finally {
    await broker.destroy()
  }
})

test('a clock that was years ahead at the last stop, or is now, expires nothing', async () => {
  const broker = await TestBroker.start(OPTIONS)
  try {
    let client = await broker.connect()
    await createTopic(client, 'dated', 1)
    await produce(client, 'dated', 0, batchOf([{ value: 'a', timestampMs: Date.now() - 100 * 24 * HOUR_MS }]))
    await expect.poll(() => startOf(client, 'dated', 0)).toBe(1)
    await broker.stop()
    // The last trusted time is set to two years before the present clock.
    await writeFile(join(broker.directory, 'millrace-trusted-time'), `${Date.now() - 730 * 24 * HOUR_MS}\n`)
    await broker.start(OPTIONS)
    client = await broker.connect()
    await produce(client, 'dated', 0, batchOf([{ value: 'b', timestampMs: Date.now() - 100 * 24 * HOUR_MS }]))
    // Each shard counts, and the stand-in has only one.
    await expect.poll(() => broker.metric('millrace_retention_held')).toBe(hasAddon ? 2 : 1)
    // Retention by size still applies.
    await createTopic(client, 'sized', 1, { 'retention.bytes': 0, 'retention.ms': -1 })
    await produce(client, 'sized', 0, batchOf(['c']))
    await expect.poll(() => startOf(client, 'sized', 0)).toBe(1)
    expect(await startOf(client, 'dated', 0)).toBe(1)
    // The operator overrides the guard.
    await broker.restart({ ...OPTIONS, 'millrace.retention.clock.jump.max.ms': '9223372036854775807' })
    client = await broker.connect()
    await expect.poll(() => startOf(client, 'dated', 0)).toBe(2)
  } finally {
    await broker.destroy()
  }
})

test('a slow group with a hold misses nothing, until its backlog exceeds millrace.retention.hold.bytes', async () => {
  const options = { ...OPTIONS, 'offsets.topic.num.partitions': 1 }
  const broker = await TestBroker.start(options)
  try {
    let client = await broker.connect()
    const config = { 'segment.bytes': 1 << 20, 'retention.ms': -1, 'retention.bytes': 1 << 20 }
    await createTopic(client, 'free', 1, config)
    await createTopic(client, 'held', 2, {
      ...config,
      'millrace.retention.hold.groups': 'slow',
      'millrace.retention.hold.bytes': 10 << 20,
    })
    await findCoordinators(client, ['slow'])
    const send = async (count: number) => {
      for (let i = 0; i < count; i++) {
        await produce(client, 'free', 0, batchOf([LARGE]))
        for (const partition of [0, 1]) await produce(client, 'held', partition, batchOf([LARGE]))
      }
    }
    const errorsAt = async (offset: number) =>
      Promise.all([0, 1].map(async (partition) => (await fetch(client, 'held', partition, offset)).errorCode))
    const isThere = [ErrorCode.None, ErrorCode.None]
    await expect.poll(() => commit(client, 'slow', 'held', { 0: 0, 1: 0 })).toEqual(isThere)
    // The group reads half as fast as records arrive.
    let next = 0
    for (; next < 60; next++) {
      await send(2)
      expect(await errorsAt(next)).toEqual(isThere)
      expect(await commit(client, 'slow', 'held', { 0: next + 1, 1: next + 1 })).toEqual(isThere)
    }
    // Only the records that the group has read are deleted. The topic without a hold keeps only its last segments.
    for (const partition of [0, 1]) await expect.poll(() => startOf(client, 'held', partition)).toBe(60)
    await expect.poll(() => startOf(client, 'free', 0)).toBe(100)
    await expect.poll(() => broker.metric('millrace_held_for_groups_bytes')).toBeGreaterThan(8_000_000)
    const used = async () => Math.max(...(await broker.metrics('millrace_held_for_groups_used_ratio_max')))
    expect(await used()).toBeLessThan(0.5)
    // Retention waits while the coordinators load their offsets.
    await broker.crash()
    await broker.start(options)
    client = await broker.connect()
    await expect.poll(() => broker.metric('millrace_held_for_groups_bytes')).toBeGreaterThan(8_000_000)
    expect(await errorsAt(next)).toEqual(isThere)
    // The group stops. The metric warns first, and then the group loses records.
    await send(50)
    await expect.poll(used).toBeGreaterThan(0.8)
    expect(await used()).toBeLessThanOrEqual(1)
    expect([await errorsAt(next), await broker.metric('millrace_unread_deleted_bytes_total')]).toEqual([isThere, 0])
    await send(30)
    await expect.poll(() => errorsAt(next)).toEqual([ErrorCode.OffsetOutOfRange, ErrorCode.OffsetOutOfRange])
    await expect.poll(() => broker.metric('millrace_unread_deleted_bytes_total')).toBeGreaterThan(2_000_000)
    // The hold is removed.
    await alterTopic(client, 'held', { 'millrace.retention.hold.groups': '' })
    for (const partition of [0, 1]) await expect.poll(() => startOf(client, 'held', partition)).toBe(180)
    expect(await broker.metric('millrace_held_for_groups_bytes')).toBe(0)
  } finally {
    await broker.destroy()
  }
})
