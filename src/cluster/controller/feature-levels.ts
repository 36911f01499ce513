// Lists the features and the levels that millrace supports (KIP-584). Pure.

import { ELR_FEATURE } from '../../base/model/ids.ts'
import { GENERATION } from '../../base/model/peers.ts'

export interface SupportedFeature {
  readonly name: string
  readonly minVersion: number
  readonly maxVersion: number
}

export const VERSION_FEATURE = 'metadata.version'
/** Our records are written for this level, 4.0-IV3. */
export const METADATA_VERSION = 25
/** 4.4-IV2 is the last level of which we read all records. */
export const METADATA_VERSION_MAX = 33
export const UNREGISTER_CONTROLLER_VERSION = 33

/** From level 2 on, every transaction bumps the epoch, and clients need not add its partitions (KIP-890). */
export const TRANSACTION_FEATURE = 'transaction.version'
export const TRANSACTION_VERSION = 2

/** Level 1 enables consumer groups (KIP-848). */
export const GROUP_FEATURE = 'group.version'
/** Level 1 enables streams groups (KIP-1071). */
export const STREAMS_FEATURE = 'streams.version'
/** Level 1 enables share groups (KIP-932). */
export const SHARE_FEATURE = 'share.version'
/** From this level on, a pending dead letter is stored as archiving (KIP-1191). */
export const SHARE_ARCHIVING_VERSION = 2
/** A new cluster has each of these at level 1. */
export const GROUP_FEATURES: readonly string[] = [GROUP_FEATURE, SHARE_FEATURE, STREAMS_FEATURE]

/** Level 1 makes the quorum dynamic (KIP-853). The quorum stores this level, so the metadata has no record of it. */
export const KRAFT_FEATURE = 'kraft.version'

/** The metadata may have these features. Each protocol that has a feature adds it here once it is served. */
const supportedFeatures: readonly SupportedFeature[] = [
  { name: VERSION_FEATURE, minVersion: METADATA_VERSION, maxVersion: METADATA_VERSION_MAX },
  { name: TRANSACTION_FEATURE, minVersion: 0, maxVersion: TRANSACTION_VERSION },
  { name: ELR_FEATURE, minVersion: 0, maxVersion: 1 },
  ...GROUP_FEATURES.map((name) => ({
    name,
    minVersion: 0,
    maxVersion: name === SHARE_FEATURE ? SHARE_ARCHIVING_VERSION : 1,
  })),
]

/** Brokers and controllers register for these features. */
export const registeredFeatures: readonly SupportedFeature[] = [
  ...supportedFeatures,
  { name: KRAFT_FEATURE, minVersion: 0, maxVersion: 1 },
]

/** Returns the finalized features that clients may rely on. */
export function servedFeatures(features: ReadonlyMap<string, number>): [name: string, level: number][] {
  return [...features].filter(([name, level]) => level > 0 && supportedFeatures.some((each) => each.name === name))
}

/** Returns why this node must not start with the log's feature levels, or null if it supports them all. */
export function validateFeatureLevels(features: ReadonlyMap<string, number>): string | null {
  for (const [name, level] of features) {
    const supported = supportedFeatures.find((each) => each.name === name)
    if (supported === undefined || level < supported.minVersion || level > supported.maxVersion) {
      const range =
        supported === undefined ? 'does not know it' : `supports ${supported.minVersion}-${supported.maxVersion}`
      return `the metadata log requires ${name}=${level}, but this version of millrace ${range}`
    }
  }
  return null
}

/** Returns the features of this release, as a node's registration names them. */
export function featureRanges() {
  return [...registeredFeatures, GENERATION].map(({ name, minVersion, maxVersion }) => ({
    name,
    minSupportedVersion: minVersion,
    maxSupportedVersion: maxVersion,
  }))
}
