// Opens the topic that `produce` and `perf produce` write to. A name may be mistyped, so a new topic is announced.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { hasCode } from '../../../client/client.ts'
import { metadataOf } from '../../../client/routing/metadata.ts'
import { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { InputError } from '../terminal.ts'

type OnLost = (error: unknown) => void

export async function isKnown({ router, topic }: TopicLeaders): Promise<boolean> {
  const { topics } = await router.atAny(0, (broker) => metadataOf(broker, [topic]))
  return topics[0]?.errorCode !== ErrorCode.UnknownTopicOrPartition
}

/** A broker creates the topic only if its settings allow that. */
export async function openNew(leaders: TopicLeaders, onLost: OnLost): Promise<void> {
  const { router, topic } = leaders
  await router.atAny(0, (broker) => metadataOf(broker, [topic], true))
  await leaders.open(onLost)
  const count = leaders.partitionCount
  router.notify(`${topic} is a new topic, with ${count} ${count === 1 ? 'partition' : 'partitions'}`)
}

/** The broker's defaults are not those of a copy's source, and may delete its records. So this creates no topic. */
export async function openForCopies(leaders: TopicLeaders, onLost: OnLost): Promise<void> {
  // A topic that was created a moment ago may be yet to reach the broker.
  const probe = new TopicLeaders(leaders.router, leaders.topic, 'consumer')
  await probe
    .open(() => undefined, true)
    .catch((error) => {
      throw hasCode(error, ErrorCode.UnknownTopicOrPartition) ? missingTopicError(leaders.topic) : error
    })
    .finally(probe.close)
  await leaders.open(onLost)
}

export function missingTopicError(topic: string): InputError {
  const remedy = `\`millrace topic create ${topic}\`, with the partitions and the configs of the source`
  return new InputError(`a copy needs its topic to exist: first run ${remedy}`)
}
