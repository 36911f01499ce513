// Ends the retention hold of a group that is deleted. Its configs outlive it, as in Kafka, and would hold its topics
// for good. This acts with the caller's rights: without AlterConfigs on the group, the hold stays.
import { listOf } from '../../base/config/config-value.ts'
import { HELD_TOPICS } from '../../base/config/groups/group-configs.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { CONFIG_DELETE, CONFIG_SUBTRACT } from '../../base/model/protocol-values.ts'
import { incrementalAlterConfigsCodec } from '../../base/wire/generated/44-incremental-alter-configs.ts'
import { RESOURCE_GROUP } from '../../cluster/metadata/configs.ts'
import type { ShardContext } from './define-api.ts'

/** Resolves to whether it has ended a hold, of these topics or else of all. */
export async function endHold(context: ShardContext, group: string, topics?: readonly string[]): Promise<boolean> {
  const heldTopics = () => listOf(context.image.configs.of(RESOURCE_GROUP, group)?.get(HELD_TOPICS) ?? '')
  const isEnded = () => !heldTopics().some((topic) => topics?.includes(topic) ?? true)
  if (isEnded()) return false

  const change =
    topics === undefined
      ? { configOperation: CONFIG_DELETE, value: null }
      : { configOperation: CONFIG_SUBTRACT, value: topics.join() }
  const response = await context.sendAsCaller(incrementalAlterConfigsCodec, {
    resources: [{ resourceType: RESOURCE_GROUP, resourceName: group, configs: [{ name: HELD_TOPICS, ...change }] }],
    validateOnly: false,
  })
  if (response?.responses[0]?.errorCode !== ErrorCode.None) return false
  await context.awaitMetadata(isEnded)
  return true
}
