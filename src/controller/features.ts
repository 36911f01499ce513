// Features and their levels: which formats and behaviours the cluster has agreed on. Pure.
import type { BrokerFeature } from '../wire/generated/metadata-records.ts'
import { ELR_FEATURE } from './eligible-replicas.ts'

export interface SupportedFeature {
  readonly name: string
  readonly minVersion: number
  readonly maxVersion: number
}

export const VERSION_FEATURE = 'metadata.version'
/** 4.0-IV3: what our records are written for. */
export const METADATA_VERSION = 25
/** 4.3-IV0: the last one of which we read all records. */
export const METADATA_VERSION_MAX = 30

/** From level 2 on every transaction has an epoch of its own, and clients need not name its partitions. */
export const TRANSACTION_FEATURE = 'transaction.version'
export const TRANSACTION_VERSION = 2

/** What this node can be asked to finalize. Each served protocol that has a feature adds its own (group.version …). */
export const supportedFeatures: readonly SupportedFeature[] = [
  { name: VERSION_FEATURE, minVersion: METADATA_VERSION, maxVersion: METADATA_VERSION_MAX },
  { name: TRANSACTION_FEATURE, minVersion: 0, maxVersion: TRANSACTION_VERSION },
  { name: ELR_FEATURE, minVersion: 0, maxVersion: 1 },
]

/**
 * These features switch on kinds of groups that millrace's brokers do not serve, so they do not register for them. A controller's whole
 * part in them is to keep their levels, for brokers of Apache Kafka.
 */
export const GROUP_FEATURES: readonly string[] = ['group.version', 'share.version', 'streams.version']

/** The features that clients are not told of, with their highest levels. */
const keptFeatures: ReadonlyMap<string, number> = new Map(GROUP_FEATURES.map((name) => [name, 1]))

/** The features that a controller registers for. A broker registers for all but `GROUP_FEATURES`. */
export const registeredFeatures: readonly SupportedFeature[] = [
  ...supportedFeatures,
  ...Array.from(keptFeatures, ([name, maxVersion]) => ({ name, minVersion: 0, maxVersion })),
  { name: 'kraft.version', minVersion: 0, maxVersion: 1 },
]

/** Whether a registration is of Apache Kafka, whose nodes support older metadata than any release of millrace. */
export function isKafkaRegistration(features: readonly BrokerFeature[]): boolean {
  return features.some(
    ({ name, minSupportedVersion }) => name === VERSION_FEATURE && minSupportedVersion < METADATA_VERSION,
  )
}

export function namesFeature(features: readonly BrokerFeature[], feature: string): boolean {
  return features.some(({ name, maxSupportedVersion }) => name === feature && maxSupportedVersion > 0)
}

/** What clients may rely on. */
export function servedFeatures(features: ReadonlyMap<string, number>): [name: string, level: number][] {
  return [...features].filter(([name, level]) => level > 0 && supportedFeatures.some((each) => each.name === name))
}

/** Levels of the log that this node can't honour: it must not start on it. Null if it can. */
export function featuresRefusal(features: ReadonlyMap<string, number>): string | null {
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
