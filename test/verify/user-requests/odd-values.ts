// The values that a user may send, but hardly ever does: empty, longest and repeated ones.
import type { Random } from '../../kit/random.ts'

const TEXT_BYTES_MAX = 32_767
/** A request stays far below the 100 MB that a broker takes, so that a history takes seconds. */
const REPEATED_BYTES_MAX = 1 << 20

const SHORT_TEXTS = ['', ' ', ',', 'a,a', '*', '.', '..', '../a', '(', '\0', '\n', '-1', '0', 'null', '{}', '😀']
const RESERVED_TEXTS = ['__proto__', 'constructor', '__consumer_offsets', '__cluster_metadata', 'x'.repeat(249)]
const SMALL_NUMBERS = [0, 1, -1, 2, -2, 100]
const NUMBERS: Readonly<Record<string, readonly number[]>> = {
  int8: [...SMALL_NUMBERS, 3, 4, 127, -128],
  int16: [...SMALL_NUMBERS, 32_767, 32_766, -32_768],
  uint16: [0, 1, 65_535],
  int32: [...SMALL_NUMBERS, 2 ** 31 - 1, 2 ** 31 - 2, -(2 ** 31)],
  int64: [...SMALL_NUMBERS, 2 ** 31, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER, 2 ** 63 - 1024, -(2 ** 63)],
  float64: [...SMALL_NUMBERS, 0.5, 5e-324, 1e308, Number.NaN, Number.POSITIVE_INFINITY],
}

/** A broker may add to a text, so some are a little shorter than the longest. */
export function longText(random: Random): string {
  const bytes = TEXT_BYTES_MAX - random.oneOf([0, 0, 1, 20, 40, 20_000])
  const character = random.oneOf(['x', 'x', 'y', '€', '"', '\u0001'])
  return character.repeat(Math.floor(bytes / Buffer.byteLength(character)))
}

export function oddText(random: Random): string {
  return random.chance(2) ? longText(random) : random.oneOf([...SHORT_TEXTS, ...RESERVED_TEXTS])
}

/** `type` is that of a schema. Bytes and ids are text, as in `Plain`. */
export function oddScalar(type: string, random: Random): unknown {
  const bytesOf = (length: number) => Buffer.alloc(length, random.oneOf([0, 1, 0x7f, 0xff]))
  switch (type) {
    case 'bool':
      return random.chance(2)
    case 'string':
      return oddText(random)
    case 'uuid':
      return bytesOf(16).toString('base64url')
    case 'bytes':
    case 'records':
      return bytesOf(random.oneOf([0, 1, 61, 40_000, 1_100_000])).toString('base64')
    default:
      return random.oneOf(NUMBERS[type]!)
  }
}

/** Returns no item, or the first one many times. `vary` may make each copy differ. */
export function oddList(items: readonly unknown[], random: Random): unknown[] {
  if (items.length === 0 || random.chance(4)) return []
  const [first] = items
  const countMax = Math.ceil(REPEATED_BYTES_MAX / JSON.stringify(first).length)
  const length = Math.min(random.oneOf([2, 2, 30, 300, 12_000]), countMax)
  const differs = random.chance(2)
  return Array.from({ length }, (_, index) => (differs ? varied(first, index) : first))
}

/** Changes a scalar, or the first scalar of a struct, which is usually its key. */
function varied(item: unknown, index: number): unknown {
  if (typeof item === 'number') return index % 128
  if (typeof item === 'string') return index === 0 ? item : `${index}`.concat(item.slice(`${index}`.length))
  const key = Object.entries(item as object).find(([, value]) => typeof value !== 'object')
  if (key === undefined || key[0] === 'topicId') return item
  return { ...(item as object), [key[0]]: varied(key[1], index) }
}

/** Replaces a member of a JSON value, at any depth. */
export function oddJson(value: unknown, random: Random): unknown {
  if (typeof value === 'string')
    return random.chance(8) ? random.oneOf(['x'.repeat(70_000), '\ud800']) : oddText(random)
  if (typeof value === 'number') return oddScalar(random.oneOf(['int32', 'int64', 'float64']), random)
  if (typeof value === 'boolean') return !value
  if (Array.isArray(value) && (value.length === 0 || random.chance(2))) return oddList(value, random)
  if (value === null || Object.keys(value as object).length === 0) return value
  const copy = structuredClone(value) as Record<string, unknown>
  const key = random.oneOf(Object.keys(copy))
  copy[key] = oddJson(copy[key], random)
  return copy
}
