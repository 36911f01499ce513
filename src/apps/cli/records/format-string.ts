// Parses the strings of `--format`, which have the fields of kcat and of rpk. Where the two differ, `%T` is kcat's: the
// timestamp.
import { InvalidArgumentError } from 'commander'

export type FormatPart =
  | { readonly literal: Buffer }
  /** `modifier` is the text between the braces after the field, if there are any. */
  | { readonly field: string; readonly modifier: string | undefined }

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '\\': '\\' }
const TOKEN = /\\x([0-9a-fA-F]{2})|\\(.?)|%([%{}])|%(.?)|[^\\%]+/gsuy

export function parseFormat(text: string): FormatPart[] {
  const parts: FormatPart[] = []
  const addLiteral = (bytes: Buffer) => {
    const last = parts.at(-1)
    if (last !== undefined && 'literal' in last)
      parts[parts.length - 1] = { literal: Buffer.concat([last.literal, bytes]) }
    else parts.push({ literal: bytes })
  }
  for (let at = 0; at < text.length;) {
    TOKEN.lastIndex = at
    const [token, hex, escaped, plain, field] = TOKEN.exec(text)!
    at += token.length
    if (hex !== undefined) addLiteral(Buffer.from(hex, 'hex'))
    else if (escaped !== undefined)
      addLiteral(Buffer.from(ESCAPES[escaped] ?? invalid(`${token} is not one of \\n, \\r, \\t, \\\\ and \\xNN`)))
    else if (field === undefined) addLiteral(Buffer.from(plain ?? token))
    else {
      const end = text[at] === '{' ? closingBrace(text, at) : at - 1
      parts.push({ field, modifier: end < at ? undefined : text.slice(at + 1, end) })
      at = end + 1
    }
  }
  return parts
}

function closingBrace(text: string, from: number): number {
  for (let at = from, depth = 0; at < text.length; at++) {
    if (text[at] === '%' && '%{}'.includes(text[at + 1]!)) at++
    else if (text[at] === '{') depth++
    else if (text[at] === '}' && --depth === 0) return at
  }
  return invalid('a { after a field is not closed: write %{ for the character')
}

export function invalid(why: string): never {
  throw new InvalidArgumentError(`${why}.`)
}
