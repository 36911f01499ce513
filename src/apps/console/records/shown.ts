// The one place where the bytes of a record become the text that the console shows, searches and writes to a CSV file.
// Pure.
//
// Invariant: without a schema id, shown text is the stored UTF-8. So a filter may skip such a batch if its bytes lack
// the text.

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
  const shown = shownBytes(readable(record, part), bytesMax)
  const decoded = record.decoded?.[part]
  if (!shown || !decoded) return shown
  return 'json' in decoded
    ? { ...shown, storedBytes: record[part]!.length, schema: { id: decoded.id } }
    : { ...shown, schema: decoded }
}

function readable(record: StoredRecord, part: RecordPart): Uint8Array | null {
  const decoded = record.decoded?.[part]
  return decoded && 'json' in decoded ? Buffer.from(decoded.json) : record[part]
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
    matchesDecoded(record) {
      const headers = record.headers.flatMap(({ key, value }) => [key, value])
      const parts = { key: [readable(record, 'key')], value: [readable(record, 'value')], headers }
      return terms.every(({ isIn, place }) =>
        (place === 'any' ? Object.values(parts).flat() : parts[place]).some(
          (part) => part !== null && isIn(Buffer.from(part)),
        ),
      )
    },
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

function exactFinder(text: string): (bytes: Buffer) => boolean {
  const wanted = Buffer.from(text)
  return (bytes) => bytes.includes(wanted)
}

/** The pattern has the UTF-8 of each letter in both cases, so the bytes need no decoding. */
function caselessFinder(text: string): (bytes: Buffer) => boolean {
  const escaped = (letter: string) => Buffer.from(letter).toString('hex').replace(/../g, '\\x$&')
  const letters = Array.from(text, (letter) => new Set([letter, letter.toLowerCase(), letter.toUpperCase()]))
  const pattern = new RegExp(letters.map((cases) => `(?:${Array.from(cases, escaped).join('|')})`).join(''))
  return (bytes) => pattern.test(bytes.toString('latin1'))
}
