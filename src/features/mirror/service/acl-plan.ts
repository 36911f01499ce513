// Decides which ACLs a mirror creates and deletes in the local cluster, so that they follow those of its source.
//
// Every new Allow is copied. A revocation, which is a new Deny or a deleted Allow, is copied too. But an exact copy
// would let an operator who closes the old cluster lock applications out of the new one. So two kinds of revocation are
// withheld, and only reported:
//
// - It takes the right to write. Taking that right in the source is how producers are fenced for a migration. A mirror
//   topic is read-only anyway, so here the revocation could only lock a producer out after its move. If it is about the
//   operation All on a topic, the part about reading is still copied.
// - It affects an application that has moved here already. That is assumed if it applies to a promoted topic, or to a
//   principal that has an Allow here on a promoted topic or on a group with members.
// With `allow.everyone.if.no.acl.found`, a Deny that would close an open resource is withheld too. It gets no Deny of
// Read in its place, so new topics under a Deny of All wait.
//
// Invariants:
// - Only an ACL that the source has had is deleted, even if it was first created here. The mirror's stored state has
//   the digests of those.
// - An Allow and the Denys that narrow it come and stay together. Otherwise this cluster would grant what neither
//   cluster ever did.
//
// Pure. In every pass, acls.ts collects the facts, calls `planAcls`, and carries out the plan.

import { createHash } from 'node:crypto'
import { type Acl, Operation, ResourceType } from '../../../base/model/acl.ts'
import { exactFilter } from '../../../client/admin/acls.ts'
import {
  coversAnyTopic,
  coversName,
  deniesWriting,
  grantsWriting,
  isAllOperationsOnTopic,
  isAllow,
  isDeny,
  isRelevantTo,
  narrows,
  overlaps,
  sharePrincipal,
} from './acl-matching.ts'

/** This keeps 96 bits of the hash, which makes a collision unrealistic. Digests are stored, so it must not change. */
const DIGEST_CHARACTERS = 16

export interface AclFacts {
  readonly sourceAcls: readonly Acl[]
  readonly localAcls: readonly Acl[]
  /** The digests of the ACLs that came from the source, as the last pass has stored them. */
  readonly copiedDigests: readonly string[]
  /** The read-only topics that mirror the source. */
  readonly mirroredTopics: readonly string[]
  /** The source's topics that are about to get a mirror. */
  readonly upcomingTopics: readonly string[]
  /** The topics that once mirrored the source and were made writable, including those that were deleted since. */
  readonly promotedTopics: readonly string[]
  /** The groups that have members in this cluster. */
  readonly activeGroups: readonly string[]
  /** This cluster's `allow.everyone.if.no.acl.found`. */
  readonly allowsIfNoAcl?: boolean
}

export interface AclPlan {
  readonly creations: readonly Acl[]
  readonly deletions: readonly Acl[]
  /** The digests to store for the next pass, sorted. */
  readonly copiedDigests: readonly string[]
  /**
   * The revocations that are not copied: Denys that the source has added, and Allows that it has deleted. For a deleted
   * Allow of All, this may have the Allow of Write that replaces it, as the same object as in `creations`.
   */
  readonly withheld: readonly Acl[]
  /** The source has deleted these Denys. They stay here, because they narrow an Allow that stays. */
  readonly keptDenys: readonly Acl[]
  /** These upcoming topics must not be created, because a Deny that may be about reading them is withheld. */
  readonly unprotectedTopics: readonly string[]
}

/** The facts, and what the steps of `planAcls` derive from them in common. */
interface PlanningContext extends AclFacts {
  /** The mirrored and the upcoming topics. */
  readonly followedTopics: readonly string[]
  readonly localAllows: readonly Acl[]
  existsLocally(acl: Acl): boolean
  wasCopied(acl: Acl): boolean
  affectsMovedApplication(acl: Acl): boolean
}

/** This plan covers the Denys that are new in the source. Those that are not withheld are copied. */
interface NewDenyPlan {
  readonly withheldDenys: ReadonlySet<Acl>
  /** Each of these Denys of Read is created in place of a withheld Deny of All. */
  readonly readSubstitutes: readonly Acl[]
}

/** This plan covers the copied ACLs that the source has deleted. */
interface DeletionPlan {
  readonly deletions: readonly Acl[]
  readonly keptAllows: readonly Acl[]
  /** Each of these Allows of Write is created in place of an Allow of All that is deleted. */
  readonly writeSubstitutes: readonly Acl[]
  readonly keptDenys: readonly Acl[]
}

