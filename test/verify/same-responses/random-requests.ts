// Generates random requests. It tracks the brokers' topics, how often each was created, and the next epoch of each
// fetch session.

import { LATEST } from '../../../src/base/model/offset-marks.ts'
import { offsetForLeaderEpochApi } from '../../../src/base/wire/generated/23-offset-for-leader-epoch.ts'
import { createPartitionsApi } from '../../../src/base/wire/generated/37-create-partitions.ts'
import type { ClientApi } from '../../../src/client/apis.ts'
import * as apis from '../../../src/client/apis.ts'
import { batchOf } from '../../kit/batches.ts'
import { PRODUCE_BY_NAME } from '../../kit/client.ts'
import { Choices } from '../lib/choices.ts'

const NAMES = ['a', 'b', 'c']
const PARTITIONS_MAX = 3
const FIRST_TIME_MS = 1_700_000_000_000
const LONG_TIMEOUT_MS = 30_000
const MAX_TIMESTAMP = -3
/** millrace's own marks are left out: see src/base/model/offset-marks.ts. */
const SENTINELS = [LATEST, LATEST, -2, MAX_TIMESTAMP, -4, -5, -6, -7, -8, -100, -(2 ** 31)]
/** No topic of this name is ever created. */
const NEVER = 'never'
export const TOPIC_IDS_FROM = 13

export interface LabelledTopic {
  readonly name: string
  /** The incarnation of the topic: `a#2` is the second topic named a. */
  readonly label: string
}

interface Versioned {
  readonly api: ClientApi<never, unknown>
  readonly version: number
}

interface PlainStep extends Versioned {
  readonly request: object
  /** The topic's number of partitions if the request succeeds. */
  readonly change?: { name: string; partitions: number } | undefined
}

export interface FetchStep extends Versioned {
  readonly session: string
  readonly request: {
    sessionEpoch: number
    topics: (LabelledTopic & { partitions: object[] })[]
    forgotten: (LabelledTopic & { partitions: number[] })[]
  }
}

export type Step = PlainStep | FetchStep | (Versioned & { topic: string; partition: number; batch: Buffer })

/** A normalized response, with the fields that the generator learns from. */
export interface Normalized {
  readonly errorCode?: number
  readonly hasSession?: boolean
  readonly topics?: { name: string; errorCode: number; partitions: { partitionIndex: number }[] }[]
  readonly responses?: { errorCode: number }[]
  readonly results?: { errorCode: number }[]
}

export class RandomRequests extends Choices {
  readonly #prefix /** How often each topic was created, and its number of partitions, which is 0 while it does not exist. */
  #topics = new Map(NAMES.map((name) => [name, { creations: 0, partitions: 0 }]))
  /**
   * The partitions with deleted records. For these Apache Kafka may return a deleted record as the one with the max
   * timestamp.
   */
  #trimmed = new Set<string>()
  #sessions = Array.from({ length: 6 }, (_, i) => ({ session: `${i}`, epoch: 0, isById: i % 2 === 1, version: 0 }))
  #timeMs = FIRST_TIME_MS

  /** The prefix keeps the topics apart from others that a broker may have. */
  constructor(random: () => number, prefix: string) {
    super(random)
    this.#prefix = prefix
  }

  next(): Step {
    const make = this.weighted<() => Step | null>([
      [6, () => this.#produce()],
      [20, () => this.#listOffsets()],
      [4, () => this.#epochEnds()],
      [3, () => this.#deleteRecords()],
      [2, () => this.#createTopic()],
      [1, () => this.#deleteTopic()],
      [1, () => this.#createPartitions()],
      [24, () => this.#fetch()],
    ])
    return make() ?? this.next()
  }

  /** Returns the topic that the step has changed, which must settle before the next one. */
  onResponse(step: Step, response: Normalized) {
    if ('session' in step) {
      const { session, request } = step
      const known = this.#sessions.find((each) => each.session === session)
      if (known !== undefined)
        known.epoch = response.errorCode === 0 && response.hasSession ? request.sessionEpoch + 1 : 0
    }
    if (step.api === apis.deleteRecords) {
      const { name, partitions } = response.topics![0]!
      for (const { partitionIndex } of partitions) this.#trimmed.add(`${name}-${partitionIndex}`)
    }
    if (!('change' in step) || step.change === undefined) return null
    const { name, partitions } = step.change
    const topic = this.#topics.get(name)!
    const { errorCode } = (response.topics ?? response.responses ?? response.results)![0]!
    if (errorCode !== 0) return null
    if (topic.partitions === 0) topic.creations++
    topic.partitions = partitions
    return { name: this.#nameOf(name), label: `${name}#${topic.creations}`, partitions }
  }

  #some<Item>(countMax: number, make: () => Item) {
    return Array.from({ length: 1 + this.below(countMax) }, make)
  }

  #nameOf(name: string) {
    return `${this.#prefix}-${name}`
  }

  #existing() {
    const there = [...this.#topics].filter(([, { partitions }]) => partitions > 0)
    return there.length === 0 ? null : this.oneOf(there)
  }

  #anyName() {
    return this.#nameOf(this.chance(0.05) ? NEVER : this.oneOf(NAMES))
  }

  /** Chooses a topic for a fetch, now and then an earlier incarnation. */
  #anyTopic() {
    const name = this.oneOf(NAMES)
    const { creations } = this.#topics.get(name)!
    const incarnation = this.chance(0.7) ? creations : this.below(creations + 1)
    return { name: this.#nameOf(name), label: incarnation === 0 ? 'none' : `${name}#${incarnation}` }
  }

  #partition() {
    return this.chance(0.03) ? -1 : this.below(PARTITIONS_MAX + 1)
  }

  #epoch() {
    return this.chance(0.8) ? -1 : this.below(3)
  }

  #offset() {
    return this.chance(0.05) ? this.oneOf([-1, -2, 2 ** 40]) : this.below(12)
  }

  #timeoutMs() {
    return this.oneOf([0, LONG_TIMEOUT_MS, LONG_TIMEOUT_MS])
  }

  #produce() {
    const found = this.#existing()
    if (found === null) return null
    const [name, { partitions }] = found
    const records = this.#some(3, () => {
      this.#timeMs += this.below(4) - 1
      return { timestampMs: this.#timeMs, value: Buffer.from('x'.repeat(this.below(50))) }
    })
    return {
      api: apis.produce,
      version: PRODUCE_BY_NAME,
      topic: this.#nameOf(name),
      partition: this.below(partitions),
      batch: batchOf(records),
    }
  }

