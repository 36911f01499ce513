// Reads a schema from a file in UTF-8, and tells its format.
import { createReadStream } from 'node:fs'
import { extname } from 'node:path'
import type { Readable } from 'node:stream'
import { boundedBytes } from '../../../base/lib/bounded-bytes.ts'
import { decodeText, withoutSlashComments } from '../../../base/lib/utf8-text.ts'
import { InputError } from '../terminal.ts'

const FILE_BYTES_MAX = 4 << 20
const BY_EXTENSION: Readonly<Record<string, string>> = { '.avsc': 'AVRO', '.proto': 'PROTOBUF' }

/** The path `-` stands for `input`. */
export async function readSchemaFile(path: string, type: string | undefined, input: Readable | undefined) {
  let schema: string
  try {
    const bytes = await boundedBytes(path === '-' ? input! : createReadStream(path), FILE_BYTES_MAX)
    schema = decodeText(bytes, withoutSlashComments)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    throw new InputError(`${path} cannot be read: ${code ?? message}`)
  }
  const schemaType = type?.toUpperCase() ?? BY_EXTENSION[extname(path).toLowerCase()] ?? typeOf(schema)
  if (schemaType === undefined)
    throw new InputError(`${path} does not show its format: add --type avro, protobuf or json`)
  return { schema, schemaType }
}

/** Both Avro and JSON Schema are saved as .json, and `{"type": "string"}` is valid in either. */
function typeOf(schema: string): string | undefined {
  if (/^\s*(syntax|edition)\s*=/m.test(schema)) return 'PROTOBUF'
  const isAvro = /"type"\s*:\s*"(record|enum|fixed)"/.test(schema)
  const isJson = /"\$schema"\s*:|"type"\s*:\s*"object"/.test(schema)
  return isAvro === isJson ? undefined : isAvro ? 'AVRO' : 'JSON'
}
