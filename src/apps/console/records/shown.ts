// The one place where the bytes of a record become the text that the console shows, searches and writes to a CSV file.
// Pure.
//
// Invariant: without a schema id, shown text is the stored UTF-8. So a filter may skip such a batch if its bytes lack
// the text.

import { bufferOf } from '../../../base/lib/buffer-of.ts'
import type { ShownBytes } from '../../../base/model/shown-bytes.ts'
import type { RecordPart } from '../../../base/wire/schema-id.ts'
import type { FetchedRecord } from '../../../client/records.ts'
import { shownBytes } from '../../../client/shown-bytes.ts'
import type { Decoded } from '../../../services/registry/record-codecs.ts'
import type { Query } from '../query.ts'
import type { DecodedParts, Filter, StoredRecord } from './partition-reader.ts'
import type { Message } from './responses.ts'

/** The limits for each key, value and header of a message. */
export interface Size {
  readonly bytesMax: number
  readonly headersMax: number
}

type Finder = (part: Uint8Array | string) => boolean

interface Term {
  readonly isIn: Finder
  readonly place: 'any' | 'headers' | RecordPart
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
  const decoded = record.decoded?.[part]
  const readable = textOf(decoded) ?? record[part]
  const shown = shownBytes(typeof readable === 'string' ? Buffer.from(readable) : readable, bytesMax)
  if (!shown || !decoded) return shown
  return 'value' in decoded
    ? { ...shown, storedBytes: record[part]!.length, schema: { id: decoded.id } }
    : { ...shown, schema: decoded }
}

function textOf(decoded: Decoded | null | undefined): string | null {
  return decoded && 'value' in decoded ? decoded.value : null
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
    matches(record, decoded) {
      for (const term of terms) if (!hasTerm(record, decoded, term)) return false
      return true
    },
  }
}

function hasTerm(record: FetchedRecord, decoded: DecodedParts | undefined, { isIn, place }: Term) {
  const isAnywhere = place === 'any'
  if ((isAnywhere || place === 'key') && has(textOf(decoded?.key) ?? record.key, isIn)) return true
  if ((isAnywhere || place === 'value') && has(textOf(decoded?.value) ?? record.value, isIn)) return true
  if (!isAnywhere && place !== 'headers') return false
  for (const header of record.headers) if (isIn(header.keyBytes ?? header.key) || has(header.value, isIn)) return true
  return false
}

function has(part: Uint8Array | string | null, isIn: Finder): boolean {
  return part !== null && isIn(part)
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
