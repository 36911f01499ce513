// The step of a mirror's pass that copies the source's ACLs on mirrored topics, on groups and on transactional ids.
// ACLs on the cluster are never copied. This file reads the ACLs of both clusters and makes the changes, and
// acl-plan.ts decides which ones.
//
// Thread: the mirror's. source-sync.ts calls it first in each pass, if the mirror was started with `--acls`.
//
// Invariants, which hold wherever a pass fails:
// - An ACL's digest is stored with the mirror before the ACL is created. Otherwise a later pass could take the ACL for
//   one of this cluster's own, and would not delete it when the source does.
// - No intermediate state allows what is allowed neither before the pass nor after it.

import { chunksOf } from '../../../base/lib/chunks.ts'
import { isSameValue } from '../../../base/lib/same-value.ts'
import { type Acl, CLUSTER_NAME, formatAcl, Operation, ResourceType } from '../../../base/model/acl.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { allAcls, exactFilter } from '../../../client/admin/acls.ts'
import { deniedAmong } from '../../../client/admin/own-rights.ts'
import { createAcls, deleteAcls } from '../../../client/apis.ts'
import { type Client, hasCode, RefusedError, throwIfError } from '../../../client/client.ts'
import { isTransient } from '../../../client/routing/retries.ts'
import { NAMES_PER_REQUEST_MAX } from '../../../services/transfer/session.ts'
import { changeMirrors } from '../admin/mirrors.ts'
import { deletedTopicsOf, isReadOnly } from '../model/mirror.ts'
import { isAllow, isDeny, isRelevantTo } from './acl-matching.ts'
import { type AclFacts, type AclPlan, planAcls } from './acl-plan.ts'
import { firstLineOf } from './error-line.ts'
import { listLocalGroups } from './groups/local-groups.ts'
import { namesOf } from './local.ts'
import type { PassContext } from './pass-context.ts'
import { ALL_TOPICS, type Remarks } from './remarks.ts'

/**
 * `upcomingTopics` are the source's topics that are about to get a mirror. Resolves to those of them that must not be
 * created, because a Deny that protects them in the source is not copied.
 */
export async function copyAcls(context: PassContext, upcomingTopics: readonly string[]): Promise<readonly string[]> {
  const facts = await readFacts(context, upcomingTopics)
  const plan = planAcls(facts)
  remarkOnPlan(plan, facts.mirroredTopics, context.remarks)

  if (!context.isValidateOnly) {
    await storeDigests(context, plan.copiedDigests)
    await applyPlan(context.local.client, plan)
  }
  return plan.unprotectedTopics
}

/** Resolves to a line if the mirror lacks `--acls` and the source has ACLs for the topics, and otherwise to null. */
export async function findAclGap({ source, link }: PassContext, topics: readonly string[]): Promise<string | null> {
  if (link.hasAcls || topics.length === 0) return null
  const hasAcls = await source.callAnyBroker(async (broker) => {
    // A denied request in each pass would fill the source's audit log.
    if ((await deniedAmong(broker, Operation.Describe, ResourceType.Cluster, [CLUSTER_NAME])).size > 0) return true
    return allAcls(broker).then(
      (acls) => acls.some((acl) => isRelevantTo(acl, topics)),
      (error) => {
        if (hasCode(error, ErrorCode.SecurityDisabled)) return false
        // ACLs that cannot be read may exist.
        if (error instanceof RefusedError && !isTransient(error)) return true
        throw error
      },
    )
  })
  return hasAcls
    ? `the ACLs of ${link.name} do not follow: \`millrace mirror start ${link.name} --acls\` copies them`
    : null
}

async function readFacts(context: PassContext, upcomingTopics: readonly string[]): Promise<AclFacts> {
  const { source, link, local, allowsIfNoAcl } = context
  const sourceAcls = await source.callAnyBroker(allAcls).catch((error) => rethrowWithAdvice(error, 'the source'))
  const localAcls = await allAcls(local.client).catch((error) => rethrowWithAdvice(error, 'this cluster'))
  const localGroups = await listLocalGroups(local.cluster)

  const topics = local.view.topics.filter(({ state }) => state.source === link.name)
  const readOnlyTopics = topics.filter(({ state }) => isReadOnly(state))
  const writableTopics = topics.filter(({ state }) => !isReadOnly(state))
  const groupsWithMembers = [...localGroups].filter(([, group]) => group.hasMembers)

  return {
    sourceAcls,
    localAcls,
    copiedDigests: link.acls,
    mirroredTopics: namesOf(readOnlyTopics),
    upcomingTopics,
    allowsIfNoAcl,
    promotedTopics: [...namesOf(writableTopics), ...deletedTopicsOf(local.view, link.name)],
    activeGroups: groupsWithMembers.map(([groupId]) => groupId),
  }
}

