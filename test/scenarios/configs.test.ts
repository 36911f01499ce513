// An altered topic config applies to every partition on every shard from the response on, and survives a restart.
import { expect, onTestFinished, test } from 'vitest'
import { crc32c } from '../../src/base/lib/crc32c.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { batchOf, recordsIn } from '../kit/batches.ts'
import {
  alterDefaults,
  alterTopic,
  type Client,
  createTopic,
  fetch,
  offsetAt,
  produce,
  produceErrors,
} from '../kit/client.ts'
import { TestBroker } from '../kit/test-broker.ts'
import { until } from '../kit/until.ts'
import { inEveryWorld } from './worlds.ts'

const PARTITIONS = [0, 1, 2]

function errorsOf(client: Client, topic: string, batch: Uint8Array): Promise<number[]> {
  return Promise.all(PARTITIONS.map(async (partition) => (await produce(client, topic, partition, batch)).errorCode))
}

const all = (errorCode: number) => PARTITIONS.map(() => errorCode)

inEveryWorld({}, (broker) => {
  test('an altered config applies from the response on, and returns to the default when it is deleted', async () => {
    const [altering, producing] = await broker().connectMany(2)
    await createTopic(altering!, 'altered', PARTITIONS.length)
    const large = batchOf(['x'.repeat(2000)])
    expect(await errorsOf(producing!, 'altered', large)).toEqual(all(ErrorCode.None))
    expect(await alterTopic(altering!, 'altered', { 'max.message.bytes': 1000 })).toBe(0)
    expect(await errorsOf(producing!, 'altered', large)).toEqual(all(ErrorCode.MessageTooLarge))
    expect(await alterTopic(altering!, 'altered', { 'max.message.bytes': null })).toBe(0)
    expect(await errorsOf(producing!, 'altered', large)).toEqual(all(ErrorCode.None))

    expect(await alterTopic(altering!, 'altered', { 'cleanup.policy': 'compact' })).toBe(0)
    expect(await errorsOf(producing!, 'altered', large)).toEqual(all(ErrorCode.InvalidRecord))
    // The minimum is capped at the replication factor, which is 1.
    expect(await alterTopic(altering!, 'altered', { 'cleanup.policy': null, 'min.insync.replicas': 2 })).toBe(0)
    expect((await produce(producing!, 'altered', 0, large, { acks: -1 })).errorCode).toBe(ErrorCode.None)

    await alterTopic(altering!, 'altered', { 'message.timestamp.type': 'LogAppendTime' })
    for (const partition of PARTITIONS) {
      const { baseOffset, logAppendTimeMs } = await produce(producing!, 'altered', partition, batchOf(['now']))
      expect(logAppendTimeMs).toBeGreaterThan(1_700_000_000_000)
      const { bytes } = await fetch(producing!, 'altered', partition, baseOffset)
      expect(Number(bytes.readBigInt64BE(35))).toBe(logAppendTimeMs)
    }
  })
})

