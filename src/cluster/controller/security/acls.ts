// Decides CreateAcls and DeleteAcls. Pure.

import {
  ACLS_PER_REQUEST_MAX,
  type Acl,
  CLUSTER_NAME,
  formatAcl,
  HOST_RANGES_NEED,
  HOST_RANGES_VERSION,
  isValidFilter,
  matchesFilter,
  ResourceType,
} from '../../../base/model/acl.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { MetadataRecord } from '../../../base/wire/generated/metadata-records.ts'
import { hasKnownHost, isDeny, unknownPartsOf } from '../../metadata/acl-meaning.ts'
import { hasAllNames } from '../../metadata/acls.ts'
import type { ApiError, CommandOf, ResultOf } from '../commands.ts'
import { VERSION_FEATURE } from '../feature-levels.ts'
import { Room } from '../limits/room.ts'
import type { ControllerState, Outcome } from '../state.ts'

/** Each filter with a wildcard may be compared with every ACL, and the thread has other work too. */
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
  const named = new Set<string>()
  const result = acls.map((acl) => {
    const error = validateAcl(acl) ?? validateHost(acl, image.features.get(VERSION_FEATURE) ?? 0)
    if (error !== null) return error
    const meaning = meaningOf(acl)
    const similar = [...image.security.acls.withNames(acl.resourceName, acl.principal, acl.host)]
    const exists = named.has(meaning) || similar.some((each) => meaningOf(each) === meaning)
    if (!exists) records.push({ type: 'AccessControlEntryRecord', ...acl })
    named.add(meaning)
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
  if (filters.filter((filter) => !hasAllNames(filter)).length * acls.count > COMPARISONS_MAX)
    return rejected('Too many filters in a single delete operation.')
  const ids = new Set<Uuid>()
  const result = []
  let matchCount = 0
  for (const filter of filters) {
    const error = isValidFilter(filter) ? null : invalid('Unknown patternFilter or entryFilter.')
    const matching = error === null ? [...acls.candidatesFor(filter)].filter((acl) => matchesFilter(acl, filter)) : []
    matchCount += matching.length
    if (matchCount > ACLS_PER_REQUEST_MAX) {
      return rejected(`Cannot remove more than ${ACLS_PER_REQUEST_MAX} acls in a single delete operation.`)
    }
    for (const { id } of matching) ids.add(id)
    result.push({ error, acls: matching })
  }
  return { records: Array.from(ids, (id) => ({ type: 'RemoveAccessControlEntryRecord', id })), result }
}

function meaningOf({
  resourceType,
  patternType,
  resourceName,
  principal,
  host,
  operation,
  permissionType,
}: Acl): string {
  return JSON.stringify([resourceType, patternType, resourceName, principal, host, operation, permissionType])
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
