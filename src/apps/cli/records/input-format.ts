// Splits a line into a record by the string of `produce --format`. A field reaches to the first occurrence of the text
// that follows it.
import { InputError } from '../terminal.ts'
import { decoded, ENCODINGS, type Encoding } from './encodings.ts'
import { invalid, parseFormat } from './format-string.ts'

export interface LineFields {
  key?: Buffer
  value?: Buffer
  partition?: number
  timestampMs?: number
}

/** `encoding` is that of keys and values without a modifier. */
export type InputFormat = (line: Buffer, encoding: Encoding | undefined) => LineFields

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
  return (line, encoding) => {
    const fields: LineFields = {}
    let at = 0
    for (const [i, part] of parts.entries()) {
      if ('literal' in part) {
        if (!part.literal.equals(line.subarray(at, at + part.literal.length))) throw mismatch(part.literal)
        at += part.literal.length
        continue
      }
      const { literal } = (parts[i + 1] ?? {}) as { literal?: Buffer }
      // The text at the end of the format is at the end of the line.
      const end =
        literal === undefined
          ? line.length
          : i + 2 === parts.length
            ? line.length - literal.length
            : line.indexOf(literal, at)
      if (end < at) throw mismatch(literal!)
      const name = NAMES[part.field]!
      const bytes = line.subarray(at, end)
      if (name === 'key' || name === 'value')
        fields[name] = decoded(bytes, (part.modifier as Encoding | undefined) ?? encoding)
      else if (/^\d{1,15}$/.test(`${bytes}`)) fields[name] = Number(`${bytes}`)
      else throw new InputError(`its %${part.field} is not a number`)
      at = end
    }
    return fields
  }
}

function mismatch(literal: Buffer): InputError {
  return new InputError(`it lacks the ${JSON.stringify(`${literal}`)} of --format`)
}
