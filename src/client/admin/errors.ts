// Describes the errors of admin operations, as lines for the user.
import { ErrorCode, errorName } from '../../base/model/error-codes.ts'
import { throwIfError } from '../client.ts'

/** The result of an admin operation, which may succeed for some of its resources and fail for others. */
export interface Outcome<Value> {
  /** It is null if the whole operation failed. The command and the console both return it as their JSON. */
  readonly value: Value | null
  /** A line for each resource that failed. */
  readonly errors: readonly string[]
}

/** Returns the line `subject: message (ERROR_NAME)`, or no line if the code is not an error. */
export function errorLines(subject: string, code: number, message: string | null): string[] {
  if (code === 0) return []
  const detail = message ?? (code === ErrorCode.UnknownTopicOrPartition ? 'there is no such topic or partition' : null)
  return [detail === null ? `${subject}: ${errorName(code)}` : `${subject}: ${detail} (${errorName(code)})`]
}

/** Group responses carry no error message, so these are used. */
const GROUP_ERRORS: Readonly<Record<number, string>> = {
  [ErrorCode.GroupIdNotFound]: 'there is no such group',
  [ErrorCode.NonEmptyGroup]: 'it has members',
  [ErrorCode.GroupSubscribedToTopic]: 'its members are subscribed to the topic',
  [ErrorCode.UnknownTopicOrPartition]: 'there is no such partition',
  [ErrorCode.UnknownMemberId]: 'it has members',
  [ErrorCode.InvalidCommitOffsetSize]:
    'the offsets do not fit into one batch, and none was changed: name fewer partitions, or raise the limit with ' +
    '`millrace config set --topic __consumer_offsets max.message.bytes=…`',
}

/** Works like `errorLines`, with the messages for group errors. */
export function groupErrorLines(subject: string, code: number): string[] {
  return errorLines(subject, code, GROUP_ERRORS[code] ?? null)
}

/** Throws a `RefusedError` with the message for a group error. */
export function throwIfGroupError(code: number): void {
  throwIfError(code, GROUP_ERRORS[code])
}
