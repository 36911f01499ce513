// Members of consumer groups, of both protocols. Each reads its partitions slowly, and commits what it has handled.

import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import { assignmentBytes, readAssignment } from '../../../../src/base/wire/consumer-protocol.ts'
import { consumerGroupHeartbeatApi } from '../../../../src/base/wire/generated/68-consumer-group-heartbeat.ts'
import {
  type ClientApi,
  fetch,
  heartbeat,
  joinGroup,
  offsetCommit,
  offsetFetch,
  syncGroup,
} from '../../../../src/client/apis.ts'
import { fetchRequest } from '../../../../src/client/record-requests.ts'
import { uuid } from '../../../cluster/metadata/records.ts'
import { subscription } from '../../../groups/coordinator/harness.ts'
import type { KeyOrder } from '../../../kit/key-order.ts'
import { Caller } from '../../../simulation/cluster/clients.ts'
import { batchesIn } from '../../../simulation/storage/scan.ts'
import type { GrowthPlay } from './play.ts'

export const SESSION_MS = 2000
const REBALANCE_MS = 1200

export interface SimulatedGroup {
  readonly id: string
  readonly order: KeyOrder
  /** The group has committed before the growth. Its members would begin at the end where they get no offset. */
  readonly isEarly: boolean
  /** The most records that a member handles in one partition before it commits, while it lags. */
  readonly pollRecordsMax: number
}

abstract class Member {
  protected readonly play: GrowthPlay
  protected readonly group: SimulatedGroup
  protected memberId = ''
  /** The generation or the member epoch. */
  protected epoch = 0
  /** The position in each assigned partition, or -1 until it is fetched. */
  protected positions = new Map<number, number>()
  /** The number of partitions that the member has last heard of. */
  protected partitionCount: number
  readonly #caller: Caller
  /** The offsets that the member has fetched or committed. */
  readonly #committed = new Map<number, number>()

  constructor(play: GrowthPlay, group: SimulatedGroup, place: number) {
    this.play = play
    this.group = group
    this.partitionCount = play.topic.partitionCount
    this.#caller = new Caller(play.world, place, () => this.#refresh())
  }

  /** Resolves to whether the member may read its partitions. */
  protected abstract keepMembership(): Promise<boolean>

  async run(): Promise<void> {
    const { world } = this.play
    while (!world.isOver) {
      if (await this.keepMembership()) await this.#poll()
      await world.sleep(50 + world.chance() * 250)
    }
  }

  protected async call<Request, Response>(api: ClientApi<Request, Response>, request: Request) {
    const coordinator = this.play.world.leaderOf('__consumer_offsets', 0)
    return coordinator < 0 ? null : this.#caller.request(coordinator, api, request)
  }

  protected assign(partitions: readonly number[]): void {
    this.positions = new Map(partitions.map((partition) => [partition, this.positions.get(partition) ?? -1]))
  }

