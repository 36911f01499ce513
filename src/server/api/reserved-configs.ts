// Some topic configs reach beyond their topic, so they need Alter on the cluster beside the right on the topic.
//
// Those of a restore name objects of any topic in the store. Tiering on a broker without a store makes the cluster
// unhealthy, and only that broker knows it, so it checks before it forwards a request.

import { topicConfigs } from '../../base/config/topic-configs.ts'
import { Operation } from '../../base/model/acl.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { validateAwareNodes } from '../../cluster/controller/deletion-protection.ts'
import { isTrue, TIERED } from '../../features/tier/config/topic-tiering.ts'
import type { ForwardingContext } from './define-api.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'

const OF_RESTORE = 'millrace.tier.'

type Configs = readonly { readonly name: string; readonly value: string | null }[]

/** `configs` are those that a request sets. One that is `present` with the same value needs no right. */
export function authorizeReserved(
  configs: Configs,
  context: ForwardingContext,
  present?: ReadonlyMap<string, string>,
): ApiError | null {
  const reason = reasonOf(
    configs.filter(({ name, value }) => present?.get(name) !== value),
    context,
  )
  if (reason === null || isClusterAllowed(context, Operation.Alter)) return null
  return { ...clusterDenied, message: `${reason}, so it needs Alter on the cluster.` }
}

function reasonOf(configs: Configs, { brokerConfigs }: ForwardingContext): string | null {
  const ofRestore = configs.find(({ name }) => name.startsWith(OF_RESTORE) && topicConfigs.has(name))
  if (ofRestore !== undefined) return `${ofRestore.name} belongs to a restore`
  if (!isTrue(new Map(configs.map(({ name, value }) => [name, value])), TIERED)) return null
  const setting = (key: string) => brokerConfigs.find(({ name }) => name === key)?.value
  const lacksStore = setting('process.roles') !== 'controller' && !setting('millrace.tier.url')
  return lacksStore ? `${TIERED}=true cannot work without millrace.tier.url` : null
}

/** A broker checks this before it forwards, because a controller of an earlier release would not say what is wrong. */
export function validateForwardedProtection(configs: Configs, { image, quorum }: ForwardingContext): ApiError | null {
  return validateAwareNodes(image, () => quorum().voters.map(({ id }) => id), configs)
}
