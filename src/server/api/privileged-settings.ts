// Some broker configs do more than AlterConfigs should allow, so a change of them needs Alter on the cluster too. Pure.
//
// A user who chooses the CAs or the logins of a listener can become any other, and Alter is the right that can grant
// all rights. A node's own certificate decides nobody's identity, so its renewal needs no more than AlterConfigs. The
// states of a broker do what reassignments and UnregisterBroker do, so they need the same right as those.
//
// A broker checks this before it forwards a request, because a controller of Apache Kafka does not.
import { brokerStates } from '../../base/config/balance-definitions.ts'
import { withoutListener } from '../../base/config/given.ts'
import { Operation } from '../../base/model/acl.ts'
import { CONFIG_DELETE, CONFIG_SET } from '../../base/model/protocol-values.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { RESOURCE_BROKER } from '../../cluster/metadata/configs.ts'
import type { ForwardingContext } from './define-api.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'

/** This includes what only Apache Kafka changes at run time, since a mixed cluster's controller stores any of it. */
const ABOUT_TRUST = /^(ssl\.|sasl\.|principal\.builder\.|listeners$|listener\.security\.|connections\.max\.reauth\.)/
const OWN_CERTIFICATE = /^ssl\.(keystore\.|key\.password$)/

interface Change {
  readonly name: string
  readonly value: string | null
  readonly configOperation?: number
}

/** `broker` is a node id, or empty for all brokers. With `isWhole`, the settings that are not named are deleted. */
export function authorizePrivileged(
  broker: string,
  changes: readonly Change[],
  isWhole: boolean,
  context: Pick<ForwardingContext, 'image' | 'authorizer' | 'caller'>,
): ApiError | null {
  const stored = context.image.configs.of(RESOURCE_BROKER, broker)
  const changed = new Set(isWhole ? stored?.keys() : [])
  for (const change of changes) {
    if (keeps(change, stored?.get(change.name) ?? null)) changed.delete(change.name)
    else changed.add(change.name)
  }
  const reason = Array.from(changed, whyPrivileged).find((each) => each !== null)
  if (reason === undefined || isClusterAllowed(context, Operation.Alter)) return null
  return { ...clusterDenied, message: `${reason}, so a change needs Alter on the cluster.` }
}

function keeps({ value, configOperation = CONFIG_SET }: Change, stored: string | null): boolean {
  if (configOperation === CONFIG_DELETE) return stored === null
  return configOperation === CONFIG_SET && value === stored
}

function whyPrivileged(name: string): string | null {
  if (brokerStates.has(name)) return `${name} drains or removes a broker`
  const key = withoutListener(name)
  return ABOUT_TRUST.test(key) && !OWN_CERTIFICATE.test(key) ? `${name} decides who is trusted` : null
}
