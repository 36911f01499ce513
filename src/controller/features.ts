// Features and their levels: which formats and behaviours the cluster has agreed on. Pure.
import type { BrokerFeature } from '../wire/generated/metadata-records.ts'
import type { AnyMetadataRecord } from '../wire/metadata-record.ts'
import type { CommandOf } from './commands.ts'
import { commonInSyncMin, ELR_FEATURE } from './eligible-replicas.ts'
import { isLeaderless, updatePartitions } from './partition-updates.ts'
import type { ControllerState, Outcome } from './state.ts'

export interface SupportedFeature {
  readonly name: string
  readonly minVersion: number
  readonly maxVersion: number
}

const VERSION_FEATURE = 'metadata.version'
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
]

/**
 * These features switch on kinds of groups that millrace's brokers do not serve, so they do not register for them. A controller's whole
 * part in them is to keep their levels, for brokers of Apache Kafka.
 */
export const GROUP_FEATURES: readonly string[] = ['group.version', 'share.version', 'streams.version']

/** The features that clients are not told of, with their highest levels. */
const keptFeatures: ReadonlyMap<string, number> = new Map([
  ['eligible.leader.replicas.version', 1],
  ...GROUP_FEATURES.map((name) => [name, 1] as const),
])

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

/**
 * What a controller writes first. The last one may have stopped within a transaction: nobody has seen its records, and nobody will. Or it
 * has unfenced a broker, and not yet had it lead all that it can.
 */
export function bootstrap(state: ControllerState, command: CommandOf<'bootstrap'>): Outcome<null> {
  function* changes(): Generator<readonly AnyMetadataRecord[], void> {
    yield firstRecords(state, command)
    yield* updatePartitions(state, {}, isLeaderless)
  }
  // On a lone node partitions get their leader by a command of their own.
  const isLone = (state.settings.cluster ?? null) === null
  return { records: isLone ? firstRecords(state, command) : changes(), answer: null }
}

function firstRecords(state: ControllerState, command: CommandOf<'bootstrap'>): readonly AnyMetadataRecord[] {
  const { image } = state
  const records: AnyMetadataRecord[] = []
  if (image.inTransaction) {
    records.push({ type: 'AbortTransactionRecord', reason: 'the leader that began it has stopped' })
  }
  if (!image.features.has(VERSION_FEATURE)) {
    const { records: given = [] } = command
    const isVersion = (record: AnyMetadataRecord) =>
      record.type === 'FeatureLevelRecord' && record.name === VERSION_FEATURE
    // Else somebody has formatted the directory, and chosen all levels.
    if (!given.some(isVersion)) {
      records.push({ type: 'FeatureLevelRecord', name: VERSION_FEATURE, featureLevel: METADATA_VERSION })
      records.push({ type: 'FeatureLevelRecord', name: TRANSACTION_FEATURE, featureLevel: TRANSACTION_VERSION })
    }
    records.push(...given)
    const hasElr = given.some(
      (record) => record.type === 'FeatureLevelRecord' && record.name === ELR_FEATURE && record.featureLevel > 0,
    )
    if (hasElr) records.push(...commonInSyncMin(state))
  }
  return records
}
