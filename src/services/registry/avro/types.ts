// An Avro schema as a graph: the use of a name is the named type itself. Pure.
import type { JsonObject } from '../format/json.ts'
import { counted } from '../format/steps.ts'

export const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const

interface Annotated {
  /** The attributes that Avro does not define, `logicalType` among them. */
  readonly properties: JsonObject
}

/** The names and aliases of types are full names. */
interface Described extends Annotated {
  readonly name: string
  readonly aliases: readonly string[]
  readonly doc: string | undefined
}

export interface Field extends Described {
  readonly type: Type
  /** It is undefined if the field has none. */
  readonly default: unknown
  readonly order: string | undefined
}

export type RecordType = Described & { readonly kind: 'record'; readonly isError: boolean; readonly fields: Field[] }

export type Named =
  | RecordType
  | (Described & { readonly kind: 'enum'; readonly symbols: readonly string[]; readonly default: string | undefined })
  | (Described & { readonly kind: 'fixed'; readonly size: number })

export type Type =
  | Named
  | (Annotated & { readonly kind: (typeof PRIMITIVES)[number] })
  | (Annotated & { readonly kind: 'array' | 'map'; readonly items: Type })
  | Union

export interface Union {
  readonly kind: 'union'
  readonly branches: readonly Type[]
}

/** A logical type. Both conversions return null for a value that the other side does not have. */
export interface Logical<Underlying, Shown = unknown> {
  /** It says in words what `read` takes. */
  readonly wanted: string
  /** It says in words what the underlying value counts. A reader with another unit would get other values. */
  readonly unit?: string
  /** The JSON of the underlying value could be mistaken for this one's, so it is neither read nor shown. */
  readonly isOnlyForm?: boolean
  show(value: Underlying): Shown
  read(json: unknown): Underlying | null
}

/** An optional value is plain. Among several types, a value is wrapped in the name of its own. */
export function hasPlainValues({ branches }: Union): boolean {
  return branches.filter(({ kind }) => kind !== 'null').length <= 1
}

export function shortName(fullName: string): string {
  return fullName.slice(fullName.lastIndexOf('.') + 1)
}

export function namespaceOf(fullName: string): string {
  return fullName.slice(0, Math.max(0, fullName.lastIndexOf('.')))
}

export function nameOf(type: Type): string {
  if (type.kind === 'union') return `[${type.branches.map(nameOf).join(', ')}]`
  return counted('name' in type ? type.name : type.kind)
}
