// Writes and reads JSON with bigints and -0, by none of the code that is under test.

/** An integer that a number holds safely is a number in a program's value. */
export function narrowed(integer: bigint): number | bigint {
  return Number.isSafeInteger(Number(integer)) ? Number(integer) : integer
}

/** A large double gets an exponent, since its shortest digits would spell an integer that it is not. */
export function textOf(value: unknown): string {
  if (typeof value === 'bigint') return `${value}`
  if (typeof value === 'number') {
    if (!Number.isFinite(value)) return `"${value}"`
    return Object.is(value, -0) ? '-0.0' : Math.abs(value) >= 2 ** 53 ? value.toExponential() : `${value}`
  }
  if (typeof value !== 'object' || value === null) return JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map(textOf)}]`
  return `{${Object.entries(value).map(([key, item]) => `${JSON.stringify(key)}:${textOf(item)}`)}}`
}

/** Digits become a bigint only where `model` has one, so a double may be spelled in any way. */
export function parsedLike(model: unknown, text: string): unknown {
  const keepDigits = (_: string, value: unknown, context?: { source?: string }) =>
    typeof value === 'number' ? new Digits(context!.source!) : value
  return shapedLike(model, JSON.parse(text, keepDigits))
}

export function mapValues<From, To>(
  object: Readonly<Record<string, From>>,
  map: (item: From, key: string) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(object).map(([key, item]) => [key, map(item, key)]))
}

class Digits {
  readonly source: string

  constructor(source: string) {
    this.source = source
  }
}

function shapedLike(model: unknown, value: unknown): unknown {
  if (value instanceof Digits) return typeof model === 'bigint' ? BigInt(value.source) : Number(value.source)
  if (typeof value !== 'object' || value === null) return value
  const inner = (item: unknown, key: string | number) => shapedLike(Object(model)[key], item)
  return Array.isArray(value) ? value.map(inner) : mapValues(value as Record<string, unknown>, inner)
}
