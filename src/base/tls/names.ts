// Converts between X.500 names and their text in RFC 2253, as Java writes it. ACLs name users by that text, to the
// letter.
import { isUtf8 } from 'node:buffer'
import {
  type Asn1,
  bytesOf,
  decode,
  encode,
  isUniversal,
  oid,
  oidOf,
  partsOf,
  sequence,
  Tag,
  universal,
} from './asn1.ts'

/** Java writes every other attribute as its identifier, with the value in hexadecimal. */
const KEYWORDS: ReadonlyMap<string, string> = new Map([
  ['2.5.4.3', 'CN'],
  ['2.5.4.6', 'C'],
  ['2.5.4.7', 'L'],
  ['2.5.4.8', 'ST'],
  ['2.5.4.9', 'STREET'],
  ['2.5.4.10', 'O'],
  ['2.5.4.11', 'OU'],
  ['0.9.2342.19200300.100.1.1', 'UID'],
  ['0.9.2342.19200300.100.1.25', 'DC'],
])
const IDS = new Map(Array.from(KEYWORDS, ([id, keyword]) => [keyword, id]))
const BYTE_STRINGS = [Tag.Utf8String, Tag.PrintableString, Tag.T61String, Tag.Ia5String, Tag.GeneralString]

/** Throws if the bytes are no certificate. */
export function subjectOf(certificate: Uint8Array): Asn1 {
  const fields = partsOf(partsOf(decode(certificate))[0])
  // The version comes before the serial number, unless it is 1.
  return sequence(...partsOf(fields[isUniversal(fields[0], Tag.Integer) ? 4 : 5]))
}

export function formatName(name: Asn1): string {
  return partsOf(name)
    .map((part) => partsOf(part).map(formatAttribute).join('+'))
    .reverse()
    .join(',')
}

function formatAttribute(attribute: Asn1): string {
  const [type, value] = partsOf(attribute)
  const keyword = KEYWORDS.get(oidOf(type))
  const text = keyword === undefined ? null : textOf(value!)
  return `${keyword ?? oidOf(type)}=${text === null ? `#${encode(value!).toString('hex')}` : escaped(text)}`
}

/** Java 17 reads every string as UTF-8, and garbles those in UCS-2 or ISO-8859-1. They are read as what they are. */
function textOf(value: Asn1): string | null {
  if (isUniversal(value, Tag.BmpString) && typeof value.value === 'string') return value.value
  if (!BYTE_STRINGS.some((tag) => isUniversal(value, tag))) return null
  const bytes = bytesOf(value)
  return bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1')
}

function escaped(text: string): string {
  const isBlank = (character: string) => character === ' ' || character === '\r'
  const characters = [...text]
  const first = characters.findIndex((each) => !isBlank(each))
  const last = characters.findLastIndex((each) => !isBlank(each))
  return characters
    .map((each, at) =>
      each === '\0' ? '\\00' : at < first || at > last || ',=+<>#;"\\'.includes(each) ? `\\${each}` : each,
    )
    .join('')
}

/** Takes a name such as `CN=alice,O=Example`. A text that does not begin with a keyword is the common name. */
export function parseName(text: string): Asn1 {
  if (!IDS.has(/^(\w+)=/.exec(text)?.[1] ?? '')) return sequence(partOf('CN', text))
  const parts = text.match(/(?:\\.|[^\\,])+/gs)!.map((part) => {
    const [, keyword = '', value = ''] = /^\s*(\w+)=(.*)$/s.exec(part) ?? []
    return partOf(keyword, value.replace(/\\(.)/gs, '$1'))
  })
  return sequence(...parts.reverse())
}

function partOf(keyword: string, value: string): Asn1 {
  const id = IDS.get(keyword)
  if (id === undefined || value === '') {
    throw new Error(`a subject is a name, or parts such as CN=alice,O=Example with ${[...IDS.keys()].join(', ')}`)
  }
  const tag = keyword === 'C' ? Tag.PrintableString : keyword === 'DC' ? Tag.Ia5String : Tag.Utf8String
  return universal(Tag.Set, [sequence(oid(id), universal(tag, Buffer.from(value)))])
}
