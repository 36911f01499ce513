// A JSON Schema. Pure.
import {
  parseJson,
  printJson,
  replaceOutsideStrings,
  withExactNumbers,
  withoutBlanks,
  withSortedKeys,
} from '../format/json.ts'
import { invalid, type Origin, type Problem, type Schema } from '../format/schema.ts'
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
}

function compact(json: string): string {
  parseJson(json)
  return withoutBlanks(json)
}
