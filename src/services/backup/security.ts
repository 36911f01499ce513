// Saves and restores users, ACLs and quotas. A user or a quota that the cluster has stays as it is.

import { chunksOf } from '../../base/lib/chunks.ts'
import { groupBy } from '../../base/lib/group-by.ts'
import type { Acl } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { entityKey, formatEntity } from '../../base/model/quota.ts'
import { allAcls, namedAcl, requireHostRanges } from '../../client/admin/acls.ts'
import {
  alterClientQuotas,
  alterUserScramCredentials,
  createAcls,
  describeClientQuotas,
  describeUserScramCredentials,
} from '../../client/apis.ts'
import { type Client, RefusedError, throwIfError } from '../../client/client.ts'
import { isDeny } from '../../cluster/metadata/acl-meaning.ts'
import type { Sealer } from './sealed-keys.ts'
import { PER_REQUEST, type Restoring } from './session.ts'
import { type ClusterState, someOf } from './state.ts'

export async function readSecurity(
  client: Client,
): Promise<Pick<ClusterState, 'acls' | 'quotas' | 'users' | 'sealedKeys'>> {
  const { users, sealedKeys } = await readUsers(client)
  const acls = await allAcls(client).catch((error) =>
    error instanceof RefusedError && error.code === ErrorCode.SecurityDisabled ? [] : Promise.reject(error),
  )
  return {
    users,
    sealedKeys: sealedKeys?.length ? Buffer.from(sealedKeys).toString('base64') : null,
    acls,
    quotas: await readQuotas(client),
  }
}

export async function restoreUsers(
  { users, sealedKeys }: ClusterState,
  sealer: Sealer | undefined,
  { client, report, isDryRun }: Restoring,
): Promise<void> {
  const target = await readUsers(client)
  const present = new Set(target.users)
  const missing = users.filter((name) => !present.has(name))
  const kept = users.filter((name) => present.has(name))
  if (kept.length > 0) report.done.push(`these users exist, and keep their passwords: ${someOf(kept)}`)
  if (missing.length === 0) return
  if (sealedKeys === null)
    return void report.warnings.push(
      `the state was saved without millrace.state.secret, so add these users again: ${someOf(missing)}`,
    )
  if (sealer === undefined) throw new Error('their keys are encrypted, and millrace.state.secret is not set')
  const credentials = await sealer.unseal(Buffer.from(sealedKeys, 'base64'))
  if (credentials === null) throw new Error('their keys are encrypted with another millrace.state.secret')
  if (target.sealedKeys === undefined)
    throw new Error('this broker takes no keys: it is of an earlier release, or Apache Kafka')
  const byUser = groupBy(credentials, ({ name }) => name)
  for (const names of isDryRun ? [] : chunksOf(missing, PER_REQUEST)) {
    // A request may name a user only once.
    for (const upsertions of groupBy(
      names.flatMap((name) => byUser.get(name)!),
      ({ mechanism }) => mechanism,
    ).values()) {
      const { results } = await client.request(alterUserScramCredentials, { deletions: [], upsertions })
      for (const { user, errorCode, errorMessage } of results) throwIfError(errorCode, `${user}: ${errorMessage}`)
    }
  }
  report.done.push(`restored users: ${missing.length}`)
}

export async function restoreAcls({ acls }: ClusterState, { client, report, isDryRun }: Restoring): Promise<void> {
  if (acls.length === 0) return
  const keyOf = (acl: Acl) => JSON.stringify(namedAcl(acl))
  const present = new Set((await allAcls(client)).map(keyOf))
  const missing = acls.filter((acl) => !present.has(keyOf(acl)))
  await requireHostRanges(client, missing)
  // The denies go first, so that a restore that is interrupted or refused allows nothing too much.
  const requests = [missing.filter(isDeny), missing.filter((acl) => !isDeny(acl))].flatMap((all) => [
    ...chunksOf(all, PER_REQUEST),
  ])
  for (const some of isDryRun ? [] : requests) {
    const creations = some.map((acl) => ({ ...acl, resourcePatternType: acl.patternType }))
    for (const { errorCode, errorMessage } of (await client.request(createAcls, { creations })).results)
      throwIfError(errorCode, errorMessage)
  }
  if (missing.length > 0) report.done.push(`restored ACLs: ${missing.length}`)
}

export async function restoreQuotas({ quotas }: ClusterState, { client, report, isDryRun }: Restoring): Promise<void> {
  const present = new Map((await readQuotas(client)).map(({ entity, values }) => [entityKey(entity), values]))
  const missing = quotas.flatMap(({ entity, values }) => {
    const ops = values.flatMap(({ key, value }) => {
      const old = present.get(entityKey(entity))?.find((each) => each.key === key)
      if (old !== undefined && old.value !== value)
        report.warnings.push(`${key} of ${formatEntity(entity)} is not restored: it has another value here`)
      return old === undefined ? { key, value, remove: false } : []
    })
    return ops.length === 0 ? [] : { entity: [...entity], ops }
  })
  for (const entries of chunksOf(missing, PER_REQUEST))
    for (const { errorCode, errorMessage } of (
      await client.request(alterClientQuotas, { entries, validateOnly: isDryRun })
    ).entries)
      throwIfError(errorCode, errorMessage)
  if (missing.length > 0) report.done.push(`restored quotas: ${missing.flatMap(({ ops }) => ops).length}`)
}

async function readUsers(client: Client) {
  const { errorCode, errorMessage, results, sealedKeys } = await client.request(describeUserScramCredentials, {
    users: null,
    withKeys: true,
  })
  throwIfError(errorCode, errorMessage)
  return { users: results.map(({ user }) => user), sealedKeys }
}

async function readQuotas(client: Client): Promise<ClusterState['quotas']> {
  const { errorCode, errorMessage, entries } = await client.request(describeClientQuotas, {
    components: [],
    strict: false,
  })
  throwIfError(errorCode, errorMessage)
  return entries ?? []
}
