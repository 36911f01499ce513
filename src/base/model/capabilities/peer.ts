// Tells what a peer supports. This is the only place that infers a release from a message. Pure.
//
// Invariant: a peer counts as the earliest release that could have sent the message, so no capability is assumed.

import { CAPABILITIES, type Capability, RELEASES, type Release, releaseWithout } from './table.ts'

const KAFKA = 'Apache Kafka'

/** The release of each generation, from 0 on. A release that adds a capability adds a generation. */
const GENERATIONS: readonly Release[] = ['0.1.0', '0.4.0', '0.5.0', '0.6.0']

/**
 * A registration names this range among its features, and no cluster finalizes it. So the metadata tells a node's
 * release, also while the node is down. A handshake has the same maximum.
 */
export const GENERATION = { name: 'millrace.generation', minVersion: 0, maxVersion: GENERATIONS.length - 1 } as const

/** Every release of millrace needs at least this metadata.version, and Apache Kafka supports older ones. */
const OLDEST_METADATA_VERSION = 25
const SHARE_FETCH_KEY = 78

export type RegisteredRanges = readonly { name: string; minSupportedVersion: number; maxSupportedVersion: number }[]

/** These are the members of an ApiVersions response that tell the software. */
interface Handshake {
  readonly apiKeys: readonly { readonly apiKey: number }[]
  readonly supportedFeatures: readonly { readonly name: string; readonly minVersion: number }[]
  readonly generation?: number | undefined
  readonly conditionalAppend: boolean
  readonly unattemptedRelease: boolean
  readonly judgesConditions: boolean
}

/** These are the members of a BrokerHeartbeat request that tell the software. */
export interface HeartbeatTags {
  readonly slowBroker?: unknown
  readonly leaseClaims?: unknown
}

export class Peer {
  readonly #software: Release | typeof KAFKA
  /** A build may lack the folder of a feature. */
  readonly #leftOut: Capability | null

  constructor(software: Release | typeof KAFKA, leftOut: Capability | null = null) {
    this.#software = software
    this.#leftOut = leftOut
  }

  supports(capability: Capability): boolean {
    const { since, isInKafka } = CAPABILITIES[capability]
    if (this.#software === KAFKA) return isInKafka
    return capability !== this.#leftOut && RELEASES.indexOf(this.#software) >= RELEASES.indexOf(since)
  }

  /** Names the software for a message that says why the peer lacks the capability. */
  nameWithout(capability: Capability): string {
    return this.#software === KAFKA ? KAFKA : releaseWithout(capability)
  }
}

/** A node that has not registered yet, or has sent no heartbeat, holds nothing up. */
const UNHEARD = new Peer(RELEASES.at(-1)!)

/** It cannot tell the releases before 0.4.0 apart. */
export function peerOfRegistration(features: RegisteredRanges): Peer {
  if (features.length === 0) return UNHEARD
  if (isRegisteredAsKafka(features)) return new Peer(KAFKA)
  return new Peer(releaseOf(features.find(({ name }) => name === GENERATION.name)?.maxSupportedVersion ?? 0))
}

/** It tells the releases before 0.4.0 apart by the broker's last heartbeat, and counts all later ones as 0.4.0. */
export function peerOfBroker(features: RegisteredRanges, heartbeat: HeartbeatTags | undefined): Peer {
  if (isRegisteredAsKafka(features)) return new Peer(KAFKA)
  if (heartbeat === undefined) return UNHEARD
  if (heartbeat.slowBroker === undefined) return new Peer('0.1.0')
  return new Peer(heartbeat.leaseClaims === undefined ? '0.3.0' : '0.4.0')
}

/** Only the client software `millrace` gets the tags. Any other broker than millrace counts as Apache Kafka. */
export function peerOfHandshake(handshake: Handshake): Peer {
  const { generation, judgesConditions } = handshake
  if (generation !== undefined) return new Peer(releaseOf(generation), judgesConditions ? null : 'tableConditions')

  // Before the tag `generation`, each release has added a tag of its own.
  if (judgesConditions) return new Peer('0.5.0')
  if (handshake.unattemptedRelease) return new Peer('0.4.0')
  if (handshake.conditionalAppend) return new Peer('0.3.0')
  const oldest = handshake.supportedFeatures.find(({ name }) => name === 'metadata.version')?.minVersion
  if (oldest !== OLDEST_METADATA_VERSION) return new Peer(KAFKA)
  return new Peer(handshake.apiKeys.some(({ apiKey }) => apiKey === SHARE_FETCH_KEY) ? '0.2.0' : '0.1.0')
}

/** Returns the tags of this release. Clients before 0.6.0 read all but `generation`. */
export function handshakeTags(judgesConditions: boolean) {
  return { generation: GENERATION.maxVersion, conditionalAppend: true, unattemptedRelease: true, judgesConditions }
}

function isRegisteredAsKafka(features: RegisteredRanges): boolean {
  return features.some((each) => each.name === 'metadata.version' && each.minSupportedVersion < OLDEST_METADATA_VERSION)
}

/** A later release has all that this one knows of. */
function releaseOf(generation: number): Release {
  return GENERATIONS[Math.max(0, Math.min(generation, GENERATION.maxVersion))]!
}
