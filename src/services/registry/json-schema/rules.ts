// A JSON Schema of any draft as a graph of its assertions, without annotations. Pure.
import { decimalOf, rescaled } from '../codec/numbers.ts'
import { digitsOf, printJson, withSortedKeys } from '../format/json.ts'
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
  /** Comparisons of schemas use this, since many tools round a long integer when they print a schema. */
  readonly value: number
  /** Values are checked against this. */
  readonly exact: number | bigint
  readonly sign: number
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

/**
 * It has the `unevaluatedProperties` and `unevaluatedItems` that stand beside other schemas. Comparisons see those as
 * `opaque`.
 */
export const UNEVALUATED = Symbol('unevaluated')

/** Invariant: each member asserts something by itself, so rules without some of their members allow more. */
export interface Rules {
  [HAS_DEFAULT]?: true
  [UNEVALUATED]?: { readonly properties: Rules | undefined; readonly items: Rules | undefined }
  kinds?: readonly Kind[]
  values?: Values
  limits?: readonly Limit[]
  multipleOf?: number | bigint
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
   * An assertion that comparisons do not evaluate. It is compatible only while what it depends on stays the same, and
   * `beside` declares no less.
   */
  opaque?: { readonly keyword: string; readonly dependsOn: unknown; readonly beside?: Rules }
}

export const ANYTHING: Rules = {}
export const NOTHING: Rules = { kinds: [] }

export function kindOf(value: unknown): Kind {
  if (typeof value === 'number') return Number.isInteger(value) ? 'integer' : 'fraction'
  if (typeof value === 'bigint') return 'integer'
  return value === null ? 'null' : Array.isArray(value) ? 'array' : (typeof value as Kind)
}

export function typeText(kinds: readonly Kind[]): string {
  const named = kinds.filter((kind) => kind !== 'integer' || !kinds.includes('fraction'))
  return named.join(' or ').replace('fraction', 'number') || 'nothing'
}

export function limitOf(name: Limit['name'], exact: number | bigint, isExclusive: boolean): Limit {
  return { name, value: Number(exact), exact, sign: LIMITS[name].sign, isExclusive }
}

export function appliesTo({ name }: Limit, kind: Kind): boolean {
  return LIMITS[name].kinds.some((each) => each === kind)
}

export function isWithin({ exact, sign, isExclusive }: Limit, size: number | bigint): boolean {
  return size < exact ? sign > 0 : size > exact ? sign < 0 : !isExclusive
}

export function limitText({ name, exact, isExclusive }: Limit): string {
  return `${isExclusive ? name.replace('m', 'exclusiveM') : name} ${exact}`
}

/** A fraction counts as the digits that it is printed with, so 0.3 is a multiple of 0.1. */
export function isMultiple(value: number | bigint, of: number | bigint): boolean {
  const millionths = millionthsOf(value) % millionthsOf(of)
  if (!Number.isNaN(millionths)) return millionths === 0
  const dividend = decimalOf(`${value}`)
  const divisor = decimalOf(`${of}`)
  if (dividend === null || divisor === null || divisor.unscaled === 0n) return false
  const scale = Math.max(dividend.scale, divisor.scale)
  step(20 + Math.abs(dividend.scale - divisor.scale))
  return rescaled(dividend, scale)! % rescaled(divisor, scale)! === 0n
}

/** Returns NaN unless that is an integer of 15 digits at most. It spares most numbers the bigints. */
function millionthsOf(value: number | bigint): number {
  const millionths = Math.round(Number(value) * 1e6)
  return Math.abs(millionths) < 1e15 && millionths / 1e6 === Number(value) ? millionths : Number.NaN
}

/** Equal JSON values have the same key. */
export function keyOf(value: unknown): string {
  const key = typeof value === 'object' ? printJson(withSortedKeys(value)) : (digitsOf(value) ?? JSON.stringify(value))
  step(typeof value === 'object' ? key.length : 1 + (key.length >> 4))
  return key
}

/** The values of an enum, by their keys. */
export class Values extends Map<string, unknown> {
  readonly kinds: ReadonlySet<Kind>
  readonly #strings: ReadonlySet<unknown>

  constructor(values: readonly unknown[]) {
    super(values.map((value) => [keyOf(value), value]))
    this.kinds = new Set(values.map(kindOf))
    this.#strings = new Set(values.filter((value) => typeof value === 'string'))
  }

  includes(value: unknown): boolean {
    return typeof value === 'string'
      ? this.#strings.has(value)
      : this.kinds.has(kindOf(value)) && this.has(keyOf(value))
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
