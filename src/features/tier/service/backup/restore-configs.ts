// Restores the dynamic configs of brokers, groups and subscriptions to client metrics, which configs.ts has read. It
// runs in the `millrace` command. restore-state.ts calls it twice: for brokers before the topics are created, and for
// the other resources afterwards. The configs of a topic are set when topics.ts creates it.
//
// A saved config is left out, with a warning, where it could harm the new cluster: see `reasonToSkip`.

import { brokerStates } from '../../../../base/config/balance-definitions.ts'
import { changeableDefaults } from '../../../../base/config/changeable-defaults.ts'
import { isConnectionLimit } from '../../../../base/config/connection-limits.ts'
import { CORDONED } from '../../../../base/config/cordoned-directories.ts'
import { CONFIG_SET } from '../../../../base/model/protocol-values.ts'
import { errorLines } from '../../../../client/admin/errors.ts'
import { incrementalAlterConfigs } from '../../../../client/apis.ts'
import type { Client } from '../../../../client/client.ts'
import { RESOURCE_BROKER, RESOURCE_GROUP } from '../../../../cluster/metadata/configs.ts'
import { ALL_BROKERS, type ConfigResource, labelOf, readResources } from '../../../../services/transfer/configs.ts'
import type { SavedResource } from '../../../../services/transfer/saved.ts'
import type { RestoreContext } from '../../../../services/transfer/session.ts'

interface ConfigChange {
  readonly name: string
  readonly value: string | null
  readonly configOperation: number
}

/** These facts about the new cluster decide which saved configs one resource gets. */
interface TargetFacts {
  /** The resource has these dynamic configs already. */
  readonly presentConfigs: SavedResource['configs']
  readonly brokerIds: readonly number[]
  readonly isClusterEmpty: boolean
}

/**
 * `isClusterEmpty` says that the cluster had no topics when the restore began. A change that the cluster refuses is
 * reported, and does not stop the other resources.
 */
export async function restoreResources(
  savedResources: readonly SavedResource[],
  isClusterEmpty: boolean,
  context: RestoreContext,
): Promise<void> {
  const { cluster, report } = context
  const presentResources = await readResources(context)
  const presentByLabel = new Map(presentResources.map((resource) => [labelOf(resource), resource.configs]))

  for (const resource of savedResources) {
    const label = labelOf(resource)
    const presentConfigs = presentByLabel.get(label) ?? {}
    const target = { presentConfigs, brokerIds: cluster.brokerIds, isClusterEmpty }

    const changes: ConfigChange[] = []
    for (const [name, value] of Object.entries(resource.configs)) {
      if (presentConfigs[name] === value) continue
      const reason = reasonToSkip(resource, name, target)
      if (reason === null) changes.push({ name, value, configOperation: CONFIG_SET })
      else report.warnings.push(`${name} of ${label} is not restored: ${reason}`)
    }
    if (changes.length === 0) continue

    const errors = await alterConfigs(resource, changes, context)
    report.errors.push(...errors)
    if (errors.length === 0) report.done.push(`restored the configs of ${label}`)
  }
}

/** Returns why the resource must not get the saved value of this config, or null if it may. */
function reasonToSkip(resource: ConfigResource, configName: string, target: TargetFacts): string | null {
  if (resource.resourceType !== RESOURCE_BROKER) {
    return configName in target.presentConfigs ? 'it has another value here' : null
  }

  if (belongsToOldHosts(configName)) return "it is no default of topics, and belongs to the old cluster's hosts"

  const brokerId = brokerIdOf(resource)
  if (brokerId !== null && !target.brokerIds.includes(brokerId)) return 'there is no such broker'

  // Existing topics would inherit the new default at once, and a shorter retention would delete their records.
  return target.isClusterEmpty ? null : 'it would change the topics that the cluster has'
}

/** Keystores, drained brokers, cordoned directories and connection limits describe machines that may be gone. */
function belongsToOldHosts(configName: string): boolean {
  return (
    !changeableDefaults.has(configName) ||
    brokerStates.has(configName) ||
    configName === CORDONED ||
    isConnectionLimit(configName)
  )
}

/** Returns null unless the resource is one particular broker. */
function brokerIdOf({ resourceType, resourceName }: ConfigResource): number | null {
  const isOneBroker = resourceType === RESOURCE_BROKER && resourceName !== ALL_BROKERS
  return isOneBroker ? Number(resourceName) : null
}

/** Sends the changes, or only validates them in a dry run. Resolves to a line for each error. */
async function alterConfigs(
  resource: ConfigResource,
  changes: ConfigChange[],
  { client, cluster, isDryRun }: RestoreContext,
): Promise<string[]> {
  const { resourceType, resourceName } = resource
  // A group's configs may name a dead-letter topic. A dry run has not created that, so the validation would fail.
  if (isDryRun && resourceType === RESOURCE_GROUP) return []

  const request = { resources: [{ resourceType, resourceName, configs: changes }], validateOnly: isDryRun }
  const send = (broker: Client) => broker.request(incrementalAlterConfigs, request)
  // As in Kafka, the configs of one broker must be sent to that broker.
  const brokerId = brokerIdOf(resource)
  const { responses } = brokerId === null ? await send(client) : await cluster.call(brokerId, send)

  return responses.flatMap(({ errorCode, errorMessage }) => errorLines(labelOf(resource), errorCode, errorMessage))
}
