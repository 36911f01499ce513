// Reads the integers of JSON that a number cannot hold, as bigints. Pure.
//
// A reviver makes `JSON.parse` several times slower, and a regular expression over the text costs half as much again.
// So a look at every sixteenth byte decides whether a value needs the reviver.

/** Every integer with fewer digits is safe. */
const LONG_DIGITS = 16
const HALF = LONG_DIGITS / 2
const ZERO = 0x30
const MINUS = 0x2d
/** One of these precedes a number, unless that is the whole text. The last ends a byte order mark. */
const BEFORE_NUMBER = new Set([...Buffer.from(':,[ \t\r\n'), 0xbf])

/** The text begins at `from`. It may be true for digits within a string, and is never false for an unsafe integer. */
export function mayHaveLongInteger(json: Uint8Array, from = 0): boolean {
  const last = json.length - 1
  for (let at = from + LONG_DIGITS - 1; at < json.length; at += LONG_DIGITS) {
    // So long a run of digits also has the byte at half its length, on one side.
    if (!isDigit(json[at]!) || !(isDigit(json[at - HALF]!) || isDigit(json[Math.min(at + HALF, last)]!))) continue
    let start = at
    while (start > from && isDigit(json[start - 1]!)) start--
    const before = start > from && json[start - 1] === MINUS ? start - 2 : start - 1
    if (before >= from && !BEFORE_NUMBER.has(json[before]!)) continue
    while (at < json.length && isDigit(json[at]!)) at++
    if (at - start >= LONG_DIGITS) return true
  }
  return false
}

/** This is the reviver. A number with a fraction or an exponent stays a number. */
export function exactly(_: string, value: unknown, context?: { readonly source?: string }): unknown {
  if (typeof value !== 'number' || Number.isSafeInteger(value)) return value
  return /^-?\d+$/.test(context!.source!) ? BigInt(context!.source!) : value
}

function isDigit(byte: number): boolean {
  return byte >= ZERO && byte <= ZERO + 9
}
