// DescribeUserScramCredentials (key 50), version 0: which users have a SCRAM password, but not the passwords (KIP-554).
import type { ApiError } from '../controller/commands.ts'
import { Operation } from '../model/acl.ts'
import { ErrorCode } from '../model/error-codes.ts'
import {
  type DescribeUserScramCredentialsRequest,
  describeUserScramCredentialsCodec,
} from '../wire/generated/50-describe-user-scram-credentials.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

export const describeUserScramCredentials = defineControlApi(
  describeUserScramCredentialsCodec,
  ({ users }, { image }) => {
    const known = image.security.users
    const isRepeated = new Map<string, boolean>()
    for (const name of users?.length ? users.map(({ name }) => name) : known.keys())
      isRepeated.set(name, isRepeated.has(name))
    const results = Array.from(isRepeated, ([user, isTwice]) => {
      const error = isTwice ? repeatedUser(user) : known.has(user) ? null : unknownUser(user)
      const credentials = error === null ? [...known.get(user)!.values()] : []
      return {
        user,
        ...errorFields(error),
        credentialInfos: credentials.map(({ mechanism, iterations }) => ({ mechanism, iterations })),
      }
    })
    return { ...errorFields(null), results }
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

function repeatedUser(user: string): ApiError {
  const message = `Cannot describe SCRAM credentials for the same user twice in a single request: ${user}`
  return { code: ErrorCode.DuplicateResource, message }
}
