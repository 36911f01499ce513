// Chooses the format of a schema.
import { AvroSchema } from './avro/avro-schema.ts'
import { losslessJson, protobuf, textFormat, wellKnown } from './format/libraries.ts'
import { invalid, type Schema, type SchemaSource, type SchemaType } from './format/schema.ts'
import { JsonSchema } from './json-schema/json-schema.ts'
import { loadMetaSchemas } from './json-schema/meta-schemas.ts'
import { ProtobufSchema } from './protobuf/protobuf-schema.ts'

const FORMATS = { AVRO: AvroSchema, PROTOBUF: ProtobufSchema, JSON: JsonSchema }

/** A `stored` schema was accepted once, perhaps by another registry, so only what makes it unusable is an error. */
export type Origin = 'new' | 'stored'

/** Loads the libraries of a format, which must not happen under a time limit. */
export function loadFormat(type: SchemaType, origin: Origin): void {
  losslessJson()
  if (type === 'PROTOBUF') for (const load of [protobuf, wellKnown, textFormat]) load()
  if (type === 'JSON' && origin === 'new') loadMetaSchemas()
}

/** `imports` has the schema of each reference, in their order. Throws a `SchemaError`. */
export function parseSchema(source: SchemaSource, imports: readonly Schema[], origin: Origin): Schema {
  const { schemaType, schema, references } = source
  if (!Object.hasOwn(FORMATS, schemaType)) invalid(`its type ${schemaType} is not supported`)
  const Format = FORMATS[schemaType]
  const named = references.map(({ name }, i): [string, never] =>
    imports[i] instanceof Format ? [name, imports[i] as never] : invalid(`the reference ${name} is not ${schemaType}`),
  )
  return new Format(schema.replace(/^\ufeff/, ''), new Map(named), origin === 'new')
}
