// A JSON Schema of any draft as a graph of its assertions, without annotations. Pure.
import { withSortedKeys } from '../format/json.ts'
import { step } from '../format/steps.ts'

/** The type `number` is `integer` or `fraction`. */
export const KINDS = ['null', 'boolean', 'integer', 'fraction', 'string', 'array', 'object'] as const
export type Kind = (typeof KINDS)[number]

/** A limit bounds the size of a value of these kinds. The sign is 1 for an upper limit. */
export const LIMITS = {
  minimum: { kinds: ['integer', 'fraction'], sign: -1 },
  maximum: { kinds: ['integer', 'fraction'], sign: 1 },
  minLength: { kinds: ['string'], sign: -1 },
  maxLength: { kinds: ['string'], sign: 1 },
  minItems: { kinds: ['array'], sign: -1 },
  maxItems: { kinds: ['array'], sign: 1 },
  minProperties: { kinds: ['object'], sign: -1 },
  maxProperties: { kinds: ['object'], sign: 1 },
} as const

export interface Limit {
  readonly name: keyof typeof LIMITS
  readonly value: number
  readonly isExclusive: boolean
}

export interface Members {
  readonly named: ReadonlyMap<string, Rules>
  readonly patterned: ReadonlyMap<string, Rules>
  readonly others: Rules
}

/**
 * It marks rules whose schema has a `default`. That asserts nothing, so it is a symbol, which comparisons pass over.
 */
export const HAS_DEFAULT = Symbol('default')

/** Invariant: each member asserts something by itself, so rules without some of their members allow more. */
export interface Rules {
  [HAS_DEFAULT]?: true
  kinds?: readonly Kind[]
  values?: Values
  limits?: readonly Limit[]
  multipleOf?: number
  pattern?: string
  items?: { readonly first: readonly Rules[]; readonly others: Rules }
  uniqueItems?: true
  contains?: { readonly rules: Rules; readonly min: number; readonly max: number }
  members?: Members
  propertyNames?: Rules
  required?: readonly string[]
  dependencies?: ReadonlyMap<string, Rules>
  /** The target of a `$ref` is one of these. */
  allOf?: readonly Rules[]
  anyOf?: readonly Rules[]
  oneOf?: readonly Rules[]
  not?: Rules
  condition?: { readonly test: Rules; readonly met: Rules; readonly unmet: Rules }
  /**
   * An assertion that is not evaluated here. It is compatible only while what it depends on stays the same, and
   * `beside` declares no less.
   */
  opaque?: { readonly keyword: string; readonly dependsOn: unknown; readonly beside?: Rules }
}

export const ANYTHING: Rules = {}
export const NOTHING: Rules = { kinds: [] }

export function kindOf(value: unknown): Kind {
  if (typeof value === 'number') return Number.isInteger(value) ? 'integer' : 'fraction'
  return value === null ? 'null' : Array.isArray(value) ? 'array' : (typeof value as Kind)
}

export function typeText(kinds: readonly Kind[]): string {
  const named = kinds.filter((kind) => kind !== 'integer' || !kinds.includes('fraction'))
  return named.join(' or ').replace('fraction', 'number') || 'nothing'
}

export function appliesTo({ name }: Limit, kind: Kind): boolean {
  return LIMITS[name].kinds.some((each) => each === kind)
}

export function isWithin({ name, value, isExclusive }: Limit, size: number): boolean {
  return size === value ? !isExclusive : LIMITS[name].sign * (value - size) > 0
}

export function limitText({ name, value, isExclusive }: Limit): string {
  return `${isExclusive ? name.replace('m', 'exclusiveM') : name} ${value}`
}

/** Decimal fractions are not exact in binary, so the quotient is rounded. */
export function isMultiple(value: number, of: number): boolean {
  return Number.isInteger(of) ? value % of === 0 : Number.isInteger(Number((value / of).toPrecision(15)))
}

/** Equal JSON values have the same key. */
export function keyOf(value: unknown): string {
  const key = typeof value === 'number' ? `${value}` : JSON.stringify(withSortedKeys(value))
  step(typeof value === 'object' ? key.length : 1 + (key.length >> 4))
  return key
}

/** The values of an enum, by their keys. */
export class Values extends Map<string, unknown> {
  readonly kinds: ReadonlySet<Kind>

  constructor(values: readonly unknown[]) {
    super(values.map((value) => [keyOf(value), value]))
    this.kinds = new Set(values.map(kindOf))
  }

  /** Quotes the first of them for a message. */
  get text(): string {
    let text = ''
    for (const key of this.keys()) {
      text += `,${key.slice(0, 80)}`
      if (text.length > 80) return `[${text.slice(1, 80)}…`
    }
    return `[${text.slice(1)}]`
  }
}
