// Makes the seeded values of a shape. They hold the same data in every process, format and form.
import { seededIntegers } from '../../test/kit/random.ts'
import type { Format } from './formats.ts'
import { SHAPES, type Shape, type Type } from './shapes.ts'

const POOL_VALUES = 300
const FIRST_MS = Date.UTC(2026, 0, 1)
const YEAR_MS = 365 * 86_400_000
const MAP_KEYS = ['channel', 'campaign', 'region', 'device', 'carrier', 'coupon', 'store', 'language']

/** By default a timestamp has the form that the manual gives it. */
export function linesOf(
  format: Format,
  shape: Shape,
  timestampOf: (ms: number) => unknown = isoText,
  seed = 1,
): string[] {
  const below = seededIntegers(seed)
  const make = (type: Type): unknown => {
    switch (type.kind) {
      case 'record':
        return Object.fromEntries(Object.entries(type.fields).map(([name, field]) => [name, make(field)]))
      case 'string':
        return type.make(below)
      case 'int':
      case 'long':
        return type.least + below(type.span)
      case 'double':
        return type.least + below(type.span * 100) / 100
      case 'boolean':
        return below(2) === 0
      case 'timestamp':
        return timestampOf(FIRST_MS + below(YEAR_MS))
      case 'enum':
        return type.symbols[below(type.symbols.length)]
      case 'optional':
        if (below(2) === 0) return make(type.of)
        return format === 'avro' ? null : undefined
      case 'list':
        return Array.from({ length: type.least + below(type.span) }, () => make(type.of))
      case 'map': {
        const first = below(MAP_KEYS.length)
        const entry = (_: unknown, i: number) => [MAP_KEYS[(first + i) % MAP_KEYS.length], make(type.of)]
        return Object.fromEntries(Array.from({ length: type.least + below(type.span) }, entry))
      }
    }
  }
  return Array.from({ length: POOL_VALUES }, () => JSON.stringify(make(SHAPES[shape])))
}

export function meanBytes(values: readonly (string | Uint8Array)[]): number {
  return Math.round(values.reduce((bytes, value) => bytes + Buffer.byteLength(value), 0) / values.length)
}

function isoText(ms: number): string {
  return new Date(ms).toISOString()
}
