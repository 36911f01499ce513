// Saves and restores the dynamic configs of all that is not a topic.

import { brokerStates } from '../../base/config/balance-definitions.ts'
import { changeableDefaults } from '../../base/config/changeable-defaults.ts'
import { isConnectionLimit } from '../../base/config/connection-limits.ts'
import { CORDONED } from '../../base/config/cordoned-directories.ts'
import { SETTER_CONFIGS } from '../../base/config/groups/dead-letter-topics.ts'
import { GROUP_CONFIGS } from '../../base/config/groups/group-configs.ts'
import type { ServerProperty } from '../../base/config/topic-configs.ts'
import { chunksOf } from '../../base/lib/chunks.ts'
import { CONFIG_SET } from '../../base/model/protocol-values.ts'
import type { DescribeConfigsResult } from '../../base/wire/generated/32-describe-configs.ts'
import { listConfigResourcesApi } from '../../base/wire/generated/74-list-config-resources.ts'
import { errorLines } from '../../client/admin/errors.ts'
import { describeConfigs, incrementalAlterConfigs } from '../../client/apis.ts'
import { type Client, throwIfError } from '../../client/client.ts'
import {
  RESOURCE_BROKER,
  RESOURCE_CLIENT_METRICS,
  RESOURCE_GROUP,
  RESOURCE_TOPIC,
} from '../../cluster/metadata/configs.ts'
import { PER_REQUEST, type Restoring, type Session } from './session.ts'
import type { SavedResource } from './state.ts'

type Resource = Pick<SavedResource, 'resourceType' | 'resourceName'>

/**
 * Each type of resource has a name, and Kafka's number for the source of a value that is set on the resource itself.
 */
const KINDS: Readonly<Record<number, readonly [name: string, source: number]>> = {
  [RESOURCE_TOPIC]: ['topic', 1],
  [RESOURCE_BROKER]: ['broker', 2],
  [RESOURCE_CLIENT_METRICS]: ['subscription', 7],
  [RESOURCE_GROUP]: ['group', 8],
}
const SOURCE_ALL_BROKERS = 3
const SOURCE_DEFAULT = 5
/** A broker describes a hidden config only by name. */
const GROUP_KEYS = [...GROUP_CONFIGS.keys(), ...SETTER_CONFIGS.values()]

/** Unlike Metadata, this names also the topics that the user may not describe. */
export async function listResources(client: Client, resourceTypes: number[]): Promise<Resource[]> {
  const { errorCode, configResources } = await client.request(
    { ...listConfigResourcesApi, minVersion: 1 },
    { resourceTypes },
  )
  throwIfError(errorCode, 'the configs cannot be listed')
  return configResources
}

export async function* describeEach(client: Client, all: readonly Resource[]): AsyncGenerator<DescribeConfigsResult> {
  for (const some of chunksOf(all, PER_REQUEST)) {
    const resources = some.map(({ resourceType, resourceName }) => ({
      resourceType,
      resourceName,
      configurationKeys: resourceType === RESOURCE_GROUP ? GROUP_KEYS : null,
    }))
    for (const result of (
      await client.request(describeConfigs, { resources, includeSynonyms: false, includeDocumentation: false })
    ).results) {
      throwIfError(result.errorCode, `the configs of ${nameOf(result)} cannot be read`)
      yield result
    }
  }
}

export function ownConfigs({ resourceType, resourceName, configs }: DescribeConfigsResult): SavedResource['configs'] {
  const source = resourceName === '' ? SOURCE_ALL_BROKERS : KINDS[resourceType]![1]
  return Object.fromEntries(
    configs.flatMap(({ name, value, configSource }) => (configSource === source ? [[name, value]] : [])),
  )
}

/** Resolves to the topic defaults of each broker that is not fenced. */
export async function readServers(session: Session): Promise<ServerProperty[]> {
  return (await describeBrokers(session)).map(({ configs }) => {
    const given = new Map(
      configs.filter(({ configSource }) => configSource !== SOURCE_DEFAULT).map(({ name, value }) => [name, value]),
    )
    return (name) => given.get(name) ?? undefined
  })
}

export async function readResources(session: Session): Promise<SavedResource[]> {
  const named = await listResources(session.client, [RESOURCE_GROUP, RESOURCE_CLIENT_METRICS])
  const results = await describeBrokers(session)
  for await (const result of describeEach(session.client, [
    { resourceType: RESOURCE_BROKER, resourceName: '' },
    ...named,
  ]))
    results.push(result)
  return results
    .map((result) => ({
      resourceType: result.resourceType,
      resourceName: result.resourceName,
      configs: ownConfigs(result),
    }))
    .filter(({ configs }) => Object.keys(configs).length > 0)
}

/** The defaults of brokers change only in a cluster without topics, because they could delete records there. */
export async function restoreResources(
  saved: readonly SavedResource[],
  isEmpty: boolean,
  restoring: Restoring,
): Promise<void> {
  const { client, cluster, report, isDryRun } = restoring
  const present = new Map((await readResources(restoring)).map((each) => [nameOf(each), each.configs]))
  for (const { configs: wanted, ...resource } of saved) {
    const subject = nameOf(resource)
    const old = present.get(nameOf(resource)) ?? {}
    const nodeId =
      resource.resourceType === RESOURCE_BROKER && resource.resourceName !== '' ? Number(resource.resourceName) : null
    const obstacleTo = (name: string) => {
      if (resource.resourceType !== RESOURCE_BROKER) return name in old ? 'it has another value here' : null
      if (!changeableDefaults.has(name) || brokerStates.has(name) || name === CORDONED || isConnectionLimit(name))
        return "it is no default of topics, and belongs to the old cluster's hosts"
      if (nodeId !== null && !cluster.brokerIds.includes(nodeId)) return 'there is no such broker'
      return isEmpty ? null : 'it would change the topics that the cluster has'
    }
    const configs = Object.entries(wanted).flatMap(([name, value]) => {
      if (old[name] === value) return []
      if (obstacleTo(name) === null) return { name, value, configOperation: CONFIG_SET }
      report.warnings.push(`${name} of ${subject} is not restored: ${obstacleTo(name)}`)
      return []
    })
    if (configs.length === 0) continue
    const send = (broker: Client) =>
      broker.request(incrementalAlterConfigs, { resources: [{ ...resource, configs }], validateOnly: isDryRun })
    // A group's configs may name topics, which a dry run has not created.
    const { responses } =
      isDryRun && resource.resourceType === RESOURCE_GROUP
        ? { responses: [] }
        : await (nodeId === null ? send(client) : cluster.call(nodeId, send))
    const errors = responses.flatMap(({ errorCode, errorMessage }) => errorLines(subject, errorCode, errorMessage))
    report.errors.push(...errors)
    if (errors.length === 0) report.done.push(`restored the configs of ${subject}`)
  }
}

function describeBrokers({ cluster }: Session): Promise<DescribeConfigsResult[]> {
  const describe = async (broker: Client, id: number) =>
    (await describeEach(broker, [{ resourceType: RESOURCE_BROKER, resourceName: `${id}` }]).next()).value
  return Promise.all(cluster.brokerIds.map((id) => cluster.call(id, (broker) => describe(broker, id))))
}

function nameOf({ resourceType, resourceName }: Resource): string {
  return resourceName === '' ? 'all brokers' : `${KINDS[resourceType]![0]} ${resourceName}`
}
