// Reads configs from a cluster, with ListConfigResources and DescribeConfigs. A resource is Kafka's word for anything
// that has configs: a topic, a broker, a group, or a subscription to client metrics.
//
// This file changes nothing in the cluster, and runs on the thread that owns the connections.

import { SETTER_CONFIGS } from '../../base/config/groups/dead-letter-topics.ts'
import { GROUP_CONFIGS } from '../../base/config/groups/group-configs.ts'
import type { BrokerSettingLookup } from '../../base/config/topic-configs.ts'
import { chunksOf } from '../../base/lib/chunks.ts'
import {
  DEFAULT_CONFIG,
  DYNAMIC_BROKER_CONFIG,
  DYNAMIC_CLIENT_METRICS_CONFIG,
  DYNAMIC_DEFAULT_BROKER_CONFIG,
  DYNAMIC_GROUP_CONFIG,
  DYNAMIC_TOPIC_CONFIG,
} from '../../base/model/protocol-values.ts'
import type { DescribeConfigsResult } from '../../base/wire/generated/32-describe-configs.ts'
import { listConfigResourcesApi } from '../../base/wire/generated/74-list-config-resources.ts'
import { describeStoredConfigs } from '../../client/admin/stored-configs.ts'
import { type Client, throwIfError } from '../../client/client.ts'
import {
  RESOURCE_BROKER,
  RESOURCE_CLIENT_METRICS,
  RESOURCE_GROUP,
  RESOURCE_TOPIC,
} from '../../cluster/metadata/configs.ts'
import type { SavedResource } from './saved.ts'
import { type ClusterSession, NAMES_PER_REQUEST_MAX } from './session.ts'

export type ConfigResource = Pick<SavedResource, 'resourceType' | 'resourceName'>

/** The broker resource with this name has the dynamic defaults of all brokers. No other type allows an empty name. */
export const ALL_BROKERS = ''

interface ResourceTypeFacts {
  /** Messages call a resource of this type by this word. */
  readonly noun: string
  /** A value has this source if it is set on the resource itself, and is not inherited. */
  readonly ownSource: number
}

const RESOURCE_TYPES: Readonly<Record<number, ResourceTypeFacts>> = {
  [RESOURCE_TOPIC]: { noun: 'topic', ownSource: DYNAMIC_TOPIC_CONFIG },
  [RESOURCE_BROKER]: { noun: 'broker', ownSource: DYNAMIC_BROKER_CONFIG },
  [RESOURCE_CLIENT_METRICS]: { noun: 'subscription', ownSource: DYNAMIC_CLIENT_METRICS_CONFIG },
  [RESOURCE_GROUP]: { noun: 'group', ownSource: DYNAMIC_GROUP_CONFIG },
}

/**
 * The configs of a group are requested by name, because a broker leaves its hidden configs out otherwise. Those record
 * which user has set the group's dead-letter topic. Without them, a restored group would write its dead letters with
 * the rights of the super user who ran the restore.
 */
const GROUP_CONFIG_NAMES = [...GROUP_CONFIGS.keys(), ...SETTER_CONFIGS.values()]

/** Unlike Metadata, this request also names the topics that the user may not describe. */
export async function listResources(client: Client, resourceTypes: number[]): Promise<ConfigResource[]> {
  // Version 0 of the API lists only the subscriptions to client metrics.
  const api = { ...listConfigResourcesApi, minVersion: 1 }
  const { errorCode, configResources } = await client.request(api, { resourceTypes })
  throwIfError(errorCode, 'the configs cannot be listed')
  return configResources
}

/** Yields the configs of each resource. Throws at the first resource whose configs cannot be read. */
export async function* describeResources(
  client: Client,
  resources: readonly ConfigResource[],
): AsyncGenerator<DescribeConfigsResult> {
  for (const chunk of chunksOf(resources, NAMES_PER_REQUEST_MAX)) {
    const requested = chunk.map(({ resourceType, resourceName }) => ({
      resourceType,
      resourceName,
      configurationKeys: resourceType === RESOURCE_GROUP ? GROUP_CONFIG_NAMES : null,
    }))
    const { results } = await client.request(describeStoredConfigs, {
      resources: requested,
      includeSynonyms: false,
      includeDocumentation: false,
    })

    for (const result of results) {
      throwIfError(result.errorCode, `the configs of ${labelOf(result)} cannot be read`)
      yield result
    }
  }
}

/** Returns the configs that are set on the resource itself, without defaults and inherited values. */
export function ownConfigs({ resourceType, resourceName, configs }: DescribeConfigsResult): SavedResource['configs'] {
  const ownSource =
    resourceName === ALL_BROKERS ? DYNAMIC_DEFAULT_BROKER_CONFIG : RESOURCE_TYPES[resourceType]!.ownSource
  const setHere = configs.filter(({ configSource }) => configSource === ownSource)
  return Object.fromEntries(setHere.map(({ name, value }) => [name, value]))
}

/**
 * Resolves to one look-up function for each unfenced broker. It returns the value of a setting that an operator has
 * set, in a file or dynamically, and undefined for one that has its built-in default. Callers work out from it which
 * defaults a topic would inherit on that broker.
 */
export async function readBrokerSettings(session: ClusterSession): Promise<BrokerSettingLookup[]> {
  const descriptions = await describeBrokerConfigs(session)
  return descriptions.map(({ configs }) => {
    const explicitConfigs = configs.filter(({ configSource }) => configSource !== DEFAULT_CONFIG)
    const valuesByName = new Map(explicitConfigs.map(({ name, value }) => [name, value]))
    return (name) => valuesByName.get(name) ?? undefined
  })
}

/** Resolves to each resource that has dynamic configs, except for topics and fenced brokers. */
export async function readResources(session: ClusterSession): Promise<SavedResource[]> {
  const { client } = session
  const groupsAndSubscriptions = await listResources(client, [RESOURCE_GROUP, RESOURCE_CLIENT_METRICS])

  const descriptions = await describeBrokerConfigs(session)
  const brokerDefaults = { resourceType: RESOURCE_BROKER, resourceName: ALL_BROKERS }
  for await (const description of describeResources(client, [brokerDefaults, ...groupsAndSubscriptions])) {
    descriptions.push(description)
  }

  const resources = descriptions.map((description) => ({
    resourceType: description.resourceType,
    resourceName: description.resourceName,
    configs: ownConfigs(description),
  }))
  return resources.filter(({ configs }) => Object.keys(configs).length > 0)
}

/** A broker describes only its own configs, so each one gets a request. */
async function describeBrokerConfigs({ cluster }: ClusterSession): Promise<DescribeConfigsResult[]> {
  const calls = (await cluster.unfencedIds()).map((brokerId) =>
    cluster.call(brokerId, async (broker) => {
      const resource = { resourceType: RESOURCE_BROKER, resourceName: `${brokerId}` }
      const firstResult = await describeResources(broker, [resource]).next()
      return firstResult.value
    }),
  )
  return Promise.all(calls)
}

/** Returns the words for a resource in a message, such as "broker 3" or "group billing". */
export function labelOf({ resourceType, resourceName }: ConfigResource): string {
  if (resourceName === ALL_BROKERS) return 'all brokers'
  return `${RESOURCE_TYPES[resourceType]!.noun} ${resourceName}`
}

/** A reassignment adds replicas to a partition for a while, so the smallest count is taken for the topic's. */
export function replicationFactorOf(partitions: readonly { readonly replicaNodes: readonly number[] }[]): number {
  return partitions.reduce((least, { replicaNodes }) => Math.min(least, replicaNodes.length), Number.POSITIVE_INFINITY)
}
