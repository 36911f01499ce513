// Says what a stored ACL applies to, also if another release wrote it. Pure.
//
// Invariant: a part that is not understood never widens access. An allow with such a part grants nothing, and in any
// other ACL that part matches everything.
import { addressToBytes, isInRange, javaAddress, parseRange } from '../../base/lib/ip-address.ts'
import {
  type Acl,
  ALL_OPERATIONS,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../base/model/acl.ts'

/** Apache Kafka stores a host name, and compares it with addresses. So its meaning is known: it matches nobody. */
const HOST_NAME = /^(?=.*[a-z])[\w.-]+$/i

export function isDeny({ permissionType }: Acl): boolean {
  return permissionType !== Permission.Allow
}

export function hasKnownType({ resourceType }: Acl): boolean {
  return resourceType >= ResourceType.Topic && resourceType <= ResourceType.User
}

export function hasKnownPattern({ patternType }: Acl): boolean {
  return patternType === PatternType.Literal || patternType === PatternType.Prefixed
}

export function hasKnownOperation({ operation }: Acl): boolean {
  return operation >= ALL_OPERATIONS && operation <= Operation.TwoPhaseCommit
}

export function hasKnownHost({ host }: Acl): boolean {
  return (
    host === WILDCARD || HOST_NAME.test(host) || (host.includes('/') ? parseRange(host) : addressToBytes(host)) !== null
  )
}

export function unknownPartsOf(acl: Acl): string[] {
  const parts = {
    'resource type': hasKnownType(acl),
    'pattern type': hasKnownPattern(acl),
    operation: hasKnownOperation(acl),
    permission: !isDeny(acl) || acl.permissionType === Permission.Deny,
    host: hasKnownHost(acl),
  }
  return Object.entries(parts).flatMap(([part, isKnown]) => (isKnown ? [] : part))
}

/** `address` is written as Java does. A deny may spell it in any way. */
export function matchesHost(acl: Acl, address: string): boolean {
  if (acl.host === WILDCARD || acl.host === address) return true
  const range = parseRange(acl.host)
  if (range !== null) return isInRange(address, range)
  return isDeny(acl) && (javaAddress(acl.host) === address || !hasKnownHost(acl))
}

export function matchesType(acl: Acl, resourceType: number): boolean {
  return acl.resourceType === resourceType || (isDeny(acl) && !hasKnownType(acl))
}

export function matchesEveryName(acl: Acl): boolean {
  return !hasKnownPattern(acl) || (acl.patternType === PatternType.Literal && acl.resourceName === WILDCARD)
}

export function matchesName(acl: Acl, name: string): boolean {
  return (
    matchesEveryName(acl) ||
    (acl.patternType === PatternType.Prefixed ? name.startsWith(acl.resourceName) : name === acl.resourceName)
  )
}

/** Returns the end of a sentence about an ACL that does not do what it says, or null. */
export function warningOf(acl: Acl): string | null {
  const parts = unknownPartsOf(acl).join(' and ')
  if (parts !== '')
    return `has an unknown ${parts}, so it ${isDeny(acl) ? 'denies all that it could mean' : 'allows nothing'}`
  const isIdle = HOST_NAME.test(acl.host) || !(acl.host.includes('/') || matchesHost(acl, javaAddress(acl.host)))
  return isIdle ? 'matches no client: its host must be an IP address in the long form, or a range' : null
}
