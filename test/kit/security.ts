// ACLs, users, quotas and logins for tests, over the kit's raw client.
import { pbkdf2Sync } from 'node:crypto'
import { type Acl, PatternType, Permission } from '../../src/base/model/acl.ts'
import { scramMechanism } from '../../src/base/model/scram.ts'
import { type Login, saslExchange } from '../../src/base/sasl/client/exchange.ts'
import { saslHandshakeApi } from '../../src/base/wire/generated/17-sasl-handshake.ts'
import { createAclsApi } from '../../src/base/wire/generated/30-create-acls.ts'
import { deleteAclsApi } from '../../src/base/wire/generated/31-delete-acls.ts'
import {
  type SaslAuthenticateResponse,
  saslAuthenticateApi,
} from '../../src/base/wire/generated/36-sasl-authenticate.ts'
import { alterClientQuotasApi } from '../../src/base/wire/generated/49-alter-client-quotas.ts'
import { alterUserScramCredentialsApi } from '../../src/base/wire/generated/51-alter-user-scram-credentials.ts'
import type { Client } from './client.ts'

/** Returns a literal allow from any host, unless `change` says otherwise. */
export function aclOf(
  user: string,
  operation: number,
  resourceType: number,
  resourceName: string,
  change: Partial<Acl> = {},
): Acl {
  const principal = `User:${user}`
  return {
    resourceType,
    resourceName,
    patternType: PatternType.Literal,
    principal,
    host: '*',
    operation,
    permissionType: Permission.Allow,
    ...change,
  }
}

export async function createAcls(client: Client, acls: readonly Acl[]): Promise<void> {
  const creations = acls.map(({ patternType, ...acl }) => ({ ...acl, resourcePatternType: patternType }))
  requireSuccess((await client.call(createAclsApi, { creations })).results)
}

export async function deleteAcls(client: Client, acls: readonly Acl[]): Promise<void> {
  const filters = acls.map((acl) => ({
    ...acl,
    resourceTypeFilter: acl.resourceType,
    resourceNameFilter: acl.resourceName,
    patternTypeFilter: acl.patternType,
    principalFilter: acl.principal,
    hostFilter: acl.host,
  }))
  requireSuccess((await client.call(deleteAclsApi, { filters })).filterResults)
}

export async function setScramPassword(
  client: Client,
  name: string,
  password: string,
  mechanismName = 'SCRAM-SHA-256',
): Promise<void> {
  const { type: mechanism, hash, keyBytes } = scramMechanism(mechanismName)!
  const salt = Buffer.from(`salt of ${name}`)
  const upsertions = [
    { name, mechanism, iterations: 4096, salt, saltedPassword: pbkdf2Sync(password, salt, 4096, keyBytes, hash) },
  ]
  requireSuccess((await client.call(alterUserScramCredentialsApi, { deletions: [], upsertions })).results)
}

/** `entity` has a name, or null for the default, by entity type. A null value removes a quota. */
export async function setQuotas(
  client: Client,
  entity: Record<string, string | null>,
  values: Record<string, number | null>,
): Promise<void> {
  const entry = {
    entity: Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })),
    ops: Object.entries(values).map(([key, value]) => ({ key, value: value ?? 0, remove: value === null })),
  }
  requireSuccess((await client.call(alterClientQuotasApi, { entries: [entry], validateOnly: false })).entries)
}

/** Resolves to the last response, which has the error if the login has failed. */
export async function logIn(
  client: Client,
  login: Login,
): Promise<Pick<SaslAuthenticateResponse, 'errorCode'> & Partial<SaslAuthenticateResponse>> {
  let response: { errorCode: number } = await client.call(saslHandshakeApi, { mechanism: login.mechanism })
  const exchange = saslExchange(login)
  for (let step = await exchange.next(); response.errorCode === 0 && !step.done;) {
    const next = await client.call(saslAuthenticateApi, { authBytes: step.value })
    response = next
    if (next.errorCode === 0) step = await exchange.next(next.authBytes)
  }
  return response
}

function requireSuccess(results: readonly { errorCode: number; errorMessage: string | null }[]): void {
  const failed = results.find(({ errorCode }) => errorCode !== 0)
  if (failed !== undefined) throw new Error(`error ${failed.errorCode}: ${failed.errorMessage}`)
}
