// What groups are refused, in words.
import { throwIfError } from '../client/client.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { refusalOf } from './remote.ts'

/** Group responses carry no error message, so these are used. */
const WORDS: Readonly<Record<number, string>> = {
  [ErrorCode.GroupIdNotFound]: 'there is no such group',
  [ErrorCode.NonEmptyGroup]: 'it has members',
  [ErrorCode.GroupSubscribedToTopic]: 'its members are subscribed to the topic',
  [ErrorCode.UnknownTopicOrPartition]: 'there is no such partition',
  [ErrorCode.UnknownMemberId]: 'it has members',
}

/** Works like `errorLines`, with the messages for group errors. */
export function groupRefusalOf(subject: string, code: number): string[] {
  return refusalOf(subject, code, WORDS[code] ?? null)
}

/** Throws a `RefusedError` with the message for a group error. */
export function throwIfGroupRefused(code: number): void {
  throwIfError(code, WORDS[code])
}
