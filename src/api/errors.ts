// A refusal as a response carries it.
import type { ApiError } from '../controller/commands.ts'
import { ErrorCode } from '../model/error-codes.ts'

/** A message may quote what the client sent; before flexible versions a string ends at 32,767 bytes. */
const MESSAGE_CHARACTERS_MAX = 4096

export function errorFields(refusal: ApiError | null): { errorCode: ErrorCode; errorMessage: string | null } {
  if (refusal === null) return { errorCode: ErrorCode.None, errorMessage: null }
  return { errorCode: refusal.error, errorMessage: shortened(refusal.message) }
}

/** For each topic of a request whose time limit is over before it begins. As in Kafka, nothing of the request is carried out. */
export const noTimeLeft: ApiError = {
  error: ErrorCode.RequestTimedOut,
  message: 'The request leaves no time: its timeoutMs must be above 0.',
}

export function shortened(message: string): string {
  return message.length <= MESSAGE_CHARACTERS_MAX ? message : `${message.slice(0, MESSAGE_CHARACTERS_MAX)}...`
}
