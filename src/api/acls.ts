// DescribeAcls, CreateAcls and DeleteAcls (keys 29-31), versions 1-3: all return SECURITY_DISABLED, because there is no
// ACL store. Tools that copy ACLs, such as MirrorMaker, then skip them.
//
// ACLs that Apache Kafka stored in the metadata are kept for it, and are not enforced here.

import type { ApiError } from '../controller/commands.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { describeAclsCodec } from '../wire/generated/29-describe-acls.ts'
import { type CreateAclsRequest, createAclsCodec } from '../wire/generated/30-create-acls.ts'
import { type DeleteAclsRequest, deleteAclsCodec } from '../wire/generated/31-delete-acls.ts'
import { defineShardApi } from './define-api.ts'
import { errorFields } from './errors.ts'

const disabled: ApiError = { code: ErrorCode.SecurityDisabled, message: 'No Authorizer is configured.' }

const describeError = (error: ApiError) => ({ ...errorFields(error), resources: [] })
const createError = (error: ApiError, { creations }: CreateAclsRequest) => ({
  results: creations.map(() => errorFields(error)),
})
const deleteError = (error: ApiError, { filters }: DeleteAclsRequest) => ({
  filterResults: filters.map(() => ({ ...errorFields(error), matchingAcls: [] })),
})

export const describeAcls = defineShardApi(
  describeAclsCodec,
  () => describeError({ ...disabled, message: 'No Authorizer is configured on the broker' }),
  { clusterOperation: Operation.Describe, errorResponse: describeError },
)

export const createAcls = defineShardApi(createAclsCodec, (request) => createError(disabled, request), {
  clusterOperation: Operation.Alter,
  errorResponse: createError,
})

export const deleteAcls = defineShardApi(deleteAclsCodec, (request) => deleteError(disabled, request), {
  clusterOperation: Operation.Alter,
  errorResponse: deleteError,
})
