// Maps the releases of Apache Kafka that millrace supports to their levels of metadata.version. Pure.
import { METADATA_VERSION, METADATA_VERSION_MAX } from './feature-levels.ts'

const RELEASES: readonly (readonly [level: number, name: string])[] = [
  [25, '4.0-IV3'],
  [26, '4.1-IV0'],
  [27, '4.1-IV1'],
  [28, '4.2-IV0'],
  [29, '4.2-IV1'],
  [30, '4.3-IV0'],
  [31, '4.4-IV0'],
  [32, '4.4-IV1'],
  [33, '4.4-IV2'],
]

const served = RELEASES.filter(([level]) => level >= METADATA_VERSION && level <= METADATA_VERSION_MAX)

/**
 * Returns the level of `4.1-IV0`, or the last level of `4.1`. It is undefined for a release that millrace does not
 * support.
 */
export function levelOfRelease(name: string): number | undefined {
  const [, release] = /^(\d+\.\d+)(?:\.\d+)?$/.exec(name) ?? []
  return served.findLast(([, each]) => each === name || each.startsWith(`${release}-`))?.[0]
}

export function knownReleases(): string {
  return served.map(([, name]) => name).join(', ')
}
