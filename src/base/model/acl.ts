// An ACL and its parts, with Kafka's numbers. Pure.

export const Operation = {
  Read: 3,
  Write: 4,
  Create: 5,
  Delete: 6,
  Alter: 7,
  Describe: 8,
  ClusterAction: 9,
  DescribeConfigs: 10,
  AlterConfigs: 11,
  IdempotentWrite: 12,
  CreateTokens: 13,
  DescribeTokens: 14,
  TwoPhaseCommit: 15,
} as const
export type Operation = (typeof Operation)[keyof typeof Operation]
/** An ACL with this operation covers every operation. */
export const ALL_OPERATIONS = 2

export const ResourceType = { Topic: 2, Group: 3, Cluster: 4, TransactionalId: 5, DelegationToken: 6, User: 7 } as const
export type ResourceType = (typeof ResourceType)[keyof typeof ResourceType]

/** `Match` is for filters: it selects every ACL that applies to the name. */
export const PatternType = { Match: 2, Literal: 3, Prefixed: 4 } as const
export const Permission = { Deny: 2, Allow: 3 } as const
/** In a filter, this resource type, pattern type, operation or permission matches all others. */
export const ANY = 1

/** The name of the only resource of type Cluster. */
export const CLUSTER_NAME = 'kafka-cluster'
/** As a literal resource name or as a host, it stands for all. */
export const WILDCARD = '*'
export const EVERY_USER = 'User:*'

/** From this metadata.version on, every node matches a host that is an address range. */
export const HOST_RANGES_VERSION = 32
export const HOST_RANGES_NEED = `an address range needs a later metadata.version: millrace feature set metadata.version=${HOST_RANGES_VERSION}`

export interface Acl {
  readonly resourceType: number
  readonly resourceName: string
  readonly patternType: number
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permissionType: number
}

/** Null matches every text. */
export interface AclFilter {
  readonly resourceTypeFilter: number
  readonly resourceNameFilter: string | null
  readonly patternTypeFilter: number
  readonly principalFilter: string | null
  readonly hostFilter: string | null
  readonly operation: number
  readonly permissionType: number
}

export function isValidFilter({
  resourceTypeFilter,
  patternTypeFilter,
  operation,
  permissionType,
}: AclFilter): boolean {
  const isWithin = (value: number, last: number) => value >= ANY && value <= last
  return (
    isWithin(resourceTypeFilter, ResourceType.User) &&
    isWithin(patternTypeFilter, PatternType.Prefixed) &&
    isWithin(operation, Operation.TwoPhaseCommit) &&
    isWithin(permissionType, Permission.Allow)
  )
}

export function matchesFilter(acl: Acl, filter: AclFilter): boolean {
  const isWanted = (wanted: number, value: number) => wanted === ANY || wanted === value
  return (
    isWanted(filter.resourceTypeFilter, acl.resourceType) &&
    isWanted(filter.operation, acl.operation) &&
    isWanted(filter.permissionType, acl.permissionType) &&
    (filter.principalFilter ?? acl.principal) === acl.principal &&
    (filter.hostFilter ?? acl.host) === acl.host &&
    matchesPattern(acl, filter)
  )
}

function matchesPattern({ patternType, resourceName }: Acl, filter: AclFilter): boolean {
  const { patternTypeFilter: wanted, resourceNameFilter: name } = filter
  if (wanted !== PatternType.Match)
    return (wanted === ANY || wanted === patternType) && (name ?? resourceName) === resourceName
  if (name === null) return true
  return patternType === PatternType.Prefixed ? name.startsWith(resourceName) : [name, WILDCARD].includes(resourceName)
}

/** As in Kafka, one request may create or match this many ACLs. */
export const ACLS_PER_REQUEST_MAX = 10_000

export function operationName(operation: number): string {
  return operation === ALL_OPERATIONS ? 'All' : nameIn(Operation, operation)
}

export function nameIn(numbers: Readonly<Record<string, number>>, number: number): string {
  return Object.keys(numbers).find((name) => numbers[name] === number) ?? (number === ANY ? 'Any' : `${number}`)
}

/** Describes an ACL on one line: `Allow User:alice from * to Read Topic orders (prefixed)`. */
export function formatAcl(acl: Acl): string {
  const who = `${nameIn(Permission, acl.permissionType)} ${acl.principal} from ${acl.host}`
  const resource = `${nameIn(ResourceType, acl.resourceType)} ${acl.resourceName}`
  return `${who} to ${operationName(acl.operation)} ${resource}${acl.patternType === PatternType.Prefixed ? ' (prefixed)' : ''}`
}

/** The value in a response whose request did not include the operations. */
export const OPERATIONS_OMITTED = -2147483648

/** No ACL is expected to name a resource with this ending. */
const PROBE_SUFFIX = 'millrace-probe'

/**
 * Returns a few names such that whoever has a right on each has it on any. A name either has a literal ACL, and is
 * among them, or it has the same ACLs as the probe of its longest prefix, which may be the empty one.
 */
export function probeNames(acls: Iterable<Acl>, type: ResourceType): string[] {
  const names = new Set([PROBE_SUFFIX])
  for (const { resourceType, resourceName, patternType } of acls) {
    if (resourceType !== type) continue
    if (patternType === PatternType.Prefixed) names.add(resourceName + PROBE_SUFFIX)
    else if (resourceName !== WILDCARD) names.add(resourceName)
  }
  return [...names]
}
