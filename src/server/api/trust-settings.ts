// Whoever chooses the CAs or the logins of a listener can become any user. So such a change needs Alter on the cluster,
// the right that can grant every other, beside AlterConfigs. A node's own certificate decides nobody's identity, so its
// renewal needs no more than AlterConfigs. Pure.
//
// A broker checks this before it forwards a request, because Apache Kafka and earlier releases do not.
import { withoutListener } from '../../base/config/given.ts'
import { Operation } from '../../base/model/acl.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { RESOURCE_BROKER } from '../../cluster/metadata/configs.ts'
import type { ForwardingContext } from './define-api.ts'
import type { SettingChanges } from './lock-out.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'

/** This includes what only Apache Kafka changes at run time, since a mixed cluster's controller stores any of it. */
const ABOUT_TRUST = /^(ssl\.|sasl\.|principal\.builder\.|listeners$|listener\.security\.|connections\.max\.reauth\.)/
const OWN_CERTIFICATE = /^ssl\.(keystore\.|key\.password$)/

/** `broker` is a node id, or empty for all brokers. With `isWhole`, the settings that are not named are deleted. */
export function authorizeTrust(
  broker: string,
  changes: SettingChanges,
  isWhole: boolean,
  context: Pick<ForwardingContext, 'image' | 'authorizer' | 'caller'>,
): ApiError | null {
  const stored = context.image.configs.of(RESOURCE_BROKER, broker)
  const named = [...changes.keys(), ...(isWhole ? (stored?.keys() ?? []) : [])]
  const isChanged = (name: string) => (changes.get(name) ?? null) !== (stored?.get(name) ?? null)
  const name = named.find((each) => decidesTrust(each) && isChanged(each))
  if (name === undefined || isClusterAllowed(context, Operation.Alter)) return null
  return { ...clusterDenied, message: `${name} decides who is trusted, so a change needs Alter on the cluster.` }
}

function decidesTrust(name: string): boolean {
  const key = withoutListener(name)
  return ABOUT_TRUST.test(key) && !OWN_CERTIFICATE.test(key)
}
