// The replicas of the metadata log, which of them vote, and where they listen. Plain data.
import { type Uuid, ZERO_UUID } from '../../model/uuid.ts'

/** A node, and its metadata log: after its disk was replaced it is another replica. */
export interface ReplicaKey {
  readonly id: number
  /** ZERO_UUID if it is not known: quorums with static voters have none. */
  readonly directoryId: Uuid
}

export interface Endpoint {
  readonly name: string
  readonly host: string
  readonly port: number
}

/** Levels of the feature kraft.version: 0 if the settings name the voters, 1 if records do, so that voters can come and go. */
export interface KraftVersions {
  readonly min: number
  readonly max: number
}

export const STATIC_VOTERS = 0
export const DYNAMIC_VOTERS = 1
export const OWN_KRAFT_VERSIONS: KraftVersions = { min: STATIC_VOTERS, max: DYNAMIC_VOTERS }

export interface Voter extends ReplicaKey {
  readonly endpoints: readonly Endpoint[]
  /** Those that it supports, if they are not this node's. */
  readonly kraftVersions?: KraftVersions
}

export function supportsKraftVersion({ kraftVersions = OWN_KRAFT_VERSIONS }: Voter, level: number): boolean {
  return level >= kraftVersions.min && level <= kraftVersions.max
}

/** The voter with these versions, which are left out if they are this node's. */
export function withKraftVersions({ id, directoryId, endpoints }: Voter, { min, max }: KraftVersions): Voter {
  const isOwn = min === OWN_KRAFT_VERSIONS.min && max === OWN_KRAFT_VERSIONS.max
  return { id, directoryId, endpoints, ...(isOwn ? {} : { kraftVersions: { min, max } }) }
}

/** Somebody to ask: a voter, or an address from the settings whose node is not known yet. That one has an id below -1. */
export interface Peer {
  readonly id: number
  readonly endpoints: readonly Endpoint[]
}

/** A missing directory id is that of any directory. */
export function isSameReplica(a: ReplicaKey, b: ReplicaKey): boolean {
  return (
    a.id === b.id && (a.directoryId === b.directoryId || a.directoryId === ZERO_UUID || b.directoryId === ZERO_UUID)
  )
}

export function isSameEndpoint(a: Endpoint, b: Endpoint): boolean {
  return a.name === b.name && a.host === b.host && a.port === b.port
}

export function isSameEndpoints(a: readonly Endpoint[], b: readonly Endpoint[]): boolean {
  return a.length === b.length && a.every((one) => b.some((other) => isSameEndpoint(one, other)))
}

export function majorityOf(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1
}

/** The highest offset that a majority's logs reach. */
export function majorityEnd(ends: readonly number[]): number {
  return ends.toSorted((a, b) => b - a)[majorityOf(ends.length) - 1]!
}
