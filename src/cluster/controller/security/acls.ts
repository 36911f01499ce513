// Decides CreateAcls and DeleteAcls. Pure.

import {
  ACLS_PER_REQUEST_MAX,
  type Acl,
  type AclFilter,
  CLUSTER_NAME,
  formatAcl,
  HOST_RANGES_NEED,
  HOST_RANGES_VERSION,
  isValidFilter,
  matchesFilter,
  PatternType,
  ResourceType,
} from '../../../base/model/acl.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { AccessControlEntryRecord, MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { hasKnownHost, isDeny, unknownPartsOf } from '../../metadata/acl-meaning.ts'
import type { AclsImage } from '../../metadata/acls.ts'
import type { ApiError, CommandOf, ResultOf } from '../commands.ts'
import { VERSION_FEATURE } from '../feature-levels.ts'
import { Room } from '../limits/room.ts'
import type { ControllerState, Outcome } from '../state.ts'

/** Each filter with a wildcard is compared with every ACL, and the thread has other work too. */
const COMPARISONS_MAX = 50_000_000

/** An ACL that exists already succeeds without a record. */
export function createAcls(
  state: ControllerState,
  { acls }: CommandOf<'create-acls'>,
): Outcome<ResultOf<'create-acls'>> {
  if (acls.length > ACLS_PER_REQUEST_MAX) {
    const error = invalid(`Cannot create more than ${ACLS_PER_REQUEST_MAX} acls in a single operation.`)
    return { records: [], result: acls.map(() => error) }
  }
  const { image } = state
  const records: MetadataRecord[] = []
  /** The ACLs of each resource pattern that the command has named so far. */
  const known = new Map<string, Set<string>>()
  const result = acls.map((acl) => {
    const error = validateAcl(acl) ?? validateHost(acl, image.features.get(VERSION_FEATURE) ?? 0)
    if (error !== null) return error
    const { resourceType, patternType, resourceName } = acl
    const pattern = `${resourceType} ${patternType} ${resourceName}`
    const existing = image.security.acls.withPattern(resourceType, patternType, resourceName)
    const entries = known.get(pattern) ?? new Set(Array.from(existing, entryOf))
    if (!entries.has(entryOf(acl))) records.push({ type: 'AccessControlEntryRecord', ...acl })
    known.set(pattern, entries.add(entryOf(acl)))
    return null
  })
  // An allow must not be stored without the deny that comes after it.
  const refusal = new Room(state).take(records)
  return refusal === null ? { records, result } : { records: [], result: result.map((error) => error ?? refusal) }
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
  const keys = filters.map(keyOfFilter)
  if (keys.filter((key) => key === null).length * acls.count > COMPARISONS_MAX)
    return rejected('Too many filters in a single delete operation.')
  const byKey = candidatesByKey(acls, filters)
  const ids = new Set<Uuid>()
  const result = []
  let matchCount = 0
  for (const [i, filter] of filters.entries()) {
    const error = isValidFilter(filter) ? null : invalid('Unknown patternFilter or entryFilter.')
    const candidates = keys[i] === null ? [...acls.all()] : (byKey.get(keys[i]!) ?? [])
    const matching = error === null ? candidates.filter((acl) => matchesFilter(acl, filter)) : []
    matchCount += matching.length
    if (matchCount > ACLS_PER_REQUEST_MAX) {
      return rejected(`Cannot remove more than ${ACLS_PER_REQUEST_MAX} acls in a single delete operation.`)
    }
    for (const { id } of matching) ids.add(id)
    result.push({ error, acls: matching })
  }
  return { records: Array.from(ids, (id) => ({ type: 'RemoveAccessControlEntryRecord', id })), result }
}

/** Returns null unless the filter names the resource, the principal and the host. Few ACLs share those three. */
function keyOfFilter({ patternTypeFilter, resourceNameFilter, principalFilter, hostFilter }: AclFilter): string | null {
  const parts = [resourceNameFilter, principalFilter, hostFilter]
  return patternTypeFilter === PatternType.Match || parts.includes(null) ? null : JSON.stringify(parts)
}

function candidatesByKey(acls: AclsImage, filters: readonly AclFilter[]): Map<string, AccessControlEntryRecord[]> {
  const names = new Set(filters.map(({ resourceNameFilter }) => resourceNameFilter))
  const byKey = new Map<string, AccessControlEntryRecord[]>()
  for (const acl of acls.all()) {
    if (!names.has(acl.resourceName)) continue
    const key = JSON.stringify([acl.resourceName, acl.principal, acl.host])
    byKey.set(key, [...(byKey.get(key) ?? []), acl])
  }
  return byKey
}

function entryOf({ principal, host, operation, permissionType }: Acl): string {
  return JSON.stringify([principal, host, operation, permissionType])
}

function validateAcl(acl: Acl): ApiError | null {
  const { resourceType, resourceName, principal } = acl
  if (resourceType === ResourceType.Cluster && resourceName !== CLUSTER_NAME) {
    return invalid(`The only valid name for the CLUSTER resource is ${CLUSTER_NAME}`)
  }
  if (resourceName === '') return invalid('Invalid empty resource name')
  if (unknownPartsOf(acl).some((part) => part !== 'host'))
    return invalid(`Invalid resource type, pattern type, operation or permission type: ${formatAcl(acl)}`)
  return principal.includes(':') ? null : invalid(`The principal ${principal} has no type: write User:${principal}`)
}

/** Apache Kafka takes any host without a slash. Here a deny with one that is not understood would deny every client. */
function validateHost(acl: Acl, metadataVersion: number): ApiError | null {
  const isRange = acl.host.includes('/')
  if (isRange && metadataVersion < HOST_RANGES_VERSION)
    return { code: ErrorCode.UnsupportedVersion, message: HOST_RANGES_NEED }
  const isInvalid = !hasKnownHost(acl) && (isRange || isDeny(acl) || acl.host === '')
  return isInvalid ? invalid('The host must be *, an IP address, or a range such as 10.0.0.0/8') : null
}

function invalid(message: string): ApiError {
  return { code: ErrorCode.InvalidRequest, message }
}
