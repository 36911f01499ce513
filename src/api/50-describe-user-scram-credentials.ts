// DescribeUserScramCredentials (key 50), version 0: the users that the cluster was formatted with, or that Apache Kafka
// stored in it. There is no SASL, so the credentials are only kept. Runs on the control thread, from its image.
import type { ApiError } from '../controller/commands.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { scramUsers } from '../security/scram-records.ts'
import {
  type DescribeUserScramCredentialsRequest,
  describeUserScramCredentialsCodec,
} from '../wire/generated/50-describe-user-scram-credentials.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

export const describeUserScramCredentials = defineControlApi(
  describeUserScramCredentialsCodec,
  ({ users }, context) => {
    const known = scramUsers(context.image.kept)
    const requested = users === null || users.length === 0 ? known.keys() : new Set(users.map(({ name }) => name))
    return {
      ...errorFields(null),
      results: Array.from(requested, (user) => ({
        user,
        ...errorFields(known.has(user) ? null : unknownUser(user)),
        credentialInfos: Array.from(known.get(user) ?? [], ([mechanism, iterations]) => ({ mechanism, iterations })),
      })),
    }
  },
  { clusterOperation: Operation.Describe, errorResponse },
)

function errorResponse(error: ApiError, { users }: DescribeUserScramCredentialsRequest) {
  const names = new Set(users?.map(({ name }) => name))
  return {
    ...errorFields(error),
    results: Array.from(names, (user) => ({ user, ...errorFields(error), credentialInfos: [] })),
  }
}

function unknownUser(user: string): ApiError {
  const message = `Attempt to describe a user credential that does not exist: ${user}`
  return { code: ErrorCode.ResourceNotFound, message }
}