  #listOffsets() {
    const time = () =>
      this.oneOf([this.oneOf(SENTINELS), this.oneOf(SENTINELS), this.#timeMs - this.below(20), 0, 2 ** 50])
    const partitions = (name: string) =>
      this.#some(3, () => {
        const partitionIndex = this.#partition()
        const timestamp = time()
        const isTrimmed = timestamp === MAX_TIMESTAMP && this.#trimmed.has(`${name}-${partitionIndex}`)
        return { partitionIndex, currentLeaderEpoch: this.#epoch(), timestamp: isTrimmed ? LATEST : timestamp }
      })
    const topics = uniqueBy(
      this.#some(2, () => {
        const name = this.#anyName()
        return { name, partitions: partitions(name) }
      }),
      'name',
    )
    const request = { replicaId: -1, isolationLevel: this.below(2), topics, timeoutMs: this.#timeoutMs() }
    return { api: apis.listOffsets, version: 1 + this.below(11), request }
  }

  #epochEnds() {
    const partitions = () =>
      this.#some(2, () => ({
        partition: this.#partition(),
        currentLeaderEpoch: this.#epoch(),
        leaderEpoch: this.below(4) - 1,
      }))
    const topics = [{ topic: this.#anyName(), partitions: partitions() }]
    return { api: offsetForLeaderEpochApi, version: 2 + this.below(3), request: { replicaId: -1, topics } }
  }

  #deleteRecords() {
    const partitions = this.#some(2, () => ({ partitionIndex: this.#partition(), offset: this.#offset() }))
    const request = { topics: [{ name: this.#anyName(), partitions }], timeoutMs: this.#timeoutMs() }
    return { api: apis.deleteRecords, version: this.below(3), request }
  }

  #createTopic() {
    const name = this.oneOf(NAMES)
    const partitions = 1 + this.below(PARTITIONS_MAX)
    const topic = {
      name: this.#nameOf(name),
      numPartitions: partitions,
      replicationFactor: 1,
      assignments: [],
      configs: [{ name: 'retention.ms', value: '-1' }],
    }
    const validateOnly = this.chance(0.1)
    return {
      api: apis.createTopics,
      version: 2 + this.below(6),
      request: { topics: [topic], timeoutMs: this.#timeoutMs(), validateOnly },
      change: validateOnly ? undefined : { name, partitions },
    }
  }

  #deleteTopic() {
    const name = this.oneOf(NAMES)
    return {
      api: apis.deleteTopics,
      version: 1 + this.below(5),
      request: { topics: [], topicNames: [this.#nameOf(name)], timeoutMs: this.#timeoutMs() },
      change: { name, partitions: 0 },
    }
  }

  #createPartitions() {
    const name = this.oneOf(NAMES)
    const count = 1 + this.below(PARTITIONS_MAX)
    return {
      api: createPartitionsApi,
      version: this.below(4),
      request: {
        topics: [{ name: this.#nameOf(name), count, assignments: null }],
        timeoutMs: this.#timeoutMs(),
        validateOnly: false,
      },
      change: { name, partitions: count },
    }
  }

  #fetch() {
    const known = this.oneOf(this.#sessions)
    const { session, epoch, isById } = known
    // A client keeps its version, but now and then switches between names and ids.
    if (epoch === 0) known.version = isById ? TOPIC_IDS_FROM + this.below(6) : 7 + this.below(6)
    const version = this.chance(0.03) ? (isById ? 12 : TOPIC_IDS_FROM) : known.version
    const partitions = () =>
      this.#some(3, () => ({
        partition: this.#partition(),
        currentLeaderEpoch: this.#epoch(),
        fetchOffset: this.#offset(),
        lastFetchedEpoch: this.#epoch(),
        partitionMaxBytes: 1 << 20,
      }))
    const isFirst = epoch === 0
    const topics =
      isFirst || this.chance(0.4)
        ? this.#some(2, () => ({ ...this.#anyTopic(), partitions: uniqueBy(partitions(), 'partition') }))
        : []
    const forgotten =
      !isFirst && this.chance(0.2) ? [{ ...this.#anyTopic(), partitions: [this.below(PARTITIONS_MAX)] }] : []
    const request = {
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: 1 << 24,
      isolationLevel: this.below(2),
      sessionEpoch: this.chance(0.04) ? this.below(4) - 1 : epoch,
      topics: uniqueBy(topics, isById ? 'label' : 'name'),
      forgotten,
    }
    return { api: apis.fetch, version, request, session: this.chance(0.03) ? 'none' : session }
  }
}

function uniqueBy<Item>(items: Item[], key: keyof Item): Item[] {
  return [...new Map(items.map((each) => [each[key], each])).values()]
}
