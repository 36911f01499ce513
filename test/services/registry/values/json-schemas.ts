// Generates JSON Schemas of 2020-12 and values. Both draw on few keys and scalars, so that they often meet.
import type { Choices } from './seeds.ts'

export const DRAFT = 'https://json-schema.org/draft/2020-12/schema'
export const OTHER = 'https://example.com/other.json'

const SCALARS = [null, true, false, -1, 0, 1, 2, 3, 6, 0.5, 2.5, '', 'a', 'b', 'ab', 'bab', '🫖', 'é"\n']
const KEYS = ['a', 'b', 'ab', 'c']
const TYPES = ['null', 'boolean', 'integer', 'number', 'string', 'array', 'object']

/** A schema and its values are mostly about one of these, or else most keywords would not apply. */
export type Shape = 'object' | 'array' | 'scalar'
export const SHAPES: readonly Shape[] = ['object', 'array', 'scalar']
export type Unevaluated = 'unevaluatedProperties' | 'unevaluatedItems'
type Keywords = () => object

export function generatedValue(c: Choices, shape: Shape, depth = 2): unknown {
  const inner = () => generatedValue(c, depth > 0 && c.chance(3) ? c.oneOf(SHAPES) : 'scalar', depth - 1)
  if (shape === 'array') return c.list(0, 4, inner)
  return shape === 'object' ? Object.fromEntries(c.some(0, 3, KEYS).map((key) => [key, inner()])) : c.oneOf(SCALARS)
}

export class JsonSchemas {
  readonly root: object
  /** The root refers to this document as `OTHER`. */
  readonly other: object
  readonly #c: Choices
  readonly #unevaluated: Unevaluated | undefined
  /** A definition refers only to those before it, so no reference leads in a circle without going into the value. */
  #refs: string[] = []

  constructor(c: Choices, shape: Shape, unevaluated?: Unevaluated) {
    this.#c = c
    this.#unevaluated = unevaluated
    const part = { $anchor: 'part', ...this.#keywords(shape, 1) }
    this.#refs = ['#part', '#/$defs/part']
    this.other = { $schema: DRAFT, $id: OTHER, $defs: { part }, ...this.#keywords(shape, 1) }
    this.#refs = [OTHER, `${OTHER}#part`, `${OTHER}#/$defs/part`]
    const $defs = { 'a/b': this.#schema(shape, 1), named: { $anchor: 'named', ...this.#keywords(shape, 1) } }
    this.#refs.push('#/$defs/a~1b', '#/$defs/named', '#named')
    this.root = { $schema: DRAFT, $defs, ...this.#keywords(shape, 3), ...this.#closing() }
  }

  #schema(shape: Shape, levels: number): unknown {
    if (this.#c.chance(12)) return !this.#c.chance(3)
    return { ...this.#keywords(shape, levels), ...(this.#c.chance(6) && this.#closing()) }
  }

  #closing(): object {
    const rest = this.#c.oneOf([false, false, false, true, { type: 'string' }, { type: 'number' }])
    return this.#unevaluated === undefined ? {} : { [this.#unevaluated]: rest }
  }

  #keywords(shape: Shape, levels: number): object {
    const c = this.#c
    const inner = () => {
      if (levels > 1 && c.chance(9)) return { $ref: '#' }
      if (levels > 0 && c.chance(4)) return this.#schema(c.oneOf(SHAPES), levels - 1)
      return c.chance(3) ? c.oneOf([true, {}]) : c.oneOf(this.#ofScalars())()
    }
    const own = { object: this.#ofObjects(inner), array: this.#ofArrays(inner), scalar: this.#ofScalars() }[shape]
    const composing = levels > 0 ? c.some(levels > 2 ? 1 : 0, 2, this.#composing(shape, levels - 1)) : []
    return Object.assign({}, ...[...c.some(levels > 0 ? 0 : 1, 2, own), ...composing].map((make) => make()))
  }

  #composing(shape: Shape, levels: number): Keywords[] {
    const c = this.#c
    const same = () => this.#schema(shape, c.below(levels + 1))
    return [
      () => ({ allOf: c.list(1, 2, same) }),
      () => ({ anyOf: c.list(1, 3, same) }),
      () => ({ oneOf: c.list(1, 3, same) }),
      () => ({ not: same() }),
      () => Object.fromEntries(['if', ...c.some(0, 2, ['then', 'else'])].map((key) => [key, same()])),
      () => (this.#refs.length > 0 ? { $ref: c.oneOf(this.#refs) } : {}),
      ...(shape === 'object' ? [() => ({ dependentSchemas: { [c.oneOf(KEYS)]: same() } })] : []),
    ]
  }

  #ofScalars(): Keywords[] {
    const c = this.#c
    return [
      () => ({ type: c.oneOf(TYPES) }),
      () => ({ type: c.some(2, 5, TYPES) }),
      () => ({ const: generatedValue(c, c.oneOf(SHAPES), 0) }),
      () => ({ enum: [...c.some(1, 9, SCALARS), ...c.some(0, 2, [[], {}, [1], { a: 1 }])] }),
      () => ({ [c.oneOf(['minimum', 'maximum', 'exclusiveMinimum', 'exclusiveMaximum'])]: c.oneOf([0, 1, 2, 2.5]) }),
      () => ({ multipleOf: c.oneOf([0.5, 1, 2, 3]) }),
      () => ({ [c.oneOf(['minLength', 'maxLength'])]: c.below(3) }),
      () => ({ pattern: c.oneOf(['^a', 'b$', '^.$', '\\p{L}']) }),
    ]
  }

  #ofObjects(inner: () => unknown): Keywords[] {
    const c = this.#c
    const properties = () => ({ properties: Object.fromEntries(c.some(1, 3, KEYS).map((key) => [key, inner()])) })
    return [
      properties,
      properties,
      () => ({ patternProperties: { [c.oneOf(['^a', 'b$', '^.$'])]: inner() } }),
      () => ({ additionalProperties: c.chance(3) ? false : inner() }),
      () => ({ required: c.some(1, 1, KEYS) }),
      () => ({ dependentRequired: { [c.oneOf(KEYS)]: c.some(1, 2, KEYS) } }),
      () => ({ propertyNames: c.oneOf([{ maxLength: 1 }, { pattern: '^[ab]' }, { not: { const: 'b' } }]) }),
      () => ({ [c.oneOf(['minProperties', 'maxProperties'])]: 1 + c.below(2) }),
    ]
  }

  #ofArrays(inner: () => unknown): Keywords[] {
    const c = this.#c
    const counts = () => c.some(0, 2, ['minContains', 'maxContains']).map((key) => [key, c.below(3)])
    return [
      () => ({ prefixItems: c.list(1, 3, inner) }),
      () => ({ prefixItems: c.list(1, 3, inner) }),
      () => ({ items: c.chance(4) ? false : inner() }),
      () => ({ uniqueItems: !c.chance(5) }),
      () => ({ [c.oneOf(['minItems', 'maxItems'])]: 1 + c.below(3) }),
      () => ({ contains: inner(), ...Object.fromEntries(counts()) }),
    ]
  }
}
