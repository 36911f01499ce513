// Lists the features and the levels that millrace supports (KIP-584). Pure.
import { ELR_FEATURE } from '../model/ids.ts'
import type { BrokerFeature } from '../wire/generated/metadata-records.ts'

export interface SupportedFeature {
  readonly name: string
  readonly minVersion: number
  readonly maxVersion: number
}

export const VERSION_FEATURE = 'metadata.version'
/** Our records are written for this level, 4.0-IV3. */
export const METADATA_VERSION = 25
/** 4.3-IV0 is the last level of which we read all records. */
export const METADATA_VERSION_MAX = 30

/** From level 2 on, every transaction bumps the epoch, and clients need not add its partitions (KIP-890). */
export const TRANSACTION_FEATURE = 'transaction.version'
export const TRANSACTION_VERSION = 2

/** Level 1 enables consumer groups (KIP-848). */
export const GROUP_FEATURE = 'group.version'
/** Level 1 enables streams groups (KIP-1071). */
export const STREAMS_FEATURE = 'streams.version'

/** This node can finalize these features. Each protocol that has a feature adds it here once it is served. */
export const supportedFeatures: readonly SupportedFeature[] = [
  { name: VERSION_FEATURE, minVersion: METADATA_VERSION, maxVersion: METADATA_VERSION_MAX },
  { name: TRANSACTION_FEATURE, minVersion: 0, maxVersion: TRANSACTION_VERSION },
  { name: ELR_FEATURE, minVersion: 0, maxVersion: 1 },
  { name: GROUP_FEATURE, minVersion: 0, maxVersion: 1 },
  { name: STREAMS_FEATURE, minVersion: 0, maxVersion: 1 },
]

/**
 * These features enable kinds of groups that millrace's brokers do not serve, so the brokers do not register for them.
 * A controller only stores their levels, for brokers of Apache Kafka.
 */
export const GROUP_FEATURES: readonly string[] = ['share.version']

/** Clients are not told of these features. The values are their highest levels. */
const keptFeatures: ReadonlyMap<string, number> = new Map(GROUP_FEATURES.map((name) => [name, 1]))

/** A controller registers for these features. A broker registers for all but `GROUP_FEATURES`. */
export const registeredFeatures: readonly SupportedFeature[] = [
  ...supportedFeatures,
  ...Array.from(keptFeatures, ([name, maxVersion]) => ({ name, minVersion: 0, maxVersion })),
  { name: 'kraft.version', minVersion: 0, maxVersion: 1 },
]

/** Recognizes a node of Apache Kafka: it supports older metadata than any release of millrace. */
export function isKafkaRegistration(features: readonly BrokerFeature[]): boolean {
  return features.some(
    ({ name, minSupportedVersion }) => name === VERSION_FEATURE && minSupportedVersion < METADATA_VERSION,
  )
}

export function namesFeature(features: readonly BrokerFeature[], feature: string): boolean {
  return features.some(({ name, maxSupportedVersion }) => name === feature && maxSupportedVersion > 0)
}

/** Returns the finalized features that clients may rely on. */
export function servedFeatures(features: ReadonlyMap<string, number>): [name: string, level: number][] {
  return [...features].filter(([name, level]) => level > 0 && supportedFeatures.some((each) => each.name === name))
}

/** Returns why this node must not start with the log's feature levels, or null if it supports them all. */
export function validateFeatureLevels(features: ReadonlyMap<string, number>): string | null {
  for (const [name, level] of features) {
    if (level <= (keptFeatures.get(name) ?? -1)) continue
    const supported = supportedFeatures.find((each) => each.name === name)
    if (supported === undefined || level < supported.minVersion || level > supported.maxVersion) {
      const range =
        supported === undefined ? 'does not know it' : `supports ${supported.minVersion}-${supported.maxVersion}`
      return `the metadata log requires ${name}=${level}, but this version of millrace ${range}`
    }
  }
  return null
}
