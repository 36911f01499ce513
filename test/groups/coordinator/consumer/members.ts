// Members of a consumer group on a `Bench`, which send what a client would unless the test says otherwise.

import { writeConsumerProtocolSubscription } from '../../../../src/base/wire/generated/consumer-protocol.ts'
import { Writer } from '../../../../src/base/wire/writer.ts'
import type { ConsumerGroupSettings } from '../../../../src/groups/coordinator/groups/contract.ts'
import { Bench, ORDERS, type Response } from '../harness.ts'
import { CONSUMER_SETTINGS } from '../topics.ts'

export function benchWith(
  settings: Partial<ConsumerGroupSettings> = {},
  bytesMax?: number,
  batchBytesMax = 1_000_000,
): Bench {
  return new Bench({ batchBytesMax, consumerGroup: () => ({ ...CONSUMER_SETTINGS, ...settings }) }, bytesMax)
}

export function heartbeat(bench: Bench, fields: object, version = 1): number {
  return bench.send(68, version, {
    groupId: 'g',
    memberId: 'a',
    memberEpoch: 0,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: -1,
    subscribedTopicNames: null,
    subscribedTopicRegex: null,
    serverAssignor: null,
    topicPartitions: null,
    ...fields,
  })
}

export const JOINING = {
  memberEpoch: 0,
  rebalanceTimeoutMs: 20_000,
  subscribedTopicNames: ['orders'],
  topicPartitions: [],
}

export const owning = (...partitions: number[]) => ({ topicPartitions: [{ topicId: ORDERS, partitions }] })

export class Consumer {
  epoch = 0
  /** The last assignment that it was sent. */
  assignment: { topicId: string; partitions: number[] }[] = []
  last: Response
  readonly #bench: Bench
  readonly #identity: object

  constructor(bench: Bench, memberId: string, fields: { instanceId?: string; [field: string]: unknown } = {}) {
    this.#bench = bench
    this.#identity = { memberId, instanceId: fields.instanceId ?? null }
    this.beat({ ...JOINING, ...fields })
  }

  get partitions(): number[] {
    return this.assignment.flatMap(({ partitions }) => partitions)
  }

  beat(fields: object = {}): Response {
    this.last = this.#bench.response(heartbeat(this.#bench, { ...this.#identity, memberEpoch: this.epoch, ...fields }))
    if (this.last?.errorCode === 0) {
      this.epoch = this.last.memberEpoch
      this.assignment = this.last.assignment?.topicPartitions ?? this.assignment
    }
    return this.last
  }

  /** Reports that it owns exactly its assignment. */
  confirm(): Response {
    return this.beat({ topicPartitions: this.assignment })
  }
}

export function settle(...members: Consumer[]): void {
  for (let round = 0; round < 3; round++) for (const member of members) member.confirm()
}

export function describeGroup(bench: Bench, onlyHistory = false, groupId = 'g'): Response {
  return bench.request(69, 1, { groupIds: [groupId], includeAuthorizedOperations: false, onlyHistory }).groups[0]
}

/** The types of the log's records from an index on. A tombstone's is negative. */
export function recordTypes(bench: Bench, from = 0): number[] {
  return bench.log.slice(from).map(({ key, value }) => (value === null ? -key[1]! : key[1]!))
}

/** A classic member's subscription in the version that has its owned partitions. */
export function classicSubscription(topics: string[], owned: number[] = []): Uint8Array {
  const writer = new Writer()
  writer.writeInt16(3)
  const ownedPartitions = owned.length === 0 ? [] : [{ topic: 'orders', partitions: owned }]
  writeConsumerProtocolSubscription(writer, 3, {
    topics,
    userData: null,
    ownedPartitions,
    generationId: -1,
    rackId: null,
  })
  return writer.written().slice()
}
