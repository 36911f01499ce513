// Chooses the format of a schema.
import { AvroSchema } from './avro/avro-schema.ts'
import type { Codecs } from './codec/codecs.ts'
import { invalid, type Origin, type Schema, type SchemaSource } from './format/schema.ts'
import { JsonSchema } from './json-schema/json-schema.ts'
import { ProtobufSchema } from './protobuf/protobuf-schema.ts'

const FORMATS = { AVRO: AvroSchema, PROTOBUF: ProtobufSchema, JSON: JsonSchema }

/** `imports` has the schema of each reference, in their order. Throws a `SchemaError`. */
export function parseSchema(source: SchemaSource, imports: readonly Schema[], origin: Origin): Schema & Codecs {
  const { schemaType, schema, references } = source
  if (!Object.hasOwn(FORMATS, schemaType)) invalid(`its type ${schemaType} is not supported`)
  const Format = FORMATS[schemaType]
  const named = references.map(({ name }, i): [string, never] =>
    imports[i] instanceof Format ? [name, imports[i] as never] : invalid(`the reference ${name} is not ${schemaType}`),
  )
  return new Format(schema.replace(/^\ufeff/, ''), new Map(named), origin)
}
