// Generates .proto files, and loads their descriptors for the oracle.
import { createFileRegistry, type FileRegistry, fromBinary } from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import type { Schema } from '../../../../src/services/registry/format/schema.ts'
import type { Codec } from '../codec.ts'
import { parse } from '../generated.ts'
import type { Choices } from './seeds.ts'

type Syntax = 'proto2' | 'proto3' | '2023'

const KEYS = 'int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string'.split(' ')
const SCALARS = [...KEYS, 'bytes', 'float', 'double']
const WRAPPERS = 'Double Float Int64 UInt64 Int32 UInt32 Bool String Bytes'.split(' ').map((name) => `${name}Value`)
export const WELL_KNOWN = ['Any', 'Timestamp', 'Duration', 'FieldMask', 'Struct', 'Value', 'ListValue', 'Empty']
  .concat(WRAPPERS)
  .map((name) => `google.protobuf.${name}`)
const FILES = [
  wkt.file_google_protobuf_any,
  wkt.file_google_protobuf_duration,
  wkt.file_google_protobuf_empty,
  wkt.file_google_protobuf_field_mask,
  wkt.file_google_protobuf_struct,
  wkt.file_google_protobuf_timestamp,
  wkt.file_google_protobuf_wrappers,
].map(({ proto }) => proto)
export const IMPORTS = FILES.map(({ name }) => `import "${name}";`).join(' ')
/** A tag takes another byte at 16, 2048 and 262144, and needs all 32 bits from 268435456. */
const NUMBERS = [1, 2, 3, 4, 5, 6, 7, 8, 9, 15, 16, 17, 2047, 2048, 262_144]
const HIGH_NUMBERS = [268_435_456, 536_870_911]
/** No generated message has this field. */
export const UNKNOWN_NUMBER = 77

/** These are the messages of a generated file that a record may be, with the bytes of their positions. */
export const ROOTS: Readonly<Record<string, readonly number[]>> = {
  'shop.Order': [0],
  'shop.Order.Line': [4, 0, 0],
  'shop.Basket': [2, 2],
}

export interface Generated {
  schema: Schema & Codec
  registry: FileRegistry
  text: string
}

export function loaded(text: string, imports: Record<string, string> = {}): Generated {
  const references = Object.entries(imports).map(([name, each]) => [name, parse('PROTOBUF', each)] as const)
  const schema = parse('PROTOBUF', text, Object.fromEntries(references))
  const descriptorOf = (each: Schema) =>
    fromBinary(wkt.FileDescriptorProtoSchema, Buffer.from(each.serialized!(), 'base64'))
  const files = [...FILES, ...references.map(([name, each]) => Object.assign(descriptorOf(each), { name }))]
  const registry = createFileRegistry(descriptorOf(schema), (path) => files.find(({ name }) => name === path))
  return { schema, registry, text: [text.replace(IMPORTS, ''), ...Object.values(imports)].join('\n') }
}

export function generatedFile(c: Choices): Generated {
  const syntaxes = ['proto3', 'proto3', 'proto2', '2023'] as const
  const syntax = c.oneOf(syntaxes)
  const depotSyntax = c.oneOf(syntaxes)
  const depot = `${headOf(depotSyntax)} package depot; ${enumOf(c, depotSyntax)}
    message Item { ${fieldsOf(c, depotSyntax, ['Item'], NUMBERS)} }`
  const messages = [...Object.keys(ROOTS), 'depot.Item', 'google.protobuf.Any', ...c.some(3, 6, WELL_KNOWN)]
  const fields = (numbers: number[]) => fieldsOf(c, syntax, messages, numbers)
  // The oracle writes extensions last, so they have the highest numbers.
  const extensions = c.list(1, 3, (i) => {
    const label = c.chance(3) ? 'repeated' : syntax === 'proto2' ? 'optional' : ''
    return `${label} ${c.oneOf([...SCALARS, 'Kind', 'depot.Item'])} more_${i} = ${300_000 + i};`
  })
  const isExtended = syntax !== 'proto3'
  const text = `${headOf(syntax)} package shop; ${IMPORTS} import "depot.proto"; ${enumOf(c, syntax)}
    message Order {
      message Line { ${fields([...NUMBERS, ...HIGH_NUMBERS])} }
      ${fields(NUMBERS)} ${isExtended ? 'extensions 300000 to max;' : ''}
    }
    message Basket { ${fields([...NUMBERS, ...HIGH_NUMBERS])} }
    ${isExtended ? `extend Order { ${extensions.join(' ')} }` : ''}`
  return loaded(text, { 'depot.proto': depot })
}

function headOf(syntax: Syntax): string {
  return `${syntax === '2023' ? 'edition' : 'syntax'} = "${syntax}";`
}

function enumOf(c: Choices, syntax: Syntax): string {
  const option = syntax === '2023' && c.chance(2) ? 'option features.enum_type = CLOSED;' : ''
  return `enum Kind { ${option} NONE = 0; CUP = 1; KETTLE = 300; BROKEN = -1; LAST = 2147483647; }`
}

function fieldsOf(c: Choices, syntax: Syntax, messages: string[], allNumbers: number[]): string {
  const numbers = c.shuffled(allNumbers)
  const anyType = () => c.oneOf(c.oneOf([SCALARS, SCALARS, SCALARS, ['Kind'], messages, messages]))
  const field = (head: string, options: string[] = []) => {
    const number = numbers.pop()!
    const all = [...c.some(0, 1, options), ...(c.chance(9) ? [`json_name = "other ${number}"`] : [])]
    const name = c.oneOf(['f', 'unit_price_', 'camelCase']) + number
    return `${head} ${name} = ${number}${all.length > 0 ? ` [${all.join(', ')}]` : ''};`
  }
  const member = () => {
    const type = anyType()
    const isMessage = messages.includes(type)
    const isPackable = !isMessage && type !== 'string' && type !== 'bytes'
    const delimited = syntax === '2023' && isMessage ? ['features.message_encoding = DELIMITED'] : []
    const choice = c.below(8)
    if (choice === 0) return field(`map<${c.oneOf(KEYS)}, ${type}>`)
    if (choice === 1) return `oneof choice${numbers.length} { ${field(type, delimited)} ${field(anyType())} }`
    if (choice === 2 || choice === 3) {
      const packing = {
        proto2: 'packed = true',
        proto3: 'packed = false',
        2023: 'features.repeated_field_encoding = EXPANDED',
      }
      return field(`repeated ${type}`, isPackable ? [packing[syntax]] : delimited)
    }
    if (syntax === 'proto3') return field(choice === 4 ? `optional ${type}` : type)
    if (syntax === '2023') {
      const presence = `features.field_presence = ${type === 'Kind' || c.chance(3) ? 'LEGACY_REQUIRED' : 'IMPLICIT'}`
      return field(type, isMessage ? delimited : [presence])
    }
    if (choice === 4) {
      const number = numbers.pop()!
      return `${c.oneOf(['optional', 'repeated'])} group Part${number} = ${number} { optional ${type} inner = 1; }`
    }
    // A required message could require itself.
    const label = !isMessage && c.chance(3) ? 'required' : 'optional'
    return field(`${label} ${type}`, /\d\d$/.test(type) ? ['default = 7'] : [])
  }
  return c.list(2, 7, member).join(' ')
}
