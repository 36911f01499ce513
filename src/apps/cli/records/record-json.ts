// A record as a line of JSON: `consume --json` writes it, and `produce --json` reads it. Bytes that are not UTF-8 are
// {"base64": "…"}. Any other JSON that is given as a key or a value is stored as it was written.

import { ByteSource } from '../../../base/lib/byte-source.ts'
import { base64Bytes } from '../../../base/lib/encoded-bytes.ts'
import { NO_TIMESTAMP } from '../../../base/wire/record-batch.ts'
import type { RecordHeader } from '../../../client/records.ts'
import { shownText } from '../table.ts'
import { InputError } from '../terminal.ts'
import { ARRAY, END, JsonReader, NULL, OBJECT, STRING } from './json-reader.ts'
import { afterMark } from './lines.ts'
import type { OutgoingRecord } from './record-sender.ts'

export interface GivenRecord extends OutgoingRecord {
  /** The line names a topic and an offset, so its partition is one of the topic that it was read from. */
  readonly isCopy?: boolean
}

const FIELDS = ['key', 'value', 'headers', 'timestamp', 'partition', 'topic', 'offset']
const HEADER_FIELDS = ['key', 'value']
const BASE64_FIELDS = ['base64']
const BASE64_NAME = Buffer.from('"base64"')
const NO_HEADERS: readonly RecordHeader[] = []
/** A set of fields has a bit for each, by its index. */
const KEY_BIT = 1
const VALUE_BIT = 2
const COPY_BITS = (1 << FIELDS.indexOf('topic')) | (1 << FIELDS.indexOf('offset'))
/** A batch of the default size holds no more, and each takes far more memory than its text. */
const HEADERS_MAX = 1 << 19
const NAME_SHOWN_MAX = 60

/** The line must be UTF-8. Returns null for a blank one. Where files were joined, any may have a byte order mark. */
export function recordFromJson(source: ByteSource, from = 0, end = source.length): GivenRecord | null {
  const reader = new JsonReader(source, afterMark(source, from, end), end)
  if (reader.peek() === END) return null
  if (reader.peek() !== OBJECT) fail('it is not a JSON object: each line is one record, such as {"value":"a kettle"}')
  let key: Buffer | null = null
  let value: Buffer | null = null
  let headers = NO_HEADERS
  let partition: number | null = null
  let timestampMs = NO_TIMESTAMP
  let given = 0
  for (let hasMore = reader.enter(OBJECT); hasMore; hasMore = reader.hasMore(OBJECT)) {
    const name = reader.name(FIELDS)
    given = withField(given, name, 'a record', FIELDS)
    if (name === 'key') key = readBytes(reader)
    else if (name === 'value') value = readBytes(reader)
    else if (name === 'headers') headers = readHeaders(reader)
    else if (name === 'partition') partition = readInteger(reader, 0, "'partition' is not a partition number")
    else if (name === 'timestamp') {
      timestampMs = readInteger(reader, -1, "'timestamp' is not a number of milliseconds since 1970") ?? NO_TIMESTAMP
    } else reader.skip()
  }
  reader.end()
  if ((given & VALUE_BIT) === 0) fail("it has no 'value'; use null for a tombstone")
  const isCopy = (given & COPY_BITS) === COPY_BITS
  // A record without a timestamp gets the present time.
  return { key, value, headers, partition, timestampMs: timestampMs === NO_TIMESTAMP ? undefined : timestampMs, isCopy }
}

/** Returns the set with one more field. An object has each of `known` once at most, and nothing else. */
function withField(given: number, name: string, what: string, known: readonly string[]): number {
  const index = known.indexOf(name)
  if (index < 0)
    fail(`'${shownText(name.slice(0, NAME_SHOWN_MAX))}' is not a field of ${what}, which has ${known.join(', ')}`)
  if ((given & (1 << index)) !== 0) fail(`${what} has '${name}' twice`)
  return given | (1 << index)
}

function readHeaders(reader: JsonReader): RecordHeader[] {
  if (reader.peek() !== ARRAY) fail(`'headers' is not a list of {"key": …, "value": …}`)
  const headers: RecordHeader[] = []
  for (let hasMore = reader.enter(ARRAY); hasMore; hasMore = reader.hasMore(ARRAY)) {
    if (headers.length === HEADERS_MAX) fail(`it has more than ${HEADERS_MAX} headers`)
    headers.push(readHeader(reader))
  }
  return headers
}

function readHeader(reader: JsonReader): RecordHeader {
  if (reader.peek() !== OBJECT) fail("a header has no 'key'")
  const header = { key: '', value: null as Buffer | null }
  let given = 0
  for (let hasMore = reader.enter(OBJECT); hasMore; hasMore = reader.hasMore(OBJECT)) {
    const name = reader.name(HEADER_FIELDS)
    given = withField(given, name, 'a header', HEADER_FIELDS)
    if (name === 'value') header.value = readBytes(reader)
    else header.key = reader.peek() === STRING ? reader.string().toString() : fail("a header's 'key' is not a string")
  }
  return (given & KEY_BIT) === 0 ? fail("a header has no 'key'") : header
}

function readInteger(reader: JsonReader, least: number, problem: string): number | null {
  const number = reader.number()
  return number === null || (Number.isSafeInteger(number) && number >= least) ? number : fail(problem)
}

function readBytes(reader: JsonReader): Buffer | null {
  const first = reader.peek()
  if (first === STRING) return reader.string()
  const written = reader.raw()
  if (first === NULL) return null
  return (first === OBJECT && written.includes(BASE64_NAME) ? base64In(written) : null) ?? written
}

/** Returns null unless `base64` is the object's only member. */
function base64In(object: Buffer): Buffer | null {
  const reader = new JsonReader(new ByteSource(object))
  let written: Buffer | null = null
  for (let hasMore = reader.enter(OBJECT), i = 0; hasMore; hasMore = reader.hasMore(OBJECT), i++) {
    const name = reader.name(BASE64_FIELDS)
    const value = reader.raw()
    written = i === 0 && name === 'base64' ? value : null
  }
  if (written === null) return null
  const content = new JsonReader(new ByteSource(written))
  const text = content.peek() === STRING ? content.string().toString() : fail("'base64' is not a string")
  // The padding may be missing. Bits that are left over show that the text was cut.
  const padded = text.endsWith('=') ? text : text.padEnd(Math.ceil(text.length / 4) * 4, '=')
  return base64Bytes(padded, { lastChunkHandling: 'strict' }) ?? fail("'base64' is truncated, or is not valid base64")
}

function fail(reason: string): never {
  throw new InputError(reason)
}
