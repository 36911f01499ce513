// Builds what a broker or a controller says of itself in its registration.
import type { Settings } from '../config/settings.ts'
import { GROUP_FEATURES, registeredFeatures } from '../controller/features.ts'
import { NO_EPOCH } from '../model/ids.ts'
import type { LastRun } from '../storage/recovery/last-run.ts'
import type { BrokerRegistrationRequest } from '../wire/generated/62-broker-registration.ts'
import { advertisedOf, type BoundListener } from './listeners.ts'

/** What a broker says of itself. */
export type Registration = Omit<BrokerRegistrationRequest, 'isMigratingZkBroker'>

/** Security protocol number of PLAINTEXT in a registration. */
const PLAINTEXT = 0

export function registrationOf(
  settings: Settings,
  listeners: readonly BoundListener[],
  run: Pick<Registration, 'clusterId' | 'incarnationId' | 'logDirs' | keyof ReturnType<typeof lastRunOf>>,
): Registration {
  return {
    ...run,
    brokerId: settings['node.id'],
    listeners: registeredListeners(settings, listeners),
    features: featureRanges().filter(({ name }) => !GROUP_FEATURES.includes(name)),
    rack: settings['broker.rack'],
  }
}

/**
 * What a registration tells of the run before. Apache Kafka's controllers know one number for the whole broker: whether anything may be
 * lost. Ours are told where.
 */
export function lastRunOf({ brokerEpoch, unprovenTopics, idleRuns }: LastRun) {
  const isWhole = unprovenTopics.length === 0
  return {
    previousBrokerEpoch: isWhole ? brokerEpoch : NO_EPOCH,
    incompleteBrokerEpoch: isWhole ? NO_EPOCH : brokerEpoch,
    unprovenTopics: [...unprovenTopics],
    idleRuns: [...idleRuns],
  }
}

/** Where a registration tells others to connect. */
export function registeredListeners(
  settings: Settings,
  listeners: readonly BoundListener[],
): Registration['listeners'] {
  return advertisedOf(settings, listeners).map((listener) => ({ ...listener, securityProtocol: PLAINTEXT }))
}

/** The features of this release, as a controller's registration names them. */
export function featureRanges(): Registration['features'] {
  return registeredFeatures.map(({ name, minVersion, maxVersion }) => ({
    name,
    minSupportedVersion: minVersion,
    maxSupportedVersion: maxVersion,
  }))
}
