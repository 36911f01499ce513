// Builds the contents of BrokerRegistration and ControllerRegistration requests.
import { USES_MIN_ISR_FALLBACK } from '../../base/config/protection/replication-defaults.ts'
import type { Settings } from '../../base/config/settings.ts'
import { NO_EPOCH } from '../../base/model/ids.ts'
import { MIN_INSYNC_REPLICAS, SECURITY_PROTOCOLS } from '../../base/model/protocol-values.ts'
import type { BrokerRegistrationRequest } from '../../base/wire/generated/62-broker-registration.ts'
import { featureRanges } from '../../cluster/controller/feature-levels.ts'
import type { LastRun } from '../../storage/shard-storage/recovery/last-run.ts'
import { CONTROL_FEATURES } from './features.ts'
import { advertisedOf, type BoundListener } from './listeners.ts'

export type Registration = Omit<BrokerRegistrationRequest, 'isMigratingZkBroker'>

export function registrationOf(
  settings: Settings,
  listeners: readonly BoundListener[],
  run: Pick<Registration, 'clusterId' | 'incarnationId' | 'logDirs' | keyof ReturnType<typeof lastRunOf>>,
): Registration {
  return {
    ...run,
    brokerId: settings['node.id'],
    listeners: registeredListeners(settings, listeners),
    features: [...featureRanges(), ...(MIN_INSYNC_REPLICAS in settings.given ? [] : [USES_MIN_ISR_FALLBACK])],
    rack: settings['broker.rack'],
    ...Object.assign({}, ...CONTROL_FEATURES.map(({ registrationTags }) => registrationTags)),
  }
}

/**
 * The fields of a registration that describe the previous run. Apache Kafka's controllers know only the previous broker
 * epoch (KIP-966), which says for the whole broker whether records may be lost. millrace's controllers are also told
 * which topics may have lost any.
 */
export function lastRunOf({ brokerEpoch, unprovenTopics, idleRuns }: LastRun) {
  const isComplete = unprovenTopics.length === 0
  return {
    previousBrokerEpoch: isComplete ? brokerEpoch : NO_EPOCH,
    incompleteBrokerEpoch: isComplete ? NO_EPOCH : brokerEpoch,
    unprovenTopics: [...unprovenTopics],
    idleRuns: [...idleRuns],
  }
}

/** The advertised listeners, as a registration names them. */
export function registeredListeners(
  settings: Settings,
  listeners: readonly BoundListener[],
): Registration['listeners'] {
  return advertisedOf(settings, listeners).map((listener) => ({
    ...listener,
    securityProtocol: SECURITY_PROTOCOLS.indexOf(
      settings['listener.security.protocol.map'][listener.name] ?? 'PLAINTEXT',
    ),
  }))
}
