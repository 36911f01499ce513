// Converts between a program's value and Protobuf's JSON mapping, in which long integers, bytes and NaN are strings.
// Pure.
import type { DescField, DescMessage, JsonValue } from '@bufbuild/protobuf'
import { instantOf } from '../../../base/lib/instant.ts'
import { digitsOf, excerpt, isObject } from '../format/json.ts'
import { protobuf } from '../format/libraries.ts'
import { bufferOf, integerOf, isBytes } from '../format/values.ts'

type Kind = 'long' | 'float' | 'bytes' | 'time' | 'other'
type Convert = (value: unknown, kind: Kind) => unknown

const WELL_KNOWN = 'google.protobuf.'
const TIMESTAMP = 'google.protobuf.Timestamp'
const WRAPPER = /^google\.protobuf\.\w+Value$/

export function valueOfJson(type: DescMessage, json: JsonValue): unknown {
  return mapMessage(type, json, (value, kind) => {
    if (typeof value !== 'string') return value
    return kind === 'long' ? integerOf(BigInt(value)) : kind === 'float' ? Number(value) : value
  })
}

/** A value of the wrong type is left as it is, so that the library refuses it. */
export function jsonOfValue(type: DescMessage, tree: unknown): JsonValue {
  return mapMessage(type, tree, (value, kind) => {
    if (kind === 'time') return existingTime(value)
    if (isBytes(value)) return kind === 'bytes' ? bufferOf(value).toString('base64') : value
    if (kind === 'float' && typeof value === 'number' && !Number.isFinite(value)) return `${value}`
    const digits = typeof value === 'number' ? null : digitsOf(value)
    if (digits === null) return value
    return kind === 'long' ? digits : typeof value === 'bigint' ? integerOf(value) : Number(digits)
  }) as JsonValue
}

/** Returns the JSON as it is, unless it has a time that does not exist. */
export function withExistingTimes(type: DescMessage, json: JsonValue): JsonValue {
  mapMessage(type, json, (value, kind) => kind === 'time' && existingTime(value))
  return json
}

/** The library would take 30 February for a day in March. */
function existingTime(value: unknown): unknown {
  if (typeof value !== 'string' || instantOf(value) !== null) return value
  throw new Error(`a Timestamp must be a time that exists, like "2026-01-31T12:00:00Z", and is ${excerpt(value)}`)
}

/** The well-known types have their own forms in JSON. Only a wrapper's is that of its field. */
function mapMessage(type: DescMessage, value: unknown, convert: Convert): unknown {
  if (WRAPPER.test(type.typeName) && type.fields[0]!.fieldKind === 'scalar')
    return convert(value, kindOf(type.fields[0]!))
  if (type.typeName === TIMESTAMP) return convert(value, 'time')
  if (type.typeName.startsWith(WELL_KNOWN) || !isObject(value)) return value
  return mapEntries(value, (item, key) => {
    const field = type.fields.find(({ name, jsonName }) => key === name || key === jsonName)
    return field === undefined ? item : mapField(field, item, convert)
  })
}

function mapField(field: DescField, value: unknown, convert: Convert): unknown {
  const mapItem = (item: unknown) =>
    field.message ? mapMessage(field.message, item, convert) : convert(item, kindOf(field))
  if (field.fieldKind === 'list') return Array.isArray(value) ? value.map(mapItem) : value
  if (field.fieldKind === 'map') return isObject(value) ? mapEntries(value, mapItem) : value
  return mapItem(value)
}

function mapEntries(object: object, map: (item: unknown, key: string) => unknown): object {
  return Object.fromEntries(Object.entries(object).map(([key, item]) => [key, map(item, key)]))
}

function kindOf({ scalar }: DescField): Kind {
  const { ScalarType } = protobuf()
  if (scalar === undefined) return 'other'
  if (scalar === ScalarType.BYTES) return 'bytes'
  if (scalar === ScalarType.FLOAT || scalar === ScalarType.DOUBLE) return 'float'
  return ScalarType[scalar].endsWith('64') ? 'long' : 'other'
}
