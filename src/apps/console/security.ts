// The console's endpoints for SCRAM users, ACLs and quotas.

import {
  type Acl,
  CLUSTER_NAME,
  formatAcl,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../base/model/acl.ts'
import { formatEntity } from '../../base/model/quota.ts'
import { ITERATIONS_MIN } from '../../base/model/scram.ts'
import { allAcls, exactFilter, flawOfAcl, namedAcl, OPERATIONS, requireHostRanges } from '../../client/admin/acls.ts'
import { errorLines, type Outcome } from '../../client/admin/errors.ts'
import { requireClusterRights } from '../../client/admin/health/rights.ts'
import { deleteUser, flawOfUserName, mechanismsOf, setPassword, usersOf } from '../../client/admin/users.ts'
import { createAcls, deleteAcls, describeClientQuotas } from '../../client/apis.ts'
import { throwIfError } from '../../client/client.ts'
import type { Link } from './broker-link.ts'
import { pageOf } from './listing.ts'
import { BadRequest, type Body, type Query } from './query.ts'
import type { AclRow, Page, QuotaRow, UserRow } from './responses.ts'

const PATTERNS = { Literal: PatternType.Literal, Prefixed: PatternType.Prefixed }
const NAME_CHARACTERS_MAX = 1024

export async function userPage({ client }: Link, query: Query): Promise<Page<UserRow>> {
  await requireClusterRights(client, [Operation.Describe])
  return listed(await usersOf(client), query, ['name'], ({ name }) => name)
}

export async function aclPage({ client }: Link, query: Query): Promise<Page<AclRow>> {
  await requireClusterRights(client, [Operation.Describe])
  const rows = (await allAcls(client)).map(namedAcl)
  return listed(rows, query, ['principal', 'resourceName'], (row) => Object.values(row).join(' '))
}

export async function quotaPage({ client }: Link, query: Query): Promise<Page<QuotaRow>> {
  await requireClusterRights(client, [Operation.DescribeConfigs])
  const response = await client.request(describeClientQuotas, { components: [], strict: false })
  throwIfError(response.errorCode, response.errorMessage)
  const rows = (response.entries ?? []).flatMap(({ entity, values }) =>
    values.map(({ key, value }) => ({ entity: formatEntity(entity), key, value })),
  )
  return listed(rows, query, ['entity'], ({ entity, key }) => `${entity} ${key}`)
}

function listed<Sort extends string, Row extends Record<Sort, string>>(
  rows: readonly Row[],
  query: Query,
  sorts: readonly Sort[],
  textOf: (row: Row) => string,
): Page<Row> {
  const sort = query.choice('sort', sorts)
  const isDescending = query.choice('order', ['up', 'down']) === 'down'
  return pageOf(rows, query.text('search'), textOf, (row) => row[sort], isDescending, query.part())
}

export async function addUser({ client }: Link, body: Body): Promise<Outcome<object>> {
  const name = nameIn(body, 'user')
  const password = body.text('password')
  const flaw = flawOfUserName(name)
  if (flaw !== null) throw new BadRequest(flaw)
  const earlier = await mechanismsOf(client, name)
  if (earlier.length > 0 && body.textOrNull('replace') !== 'yes')
    return { value: null, errors: [`the user ${name} exists`] }
  const mechanisms = await setPassword(client, name, password, earlier, { iterations: ITERATIONS_MIN })
  return { value: { name, mechanisms }, errors: [] }
}

export async function removeUser({ client }: Link, body: Body): Promise<Outcome<object>> {
  const name = nameIn(body, 'user')
  const warning = await deleteUser(client, name)
  return { value: { deleted: [name] }, errors: warning === null ? [] : [warning] }
}

export async function addAcl({ client }: Link, body: Body): Promise<Outcome<object>> {
  const acl = aclIn(body)
  const flaw = flawOfAcl(acl)
  if (flaw !== null) throw new BadRequest(flaw)
  await requireHostRanges(client, [acl])
  const { results } = await client.request(createAcls, {
    creations: [{ ...acl, resourcePatternType: acl.patternType }],
  })
  return { value: { added: [namedAcl(acl)] }, errors: linesOf(acl, results) }
}

export async function removeAcl({ client }: Link, body: Body): Promise<Outcome<object>> {
  const acl = aclIn(body)
  const result = (await client.request(deleteAcls, { filters: [exactFilter(acl)] })).filterResults[0]!
  const errors = linesOf(acl, [result, ...result.matchingAcls])
  if (errors.length === 0 && result.matchingAcls.length === 0) errors.push(`there is no such ACL: ${formatAcl(acl)}`)
  return { value: { removed: [namedAcl(acl)] }, errors }
}

function linesOf(acl: Acl, results: readonly { errorCode: number; errorMessage: string | null }[]): string[] {
  return results.flatMap(({ errorCode, errorMessage }) => errorLines(formatAcl(acl), errorCode, errorMessage))
}

/** No part can be a filter's "any", so a removal takes one ACL at most. */
function aclIn(body: Body): Acl {
  const numberIn = (name: string, numbers: Readonly<Record<string, number>>, usual?: string) => {
    const text = body.textOrNull(name) ?? usual ?? body.text(name)
    if (!Object.hasOwn(numbers, text)) throw new BadRequest(`${name} is not one of ${Object.keys(numbers).join(', ')}`)
    return numbers[text]!
  }
  const resourceType = numberIn('resourceType', ResourceType)
  return {
    resourceType,
    resourceName: resourceType === ResourceType.Cluster ? CLUSTER_NAME : nameIn(body, 'resourceName'),
    patternType: numberIn('patternType', PATTERNS, 'Literal'),
    principal: nameIn(body, 'principal'),
    host: body.textOrNull('host') === null ? WILDCARD : nameIn(body, 'host'),
    operation: numberIn('operation', OPERATIONS),
    permissionType: numberIn('permission', Permission, 'Allow'),
  }
}

function nameIn(body: Body, field: string): string {
  const name = body.text(field)
  if (name.length > NAME_CHARACTERS_MAX)
    throw new BadRequest(`${field} is longer than ${NAME_CHARACTERS_MAX} characters`)
  return name
}
