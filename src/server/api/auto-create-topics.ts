// Automatic topic creation (auto.create.topics.enable): the control thread's part. The shard's part is
// ShardContext.createTopics.
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { ControlContext, InternalTopic } from './define-api.ts'

const defaults: InternalTopic = { partitionCount: -1, replicationFactor: -1, configs: [] }

/**
 * Creates topics with the broker's defaults, and internal topics with their own configs. Returns the errors by topic
 * name. A topic that exists by now has none.
 */
export async function autoCreateTopics(
  { submit, newUuid, internalTopics }: Pick<ControlContext, 'submit' | 'newUuid' | 'internalTopics'>,
  names: readonly string[],
): Promise<Map<string, ErrorCode>> {
  const topics = names.map((name) => ({
    name,
    topicId: newUuid(),
    assignments: [],
    ...(internalTopics.get(name) ?? defaults),
  }))
  const errors = new Map<string, ErrorCode>()
  for (const { name, error } of await submit('create-topics', { topics, validateOnly: false })) {
    if (error !== null && error.code !== ErrorCode.TopicAlreadyExists) errors.set(name, error.code)
  }
  return errors
}
