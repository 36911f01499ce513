// Some topic configs reach beyond their topic, so they need Alter on the cluster beside the right on the topic.
// A feature may say so by a broker's own settings, so a broker checks this before it forwards a request.

import { Operation } from '../../base/model/acl.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { validateAwareNodes } from '../../cluster/controller/deletion-protection.ts'
import type { ForwardingContext } from './define-api.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'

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

function reasonOf(configs: Configs, { features }: ForwardingContext): string | null {
  const byName = new Map(configs.map(({ name, value }) => [name, value]))
  return features.flatMap((feature) => feature.whyReserved?.(byName) ?? [])[0] ?? null
}

/** A broker checks this before it forwards, because a controller of Apache Kafka names no cause. */
export function validateForwardedProtection(configs: Configs, { image, quorum }: ForwardingContext): ApiError | null {
  return validateAwareNodes(image, () => quorum().voters.map(({ id }) => id), configs)
}
