// Generates a random compressed batch and chooses its topic. Most batches are corrupt or odd in one way.

import { compress } from '../../../src/base/compression/codecs.ts'
import { BATCH_CRC_FROM, BATCH_HEADER_BYTES } from '../../../src/base/wire/record-batch.ts'
import { crc32c } from '../lib/records.ts'

const HOUR_MS = 3_600_000
export const TOPICS = {
  plain: {},
  compacted: { 'cleanup.policy': 'compact' },
  recent: { 'message.timestamp.before.max.ms': 2 * HOUR_MS },
  stamped: { 'message.timestamp.type': 'LogAppendTime' },
}
/** The positions of the fields in a batch's header. */
const AT = {
  length: 8,
  leaderEpoch: 12,
  magic: 16,
  crc: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  baseTimestamp: 27,
  maxTimestamp: 35,
  producer: 43,
  count: 57,
}

interface DraftRecord {
  time: number
  key: string | null
  value: string | null
  headers: [string, string | null][]
  offsetDelta?: number
  lengthError?: number
}

/** A batch before it is encoded. The optional fields introduce faults. */
interface Draft {
  records: DraftRecord[]
  header: { maxTimestamp?: bigint; count?: number }
  corruptBody?: (body: Buffer) => Buffer
  corruptCompressed?: (compressed: Buffer) => Buffer
  parts?: (body: Buffer) => Buffer[]
  codec?: number
}

interface Choices {
  below(limit: number): number
  pick<Item>(items: readonly Item[]): Item
  now: number
  codec: number
}

export function randomCase(codec: number, random: () => number) {
  const below = (limit: number) => Math.floor(random() * limit)
  const pick = <Item>(items: readonly Item[]) => items[below(items.length)]!
  const topic = pick(Object.keys(TOPICS))
  const now = Date.now()
  const batch: Draft = {
    records: Array.from({ length: 1 + below(random() < 0.2 ? 2000 : 12) }, () => ({
      time: now - below(1000),
      key: topic === 'compacted' || below(2) === 0 ? `key ${below(50)}` : null,
      value: below(10) === 0 ? null : 'some text '.repeat(below(12)) + below(1e6),
      headers: below(4) === 0 ? [['name', pick(['value', null, ''])]] : [],
    })),
    header: {},
  }
  const oddity = random() < 0.25 ? 'valid' : pick(Object.keys(ODDITIES))
  ODDITIES[oddity]?.(batch, { below, pick, now, codec })
  return { topic, oddity, batch: encode(batch, codec) }
}

/** Each function introduces one fault. */
const ODDITIES: Record<string, (batch: Draft, choices: Choices) => void> = {
  'no max timestamp': ({ header }) => {
    header.maxTimestamp = -1n
  },
  'a max timestamp that no record has': ({ header }, { pick, now }) => {
    header.maxTimestamp = BigInt(now + pick([-HOUR_MS, 5000, 3 * HOUR_MS]))
  },
  'a timestamp in the past': ({ records }, { pick, now }) => {
    pick(records).time = now - 5 * HOUR_MS
  },
  'a timestamp in the future': ({ records }, { pick, now }) => {
    pick(records).time = now + 5 * HOUR_MS
  },
  'no timestamps': ({ records }) => {
    for (const record of records) record.time = -1
  },
  'a record without a key': ({ records }, { pick }) => {
    pick(records).key = null
  },
  'too many records for the header': ({ header, records }) => {
    header.count = Math.max(1, records.length - 1)
  },
  'too few records for the header': ({ header, records }, { below }) => {
    header.count = records.length + 1 + below(3)
  },
  'offsets that are not 0, 1, 2': ({ records }, { below }) => {
    for (const record of records) record.offsetDelta = below(300)
  },
  'a wrong record length': ({ records }, { pick }) => {
    pick(records).lengthError = pick([-1, 1, 5])
  },
  'a byte of a record changed': (batch, { below }) => {
    batch.corruptBody = (body) => changed(body, below)
  },
  'the last bytes of the records missing': (batch, { below }) => {
    batch.corruptBody = (body) => body.subarray(0, body.length - 1 - below(Math.min(20, body.length - 1)))
  },
  'bytes after the records': (batch) => {
    batch.corruptBody = (body) => Buffer.concat([body, Buffer.from('more')])
  },
  'a compressed byte changed': (batch, { below }) => {
    batch.corruptCompressed = (compressed) => changed(compressed, below)
  },
  'a compressed byte at the beginning changed': (batch, { below }) => {
    batch.corruptCompressed = (compressed) => changed(compressed, (limit) => below(Math.min(limit, 20)))
  },
  'the last compressed bytes missing': (batch, { below }) => {
    batch.corruptCompressed = (compressed) =>
      compressed.subarray(0, compressed.length - 1 - below(Math.min(20, compressed.length - 1)))
  },
  'bytes after the compressed ones': (batch, { below }) => {
    batch.corruptCompressed = (compressed) => Buffer.concat([compressed, Buffer.alloc(1 + below(40), below(256))])
  },
  'nothing but noise': (batch, { below }) => {
    batch.corruptCompressed = (compressed) => Buffer.from(compressed.map(() => below(256)))
  },
  'a wrong codec in the attributes': (batch, { pick, codec }) => {
    batch.codec = pick([1, 2, 3, 4].filter((each) => each !== codec))
  },
  'two compressed parts': (batch, { below }) => {
    batch.parts = (body) => {
      const at = below(body.length)
      return [body.subarray(0, at), body.subarray(at)]
    }
  },
}

