import { expect, test } from 'vitest'
import { parseDatetime } from '../../../src/apps/cli/arguments.ts'

test.each([
  ['2026-01-31T12:00:00Z', Date.UTC(2026, 0, 31, 12)],
  ['2026-01-31T12:00', Date.UTC(2026, 0, 31, 12)],
  ['2026-01-31T12:00:00.123999+02:00', Date.UTC(2026, 0, 31, 10, 0, 0, 123)],
  ['2028-02-29T00:00:00', Date.UTC(2028, 1, 29)],
  ['1970-01-01T00:00:01.1234567891Z', 1123],
])('%s is a time', (text, ms) => expect(parseDatetime(text)).toBe(ms))

test.each(['2026-02-29T00:00', '2026-04-31T00:00Z', '2026-13-01T00:00', '2026-01-31T25:00'])(
  '%s does not exist',
  (text) => {
    expect(() => parseDatetime(text)).toThrow('That day or time does not exist')
  },
)