  async #poll(): Promise<void> {
    if ([...this.positions.values()].includes(-1) && !(await this.#fetchPositions())) return
    await Promise.all([...this.positions.keys()].map((partition) => this.#read(partition)))

    const { name, id } = this.play.topic
    // A member commits only where it has handled something, as librdkafka does.
    const partitions = [...this.positions]
      .filter(([partition, position]) => position !== this.#committed.get(partition))
      .map(([partitionIndex, committedOffset]) => commitOf(partitionIndex, committedOffset))
    if (partitions.length === 0) return
    const response = await this.call(offsetCommit, {
      groupId: this.group.id,
      generationIdOrMemberEpoch: this.epoch,
      memberId: this.memberId,
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics: [{ name, topicId: id, partitions }],
    })
    if (!response?.topics[0]?.partitions.every(({ errorCode }) => errorCode === ErrorCode.None)) return
    for (const { partitionIndex, committedOffset } of partitions) this.#committed.set(partitionIndex, committedOffset)
  }

  async #fetchPositions(): Promise<boolean> {
    const { name, id } = this.play.topic
    const partitionIndexes = [...this.positions].flatMap(([partition, position]) => (position < 0 ? partition : []))
    const topics = [{ name, topicId: id, partitionIndexes }]
    const groups = [{ groupId: this.group.id, memberId: null, memberEpoch: -1, topics }]
    const response = await this.call(offsetFetch, { groupId: '', topics: [], groups, requireStable: true })
    const partitions = response?.groups[0]?.topics[0]?.partitions
    if (partitions === undefined || partitions.some(({ errorCode }) => errorCode !== ErrorCode.None)) return false

    for (const { partitionIndex, committedOffset } of partitions) {
      if (committedOffset < 0 && this.group.isEarly)
        throw new Error(`${this.group.id} has no offset in ${name}-${partitionIndex}, and would skip its records`)
      this.positions.set(partitionIndex, Math.max(0, committedOffset))
      this.#committed.set(partitionIndex, Math.max(0, committedOffset))
    }
    return true
  }

  async #read(partition: number): Promise<void> {
    const { world, topic } = this.play
    const leader = world.leaderOf(topic.name, partition)
    let position = this.positions.get(partition)!
    const request = fetchRequest(topic.name, [[partition, position]], { maxWaitMs: 0 })
    const fetched = leader < 0 ? null : await this.#caller.request(leader, fetch, request)
    const data = fetched?.response.responses.at(0).partitions.at(0)
    // A real consumer would learn of the new leader epoch that comes with each cut.
    if (data?.errorCode !== ErrorCode.None || world.chance() < 0.1) this.#refresh()
    if (data?.errorCode !== ErrorCode.None || data.recordsLength <= 0) return

    const bytes = fetched!.bytes.slice(data.recordsOffset, data.recordsOffset + data.recordsLength)
    let leftCount = world.isHealed ? Number.POSITIVE_INFINITY : this.group.pollRecordsMax
    for (const { values, offsets, lastOffset } of batchesIn(bytes, topic.nameOf(partition))) {
      for (const [i, offset] of offsets.entries()) {
        if (offset < position || leftCount === 0) continue
        leftCount--
        const [key, number] = values[i]!.split(' ')
        this.group.order.add(key!, Number(number), partition, offset)
        position = offset + 1
      }
      // Compaction may have removed the batch's last records, or all of them.
      if (leftCount > 0) position = Math.max(position, lastOffset + 1)
    }
    this.positions.set(partition, position)
    const [disorder] = this.group.order.disordered
    if (disorder !== undefined) throw new Error(`${this.group.id} reads out of order: ${disorder}`)
  }

  #refresh(): void {
    this.partitionCount = Math.max(this.partitionCount, this.play.partitionCountAtAnyBroker())
  }
}

export function commitOf(partitionIndex: number, committedOffset: number) {
  return { partitionIndex, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' }
}

/** It gives up all partitions before it rejoins. As the leader, it also rejoins when it hears of more partitions. */
export class ClassicMember extends Member {
  #isJoined = false
  /** The number of partitions that it has assigned as the leader, or null. */
  #assignedCount: number | null = null

  protected async keepMembership(): Promise<boolean> {
    if (this.#isJoined && (this.#assignedCount ?? this.partitionCount) === this.partitionCount) {
      const response = await this.call(heartbeat, this.#identity)
      if (response === null || !this.#mustRejoin(response.errorCode)) return response?.errorCode === ErrorCode.None
    }
    this.assign([])
    this.#isJoined = await this.#join()
    return this.#isJoined
  }

  get #identity() {
    return { groupId: this.group.id, generationId: this.epoch, memberId: this.memberId, groupInstanceId: null }
  }

  #mustRejoin(error: number): boolean {
    if (error === ErrorCode.UnknownMemberId) this.memberId = ''
    return [ErrorCode.UnknownMemberId, ErrorCode.IllegalGeneration, ErrorCode.RebalanceInProgress].includes(
      error as never,
    )
  }

  async #join(): Promise<boolean> {
    const { name } = this.play.topic
    const metadata = subscription(name)
    const joined = await this.call(joinGroup, {
      ...this.#identity,
      sessionTimeoutMs: SESSION_MS,
      rebalanceTimeoutMs: REBALANCE_MS,
      protocolType: 'consumer',
      protocols: [{ name: 'roundrobin', metadata }],
      reason: null,
    })
    if (joined?.errorCode === ErrorCode.MemberIdRequired) this.memberId = joined.memberId
    if (joined === null || this.#mustRejoin(joined.errorCode) || joined.errorCode !== ErrorCode.None) return false
    this.epoch = joined.generationId

    const { members } = joined
    const all = Array.from({ length: this.partitionCount }, (_, partition) => partition)
    this.#assignedCount = members.length > 0 ? all.length : null
    const assignments = members.map(({ memberId }, i) => {
      const partitions = all.filter((partition) => partition % members.length === i)
      return { memberId, assignment: assignmentBytes([{ topic: name, partitions }], metadata) }
    })
    const protocol = { protocolType: 'consumer', protocolName: 'roundrobin' }
    const synced = await this.call(syncGroup, { ...this.#identity, ...protocol, assignments })
    if (synced === null || this.#mustRejoin(synced.errorCode) || synced.errorCode !== ErrorCode.None) return false
    this.assign(readAssignment(synced.assignment)?.assignedPartitions.flatMap(({ partitions }) => partitions) ?? [])
    return true
  }
}

/** It speaks KIP-848, and sends its whole state in each heartbeat. */
export class ConsumerMember extends Member {
  protected async keepMembership(): Promise<boolean> {
    const { topic, world } = this.play
    this.memberId ||= uuid(world.random() % 1_000_000)
    const partitions = [...this.positions.keys()]
    const response = await this.call(consumerGroupHeartbeatApi, {
      groupId: this.group.id,
      memberId: this.memberId,
      memberEpoch: this.epoch,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: SESSION_MS,
      subscribedTopicNames: [topic.name],
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: partitions.length === 0 ? [] : [{ topicId: topic.id, partitions }],
    })
    if (response?.errorCode === ErrorCode.UnknownMemberId || response?.errorCode === ErrorCode.FencedMemberEpoch) {
      this.epoch = 0
      this.assign([])
    }
    if (response?.errorCode !== ErrorCode.None) return false
    this.epoch = response.memberEpoch
    if (response.assignment !== null)
      this.assign(response.assignment.topicPartitions.flatMap((each) => each.partitions))
    return true
  }
}
