// Copies a source's ACLs on mirrored topics, on groups and on transactional ids. Those on the cluster stay each site's own.
//
// Invariants: an ACL is noted in the link before it is created, so its deletion in the source is never missed. No step leaves more
// allowed than the source does, before or after its change.

import { createHash } from 'node:crypto'
import { PER_REQUEST } from '../backup/session.ts'
import { allAcls, exactFilter } from '../client/admin/acls.ts'
import { changeMirrors } from '../client/admin/mirrors.ts'
import { createAcls, deleteAcls } from '../client/apis.ts'
import { type Client, throwIfError } from '../client/client.ts'
import { chunksOf } from '../lib/chunks.ts'
import { type Acl, formatAcl, PatternType, Permission, ResourceType, WILDCARD } from '../model/acl.ts'
import { isReadOnly, type MirrorLink } from '../model/mirror.ts'
import type { Local } from './local.ts'
import { firstLineOf, matchingTopics, type Source, type SourceMetadata } from './source.ts'

export async function copyAcls(
  source: Source,
  metadata: SourceMetadata,
  link: MirrorLink,
  { client, cluster, view }: Local,
): Promise<void> {
  const theirs = await source.atAny(allAcls).catch(failedIn('the source'))
  const ours = await allAcls(client).catch(failedIn('this cluster'))
  const own = view.topics.filter(({ state }) => state.source === link.name)
  const promoted = new Set(own.flatMap(({ name, state }) => (isReadOnly(state) ? [] : name)))
  const topics = [
    ...own.map(({ name }) => name),
    ...matchingTopics(metadata, link.topics).map(({ name }) => name!),
  ].filter((name) => !promoted.has(name))
  const [atSource, here, noted] = [new Set(theirs.map(digestOf)), new Set(ours.map(digestOf)), new Set(link.acls)]
  const wanted = theirs.filter((acl) => applies(acl, topics))
  const missing = wanted.filter((acl) => !here.has(digestOf(acl)))
  // Whoever clears up the source after a promotion must not take the rights to a topic that lives here now.
  const dropped = ours.filter((acl) => noted.has(digestOf(acl)) && !atSource.has(digestOf(acl)) && applies(acl, topics))
  const acls = [...new Set([...link.acls.filter((digest) => here.has(digest)), ...wanted.map(digestOf)])].sort()
  if (`${acls}` !== `${link.acls}`) {
    const { isStale, errors } = await changeMirrors(cluster, { links: [{ ...link, version: link.version + 1, acls }] })
    if (isStale || errors.length > 0) throw new Error(errors[0] ?? 'the mirror has changed meanwhile')
  }
  const isDeny = (acl: Acl) => acl.permissionType !== Permission.Allow
  await remove(
    client,
    dropped.filter((acl) => !isDeny(acl)),
  )
  await create(client, missing.filter(isDeny))
  await create(
    client,
    missing.filter((acl) => !isDeny(acl)),
  )
  await remove(client, dropped.filter(isDeny))
}

function failedIn(side: string): (cause: unknown) => never {
  return (cause) => {
    throw new Error(
      `${side}: ${firstLineOf(cause)}. New topics wait for their ACLs, or for \`mirror start --no-acls\``,
      { cause },
    )
  }
}

function applies({ resourceType, resourceName, patternType }: Acl, topics: readonly string[]): boolean {
  if (resourceType !== ResourceType.Topic)
    return resourceType === ResourceType.Group || resourceType === ResourceType.TransactionalId
  if (patternType === PatternType.Prefixed) return topics.some((name) => name.startsWith(resourceName))
  // A pattern of an unknown type may apply, and its creation fails in words.
  return patternType !== PatternType.Literal || resourceName === WILDCARD || topics.includes(resourceName)
}

function digestOf(acl: Acl): string {
  return createHash('sha256')
    .update(JSON.stringify(exactFilter(acl)))
    .digest('base64url')
    .slice(0, 16)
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
