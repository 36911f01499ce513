// Describes the fields of a message as the readers and the writers need them. Pure.
import type { DescEnum, DescExtension, DescField, DescMessage, Registry, ScalarType } from '@bufbuild/protobuf'
import { protobuf } from '../../format/libraries.ts'

export const Wire = { Varint: 0, Fixed64: 1, Sized: 2, StartGroup: 3, EndGroup: 4, Fixed32: 5 } as const

/** These are the values of Protobuf's feature `field_presence`. */
const IMPLICIT = 2
const REQUIRED = 3

export type ScalarName = Lowercase<keyof typeof ScalarType>

/** The type of a single value, of a list's item, or of a map's key or value. */
export type Element = { readonly wire: number } & (
  | { readonly kind: 'scalar'; readonly name: ScalarName; readonly checksUtf8: boolean }
  | { readonly kind: 'enum'; readonly type: DescEnum }
  | { readonly kind: 'message'; readonly type: DescMessage }
)

export interface Field {
  /** An extension has its full name in brackets. */
  readonly name: string
  readonly jsonName: string
  readonly number: number
  readonly element: Element
  /** An `implicit` field is not written while it is zero, so a reader cannot tell that it is absent. */
  readonly shape: 'implicit' | 'optional' | 'required' | 'list' | 'map'
  /** Only a map has it. */
  readonly key: Element | null
  readonly isPacked: boolean
  readonly isExtension: boolean
  readonly oneof: string | null
}

/** The messages of a file and of its imports. */
export class Messages {
  readonly registry: Registry
  readonly #extensions: ReadonlyMap<string, readonly DescExtension[]>

  constructor(registry: Registry) {
    this.registry = registry
    const extensions = [...registry].filter((each) => each.kind === 'extension')
    this.#extensions = Map.groupBy(extensions, ({ extendee }) => extendee.typeName)
  }

  /** They are in the order of their numbers, in which they are written. */
  fieldsOf(type: DescMessage): Field[] {
    const all = [...type.fields, ...(this.#extensions.get(type.typeName) ?? [])]
    return all.map(fieldOf).sort((one, other) => one.number - other.number)
  }
}

export function tagOf(number: number, wire: number): number {
  return number * 8 + wire
}

/** JSON's `null` is a value of these two types. For any other it leaves the field out. */
export function hasNull(element: Element): boolean {
  return element.kind !== 'scalar' && /^google\.protobuf\.(Null)?Value$/.test(element.type.typeName)
}

export function scalarNameOf(scalar: ScalarType): ScalarName {
  return protobuf().ScalarType[scalar].toLowerCase() as ScalarName
}

function fieldOf(field: DescField | DescExtension): Field {
  const isExtension = field.kind === 'extension'
  const name = isExtension ? `[${field.typeName}]` : field.name
  const presence: number = field.presence
  const isImplicit = presence === IMPLICIT && field.message === undefined && field.oneof === undefined
  const single = presence === REQUIRED ? 'required' : isImplicit ? 'implicit' : 'optional'
  return {
    name,
    jsonName: isExtension ? name : field.jsonName,
    number: field.number,
    element: elementOf(field),
    shape: field.fieldKind === 'list' || field.fieldKind === 'map' ? field.fieldKind : single,
    key: field.fieldKind === 'map' ? scalarOf(field.mapKey, field.utf8Validation) : null,
    isPacked: field.fieldKind === 'list' && field.packed,
    isExtension,
    oneof: field.oneof?.name ?? null,
  }
}

function elementOf(field: DescField | DescExtension): Element {
  if (field.enum !== undefined) return { kind: 'enum', type: field.enum, wire: Wire.Varint }
  if (field.message === undefined) return scalarOf(field.scalar, field.utf8Validation)
  return { kind: 'message', type: field.message, wire: field.delimitedEncoding ? Wire.StartGroup : Wire.Sized }
}

function scalarOf(scalar: ScalarType, checksUtf8: boolean): Element {
  const name = scalarNameOf(scalar)
  return { kind: 'scalar', name, checksUtf8, wire: wireOf(name) }
}

function wireOf(name: ScalarName): number {
  if (name === 'string' || name === 'bytes') return Wire.Sized
  if (name === 'double' || name.endsWith('fixed64')) return Wire.Fixed64
  return name === 'float' || name.endsWith('fixed32') ? Wire.Fixed32 : Wire.Varint
}
