// A member's share session with one broker. Each method makes one attempt, and after a failed one the next fetch opens a new session.
import { type Client, throwIfError } from '../client.ts'
import type { Router } from '../routing/router.ts'
import {
  type ShareFetched,
  type ShareFetchOptions,
  type SharePartitionRequest,
  type ShareResult,
  shareAcknowledge,
  shareFetch,
} from '../share-requests.ts'
import type { ShareMember } from './share-member.ts'

const OPENING = 0
const CLOSING = -1

export class ShareSession {
  readonly #member: { readonly groupId: string; readonly memberId: string }
  readonly #router: Router
  readonly #leaderId: number
  #epoch = OPENING
  #partitions: readonly SharePartitionRequest[] = []

  constructor({ groupId, memberId }: ShareMember, router: Router, leaderId: number) {
    this.#member = { groupId, memberId }
    this.#router = router
    this.#leaderId = leaderId
  }

  async fetch(
    partitions: readonly SharePartitionRequest[],
    options: ShareFetchOptions,
  ): Promise<readonly ShareFetched[]> {
    const wanted = new Set(partitions.map(nameOf))
    const forgotten = this.#epoch === OPENING ? [] : this.#partitions.filter((each) => !wanted.has(nameOf(each)))
    this.#partitions = partitions
    return this.#send((leader, epoch) =>
      leader.request(shareFetch, { ...this.#member, ...options, epoch, partitions, forgotten }),
    )
  }

  /** Throws a `RefusedError` also for the error of one partition. */
  async acknowledge(partitions: readonly SharePartitionRequest[]): Promise<void> {
    const results = await this.#send((leader, epoch) =>
      leader.request(shareAcknowledge, { ...this.#member, epoch, partitions }),
    )
    for (const { errorCode } of results) throwIfError(errorCode)
  }

  async close(): Promise<void> {
    if (this.#epoch === OPENING) return
    await this.#send((leader) => leader.request(shareAcknowledge, { ...this.#member, epoch: CLOSING, partitions: [] }))
  }

  async #send<Partition>(send: (leader: Client, epoch: number) => Promise<ShareResult<Partition>>) {
    const epoch = this.#epoch
    this.#epoch = OPENING
    // A connection of its own outlasts the move of one partition's leader, which would release the records of the others.
    const address = this.#router.addressOf(this.#leaderId)!
    const response = await this.#router.use(`share ${this.#leaderId} ${this.#member.memberId}`, address, (leader) =>
      send(leader, epoch),
    )
    throwIfError(response.errorCode, response.errorMessage)
    this.#epoch = (epoch % (2 ** 31 - 1)) + 1
    return response.partitions
  }
}

function nameOf({ topicId, partition }: SharePartitionRequest): string {
  return `${topicId}:${partition}`
}
