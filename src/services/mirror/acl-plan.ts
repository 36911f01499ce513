// Decides which of a source's ACLs are created and deleted here. Pure.
//
// Every grant follows. A change that takes a right away follows too, with two exceptions, which are named instead:
//
// - It takes the right to write. A mirror topic is read-only anyway, so here the change could only lock a producer out
//   after its move. And taking that right in the old cluster is how producers are fenced for a migration.
// - It hits an application that has moved: it applies to a promoted topic, or to a principal that uses this cluster.

import { createHash } from 'node:crypto'
import {
  type Acl,
  ALL_OPERATIONS,
  EVERY_USER,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../base/model/acl.ts'
import { exactFilter } from '../../client/admin/acls.ts'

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
  /** This cluster's `allow.everyone.if.no.acl.found`. */
  readonly allowsIfNoAcl?: boolean
}

export interface AclPlan {
  readonly missing: readonly Acl[]
  readonly dropped: readonly Acl[]
  readonly noted: readonly string[]
  /** Allows that the source has dropped, and Denys that it has added. They do not follow. */
  readonly withheld: readonly Acl[]
  /** The source has dropped these Denys. They stay, because they narrow an Allow that stays. */
  readonly keptDenys: readonly Acl[]
  /** These upcoming topics must not be created, because a Deny on reading them is withheld. */
  readonly exposed: readonly string[]
}

export function planAcls(facts: AclFacts): AclPlan {
  const { theirs, ours, mirrored, upcoming, promoted } = facts
  const followed = [...mirrored, ...upcoming]
  const here = new Set(ours.map(digestOf))
  const noted = new Set(facts.noted)
  const copiedAllows = ours.filter((acl) => !isDeny(acl) && noted.has(digestOf(acl)))
  const hitsMoved = movedTest(facts)
  const allows = ours.filter((acl) => !isDeny(acl))
  const allowsAtStake = (deny: Acl) => (hitsMoved(deny) ? allows : copiedAllows)

  // A Deny that comes with its topic or with the first Allow takes nothing away, and must hold from the start.
  const takesRight = (deny: Acl) =>
    applies(deny, [...mirrored, ...promoted]) && allowsAtStake(deny).some((allow) => overlaps(deny, allow))
  // An Allow on many topics brings its exceptions along, also those on topics that no longer follow.
  const theirAllows = theirs.filter((acl) => !isDeny(acl) && applies(acl, followed))
  const isException = (acl: Acl) =>
    isDeny(acl) && applies(acl, promoted, 'topics only') && theirAllows.some((allow) => restricts(acl, allow))
  const relevant = theirs.filter((acl) => applies(acl, followed) || isException(acl))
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
  const writeAllows = gone
    .filter((acl) => !isDeny(acl) && isAllOnTopic(acl) && !keptAllows.includes(acl))
    .map((acl) => ({ ...acl, operation: Operation.Write }))
  // An Allow that stays must not grant more than it did.
  const staying = [...keptAllows, ...writeAllows]
  const keptDenys = gone.filter((acl) => isDeny(acl) && staying.some((allow) => restricts(acl, allow)))
  const dropped = gone.filter((acl) => !keptAllows.includes(acl) && !keptDenys.includes(acl))

  const all = new Map([...wanted, ...writeAllows].map((acl) => [digestOf(acl), acl]))
  const readingDenys = [...withheldDenys].filter((deny) => hitsMoved(deny) && deny.operation !== Operation.Write)
  return {
    missing: [...all].flatMap(([digest, acl]) => (here.has(digest) ? [] : acl)),
    dropped,
    noted: [...new Set([...facts.noted.filter((digest) => here.has(digest)), ...all.keys()])].sort(),
    withheld: [...staying, ...withheldDenys],
    keptDenys,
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
 */
function closesOpenResource(deny: Acl, facts: AclFacts): boolean {
  if (!facts.allowsIfNoAcl) return false
  const rules = facts.ours.filter(({ resourceType }) => resourceType === deny.resourceType)
  const isOpen = (name: string) => !rules.some((acl) => covers(acl, name))
  return neededResources(deny, facts).some((name) => covers(deny, name) && isOpen(name))
}

/**
 * Returns the resources of the Deny's type on which an application needs the right that it takes, now or after its
 * move.
 */
function neededResources(deny: Acl, { mirrored, promoted, activeGroups }: AclFacts): readonly string[] {
  if (deny.resourceType === ResourceType.Group) return activeGroups
  if (deny.resourceType === ResourceType.Topic) return deniesWriting(deny) ? [...promoted, ...mirrored] : promoted
  // Before the first topic, a Deny is as old as the mirror.
  return mirrored.length > 0 ? [deny.resourceName] : []
}

/** Returns whether the Deny narrows the Allow. Every operation implies Describe. */
function restricts(deny: Acl, allow: Acl): boolean {
  const isWide = deny.operation === ALL_OPERATIONS || deny.operation === Operation.Describe
  return overlaps(deny, allow) && (isWide || allow.operation === ALL_OPERATIONS || allow.operation === deny.operation)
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
  const shareResource = covers(one, other.resourceName) || covers(other, one.resourceName)
  return one.resourceType === other.resourceType && sharePrincipal(one, other) && shareResource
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
