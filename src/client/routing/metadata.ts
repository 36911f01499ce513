// Asks one broker where requests belong. Everything that routes gets its leaders and coordinators here.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import type { MetadataResponse, MetadataResponseTopic } from '../../base/wire/generated/03-metadata.ts'
import { findCoordinator, metadata } from '../apis.ts'
import { type Client, throwIfError } from '../client.ts'
import type { Address } from '../connection.ts'

export const NO_LEADER = -1
/** These are the key types of FindCoordinator. */
export const KeyType = { Group: 0, Transaction: 1 } as const

export interface Leadership {
  readonly leaderId: number
  readonly leaderEpoch: number
}

/** Null requests all topics. */
export function metadataRequest(names: Iterable<string> | null, allowAutoTopicCreation = false) {
  return {
    topics: names && Array.from(names, (name) => ({ name, topicId: ZERO_UUID })),
    allowAutoTopicCreation,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
}

export function metadataOf(broker: Pick<Client, 'request'>, names: Iterable<string> | null, mayCreate = false) {
  return broker.request(metadata, metadataRequest(names, mayCreate))
}

/** The broker closes the connection when the topic grows, so the caller must be one that reconnects. */
export function watchedMetadataOf(broker: Client, topic: string, mayCreate: boolean) {
  return broker.request(metadata, { ...metadataRequest([topic], mayCreate), wantsHangUp: true })
}

/** Returns the advertised addresses of the unfenced brokers, by node id. */
export function addressesIn({ brokers }: MetadataResponse): Map<number, Address> {
  return new Map(brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }]))
}

/**
 * The only broker of a cluster is reached where it has responded, whatever address it advertises. Resolves to that
 * address, or to null if the response lists any other node than its sender, as that of a fenced broker does.
 */
export async function soleAddressOf(sender: Client, { brokers, clusterId }: MetadataResponse): Promise<Address | null> {
  const [sole] = brokers
  if (sole === undefined || brokers.length > 1) return null
  const { address } = sender
  const isAdvertised = sole.host === address.host && sole.port === address.port
  return isAdvertised || clusterId === null || (await sender.mayBeNode(clusterId, sole.nodeId)) ? address : null
}

/** Returns the leaders by topic and partition. A topic with an error is left out. */
export function leadersIn(topics: readonly MetadataResponseTopic[]): Map<string, Map<number, Leadership>> {
  return new Map(
    topics
      .filter(({ errorCode }) => errorCode === ErrorCode.None)
      .map(({ name, partitions }) => [name ?? '', new Map(partitions.map((each) => [each.partitionIndex, each]))]),
  )
}

/** Resolves to the partitions of each topic that exists, by topic name. */
export async function partitionsOf(broker: Client, names: Iterable<string>): Promise<Map<string, number[]>> {
  const leaders = leadersIn((await metadataOf(broker, names)).topics)
  return new Map(Array.from(leaders, ([topic, partitions]) => [topic, [...partitions.keys()].sort((a, b) => a - b)]))
}

/** Rejects with a `RefusedError` if the key has no coordinator. */
export async function lookUpCoordinator(broker: Client, key: string, keyType: number) {
  const { coordinators } = await broker.request(findCoordinator, { key, keyType, coordinatorKeys: [key] })
  const { nodeId, host, port, errorCode, errorMessage } = coordinators[0]!
  throwIfError(errorCode, errorMessage)
  return { nodeId, address: { host, port } }
}
