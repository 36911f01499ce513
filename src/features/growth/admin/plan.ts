// Checks whether a topic can grow with its keys in order, and says who will get that order. It changes nothing.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { KeyHash } from '../../../base/model/key-hashes.ts'
import type { Cluster } from '../../../client/admin/cluster.ts'
import { configsOf } from '../../../client/admin/configs.ts'
import { callController } from '../../../client/admin/private-calls.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import { type Client, hasCode, RefusedError, throwIfError } from '../../../client/client.ts'
import { GROW_TOPIC } from '../model/calls.ts'
import { isLibrdkafka, type TopicUser } from '../model/growth.ts'
import { chooseHash, sampleKeys } from './key-sample.ts'
import { checkReaders } from './reader-check.ts'
import { isHeld, type ReadingGroup, usersOf } from './readers.ts'
import { acceptsStrays, grownTopicsAt, STRAYS_CONFIG } from './state.ts'

/** The options of a growth. */
export interface GrowthOptions {
  /** The number of partitions is multiplied by this. */
  readonly times: number
  /** The producers' hash. It is needed only where the topic's last records do not show it. */
  readonly hash?: KeyHash | undefined
  /**
   * With `hash`, the topic grows although sampled keys do not fit, a reader or a producer would come to harm, or the
   * check cannot see them all.
   */
  readonly force?: boolean | undefined
}

/** A reader that may get a key's records out of order. */
export interface UnheldReader {
  /** A group's id, or a client's id and host. */
  readonly reader: string
  /** Why the brokers cannot make it wait. */
  readonly reason: string
}

/** A plan says what a growth does, or has done. */
export interface GrowthPlan {
  /** The topic's name. */
  readonly topic: string
  /** The number of partitions before the growth. */
  readonly from: number
  /** The number after it. */
  readonly to: number
  /** The hash by which the producers place keys. */
  readonly hash: KeyHash
  /** The number of keys that were checked against it. */
  readonly sampledKeys: number
  /** The clients that were writing to the topic during the check. */
  readonly producers: readonly string[]
  /**
   * Some idempotent producers use librdkafka, which is slow to reconnect, so the new partitions open a second later.
   */
  readonly awaitsReconnects: boolean
  /** The topic is compacted, so the records of the keys that move are copied to the new partitions first. */
  readonly isCompacted: boolean
  /** The groups that get each key's records in order. */
  readonly heldGroups: readonly string[]
  /** The readers that do not. */
  readonly unheldReaders: readonly UnheldReader[]
  /** Each line names a risk, or something that could not be checked. */
  readonly warnings: readonly string[]
}

/** A mirror of millrace copies the cuts, so its groups are held too. */
const MIRROR_CLIENT_PREFIX = 'millrace-mirror-'

/** When its only connection ends, librdkafka opens one to another broker, and keeps the metadata that it has. */
const LIBRDKAFKA_WARNING =
  'an idempotent producer of librdkafka that is idle and has one connection misses the growth, and its next records may be refused'

/** Such a producer would fill its connection with newer records, which wait for the older ones behind them. */
const BACKLOG_PROBLEM =
  'producers without idempotence send their records late, and a backlog would be read out of order'
const BACKLOG_ADVICE = 'Give them enable.idempotence=true, or grow when they have caught up'
const REASONS = {
  share: 'it is a share group without order by key',
  assigning: 'it has had no member here, and gets the order only if its consumers subscribe',
  streams: 'Kafka Streams assigns its own tasks',
  none: 'it fetches without a group, or assigns its own partitions',
}

/** Rejects with a `RefusedError` that says why, if the order cannot be kept. */
export function planGrowth(
  cluster: Cluster,
  client: Client,
  topic: string,
  options: GrowthOptions,
): Promise<GrowthPlan> {
  return checkedPlan(cluster, client, topic, options).catch((error) => {
    if (!hasCode(error, ErrorCode.TopicAuthorizationFailed)) throw error
    throw new RefusedError(
      ErrorCode.TopicAuthorizationFailed,
      'a growth needs Alter, Read and DescribeConfigs on it, and Describe on the cluster',
    )
  })
}