export function planAcls(facts: AclFacts): AclPlan {
  const localDigests = new Set(facts.localAcls.map(digestOf))
  const context = planningContextOf(facts, localDigests)

  const relevantAcls = relevantSourceAcls(context)
  const { withheldDenys, readSubstitutes } = planNewDenys(relevantAcls, context)
  const { deletions, keptAllows, writeSubstitutes, keptDenys } = planDeletions(readSubstitutes, context)

  const copiedAcls = relevantAcls.filter((acl) => !withheldDenys.has(acl))
  const desiredAcls = [...copiedAcls, ...readSubstitutes, ...writeSubstitutes]
  const desiredByDigest = new Map(desiredAcls.map((acl) => [digestOf(acl), acl]))
  const creations = [...desiredByDigest].filter(([digest]) => !localDigests.has(digest)).map(([, acl]) => acl)

  // A digest stays until a pass sees that its ACL is gone here, so a deletion that fails is tried again.
  const remainingDigests = facts.copiedDigests.filter((digest) => localDigests.has(digest))
  const copiedDigests = [...new Set([...remainingDigests, ...desiredByDigest.keys()])].sort()

  return {
    creations,
    deletions,
    copiedDigests,
    withheld: [...keptAllows, ...writeSubstitutes, ...withheldDenys],
    keptDenys,
    unprotectedTopics: unprotectedTopicsOf({ withheldDenys, readSubstitutes }, context),
  }
}

/** Returns a short hash that identifies an ACL, so that the mirror's stored state need not repeat whole ACLs. */
export function digestOf(acl: Acl): string {
  return createHash('sha256')
    .update(JSON.stringify(exactFilter(acl)))
    .digest('base64url')
    .slice(0, DIGEST_CHARACTERS)
}

function planningContextOf(facts: AclFacts, localDigests: ReadonlySet<string>): PlanningContext {
  const { localAcls, mirroredTopics, upcomingTopics, promotedTopics, activeGroups } = facts
  const copiedDigests = new Set(facts.copiedDigests)
  const localAllows = localAcls.filter(isAllow)

  // Nothing records which principals have moved here. So a principal counts as moved if it has an Allow on a resource
  // that is in use here.
  const isOnResourceInUse = (acl: Acl) => {
    if (acl.resourceType === ResourceType.Group) return activeGroups.some((groupId) => coversName(acl, groupId))
    return coversAnyTopic(acl, promotedTopics)
  }
  const allowsInUse = localAllows.filter(isOnResourceInUse)

  return {
    ...facts,
    followedTopics: [...mirroredTopics, ...upcomingTopics],
    localAllows,
    existsLocally: (acl) => localDigests.has(digestOf(acl)),
    wasCopied: (acl) => copiedDigests.has(digestOf(acl)),
    affectsMovedApplication: (acl) =>
      coversAnyTopic(acl, promotedTopics) || allowsInUse.some((allow) => sharePrincipal(acl, allow)),
  }
}

/** Returns the source's ACLs that this cluster should have, unless they are withheld. */
function relevantSourceAcls({ sourceAcls, followedTopics, promotedTopics }: PlanningContext): Acl[] {
  const relevantAllows = sourceAcls.filter((acl) => isAllow(acl) && isRelevantTo(acl, followedTopics))

  // The ACLs of promoted topics are no longer copied. But an Allow on a prefix or on `*` may reach such a topic, and
  // must then bring along the Denys that narrow it there.
  const narrowsAllowOnPromotedTopic = (acl: Acl) =>
    isDeny(acl) && coversAnyTopic(acl, promotedTopics) && relevantAllows.some((allow) => narrows(acl, allow))

  return sourceAcls.filter((acl) => isRelevantTo(acl, followedTopics) || narrowsAllowOnPromotedTopic(acl))
}

function planNewDenys(relevantAcls: readonly Acl[], context: PlanningContext): NewDenyPlan {
  const { localAllows, existsLocally, wasCopied, affectsMovedApplication } = context
  const newDenys = relevantAcls.filter((acl) => isDeny(acl) && !existsLocally(acl) && !wasCopied(acl))

  const copiedAllows = localAllows.filter(wasCopied)
  const lockingDenys = newDenys.filter((deny) => locksApplicationOut(deny, copiedAllows, context))
  const closingDenys = newDenys.filter((deny) => closesOpenResource(deny, context))

  // A Deny of All that is withheld for a producer's sake is still copied as a Deny of Read. An application that has
  // moved gets no new one, but one that was created before its move stays.
  const readSubstitutes = lockingDenys
    .filter(isAllOperationsOnTopic)
    .map((deny) => ({ ...deny, operation: Operation.Read }))
    .filter((substitute) => !affectsMovedApplication(substitute) || existsLocally(substitute))

  return { withheldDenys: new Set([...lockingDenys, ...closingDenys]), readSubstitutes }
}

