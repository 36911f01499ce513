// The replicas of the metadata log, which of them vote, and where they listen. Plain data.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { type Uuid, ZERO_UUID } from '../../../base/model/uuid.ts'

/** Identifies a node's copy of the metadata log. After its disk is replaced, the node is another replica (KIP-853). */
export interface ReplicaKey {
  readonly id: number
  /** The id is ZERO_UUID if it is unknown, as in a static quorum. */
  readonly directoryId: Uuid
}

export interface Endpoint {
  readonly name: string
  readonly host: string
  readonly port: number
}

/**
 * A range of levels of kraft.version. At 0 the settings name the voters. At 1 records do, so that voters can be added
 * and removed.
 */
export interface KraftVersions {
  readonly min: number
  readonly max: number
}

export const STATIC_VOTERS = 0
export const DYNAMIC_VOTERS = 1
export const SUPPORTED_KRAFT_VERSIONS: KraftVersions = { min: STATIC_VOTERS, max: DYNAMIC_VOTERS }

export interface Voter extends ReplicaKey {
  readonly endpoints: readonly Endpoint[]
  /** The levels that the voter supports, if they differ from this node's. */
  readonly kraftVersions?: KraftVersions
}

export function supportsKraftVersion({ kraftVersions = SUPPORTED_KRAFT_VERSIONS }: Voter, level: number): boolean {
  return level >= kraftVersions.min && level <= kraftVersions.max
}

/** Returns the voter with these versions, which are left out if they equal this node's. */
export function withKraftVersions({ id, directoryId, endpoints }: Voter, { min, max }: KraftVersions): Voter {
  const isSameAsLocal = min === SUPPORTED_KRAFT_VERSIONS.min && max === SUPPORTED_KRAFT_VERSIONS.max
  return { id, directoryId, endpoints, ...(isSameAsLocal ? {} : { kraftVersions: { min, max } }) }
}

/**
 * The target of a request: a voter, or a bootstrap server whose node is not known yet. The latter has an id below -1.
 */
export interface Destination {
  readonly id: number
  readonly endpoints: readonly Endpoint[]
}

/** A missing directory id matches any directory. */
export function isSameReplica(a: ReplicaKey, b: ReplicaKey): boolean {
  return (
    a.id === b.id && (a.directoryId === b.directoryId || a.directoryId === ZERO_UUID || b.directoryId === ZERO_UUID)
  )
}

export function isSameEndpoint(a: Endpoint, b: Endpoint): boolean {
  return a.name === b.name && a.host === b.host && a.port === b.port
}

export function withListenerFirst(endpoints: readonly Endpoint[], listener: string): Endpoint[] {
  return endpoints.toSorted((a, b) => Number(b.name === listener) - Number(a.name === listener))
}

export function isSameEndpoints(a: readonly Endpoint[], b: readonly Endpoint[]): boolean {
  return a.length === b.length && a.every((one) => b.some((other) => isSameEndpoint(one, other)))
}

export function majorityOf(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1
}

/** Returns the highest offset that the logs of a majority reach. */
export function majorityEnd(ends: readonly number[]): number {
  return ends.toSorted((a, b) => b - a)[majorityOf(ends.length) - 1]!
}

/** With this error a leader says that it reaches a voter at its old address, and not at the new one. */
export const WRONG_ADDRESS = ErrorCode.ListenerNotFound
