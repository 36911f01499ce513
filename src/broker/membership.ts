// How this node becomes a broker of its cluster, and leaves it. A node that is a cluster of its own has its own controller decide
// (lone-membership.ts); any other asks the active one (cluster-membership.ts).
import type { Settings } from '../config/settings.ts'
import { GROUP_FEATURES, registeredFeatures } from '../controller/features.ts'
import { NO_EPOCH } from '../model/ids.ts'
import type { Uuid } from '../model/uuid.ts'
import type { QuorumLeader } from '../raft/quorum-driver.ts'
import type { IsrChange } from '../replication/in-sync.ts'
import type { LastRun } from '../storage/last-run.ts'
import type { BrokerRegistrationRequest } from '../wire/generated/62-broker-registration.ts'
import type { ControlPlane } from './control-plane.ts'
import type { DataDirectories } from './data-directories.ts'
import type { Forwarding } from './forwarding.ts'
import { advertisedOf, type BoundListener } from './listeners.ts'
import type { IsrAsker } from './partition-changes.ts'

/** `join`, `prepare`, `serve` and `leave` in this order. */
export interface Membership {
  /** Null: this node answers for itself what only the active controller can do. */
  readonly forwarding: Forwarding | null
  /** Resolves when the controllers know this broker, and the image has all that was committed before. */
  join(plane: Pick<ControlPlane, 'image' | 'current' | 'quorum'>, directories: DataDirectories): Promise<void>
  /** The shards are about to start. Resolves when metadata has the changes that they need not hear of one by one. */
  prepare(): Promise<void>
  /** Clients can connect. Resolves when they are sent to this broker. */
  serve(): Promise<void>
  /** Resolves when nothing depends on this broker any more. */
  leave(): Promise<void>
  /** Tells nobody. */
  close(): void
  /** Fails the node, and returns true from then on, once the image has a later process's registration under this broker's id. */
  endIfReplaced(): boolean
  onLeader(leader: QuorumLeader): void
  /** Every thread has the metadata up to and including `offset`. */
  onApplied(offset: number): void
  /** Other replicas are to be in sync, of partitions that `shard` leads. It is told of the answer, unless newer metadata comes first. */
  alterIsr(changes: readonly IsrChange[], shard: IsrAsker): void
  /** A log directory has failed, and those are left. */
  onDirectoryLost(lost: Uuid, left: readonly Uuid[]): void
  /** Records are refused for want of room, or taken again. */
  onDisk(isFull: boolean): void
}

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
