// Tells a caller its own rights, so that a command need not try a request that would be logged as a denial. Pure.
import { ResourceType } from '../../base/model/acl.ts'
import { RIGHTS_PER_CALL_MAX, type RightsQuery } from '../../base/model/private-calls.ts'
import type { ControlContext } from './define-api.ts'
import { silently } from './permissions.ts'

export function describeRights({ operation, resourceType, names }: RightsQuery, context: ControlContext) {
  if (names.length > RIGHTS_PER_CALL_MAX) throw new Error(`a call may have ${RIGHTS_PER_CALL_MAX} names`)
  if (!Object.values(ResourceType).includes(resourceType)) throw new Error('the resource type is unknown')
  if (!context.hasAuthorizer) return null
  const { authorizer, caller } = silently(context)
  return names.flatMap((name, i) => (authorizer.allows(caller, operation, resourceType, name) ? [] : i))
}
