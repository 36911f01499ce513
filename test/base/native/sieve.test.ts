// The cleaner leaves the same bytes with the add-on's sieve as with its own loop, and rejects the same corrupt batches.
import { expect, test } from 'vitest'
import { compress } from '../../../src/base/compression/codecs.ts'
import { Codec } from '../../../src/base/model/codec.ts'
import * as contract from '../../../src/base/native/contract.ts'
import { loadAddon } from '../../../src/base/native/load.ts'
import {
  BATCH_HEADER_BYTES,
  CONTROL,
  ControlType,
  LOG_APPEND_TIME,
  TRANSACTIONAL,
} from '../../../src/base/wire/record-batch.ts'
import { type CleaningReport, cleanLog } from '../../../src/storage/cleaner/clean-log.ts'
import type { CleaningJob } from '../../../src/storage/cleaner/cleaning-job.ts'
import { KEY_BYTES, OffsetMap } from '../../../src/storage/cleaner/offset-map.ts'
import { cleanedPath } from '../../../src/storage/cleaner/segment-swap.ts'
import { ProducerState, type ProducersCopy } from '../../../src/storage/log/producers/producer-state.ts'
import { NOTHING_HELD } from '../../../src/storage/log/retention-hold.ts'
import { segmentPath } from '../../../src/storage/log/segment/segment.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import { Random } from '../../kit/random.ts'
import { hash, IDENTITY } from '../../storage/cleaner/logs.ts'
import { type BatchFields, type BatchRecord, encodeBatch, encodeRecord, recordBatch } from './batches.ts'
import { corrupted, ROUNDS, SEED } from './corruption.ts'

const addon = loadAddon()
const sieve = new addon.RecordSieve()
const CODECS = [Codec.None, Codec.Gzip, Codec.Snappy, Codec.Lz4, Codec.Zstd]
const RETENTION_MS = 1000
const START_MS = 1_700_000_100_000

interface Log {
  readonly segments: readonly { readonly baseOffset: number; readonly bytes: Uint8Array }[]
  readonly endOffset: number
  readonly producers: ProducersCopy | null
}

type Rules = Partial<CleaningJob> & { readonly mapKeys?: number; readonly bufferBytes?: number }

/** The log is null after an error. */
interface Outcome {
  readonly log: Log | null
  readonly report: CleaningReport | string | null
}

/** Makes one pass over a copy of the log. */
async function clean(
  log: Log,
  { mapKeys = 5000, bufferBytes = 8 << 10, ...rules }: Rules,
  sieve: contract.RecordSieve | null,
): Promise<Outcome> {
  const disk = new FakeDisk()
  const { directory } = IDENTITY
  await disk.makeDirectory(directory)
  for (const { baseOffset, bytes } of log.segments) {
    const file = await disk.open(segmentPath(directory, baseOffset, 'log'), 'write')
    await file.write(bytes, 0)
    await file.close()
  }
  const job = {
    identity: IDENTITY,
    segments: log.segments.map(({ baseOffset, bytes }) => ({ baseOffset, bytes: bytes.length })),
    dirtyOffset: 0,
    endOffset: log.endOffset,
    producers: log.producers,
    timeMs: START_MS,
    deleteRetentionMs: RETENTION_MS,
    keepsTombstones: false,
    hold: NOTHING_HELD,
    indexIntervalBytes: 4096,
    segmentBytes: 20_000,
    segmentIndexBytes: 1e6,
    ...rules,
  }
  let { segments } = log
  const report = await cleanLog(job, {
    disk,
    crc32c: addon.crc32c,
    hash,
    sieve,
    memory: { mapBytes: mapKeys * KEY_BYTES, mapLoadFactor: 0.9, bufferBytes },
    throttle: async () => undefined,
    swapIn: async ({ baseOffset, replaced }) => {
      const cleaned = { baseOffset, bytes: Buffer.from(disk.bytesOf(cleanedPath(directory, baseOffset, 'log'))) }
      segments = segments.flatMap((each) => {
        if (each.baseOffset === baseOffset) return cleaned
        return replaced.includes(each.baseOffset) ? [] : each
      })
      return true
    },
    signal: new AbortController().signal,
  }).catch(String)
  return { log: typeof report === 'string' ? null : { ...log, segments }, report }
}

/** Requires that both loops have the same outcome, and returns it. */
async function cleanBothWays(what: string, log: Log, rules: Rules = {}): Promise<Outcome> {
  const own = await clean(log, rules, null)
  const sieved = await clean(log, rules, sieve)
  const textOf = ({ log }: Outcome) =>
    log?.segments.map(({ baseOffset, bytes }) => `${baseOffset} ${Buffer.from(bytes).toString('base64')}`)
  expect(sieved.report, what).toEqual(own.report)
  expect(textOf(sieved), what).toEqual(textOf(own))
  return own
}

function logOf(bytes: Uint8Array, endOffset: number): Log {
  return { segments: [{ baseOffset: 0, bytes }], endOffset, producers: null }
}

