// Parses schemas with their references. It keeps those that others refer to, and of the rest only what a lookup needs.
import { createHash } from 'node:crypto'
import { invalid, type Origin, orError, SchemaError, type SchemaSource } from '../format/schema.ts'
import { endTurnIfDue, withinSteps } from '../format/steps.ts'
import { Imports, type Parsed } from '../imports.ts'
import { qualified } from './contexts.ts'
import type { Version } from './records.ts'
import type { State } from './state.ts'

const KEPT_WEIGHT_MAX = 3_000_000

type SubjectSchema = SchemaSource & { readonly subject: string }

export interface Fingerprint {
  readonly digest: string
  readonly shifts: string
}

export class ParsedSchemas {
  readonly #state: State
  readonly #kept = new Map<Version, Parsed>()
  readonly #plain = new WeakMap<Version, Fingerprint | null>()
  readonly #normalized = new WeakMap<Version, Fingerprint | null>()
  #weight = 0

  constructor(state: State) {
    this.#state = state
  }

  parse(source: SubjectSchema, origin: Origin): Parsed {
    // Nothing is forgotten during a parse, or a shared reference would count twice.
    if (this.#weight > KEPT_WEIGHT_MAX) {
      this.#kept.clear()
      this.#weight = 0
    }
    return this.#parse(source, origin, 0)
  }

  /** Returns null for a stored schema that cannot be parsed. It may end the request's turn. */
  fingerprintOf(version: Version, isNormalized: boolean): Fingerprint | null {
    const known = isNormalized ? this.#normalized : this.#plain
    if (!known.has(version)) {
      const made = orError(() => fingerprintOf(this.parse(version, 'stored'), isNormalized, false))
      known.set(version, made instanceof SchemaError ? null : made)
      endTurnIfDue()
    }
    return known.get(version)!
  }

  #parse(source: SubjectSchema, origin: Origin, depth: number): Parsed {
    const imports = new Imports(depth)
    for (const { name, subject, version } of source.references) {
      const target =
        this.#state.find({ subject: qualified(subject, source.subject), version }) ??
        invalid(`its reference ${name} does not exist`)
      if (!this.#kept.has(target)) {
        const parsed = this.#parse(target, 'stored', depth + 1)
        this.#kept.set(target, parsed)
        this.#weight += parsed.weight
      }
      imports.add(this.#kept.get(target)!)
    }
    return imports.parse(source, origin)
  }
}

export function fingerprintOf({ schema }: Parsed, isNormalized: boolean, asksToNormalize: boolean): Fingerprint {
  return withinSteps(() => ({
    digest: createHash('sha256').update(schema.identity(isNormalized)).digest('base64'),
    shifts: schema.shifts?.(asksToNormalize) ?? '',
  }))
}
