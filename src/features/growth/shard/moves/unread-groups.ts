// Finds a group that still needs the moved keys of a parent: it has yet to read them, or to begin behind their copy.
//
// Owner: the shard that leads the parent. A group that is missed here loses nothing. It reads the children's copy, and
// so gets some records twice.

import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { OFFSETS_TOPIC } from '../../../../base/model/ids.ts'
import { ZERO_UUID } from '../../../../base/model/uuid.ts'
import { offsetFetchCodec } from '../../../../base/wire/generated/09-offset-fetch.ts'
import { listGroupsCodec } from '../../../../base/wire/generated/16-list-groups.ts'
import { type Brokers, inVersion } from '../../../../server/shard/inter-broker/broker-requests.ts'
import type { ShardCore } from '../../../../server/shard/shard-core.ts'
import type { PartitionLog } from '../../../../storage/log/partition-log.ts'
import { BY_NAME_VERSION } from '../../../../storage/upkeep/retention-holds.ts'
import { releasedUpTo } from '../../metadata/growths.ts'
import type { GrowthStep } from '../../model/growth.ts'
import { childrenOfParent } from '../../model/key-moves.ts'
import type { FoundOffset, OffsetRange } from '../parent-calls.ts'

/** A coordinator handles a request in one turn. */
const GROUPS_PER_REQUEST = 200

export interface UnreadGroupsOptions extends Pick<ShardCore, 'image'> {
  readonly toBrokers: Brokers
  readonly nextRecord: (log: PartitionLog, range: OffsetRange) => Promise<FoundOffset>
}

export class UnreadGroups {
  readonly #log: PartitionLog
  readonly #options: UnreadGroupsOptions
  /** The group that was found last. While it stays behind, the others are not looked at. */
  #slow: { readonly brokerId: number; readonly groupId: string } | null = null

  constructor(log: PartitionLog, options: UnreadGroupsOptions) {
    this.#log = log
    this.#options = options
  }

  /** Resolves to false also if a coordinator does not respond. */
  async haveAllPassed(step: GrowthStep): Promise<boolean> {
    const { image, toBrokers } = this.#options
    const slow = this.#slow
    this.#slow = null
    if (slow !== null && !(await this.#havePassed(slow.brokerId, [slow.groupId], step))) return false

    for (const brokerId of new Set(image.topics.internalPartitions(OFFSETS_TOPIC).map(({ leader }) => leader))) {
      const listed = await toBrokers.send(brokerId, listGroupsCodec, { statesFilter: [], typesFilter: [] })
      if (listed?.errorCode !== ErrorCode.None) return false
      const groupIds = listed.groups.filter(({ groupType }) => groupType !== 'share').map(({ groupId }) => groupId)
      for (let i = 0; i < groupIds.length; i += GROUPS_PER_REQUEST)
        if (!(await this.#havePassed(brokerId, groupIds.slice(i, i + GROUPS_PER_REQUEST), step))) return false
    }
    return true
  }

  async #havePassed(brokerId: number, groupIds: readonly string[], step: GrowthStep): Promise<boolean> {
    const { image, toBrokers, nextRecord } = this.#options
    const { topic: name, topicId, partition: parent } = this.#log.identity
    const cut = step.cuts[parent]!
    const topics = [{ name, topicId: ZERO_UUID, partitionIndexes: [parent, ...childrenOfParent(step, parent)] }]
    const groups = groupIds
      .filter((groupId) => releasedUpTo(image, topicId, groupId) <= step.from)
      .map((groupId) => ({ groupId, memberId: null, memberEpoch: -1, topics }))
    if (groups.length === 0) return true

    const request = { groupId: '', topics: null, groups, requireStable: false }
    const response = await toBrokers.send(brokerId, inVersion(offsetFetchCodec, BY_NAME_VERSION), request)
    if (response === null || response.groups.some(({ errorCode }) => errorCode !== ErrorCode.None)) return false

    for (const { groupId, topics } of response.groups) {
      // The partitions are in the order of the request.
      const [fromOffset = -1, ...inChildren] = topics[0]?.partitions.map(({ committedOffset }) => committedOffset) ?? []
      if (fromOffset < 0) continue
      const isBehindCopy = inChildren.every((offset) => offset >= cut)
      if (isBehindCopy && (await nextRecord(this.#log, { fromOffset, toOffset: cut })).offset >= cut) continue
      this.#slow = { brokerId, groupId }
      return false
    }
    return true
  }
}
