// Random requests about a share group's members and offsets.
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { listGroupsApi } from '../../../src/base/wire/generated/16-list-groups.ts'
import { consumerGroupDescribeApi } from '../../../src/base/wire/generated/69-consumer-group-describe.ts'
import { type Assignment, shareGroupHeartbeatApi } from '../../../src/base/wire/generated/76-share-group-heartbeat.ts'
import { shareGroupDescribeApi } from '../../../src/base/wire/generated/77-share-group-describe.ts'
import { describeShareGroupOffsetsApi } from '../../../src/base/wire/generated/90-describe-share-group-offsets.ts'
import { alterShareGroupOffsetsApi } from '../../../src/base/wire/generated/91-alter-share-group-offsets.ts'
import { deleteShareGroupOffsetsApi } from '../../../src/base/wire/generated/92-delete-share-group-offsets.ts'
import { commit, deleteGroups } from '../../kit/group-client.ts'
import type { Random } from '../../kit/random.ts'
import { type Part, type Side, untilInitialized } from './side.ts'

const MEMBERS = ['a', 'b', 'c', 'd']
const SUBSCRIPTIONS = [['orders'], ['orders'], ['refunds'], ['orders', 'missing'], ['missing'], []]
const TOPICS = ['orders', 'jobs', 'missing']

export const members: Part = {
  async begin(side, groupId) {
    const group = new Group(side, groupId)
    return { send: (random) => group.send(random), end: () => {} }
  },
  reasonOf(theirs, ours) {
    const isOnlyNamed = ours.deleted?.responses[0]?.errorCode === ErrorCode.UnknownTopicOrPartition
    return isOnlyNamed && theirs.deleted?.errorCode === ErrorCode.None && theirs.deleted.responses.length === 0
      ? 'a group that never had state has no offsets to delete: Kafka leaves the topics out, and millrace says so for each'
      : null
  },
}

class Group {
  readonly #side: Side
  readonly #groupId: string
  /** Each member has last heard this. */
  readonly #known = new Map<string, { epoch: number; assignment: Assignment | null }>()
  /**
   * millrace raises the group epoch whenever offsets are altered (KAFKA-20910), so its epochs are compared without
   * these.
   */
  #extraEpochs = 0

  constructor(side: Side, groupId: string) {
    this.#side = side
    this.#groupId = groupId
  }

  send(random: Random): Promise<object> {
    const kind = random.below(24)
    if (kind < 1) return this.#delete()
    if (kind < 3) return this.#describe()
    if (kind < 6) return this.#describeOffsets(random)
    if (kind < 8) return this.#alterOffsets(random)
    if (kind < 10) return this.#deleteOffsets(random)
    if (kind < 11) return this.#asOtherKind()
    return this.#heartbeat(random)
  }

  async #heartbeat(random: Random): Promise<object> {
    const { client } = this.#side
    const groupId = this.#groupId
    const memberId = random.chance(40) ? random.oneOf(['', 'm'.repeat(37)]) : random.oneOf(MEMBERS)
    const known = this.#known.get(memberId) ?? { epoch: 0, assignment: null }
    const near = Math.max(0, known.epoch + (random.chance(5) ? random.oneOf([-2, -1, -1, 1]) : 0))
    const epoch = random.chance(3) ? random.oneOf([0, -1, -1, -1, -1, -1, -1, -2]) : near
    const request = {
      groupId,
      memberId,
      memberEpoch: epoch,
      rackId: random.chance(8) ? random.oneOf(['', 'r1', 'r2']) : null,
      subscribedTopicNames: (epoch === 0) !== random.chance(8) ? random.oneOf(SUBSCRIPTIONS) : null,
    }
    const memberEpoch = epoch > 0 ? epoch + this.#extraEpochs : epoch
    const response = await client.call(shareGroupHeartbeatApi, { ...request, memberEpoch })
    if (response.errorCode !== ErrorCode.None) return { request, response }
    // The broker need not repeat an assignment that the member has, so what counts is the member's assignment
    // afterwards.
    const next = { epoch: this.#plain(response.memberEpoch), assignment: response.assignment ?? known.assignment }
    if (epoch < 0) this.#known.delete(memberId)
    else this.#known.set(memberId, next)
    const [topic = 'missing'] = epoch < 0 ? [] : (request.subscribedTopicNames ?? [])
    if (topic !== 'missing') await untilInitialized(client, groupId, topic)
    return { request, response: { ...response, memberEpoch: next.epoch, assignment: next.assignment } }
  }

  async #describe(): Promise<object> {
    const request = { groupIds: [this.#groupId, ''], includeAuthorizedOperations: true }
    const { groups } = await this.#side.client.call(shareGroupDescribeApi, request)
    const described = groups.map((group) => ({
      ...group,
      groupEpoch: this.#plain(group.groupEpoch),
      assignmentEpoch: group.members.length === 0 ? null : this.#plain(group.assignmentEpoch),
      members: group.members.map((member) => ({ ...member, memberEpoch: this.#plain(member.memberEpoch) })),
    }))
    return { described }
  }

  async #describeOffsets(random: Random): Promise<object> {
    // Kafka retries for half a minute if a topic lacks the partition.
    const topicName = random.oneOf(TOPICS)
    const topics = random.chance(2) ? null : [{ topicName, partitions: topicName === 'orders' ? [0] : [0, 1] }]
    const request = { groups: [{ groupId: this.#groupId, topics }] }
    return { topics, offsets: await this.#side.client.call(describeShareGroupOffsetsApi, request, random.below(2)) }
  }

  async #alterOffsets(random: Random): Promise<object> {
    const { client, isKafka } = this.#side
    const groupId = this.#groupId
    const partitions = [0, 1 + random.below(2)].map((partitionIndex) => ({
      partitionIndex,
      startOffset: random.below(9),
    }))
    const topics = [{ topicName: random.oneOf(TOPICS), partitions }]
    const altered = await client.call(alterShareGroupOffsetsApi, { groupId, topics })
    if (altered.responses[0]?.partitions[0]?.errorCode === ErrorCode.None) {
      if (!isKafka) this.#extraEpochs++
      await untilInitialized(client, groupId, topics[0]!.topicName)
    }
    return { topics, altered }
  }

  async #deleteOffsets(random: Random): Promise<object> {
    const topics = [{ topicName: random.oneOf(TOPICS) }]
    return {
      topics,
      deleted: await this.#side.client.call(deleteShareGroupOffsetsApi, { groupId: this.#groupId, topics }),
    }
  }

  async #delete(): Promise<object> {
    const [removed] = await deleteGroups(this.#side.client, [this.#groupId])
    if (removed!.errorCode === ErrorCode.None) this.#extraEpochs = 0
    return { removed }
  }

  /** A commit would create a classic group under an unused id. */
  async #asOtherKind(): Promise<object> {
    const { client } = this.#side
    const groupId = this.#groupId
    const { groups } = await client.call(listGroupsApi, { statesFilter: [], typesFilter: ['share'] })
    const listed = groups.find((each) => each.groupId === groupId) ?? null
    const request = {
      groupIds: [groupId],
      includeAuthorizedOperations: false,
      onlyHistory: false,
      onlyForecasts: false,
    }
    const { errorCode } = (await client.call(consumerGroupDescribeApi, request)).groups[0]!
    return { listed, errorCode, committed: listed && (await commit(client, groupId, 'orders', { 0: 0 })) }
  }

  #plain(epoch: number): number {
    return epoch > 0 ? epoch - this.#extraEpochs : epoch
  }
}
