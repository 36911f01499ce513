// Batches whose topic needs another codec, or a key in every record: their results, their order and their memory. The
// test decides when the background thread finishes a job.
import { afterEach, describe, expect, test } from 'vitest'
import { compressedBatch, decompressedBatch } from '../../../src/base/compression/record-batches.ts'
import { RECORDS_WITHOUT_KEY } from '../../../src/base/model/append-results.ts'
import { Codec } from '../../../src/base/model/codec.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import {
  BATCH_CRC_FROM,
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchBytes,
  batchCompression,
  batchCrc,
  setBatchCrc,
} from '../../../src/base/wire/record-batch.ts'
import { type BatchOptions, RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import type { Background } from '../../../src/server/shard/background.ts'
import { recompressAll } from '../../../src/server/shard/produce/recompress.ts'
import { configRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { recordsIn } from '../../kit/batches.ts'
import { Random } from '../../kit/random.ts'
import { type Appended, SmallNode } from '../../simulation/small-node.ts'

const JOURNAL_BYTES = 16 << 20
const OPENED_MAX = 64 << 20
const CODECS = Object.values(Codec)

/** The background thread: each job waits until it is let go. */
class Jobs implements Background {
  readonly #waiting: (() => void)[] = []
  isHeld = false
  count = 0

  async recompress(job: Parameters<Background['recompress']>[0]) {
    this.count++
    if (this.isHeld) await new Promise<void>((resolve) => this.#waiting.push(resolve))
    return recompressAll(job, crc32c)
  }

  repartition(): never {
    throw new Error('no batch is repartitioned here')
  }

  keepKeys(): never {
    throw new Error('no topic grows')
  }

  findRecord(): never {
    throw new Error('no test looks up a timestamp')
  }

  /** Releases one job, or all of them. */
  release(all = false): void {
    do this.#waiting.shift()?.()
    while (all && this.#waiting.length > 0)
  }
}

let node!: SmallNode
let isOpen = false
const jobs = new Jobs()

/** Blocks are not filled in these histories: each append takes one. */
const ARENA_BYTES = 128 << 20

async function start(configs: Record<string, string>, partitions = 1, arenaBytes = ARENA_BYTES): Promise<void> {
  await stop()
  const records = [
    topicRecord('t', 1),
    ...Object.entries(configs).map(([name, value]) => configRecord('t', name, value)),
    ...Array.from({ length: partitions }, (_, partition) => partitionRecord(1, partition)),
  ]
  const metadata = { offset: 10, epoch: 1, records }
  jobs.count = 0
  node = new SmallNode(new FakeDisk(), 1, 1, JOURNAL_BYTES, metadata, null, [], arenaBytes, jobs)
  await node.start()
  isOpen = true
}

async function stop(): Promise<void> {
  jobs.isHeld = false
  jobs.release(true)
  if (isOpen) await node.close()
  isOpen = false
}

afterEach(stop)

function batch(values: readonly string[], codec: number = Codec.None, options: BatchOptions & { key?: string } = {}) {
  const { key, ...header } = options
  const builder = new RecordBatchBuilder(crc32c).begin(header)
  const bytes = key === undefined ? null : Buffer.from(key)
  for (const value of values) builder.add({ timestampMs: 1_700_000_000_000, key: bytes, value: Buffer.from(value) })
  return compressedBatch(builder.finish(), codec, crc32c)
}

/** Applies `mend`, and then recomputes the CRC. */
function mended(bytes: Uint8Array<ArrayBuffer>, mend: (bytes: Uint8Array, view: DataView) => void) {
  const view = new DataView(bytes.buffer)
  mend(bytes, view)
  setBatchCrc(view, 0, crc32c(bytes, BATCH_CRC_FROM, bytes.length - BATCH_CRC_FROM, 0))
  return bytes
}

/** Returns a batch whose header claims one compressed record, but whose body is garbage. */
const noBatch = (codec: number) => mended(batch(['x'], codec), (bytes) => bytes.fill(7, BATCH_HEADER_BYTES))

const send = (bytes: Uint8Array, partition = 0, acks = -1): Promise<Appended> =>
  node.append(0, 't', partition, bytes, acks)

async function sent(bytes: Uint8Array, partition = 0): Promise<number> {
  const { error, baseOffset } = await node.settle(send(bytes, partition))
  return error === ErrorCode.None ? baseOffset : -error
}

/** Returns the codec and values of each batch in memory, after checking its CRC and offsets. */
function stored(partition = 0): [codec: number, ...values: string[]][] {
  const { tail } = node.logOf('t', partition)
  let nextOffset = tail!.count === 0 ? 0 : tail!.at(0).baseOffset
  return Array.from({ length: tail!.count }, (_, i) => {
    const { arena, offset, length } = tail!.at(i)
    const bytes = node.arenas[arena]!.bytes.slice(offset, offset + length)
    const view = new DataView(bytes.buffer)
    expect([batchBytes(view, 0), batchBaseOffset(view, 0)]).toEqual([length, nextOffset])
    expect(batchCrc(view, 0)).toBe(crc32c(bytes, BATCH_CRC_FROM, length - BATCH_CRC_FROM, 0))
    const plain = compressedBatch(decompressedBatch(bytes, OPENED_MAX), Codec.None, crc32c)
    const values = recordsIn(Buffer.from(plain)).map(({ value }) => value)
    nextOffset += values.length
    return [batchCompression(view, 0), ...values]
  })
}

const LONG = 'a value that repeats itself, '.repeat(40)

describe('a topic with', () => {
  test.each([
    ['uncompressed', Codec.None],
    ['gzip', Codec.Gzip],
    ['snappy', Codec.Snappy],
    ['lz4', Codec.Lz4],
    ['zstd', Codec.Zstd],
  ])('%s stores every batch with that codec, whichever the producer used', async (type, topicCodec) => {
    await start({ 'compression.type': type })
    for (const [i, codec] of CODECS.entries()) expect(await sent(batch([`${i}`, LONG], codec))).toBe(2 * i)
    expect(stored()).toEqual(CODECS.map((_, i) => [topicCodec, `${i}`, LONG]))
  })

  test('the producer’s codec stores each batch unchanged, and validates its records', async () => {
    await start({ 'compression.type': 'producer' })
    for (const codec of CODECS) await sent(batch([LONG], codec))
    expect(stored()).toEqual(CODECS.map((codec) => [codec, LONG]))
    // The stand-in decompresses nothing itself, so a background thread does.
    expect(jobs.count).toBe(CODECS.length - 1)
    expect(await sent(noBatch(Codec.Gzip))).toBe(-ErrorCode.InvalidRecord)
  })

  test('millrace.records.check=header trusts the header, unless the topic needs keys', async () => {
    await start({ 'millrace.records.check': 'header' })
    expect(await sent(noBatch(Codec.Gzip))).toBe(0)
    expect(jobs.count).toBe(0)
    await start({ 'millrace.records.check': 'header', 'cleanup.policy': 'compact' })
    expect(await sent(noBatch(Codec.Gzip))).toBe(-ErrorCode.InvalidRecord)
  })
})

test('recompression uses the topic’s compression level', async () => {
  const words = Array.from({ length: 3000 }, (_, i) => (i * i * 7919).toString(36))
  const lengths = []
  for (const level of ['1', '9']) {
    await start({ 'compression.type': 'gzip', 'compression.gzip.level': level })
    await sent(batch(words))
    lengths.push(node.logOf('t', 0).tail!.at(0).length)
  }
  expect(lengths[1]).toBeLessThan(lengths[0]!)
})

test('later batches of a log wait behind one that is being recompressed, and other logs do not', async () => {
  await start({ 'compression.type': 'gzip', 'millrace.records.check': 'header' }, 2)
  jobs.isHeld = true
  const results = [send(batch(['a'], Codec.Lz4)), send(batch(['b'], Codec.Gzip)), send(batch(['c']), 0, 1)]
  await node.tick()
  results.push(send(batch(['d'], Codec.Gzip)))
  expect(await sent(batch(['other'], Codec.Gzip), 1)).toBe(0)
  expect(node.logOf('t', 0).endOffset).toBe(0)
  expect(node.shards[0]!.isQuiet).toBe(false)
  jobs.isHeld = false
  jobs.release()
  const offsets = (await node.settle(Promise.all(results))).map(({ baseOffset }) => baseOffset)
  expect(offsets).toEqual([0, 1, 2, 3])
  expect(stored().map(([, value]) => value)).toEqual(['a', 'b', 'c', 'd'])
})

test('each log keeps its producers’ order, in whichever order jobs finish', async () => {
  for (let seed = 1; seed <= 30; seed++) {
    const random = new Random(seed)
    await start({ 'compression.type': random.oneOf(['uncompressed', 'snappy', 'lz4']) }, 3)
    const heldBefore = node.arenas[0]!.heldBytes()
    jobs.isHeld = true
    const sequences = [0, 0, 0]
    const results: Promise<Appended>[] = []
    for (let i = 0; i < 60; i++) {
      const partition = random.below(3)
      const baseSequence = sequences[partition]!++
      const producer = { producerId: 1 + partition, producerEpoch: 0, baseSequence }
      results.push(send(batch([`${baseSequence}`], random.oneOf(CODECS), producer), partition, random.oneOf([1, -1])))
      if (random.chance(3)) jobs.release()
      if (random.chance(2)) await node.tick()
    }
    jobs.isHeld = false
    jobs.release(true)
    const errors = (await node.settle(Promise.all(results))).map(({ error }) => error)
    expect(errors, `seed ${seed}`).toEqual(errors.map(() => ErrorCode.None))
    for (const [partition, count] of sequences.entries()) {
      expect(node.logOf('t', partition).endOffset, `seed ${seed}`).toBe(count)
      if (count === 0) continue
      const values = stored(partition).map(([, value]) => Number(value))
      expect(values, `seed ${seed}`).toEqual(Array.from({ length: count }, (_, i) => i))
    }
    await stop()
    // One block remains, which small pieces share.
    expect(node.arenas[0]!.heldBytes()).toBeLessThanOrEqual(heldBefore + (1 << 20))
  }
})

describe('a batch is rejected if it has', () => {
  test('a compressed record without a key, in a compacted topic', async () => {
    await start({ 'cleanup.policy': 'compact' })
    for (const codec of CODECS) {
      expect(await sent(batch(['x'], codec))).toBe(-RECORDS_WITHOUT_KEY)
      expect(await sent(batch(['x'], codec, { key: 'k' }))).toBeGreaterThanOrEqual(0)
    }
    expect(stored()).toEqual(CODECS.map((codec) => [codec, 'x']))
  })

  test('corrupt records, or a wrong record count', async () => {
    await start({ 'compression.type': 'zstd' })
    const broken = [
      mended(batch(['a', 'b'], Codec.Gzip), (bytes) => bytes.fill(0x55, BATCH_HEADER_BYTES + 4)),
      mended(batch(['a', 'b'], Codec.Gzip), (_, view) => {
        view.setInt32(57, 3)
        view.setInt32(23, 2)
      }),
      mended(batch(['a', 'b'], Codec.Lz4), (_, view) => {
        view.setInt32(57, 1)
        view.setInt32(23, 0)
      }),
    ]
    for (const bytes of broken) expect(await sent(bytes)).toBe(-ErrorCode.InvalidRecord)
    expect(await sent(batch(['fine'], Codec.Gzip))).toBe(0)
  })

  test('too many bytes in the topic’s codec', async () => {
    await start({ 'compression.type': 'uncompressed', 'max.message.bytes': '5000' })
    expect(await sent(batch([LONG.repeat(5)], Codec.Gzip))).toBe(-ErrorCode.MessageTooLarge)
    expect(await sent(batch([LONG.repeat(500)], Codec.Gzip))).toBe(-ErrorCode.MessageTooLarge)
    expect(await sent(batch([LONG], Codec.Gzip))).toBe(0)
  })

  test('waited for a log that is deleted', async () => {
    await start({ 'compression.type': 'gzip' })
    jobs.isHeld = true
    const results = [send(batch(['a'])), send(batch(['b']))]
    await node.tick()
    node.shards[0]!.applyMetadata({ offset: 11, epoch: 1, records: [{ type: 'RemoveTopicRecord', topicId: uuid(1) }] })
    jobs.isHeld = false
    jobs.release()
    const errors = (await node.settle(Promise.all(results))).map(({ error }) => error)
    expect(errors).toEqual([ErrorCode.UnknownTopicOrPartition, ErrorCode.UnknownTopicOrPartition])
  })
})

test('a batch that grows waits for room in the arena', async () => {
  await start({ 'compression.type': 'uncompressed' }, 1, 4 << 20)
  const arena = node.arenas[0]!
  const bytes = batch([LONG.repeat(100)], Codec.Gzip)
  const taken: number[] = []
  jobs.isHeld = true
  const result = send(bytes)
  await node.tick()
  for (let offset = arena.allocate(1 << 20); offset >= 0; offset = arena.allocate(1 << 20)) taken.push(offset)
  jobs.isHeld = false
  jobs.release()
  for (let i = 0; i < 20; i++) await node.tick()
  expect(node.logOf('t', 0).endOffset).toBe(0)
  for (const offset of taken) arena.release(arena.blockOf(offset))
  expect((await node.settle(result)).baseOffset).toBe(0)
})
