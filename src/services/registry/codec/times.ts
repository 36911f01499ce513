// Converts between ISO 8601 and the seconds since 1970. `Date` and `Temporal` take longer for that than all else in a
// record, so they only name the days, and those are remembered. Pure.
import { instantOf } from '../../../base/lib/instant.ts'

export interface Time {
  readonly seconds: number
  /** They are never negative, and count forwards also before 1970. */
  readonly nanos: number
}

export const DAY_SECONDS = 86_400
const DAYS_KEPT_MAX = 10_000
/** `Temporal` would also take a leap second, as the second before it. */
const MOMENT = /^\d{4}-\d\d-\d\dT(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d{1,9})?(?:Z|[+-](?:[01]\d|2[0-3]):[0-5]\d)?$/
const FRACTION_AT = '2026-01-31T12:00:00.'.length
const ZERO = 0x30
const TWO_DIGITS = Array.from({ length: 60 }, (_, number) => `${number}`.padStart(2, '0'))

/** Returns the text of a day since 1970, or null if its year does not have four digits. */
export const dayText = remembering((day: number) => {
  const text: string | null = new Date(day * DAY_SECONDS * 1000).toJSON()
  return text?.length === 24 ? text.slice(0, 10) : null
})

/** Returns the day since 1970 of a date such as 20260131, or null if it does not exist. */
const dayOf = remembering((date: number) => {
  const instant = instantOf(`${`${date}`.padStart(8, '0')}T00:00Z`)
  return instant === null ? null : instant.epochMilliseconds / 1000 / DAY_SECONDS
})

/** The text has `digits` behind the point. Returns null as `dayText` does. */
export function timeText(seconds: number, fraction: number, digits: number, zone: 'Z' | ''): string | null {
  const day = Math.floor(seconds / DAY_SECONDS)
  const date = dayText(day)
  if (date === null) return null
  const ofDay = seconds - day * DAY_SECONDS
  const clock = `${TWO_DIGITS[(ofDay / 3600) | 0]}:${TWO_DIGITS[((ofDay / 60) | 0) % 60]}:${TWO_DIGITS[ofDay % 60]}`
  // A text that a template has made would take `JSON.stringify` off its fast path.
  return [date, `T${clock}`, digits === 0 ? '' : `.${`${fraction}`.padStart(digits, '0')}`, zone].join('')
}

/** Works like `toJSON`. */
export function dateText(date: Date): string | null {
  const ms = date.getTime()
  const seconds = Math.floor(ms / 1000)
  return timeText(seconds, ms - seconds * 1000, 3, 'Z') ?? date.toJSON()
}

/** Returns null unless the text is a time that exists, with a zone or without one as `hasZone` says. */
export function timeOf(text: string, hasZone: boolean): Time | null {
  if (!MOMENT.test(text)) return null
  const { length } = text
  const sign = text[length - 6] === '+' ? 1 : text[length - 6] === '-' ? -1 : 0
  const zoneAt = length - (sign !== 0 ? 6 : text[length - 1] === 'Z' ? 1 : 0)
  const day = dayOf(numberAt(text, 0, 4) * 10_000 + numberAt(text, 5, 2) * 100 + numberAt(text, 8, 2))
  if (day === null || hasZone !== zoneAt < length) return null

  const offsetSeconds = sign === 0 ? 0 : sign * clockSeconds(text, zoneAt + 1)
  const seconds = day * DAY_SECONDS + clockSeconds(text, 11) + numberAt(text, 17, 2) - offsetSeconds
  let nanos = 0
  for (let at = FRACTION_AT; at < FRACTION_AT + 9; at++) nanos = nanos * 10 + (at < zoneAt ? numberAt(text, at, 1) : 0)
  return { seconds, nanos }
}

/** Returns the seconds of hours and minutes such as 12:30. */
function clockSeconds(text: string, at: number): number {
  return numberAt(text, at, 2) * 3600 + numberAt(text, at + 3, 2) * 60
}

function numberAt(text: string, from: number, digits: number): number {
  let number = 0
  for (let at = from; at < from + digits; at++) number = number * 10 + text.charCodeAt(at) - ZERO
  return number
}

function remembering<Result>(make: (key: number) => Result | null): (key: number) => Result | null {
  const kept = new Map<number, Result | null>()
  return (key) => {
    if (kept.size > DAYS_KEPT_MAX) kept.clear()
    return kept.get(key) ?? kept.getOrInsertComputed(key, make)
  }
}
