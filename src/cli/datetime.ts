// Moments as operators type them.
import { InvalidArgumentError } from 'commander'

/** Parses an ISO 8601 date and time into milliseconds since 1970. */
export function parseDatetime(text: string): number {
  const [, datetime, zone = 'Z'] =
    /^(\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d:\d\d)?$/.exec(text) ?? []
  const timestampMs = Date.parse(`${datetime}${zone}`)
  // Negative timestamps have special meanings in ListOffsets.
  if (!(timestampMs >= 0)) throw new InvalidArgumentError('It is not a date and time like 2026-01-31T12:00:00Z.')
  return timestampMs
}
