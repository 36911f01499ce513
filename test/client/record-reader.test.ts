// The reader of a batch's records, the memory that they share, and their lines of JSON.
import { isUtf8 } from 'node:buffer'
import { expect, test } from 'vitest'
import { TextWriter } from '../../src/base/lib/text-writer.ts'
import { PartitionWork } from '../../src/client/consumer/partition-work.ts'
import { detached, RecordReader } from '../../src/client/record-reader.ts'
import { jsonLinesOf } from '../../src/client/record-to-json.ts'
import { addRecords, batchOf, type FetchedRecord } from '../../src/client/records.ts'
import { seededIntegers } from '../kit/random.ts'

const ODD_NAME = Uint8Array.of(0x61, 0xe9)

test('only a detached record outlasts its batch, with the exact names of its headers', () => {
  const headers = [
    { key: 'a\ufffd', keyBytes: ODD_NAME, value: Uint8Array.of(1) },
    { key: 'a\ufffd', value: null },
  ]
  const batch = batchOf([{ value: 'passed' }, { key: '', value: 'v', timestampMs: 7, headers }], { baseOffset: 5 })
  const reader = new RecordReader(batch)
  expect(reader.next(6)).toBe(true)
  const placed = reader.placed()
  const copy = detached(reader)
  expect(reader.next()).toBe(false)
  batch.fill(0)
  expect(placed.value).toEqual(Buffer.of(0))
  expect(copy).toStrictEqual({ offset: 6, timestampMs: 7, key: Uint8Array.of(), value: Uint8Array.of(0x76), headers })
})

test.each([false, true])("a chunk's memory is freed after its last task, if freesRecords is %s", (freesRecords) => {
  const many = Array.from({ length: 300 }, () => ({ value: 'x'.repeat(Buffer.poolSize / 100) }))
  const [first, second] = [0, many.length].map((baseOffset) => batchOf(many, { baseOffset }))
  const bytes = Buffer.concat([first!, second!])
  const batches = [bytes.subarray(0, first!.length), bytes.subarray(first!.length)]
  const work = new PartitionWork<FetchedRecord>('partition', addRecords, freesRecords)
  work.add({ batches, startOffset: 0, endOffset: 2 * many.length, endEpoch: 0, bytes: bytes.length })
  work.finish(work.take()!)
  const last = work.take()!
  expect(`${last.records.at(-1)!.value}`).toBe(many[0]!.value)
  work.finish(last)
  expect(bytes.length === 0).toBe(freesRecords)
})

test('a line of JSON is what JSON.stringify makes of the record', () => {
  const below = seededIntegers(1)
  const pieces = [...Array.from({ length: 0x80 }, (_, code) => String.fromCharCode(code)), ...'é€😀\ufeff\u2028"\\']
  const somePart = () => {
    if (below(10) === 0) return null
    const length = below(50) === 0 ? below(10_000) : below(12)
    const bytes = Buffer.from(Array.from({ length }, () => (below(2) ? 'a' : pieces[below(pieces.length)])).join(''))
    if (below(4) === 0) bytes[below(bytes.length)] = below(256)
    return bytes
  }
  const jsonOf = (part: Buffer | null) => part && (isUtf8(part) ? `${part}` : { base64: part.toString('base64') })
  const writer = new TextWriter()
  const write = jsonLinesOf('t', 3)
  for (let offset = 0; offset < 600; offset++) {
    const key = somePart()
    const value = somePart()
    const timestamp = below(2 ** below(50)) - 1
    const named = Array.from({ length: below(3) }, () => ({ keyBytes: somePart() ?? Buffer.of(), value: somePart() }))
    const headers = named.map((header) => ({ key: '', ...header }))
    const reader = new RecordReader(batchOf([{ key, value, timestampMs: timestamp, headers }], { baseOffset: offset }))
    reader.next()
    write(writer, reader.placed())
    const shown = named.map((header) => ({ key: jsonOf(header.keyBytes), value: jsonOf(header.value) }))
    const line = { topic: 't', partition: 3, offset, timestamp, key: jsonOf(key), value: jsonOf(value) }
    expect(`${writer.take()}`).toBe(`${JSON.stringify({ ...line, ...(shown.length > 0 && { headers: shown }) })}\n`)
  }
})

test('a number is written as String writes it', () => {
  const powers = Array.from({ length: 20 }, (_, power) => [10 ** power - 1, 10 ** power, -(10 ** power) - 1])
  const writer = new TextWriter()
  for (const value of [...powers.flat(), 2 ** 31, 9e15 - 1, Number.MAX_SAFE_INTEGER, 2 ** 63, -(2 ** 63)]) {
    writer.number(value)
    expect(`${writer.take()}`).toBe(`${value}`)
  }
})
