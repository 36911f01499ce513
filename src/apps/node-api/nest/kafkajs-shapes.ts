// Nest's Kafka classes are written for kafkajs. This gives them its shapes of a message and of a producer, on a `Log`.
import { isUtf8 } from 'node:buffer'
import { headerListOf } from '../../../client/log/headers.ts'
import type { HeaderValues, LogRecord } from '../../../client/log/records.ts'
import type { Log } from '../log.ts'
import type { Topic } from '../topic.ts'

type Bytes = Uint8Array | string | null | undefined

/** @internal */
export interface OutgoingMessage {
  readonly key?: Bytes
  readonly value?: Bytes
  readonly headers?: HeaderValues
  readonly partition?: number
  readonly timestamp?: string
}

interface TopicMessages {
  readonly topic: string
  readonly messages: readonly OutgoingMessage[]
}

/** @internal */
export interface NestParser {
  decode(value: unknown): unknown
}

/** @internal */
export interface NestSerializer {
  serialize(data: unknown, ...others: unknown[]): unknown
}

/** @internal Offsets and times are digits, and a header whose name occurs several times is an array. */
export function messageOf({ offset, timestamp, key, value, headers }: LogRecord<unknown>) {
  const byName = new Map<string, unknown>()
  for (const header of headers) {
    byName.set(header.key, byName.has(header.key) ? [byName.get(header.key), header.value].flat() : header.value)
  }
  return { offset: `${offset}`, timestamp: `${timestamp}`, key, value, headers: Object.fromEntries(byName) }
}

/** @internal Nest's parser would turn bytes that are no text into replacement characters. */
export function keepBytes(parser: NestParser): void {
  const decode = parser.decode.bind(parser)
  parser.decode = (value) => (Buffer.isBuffer(value) && !isUtf8(value) ? value : decode(value))
}

/** @internal Nest's own serializer would turn the missing value of a key into null, which deletes that key. */
export function refuseMissingValues(serializer: NestSerializer): void {
  const serialize = serializer.serialize.bind(serializer)
  serializer.serialize = (data, ...others) => {
    if (typeof data === 'object' && data !== null && 'key' in data && (data as OutgoingMessage).value === undefined)
      throw new TypeError('a message with a key needs a value: null writes a tombstone')
    return serialize(data, ...others)
  }
}

/** @internal */
export function producerOf(log: Log) {
  // Only a topic's first message may create it, as with kafkajs. A later one must not undo a deletion.
  const topics = new Map<string, Promise<Topic>>()

  async function send({ topic: name, messages }: TopicMessages) {
    const topic = await (topics.get(name) ?? open(name))
    const sending = messages.map(({ key, value, headers = {}, partition, timestamp }) => {
      const record = {
        key,
        // The topic refuses a missing value.
        value: value as Exclude<Bytes, undefined>,
        headers: headerListOf(headers),
        timestamp: timestamp ? Number(timestamp) : undefined,
      }
      return topic.send(record, { partition })
    })

    const firstOffsets = new Map<number, number>()
    for (const { partition, offset } of await Promise.all(sending)) {
      if (!firstOffsets.has(partition)) firstOffsets.set(partition, offset)
    }
    return Array.from(firstOffsets, ([partition, offset]) => {
      return { topicName: name, partition, errorCode: 0, baseOffset: `${offset}` }
    })
  }

  function open(name: string): Promise<Topic> {
    const opening = log.topic(name)
    topics.set(name, opening)
    opening.catch(() => topics.delete(name))
    return opening
  }

  async function sendBatch({ topicMessages }: { readonly topicMessages: readonly TopicMessages[] }) {
    return (await Promise.all(topicMessages.map(send))).flat()
  }

  return { send, sendBatch }
}