async function checkedPlan(
  cluster: Cluster,
  client: Client,
  topic: string,
  { times, hash: given, force = false }: GrowthOptions,
): Promise<GrowthPlan> {
  const all = await topicsOf(client, null)
  const { errorCode, partitions } = (await topicsOf(client, [topic]))[0]!
  throwIfError(errorCode, errorCode === ErrorCode.UnknownTopicOrPartition ? 'there is no such topic' : null)
  const from = partitions.length
  const to = from * times
  const growth = (await grownTopicsAt(client, [topic]))[0]?.growth ?? null
  const named = given ?? growth?.hash
  if (force && named === undefined) throw refusal('a growth can be forced only with a named hash')

  // This refuses whatever the keys are, so it comes before the slower checks.
  await callController(client, GROW_TOPIC, {
    topic,
    from,
    to,
    hash: named ?? 'murmur2',
    awaitsReconnects: false,
    validateOnly: true,
  })
  const isCompacted = await isCompactedTopic(client, topic)

  const sample = await sampleKeys(cluster, topic, growth)
  const chosen = chooseHash(sample, from, named)
  const readers = await checkReaders(cluster, { topic, isCompacted })
  const { groups, streams } = readers
  const problems = [...('problem' in chosen ? [chosen.problem] : []), ...readers.problems]

  const { users, errors: unseen } = await usersOf(cluster, topic)
  const producers = users.filter(({ isProducer }) => isProducer)
  // A user without the right has been told so already.
  if (problems.length === 0 || force) problems.push(...unseen)
  const backlogged = producers.filter(({ hasBacklog }) => hasBacklog).map(clientInWords)
  if (backlogged.length > 0) problems.push(`${BACKLOG_PROBLEM}: ${backlogged.join(', ')}. ${BACKLOG_ADVICE}`)
  if (problems.length > 0 && !force) throw refusal(problems.join('; '))

  const held = groups.filter((group) => isHeld(group) && !streams.includes(group))
  const peers = new Set(
    all.flatMap((each) => (each.partitions.length === from && each.name !== topic ? each.name! : [])),
  )
  const hash = 'hash' in chosen ? chosen.hash : named!
  const awaitsReconnects = producers.some(({ software, isPlain }) => isLibrdkafka(software) && !isPlain)
  const warnings = [...problems, ...readers.warnings]
  if (from === 1 && hash !== 'crc32' && producers.some(({ software }) => isLibrdkafka(software)))
    warnings.push(`a producer uses librdkafka, whose default is crc32: unless it is set to ${hash}, it will be refused`)
  if (awaitsReconnects) warnings.push(LIBRDKAFKA_WARNING)
  if (await acceptsStrays(client, topic))
    warnings.push(`${STRAYS_CONFIG}=accept takes misplaced records, which get no order`)
  return {
    topic,
    from,
    to,
    hash,
    sampledKeys: sample.keyCount,
    producers: [...new Set(producers.filter(({ isIdle }) => !isIdle).map(clientInWords))],
    awaitsReconnects,
    isCompacted,
    heldGroups: held.map(({ description }) => description.group),
    unheldReaders: unheldReadersOf(groups, held, streams, users),
    warnings: [...warnings, ...held.flatMap((group) => warningsOf(group, topic, peers))],
  }
}

/** Rejects with a `RefusedError` if the records since the topic's last cuts show another hash. */
export async function checkHash(cluster: Cluster, client: Client, topic: string, hash: KeyHash): Promise<void> {
  const [grown] = await grownTopicsAt(client, [topic])
  if (grown === undefined) return
  const chosen = chooseHash(await sampleKeys(cluster, topic, grown.growth), grown.partitionCount, hash)
  if ('problem' in chosen) throw refusal(chosen.problem)
}

function refusal(message: string): RefusedError {
  return new RefusedError(ErrorCode.PolicyViolation, message)
}

/** The controller sees only the topic's own configs, and a broker's default may compact it too. */
async function isCompactedTopic(client: Client, topic: string): Promise<boolean> {
  const { errorCode, errorMessage, configs } = (await configsOf(client, [{ topic }], ['cleanup.policy']))[0]!
  throwIfError(errorCode, errorMessage)
  return configs.some(({ value }) => value?.includes('compact'))
}

function unheldReadersOf(
  groups: readonly ReadingGroup[],
  held: readonly ReadingGroup[],
  streams: readonly ReadingGroup[],
  users: readonly TopicUser[],
): UnheldReader[] {
  const members = groups.flatMap(({ description }) => description.members)
  const isMember = (user: TopicUser) =>
    members.some(({ clientId, host }) => clientId.startsWith(user.clientId) && host === user.clientHost)
  const reasonOf = (group: ReadingGroup) =>
    REASONS[streams.includes(group) ? 'streams' : group.kind === 'share' ? 'share' : 'assigning']
  return [
    ...groups
      .filter((group) => !held.includes(group))
      .map((group) => ({ reader: `group ${group.description.group}`, reason: reasonOf(group) })),
    ...users
      .filter((user) => !user.isProducer && !isMember(user) && !user.clientId.startsWith(MIRROR_CLIENT_PREFIX))
      .map((user) => ({ reader: `client ${clientInWords(user)}`, reason: REASONS.none })),
  ]
}

/** `peers` are the other topics with as many partitions. */
function warningsOf(
  { kind, description: { group }, places }: ReadingGroup,
  topic: string,
  peers: Set<string>,
): string[] {
  if (kind !== 'consumer') return []
  const joined = [...new Set(places.map((place) => place.topic))].filter((name) => peers.has(name))
  const hasCommitted = places.some((place) => place.topic === topic)
  return [
    ...(hasCommitted
      ? []
      : [
          `group ${group} has committed nothing in ${topic}: unless it has begun at the end, it gets the new partitions only when it does, or max.poll.interval.ms after it has fetched all older records`,
        ]),
    ...(joined.length === 0
      ? []
      : [`group ${group} also reads ${joined.join(', ')}: topics that it joins by partition must grow alike`]),
  ]
}

function clientInWords({ clientId, clientHost, software }: TopicUser): string {
  return `${clientId || '(no id)'} at ${clientHost.slice(1)}${software === '' ? '' : ` (${software})`}`
}
