// Describes and alters the configs of topics, brokers and groups.
import { isSecretBrokerConfig } from '../../base/config/changeable-defaults.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../base/model/acl.ts'
import { CONFIG_DELETE, CONFIG_SET } from '../../base/model/protocol-values.ts'
import type { DescribeConfigsResult } from '../../base/wire/generated/32-describe-configs.ts'
import { incrementalAlterConfigs } from '../apis.ts'
import type { Client } from '../client.ts'
import { errorLines, type Outcome } from './errors.ts'
import { deniedAmong } from './own-rights.ts'
import { describeStoredConfigs } from './stored-configs.ts'

/** Kafka's config resource types. */
export const TOPIC = 2
export const BROKER = 4
const GROUP = 32

/** The names of Kafka's config sources. */
const SOURCES: Readonly<Record<number, string>> = {
  1: 'topic',
  2: 'broker',
  3: 'all brokers',
  4: 'server.properties',
  5: 'default',
  6: 'broker logger',
  7: 'client metrics',
  8: 'group',
}

/** Exactly one of these is set. */
export interface Resource {
  readonly topic?: string
  readonly broker?: string
  readonly group?: string
}

export interface NamedValue {
  readonly name: string
  readonly value: string
}

export interface ConfigEdit extends NamedValue {
  /** Kafka's number for setting the value, or for adding it to a list. */
  readonly configOperation: number
  /** A controller of millrace refuses the edit if the config has been set to another value. */
  readonly ifUnset?: boolean
}

/** Resolves to a result for each resource, with only `keys`, or with all configs if that is null. */
export async function configsOf(
  client: Pick<Client, 'request'>,
  resources: readonly Resource[],
  keys: string[] | null,
): Promise<DescribeConfigsResult[]> {
  if (resources.length === 0) return []
  const { results } = await client.request(describeStoredConfigs, {
    resources: resources.map((resource) => ({ ...resourceOf(resource), configurationKeys: keys })),
    includeSynonyms: false,
    includeDocumentation: false,
  })
  return results
}

/**
 * Works like `configsOf`, for a caller that can do without the configs. It leaves out the resources that the user is
 * known to lack the right for. All are of one kind.
 */
export async function optionalConfigsOf(
  client: Client,
  resources: readonly Resource[],
  keys: string[] | null,
): Promise<DescribeConfigsResult[]> {
  const { topic, group } = resources[0] ?? {}
  const type =
    group !== undefined ? ResourceType.Group : topic !== undefined ? ResourceType.Topic : ResourceType.Cluster
  const nameOf = (each: Resource) => each.group ?? each.topic ?? CLUSTER_NAME
  const denied = await deniedAmong(client, Operation.DescribeConfigs, type, resources.map(nameOf))
  return configsOf(
    client,
    resources.filter((each) => !denied.has(nameOf(each))),
    keys,
  )
}

/** Sorts the configs by name, and names the source of each value. */
export function withSources({ configs }: DescribeConfigsResult) {
  return configs
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, value, configSource, readOnly, isSensitive }) => {
      return { name, value, source: SOURCES[configSource] ?? 'unknown', readOnly, isSensitive }
    })
}

/** The outcome has null for the value of a secret. */
export function setConfigs(client: Client, resource: Resource, configs: readonly NamedValue[], validateOnly = false) {
  const changes = configs.map((config) => ({ ...config, configOperation: CONFIG_SET }))
  return alter(
    client,
    resource,
    changes,
    { set: configs.map((config) => withoutSecret(resource, config)) },
    validateOnly,
  )
}

export function editConfigs(client: Client, resource: Resource, edits: readonly ConfigEdit[], validateOnly = false) {
  return alter(client, resource, [...edits], {}, validateOnly)
}

export function withoutSecret(resource: Resource, { name, value }: NamedValue): { name: string; value: string | null } {
  const isSecret = resourceOf(resource).resourceType === BROKER && isSecretBrokerConfig(name)
  return { name, value: isSecret ? null : value }
}

export function deleteConfigs(client: Client, resource: Resource, names: readonly string[], validateOnly = false) {
  const changes = names.map((name) => ({ name, value: null, configOperation: CONFIG_DELETE }))
  return alter(client, resource, changes, { deleted: names }, validateOnly)
}

async function alter(
  client: Client,
  resource: Resource,
  configs: { name: string; value: string | null; configOperation: number }[],
  done: object,
  validateOnly: boolean,
): Promise<Outcome<object> & { readonly errorCode?: number }> {
  const { resourceType, resourceName } = resourceOf(resource)
  const { responses } = await client.request(incrementalAlterConfigs, {
    resources: [{ resourceType, resourceName, configs }],
    validateOnly,
  })
  const { errorCode, errorMessage } = responses[0]!
  const subject = resourceType === BROKER && resourceName === '' ? 'all brokers' : resourceName
  if (errorCode !== 0) return { value: null, errors: errorLines(subject, errorCode, errorMessage), errorCode }
  const kind = { [TOPIC]: 'topic', [BROKER]: 'broker', [GROUP]: 'group' }[resourceType]!
  return { value: { [kind]: resourceName, ...done }, errors: [] }
}

function resourceOf({ topic, group, broker = '' }: Resource): { resourceType: number; resourceName: string } {
  if (group !== undefined) return { resourceType: GROUP, resourceName: group }
  return topic === undefined
    ? { resourceType: BROKER, resourceName: broker }
    : { resourceType: TOPIC, resourceName: topic }
}
