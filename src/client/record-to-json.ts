// Writes a record as a line of JSON, which `produce --json` reads. Bytes that are not UTF-8 are {"base64": "…"}.
// Pure. Hot: text goes from bytes to bytes, with the escapes of `JSON.stringify`, and becomes no string.
import { isUtf8 } from 'node:buffer'
import { ByteSource } from '../base/lib/byte-source.ts'
import { BACKSLASH, plainCountOf, QUOTE } from '../base/lib/json-strings.ts'
import type { TextWriter } from '../base/lib/text-writer.ts'
import { type PlacedRecord, RecordPlacer } from './placed-record.ts'

export type WriteRecord = (writer: TextWriter, record: PlacedRecord) => void

const TIMESTAMP = ByteSource.ofText(',"timestamp":')
const KEY = ByteSource.ofText(',"key":')
const VALUE = ByteSource.ofText(',"value":')
const FIRST_HEADER = ByteSource.ofText(',"headers":[{"key":')
const NEXT_HEADER = ByteSource.ofText('},{"key":')
const HEADERS_END = ByteSource.ofText('}]')
const END = ByteSource.ofText('}\n')
const NULL = ByteSource.ofText('null')
const LETTER_U = 0x75
const ESCAPE_BYTES_MAX = 6
/** This has the letter that follows the backslash in a byte's escape, or 0 for a byte that stands for itself. */
const ESCAPE_LETTERS = Uint8Array.from({ length: 256 }, (_, byte) => {
  const written = JSON.stringify(String.fromCharCode(byte))
  return written[1] === '\\' ? written.charCodeAt(2) : 0
})
/** Longer bytes are checked before they are escaped, and room is reserved for this many at a time. */
const PIECE_BYTES = 4096

/** Returns the function that writes the records of this partition, each with its line feed. */
export function jsonLinesOf(topic: string, partition: number): WriteRecord {
  const start = ByteSource.ofText(`{"topic":${JSON.stringify(topic)},"partition":${partition},"offset":`)
  let placer: RecordPlacer | undefined
  return (writer, record) => {
    writer.copy(start)
    writer.number(record.offset)
    writer.copy(TIMESTAMP)
    writer.number(record.timestampMs)
    writeParts(writer, KEY, record)
    const { headers } = record
    for (let i = 0; i < headers.length; i++) {
      placer ??= new RecordPlacer()
      writeParts(writer, i === 0 ? FIRST_HEADER : NEXT_HEADER, placer.placeHeader(record, headers[i]!))
    }
    if (headers.length > 0) writer.copy(HEADERS_END)
    writer.copy(END)
  }
}

function writeParts(writer: TextWriter, beforeKey: ByteSource, record: PlacedRecord): void {
  writer.copy(beforeKey)
  writePart(writer, record.source, record.keyAt, record.keyLength)
  writer.copy(VALUE)
  writePart(writer, record.source, record.valueAt, record.valueLength)
}

function writePart(writer: TextWriter, source: ByteSource, at: number, length: number): void {
  if (length < 0) writer.copy(NULL)
  else if (!writeString(writer, source, at, length))
    writer.text(`{"base64":"${source.range(at, length).toString('base64')}"}`)
}

/** Returns false, and writes nothing, if the bytes are not UTF-8. */
function writeString(writer: TextWriter, source: ByteSource, at: number, length: number): boolean {
  // Most short texts are ASCII, which escaping shows without a call into Node.
  const isShort = length <= PIECE_BYTES
  if (!isShort && !isUtf8(source.range(at, length))) return false
  const start = writer.length
  let isAscii = true
  writer.byte(QUOTE)
  for (let from = at, end = at + length; from < end; from += PIECE_BYTES)
    isAscii = writeEscaped(writer, source.view, from, Math.min(end, from + PIECE_BYTES))
  writer.byte(QUOTE)
  if (!isShort || isAscii || isUtf8(source.range(at, length))) return true
  writer.length = start
  return false
}

/** Returns whether the bytes are ASCII. */
function writeEscaped(writer: TextWriter, bytes: DataView, from: number, end: number): boolean {
  writer.reserve((end - from) * ESCAPE_BYTES_MAX)
  const { view, bytes: written } = writer.source
  let to = writer.length
  let bits = 0
  for (let at = from; at < end;) {
    let count = 0
    if (at + 4 <= end) {
      const word = bytes.getInt32(at, true)
      view.setInt32(to, word, true)
      bits |= word
      count = plainCountOf(word)
      at += count
      to += count
    }
    if (count === 4) continue
    const byte = bytes.getUint8(at++)
    bits |= byte
    const letter = ESCAPE_LETTERS[byte]!
    if (letter === 0) view.setUint8(to++, byte)
    else {
      view.setUint16(to, BACKSLASH | (letter << 8), true)
      to += 2
      if (letter === LETTER_U) to += written.write(byte.toString(16).padStart(4, '0'), to)
    }
  }
  writer.length = to
  return (bits & 0x8080_8080) === 0
}
