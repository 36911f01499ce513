// An error as the fields of a response.

import { ErrorCode } from '../../base/model/error-codes.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'

/** A message may quote what the client sent, and before flexible versions a string is limited to 32,767 bytes. */
const MESSAGE_CHARACTERS_MAX = 4096

export function errorFields(error: ApiError | null): { errorCode: ErrorCode; errorMessage: string | null } {
  if (error === null) return { errorCode: ErrorCode.None, errorMessage: null }
  return { errorCode: error.code, errorMessage: shortened(error.message) }
}

/**
 * The error for each topic of a request whose timeout is not positive. As in Kafka, nothing of the request is carried
 * out.
 */
export const noTimeLeft: ApiError = {
  code: ErrorCode.RequestTimedOut,
  message: 'The request timed out before it began: its timeoutMs must be above 0.',
}

export function shortened(message: string): string {
  return message.length <= MESSAGE_CHARACTERS_MAX ? message : `${message.slice(0, MESSAGE_CHARACTERS_MAX)}...`
}
