// A JSON Schema. Pure.
import { parseJson, printJson, withoutBlanks, withSortedKeys } from '../format/json.ts'
import { invalid, type Problem, type Schema } from '../format/schema.ts'
import { JsonCheck } from './compatibility.ts'
import { Document } from './compile.ts'
import { checkAgainstMetaSchema } from './meta-schemas.ts'
import { violations } from './validate.ts'
import { Written } from './written.ts'

export class JsonSchema implements Schema {
  readonly text: string
  readonly #document: Document

  constructor(text: string, imports: ReadonlyMap<string, JsonSchema>, isStrict: boolean) {
    this.text = compact(text)
    if (isStrict) checkAgainstMetaSchema(this.text)
    const documents = new Map(Array.from(imports, ([name, schema]) => [name, schema.#document]))
    this.#document = new Document(JSON.parse(this.text), documents, isStrict)
  }

  normalized(): string {
    return printJson(withSortedKeys(parseJson(this.text)))
  }

  /** Printing anew makes the escapes in strings alike. */
  expanded(): string {
    return printJson(parseJson(this.text))
  }

  problemsReading(writer: JsonSchema, isLenient: boolean): Problem[] {
    return new JsonCheck(isLenient).problems(this.#document.rules, new Written([writer.#document.rules]), '$')
  }

  decode(payload: Buffer): string {
    return printJson(parseJson(payload.toString()))
  }

  encode(json: string): Uint8Array {
    const text = compact(json)
    for (const violation of violations(this.#document.rules, JSON.parse(text), '$')) invalid(violation)
    return Buffer.from(text)
  }
}

function compact(json: string): string {
  parseJson(json)
  return withoutBlanks(json)
}
