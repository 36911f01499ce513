// An Avro schema. Pure.
import { isDeeperThan } from '../../../base/model/json-depth.ts'
import type { Codecs, Decoder, Encoder } from '../codec/codecs.ts'
import { type Form, Input } from '../codec/input.ts'
import { bytesOf, type Output } from '../codec/output.ts'
import { plainOf } from '../codec/plain.ts'
import { parseJson, parseValue, withExactNumbers } from '../format/json.ts'
import { DEPTH_MAX, invalid, type Origin, type Problem, type Schema } from '../format/schema.ts'
import { step } from '../format/steps.ts'
import { AvroCheck } from './compatibility.ts'
import { AvroReaders } from './decode.ts'
import { AvroWriters } from './encode.ts'
import { Parser } from './parse.ts'
import { printAvro } from './print.ts'
import { type Named, nameOf, type Type } from './types.ts'

export class AvroSchema implements Schema, Codecs {
  readonly text: string
  readonly #root: Type
  /** The types of this schema and of all that it refers to. */
  readonly #types: ReadonlyMap<string, Named>
  readonly #importedNames: readonly string[]
  /** A big-decimal keeps the zeros at the end of a number, so its JSON must be read with all digits. */
  readonly #hasBigDecimal: boolean

  constructor(text: string, imports: ReadonlyMap<string, AvroSchema>, origin: Origin) {
    for (const schema of imports.values()) step(2 * schema.#types.size)
    const imported = new Map([...imports.values()].flatMap((schema) => [...schema.#types]))
    const parser = new Parser(imported, origin === 'new')
    this.#root = parser.parse(text)
    this.#types = new Map([...imported, ...parser.defined])
    this.#importedNames = [...imported.keys()].filter((name) => !parser.defined.has(name))
    this.text = printAvro(this.#root, this.#importedNames, false)
    this.#hasBigDecimal = this.text.includes('big-decimal') || imports.values().some((each) => each.#hasBigDecimal)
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

  decoder(form: Form): Decoder {
    const read = new AvroReaders(form).of(this.#root)
    const isBare = this.#isBare
    return (bytes, at) => {
      const input = isBare ? new Input(withLength(bytes.subarray(at)), 0, form) : new Input(bytes, at, form)
      const value = read(input)
      if (input.left > 0) invalid(`${input.left} bytes follow the record`)
      return form === 'value' ? value : JSON.stringify(value)
    }
  }

  encoder(): Encoder {
    const root = this.#root
    const writeWhole = new AvroWriters('value').of(root)
    const write = (value: unknown, output: Output) => void writeWhole(plainOf(value), output)?.refuse(nameOf(root))
    const writeBare = (value: unknown, output: Output) => {
      const input = new Input(bytesOf((whole) => write(value, whole)))
      output.bytes(input.take(input.count()))
    }
    const writeValue = this.#isBare ? writeBare : write
    const parse = this.#hasBigDecimal ? parseJson : parseValue
    return { writeValue, writeJson: (json, output) => writeValue(parse(json), output) }
  }

  /** Confluent's serializers write a value of the schema `"bytes"` without its length. */
  get #isBare(): boolean {
    return this.#root.kind === 'bytes'
  }
}

function withLength(bytes: Buffer): Buffer {
  return bytesOf((output) => {
    output.zigzag(bytes.length)
    output.bytes(bytes)
  })
}
