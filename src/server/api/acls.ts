// DescribeAcls, CreateAcls and DeleteAcls (keys 29-31), versions 1-3. They run on the control thread. Without an
// authorizer they return SECURITY_DISABLED, and tools that copy ACLs, such as MirrorMaker, skip them.

import { isValidFilter, matchesFilter, Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { type DescribeAclsResource, describeAclsCodec } from '../../base/wire/generated/29-describe-acls.ts'
import { type CreateAclsRequest, createAclsCodec } from '../../base/wire/generated/30-create-acls.ts'
import { type DeleteAclsRequest, deleteAclsCodec } from '../../base/wire/generated/31-delete-acls.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

const disabled: ApiError = { code: ErrorCode.SecurityDisabled, message: 'No Authorizer is configured.' }

const describeError = (error: ApiError) => ({ ...errorFields(error), resources: [] })
const createError = (error: ApiError, { creations }: CreateAclsRequest) => ({
  results: creations.map(() => errorFields(error)),
})
const deleteError = (error: ApiError, { filters }: DeleteAclsRequest) => ({
  filterResults: filters.map(() => ({ ...errorFields(error), matchingAcls: [] })),
})

export const describeAcls = defineControlApi(
  describeAclsCodec,
  (filter, { image, hasAuthorizer }) => {
    if (!hasAuthorizer) return describeError({ ...disabled, message: 'No Authorizer is configured on the broker' })
    if (!isValidFilter(filter))
      return describeError({ code: ErrorCode.InvalidRequest, message: 'The filter has an unknown element.' })
    const resources = new Map<string, DescribeAclsResource>()
    for (const acl of image.security.acls.candidatesFor(filter)) {
      if (!matchesFilter(acl, filter)) continue
      const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = acl
      const pattern = `${resourceType} ${patternType} ${resourceName}`
      const resource = resources.get(pattern) ?? { resourceType, resourceName, patternType, acls: [] }
      resource.acls.push({ principal, host, operation, permissionType })
      resources.set(pattern, resource)
    }
    return { ...errorFields(null), resources: [...resources.values()] }
  },
  { clusterOperation: Operation.Describe, errorResponse: describeError },
)

export const createAcls = defineControlApi(
  createAclsCodec,
  async (request, { hasAuthorizer, submit, newUuid }) => {
    if (!hasAuthorizer) return createError(disabled, request)
    const acls = request.creations.map(({ resourcePatternType: patternType, ...acl }) => ({
      ...acl,
      patternType,
      id: newUuid(),
    }))
    return { results: (await submit('create-acls', { acls })).map(errorFields) }
  },
  {
    clusterOperation: Operation.Alter,
    errorResponse: createError,
    // A node without an authorizer stops when the metadata has ACLs.
    rejectForwarding: (request, { hasAuthorizer }) => (hasAuthorizer ? null : createError(disabled, request)),
  },
)

export const deleteAcls = defineControlApi(
  deleteAclsCodec,
  async (request, { hasAuthorizer, submit }) => {
    if (!hasAuthorizer) return deleteError(disabled, request)
    const filterResults = (await submit('delete-acls', request)).map(({ error, acls }) => ({
      ...errorFields(error),
      matchingAcls: acls.map((acl) => ({ ...acl, ...errorFields(null) })),
    }))
    return { filterResults }
  },
  { clusterOperation: Operation.Alter, errorResponse: deleteError },
)
