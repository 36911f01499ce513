// Writes seeded random logs with all that compaction must handle: few keys, tombstones, records without a key,
// idempotent producers, committed, aborted and open transactions, and batches of several sizes and codecs.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compressedBatch } from '../../../src/base/compression/record-batches.ts'
import { ControlType, LOG_APPEND_TIME, TRANSACTIONAL } from '../../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { crc32c } from '../lib/records.ts'

/** Half of the batches are uncompressed. */
const CODECS = [0, 0, 0, 0, 1, 2, 3, 4]

const builder = new RecordBatchBuilder(crc32c)

export interface WrittenLog {
  /** The base offsets of the segments. */
  readonly bases: number[]
  readonly lastStableOffset: number
  readonly lastMs: number
}

export function writeRandomLog(directory: string, random: () => number, startMs: number): WrittenLog {
  const batchCount = 10 + Math.floor(random() * 150)
  const below = (limit: number) => Math.floor(random() * limit)
  const chance = (share: number) => random() < share
  const keys = Array.from({ length: 1 + below(30) }, (_, i) => `key ${i}${'k'.repeat(below(chance(0.1) ? 60 : 8))}`)
  const hasTransactions = chance(0.5)
  const isAppendTime = chance(0.15)
  const producers = Array.from({ length: 1 + below(5) }, (_, i) => ({
    producerId: 1000 + i,
    producerEpoch: below(3),
    baseSequence: 0,
    isTransactional: hasTransactions && chance(0.7),
    /** The first offset of the producer's open transaction. */
    firstOffset: null as number | null,
  }))
  const segments: { baseOffset: number; bytes: Buffer }[] = []
  let parts: typeof segments = []
  let baseOffset = 0
  let timeMs = startMs
  let leaderEpoch = 0
  const roll = () => {
    if (parts.length === 0) return
    segments.push({ baseOffset: parts[0]!.baseOffset, bytes: Buffer.concat(parts.map(({ bytes }) => bytes)) })
    parts = []
  }
  const push = (bytes: Uint8Array, recordCount: number) => {
    parts.push({ baseOffset, bytes: Buffer.from(bytes) })
    baseOffset += recordCount
  }
  const writeMarker = (producer: (typeof producers)[number]) => {
    const type = chance(0.5) ? ControlType.Commit : ControlType.Abort
    // With transaction version 2 the marker bumps the epoch (KIP-890).
    const bumpsEpoch = chance(0.2)
    if (bumpsEpoch) {
      producer.producerEpoch++
      producer.baseSequence = 0
    }
    const { producerId, producerEpoch } = producer
    const attributes = TRANSACTIONAL
    builder.begin({ baseOffset, leaderEpoch, attributes, producerId, producerEpoch })
    push(builder.addControl(type, timeMs, Buffer.alloc(6)).finish(), 1)
    producer.firstOffset = null
  }
  for (let i = 0; i < batchCount; i++) {
    timeMs += below(1000)
    if (chance(0.02)) leaderEpoch++
    if (chance(0.08)) roll()
    const producer = chance(0.6) ? producers[below(producers.length)]! : null
    if (producer?.firstOffset != null && chance(0.4)) {
      writeMarker(producer)
      continue
    }
    const recordCount = 1 + below(chance(0.2) ? 20 : 4)
    const attributes = (producer?.isTransactional ? TRANSACTIONAL : 0) | (isAppendTime ? LOG_APPEND_TIME : 0)
    const { producerId = -1, producerEpoch = -1, baseSequence = -1 } = producer ?? {}
    builder.begin({ baseOffset, leaderEpoch, attributes, producerId, producerEpoch, baseSequence })
    for (let record = 0; record < recordCount; record++) {
      builder.add({
        timestampMs: timeMs + below(100) - 50,
        key: chance(0.02) ? null : Buffer.from(keys[below(keys.length)]!),
        value: chance(0.25) ? null : Buffer.from(`${baseOffset + record}`.repeat(1 + below(20))),
        headers: chance(0.2) ? [{ key: 'h', value: chance(0.5) ? null : Buffer.from('v') }] : [],
      })
    }
    const batch = builder.finish()
    const codec = CODECS[below(CODECS.length)]!
    if (producer !== null) {
      producer.baseSequence += recordCount
      if (producer.isTransactional) producer.firstOffset ??= baseOffset
    }
    push(codec === 0 ? batch : compressedBatch(batch, codec, crc32c), recordCount)
  }
  for (const producer of producers) {
    if (producer.firstOffset !== null && chance(0.8)) writeMarker(producer)
  }
  roll()
  mkdirSync(directory, { recursive: true })
  for (const segment of segments) {
    writeFileSync(join(directory, `${String(segment.baseOffset).padStart(20, '0')}.log`), segment.bytes)
  }
  const open = producers.flatMap(({ firstOffset }) => (firstOffset === null ? [] : [firstOffset]))
  return {
    bases: segments.map((segment) => segment.baseOffset),
    lastStableOffset: Math.min(baseOffset, ...open),
    lastMs: timeMs,
  }
}

/**
 * Writes four segments, the last one short. Records have about 200 bytes, batches 100 records, and each key occurs
 * about ten times.
 */
export function writeLargeLog(directory: string, random: () => number, startMs: number, bytes: number): WrittenLog {
  const keys = Math.ceil(bytes / 2200)
  const segmentBytes = Math.ceil(bytes / 3)
  const value = Buffer.alloc(170, 'v')
  mkdirSync(directory, { recursive: true })
  const bases: number[] = []
  let parts: Buffer[] = []
  let partBytes = 0
  let baseOffset = 0
  const flush = () => {
    writeFileSync(join(directory, `${String(bases.at(-1)).padStart(20, '0')}.log`), Buffer.concat(parts))
    parts = []
    partBytes = 0
  }
  for (let written = 0; written < bytes;) {
    if (partBytes === 0) bases.push(baseOffset)
    builder.begin({ baseOffset })
    for (let record = 0; record < 100; record++) {
      const key = Buffer.from(`customer-${Math.floor(random() * keys)}`)
      builder.add({ timestampMs: startMs + record, key, value })
    }
    const batch = Buffer.from(builder.finish())
    parts.push(batch)
    partBytes += batch.length
    written += batch.length
    baseOffset += 100
    if (partBytes >= segmentBytes) flush()
  }
  if (partBytes > 0) flush()
  bases.push(baseOffset)
  parts = [Buffer.from(builder.begin({ baseOffset }).add({ timestampMs: startMs, key: value, value }).finish())]
  flush()
  return { bases, lastStableOffset: baseOffset + 1, lastMs: startMs + 100 }
}
