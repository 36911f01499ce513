// DescribeAcls, CreateAcls and DeleteAcls (keys 29-31), versions 1-3: there is no authorizer, so there are no ACLs, and none can
// be made. Tools that copy them along, as MirrorMaker does, take this for the end of it.
//
// ACLs that Apache Kafka has stored in this directory stay there for it, and count for nobody here.

import type { ApiError } from '../controller/commands.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { type DescribeAclsResponse, describeAclsCodec } from '../wire/generated/29-describe-acls.ts'
import { type CreateAclsResponse, createAclsCodec } from '../wire/generated/30-create-acls.ts'
import { type DeleteAclsResponse, deleteAclsCodec } from '../wire/generated/31-delete-acls.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { errorFields } from './errors.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'

function refusal(operation: Operation, context: ShardContext, message = 'No Authorizer is configured.') {
  const disabled: ApiError = { error: ErrorCode.SecurityDisabled, message }
  return errorFields(isClusterAllowed(context, operation) ? disabled : clusterDenied)
}

export const describeAcls = defineShardApi(
  describeAclsCodec,
  (_request, context): DescribeAclsResponse => ({
    throttleTimeMs: 0,
    ...refusal(Operation.Describe, context, 'No Authorizer is configured on the broker'),
    resources: [],
  }),
)

export const createAcls = defineShardApi(createAclsCodec, ({ creations }, context): CreateAclsResponse => {
  const refused = refusal(Operation.Alter, context)
  return { throttleTimeMs: 0, results: creations.map(() => refused) }
})

export const deleteAcls = defineShardApi(deleteAclsCodec, ({ filters }, context): DeleteAclsResponse => {
  const refused = refusal(Operation.Alter, context)
  return { throttleTimeMs: 0, filterResults: filters.map(() => ({ ...refused, matchingAcls: [] })) }
})
