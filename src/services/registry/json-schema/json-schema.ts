// A JSON Schema. Pure.
import { parseExactly } from '../../../base/lib/long-integers.ts'
import type { Codecs, Decoder, Encoder } from '../codec/codecs.ts'
import type { Form } from '../codec/input.ts'
import {
  parseJson,
  printJson,
  replaceOutsideStrings,
  withExactNumbers,
  withoutBlanks,
  withSortedKeys,
} from '../format/json.ts'
import type { Origin, Problem, Schema } from '../format/schema.ts'
import { JsonCheck } from './compatibility.ts'
import { Document } from './compile.ts'
import { jsonDecoder, jsonEncoder } from './records.ts'
import { Written } from './written.ts'

export class JsonSchema implements Schema, Codecs {
  readonly text: string
  readonly #document: Document

  constructor(text: string, imports: ReadonlyMap<string, JsonSchema>, origin: Origin) {
    // Python writes these numbers, which JSON does not have. Confluent's registry stores them as strings.
    this.text = compact(replaceOutsideStrings(text, /NaN|-?Infinity/, (word) => `"${word}"`))
    const documents = new Map(Array.from(imports, ([name, schema]) => [name, schema.#document]))
    this.#document = new Document(parseExactly(this.text), documents, origin === 'new')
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

  decoder(form: Form): Decoder {
    return jsonDecoder(form)
  }

  encoder(): Encoder {
    return jsonEncoder(this.#document.rules)
  }
}

function compact(json: string): string {
  parseJson(json)
  return withoutBlanks(json)
}
