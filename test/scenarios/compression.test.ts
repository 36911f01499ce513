// Compressed batches over sockets, the same in every world: kept in the topic's codec, searched by time, their keys looked at.
import { expect, test } from 'vitest'
import { compressedBatch, decompressedBatch } from '../../src/compression/record-batches.ts'
import { Codec } from '../../src/model/codec.ts'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { crc32c } from '../../src/native/stand-in/crc32c.ts'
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
const OPENED_MAX = 64 << 20
const LONG = 'a value that repeats itself, '.repeat(2000)

const compressed = (records: readonly (string | TestRecord)[], codec: number) =>
  compressedBatch(batchOf(records), codec, crc32c)

/** The batch after `change`, with the right CRC. */
function changed(batch: Uint8Array, change: (batch: Buffer) => void): Buffer {
  const result = Buffer.from(batch)
  change(result)
  result.writeUInt32BE(crc32c(result, 21, result.length - 21, 0), 17)
  return result
}

/** The codecs and the values of a partition, from its beginning. */
async function stored(client: Client, topic: string, partition: number): Promise<[codecs: number[], values: string[]]> {
  const { bytes } = await fetch(client, topic, partition, 0)
  const codecs: number[] = []
  const values: string[] = []
  for (let at = 0; at < bytes.length; at += bytes.readInt32BE(at + 8) + 12) {
    const batch = bytes.subarray(at, at + bytes.readInt32BE(at + 8) + 12)
    codecs.push(batch.readInt16BE(21) & 7)
    const plain = compressedBatch(decompressedBatch(batch, OPENED_MAX), Codec.None, crc32c)
    values.push(...recordsIn(Buffer.from(plain)).map(({ value }) => value))
  }
  return [codecs, values]
}

inEveryWorld({}, (broker) => {
  test('a topic keeps every batch in its own codec, and in order', async () => {
    const [altering, ...producing] = await broker().connectMany(3)
    await createTopic(altering!, 'own-codec', PARTITIONS.length)
    const types = ['gzip', 'uncompressed', 'zstd', 'snappy', 'producer', 'lz4']
    const expected: [number[], string[]] = [[], []]
    for (const type of types) {
      await alterTopic(altering!, 'own-codec', { 'compression.type': type })
      for (const partition of PARTITIONS) {
        const client = producing[partition % producing.length]!
        const batches = CODECS.map((codec) => compressed([`${type} ${codec}`, LONG], codec))
        const answers = await Promise.all(batches.map((batch) => produce(client, 'own-codec', partition, batch)))
        expect(answers.map(({ errorCode }) => errorCode)).toEqual(CODECS.map(() => ErrorCode.None))
      }
      const own = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'].indexOf(type)
      expected[0].push(...CODECS.map((codec) => (own < 0 ? codec : own)))
      expected[1].push(...CODECS.flatMap((codec) => [`${type} ${codec}`, LONG]))
    }
    for (const partition of PARTITIONS) expect(await stored(altering!, 'own-codec', partition)).toEqual(expected)
  })

  test('a search by time ends at the record in a compressed batch', async () => {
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
      // What was deleted is not found, though it lies in the same batch.
      await deleteRecords(client, 'timed', [[partition, 5]])
      expect(await at(1000)).toEqual([5, 1120])
    }
  })

  test('a header without the largest timestamp gets that of the records', async () => {
    const client = await broker().connect()
    await createTopic(client, 'untold', PARTITIONS.length, { 'message.timestamp.before.max.ms': 3_600_000 })
    const now = Date.now()
    for (const partition of PARTITIONS) {
      for (const [i, codec] of CODECS.entries()) {
        const records = [0, 1, 2].map((j) => ({ value: i === 0 ? 'v' : LONG, timestampMs: now + i * 100 + j * 10 }))
        const untold = changed(compressed(records, codec), (batch) => batch.writeBigInt64BE(-1n, 35))
        expect(await produce(client, 'untold', partition, untold)).toMatchObject({ errorCode: 0, baseOffset: 3 * i })
        const { offset, timestamp } = await offsetAt(client, 'untold', partition, now + i * 100 + 15)
        expect([offset, timestamp]).toEqual([3 * i + 2, now + i * 100 + 20])
        const { bytes } = await fetch(client, 'untold', partition, 3 * i)
        expect(bytes.readBigInt64BE(35)).toBe(BigInt(now + i * 100 + 20))
      }
    }
  })

  test('what consumers would stop at is refused, and the next batch follows the last good one', async () => {
    const client = await broker().connect()
    await createTopic(client, 'odd', PARTITIONS.length)
    const old = { value: 'x', timestampMs: Date.now() + 7_200_000 }
    for (const [i, codec] of CODECS.entries()) {
      if (codec === Codec.None) continue
      for (const value of ['short', LONG]) {
        const refused = [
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
        for (const batch of refused) {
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

  test('a producer with many requests under way keeps its order, however long each batch takes to open', async () => {
    const client = await broker().connect()
    await createTopic(client, 'ordered', PARTITIONS.length)
    const producer = { producerId: 77, producerEpoch: 0 }
    const answers = Array.from({ length: 60 }, (_, baseSequence) => {
      const value = `${baseSequence}${baseSequence % 3 === 0 ? LONG : ''}`
      const batch = batchOf([value], { ...producer, baseSequence })
      return produce(client, 'ordered', 1, compressedBatch(batch, CODECS[baseSequence % CODECS.length]!, crc32c))
    })
    const offsets = (await Promise.all(answers)).map(({ errorCode, baseOffset }) => [errorCode, baseOffset])
    expect(offsets).toEqual(offsets.map((_, i) => [ErrorCode.None, i]))
  })

  test('records without a key are named in a compressed batch of a compacted topic too', async () => {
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
})
