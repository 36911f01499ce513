// A member of a share group without a client library. It heartbeats, and has a session with the leader of each assigned
// partition.
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { AcknowledgeType } from '../../../src/base/model/acknowledge-type.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { Uuid } from '../../../src/base/model/uuid.ts'
import { shareGroupHeartbeatApi } from '../../../src/base/wire/generated/76-share-group-heartbeat.ts'
import { type Client, RefusedError, throwIfError } from '../../../src/client/client.ts'
import {
  acquiredRecords,
  type ShareFetchOptions,
  type SharePartitionRequest,
} from '../../../src/client/share-requests.ts'
import { leadersOf } from '../../kit/admin.ts'
import type { Cluster } from '../../kit/cluster.ts'
import { ShareSession } from '../../kit/share-client.ts'
import { coordinatorOf } from '../lib/cluster-admin.ts'
import type { Delivery, Ledger } from './ledger.ts'

export const GROUP = 'workers'
export const TOPIC = 'jobs'
const RETRY_MS = 100

export interface Work {
  readonly cluster: Cluster
  readonly ledger: Ledger
  /** Counts the errors that workers have retried after. */
  readonly errors: Map<string, number>
  readonly fetching?: ShareFetchOptions
  /** How long a worker holds the records of a fetch. */
  readonly workMs?: number
  /** Returns the type of the acknowledgement. The default is to accept. */
  decide?(delivery: Delivery): number
}

export class Worker {
  readonly #work: Work
  readonly #memberId = randomBytes(16).toString('base64url')
  readonly #clients = new Set<Client>()
  readonly #held = new Set<Delivery>()
  #assigned: SharePartitionRequest[] = []
  #leaders: number[] = []
  #epoch = 0
  #isEnded = false

  constructor(work: Work) {
    this.#work = work
    void this.#repeat(() => this.#heartbeat())
    for (const id of work.cluster.ids) void this.#repeat(() => this.#consume(id))
  }

  /** Its connections end without a word, as those of a killed process do. */
  kill(): void {
    this.#isEnded = true
    for (const delivery of this.#held) delivery.heldUntilMs = 0
    for (const client of this.#clients) client.close()
  }

  /** It falls silent with its connections open, as if its host had lost power. */
  hang(): void {
    this.#isEnded = true
  }

  async #repeat(action: () => Promise<void>): Promise<void> {
    const { errors } = this.#work
    while (!this.#isEnded) {
      await action().catch((error: Error) => {
        const kind = error instanceof RefusedError ? error.message : error.name
        if (!this.#isEnded) errors.set(kind, (errors.get(kind) ?? 0) + 1)
      })
      await sleep(RETRY_MS)
    }
  }

  async #connected(id: number, action: (client: Client) => Promise<void>): Promise<void> {
    const client = await this.#work.cluster.connect(id)
    this.#clients.add(client)
    try {
      await action(client)
    } finally {
      if (!this.#isEnded) {
        this.#clients.delete(client)
        client.close()
      }
    }
  }

  async #heartbeat(): Promise<void> {
    const { cluster } = this.#work
    const coordinator = await coordinatorOf(cluster, cluster.brokers[0]!, GROUP)
    if (!cluster.brokers.includes(coordinator)) return
    await this.#connected(coordinator, async (client) => {
      for (let isFull = true; !this.#isEnded; isFull = false) {
        const { errorCode, memberEpoch, assignment, heartbeatIntervalMs } = await client.request(
          shareGroupHeartbeatApi,
          {
            groupId: GROUP,
            memberId: this.#memberId,
            memberEpoch: this.#epoch,
            rackId: null,
            subscribedTopicNames: isFull ? [TOPIC] : null,
          },
        )
        if (errorCode === ErrorCode.UnknownMemberId || errorCode === ErrorCode.FencedMemberEpoch) this.#epoch = 0
        throwIfError(errorCode, 'heartbeat')
        this.#epoch = memberEpoch
        this.#assigned = assignment?.topicPartitions.flatMap(partitionsIn) ?? this.#assigned
        this.#leaders = await leadersOf(client, TOPIC)
        await sleep(heartbeatIntervalMs)
      }
    })
  }

  /** One session, until the partitions of this broker change or anything fails. */
  async #consume(id: number): Promise<void> {
    const { cluster, fetching } = this.#work
    const wanted = () => this.#assigned.filter(({ partition }) => this.#leaders[partition] === id)
    const partitions = wanted()
    if (partitions.length === 0 || !cluster.brokers.includes(id)) return
    const { pid } = cluster.processOf(id)
    await this.#connected(id, async (client) => {
      const session = new ShareSession(client, GROUP, this.#memberId)
      while (!this.#isEnded && JSON.stringify(wanted()) === JSON.stringify(partitions)) {
        const sentMs = performance.now()
        const response = await session.fetch(session.epoch === 0 ? partitions : [], { maxWaitMs: 500, ...fetching })
        throwIfError(response.errorCode, 'fetch')
        const deliveries = response.partitions.flatMap((row) =>
          acquiredRecords(row).map(({ offset, key, value, deliveryCount }) => ({
            partition: row.partition,
            offset,
            key: key && textOf(key),
            value: textOf(value!),
            deliveryCount,
            leader: pid,
            heldUntilMs: sentMs + response.lockMs,
          })),
        )
        if (deliveries.length > 0) await this.#process(session, partitions, deliveries)
        for (const { errorCode } of response.partitions) throwIfError(errorCode, 'fetch')
      }
    })
  }

  async #process(
    session: ShareSession,
    partitions: readonly SharePartitionRequest[],
    deliveries: Delivery[],
  ): Promise<void> {
    const { ledger, workMs = 0, decide = () => AcknowledgeType.Accept } = this.#work
    for (const delivery of deliveries) {
      ledger.onDelivered(delivery)
      this.#held.add(delivery)
    }
    const decided = deliveries.map((delivery) => ({ delivery, type: decide(delivery) }))
    if (workMs > 0) await sleep(workMs)
    if (this.#isEnded) return
    for (const { delivery, type } of decided) ledger.onSent(delivery, type)
    const rows = partitions.map((row) => ({
      ...row,
      acknowledgements: decided
        .filter(({ delivery }) => delivery.partition === row.partition)
        .map(({ delivery: { offset }, type }) => ({
          firstOffset: offset,
          lastOffset: offset,
          acknowledgeTypes: [type],
        })),
    }))
    const response = await session
      .acknowledge(rows.filter(({ acknowledgements }) => acknowledgements.length > 0))
      .finally(() => {
        for (const delivery of deliveries) {
          delivery.heldUntilMs = 0
          this.#held.delete(delivery)
        }
      })
    throwIfError(response.errorCode, 'acknowledge')
    const confirmed = response.partitions
      .filter(({ errorCode }) => errorCode === ErrorCode.None)
      .map(({ partition }) => partition)
    for (const { delivery, type } of decided)
      if (confirmed.includes(delivery.partition)) ledger.onConfirmed(delivery, type)
    for (const { errorCode } of response.partitions) throwIfError(errorCode, 'acknowledge')
  }
}

function partitionsIn({ topicId, partitions }: { topicId: Uuid; partitions: number[] }): SharePartitionRequest[] {
  return partitions.map((partition) => ({ topicId, partition }))
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString()
}
