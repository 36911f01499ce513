// Decides which of a source's ACLs are created and deleted here. Pure.
//
// Every grant follows. A change that takes a right away follows too, with two exceptions, which are named instead:
//
// - It takes the right to write. A mirror topic is read-only anyway, so here the change could only lock a producer out
//   after its move. And taking that right in the old cluster is how producers are fenced for a migration.
// - It hits an application that has moved: it applies to a promoted topic, or to a principal that uses this cluster.

import { createHash } from 'node:crypto'
import { exactFilter } from '../client/admin/acls.ts'
import {
  type Acl,
  ALL_OPERATIONS,
  EVERY_USER,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../model/acl.ts'

/** A producer's Describe is among them, because a Deny of it locks the producer out too. */
const PRODUCING: readonly number[] = [Operation.Write, Operation.Describe, ALL_OPERATIONS]

export interface AclFacts {
  readonly theirs: readonly Acl[]
  readonly ours: readonly Acl[]
  /** The digests of the ACLs here that came from the source. */
  readonly noted: readonly string[]
  /** The topics that mirror the source, and those that are about to. */
  readonly mirrored: readonly string[]
  readonly upcoming: readonly string[]
  readonly promoted: readonly string[]
  /** The groups that have members here. */
  readonly activeGroups: readonly string[]
}

export interface AclPlan {
  readonly missing: readonly Acl[]
  readonly dropped: readonly Acl[]
  readonly noted: readonly string[]
  /** Allows that the source has dropped, and Denys that it has added. They do not follow. */
  readonly withheld: readonly Acl[]
  /** These upcoming topics must not be created, because a Deny on reading them is withheld. */
  readonly exposed: readonly string[]
}

export function planAcls(facts: AclFacts): AclPlan {
  const { theirs, ours, mirrored, upcoming } = facts
  const followed = [...mirrored, ...upcoming]
  const here = new Set(ours.map(digestOf))
  const noted = new Set(facts.noted)
  const copiedAllows = ours.filter((acl) => !isDeny(acl) && noted.has(digestOf(acl)))
  const hitsMoved = movedTest(facts)
  const allows = ours.filter((acl) => !isDeny(acl))
  const allowsAtStake = (deny: Acl) => (hitsMoved(deny) ? allows : copiedAllows)

  // A Deny that comes with its topic or with the first Allow takes nothing away, and must hold from the start.
  const takesRight = (deny: Acl) =>
    applies(deny, facts.promoted, 'topics only') ||
    (applies(deny, mirrored) && allowsAtStake(deny).some((allow) => overlaps(deny, allow)))
  const relevant = theirs.filter((acl) => applies(acl, followed))
  const newDenys = relevant.filter((acl) => isDeny(acl) && !here.has(digestOf(acl)) && !noted.has(digestOf(acl)))
  const mayProduce = (deny: Acl) => copiedAllows.some((allow) => overlaps(deny, allow) && grantsWriting(allow))
  const lockingDenys = newDenys.filter(
    (deny) => takesRight(deny) && (hitsMoved(deny) || (deniesWriting(deny) && mayProduce(deny))),
  )
  const closingDenys = newDenys.filter((deny) => closesOpenResource(deny, facts))
  const withheldDenys = new Set([...lockingDenys, ...closingDenys])

  // A withheld Deny of All still follows as a Deny of Read. The application's later move does not undo that.
  const readDenys = lockingDenys
    .filter(isAllOnTopic)
    .map((deny) => ({ ...deny, operation: Operation.Read }))
    .filter((deny) => !hitsMoved(deny) || here.has(digestOf(deny)))
  const wanted = [...relevant.filter((acl) => !withheldDenys.has(acl)), ...readDenys]
  const atSource = new Set([...theirs, ...readDenys].map(digestOf))
  const gone = ours.filter((acl) => noted.has(digestOf(acl)) && !atSource.has(digestOf(acl)) && applies(acl, followed))
  const keptAllows = gone.filter(
    (acl) => !isDeny(acl) && (hitsMoved(acl) || (grantsWriting(acl) && !isAllOnTopic(acl))),
  )
  const dropped = gone.filter((acl) => !keptAllows.includes(acl))
  const writeAllows = dropped
    .filter((acl) => !isDeny(acl) && isAllOnTopic(acl))
    .map((acl) => ({ ...acl, operation: Operation.Write }))

  const all = new Map([...wanted, ...writeAllows].map((acl) => [digestOf(acl), acl]))
  const readingDenys = [...withheldDenys].filter((deny) => hitsMoved(deny) && deny.operation !== Operation.Write)
  return {
    missing: [...all].flatMap(([digest, acl]) => (here.has(digest) ? [] : acl)),
    dropped,
    noted: [...new Set([...facts.noted.filter((digest) => here.has(digest)), ...all.keys()])].sort(),
    withheld: [...keptAllows, ...writeAllows, ...withheldDenys],
    exposed: upcoming.filter((name) => readingDenys.some((deny) => applies(deny, [name], 'topics only'))),
  }
}

export function isDeny({ permissionType }: Acl): boolean {
  return permissionType !== Permission.Allow
}

/** ACLs on groups and transactional ids name no topic, so they apply to every mirror unless `scope` leaves them out. */
export function applies(acl: Acl, topics: readonly string[], scope?: 'topics only'): boolean {
  if (acl.resourceType === ResourceType.Topic)
    return topics.some((name) => covers(acl, name)) || (scope === undefined && coversAll(acl))
  return (
    scope === undefined &&
    (acl.resourceType === ResourceType.Group || acl.resourceType === ResourceType.TransactionalId)
  )
}

/** Returns a test for whether an ACL applies to a promoted topic, or to a principal that uses this cluster. */
function movedTest({ ours, promoted, activeGroups }: AclFacts): (acl: Acl) => boolean {
  const isInUse = (acl: Acl) =>
    acl.resourceType === ResourceType.Group
      ? activeGroups.some((groupId) => covers(acl, groupId))
      : applies(acl, promoted, 'topics only')
  const moved = ours.filter((acl) => !isDeny(acl) && isInUse(acl))
  return (acl) => applies(acl, promoted, 'topics only') || moved.some((allow) => sharePrincipal(acl, allow))
}

/**
 * With `allow.everyone.if.no.acl.found`, a resource without ACLs is open, and its first Deny closes it to everybody.
 * Without that setting such a Deny has no effect. So it can wait for the first Allow, and is then copied before it.
 */
function closesOpenResource(deny: Acl, { theirs, ours, mirrored, activeGroups }: AclFacts): boolean {
  const isNeeded =
    deny.resourceType === ResourceType.Group
      ? activeGroups.some((groupId) => covers(deny, groupId))
      : deniesWriting(deny) && mirrored.length > 0 && applies(deny, mirrored)
  if (!isNeeded) return false
  const rules = [...ours, ...theirs.filter((acl) => !isDeny(acl))]
  return !rules.some((acl) => shareResource(acl, deny))
}

function grantsWriting({ resourceType, operation }: Acl): boolean {
  if (resourceType === ResourceType.TransactionalId) return true
  return resourceType === ResourceType.Topic && (operation === Operation.Write || operation === ALL_OPERATIONS)
}

function deniesWriting({ resourceType, operation }: Acl): boolean {
  return (
    resourceType === ResourceType.TransactionalId ||
    (resourceType === ResourceType.Topic && PRODUCING.includes(operation))
  )
}

function isAllOnTopic({ resourceType, operation }: Acl): boolean {
  return resourceType === ResourceType.Topic && operation === ALL_OPERATIONS
}

/** Returns whether some principal and some resource fall under both ACLs. */
function overlaps(one: Acl, other: Acl): boolean {
  return sharePrincipal(one, other) && shareResource(one, other)
}

function shareResource(one: Acl, other: Acl): boolean {
  if (one.resourceType !== other.resourceType) return false
  return covers(one, other.resourceName) || covers(other, one.resourceName)
}

function sharePrincipal(one: Acl, other: Acl): boolean {
  return one.principal === other.principal || one.principal === EVERY_USER || other.principal === EVERY_USER
}

function covers(acl: Acl, name: string): boolean {
  if (acl.patternType === PatternType.Prefixed) return name.startsWith(acl.resourceName)
  return coversAll(acl) || acl.resourceName === name
}

/** A pattern of an unknown type may apply to any name. Its creation then fails with an error that names it. */
function coversAll({ patternType, resourceName }: Acl): boolean {
  return patternType === PatternType.Literal ? resourceName === WILDCARD : patternType !== PatternType.Prefixed
}

export function digestOf(acl: Acl): string {
  return createHash('sha256')
    .update(JSON.stringify(exactFilter(acl)))
    .digest('base64url')
    .slice(0, 16)
}
