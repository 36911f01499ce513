// An Avro schema. Pure.
import { parseJson } from '../format/json.ts'
import type { Problem, Schema } from '../format/schema.ts'
import { Input, varint } from '../format/varint.ts'
import { AvroCheck } from './compatibility.ts'
import { decodeAvro } from './decode.ts'
import { encodeAvro } from './encode.ts'
import { Parser } from './parse.ts'
import { printAvro } from './print.ts'
import { type Named, nameOf, type Type } from './types.ts'

export class AvroSchema implements Schema {
  readonly text: string
  readonly #root: Type
  /** The types of this schema and of all that it refers to. */
  readonly #types: ReadonlyMap<string, Named>
  readonly #importedNames: readonly string[]

  constructor(text: string, imports: ReadonlyMap<string, AvroSchema>, isStrict: boolean) {
    const imported = new Map([...imports.values()].flatMap((schema) => [...schema.#types]))
    const parser = new Parser(imported, isStrict)
    this.#root = parser.parse(text)
    this.#types = new Map([...imported, ...parser.defined])
    this.#importedNames = [...imported.keys()].filter((name) => !parser.defined.has(name))
    this.text = printAvro(this.#root, this.#importedNames, false)
  }

  normalized(): string {
    return printAvro(this.#root, this.#importedNames, true)
  }

  expanded(): string {
    return printAvro(this.#root, [], false)
  }

  problemsReading(writer: AvroSchema): Problem[] {
    return new AvroCheck().problems(this.#root, writer.#root, nameOf(this.#root))
  }

  /** Confluent's serializers write a value of the schema `"bytes"` without its length. */
  decode(payload: Buffer): string {
    return decodeAvro(
      this.#root,
      this.#root.kind === 'bytes' ? Buffer.concat([varint(payload.length), payload]) : payload,
    )
  }

  encode(json: string): Uint8Array {
    const input = new Input(encodeAvro(this.#root, parseJson(json)))
    return input.take(this.#root.kind === 'bytes' ? input.count() : input.left)
  }
}
