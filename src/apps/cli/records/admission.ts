// Refuses the records that a broker would accept, and then delete, misplace or deliver too early. Also places copies.
//
// Invariant: without `--place-by`, a copy with a key is written only where both its old partition and its key put it.
// So whatever was written before a refusal is right under either choice.

import { listOf } from '../../../base/config/config-value.ts'
import { DELIVER_AT_HEADER } from '../../../base/model/acknowledge-type.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { KEY_HASHES, UNPLACED } from '../../../base/model/key-hashes.ts'
import { optionalConfigsOf } from '../../../client/admin/configs.ts'
import { throwIfError } from '../../../client/client.ts'
import { letterNumber, letterText } from '../../../client/dead-letter-headers.ts'
import { partitionOfKey } from '../../../client/partitioner.ts'
import type { RecordHeader } from '../../../client/records.ts'
import { Failures } from '../../../client/routing/retries.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { InputError } from '../terminal.ts'
import type { GivenRecord } from './record-json.ts'
import { timeOf } from './record-text.ts'

export const PLACINGS = ['partition', ...KEY_HASHES] as const
export type Placing = (typeof PLACINGS)[number]

/** This is the default of Kafka's `retention.ms`. */
const WEEK_MS = 604_800_000

export interface Retention {
  readonly ms: number
  /** The user may not describe the topic's configs. */
  readonly isAssumed: boolean
}

export const UNLIMITED: Retention = { ms: Number.POSITIVE_INFINITY, isAssumed: false }

/** Resolves to how long the topic keeps a record after the timestamp that its producer has given it. */
export async function retentionOf({ router, topic }: TopicLeaders): Promise<Retention> {
  const keys = ['retention.ms', 'cleanup.policy', 'message.timestamp.type']
  let turn = 0
  const result = await new Failures(topic, router.notify).retry(router.closed, async () => {
    const [found] = await router.atAny(turn++, (broker) => optionalConfigsOf(broker, [{ topic }], keys))
    // This broker is yet to learn of the topic.
    if (found?.errorCode === ErrorCode.UnknownTopicOrPartition) throwIfError(found.errorCode)
    return found
  })
  if (result?.errorCode !== ErrorCode.None) return { ms: WEEK_MS, isAssumed: true }
  const [ms, policy, timestampType] = keys.map((key) => result.configs.find(({ name }) => name === key)?.value ?? '')
  const expires = listOf(policy!).includes('delete') && timestampType !== 'LogAppendTime' && Number(ms) >= 0
  return expires ? { ms: Number(ms), isAssumed: false } : UNLIMITED
}

export function checkAge({ timestampMs }: GivenRecord, topic: string, { ms, isAssumed }: Retention, wallMs: number) {
  if (timestampMs === undefined || wallMs - timestampMs <= ms) return
  const record = `its timestamp, ${timeOf(timestampMs)},`
  throw new InputError(
    isAssumed
      ? `${record} is over a week old, and this user may not see the retention of ${topic}: if that is long enough, add --force`
      : `${record} is past the retention of ${topic}, which would delete it within minutes: ` +
          `first run \`millrace config set --topic ${topic} retention.ms=-1\`, or add --force`,
  )
}

/** A broker takes any other value for a time that has passed. */
export function checkHeaders(headers: readonly RecordHeader[] = []): void {
  for (const { key, value } of headers) {
    if (key === DELIVER_AT_HEADER && !/^\d+$/.test(Buffer.from(value ?? []).toString('latin1')))
      throw new InputError(`the header ${DELIVER_AT_HEADER} takes milliseconds since 1970, in decimal digits`)
  }
}

/** A copy names a partition of the topic that it was read from, which may have had more or fewer than this one. */
export function placed(record: GivenRecord, leaders: TopicLeaders, placing: Placing | undefined): GivenRecord {
  if (!record.isCopy) return record
  const { topic, partitionCount, requiredHash } = leaders
  // A dead letter that is copied back to its topic belongs in the partition that it came from.
  const origin = letterText(record, 'topic') === topic ? letterNumber(record, 'partition') : null
  const old = origin ?? record.partition
  // The records of a source partition stay together, and so in order.
  const kept = old === null ? null : old % partitionCount
  if (record.key === null || origin !== null || placing === 'partition') return { ...record, partition: kept }

  const hash = placing ?? requiredHash ?? 'murmur2'
  const partition = partitionOfKey(record.key, partitionCount, hash)
  if (partition === UNPLACED) return { ...record, partition: kept }
  if (placing !== undefined || kept === null || partition === kept) return { ...record, partition }
  throw new InputError(
    `it is from partition ${old}, but ${hash} puts its key in ${topic}-${partition}: ` +
      `add --place-by ${hash} to place copies by their keys, as those of a topic that has grown need for their order, ` +
      'or --place-by partition to keep their partitions',
  )
}
