// Prints records by the string of `consume --format`.
import type { FetchedRecord, RecordHeader } from '../../../client/records.ts'
import { ENCODINGS, type Encoding, encoded } from './encodings.ts'
import { type FormatPart, invalid, parseFormat } from './format-string.ts'
import { timeOf } from './record-text.ts'

export interface Printed {
  readonly topic: string
  readonly partition: number
  readonly record: FetchedRecord
  /** The record's number in the output, from 1. */
  readonly number: number
  /** Makes a key or a value without a modifier fit for the output. */
  readonly shown: (bytes: Uint8Array) => Uint8Array
}

export type OutputFormat = (printed: Printed) => Uint8Array

const NOTHING = Buffer.alloc(0)
const BYTES: Readonly<Record<string, (printed: Printed) => Uint8Array | null>> = {
  k: ({ record }) => record.key,
  s: ({ record }) => record.value,
  v: ({ record }) => record.value,
}
/** As in kcat, a null key or value has the length -1. rpk's `%V` gives it 0. */
const NUMBERS: Readonly<Record<string, (printed: Printed) => number>> = {
  p: ({ partition }) => partition,
  o: ({ record }) => record.offset,
  T: ({ record }) => record.timestampMs,
  d: ({ record }) => record.timestampMs,
  K: ({ record }) => record.key?.length ?? -1,
  S: ({ record }) => record.value?.length ?? -1,
  R: ({ record }) => record.value?.length ?? -1,
  V: ({ record }) => record.value?.length ?? 0,
  H: ({ record }) => record.headers.length,
  i: ({ number }) => number,
}
const FIELDS = ['t', ...Object.keys(BYTES), ...Object.keys(NUMBERS), 'h'].map((field) => `%${field}`).join(' ')

export function parseOutputFormat(text: string): OutputFormat {
  const parts = parseFormat(text).map(printerOf)
  return (printed) => Buffer.concat(parts.map((part) => part(printed)))
}

function printerOf(part: FormatPart): OutputFormat {
  if ('literal' in part) return () => part.literal
  const { field, modifier } = part
  if (field === 't' && modifier === undefined) return ({ topic }) => Buffer.from(topic)
  if (field === 'h') return headersPrinter(modifier)
  if (Object.hasOwn(NUMBERS, field)) {
    const write = numberWriter(field, modifier ?? (field === 'R' ? 'big32' : 'ascii'))
    return (printed) => write(NUMBERS[field]!(printed))
  }
  if (!Object.hasOwn(BYTES, field)) invalid(`%${field} is not one of ${FIELDS}`)
  if (modifier !== undefined && !ENCODINGS.includes(modifier as Encoding))
    invalid(`%${field} takes {hex} or {base64}, not {${modifier}}`)
  return (printed) => {
    const bytes = BYTES[field]!(printed) ?? NOTHING
    return modifier === undefined ? printed.shown(bytes) : encoded(bytes, modifier as Encoding)
  }
}

/**
 * Alone, `%h` is kcat's list. With braces it is rpk's: a format for each header, whose `%k` and `%v` are the header's.
 */
function headersPrinter(format: string | undefined): OutputFormat {
  const first = parseOutputFormat(format ?? '%k=%v')
  const later = parseOutputFormat(format ?? ',%k=%v')
  const asRecord = ({ key, keyBytes = Buffer.from(key), value }: RecordHeader) => ({
    key: keyBytes,
    value,
    headers: [],
  })
  return (printed) =>
    Buffer.concat(
      printed.record.headers.map((header, i) =>
        (i === 0 ? first : later)({ ...printed, record: { ...printed.record, ...asRecord(header) } }),
      ),
    )
}

function numberWriter(field: string, modifier: string): (value: number) => Uint8Array {
  if (modifier === 'ascii') return (value) => Buffer.from(`${value}`)
  if (modifier === 'iso' && 'Td'.includes(field)) return (value) => Buffer.from(timeOf(value))
  const [, kind, bits] = /^(big|little|hex)(8|16|32|64)$/.exec(modifier === 'byte' ? 'big8' : modifier) ?? []
  if (kind === undefined)
    invalid(
      `%${field} takes {ascii}, {big32}, {little64}, {hex16} and the like, and a timestamp {iso}, not {${modifier}}`,
    )
  return (value) => {
    const all = Buffer.alloc(8)
    all.writeInt32BE(Math.floor(value / 2 ** 32) | 0, 0)
    all.writeInt32BE(value | 0, 4)
    const bytes = all.subarray(8 - Number(bits) / 8)
    return kind === 'hex' ? encoded(bytes, 'hex') : kind === 'big' ? bytes : bytes.reverse()
  }
}
