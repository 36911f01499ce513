// Lists ACLs, names their parts, and checks new ones.

import { isIP } from 'node:net'
import { javaAddress, parseRange } from '../../base/lib/ip-address.ts'
import {
  type Acl,
  type AclFilter,
  ALL_OPERATIONS,
  ANY,
  HOST_RANGES_NEED,
  HOST_RANGES_VERSION,
  nameIn,
  Operation,
  operationName,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { SOFTWARE } from '../../base/model/protocol-values.ts'
import { apiVersionsApi } from '../../base/wire/generated/18-api-versions.ts'
import { describeAcls } from '../apis.ts'
import { type Client, throwIfError } from '../client.ts'

const { Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs } = Operation
const { Topic, Group, Cluster, TransactionalId, DelegationToken, User } = ResourceType

export const OPERATIONS: Readonly<Record<string, number>> = { ...Operation, All: ALL_OPERATIONS }

/** An ACL with any other operation would never apply. */
const APPLICABLE: Readonly<Record<number, readonly number[]>> = {
  [Topic]: [Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
  [Group]: [Read, Delete, Describe, DescribeConfigs, AlterConfigs],
  [Cluster]: [
    Create,
    Alter,
    Describe,
    Operation.ClusterAction,
    DescribeConfigs,
    AlterConfigs,
    Operation.IdempotentWrite,
  ],
  [TransactionalId]: [Write, Describe, Operation.TwoPhaseCommit],
  [DelegationToken]: [Describe],
  [User]: [Operation.CreateTokens, Operation.DescribeTokens],
}

export const EVERY_ACL: AclFilter = {
  resourceTypeFilter: ANY,
  resourceNameFilter: null,
  patternTypeFilter: ANY,
  principalFilter: null,
  hostFilter: null,
  operation: ANY,
  permissionType: ANY,
}

export async function allAcls(client: Client): Promise<Acl[]> {
  const { errorCode, errorMessage, resources } = await client.request(describeAcls, EVERY_ACL)
  throwIfError(errorCode, errorMessage)
  return resources.flatMap(({ acls, ...resource }) => acls.map((entry) => ({ ...resource, ...entry })))
}

/**
 * Rejects before any of the ACLs is created: an older controller would store a range without effect, and a newer one
 * the allows alone.
 */
export async function requireHostRanges(client: Client, acls: readonly Acl[]): Promise<void> {
  if (!acls.some(({ host }) => host.includes('/'))) return
  const { finalizedFeatures } = await client.request(apiVersionsApi, SOFTWARE)
  const level = finalizedFeatures.find(({ name }) => name === 'metadata.version')?.maxVersionLevel ?? 0
  if (level < HOST_RANGES_VERSION) throwIfError(ErrorCode.UnsupportedVersion, HOST_RANGES_NEED)
}

export function exactFilter({
  resourceType,
  resourceName,
  patternType,
  principal,
  host,
  operation,
  permissionType,
}: Acl): AclFilter {
  return {
    resourceTypeFilter: resourceType,
    resourceNameFilter: resourceName,
    patternTypeFilter: patternType,
    principalFilter: principal,
    hostFilter: host,
    operation,
    permissionType,
  }
}

/** The keys are in the order of the columns of `millrace acl list`. */
export function namedAcl(acl: Acl) {
  return {
    principal: acl.principal,
    resourceType: nameIn(ResourceType, acl.resourceType),
    resourceName: acl.resourceName,
    patternType: nameIn(PatternType, acl.patternType),
    permission: nameIn(Permission, acl.permissionType),
    operation: operationName(acl.operation),
    host: acl.host,
  }
}

/** These say what the user calls the parts of an ACL. */
const PLAIN_WORDS = {
  prefixed: 'a prefixed pattern',
  cluster: 'the cluster',
  host: 'the host',
  several: 'add an ACL each',
}

/** Returns why an ACL would not do what it seems to, or null. That is worst for one that denies. */
export function flawOfAcl(acl: Acl, words = PLAIN_WORDS): string | null {
  const { resourceType, resourceName, patternType, principal, host, operation } = acl
  const applicable = APPLICABLE[resourceType]!
  if (operation !== ALL_OPERATIONS && !applicable.includes(operation)) {
    const type = nameIn(ResourceType, resourceType)
    return `a ${type} has no operation ${operationName(operation)}: it has ${applicable.map(operationName).join(', ')}`
  }
  if (!principal.startsWith('User:')) return `${principal} would match nobody: principals begin with User:`
  if (patternType === PatternType.Prefixed && (resourceType === Cluster || resourceName === WILDCARD))
    return `${words.prefixed} goes neither with ${words.cluster} nor with '*'`
  if (resourceType === Topic && resourceName !== WILDCARD && !/^[\w.-]+$/.test(resourceName))
    return `no topic can be named '${resourceName}': for a prefix use ${words.prefixed}, and ${words.several} for several`
  if (host === WILDCARD || parseRange(host) !== null) return null
  if (isIP(host) === 0)
    return `${words.host} ${host} would match nobody: it takes one IP address, or a range such as 10.0.0.0/8`
  return javaAddress(host) === host ? null : `hosts are compared as text: write ${host} as ${javaAddress(host)}`
}
