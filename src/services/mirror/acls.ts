// Copies a source's ACLs on mirrored topics, on groups and on transactional ids. Those on the cluster stay each site's
// own. acl-plan.ts decides what follows.
//
// Invariants: an ACL is noted in the link before it is created, so its deletion in the source is never missed. No step
// leaves more allowed than this cluster did before the pass, or does after it.

import { chunksOf } from '../../base/lib/chunks.ts'
import { isSameValue } from '../../base/lib/same-value.ts'
import { type Acl, formatAcl, Operation, ResourceType } from '../../base/model/acl.ts'
import { deletedTopicsOf, isReadOnly } from '../../base/model/mirror.ts'
import { allAcls, exactFilter } from '../../client/admin/acls.ts'
import { changeMirrors } from '../../client/admin/mirrors.ts'
import { createAcls, deleteAcls } from '../../client/apis.ts'
import { type Client, throwIfError } from '../../client/client.ts'
import { PER_REQUEST } from '../backup/session.ts'
import { type AclFacts, applies, isDeny, planAcls } from './acl-plan.ts'
import { localGroups } from './groups/local-groups.ts'
import { namesOf, type PassContext } from './local.ts'
import { ALL_TOPICS } from './remarks.ts'
import { firstLineOf } from './source.ts'

/** `upcoming` has the topics that are about to be mirrored. Resolves to those of them that must wait. */
export async function copyAcls(context: PassContext, upcoming: readonly string[]): Promise<readonly string[]> {
  const { link, local, remarks } = context
  const facts = await factsOf(context, upcoming)
  const { missing, dropped, noted, withheld, keptDenys, exposed } = planAcls(facts)

  for (const acl of withheld) {
    const topics = facts.mirrored.filter((name) => applies(acl, [name]))
    const text = isDeny(acl)
      ? `this new ACL of the source is not copied, so that it locks no application out here: ${formatAcl(acl)}`
      : `the source has dropped this ACL, and it stays here for the application's move: ${formatAcl(acl)}`
    remarks.add('notice', acl.resourceType === ResourceType.Topic ? topics : ALL_TOPICS, text)
  }
  for (const acl of keptDenys) {
    const text = `the source has dropped this ACL, and it stays here with the Allow that it narrows: ${formatAcl(acl)}`
    remarks.add('notice', ALL_TOPICS, text)
  }
  for (const name of exposed)
    remarks.add('problem', [name], `${name} is not mirrored, because a Deny on it is not copied: add one here`)
  if (context.isTrial) return exposed

  if (!isSameValue(noted, link.acls)) {
    const links = [{ ...link, version: link.version + 1, acls: noted }]
    const { isStale, errors } = await changeMirrors(local.cluster, { links })
    if (isStale || errors.length > 0) throw new Error(errors[0] ?? 'the mirror has changed meanwhile')
  }

  // A Write that stands in for a dropped All comes first, or a failure in between would lose it.
  const standIns = missing.filter((acl) => acl.operation === Operation.Write && withheld.includes(acl))
  const allows = (acls: readonly Acl[]) => acls.filter((acl) => !isDeny(acl) && !standIns.includes(acl))
  await create(local.client, standIns)
  await remove(local.client, allows(dropped))
  await create(local.client, missing.filter(isDeny))
  await create(local.client, allows(missing))
  await remove(local.client, dropped.filter(isDeny))
  return exposed
}

async function factsOf(context: PassContext, upcoming: readonly string[]): Promise<AclFacts> {
  const { source, link, local, allowsIfNoAcl } = context
  const theirs = await source.atAny(allAcls).catch(failedIn('the source'))
  const ours = await allAcls(local.client).catch(failedIn('this cluster'))
  const groups = await localGroups(local.cluster)
  const own = local.view.topics.filter(({ state }) => state.source === link.name)
  return {
    theirs,
    ours,
    noted: link.acls,
    mirrored: namesOf(own.filter(({ state }) => isReadOnly(state))),
    upcoming,
    allowsIfNoAcl,
    promoted: [...namesOf(own.filter(({ state }) => !isReadOnly(state))), ...deletedTopicsOf(local.view, link.name)],
    activeGroups: [...groups].flatMap(([groupId, { hasMembers }]) => (hasMembers ? groupId : [])),
  }
}

/** The error keeps its class and its code, which say whether it may pass. */
function failedIn(side: string): (error: Error) => never {
  return (error) => {
    const advice = 'New topics wait for their ACLs, or for `mirror start --no-acls`'
    throw Object.assign(error, { message: `${side}: ${firstLineOf(error)}. ${advice}` })
  }
}

async function create(client: Client, acls: readonly Acl[]): Promise<void> {
  for (const some of chunksOf(acls, PER_REQUEST)) {
    const { results } = await client.request(createAcls, {
      creations: some.map((acl) => ({ ...acl, resourcePatternType: acl.patternType })),
    })
    for (const [i, { errorCode, errorMessage }] of results.entries())
      throwIfError(errorCode, `${formatAcl(some[i]!)}: ${errorMessage}`)
  }
}

async function remove(client: Client, acls: readonly Acl[]): Promise<void> {
  for (const some of chunksOf(acls, PER_REQUEST)) {
    const { filterResults } = await client.request(deleteAcls, { filters: some.map(exactFilter) })
    for (const { errorCode, errorMessage } of filterResults) throwIfError(errorCode, errorMessage)
  }
}
