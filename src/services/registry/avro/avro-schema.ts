// An Avro schema. Pure.
import { isDeeperThan } from '../../../base/model/json-depth.ts'
import { parseJson, withExactNumbers } from '../format/json.ts'
import { DEPTH_MAX, invalid, type Origin, type Problem, type Schema } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import { Input, varint } from '../format/varint.ts'
import { AvroCheck } from './compatibility.ts'
import { decodeAvro, decodeAvroValue } from './decode.ts'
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

  constructor(text: string, imports: ReadonlyMap<string, AvroSchema>, origin: Origin) {
    for (const schema of imports.values()) step(2 * schema.#types.size)
    const imported = new Map([...imports.values()].flatMap((schema) => [...schema.#types]))
    const parser = new Parser(imported, origin === 'new')
    this.#root = parser.parse(text)
    this.#types = new Map([...imported, ...parser.defined])
    this.#importedNames = [...imported.keys()].filter((name) => !parser.defined.has(name))
    this.text = printAvro(this.#root, this.#importedNames, false)
    // A type is printed where it is first used, which may be deeper than where it was defined.
    if (isDeeperThan(this.text, DEPTH_MAX)) invalid(`it is nested deeper than ${DEPTH_MAX} levels`)
  }

  normalized(): string {
    return printAvro(this.#root, this.#importedNames, true)
  }

  /** As in Java, the order of properties never counts. */
  identity(isNormalized: boolean): string {
    return withExactNumbers(printAvro(this.#root, [], true, isNormalized))
  }

  resolved(): string {
    return printAvro(this.#root, [], false)
  }

  problemsReading(writer: AvroSchema): Problem[] {
    return new AvroCheck().problems(this.#root, writer.#root, nameOf(this.#root))
  }

  decode(payload: Buffer, showsLogical = true): string {
    return decodeAvro(this.#root, this.#binaryOf(payload), showsLogical)
  }

  decodeValue(payload: Buffer): unknown {
    return decodeAvroValue(this.#root, this.#binaryOf(payload))
  }

  encode(json: string): Uint8Array {
    return this.encodeValue(parseJson(json))
  }

  encodeValue(tree: unknown): Uint8Array {
    const input = new Input(encodeAvro(this.#root, tree))
    return input.take(this.#root.kind === 'bytes' ? input.count() : input.left)
  }

  /** Confluent's serializers write a value of the schema `"bytes"` without its length. */
  #binaryOf(payload: Buffer): Buffer {
    return this.#root.kind === 'bytes' ? Buffer.concat([varint(payload.length), payload]) : payload
  }
}
