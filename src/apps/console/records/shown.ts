// The one place where the bytes of a record become the text that the console shows, searches and writes to a CSV file.
// Pure.
//
// Invariant: without a schema id, shown text is the stored UTF-8. So a filter may skip such a batch if its bytes lack
// the text.

import { bufferOf } from '../../../base/lib/buffer-of.ts'
import type { ShownBytes } from '../../../base/model/shown-bytes.ts'
import type { RecordPart } from '../../../base/wire/schema-id.ts'
import { shownBytes } from '../../../client/shown-bytes.ts'
import type { Query } from '../query.ts'
import type { Filter, StoredRecord } from './partition-reader.ts'
import type { Message } from './responses.ts'

/** The limits for each key, value and header of a message. */
export interface Size {
  readonly bytesMax: number
  readonly headersMax: number
}

type Finder = (part: Uint8Array | string) => boolean

export function messageFrom(record: StoredRecord, { bytesMax, headersMax }: Size): Message {
  const { partition, offset, timestampMs, headers, transaction } = record
  return {
    partition,
    offset,
    timestampMs: timestampMs < 0 ? null : timestampMs,
    key: shownPart(record, 'key', bytesMax),
    value: shownPart(record, 'value', bytesMax),
    headers: headers
      .slice(0, headersMax)
      .map((header) => ({ name: header.key.slice(0, bytesMax), value: shownBytes(header.value, bytesMax) })),
    headerCount: headers.length,
    ...(transaction !== null && { transaction }),
  }
}

function shownPart(record: StoredRecord, part: RecordPart, bytesMax: number): ShownBytes | null {
  const readable = readablePart(record, part)
  const shown = shownBytes(typeof readable === 'string' ? Buffer.from(readable) : readable, bytesMax)
  const decoded = record.decoded?.[part]
  if (!shown || !decoded) return shown
  return 'value' in decoded
    ? { ...shown, storedBytes: record[part]!.length, schema: { id: decoded.id } }
    : { ...shown, schema: decoded }
}

function readablePart(record: StoredRecord, part: RecordPart): Uint8Array | string | null {
  const decoded = record.decoded?.[part]
  return decoded && 'value' in decoded ? decoded.value : record[part]
}

/** Returns null if the query asks for all records. A record must match both `key` and `text`. */
export function filterOf(query: Query): Filter | null {
  const finderOf = query.choice('case', ['match', 'ignore']) === 'match' ? exactFinder : caselessFinder
  const place = query.choice('in', ['any', 'key', 'value', 'headers'])
  const terms = [{ text: query.text('key'), place: 'key' } as const, { text: query.text('text'), place }]
    .filter(({ text }) => text !== '')
    .map(({ text, place }) => ({ isIn: finderOf(text), place }))
  if (terms.length === 0) return null
  return {
    mayMatch: (batch) => terms.every(({ isIn }) => isIn(batch)),
    matchesDecoded: (record) =>
      terms.every(({ isIn, place }) => {
        const has = (part: Uint8Array | string | null) => part !== null && isIn(part)
        const looksIn = (part: typeof place) => place === 'any' || place === part
        if (looksIn('key') && has(readablePart(record, 'key'))) return true
        if (looksIn('value') && has(readablePart(record, 'value'))) return true
        return looksIn('headers') && record.headers.some(({ key, value }) => has(key) || has(value))
      }),
    matches: (batch, cursor) =>
      terms.every(({ isIn, place }) => {
        const has = (at: number, length: number) => length > 0 && isIn(batch.subarray(at, at + length))
        const looksIn = (part: typeof place) => place === 'any' || place === part
        if (looksIn('key') && has(cursor.keyOffset, cursor.keyLength)) return true
        if (looksIn('value') && has(cursor.valueOffset, cursor.valueLength)) return true
        while (looksIn('headers') && cursor.nextHeader()) {
          if (has(cursor.headerKeyOffset, cursor.headerKeyLength)) return true
          if (has(cursor.headerValueOffset, cursor.headerValueLength)) return true
        }
        return false
      }),
  }
}

function exactFinder(text: string): Finder {
  const wanted = Buffer.from(text)
  return (part) => (typeof part === 'string' ? part.includes(text) : bufferOf(part).includes(wanted))
}

/** The pattern for bytes has the UTF-8 of each letter in both cases, so they need no decoding. */
function caselessFinder(text: string): Finder {
  const letters = Array.from(text, (letter) => new Set([letter, letter.toLowerCase(), letter.toUpperCase()]))
  const patternOf = (escaped: (letter: string) => string) =>
    new RegExp(letters.map((cases) => `(?:${Array.from(cases, escaped).join('|')})`).join(''))
  const inText = patternOf(RegExp.escape)
  const inBytes = patternOf((letter) => Buffer.from(letter).toString('hex').replace(/../g, '\\x$&'))
  return (part) => (typeof part === 'string' ? inText.test(part) : inBytes.test(bufferOf(part).toString('latin1')))
}
