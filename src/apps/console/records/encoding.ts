// Keeps plain text out of a topic that has a schema. While the registry cannot tell whether it has one, nothing is
// written.
import { type RecordPart, schemaIdOf } from '../../../base/wire/schema-id.ts'
import type { Link } from '../broker-link.ts'
import { BadRequest } from '../query.ts'
import type { StoredRecord } from './partition-reader.ts'

/** Encodes JSON by the latest version of the topic's subject. Without that subject the text stays as it is. */
export async function encoded(
  { registry }: Link,
  topic: string,
  part: RecordPart,
  text: string | null,
  message?: string,
): Promise<Buffer | null> {
  if (text === null) return null
  const path = latestOf(topic, part)
  if (!(await registry?.has(path))) return Buffer.from(text)
  try {
    return (await (await registry!.codecs()).encoder(path, message))(text)
  } catch (error) {
    // The codecs are bundled apart, with a class of their own.
    if ((error as Error).name !== 'SchemaError') throw error
    throw new BadRequest(`the ${part} cannot be encoded by the schema of ${topic}-${part}: ${(error as Error).message}`)
  }
}

export async function requireSchemaIds(
  { registry }: Link,
  topic: string,
  records: readonly StoredRecord[],
): Promise<void> {
  for (const part of ['key', 'value'] as const) {
    const plain = records.find((record) => record[part] !== null && schemaIdOf(record, part) === null)
    if (plain !== undefined && (await registry?.has(latestOf(topic, part))))
      throw new BadRequest(`${topic} has a schema, and the ${part} at offset ${plain.offset} has none`)
  }
}

function latestOf(topic: string, part: RecordPart): string {
  return `/subjects/${encodeURIComponent(topic)}-${part}/versions/latest`
}
