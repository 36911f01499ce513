// Compressed batches over sockets, in every world: recompression to the topic's codec, look-ups by time, and
// validation.
import { expect, test } from 'vitest'
import { compressedBatch, decompressedBatch } from '../../src/base/compression/record-batches.ts'
import { crc32c } from '../../src/base/lib/crc32c.ts'
import { Codec } from '../../src/base/model/codec.ts'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { batchOf, recordsIn, type TestRecord } from '../kit/batches.ts'
import {
  alterTopic,
  type Client,
  createTopic,
  deleteRecords,
  fetch,
  offsetAt,
  produce,
  produceErrors,
} from '../kit/client.ts'
import { inEveryWorld } from './worlds.ts'

const CODECS = Object.values(Codec)
const PARTITIONS = [0, 1, 2]
const DECOMPRESSED_MAX = 64 << 20
const LONG = 'a value that repeats itself, '.repeat(2000)

const compressed = (records: readonly (string | TestRecord)[], codec: number) =>
  compressedBatch(batchOf(records), codec, crc32c)

/** Returns a copy of the batch after `change`, with a correct CRC. */
function changed(batch: Uint8Array, change: (batch: Buffer) => void): Buffer {
  const result = Buffer.from(batch)
  change(result)
  result.writeUInt32BE(crc32c(result, 21, result.length - 21, 0), 17)
  return result
}

/** Resolves to the codecs and the values of a partition, from its beginning. */
async function stored(client: Client, topic: string, partition: number): Promise<[codecs: number[], values: string[]]> {
  const codecs: number[] = []
  const values: string[] = []
  // A response ends where the segment file does, and the next one has the batches in memory.
  for (let end = 1; values.length < end;) {
    const { bytes, highWatermark } = await fetch(client, topic, partition, values.length)
    end = highWatermark
    for (let at = 0; at < bytes.length; at += bytes.readInt32BE(at + 8) + 12) {
      const batch = bytes.subarray(at, at + bytes.readInt32BE(at + 8) + 12)
      codecs.push(batch.readInt16BE(21) & 7)
      const plain = compressedBatch(decompressedBatch(batch, DECOMPRESSED_MAX), Codec.None, crc32c)
      values.push(...recordsIn(Buffer.from(plain)).map(({ value }) => value))
    }
  }
  return [codecs, values]
}

