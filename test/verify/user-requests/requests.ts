// Makes a request from its schema. It begins as a client would send it, and then a few of its fields become odd.
import type { Field, Struct } from '../../../scripts/codecs/schema.mjs'
import type { Plain } from '../../base/wire/support/messages.ts'
import type { Random } from '../../kit/random.ts'
import { oddList, oddScalar } from './odd-values.ts'

/**
 * Returns the usual value of a field, which `Struct.field` or `field` names. A scalar for an array is its one item.
 * Undefined leaves the choice to the schema.
 */
export type Usual = (names: readonly string[]) => unknown

const PARTITION_LIST = /^partition(s|Indexes)$/

interface Place {
  readonly holder: Plain
  readonly field: Field
}

/** Up to `oddCount` fields become odd. */
export function requestOf(message: Struct, version: number, usual: Usual, oddCount: number, random: Random): Plain {
  const places: Place[] = []
  const has = (range: Field['nullable']) => range !== undefined && version >= range.from && version <= range.to

  function structOf(struct: Struct): Plain {
    const holder: Plain = {}
    for (const field of struct.fields.filter(({ versions }) => has(versions))) {
      places.push({ holder, field })
      const value = usual([`${struct.name}.${field.name}`, field.name])
      if (value === null && !has(field.nullable)) continue
      if (value !== undefined) holder[field.name] = field.array && value !== null ? [value].flat() : value
      else if (field.struct !== undefined)
        holder[field.name] = field.array ? [structOf(field.struct)] : structOf(field.struct)
      else if (PARTITION_LIST.test(field.name)) holder[field.name] = [0]
    }
    return holder
  }

  function oddValueOf({ holder, field }: Place): unknown {
    if (has(field.nullable) && random.chance(5)) return null
    const newItem = () => (field.struct === undefined ? oddScalar(field.scalar!, random) : structOf(field.struct))
    if (!field.array) return newItem()
    const items = (holder[field.name] ?? []) as unknown[]
    const chosen = items.length === 0 || (field.struct === undefined && random.chance(2)) ? [newItem()] : items
    return random.chance(3) ? chosen : oddList(chosen, random)
  }

  const request = structOf(message)
  // Inner fields come first, so a list repeats what is odd in its item, and knows its size.
  const length = Math.min(places.length, oddCount)
  const chosen = Array.from({ length }, () => random.below(places.length))
  for (const place of chosen.sort((a, b) => b - a).map((index) => places[index]!))
    place.holder[place.field.name] = oddValueOf(place)
  return request
}

/** Visits the scalars of a response, at any depth. */
export function forEachScalar(value: unknown, visit: (name: string, value: unknown) => void, name = ''): void {
  if (value === null || typeof value !== 'object') visit(name, value)
  else if (Array.isArray(value)) for (const item of value) forEachScalar(item, visit, name)
  else for (const [key, member] of Object.entries(value)) forEachScalar(member, visit, key)
}
