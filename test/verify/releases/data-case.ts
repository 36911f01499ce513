// One kind of data that releases have stored, and the check that this build opens it whole.
import { type BrokerOptions, type BrokerProcess, startBroker } from '../../kit/broker-process.ts'
import type { Release } from '../lib/releases.ts'
import type { Report } from '../lib/verify.ts'

export const ENDS = ['stop', 'kill'] as const
export type End = (typeof ENDS)[number]

export interface Fixture {
  /** All that is in this folder is packed, except for the nodes' logs. */
  readonly folder: string
  readonly release: Release
  /** The release's process has ended in this way. */
  readonly end: End
}

export interface DataCase {
  readonly name: string
  /** Returns none for a release that had no such data. */
  endsOf(release: Release): readonly End[]
  /** `built` is the folder of the release's build. */
  write(fixture: Fixture, built: string): Promise<void>
  /** With `isSmall` it may leave out what only follows the opening. */
  check(fixture: Fixture, report: Report, isSmall: boolean): Promise<void>
}

/** A fixture is opened years after it was written, so nothing in it may expire. */
export const NO_EXPIRY = { 'log.retention.ms': -1, 'offsets.retention.minutes': 2 ** 31 - 1 }

export function startOnFixture(options: BrokerOptions): Promise<BrokerProcess> {
  return startBroker({ shards: 2, ...options, settings: { ...NO_EXPIRY, ...options.settings } })
}

export function compareLines(subject: string, expectedText: string, foundText: string, { check, say }: Report): void {
  const expected = expectedText.trim().split('\n')
  const found = foundText.trim().split('\n')
  const missing = expected.filter((line) => !found.includes(line))
  check(missing.length === 0 && found.length === expected.length, `${subject}: ${expected.length} lines are the same`)
  for (const line of missing.slice(0, 10)) say(`  missing: ${line}`)
}
