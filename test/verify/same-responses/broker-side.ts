// One of the two brokers. Steps name topics and fetch sessions by labels. Each side translates these to its own ids and
// back, and sorts its responses, so that they can be compared.

import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { LATEST } from '../../../src/base/model/offset-marks.ts'
import { FetchRequest } from '../../../src/base/wire/generated/01-fetch.ts'
import { batchBaseOffset } from '../../../src/base/wire/record-batch.ts'
import type { ClientApi } from '../../../src/client/apis.ts'
import * as apis from '../../../src/client/apis.ts'
import { type Client, metadata, offsetAt, produce, rows } from '../../kit/client.ts'
import { until } from '../../kit/until.ts'
import type { FetchStep, LabelledTopic, Normalized, Step } from './random-requests.ts'
import { TOPIC_IDS_FROM } from './random-requests.ts'

/** No topic has this id. */
const UNKNOWN_ID = 'bm8gdG9waWMncyBpZC4uLg'

export class BrokerSide {
  readonly #client
  /** Topic ids by label. */
  readonly #ids = new Map([['none', UNKNOWN_ID]])
  /** Session ids by label. */
  readonly #sessions = new Map([['none', 0]])

  constructor(client: Client) {
    this.#client = client
  }

  /** Resolves to the normalized response. The responses to Produce are not compared. */
  async send(step: Step): Promise<Normalized> {
    if ('session' in step) return this.#fetch(step)
    if ('batch' in step) {
      await produce(this.#client, step.topic, step.partition, step.batch)
      return {}
    }
    return normalized(
      await this.#client.call(step.api as ClientApi<object, unknown>, step.request, step.version),
    ) as Normalized
  }

  /** Resolves when both Metadata and ListOffsets show the topic with that many partitions, or, for 0, as unknown. */
  settled({ name, label, partitions }: LabelledTopic & { partitions: number }): Promise<void> {
    const expected = partitions > 0 ? ErrorCode.None : ErrorCode.UnknownTopicOrPartition
    const isSettled = async () => {
      const topic = (await metadata(this.#client, [name])).topics[0]!
      const ends = await Promise.all(
        Array.from({ length: Math.max(1, partitions) }, (_, i) => offsetAt(this.#client, name, i, LATEST)),
      )
      if (topic.partitions.length !== partitions || [topic, ...ends].some(({ errorCode }) => errorCode !== expected))
        return false
      if (partitions > 0) this.#ids.set(label, topic.topicId)
      return true
    }
    return until(isSettled, 20_000, `${name} has ${partitions} partitions`)
  }

  async #fetch({ version, request: { topics, forgotten, sessionEpoch, ...bounds }, session }: FetchStep) {
    const request = Object.assign(new FetchRequest(), bounds, {
      sessionEpoch,
      sessionId: this.#sessions.get(session) ?? 0,
    })
    const name = <Row extends { topic: string; topicId: string }>(into: Row, { name, label }: LabelledTopic) => {
      if (version >= TOPIC_IDS_FROM) into.topicId = this.#ids.get(label)!
      else into.topic = name
      return into
    }
    for (const topic of topics) {
      const into = name(request.topics.add(), topic)
      for (const partition of topic.partitions) Object.assign(into.partitions.add(), partition)
    }
    for (const topic of forgotten) name(request.forgottenTopicsData.add(), topic).partitions = topic.partitions
    const { response, bytes } = await this.#client.call(apis.fetch, request, version)
    if (response.sessionId !== 0) this.#sessions.set(session, response.sessionId)
    const names = new Map([...this.#ids].map(([label, id]) => [id, label]))
    return {
      errorCode: response.errorCode,
      hasSession: response.sessionId !== 0,
      partitions: byName(
        rows(response.responses).flatMap(({ topic, topicId, partitions }) =>
          rows(partitions).map((row) => ({
            name: `${version >= TOPIC_IDS_FROM ? names.get(topicId) : topic}-${row.partitionIndex}`,
            errorCode: row.errorCode,
            offsets: [row.highWatermark, row.lastStableOffset, row.logStartOffset].join(),
            diverging: [row.divergingEpoch.epoch, row.divergingEpoch.endOffset].join(),
            leader: [row.currentLeader.leaderId, row.currentLeader.leaderEpoch].join(),
            firstBatch: firstBatchIn(
              bytes.subarray(row.recordsOffset, row.recordsOffset + Math.max(0, row.recordsLength)),
            ),
          })),
        ),
      ),
    }
  }
}

function byName(partitions: { name: string }[]) {
  return Object.fromEntries(partitions.sort(byText).map(({ name, ...row }) => [name, row]))
}

/** Only the first batch is compared, because a response may end before the log does. */
function firstBatchIn(records: Uint8Array) {
  return records.length === 0 ? -1 : batchBaseOffset(new DataView(records.buffer, records.byteOffset), 0)
}

function byText(one: unknown, other: unknown) {
  return JSON.stringify(one) < JSON.stringify(other) ? -1 : 1
}

/** Sorts lists, and removes the fields that differ between brokers. */
function normalized(response: unknown): unknown {
  if (Array.isArray(response)) return response.map(normalized).sort(byText)
  if (response === null || typeof response !== 'object') return response
  const kept = Object.entries(response).filter(
    ([key]) => !['topicId', 'errorMessage', 'throttleTimeMs', 'configs'].includes(key),
  )
  return Object.fromEntries(kept.map(([key, value]) => [key, normalized(value)]))
}