function bodyOf(records: readonly BatchRecord[], codec: number): Uint8Array {
  const body = Buffer.concat(records.map(encodeRecord))
  return codec === Codec.None ? body : compress(codec, body)
}

/** The offsets have gaps. The keys have from no to three blocks of the hash. */
function randomRecords(random: Random, count: number, keys: number): BatchRecord[] {
  let offsetDelta = -1
  return Array.from({ length: count }, () => {
    const key = random.below(keys)
    offsetDelta += random.chance(5) ? 3 : 1
    return {
      offsetDelta,
      timestampDelta: random.chance(200) ? random.oneOf([2 ** 60, -(2 ** 45)]) : random.below(300) - 100,
      key: random.chance(20) ? null : 'é'.repeat(key % 23) + (key === 0 ? '' : key),
      value: random.chance(8) ? null : 'v'.repeat(random.chance(100) ? 9000 : random.below(40)),
      headers: random.chance(4) ? [['h', random.oneOf([null, '', 'value'])] as const, ['', 'x'] as const] : [],
    }
  })
}

function randomLog(random: Random): Log {
  const keys = random.oneOf([5, 60, 1000])
  const hasTransactions = random.chance(2)
  const producers = new ProducerState()
  let offset = random.oneOf([0, 2 ** 40])
  const nextBatch = (): Uint8Array => {
    const producerId = random.below(4) - 1
    const isTransactional = hasTransactions && producerId > 0
    const isMarker = isTransactional && random.chance(2)
    const codec = isMarker ? Codec.None : random.oneOf(CODECS)
    const marker = {
      key: Uint8Array.of(0, 0, 0, random.oneOf([ControlType.Abort, ControlType.Commit])),
      value: 'marker',
    }
    const records: BatchRecord[] = isMarker ? [marker] : randomRecords(random, random.oneOf([0, 1, 1, 2, 5, 40]), keys)
    const lastOffsetDelta = isMarker ? 0 : (records.at(-1)?.offsetDelta ?? 0) + random.below(2)
    const fields: BatchFields = {
      baseOffset: BigInt(offset),
      attributes:
        codec |
        (isTransactional ? TRANSACTIONAL : 0) |
        (isMarker ? CONTROL : 0) |
        (random.chance(6) ? LOG_APPEND_TIME : 0),
      baseTimestamp: random.chance(10) ? -1n : 1_700_000_000_000n,
      maxTimestamp: 1_700_000_000_199n,
      producerId: BigInt(producerId),
      producerEpoch: 0,
      lastOffsetDelta,
    }
    if (producerId >= 0) producers.record(producerId, isMarker ? -1 : 0, 0, lastOffsetDelta + 1, offset, 0, 0)
    // A marker with a new epoch leaves its producer without a batch.
    if (isMarker) producers.recordMarker(producerId, 0, 0)
    offset += lastOffsetDelta + 1
    return encodeBatch({ ...fields, recordCount: records.length }, bodyOf(records, codec))
  }
  const segments = Array.from({ length: 1 + random.below(3) }, () => ({
    baseOffset: offset,
    bytes: Buffer.concat(Array.from({ length: 1 + random.below(30) }, nextBatch)),
  }))
  return { segments, endOffset: offset, producers: producers.copy() }
}

test(`passes over random logs leave the same bytes and reports (seed ${SEED})`, async () => {
  const seen = { fullMaps: 0, heldBytes: 0, writtenBytes: 0 }
  for (let round = 0; round < ROUNDS / 15; round++) {
    const random = new Random(SEED + round)
    let log = randomLog(random)
    const startOffset = log.segments[0]!.baseOffset
    const someOffset = () => startOffset + random.below(log.endOffset - startOffset)
    let dirtyOffset = random.chance(3) ? someOffset() : startOffset
    for (let pass = 0; pass < 4; pass++) {
      const mapKeys = random.oneOf([10, 50, 5000])
      const rules: Rules = {
        mapKeys,
        dirtyOffset,
        timeMs: START_MS + pass * 0.6 * RETENTION_MS,
        deleteRetentionMs: random.chance(8) ? null : RETENTION_MS,
        keepsTombstones: random.chance(8),
        hold: random.chance(2) ? NOTHING_HELD : { readOffset: someOffset(), overdueOffset: someOffset(), bytes: 200 },
        ...(random.chance(10) && {
          movedKeys: { hash: 'murmur2', from: 1, to: 2, partition: 0, endOffset: someOffset() },
        }),
      }
      const outcome = await cleanBothWays(`round ${round}, pass ${pass}`, log, rules)
      expect(outcome.report).toBeTypeOf('object')
      const { cleanOffset, keys, tombstones, writtenBytes } = outcome.report as CleaningReport
      log = outcome.log!
      dirtyOffset = cleanOffset
      if (keys === mapKeys * 0.9) seen.fullMaps++
      seen.heldBytes += tombstones.heldBytes
      seen.writtenBytes += writtenBytes
    }
  }
  expect(Object.values(seen)).not.toContain(0)
})

