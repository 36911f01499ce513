// Splits a line into a record by the string of `produce --format`. A field reaches to the first occurrence of the text
// that follows it.
import type { ByteSource } from '../../../base/lib/byte-source.ts'
import { InputError } from '../terminal.ts'
import { decoded, ENCODINGS, type Encoding } from './encodings.ts'
import { invalid, parseFormat } from './format-string.ts'
import { hasAt, indexIn } from './lines.ts'

/** A field is undefined if the format lacks it. */
export interface LineFields {
  key: Buffer | undefined
  value: Buffer | undefined
  partition: number | undefined
  timestampMs: number | undefined
}

/** `encoding` is that of keys and values without a modifier. */
export type InputFormat = (source: ByteSource, from: number, end: number, encoding: Encoding | undefined) => LineFields

const DIGITS_MAX = 15
const ZERO = 0x30
const NAMES: Readonly<Record<string, keyof LineFields>> = {
  k: 'key',
  s: 'value',
  v: 'value',
  p: 'partition',
  T: 'timestampMs',
  d: 'timestampMs',
}

export function parseInputFormat(text: string): InputFormat {
  const parts = parseFormat(text.replace(/(?:(?<!\\)\\n|\n)$/, ''))
  const names = parts.flatMap((part) =>
    'field' in part ? [NAMES[part.field] ?? invalid(`%${part.field} is not one of %k %s %v %p %T %d`)] : [],
  )
  if (!names.includes('value') && !names.includes('key')) invalid('It has neither %v nor %k')
  if (new Set(names).size < names.length) invalid('It has a field twice')
  for (const [i, part] of parts.entries()) {
    if ('literal' in part) {
      if (part.literal.includes('\n')) invalid('It describes one line, so \\n may stand only at its end')
    } else if ('field' in (parts[i + 1] ?? {})) invalid(`Nothing separates %${part.field} from the next field`)
    else if (
      part.modifier !== undefined &&
      !('ksv'.includes(part.field) && ENCODINGS.includes(part.modifier as Encoding))
    )
      invalid(`%${part.field} does not take {${part.modifier}}`)
  }
  const literalAt = (i: number) => (parts[i] as { literal?: Buffer } | undefined)?.literal
  const prefix = literalAt(0)
  const steps = parts.flatMap((part, i) =>
    'field' in part
      ? [{ ...part, name: NAMES[part.field]!, after: literalAt(i + 1), isLast: i + 2 >= parts.length }]
      : [],
  )
  return (source, from, lineEnd, encoding) => {
    const fields: LineFields = { key: undefined, value: undefined, partition: undefined, timestampMs: undefined }
    let at = pastLiteral(source, prefix, from, lineEnd)
    for (const { field, modifier, name, after, isLast } of steps) {
      // The text at the end of the format is at the end of the line.
      const end = isLast ? lineEnd - (after?.length ?? 0) : indexIn(source, after!, at, lineEnd)
      if (end < at) throw mismatch(after!)
      const own = (modifier as Encoding | undefined) ?? encoding
      if (name === 'key') fields.key = decoded(source.range(at, end - at), own)
      else if (name === 'value') fields.value = decoded(source.range(at, end - at), own)
      else fields[name] = numberIn(source, at, end, field)
      at = pastLiteral(source, after, end, lineEnd)
    }
    return fields
  }
}

function pastLiteral(source: ByteSource, literal: Buffer | undefined, at: number, end: number): number {
  if (literal === undefined) return at
  if (!hasAt(source, literal, at, end)) throw mismatch(literal)
  return at + literal.length
}

function numberIn({ bytes }: ByteSource, from: number, end: number, field: string): number {
  let number = end > from && end - from <= DIGITS_MAX ? 0 : Number.NaN
  for (let at = from; at < end; at++) {
    const digit = bytes[at]! - ZERO
    number = digit >= 0 && digit <= 9 ? 10 * number + digit : Number.NaN
  }
  if (Number.isNaN(number)) throw new InputError(`its %${field} is not a number`)
  return number
}

function mismatch(literal: Buffer): InputError {
  return new InputError(`it lacks the ${JSON.stringify(`${literal}`)} of --format`)
}
