// The checks that admin calls have in common.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import { type Client, throwIfError } from '../../../client/client.ts'
import { TopicNotFoundError } from '../../../client/log/errors.ts'

export function checkName(call: string, name: unknown): void {
  if (typeof name !== 'string' || name === '') throw new TypeError(`${call} takes a name as its first argument`)
}

/** Rejects if there is no such topic. */
export async function partitionsOf(broker: Client, topic: string) {
  const { errorCode, partitions } = (await topicsOf(broker, [topic]))[0]!
  if (errorCode === ErrorCode.UnknownTopicOrPartition) throw noTopic(topic)
  throwIfError(errorCode, topic)
  return partitions
}

export function noTopic(topic: string): TopicNotFoundError {
  return new TopicNotFoundError(`there is no topic ${topic}`)
}