inEveryWorld({}, (broker) => {
  test.each(['producer', 'gzip'])(
    'max.decompressed.message.bytes limits each compressed record, with compression.type=%s',
    async (type) => {
      const [client] = await broker().connectMany(1)
      await createTopic(client!, `limit-${type}`, 1)
      for (const limit of [100, 50_000]) {
        await alterTopic(client!, `limit-${type}`, {
          'compression.type': type,
          'millrace.records.check': 'header',
          'max.decompressed.message.bytes': `${limit}`,
        })
        const short = 'a'.repeat(limit - 20)
        const long = 'a'.repeat(limit)
        for (const codec of CODECS) {
          const batches = [
            [short, short],
            [long, short],
            [short, long],
          ].map((values) => compressed(values, codec))
          const responses = await Promise.all(batches.map((batch) => produce(client!, `limit-${type}`, 0, batch)))
          const error = codec === Codec.None ? ErrorCode.None : ErrorCode.InvalidRecord
          expect(responses.map(({ errorCode }) => errorCode)).toEqual([ErrorCode.None, error, error])
        }
      }
    },
  )

  test('a topic stores every batch in its configured codec, and in order', async () => {
    const [altering, ...producing] = await broker().connectMany(3)
    await createTopic(altering!, 'own-codec', PARTITIONS.length)
    const types = ['gzip', 'uncompressed', 'zstd', 'snappy', 'producer', 'lz4']
    const expected: [number[], string[]] = [[], []]
    for (const type of types) {
      await alterTopic(altering!, 'own-codec', { 'compression.type': type })
      for (const partition of PARTITIONS) {
        const client = producing[partition % producing.length]!
        const batches = CODECS.map((codec) => compressed([`${type} ${codec}`, LONG], codec))
        const responses = await Promise.all(batches.map((batch) => produce(client, 'own-codec', partition, batch)))
        expect(responses.map(({ errorCode }) => errorCode)).toEqual(CODECS.map(() => ErrorCode.None))
      }
      const configured = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'].indexOf(type)
      expected[0].push(...CODECS.map((codec) => (configured < 0 ? codec : configured)))
      expected[1].push(...CODECS.flatMap((codec) => [`${type} ${codec}`, LONG]))
    }
    for (const partition of PARTITIONS) expect(await stored(altering!, 'own-codec', partition)).toEqual(expected)
  })

  test('a look-up by time finds the record within a compressed batch', async () => {
    const client = await broker().connect()
    await createTopic(client, 'timed', PARTITIONS.length)
    for (const partition of PARTITIONS) {
      for (const [i, codec] of CODECS.entries()) {
        const records = [0, 1, 2].map((j) => ({ value: 'v', timestampMs: 1000 + i * 100 + j * 10 }))
        await produce(client, 'timed', partition, compressed(records, codec))
      }
      const at = async (timestamp: number) => {
        const { offset, timestamp: found } = await offsetAt(client, 'timed', partition, timestamp)
        return [offset, found]
      }
      for (const [i] of CODECS.entries()) {
        expect(await at(1000 + i * 100 + 5)).toEqual([3 * i + 1, 1000 + i * 100 + 10])
        expect(await at(1000 + i * 100 + 20)).toEqual([3 * i + 2, 1000 + i * 100 + 20])
      }
      expect(await at(-3)).toEqual([14, 1420])
      expect(await at(1421)).toEqual([-1, -1])
      // A deleted record is not found, although it is in the same batch.
      await deleteRecords(client, 'timed', [[partition, 5]])
      expect(await at(1000)).toEqual([5, 1120])
    }
  })

  test('a batch without a max timestamp gets that of its records', async () => {
    const client = await broker().connect()
    await createTopic(client, 'unset', PARTITIONS.length, { 'message.timestamp.before.max.ms': 3_600_000 })
    const now = Date.now()
    for (const partition of PARTITIONS) {
      for (const [i, codec] of CODECS.entries()) {
        const records = [0, 1, 2].map((j) => ({ value: i === 0 ? 'v' : LONG, timestampMs: now + i * 100 + j * 10 }))
        const unset = changed(compressed(records, codec), (batch) => batch.writeBigInt64BE(-1n, 35))
        expect(await produce(client, 'unset', partition, unset)).toMatchObject({ errorCode: 0, baseOffset: 3 * i })
        const { offset, timestamp } = await offsetAt(client, 'unset', partition, now + i * 100 + 15)
        expect([offset, timestamp]).toEqual([3 * i + 2, now + i * 100 + 20])
        const { bytes } = await fetch(client, 'unset', partition, 3 * i)
        expect(bytes.readBigInt64BE(35)).toBe(BigInt(now + i * 100 + 20))
      }
    }
  })

  test('a batch that would stop consumers is rejected, and the next follows the last good one', async () => {
    const client = await broker().connect()
    await createTopic(client, 'odd', PARTITIONS.length)
    const old = { value: 'x', timestampMs: Date.now() + 7_200_000 }
    for (const [i, codec] of CODECS.entries()) {
      if (codec === Codec.None) continue
      for (const value of ['short', LONG]) {
        const invalid = [
          changed(compressed([value], codec), (batch) => batch.fill(7, 61)),
          changed(compressed([value, 'b'], codec), (batch) => {
            batch.writeInt32BE(0, 23)
            batch.writeInt32BE(1, 57)
          }),
          changed(compressed([value, 'b'], codec), (batch) => {
            batch.writeInt32BE(2, 23)
            batch.writeInt32BE(3, 57)
          }),
        ]
        for (const batch of invalid) {
          expect((await produce(client, 'odd', 0, batch)).errorCode).toBe(ErrorCode.InvalidRecord)
        }
        const dated = changed(compressed([{ value, timestampMs: Date.now() }, old], codec), (batch) =>
          batch.writeBigInt64BE(BigInt(Date.now()), 35),
        )
        expect((await produce(client, 'odd', 0, dated)).errorCode).toBe(ErrorCode.InvalidTimestamp)
      }
      expect(await produce(client, 'odd', 0, compressed(['good'], codec))).toMatchObject({ baseOffset: i - 1 })
    }
  })

  test('the largest timestamp is out of range also where the broker compresses the batch', async () => {
    const client = await broker().connect()
    await createTopic(client, 'end-of-time', PARTITIONS.length, { 'compression.type': 'gzip' })
    const batch = changed(compressed(['x'], Codec.None), (bytes) => {
      bytes.writeBigInt64BE(2n ** 63n - 1n, 27)
      bytes.writeBigInt64BE(2n ** 63n - 1n, 35)
    })
    expect((await produce(client, 'end-of-time', 0, batch)).errorCode).toBe(ErrorCode.InvalidTimestamp)
  })

  test('a producer with many requests in flight keeps its order, however long each batch takes to decompress', async () => {
    const client = await broker().connect()
    await createTopic(client, 'ordered', PARTITIONS.length)
    const producer = { producerId: 77, producerEpoch: 0 }
    const responses = Array.from({ length: 60 }, (_, baseSequence) => {
      const value = `${baseSequence}${baseSequence % 3 === 0 ? LONG : ''}`
      const batch = batchOf([value], { ...producer, baseSequence })
      return produce(client, 'ordered', 1, compressedBatch(batch, CODECS[baseSequence % CODECS.length]!, crc32c))
    })
    const offsets = (await Promise.all(responses)).map(({ errorCode, baseOffset }) => [errorCode, baseOffset])
    expect(offsets).toEqual(offsets.map((_, i) => [ErrorCode.None, i]))
  })

  test('records without a key are reported in a compressed batch of a compacted topic too', async () => {
    const client = await broker().connect()
    await createTopic(client, 'keyed', PARTITIONS.length, { 'cleanup.policy': 'compact' })
    for (const partition of PARTITIONS) {
      for (const codec of CODECS) {
        const { errorCode, recordErrors } = await produceErrors(
          client,
          'keyed',
          partition,
          compressed(['a', 'b'], codec),
        )
        expect([errorCode, recordErrors.map(({ batchIndex }) => batchIndex)]).toEqual([ErrorCode.InvalidRecord, [0, 1]])
      }
    }
    expect(broker().failure).toBe(null)
  })

  test('a batch that grows by recompression and is then rejected gives its memory back once', async () => {
    const client = await broker().connect()
    await createTopic(client, 'keyed', 3, { 'cleanup.policy': 'compact', 'compression.type': 'gzip' })
    for (let i = 0; i < 12; i++) {
      expect((await produce(client, 'keyed', i % 3, batchOf(['no key']))).errorCode).toBe(ErrorCode.InvalidRecord)
    }
    // A long request makes the arena count the holds of its blocks.
    expect((await produce(client, 'keyed', 0, batchOf(['x'.repeat(2 << 20)]))).errorCode).toBe(
      ErrorCode.MessageTooLarge,
    )
  })
})
