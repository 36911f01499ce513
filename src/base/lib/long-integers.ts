// Reads the integers of JSON that a number cannot hold, as bigints. Pure.
//
// A reviver makes `JSON.parse` several times slower, so it is used only for a text that may need it.

/**
 * Every integer with fewer than 16 digits is safe. V8 skips through a text in long strides if a pattern begins with so
 * many classes, but not if it has a count.
 */
const LONG_INTEGER = new RegExp(String.raw`${'\\d'.repeat(16)}(?<=(?:^|[:,[\s])-?\d{16})`)

/** Works like `JSON.parse`. A number with a fraction or an exponent stays a number. */
export function parseExactly(json: string): unknown {
  return LONG_INTEGER.test(json) ? JSON.parse(json, exactly) : JSON.parse(json)
}

function exactly(_: string, value: unknown, context?: { readonly source?: string }): unknown {
  if (typeof value !== 'number' || Number.isSafeInteger(value)) return value
  return /^-?\d+$/.test(context!.source!) ? BigInt(context!.source!) : value
}