/** The error is changed instead of wrapped, because its class and its code tell whether it is retriable. */
function rethrowWithAdvice(error: Error, clusterName: string): never {
  const advice = 'New topics wait for their ACLs, or for `mirror start --no-acls`'
  error.message = `${clusterName}: ${firstLineOf(error)}. ${advice}`
  throw error
}

/** Tells the operator of each change in the source that is not copied. */
function remarkOnPlan(plan: AclPlan, mirroredTopics: readonly string[], remarks: Remarks): void {
  for (const acl of plan.withheld) {
    const isOnTopics = acl.resourceType === ResourceType.Topic
    const topics = isOnTopics ? mirroredTopics.filter((name) => isRelevantTo(acl, [name])) : ALL_TOPICS
    const text = isDeny(acl)
      ? `this new ACL of the source is not copied, so that it locks no application out here: ${formatAcl(acl)}`
      : `the source has dropped this ACL, and it stays here for the application's move: ${formatAcl(acl)}`
    remarks.add('notice', topics, text)
  }

  for (const acl of plan.keptDenys) {
    const text = `the source has dropped this ACL, and it stays here with the Allow that it narrows: ${formatAcl(acl)}`
    remarks.add('notice', ALL_TOPICS, text)
  }

  for (const name of plan.unprotectedTopics) {
    remarks.add('problem', [name], `${name} is not mirrored, because a Deny on it is not copied: add one here`)
  }
}

/** Stores which ACLs come from the source. Throws if that fails, so that no ACL is created without its digest. */
async function storeDigests({ link, local }: PassContext, digests: readonly string[]): Promise<void> {
  if (isSameValue(digests, link.acls)) return

  const updatedLink = { ...link, version: link.version + 1, acls: digests }
  const { isStale, errors } = await changeMirrors(local.cluster, { links: [updatedLink] })
  if (isStale || errors.length > 0) throw new Error(errors[0] ?? 'the mirror has changed meanwhile')
}

async function applyPlan(client: Client, { creations, deletions, withheld }: AclPlan): Promise<void> {
  // An Allow of Write that replaces an Allow of All is created first, and grants nothing new. If the All were deleted
  // first and the pass then failed, no later pass would know that the Write is missing.
  const writeSubstitutes = creations.filter((acl) => acl.operation === Operation.Write && withheld.includes(acl))
  const otherNewAllows = creations.filter((acl) => isAllow(acl) && !writeSubstitutes.includes(acl))
  await createLocalAcls(client, writeSubstitutes)

  // The two changes that take rights away come before the two that grant rights.
  await deleteLocalAcls(client, deletions.filter(isAllow))
  await createLocalAcls(client, creations.filter(isDeny))
  await createLocalAcls(client, otherNewAllows)
  await deleteLocalAcls(client, deletions.filter(isDeny))
}

async function createLocalAcls(client: Client, acls: readonly Acl[]): Promise<void> {
  for (const chunk of chunksOf(acls, NAMES_PER_REQUEST_MAX)) {
    const creations = chunk.map((acl) => ({ ...acl, resourcePatternType: acl.patternType }))
    const { results } = await client.request(createAcls, { creations })

    for (const [index, { errorCode, errorMessage }] of results.entries()) {
      throwIfError(errorCode, `${formatAcl(chunk[index]!)}: ${errorMessage}`)
    }
  }
}

async function deleteLocalAcls(client: Client, acls: readonly Acl[]): Promise<void> {
  for (const chunk of chunksOf(acls, NAMES_PER_REQUEST_MAX)) {
    const { filterResults } = await client.request(deleteAcls, { filters: chunk.map(exactFilter) })
    for (const { errorCode, errorMessage } of filterResults) throwIfError(errorCode, errorMessage)
  }
}
