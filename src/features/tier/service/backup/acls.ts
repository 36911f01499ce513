// Reads and restores ACLs. read-state.ts and restore-state.ts call it, on the thread that owns their connections. A
// restore creates the saved ACLs that the cluster lacks, and deletes none.
//
// Invariant: every Deny is created before the first Allow. A Deny often narrows a wider Allow, so in the other order a
// restore that is interrupted or refused halfway would leave more allowed than the old cluster did.

import { chunksOf } from '../../../../base/lib/chunks.ts'
import type { Acl } from '../../../../base/model/acl.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { allAcls, namedAcl, requireHostRanges } from '../../../../client/admin/acls.ts'
import { createAcls } from '../../../../client/apis.ts'
import { type Client, RefusedError, throwIfError } from '../../../../client/client.ts'
import { isDeny } from '../../../../cluster/metadata/acl-meaning.ts'
import { NAMES_PER_REQUEST_MAX, type RestoreContext } from '../../../../services/transfer/session.ts'
import type { ClusterState } from './state.ts'

/** Resolves to an empty list if the cluster has no authorizer. */
export async function readAcls(client: Client): Promise<readonly Acl[]> {
  try {
    return await allAcls(client)
  } catch (error) {
    if (error instanceof RefusedError && error.code === ErrorCode.SecurityDisabled) return []
    throw error
  }
}

/** Throws if the state has ACLs and the cluster has no authorizer, because the records would be open to everybody. */
export async function restoreAcls({ acls }: ClusterState, { client, report, isDryRun }: RestoreContext): Promise<void> {
  if (acls.length === 0) return

  const presentAcls = await allAcls(client)
  const presentKeys = new Set(presentAcls.map(keyOf))
  const missingAcls = acls.filter((acl) => !presentKeys.has(keyOf(acl)))
  await requireHostRanges(client, missingAcls)

  if (!isDryRun) {
    const denyAcls = missingAcls.filter(isDeny)
    const allowAcls = missingAcls.filter((acl) => !isDeny(acl))
    await createInChunks(client, denyAcls)
    await createInChunks(client, allowAcls)
  }
  if (missingAcls.length > 0) report.done.push(`restored ACLs: ${missingAcls.length}`)
}

/** Returns a string that is the same for equal ACLs. */
function keyOf(acl: Acl): string {
  return JSON.stringify(namedAcl(acl))
}

async function createInChunks(client: Client, acls: readonly Acl[]): Promise<void> {
  for (const chunk of chunksOf(acls, NAMES_PER_REQUEST_MAX)) {
    const creations = chunk.map((acl) => ({ ...acl, resourcePatternType: acl.patternType }))
    const { results } = await client.request(createAcls, { creations })
    for (const { errorCode, errorMessage } of results) throwIfError(errorCode, errorMessage)
  }
}