test.each([Codec.None, Codec.Gzip, Codec.Snappy, Codec.Lz4])(
  'the sieve itself takes a usual batch of codec %i',
  (codec) => {
    const longKey = 'a key of more than two blocks of the hash'
    const records = [longKey, 'b', longKey, null].map((key, i) => ({
      key,
      value: 'v',
      offsetDelta: i,
      timestampDelta: 9 - i,
    }))
    const batch = encodeBatch({ attributes: codec, recordCount: 4 }, bodyOf(records, codec))
    const map = new OffsetMap(hash, 10, 9)
    expect(sieve.mapKeys(batch, map.tables, map.slots, map.freeKeys, 0)).toBe(batch.length)
    expect([map.count, map.get(Buffer.from(longKey), 0, longKey.length)]).toEqual([2, 2])

    const left = bodyOf(records.slice(1, 3), Codec.None)
    const rows = new Float64Array(contract.SIFTED_WORDS)
    const output = new Uint8Array(BATCH_HEADER_BYTES + left.length)
    expect(sieve.sift(batch, map.tables, map.slots, 4, rows, output.subarray(1))).toBe(0)
    expect(sieve.sift(batch, map.tables, map.slots, 4, rows, output)).toBe(1)
    expect([...rows]).toEqual([2, 0, 8, 0, output.length])
    expect(Buffer.from(output.subarray(BATCH_HEADER_BYTES))).toEqual(left)
  },
)

test('a buffer with more batches than the rows of one call is cleaned to its end', async () => {
  const batches = Array.from({ length: 1500 }, (_, i) =>
    recordBatch([{ key: `${i % 700}`, value: 'v' }], { baseOffset: BigInt(i) }),
  )
  const { log } = await cleanBothWays('many batches', logOf(Buffer.concat(batches), 1500), { bufferBytes: 1 << 20 })
  expect(Buffer.concat(batches.slice(800)).equals(log!.segments[0]!.bytes)).toBe(true)
})

test('a batch that is too large for the sieve is cleaned by the own loop', async () => {
  const records = [Buffer.alloc(contract.SIEVE_BATCH_BYTES_MAX), 'v'].map((value) => ({ key: 'a', value }))
  const batch = encodeBatch({ attributes: Codec.Lz4, recordCount: 2 }, bodyOf(records, Codec.Lz4))
  const { tables, slots, freeKeys } = new OffsetMap(hash, 10, 9)
  expect(sieve.mapKeys(batch, tables, slots, freeKeys, 0)).toBe(0)
  const { log } = await cleanBothWays('too large', logOf(batch, 2))
  expect(log!.segments[0]!.bytes.length).toBeLessThan(200)
})

test(`corrupt batches fail the pass in the same way, or are cleaned alike (seed ${SEED})`, async () => {
  const random = new Random(SEED)
  const corrupt = (bytes: Uint8Array) => corrupted(bytes, (bound) => random.below(bound))
  let failures = 0
  for (let round = 0; round < ROUNDS; round++) {
    const codec = random.chance(2) ? Codec.None : random.oneOf(CODECS)
    const records = randomRecords(random, 1 + random.below(6), 4)
    const fields = { attributes: codec, lastOffsetDelta: 20, recordCount: records.length }
    const way = random.below(8)
    if (way === 0) fields.recordCount = random.oneOf([-1, 0, records.length + 1, 2 ** 31 - 1])
    const sealed = encodeBatch(fields, way < 2 ? bodyOf(records, codec) : corrupt(bodyOf(records, codec)))

    // The array ends where the batch ends, so that a sanitizer sees an overread.
    const batch = new Uint8Array(way === 1 ? corrupt(sealed) : sealed)
    const { tables, slots, freeKeys } = new OffsetMap(hash, 10, 9)
    expect(sieve.intactBytes(batch)).toBeLessThanOrEqual(batch.length)
    expect(sieve.mapKeys(batch, tables, slots, freeKeys, 0)).toBeLessThanOrEqual(batch.length)
    sieve.sift(batch, tables, slots, 21, new Float64Array(contract.SIFTED_WORDS), new Uint8Array(random.below(400)))

    if ((await cleanBothWays(`round ${round}`, logOf(batch, 21))).log === null) failures++
  }
  expect(failures).toBeGreaterThan(ROUNDS / 4)
  expect(failures).toBeLessThan(ROUNDS)
})

test('tables of the wrong size are refused', () => {
  const { tables, slots, freeKeys } = new OffsetMap(hash, 10, 9)
  const batch = recordBatch([{ key: 'a' }])
  expect(() => sieve.mapKeys(batch, tables.subarray(1), slots, freeKeys, 0)).toThrow(TypeError)
  expect(() => sieve.mapKeys(batch, tables, slots.subarray(0, 5), freeKeys, 0)).toThrow(TypeError)
  expect(() => sieve.mapKeys(batch, tables, slots, new Float64Array(0), 0)).toThrow(TypeError)
})
