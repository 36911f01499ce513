// A group without offsets begins at the first record, which is right only if the group is new.
//
// millrace keeps the offsets that its own client has committed until retention has passed them. Apache Kafka removes
// those of an idle group, and the group with them. So there, a group that has no offsets in a topic may have read its
// older records, and the consumer does not guess.
import { KAFKA_KEYS } from '../../../base/config/kafka-keys.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import { MINUTE_MS } from '../../../base/lib/units.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { type Client, throwIfError } from '../../../client/client.ts'
import { offsetsOfPlace } from '../../../client/consumer/place-offsets.ts'
import { fetchOffsets } from '../../../client/offset-requests.ts'
import { nameOf } from '../../../client/partitions.ts'
import type { TopicLeaders, Topics } from '../../../client/routing/topic-leaders.ts'
import type { Opening } from '../opening.ts'
import { refusalOf } from './meet-needs.ts'

const OFFSETS_RETENTION = 'offsets.retention.minutes'
const REPEATED = { harm: 'it could handle those records again', option: "from: 'beginning'", flag: '--from beginning' }

export async function requireKeptOffsets(group: string, topics: Topics, opening: Opening): Promise<void> {
  if (await opening.isMillrace()) return
  const begun = await opening.atCoordinator(group, begunTopicsAt)
  const fresh = [...topics.values()].filter(({ topic }) => !begun.has(topic))
  if (fresh.length === 0) return

  const minutes = Number(
    (await opening.brokerConfigs())?.get(OFFSETS_RETENTION) ?? KAFKA_KEYS[OFFSETS_RETENTION].default,
  )
  const sinceMs = Math.max(0, Math.floor(realClock.wallMs()) - minutes * MINUTE_MS)
  for (const leaders of fresh) {
    if (!(await opening.retry(leaders.topic, () => hasRecordsBefore(leaders, sinceMs)))) continue
    const cause =
      `it has no offsets in ${leaders.topic}, which has records that are older than Apache Kafka's ` +
      `${OFFSETS_RETENTION}. If its offsets have expired, set them with millrace group reset-offsets`
    throw refusalOf({ group }, cause, [REPEATED], opening.audience)
  }
}

async function begunTopicsAt(coordinator: Client, group: string): Promise<Set<string>> {
  const { errorCode, offsets } = (await fetchOffsets(coordinator, [group]))[0]!
  if (errorCode !== ErrorCode.GroupIdNotFound) throwIfError(errorCode)
  return new Set(offsets.filter(({ offset }) => offset >= 0).map(({ topic }) => topic))
}

async function hasRecordsBefore(leaders: TopicLeaders, timestampMs: number): Promise<boolean> {
  const later = await offsetsOfPlace(leaders, { timestampMs })
  const firsts = new Map((await offsetsOfPlace(leaders, 'beginning')).map((each) => [nameOf(each), each.newOffset]))
  return later.some((each) => each.newOffset > firsts.get(nameOf(each))!)
}
