// Answers questions about single ACLs and pairs of them: which resources an ACL applies to, whether two overlap, and
// whether one is about producing. acl-plan.ts builds its decisions on which ACLs a mirror copies from these.
//
// Pure. The tests for overlap ignore an ACL's host, so two ACLs that differ only in their hosts count as overlapping.

import {
  type Acl,
  ALL_OPERATIONS,
  EVERY_USER,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../../base/model/acl.ts'

/** A Deny of any of these on a topic locks a producer out. That includes Describe, which it needs for Metadata. */
const PRODUCER_OPERATIONS: readonly number[] = [Operation.Write, Operation.Describe, ALL_OPERATIONS]

export function isAllow({ permissionType }: Acl): boolean {
  return permissionType === Permission.Allow
}

/** A permission of an unknown type counts as a Deny. */
export function isDeny(acl: Acl): boolean {
  return !isAllow(acl)
}

/** Returns whether the ACL is on topics, and its pattern matches one of these. */
export function coversAnyTopic(acl: Acl, topics: readonly string[]): boolean {
  return acl.resourceType === ResourceType.Topic && topics.some((name) => coversName(acl, name))
}

/**
 * Returns whether the ACL matters to a mirror of these topics. An ACL on groups or transactional ids names no topic, so
 * it always does, and so does one on all topics. An ACL on any other type of resource, such as the cluster, never does.
 */
export function isRelevantTo(acl: Acl, topics: readonly string[]): boolean {
  if (acl.resourceType === ResourceType.Topic) return coversAnyTopic(acl, topics) || coversEveryName(acl)
  return acl.resourceType === ResourceType.Group || acl.resourceType === ResourceType.TransactionalId
}

/** Returns whether the ACL's pattern matches a resource's name. It does not look at the type of the resource. */
export function coversName(acl: Acl, name: string): boolean {
  if (acl.patternType === PatternType.Prefixed) return name.startsWith(acl.resourceName)
  return coversEveryName(acl) || acl.resourceName === name
}

/**
 * A pattern of an unknown type is assumed to match every name. The mirror then tries to copy it, and the error tells
 * the operator of it. Otherwise a Deny could be skipped in silence.
 */
function coversEveryName({ patternType, resourceName }: Acl): boolean {
  if (patternType === PatternType.Literal) return resourceName === WILDCARD
  return patternType !== PatternType.Prefixed
}

/** Returns whether some principal and some resource fall under both ACLs, whatever their operations are. */
export function overlaps(first: Acl, second: Acl): boolean {
  const shareName = coversName(first, second.resourceName) || coversName(second, first.resourceName)
  return first.resourceType === second.resourceType && sharePrincipal(first, second) && shareName
}

export function sharePrincipal(first: Acl, second: Acl): boolean {
  return first.principal === second.principal || first.principal === EVERY_USER || second.principal === EVERY_USER
}

/** Returns whether the Deny takes away some of what the Allow grants. */
export function narrows(deny: Acl, allow: Acl): boolean {
  // A Deny of Describe counts against any Allow, because the other operations imply Describe.
  const narrowsAnyOperation = deny.operation === ALL_OPERATIONS || deny.operation === Operation.Describe
  const shareOperation = narrowsAnyOperation || allow.operation === ALL_OPERATIONS || allow.operation === deny.operation
  return shareOperation && overlaps(deny, allow)
}

/** Returns whether a producer may depend on this Allow. Transactional ids serve only producers. */
export function grantsWriting({ resourceType, operation }: Acl): boolean {
  if (resourceType === ResourceType.TransactionalId) return true
  return resourceType === ResourceType.Topic && (operation === Operation.Write || operation === ALL_OPERATIONS)
}

/** Returns whether this Deny may lock a producer out. */
export function deniesWriting({ resourceType, operation }: Acl): boolean {
  if (resourceType === ResourceType.TransactionalId) return true
  return resourceType === ResourceType.Topic && PRODUCER_OPERATIONS.includes(operation)
}

/** Returns whether the ACL has the operation All on topics, so that it is about both reading and writing. */
export function isAllOperationsOnTopic({ resourceType, operation }: Acl): boolean {
  return resourceType === ResourceType.Topic && operation === ALL_OPERATIONS
}
