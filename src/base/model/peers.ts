// Tells which peers have millrace's extensions of the protocol. Apache Kafka has none, and every release that may join
// a cluster has all. No other file asks which release a peer is. Pure.

/**
 * A release that adds an extension adds a generation. A registration names this range among its features, and no
 * cluster finalizes it. So the metadata tells a node's release, also while the node is down.
 */
export const GENERATION = { name: 'millrace.generation', minVersion: 0, maxVersion: 3 } as const

/** This is the oldest release whose nodes may register, and whose brokers a client uses. */
const OLDEST = { release: '0.6.0', generation: 3 } as const
const RETIRED = `a release of millrace before ${OLDEST.release}`

/** Only the client software `millrace` gets these tags. Clients of 0.6.0 send a table's conditions only after both. */
export const HANDSHAKE_TAGS = { generation: GENERATION.maxVersion, judgesConditions: true } as const

/** Every release of millrace needs at least this metadata.version, and Apache Kafka supports older ones. */
const OLDEST_METADATA_VERSION = 25
const PRODUCE_KEY = 0

export type RegisteredRanges = readonly { name: string; minSupportedVersion: number; maxSupportedVersion: number }[]

/** These are the members of an ApiVersions response that tell the software. */
interface Handshake {
  readonly apiKeys: readonly { readonly apiKey: number }[]
  readonly supportedFeatures: readonly { readonly name: string; readonly minVersion: number }[]
  readonly generation?: number | undefined
}

/** Any other broker counts as Apache Kafka, so no extension is assumed. */
export function isMillraceHandshake({ generation }: Handshake): boolean {
  return generation !== undefined
}

/**
 * Returns why a client must not use the broker, with the step to take, or null. Taken for Apache Kafka, a broker of a
 * retired release would hide what it has, such as the growth of a topic that a mirror copies. No controller listener
 * sends a generation, so only a listener that serves Produce is judged.
 */
export function whyTooOldForClient({ apiKeys, supportedFeatures, generation }: Handshake): string | null {
  if (generation !== undefined || !apiKeys.some(({ apiKey }) => apiKey === PRODUCE_KEY)) return null
  const oldest = supportedFeatures.find(({ name }) => name === 'metadata.version')?.minVersion
  if (oldest !== OLDEST_METADATA_VERSION) return null
  return `the broker runs ${RETIRED}, which this release cannot use: install ${OLDEST.release} or later on it`
}

/**
 * Names the software of a node that lacks the extensions, or returns null. Old data still has the registrations of
 * retired releases. A node that has not registered yet holds nothing up.
 */
export function softwareWithoutExtensions(features: RegisteredRanges): string | null {
  if (isKafka(features)) return 'Apache Kafka'
  return isRetired(features) ? RETIRED : null
}

/** Returns why the node is too old to register, with the step to take, or null. */
export function whyTooOld(nodeId: number, features: RegisteredRanges): string | null {
  if (!isRetired(features)) return null
  return (
    `Node ${nodeId} runs ${RETIRED}, which cannot join this cluster. ` +
    `Install ${OLDEST.release} or later on it, and start it again on the same directories.`
  )
}

/** The metadata image has these. */
interface Registrations {
  readonly brokers: { all(): Iterable<{ readonly id: number; readonly features: RegisteredRanges }> }
  readonly controllers: ReadonlyMap<number, { readonly features: RegisteredRanges }>
}

export interface NodeWithoutExtensions {
  readonly id: number
  readonly role: 'Broker' | 'Controller'
  /** It names what the node runs, for a message. */
  readonly software: string
}

/**
 * Returns the brokers first, and then the controllers. A node that is down counts too, since it may return as it was.
 * The caller names the controllers, because a registration outlasts the removal from the quorum.
 */
export function nodesWithoutExtensions(
  { brokers, controllers }: Registrations,
  controllerIds: Iterable<number>,
): NodeWithoutExtensions[] {
  const nodes: NodeWithoutExtensions[] = []
  const judge = (id: number, role: NodeWithoutExtensions['role'], features: RegisteredRanges) => {
    const software = softwareWithoutExtensions(features)
    if (software !== null) nodes.push({ id, role, software })
  }
  for (const { id, features } of brokers.all()) judge(id, 'Broker', features)
  for (const id of controllerIds) judge(id, 'Controller', controllers.get(id)?.features ?? [])
  return nodes
}

function isKafka(features: RegisteredRanges): boolean {
  return features.some((each) => each.name === 'metadata.version' && each.minSupportedVersion < OLDEST_METADATA_VERSION)
}

/** The first releases name no generation. */
function isRetired(features: RegisteredRanges): boolean {
  if (features.length === 0 || isKafka(features)) return false
  return (features.find(({ name }) => name === GENERATION.name)?.maxSupportedVersion ?? 0) < OLDEST.generation
}
