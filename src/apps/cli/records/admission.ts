// Refuses the records that a broker would accept, and then delete, misplace or deliver too early. It also refuses those
// that a broker would refuse while it writes later ones to other partitions. And it places copies.
//
// Invariant: without `--place-by`, a copy with a key is written only where both its old partition and its key put it.
// So whatever was written before a refusal is right under either choice.

import { compressedBatch } from '../../../base/compression/record-batches.ts'
import { listOf } from '../../../base/config/config-value.ts'
import { DAY_MS } from '../../../base/lib/units.ts'
import { DELIVER_AT_HEADER } from '../../../base/model/acknowledge-type.ts'
import { Codec } from '../../../base/model/codec.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { KEY_HASHES, UNPLACED } from '../../../base/model/key-hashes.ts'
import { optionalConfigsOf } from '../../../client/admin/configs.ts'
import { throwIfError } from '../../../client/client.ts'
import { letterNumber, letterText } from '../../../client/dead-letter-headers.ts'
import { partitionOfKey } from '../../../client/partitioner.ts'
import { batchOf, type RecordHeader } from '../../../client/records.ts'
import { Failures } from '../../../client/routing/retries.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { InputError } from '../terminal.ts'
import type { GivenRecord } from './record-json.ts'
import { timeOf } from './record-text.ts'

export const PLACINGS = ['partition', ...KEY_HASHES] as const
export type Placing = (typeof PLACINGS)[number]

/** This is the default of Kafka's `retention.ms`. */
const WEEK_MS = 7 * DAY_MS

/** No batch of one record takes more than this beside its fields, and no header more than the second. */
const BATCH_OVERHEAD_BYTES = 128
const HEADER_OVERHEAD_BYTES = 10

const CONFIGS = [
  'retention.ms',
  'cleanup.policy',
  'compression.type',
  'max.message.bytes',
  'message.timestamp.type',
  'message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms',
] as const
type Config = (typeof CONFIGS)[number]

/** A limit is infinite if it does not apply, or is not known. */
export interface Limits {
  /** The user may not describe the topic's configs. */
  readonly isAssumed: boolean
  /** The topic keeps a record this long after the timestamp that its producer has given it. */
  readonly retentionMs: number
  readonly afterMsMax: number
  readonly beforeMsMax: number
  readonly batchBytesMax: number
  readonly storesUncompressed: boolean
  readonly needsKeys: boolean
}

export async function limitsOf({ router, topic }: TopicLeaders): Promise<Limits> {
  let turn = 0
  const result = await new Failures(topic, router.notify).retry(router.closed, async () => {
    const [found] = await router.atAny(turn++, (broker) => optionalConfigsOf(broker, [{ topic }], [...CONFIGS]))
    // This broker is yet to learn of the topic.
    if (found?.errorCode === ErrorCode.UnknownTopicOrPartition) throwIfError(found.errorCode)
    return found
  })
  const isAssumed = result?.errorCode !== ErrorCode.None
  const textOf = (key: Config) => result?.configs.find(({ name }) => name === key)?.value ?? ''
  const limitOf = (key: Config, applies = true) =>
    applies && /^\d+$/.test(textOf(key)) ? Number(textOf(key)) : Number.POSITIVE_INFINITY
  const policy = listOf(textOf('cleanup.policy'))
  const keepsTimes = textOf('message.timestamp.type') !== 'LogAppendTime'
  return {
    isAssumed,
    retentionMs: isAssumed ? WEEK_MS : limitOf('retention.ms', keepsTimes && policy.includes('delete')),
    afterMsMax: limitOf('message.timestamp.after.max.ms', keepsTimes),
    beforeMsMax: limitOf('message.timestamp.before.max.ms', keepsTimes),
    batchBytesMax: limitOf('max.message.bytes'),
    storesUncompressed: textOf('compression.type') === 'uncompressed',
    needsKeys: policy.includes('compact'),
  }
}

/** Throws what the broker would refuse the record for, once it is compressed with `codec`. */
export function checkLimits(record: GivenRecord, topic: string, limits: Limits, codec: number, wallMs: number): void {
  const { key, timestampMs = wallMs } = record
  if (key === null && limits.needsKeys) throw new InputError(`it has no key, which the compacted ${topic} needs`)
  if (timestampMs - wallMs > limits.afterMsMax)
    throw beyond(`its timestamp, ${timeOf(timestampMs)}, is too far ahead`, topic, 'message.timestamp.after.max.ms')
  if (wallMs - timestampMs > limits.beforeMsMax)
    throw beyond(`its timestamp, ${timeOf(timestampMs)}, is too old`, topic, 'message.timestamp.before.max.ms')

  // Only a record that may be too large is encoded for this. A codec makes none twice as long.
  if (bytesAtMost(record) * (codec === Codec.None ? 1 : 2) <= limits.batchBytesMax) return
  const plain = batchOf([{ ...record, timestampMs }])
  const sent = codec === Codec.None ? plain : compressedBatch(plain, codec, () => 0)
  const bytes = Math.max(sent.length, limits.storesUncompressed ? plain.length : 0)
  if (bytes > limits.batchBytesMax) throw beyond(`its ${bytes} bytes are too many`, topic, 'max.message.bytes')
}

function bytesAtMost({ key, value, headers }: GivenRecord): number {
  let bytes = BATCH_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) bytes += HEADER_OVERHEAD_BYTES + 3 * header.key.length + (header.value?.length ?? 0)
  return bytes
}

export function beyond(what: string, topic: string, config: Config): InputError {
  return new InputError(
    `${what} for ${topic}: first raise the limit with \`millrace config set --topic ${topic} ${config}=…\``,
  )
}

export function checkAge({ timestampMs }: GivenRecord, topic: string, limits: Limits, wallMs: number): void {
  if (timestampMs === undefined || wallMs - timestampMs <= limits.retentionMs) return
  const record = `its timestamp, ${timeOf(timestampMs)},`
  throw new InputError(
    limits.isAssumed
      ? `${record} is over a week old, and this user may not see the retention of ${topic}: if that is long enough, add --force`
      : `${record} is past the retention of ${topic}, which would delete it within minutes: ` +
          `first run \`millrace config set --topic ${topic} retention.ms=-1\`, or add --force`,
  )
}

/** A broker takes any other value for a time that has passed. */
export function checkHeaders(headers: readonly RecordHeader[]): void {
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
