// The controller refuses a command with this error if a node could not read or apply its records.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { ApiError } from '../commands.ts'

export class UnstorableError extends Error {
  override name = 'UnstorableError'

  constructor(cause: Error) {
    super(`The change is refused, because the nodes could not read or apply it: ${cause.message}`, { cause })
  }
}

/** Returns the error for the client. Any other error than an UnstorableError is thrown again. */
export function refusalOf(error: unknown): ApiError {
  if (!(error instanceof UnstorableError)) throw error
  return { code: ErrorCode.InvalidRequest, message: error.message }
}
