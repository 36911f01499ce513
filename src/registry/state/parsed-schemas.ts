// Parses schemas with their references, and keeps what that has cost.
import { createHash } from 'node:crypto'
import { DEPTH_MAX, invalid, type Schema, SchemaError, type SchemaSource } from '../format/schema.ts'
import { type Origin, parseSchema } from '../formats.ts'
import type { Version } from './records.ts'
import type { State } from './state.ts'

/** A parsed schema takes up to a hundred times the memory of its text. */
const KEPT_CHARACTERS_MAX = 2 << 20

export type Form = 'expanded' | 'normalized'

export class ParsedSchemas {
  readonly #state: State
  readonly #kept = new Map<Version, Schema>()
  readonly #digests = { expanded: new WeakMap<Version, string>(), normalized: new WeakMap<Version, string>() }
  #characters = 0

  constructor(state: State) {
    this.#state = state
  }

  parse(source: SchemaSource, origin: Origin, depth = 0): Schema {
    if (depth > DEPTH_MAX) invalid(`its references are nested deeper than ${DEPTH_MAX} levels`)
    const imports = source.references.map((each) =>
      this.of(this.#state.find(each) ?? invalid(`its reference ${each.name} does not exist`), depth + 1),
    )
    return parseSchema(source, imports, origin)
  }

  of(version: Version, depth = 0): Schema {
    const kept = this.#kept.get(version)
    if (kept !== undefined) return kept
    const schema = this.parse(version, 'stored', depth)
    if (this.#characters > KEPT_CHARACTERS_MAX) {
      this.#kept.clear()
      this.#characters = 0
    }
    this.#characters += version.schema.length
    this.#kept.set(version, schema)
    return schema
  }

  /** Returns the error if a stored schema cannot be parsed. */
  orError(version: Version): Schema | SchemaError {
    try {
      return this.of(version)
    } catch (error) {
      if (error instanceof SchemaError) return error
      throw error
    }
  }

  /** Returns the last version that equals the schema in this form. Another registry may have printed it otherwise. */
  findEqual(versions: readonly Version[], schema: Schema, form: Form): Version | undefined {
    if (versions.length === 0) return undefined
    const digestOf = (each: Schema | SchemaError) =>
      each instanceof SchemaError ? '' : createHash('sha256').update(each[form]()).digest('base64')
    const [wanted, digests] = [digestOf(schema), this.#digests[form]]
    return versions.findLast((version) => {
      if (!digests.has(version)) digests.set(version, digestOf(this.orError(version)))
      return digests.get(version) === wanted
    })
  }
}