inEveryWorld({}, (broker) => {
  test('an altered cluster default applies at once to topics without an override', async () => {
    const [altering, producing] = await broker().connectMany(2)
    await createTopic(altering!, 'by-default', PARTITIONS.length)
    await createTopic(altering!, 'by-itself', PARTITIONS.length, { 'max.message.bytes': 3000 })
    const large = batchOf(['x'.repeat(2000)])
    expect(await errorsOf(producing!, 'by-default', large)).toEqual(all(ErrorCode.None))
    expect(await alterDefaults(altering!, { 'message.max.bytes': 1000 })).toBe(0)
    expect(await errorsOf(producing!, 'by-default', large)).toEqual(all(ErrorCode.MessageTooLarge))
    expect(await errorsOf(producing!, 'by-itself', large)).toEqual(all(ErrorCode.None))
    expect(await alterDefaults(altering!, { 'message.max.bytes': null })).toBe(0)
    expect(await errorsOf(producing!, 'by-default', large)).toEqual(all(ErrorCode.None))
  })

  const DAY_MS = 86_400_000

  test('records with a timestamp out of range are rejected and reported', async () => {
    const [altering, producing] = await broker().connectMany(2)
    await createTopic(altering!, 'dated', PARTITIONS.length)
    const nowMs = Date.now()
    const dated = (...times: number[]) => batchOf(times.map((timestampMs) => ({ value: 'v', timestampMs })))
    const expectAll = async (batch: Uint8Array, errorCode: number) =>
      expect(await errorsOf(producing!, 'dated', batch)).toEqual(all(errorCode))
    // By default any past time is accepted, and up to an hour in the future.
    await expectAll(dated(nowMs, 0, -1), ErrorCode.None)
    await expectAll(dated(nowMs, nowMs + DAY_MS), ErrorCode.InvalidTimestamp)
    await alterTopic(altering!, 'dated', {
      'message.timestamp.after.max.ms': 2 * DAY_MS,
      'message.timestamp.before.max.ms': DAY_MS,
    })
    await expectAll(dated(nowMs, nowMs + DAY_MS, -1), ErrorCode.None)
    // The max timestamp of a batch may be valid while another is not.
    const batch = dated(nowMs, nowMs - 2 * DAY_MS, nowMs, 0)
    for (const partition of PARTITIONS) {
      const { errorCode, errorMessage, recordErrors } = await produceErrors(producing!, 'dated', partition, batch)
      expect([errorCode, recordErrors.map(({ batchIndex }) => batchIndex)]).toEqual([
        ErrorCode.InvalidTimestamp,
        [1, 3],
      ])
      expect([errorMessage, recordErrors[1]!.batchIndexErrorMessage]).toEqual([
        expect.stringContaining('records with an invalid timestamp'),
        expect.stringContaining('The timestamp 0 is earlier than'),
      ])
    }
    // With LogAppendTime the timestamps are not validated.
    await alterTopic(altering!, 'dated', { 'message.timestamp.type': 'LogAppendTime' })
    await expectAll(batch, ErrorCode.None)
    // Producers must not set the LogAppendTime flag. Such a topic rejects it, and one with CreateTime clears it.
    const stamped = batchOf([{ value: 'v', timestampMs: nowMs }])
    stamped.writeInt16BE(8, 21)
    stamped.writeUInt32BE(crc32c(stamped, 21, stamped.length - 21, 0), 17)
    await expectAll(stamped, ErrorCode.InvalidTimestamp)
    await alterTopic(altering!, 'dated', { 'message.timestamp.type': null })
    for (const partition of PARTITIONS) {
      const { errorCode, baseOffset, logAppendTimeMs } = await produce(producing!, 'dated', partition, stamped)
      expect([errorCode, logAppendTimeMs]).toEqual([ErrorCode.None, -1])
      const { bytes } = await fetch(producing!, 'dated', partition, baseOffset)
      expect([bytes.readInt16BE(21), recordsIn(bytes)]).toMatchObject([0, [{ timestampMs: nowMs }]])
    }
  })

  test('a batch that its producer sent without a max timestamp is still found by time', async () => {
    const client = await broker().connect()
    await createTopic(client, 'undated', 1)
    const batch = batchOf([5000, 9000, 7000].map((timestampMs) => ({ value: 'v', timestampMs })))
    batch.writeBigInt64BE(-1n, 35)
    batch.writeUInt32BE(crc32c(batch, 21, batch.length - 21, 0), 17)
    expect((await produce(client, 'undated', 0, batch)).errorCode).toBe(ErrorCode.None)
    expect(await offsetAt(client, 'undated', 0, 8000)).toEqual({ errorCode: 0, offset: 1, timestamp: 9000 })
    expect((await fetch(client, 'undated', 0, 0)).bytes.readBigInt64BE(35)).toBe(9000n)
  })

  test('a batch larger than a segment is rejected with RECORD_LIST_TOO_LARGE', async () => {
    const client = await broker().connect()
    await createTopic(client, 'small-segments', PARTITIONS.length, {
      'segment.bytes': 1 << 20,
      'max.message.bytes': 3 << 20,
    })
    const large = batchOf(['x'.repeat(1 << 20)])
    expect(await errorsOf(client, 'small-segments', large)).toEqual(all(ErrorCode.RecordListTooLarge))
    // The limit applies to the whole batch, to the byte.
    const batch = batchOf(['x'.repeat(1000)])
    await alterTopic(client, 'small-segments', { 'max.message.bytes': batch.length })
    expect(await errorsOf(client, 'small-segments', batch)).toEqual(all(ErrorCode.None))
    await alterTopic(client, 'small-segments', { 'max.message.bytes': batch.length - 1 })
    expect(await errorsOf(client, 'small-segments', batch)).toEqual(all(ErrorCode.MessageTooLarge))
  })
})

test('altered configs survive a clean stop and a crash', async () => {
  const broker = await TestBroker.start()
  try {
    let client = await broker.connect()
    await createTopic(client, 'kept', 1, { 'max.message.bytes': 100 })
    await alterTopic(client, 'kept', { 'max.message.bytes': 1000 })
    await broker.restart()
    client = await broker.connect()
    const large = batchOf(['x'.repeat(500)])
    const tooLarge = batchOf(['x'.repeat(2000)])
    expect((await produce(client, 'kept', 0, large)).errorCode).toBe(ErrorCode.None)
    expect((await produce(client, 'kept', 0, tooLarge)).errorCode).toBe(ErrorCode.MessageTooLarge)
    await alterTopic(client, 'kept', { 'max.message.bytes': null })
    await broker.crash()
    await broker.start()
    client = await broker.connect()
    expect((await produce(client, 'kept', 0, tooLarge)).errorCode).toBe(ErrorCode.None)
  } finally {
    await broker.destroy()
  }
})

test('a stored producer.id.expiration.ms wins over the file while the broker runs', async () => {
  const broker = await TestBroker.start(
    { 'log.initial.task.delay.ms': 0, 'log.retention.check.interval.ms': 20 },
    'here',
  )
  onTestFinished(() => broker.destroy())
  const client = await broker.connect()
  await createTopic(client, 'once', 1)
  const batch = batchOf([{ value: 'a', timestampMs: Date.now() }], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  const send = async () => (await produce(client, 'once', 0, batch)).baseOffset
  expect([await send(), await send()]).toEqual([0, 0])
  expect(await alterDefaults(client, { 'producer.id.expiration.ms': 1 })).toBe(0)
  // Once the producer has expired, its retry is appended as a new batch.
  await until(async () => (await send()) > 0)
})
