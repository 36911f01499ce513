// Writes the schema of a shape in each format.
import type { RecordType, Type } from './shapes.ts'

export const FORMATS = {
  avro: { schemaType: 'AVRO', schemaOf: (shape: RecordType) => JSON.stringify(avroOf(shape)) },
  protobuf: { schemaType: 'PROTOBUF', schemaOf: protobufOf },
  json: { schemaType: 'JSON', schemaOf: (shape: RecordType) => JSON.stringify(jsonSchemaOf(shape)) },
}

export type Format = keyof typeof FORMATS

/** No shape uses a named type twice, so each is defined where it is used. */
function avroOf(type: Type): unknown {
  switch (type.kind) {
    case 'record': {
      const fields = Object.entries(type.fields).map(([name, field]) => ({ name, type: avroOf(field) }))
      return { type: 'record', name: type.name, fields }
    }
    case 'enum':
      return { type: 'enum', name: type.name, symbols: type.symbols }
    case 'timestamp':
      return { type: 'long', logicalType: 'timestamp-millis' }
    case 'optional':
      return ['null', avroOf(type.of)]
    case 'list':
      return { type: 'array', items: avroOf(type.of) }
    case 'map':
      return { type: 'map', values: avroOf(type.of) }
    default:
      return type.kind
  }
}

/** The shape's own message comes first, because that is the one that a producer takes by default. */
function protobufOf(shape: RecordType): string {
  const definitions: string[] = []
  const nameOf = (type: Type): string => {
    switch (type.kind) {
      case 'record': {
        const fields = Object.entries(type.fields).map(([name, field], i) => `${nameOf(field)} ${name} = ${i + 1};`)
        definitions.unshift(`message ${type.name} { ${fields.join(' ')} }`)
        return type.name
      }
      case 'enum':
        definitions.unshift(`enum ${type.name} { ${type.symbols.map((symbol, i) => `${symbol} = ${i};`).join(' ')} }`)
        return type.name
      case 'optional':
        return `optional ${nameOf(type.of)}`
      case 'list':
        return `repeated ${nameOf(type.of)}`
      case 'map':
        return `map<string, ${nameOf(type.of)}>`
      default:
        return PROTOBUF_NAMES[type.kind]
    }
  }
  nameOf(shape)
  const hasTimestamp = definitions.some((definition) => definition.includes(PROTOBUF_NAMES.timestamp))
  const imports = hasTimestamp ? ['import "google/protobuf/timestamp.proto";'] : []
  return ['syntax = "proto3";', ...imports, ...definitions].join('\n')
}

const PROTOBUF_NAMES = {
  string: 'string',
  int: 'int32',
  long: 'int64',
  double: 'double',
  boolean: 'bool',
  timestamp: 'google.protobuf.Timestamp',
}

function jsonSchemaOf(type: Type): object {
  switch (type.kind) {
    case 'record': {
      const fields = Object.entries(type.fields)
      return {
        type: 'object',
        properties: Object.fromEntries(fields.map(([name, field]) => [name, jsonSchemaOf(field)])),
        required: fields.filter(([, { kind }]) => kind !== 'optional').map(([name]) => name),
        additionalProperties: false,
      }
    }
    case 'string':
      return { type: 'string', pattern: type.pattern }
    case 'int':
    case 'long':
    case 'double':
      return { type: type.kind === 'double' ? 'number' : 'integer', minimum: type.least }
    case 'boolean':
      return { type: 'boolean' }
    case 'timestamp':
      // It has no `format`, because validators differ in whether they check one.
      return { type: 'string' }
    case 'enum':
      return { type: 'string', enum: type.symbols }
    case 'optional':
      return jsonSchemaOf(type.of)
    case 'list':
      return { type: 'array', items: jsonSchemaOf(type.of) }
    case 'map':
      return { type: 'object', additionalProperties: jsonSchemaOf(type.of) }
  }
}
