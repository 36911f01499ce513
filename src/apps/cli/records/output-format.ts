// Prints records by the string of `consume --format`, or by the fields of `--show`. Hot: a format is parsed once, and
// its parts write straight into the output's buffer.
import { ByteSource } from '../../../base/lib/byte-source.ts'
import type { TextWriter } from '../../../base/lib/text-writer.ts'
import { type PlacedRecord, RecordPlacer } from '../../../client/placed-record.ts'
import { ENCODINGS, type Encoding, encoded } from './encodings.ts'
import { type FormatPart, invalid, parseFormat } from './format-string.ts'
import { safe, timeOf } from './record-text.ts'

/** This is how a key or a value is printed. `escaped` is for a terminal. */
export type Showing = Encoding | 'escaped' | 'stored'

/** This is what a format knows beside the record. */
export interface Context {
  readonly topic: ByteSource
  readonly partition: number
  /** The record's number in the output, from 1. */
  number: number
  /** It applies to keys and values without a modifier. */
  readonly showing: Showing
}

export type OutputFormat = (writer: TextWriter, record: PlacedRecord, context: Context) => void

/** `--show` prints each of its fields by this format. */
export const SHOWN_FIELDS = { topic: '%t', partition: '%p', offset: '%o', time: '%T{iso}', headers: '%h', key: '%k' }
export type Field = keyof typeof SHOWN_FIELDS

const PARTS: Readonly<Record<string, 'key' | 'value'>> = { k: 'key', s: 'value', v: 'value' }
/** As in kcat, a null key or value has the length -1. rpk's `%V` gives it 0. */
const NUMBERS: Readonly<Record<string, (record: PlacedRecord, context: Context) => number>> = {
  p: (_, { partition }) => partition,
  o: ({ offset }) => offset,
  T: ({ timestampMs }) => timestampMs,
  d: ({ timestampMs }) => timestampMs,
  K: ({ keyLength }) => keyLength,
  S: ({ valueLength }) => valueLength,
  R: ({ valueLength }) => valueLength,
  V: ({ valueLength }) => Math.max(0, valueLength),
  H: ({ headers }) => headers.length,
  i: (_, { number }) => number,
}
const FIELDS = ['t', ...Object.keys(PARTS), ...Object.keys(NUMBERS), 'h'].map((field) => `%${field}`).join(' ')

export function parseOutputFormat(text: string): OutputFormat {
  const parts = parseFormat(text).map(printerOf)
  return (writer, record, context) => {
    for (const part of parts) part(writer, record, context)
  }
}

/** The fields come before the value, separated by tabs. */
export function formatShowing(fields: readonly Field[]): OutputFormat {
  return parseOutputFormat(`${fields.map((field) => `${SHOWN_FIELDS[field]}\t`).join('')}%s\n`)
}

function printerOf(part: FormatPart): OutputFormat {
  if ('literal' in part) {
    const literal = new ByteSource(part.literal)
    const first = part.literal[0]!
    return literal.length === 1 ? (writer) => writer.byte(first) : (writer) => writer.copy(literal)
  }
  const { field, modifier } = part
  if (field === 't' && modifier === undefined) return (writer, _, { topic }) => writer.copy(topic)
  if (field === 'h') return headersPrinter(modifier)
  if (Object.hasOwn(NUMBERS, field)) return numberPrinter(field, modifier ?? (field === 'R' ? 'big32' : 'ascii'))
  if (!Object.hasOwn(PARTS, field)) invalid(`%${field} is not one of ${FIELDS}`)
  const encoding = modifier as Encoding | undefined
  if (encoding !== undefined && !ENCODINGS.includes(encoding))
    invalid(`%${field} takes {hex} or {base64}, not {${modifier}}`)
  return PARTS[field] === 'key'
    ? (writer, { source, keyAt, keyLength }, { showing }) =>
        writePart(writer, source, keyAt, keyLength, encoding ?? showing)
    : (writer, { source, valueAt, valueLength }, { showing }) =>
        writePart(writer, source, valueAt, valueLength, encoding ?? showing)
}

function writePart(writer: TextWriter, source: ByteSource, at: number, length: number, showing: Showing): void {
  if (length <= 0) return
  if (showing === 'stored') writer.copy(source, at, length)
  else if (showing === 'escaped') writer.text(safe(source.range(at, length)))
  else writer.text(encoded(source.range(at, length), showing))
}

/**
 * Alone, `%h` is kcat's list. With braces it is rpk's: a format for each header, whose `%k` and `%v` are the header's.
 */
function headersPrinter(format: string | undefined): OutputFormat {
  const first = parseOutputFormat(format ?? '%k=%v')
  const later = parseOutputFormat(format ?? ',%k=%v')
  const placer = new RecordPlacer()
  return (writer, record, context) => {
    let print = first
    for (const header of record.headers) {
      print(writer, placer.placeHeader(record, header), context)
      print = later
    }
  }
}

function numberPrinter(field: string, modifier: string): OutputFormat {
  const numberOf = NUMBERS[field]!
  if (modifier === 'ascii') return (writer, record, context) => writer.number(numberOf(record, context))
  if (modifier === 'iso' && 'Td'.includes(field)) return timePrinter()
  const [, kind, bits] = /^(big|little|hex)(8|16|32|64)$/.exec(modifier === 'byte' ? 'big8' : modifier) ?? []
  if (kind === undefined)
    invalid(
      `%${field} takes {ascii}, {big32}, {little64}, {hex16} and the like, and a timestamp {iso}, not {${modifier}}`,
    )
  const all = Buffer.alloc(8)
  const bytes = all.subarray(8 - Number(bits) / 8)
  return (writer, record, context) => {
    const value = numberOf(record, context)
    all.writeInt32BE(Math.floor(value / 2 ** 32) | 0, 0)
    all.writeInt32BE(value | 0, 4)
    if (kind === 'hex') writer.text(encoded(bytes, 'hex'))
    else writer.bytes(kind === 'big' ? bytes : bytes.reverse())
  }
}

/** The records of a batch often have one time, so the last text is kept. */
function timePrinter(): OutputFormat {
  let lastMs = Number.NaN
  let text = Buffer.alloc(0)
  return (writer, { timestampMs }) => {
    if (timestampMs !== lastMs) text = Buffer.from(timeOf(timestampMs))
    lastMs = timestampMs
    writer.bytes(text)
  }
}
