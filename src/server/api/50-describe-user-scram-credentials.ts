// DescribeUserScramCredentials (key 50), version 0: which users have a SCRAM password, but not the passwords (KIP-554).

import { CLUSTER_NAME, Operation, ResourceType } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import {
  type DescribeUserScramCredentialsRequest,
  describeUserScramCredentialsCodec,
} from '../../base/wire/generated/50-describe-user-scram-credentials.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

export const describeUserScramCredentials = defineControlApi(
  describeUserScramCredentialsCodec,
  async ({ users, withKeys }, { image, authorizer, caller, features }) => {
    // The keys go only to a user who could also set every password.
    if (withKeys && !authorizer.allows(caller, Operation.Alter, ResourceType.Cluster, CLUSTER_NAME))
      return errorResponse(
        { code: ErrorCode.ClusterAuthorizationFailed, message: 'The keys of users need Alter on the cluster.' },
        { users },
      )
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
    if (!withKeys) return { ...errorFields(null), results }
    const sealer = features.find((feature) => feature.sealer)?.sealer
    const sealedKeys =
      (await sealer?.seal([...known.values()].flatMap((each) => [...each.values()]))) ?? new Uint8Array(0)
    return { ...errorFields(null), results, sealedKeys }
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
