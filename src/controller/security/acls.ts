// Decides CreateAcls and DeleteAcls. Pure.
import {
  type Acl,
  ALL_OPERATIONS,
  CLUSTER_NAME,
  formatAcl,
  isValidFilter,
  matchesFilter,
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../model/acl.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { Uuid } from '../../model/uuid.ts'
import type { MetadataRecord } from '../../wire/generated/metadata-records.ts'
import type { ApiError, CommandOf, ResultOf } from '../commands.ts'
import type { ControllerState, Outcome } from '../state.ts'

/** As in Kafka, one request may create or match this many ACLs. */
const ACLS_PER_COMMAND_MAX = 10_000
/** Each filter is compared with every ACL, and the thread has other work too. */
const COMPARISONS_MAX = 50_000_000

/** An ACL that exists already succeeds without a record. */
export function createAcls(
  { image }: ControllerState,
  { acls }: CommandOf<'create-acls'>,
): Outcome<ResultOf<'create-acls'>> {
  if (acls.length > ACLS_PER_COMMAND_MAX) {
    const error = invalid(`Cannot create more than ${ACLS_PER_COMMAND_MAX} acls in a single operation.`)
    return { records: [], result: acls.map(() => error) }
  }
  const records: MetadataRecord[] = []
  /** The ACLs of each resource pattern that the command has named so far. */
  const known = new Map<string, Set<string>>()
  const result = acls.map((acl) => {
    const error = validateAcl(acl)
    if (error !== null) return error
    const { resourceType, patternType, resourceName } = acl
    const pattern = `${resourceType} ${patternType} ${resourceName}`
    const existing = image.security.acls.withPattern(resourceType, patternType, resourceName)
    const entries = known.get(pattern) ?? new Set(Array.from(existing, entryOf))
    if (!entries.has(entryOf(acl))) records.push({ type: 'AccessControlEntryRecord', ...acl })
    known.set(pattern, entries.add(entryOf(acl)))
    return null
  })
  return { records, result }
}

export function deleteAcls(
  { image }: ControllerState,
  { filters }: CommandOf<'delete-acls'>,
): Outcome<ResultOf<'delete-acls'>> {
  const { acls } = image.security
  const rejected = (message: string) => ({
    records: [],
    result: filters.map(() => ({ error: invalid(message), acls: [] })),
  })
  if (filters.length * acls.count > COMPARISONS_MAX) return rejected('Too many filters in a single delete operation.')
  const ids = new Set<Uuid>()
  const result = []
  let matchCount = 0
  for (const filter of filters) {
    const error = isValidFilter(filter) ? null : invalid('Unknown patternFilter or entryFilter.')
    const matching = error === null ? [...acls.all()].filter((acl) => matchesFilter(acl, filter)) : []
    matchCount += matching.length
    if (matchCount > ACLS_PER_COMMAND_MAX) {
      return rejected(`Cannot remove more than ${ACLS_PER_COMMAND_MAX} acls in a single delete operation.`)
    }
    for (const { id } of matching) ids.add(id)
    result.push({ error, acls: matching })
  }
  return { records: Array.from(ids, (id) => ({ type: 'RemoveAccessControlEntryRecord', id })), result }
}

function entryOf({ principal, host, operation, permissionType }: Acl): string {
  return JSON.stringify([principal, host, operation, permissionType])
}

function validateAcl(acl: Acl): ApiError | null {
  const { resourceType, resourceName, patternType, principal, operation, permissionType } = acl
  if (resourceType === ResourceType.Cluster && resourceName !== CLUSTER_NAME) {
    return invalid(`The only valid name for the CLUSTER resource is ${CLUSTER_NAME}`)
  }
  if (resourceName === '') return invalid('Invalid empty resource name')
  const isKnown =
    resourceType >= ResourceType.Topic &&
    resourceType <= ResourceType.User &&
    (patternType === PatternType.Literal || patternType === PatternType.Prefixed) &&
    operation >= ALL_OPERATIONS &&
    operation <= Operation.TwoPhaseCommit &&
    (permissionType === Permission.Allow || permissionType === Permission.Deny)
  if (!isKnown) return invalid(`Invalid resource type, pattern type, operation or permission type: ${formatAcl(acl)}`)
  return principal.includes(':') ? null : invalid(`The principal ${principal} has no type: write User:${principal}`)
}

function invalid(message: string): ApiError {
  return { code: ErrorCode.InvalidRequest, message }
}
