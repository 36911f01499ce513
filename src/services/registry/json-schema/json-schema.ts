// A JSON Schema. Pure.
import {
  isObject,
  parseJson,
  printJson,
  replaceOutsideStrings,
  withExactNumbers,
  withoutBlanks,
  withSortedKeys,
} from '../format/json.ts'
import { losslessJson } from '../format/libraries.ts'
import { invalid, type Origin, type Problem, type Schema } from '../format/schema.ts'
import { integerOf, isBytes } from '../format/values.ts'
import { JsonCheck } from './compatibility.ts'
import { Document } from './compile.ts'
import { violations } from './validate.ts'
import { Written } from './written.ts'

export class JsonSchema implements Schema {
  readonly text: string
  readonly #document: Document

  constructor(text: string, imports: ReadonlyMap<string, JsonSchema>, origin: Origin) {
    // Python writes these numbers, which JSON does not have. Confluent's registry stores them as strings.
    this.text = compact(replaceOutsideStrings(text, /NaN|-?Infinity/, (word) => `"${word}"`))
    const documents = new Map(Array.from(imports, ([name, schema]) => [name, schema.#document]))
    this.#document = new Document(JSON.parse(this.text), documents, origin === 'new')
  }

  normalized(): string {
    return printJson(withSortedKeys(parseJson(this.text)))
  }

  /** Printing anew makes the escapes in strings alike. */
  identity(isNormalized: boolean): string {
    return withExactNumbers(isNormalized ? this.normalized() : printJson(parseJson(this.text)))
  }

  problemsReading(writer: JsonSchema, isLenient: boolean): Problem[] {
    return new JsonCheck(isLenient).problems(this.#document.rules, new Written([writer.#document.rules]), '$')
  }

  decode(payload: Buffer): string {
    return printJson(parseJson(payload.toString()))
  }

  encode(json: string): Uint8Array {
    const text = compact(json)
    for (const violation of violations(this.#document.rules, JSON.parse(text), '$')) invalid(violation())
    return Buffer.from(text)
  }

  /** An integer that a number cannot hold becomes a bigint. */
  decodeValue(payload: Buffer): unknown {
    const json = this.decode(payload)
    if (!/\d{16}/.test(json)) return JSON.parse(json)
    return losslessJson().parse(json, null, (digits) =>
      /^-?\d+$/.test(digits) ? integerOf(BigInt(digits)) : Number(digits),
    )
  }

  encodeValue(tree: unknown): Uint8Array {
    return this.encode(textOf(tree))
  }
}

/** A large number gets an exponent, so that it does not come back as a bigint. */
function textOf(tree: unknown): string {
  if (isBytes(tree)) invalid('JSON has no bytes')
  if (Array.isArray(tree)) return `[${tree.map(textOf).join()}]`
  if (isObject(tree)) return `{${Object.entries(tree).map(([key, item]) => `${JSON.stringify(key)}:${textOf(item)}`)}}`
  if (typeof tree !== 'number') return printJson(tree)
  if (!Number.isFinite(tree)) invalid(`JSON has no ${tree}`)
  return Math.abs(tree) > Number.MAX_SAFE_INTEGER ? tree.toExponential() : `${tree}`
}

function compact(json: string): string {
  parseJson(json)
  return withoutBlanks(json)
}
