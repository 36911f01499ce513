// A record as a line of JSON: `consume --json` writes it, and `produce --json` reads it. Bytes that are not UTF-8 are
// {"base64": "…"}. Any other JSON that is given as a key or a value is stored as it was written.

import { base64Bytes } from '../../../base/lib/encoded-bytes.ts'
import { NO_TIMESTAMP } from '../../../base/wire/record-batch.ts'
import type { RecordHeader } from '../../../client/records.ts'
import { shownText } from '../table.ts'
import { InputError } from '../terminal.ts'
import { JsonReader } from './json-reader.ts'
import { withoutMark } from './lines.ts'
import type { OutgoingRecord } from './record-sender.ts'

export interface GivenRecord extends OutgoingRecord {
  /** The line names a topic and an offset, so its partition is one of the topic that it was read from. */
  readonly isCopy?: boolean
}

const FIELDS = ['key', 'value', 'headers', 'timestamp', 'partition', 'topic', 'offset']
const HEADER_FIELDS = ['key', 'value']
/** A batch of the default size holds no more, and each takes far more memory than its text. */
const HEADERS_MAX = 1 << 19
const NAME_SHOWN_MAX = 60

/** Returns null for a blank line. Where files were joined, any line may begin with a byte order mark. */
export function recordFromJson(line: Buffer): GivenRecord | null {
  const reader = new JsonReader(withoutMark(line))
  if (reader.peek() === '') return null
  if (reader.peek() !== '{') fail('it is not a JSON object: each line is one record, such as {"value":"a kettle"}')
  let key: Buffer | null = null
  let value: Buffer | null = null
  let headers: RecordHeader[] = []
  let partition: number | null = null
  let timestampMs = NO_TIMESTAMP
  const given = readFields(reader, 'a record', FIELDS, (name) => {
    if (name === 'key') key = readBytes(reader)
    else if (name === 'value') value = readBytes(reader)
    else if (name === 'headers') headers = readHeaders(reader)
    else if (name === 'partition') partition = readInteger(reader, 0, "'partition' is not a partition number")
    else if (name === 'timestamp') {
      timestampMs = readInteger(reader, -1, "'timestamp' is not a number of milliseconds since 1970") ?? NO_TIMESTAMP
    } else reader.raw()
  })
  reader.end()
  if (!given.includes('value')) fail("it has no 'value'; use null for a tombstone")
  const isCopy = given.includes('topic') && given.includes('offset')
  // A record without a timestamp gets the present time.
  return { key, value, headers, partition, isCopy, ...(timestampMs !== NO_TIMESTAMP && { timestampMs }) }
}

/** Reads an object that has each of `known` once at most and nothing else. Returns the names that it has. */
function readFields(reader: JsonReader, what: string, known: readonly string[], read: (name: string) => void) {
  const given: string[] = []
  reader.object((name) => {
    if (!known.includes(name)) {
      fail(`'${shownText(name.slice(0, NAME_SHOWN_MAX))}' is not a field of ${what}, which has ${known.join(', ')}`)
    }
    if (given.includes(name)) fail(`${what} has '${name}' twice`)
    given.push(name)
    read(name)
  })
  return given
}

function readHeaders(reader: JsonReader): RecordHeader[] {
  if (reader.peek() !== '[') fail(`'headers' is not a list of {"key": …, "value": …}`)
  const headers: RecordHeader[] = []
  reader.array(() => {
    if (headers.length === HEADERS_MAX) fail(`it has more than ${HEADERS_MAX} headers`)
    if (reader.peek() !== '{') fail("a header has no 'key'")
    const header = { key: '', value: null as Buffer | null }
    const given = readFields(reader, 'a header', HEADER_FIELDS, (name) => {
      if (name === 'value') header.value = readBytes(reader)
      else header.key = reader.peek() === '"' ? reader.string() : fail("a header's 'key' is not a string")
    })
    if (!given.includes('key')) fail("a header has no 'key'")
    headers.push(header)
  })
  return headers
}

function readInteger(reader: JsonReader, least: number, problem: string): number | null {
  const written = reader.raw().toString()
  if (written === 'null') return null
  const number = Number(written)
  return Number.isSafeInteger(number) && number >= least ? number : fail(problem)
}

function readBytes(reader: JsonReader): Buffer | null {
  const first = reader.peek()
  if (first === '"') return Buffer.from(reader.string())
  const written = reader.raw()
  if (first === 'n') return null
  return (first === '{' && written.includes('"base64"') ? base64In(written) : null) ?? written
}

/** Returns null unless `base64` is the object's only member. */
function base64In(object: Buffer): Buffer | null {
  const reader = new JsonReader(object)
  let memberCount = 0
  let written = null as Buffer | null
  reader.object((name) => {
    const value = reader.raw()
    written = memberCount++ === 0 && name === 'base64' ? value : null
  })
  if (written === null) return null
  const content = new JsonReader(written)
  const text = content.peek() === '"' ? content.string() : fail("'base64' is not a string")
  // The padding may be missing. Bits that are left over show that the text was cut.
  const padded = text.endsWith('=') ? text : text.padEnd(Math.ceil(text.length / 4) * 4, '=')
  return base64Bytes(padded, { lastChunkHandling: 'strict' }) ?? fail("'base64' is truncated, or is not valid base64")
}

function fail(reason: string): never {
  throw new InputError(reason)
}