/**
 * Returns whether a new Deny would override an Allow that a moved application or a producer has here. A Deny that
 * arrives together with its topic, or with the first Allow, takes nothing away, and must be in force from the start.
 */
function locksApplicationOut(deny: Acl, copiedAllows: readonly Acl[], context: PlanningContext): boolean {
  const existingTopics = [...context.mirroredTopics, ...context.promotedTopics]
  if (!isRelevantTo(deny, existingTopics)) return false

  // An application that has moved keeps all of its rights, including those that were granted in this cluster.
  if (context.affectsMovedApplication(deny)) return context.localAllows.some((allow) => overlaps(deny, allow))

  return deniesWriting(deny) && copiedAllows.some((allow) => overlaps(deny, allow) && grantsWriting(allow))
}

/**
 * With `allow.everyone.if.no.acl.found`, a resource without ACLs is open to everybody, and its first ACL closes it to
 * everybody without an Allow. Returns whether a new Deny would do that to a resource that applications need here.
 */
function closesOpenResource(deny: Acl, facts: AclFacts): boolean {
  if (!facts.allowsIfNoAcl) return false

  const aclsOfSameType = facts.localAcls.filter(({ resourceType }) => resourceType === deny.resourceType)
  const isOpen = (name: string) => !aclsOfSameType.some((acl) => coversName(acl, name))
  return resourcesToKeepOpen(deny, facts).some((name) => coversName(deny, name) && isOpen(name))
}

/** Returns the names of the resources, of the Deny's type, that it must not close now or for an application's move. */
function resourcesToKeepOpen(deny: Acl, { mirroredTopics, promotedTopics, activeGroups }: AclFacts): readonly string[] {
  if (deny.resourceType === ResourceType.Group) return activeGroups
  if (deny.resourceType === ResourceType.Topic) {
    return deniesWriting(deny) ? [...promotedTopics, ...mirroredTopics] : promotedTopics
  }

  // The Deny is on transactional ids. If the mirror has no topic yet, the Deny is taken to be older than the mirror, so
  // it is no fence for a migration, and is copied.
  return mirroredTopics.length > 0 ? [deny.resourceName] : []
}

function planDeletions(readSubstitutes: readonly Acl[], context: PlanningContext): DeletionPlan {
  const { sourceAcls, localAcls, followedTopics, wasCopied, affectsMovedApplication } = context

  // A substitute counts as an ACL of the source for as long as the source has the Deny that it stands for.
  const sourceDigests = new Set([...sourceAcls, ...readSubstitutes].map(digestOf))
  const deletedInSource = localAcls.filter(
    (acl) => wasCopied(acl) && !sourceDigests.has(digestOf(acl)) && isRelevantTo(acl, followedTopics),
  )

  const keptAllows: Acl[] = []
  const writeSubstitutes: Acl[] = []
  for (const allow of deletedInSource.filter(isAllow)) {
    if (affectsMovedApplication(allow)) keptAllows.push(allow)
    else if (isAllOperationsOnTopic(allow)) writeSubstitutes.push({ ...allow, operation: Operation.Write })
    else if (grantsWriting(allow)) keptAllows.push(allow)
  }

  // An Allow that stays must not grant more than it did, so the Denys that narrow it stay too.
  const stayingAllows = [...keptAllows, ...writeSubstitutes]
  const keptDenys = deletedInSource.filter((acl) => isDeny(acl) && stayingAllows.some((allow) => narrows(acl, allow)))

  const deletions = deletedInSource.filter((acl) => !keptAllows.includes(acl) && !keptDenys.includes(acl))
  return { deletions, keptAllows, writeSubstitutes, keptDenys }
}

/**
 * Returns the upcoming topics that must wait, because a Deny that keeps a principal from reading them in the source is
 * withheld, and no Deny of Read is created in its place.
 */
function unprotectedTopicsOf({ withheldDenys, readSubstitutes }: NewDenyPlan, context: PlanningContext): string[] {
  const substituteDigests = new Set(readSubstitutes.map(digestOf))
  const leavesReadingOpen = (deny: Acl) => {
    if (context.affectsMovedApplication(deny)) return deny.operation !== Operation.Write
    // A consumer needs Describe for Metadata, so this Deny keeps it out in the source. It never gets a substitute.
    if (deny.operation === Operation.Describe) return true
    // A Deny of All gets no substitute if it is withheld only to keep another topic open.
    return isAllOperationsOnTopic(deny) && !substituteDigests.has(digestOf({ ...deny, operation: Operation.Read }))
  }

  const denysOfReading = [...withheldDenys].filter(leavesReadingOpen)
  return context.upcomingTopics.filter((name) => denysOfReading.some((deny) => coversAnyTopic(deny, [name])))
}
