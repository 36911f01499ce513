// Collects the schemas that one schema refers to, and bounds them together. The bounds are the same whichever of them
// were cached. Pure.
import type { Codecs } from './codec/codecs.ts'
import { DEPTH_MAX, invalid, type Origin, type Schema, type SchemaSource } from './format/schema.ts'
import { STEPS_MAX, step, stepsTaken, withinSteps } from './format/steps.ts'
import { parseSchema } from './formats.ts'

/** The smallest schema weighs this much. */
export const LEAST_WEIGHT = 100

export interface Parsed {
  readonly schema: Schema & Codecs
  /** The steps of parsing it without its references. Its memory is in proportion to them. */
  readonly weight: number
  /** The schemas that it refers to, directly or not. */
  readonly reached: ReadonlySet<Parsed>
  readonly height: number
}

export class Imports {
  readonly #schemas: Schema[] = []
  readonly #reached = new Set<Parsed>()
  #weight = 0
  #height = 0

  /** `depth` references have led to the schema. Stored ones may form a circle. */
  constructor(depth: number) {
    requireShallow(depth)
  }

  add(imported: Parsed): void {
    this.#schemas.push(imported.schema)
    this.#height = Math.max(this.#height, imported.height + 1)
    requireShallow(this.#height)
    for (const each of [imported, ...imported.reached]) {
      if (!this.#reached.has(each)) this.#weight += each.weight
      this.#reached.add(each)
    }
    if (this.#weight > STEPS_MAX) invalid(`it is too complex: its references take more than ${STEPS_MAX} steps`)
  }

  parse(source: SchemaSource, origin: Origin): Parsed {
    return withinSteps(() => {
      step(LEAST_WEIGHT + source.schema.length + this.#reached.size)
      const schema = parseSchema(source, this.#schemas, origin)
      return { schema, weight: stepsTaken(), reached: this.#reached, height: this.#height }
    })
  }
}

function requireShallow(levels: number): void {
  if (levels > DEPTH_MAX) invalid(`its references are nested deeper than ${DEPTH_MAX} levels`)
}
