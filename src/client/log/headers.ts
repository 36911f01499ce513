// Converts between a record's list of headers and an object by name. Pure.
import type { HeaderInput, HeaderValues, LogHeader } from './records.ts'

/** Returns a record's headers as an object of texts. Of a name that occurs twice, the last value counts. */
export function headersOf(record: { readonly headers: readonly LogHeader[] }): Record<string, string | null> {
  // A header may be named `__proto__` or `constructor`.
  const texts: Record<string, string | null> = Object.create(null)
  for (const { key, value } of record.headers) texts[key] = value === null ? null : value.toString()
  return texts
}

/** @internal Recognizes a plain object of any realm. A `Map` would look empty, and its headers would be lost. */
export function isByName(headers: unknown): headers is HeaderValues {
  if (typeof headers !== 'object' || headers === null || Array.isArray(headers)) return false
  const prototype = Object.getPrototypeOf(headers)
  return prototype === null || Object.getPrototypeOf(prototype) === null
}

/** @internal */
export function headerListOf(headers: HeaderValues): HeaderInput[] {
  const list: HeaderInput[] = []
  for (const [key, given] of Object.entries(headers)) {
    if (!Array.isArray(given)) {
      if (given !== undefined) list.push({ key, value: given as HeaderInput['value'] })
    } else for (const value of given) if (value !== undefined) list.push({ key, value })
  }
  return list
}