function changed(bytes: Buffer, below: Choices['below']) {
  const result = Buffer.from(bytes)
  if (result.length > 0) result[below(result.length)]! ^= 1 << below(8)
  return result
}

const unchanged = (bytes: Buffer) => bytes

function encode(draft: Draft, codec: number): Buffer {
  const {
    records,
    header,
    corruptBody = unchanged,
    corruptCompressed = unchanged,
    parts = (body) => [body],
    codec: actualCodec,
  } = draft
  const base = records[0]!.time
  const body = corruptBody(Buffer.concat(records.map((record, i) => encodeRecord(record, i, base))))
  const compressed = corruptCompressed(Buffer.concat(parts(body).map((part) => compress(actualCodec ?? codec, part))))
  const count = header.count ?? records.length
  const batch = Buffer.concat([Buffer.alloc(BATCH_HEADER_BYTES), compressed])
  batch.writeInt32BE(batch.length - 12, AT.length)
  batch.writeInt32BE(-1, AT.leaderEpoch)
  batch[AT.magic] = 2
  batch.writeInt16BE(codec, AT.attributes)
  batch.writeInt32BE(count - 1, AT.lastOffsetDelta)
  batch.writeBigInt64BE(BigInt(base), AT.baseTimestamp)
  batch.writeBigInt64BE(header.maxTimestamp ?? BigInt(Math.max(...records.map(({ time }) => time))), AT.maxTimestamp)
  batch.fill(0xff, AT.producer, AT.count)
  batch.writeInt32BE(count, AT.count)
  batch.writeUInt32BE(crc32c(batch, BATCH_CRC_FROM, batch.length - BATCH_CRC_FROM, 0) >>> 0, AT.crc)
  return batch
}

function encodeRecord(
  { time, offsetDelta, key, value, headers, lengthError = 0 }: DraftRecord,
  i: number,
  base: number,
) {
  const fields = headers.flatMap(([name, content]) => [field(name), field(content)])
  const start = [Buffer.of(0), varint(time - base), varint(offsetDelta ?? i), field(key), field(value)]
  const body = Buffer.concat([...start, varint(headers.length), ...fields])
  return Buffer.concat([varint(body.length + lengthError), body])
}

function field(text: string | null) {
  return text === null ? varint(-1) : Buffer.concat([varint(Buffer.byteLength(text)), Buffer.from(text)])
}

function varint(value: number) {
  const bytes = []
  let rest = BigInt.asUintN(64, (BigInt(value) << 1n) ^ (BigInt(value) >> 63n))
  for (; rest > 127n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128)
  return Buffer.from([...bytes, Number(rest)])
}
