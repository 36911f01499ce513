// One member's share session on one broker. It joins no group, since a partition's leader does not check that.
import { Client, type ClientOptions } from '../../src/client/client.ts'
import {
  acquiredRecords,
  type ShareFetched,
  type ShareFetchOptions,
  type SharePartitionRequest,
  type ShareRequest,
  type ShareResult,
  shareAcknowledge,
  shareFetch,
} from '../../src/client/share-requests.ts'

type Overrides = Partial<ShareRequest>

export class ShareSession {
  readonly client: Client
  readonly groupId: string
  readonly memberId: string
  /** The epoch of the next request. */
  epoch = 0

  static async connect(port: number, groupId: string, memberId: string, options?: ClientOptions) {
    return new ShareSession(await Client.connect({ host: '127.0.0.1', port }, options), groupId, memberId)
  }

  constructor(client: Client, groupId: string, memberId: string) {
    this.client = client
    this.groupId = groupId
    this.memberId = memberId
  }

  /** The partitions join the session, and may carry acknowledgements. */
  fetch(partitions: readonly SharePartitionRequest[] = [], options: ShareFetchOptions & Overrides = {}) {
    return this.client.request(shareFetch, { ...this.#next(partitions, options), ...options })
  }

  acknowledge(partitions: readonly SharePartitionRequest[], options: Overrides = {}) {
    return this.client.request(shareAcknowledge, { ...this.#next(partitions, options), ...options })
  }

  /** Ends the session, and leaves the connection open. */
  close(partitions: readonly SharePartitionRequest[] = []) {
    this.epoch = 0
    return this.acknowledge(partitions, { epoch: -1 })
  }

  /** Resolves to the counts of the group's records on these partitions. */
  async counts(partitions: readonly SharePartitionRequest[]) {
    const request = { groupId: this.groupId, memberId: null, epoch: 0, partitions, onlyCounts: true }
    return (await this.client.request(shareAcknowledge, request)).partitions
  }

  #next(partitions: readonly SharePartitionRequest[], { epoch }: Overrides): ShareRequest {
    return { groupId: this.groupId, memberId: this.memberId, epoch: epoch ?? this.epoch++, partitions }
  }
}

/** Acknowledges a range of a partition with one type, or with one for each offset. */
export function acknowledged(
  { topicId, partition }: SharePartitionRequest,
  firstOffset: number,
  lastOffset: number,
  ...acknowledgeTypes: number[]
): SharePartitionRequest {
  return { topicId, partition, acknowledgements: [{ firstOffset, lastOffset, acknowledgeTypes }] }
}

/** Acknowledges all that a fetch has acquired. */
export function allOf({ partitions }: ShareResult<ShareFetched>, type: number): SharePartitionRequest[] {
  return partitions
    .filter(({ acquired }) => acquired.length > 0)
    .map(({ topicId, partition, acquired }) => ({
      topicId,
      partition,
      acknowledgements: acquired.map(({ firstOffset, lastOffset }) => ({
        firstOffset,
        lastOffset,
        acknowledgeTypes: [type],
      })),
    }))
}

export function recordsOf({ partitions }: ShareResult<ShareFetched>) {
  return partitions.flatMap((each) => acquiredRecords(each).map((record) => ({ ...record, partition: each.partition })))
}
