// Creates the topics of a `Cluster`, and finds and moves its leaders. A change is done when every node that can respond
// shows it.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { LATEST } from '../../base/model/offset-marks.ts'
import { PREFERRED_ELECTION } from '../../base/model/protocol-values.ts'
import type { MetadataResponsePartition } from '../../base/wire/generated/03-metadata.ts'
import { electLeadersApi } from '../../base/wire/generated/43-elect-leaders.ts'
import { alterPartitionReassignmentsApi } from '../../base/wire/generated/45-alter-partition-reassignments.ts'
import { topicsOf } from '../../client/admin/topics.ts'
import { createTopics } from '../../client/apis.ts'
import { Client, throwIfError } from '../../client/client.ts'
import { ConnectionError } from '../../client/connection.ts'
import { offsetsAt } from '../../client/offset-requests.ts'
import { addressesIn, lookUpCoordinator, metadataOf } from '../../client/routing/metadata.ts'
import { ignoreTransient, isTransient, retrying } from '../../client/routing/retries.ts'
import type { PasswordLogin } from '../../client/security.ts'
import { type GivenTopic, newTopics } from '../../server/broker/given-topics.ts'
import { HOST, type PlannedNode } from './node-settings.ts'

const PATIENCE_MS = 20_000
const POLL_MS = 10
const timeoutMs = 3000

type Clients = ReadonlyMap<number, Client>

export class Leaders {
  readonly #awake: () => readonly PlannedNode[]
  readonly #sasl: PasswordLogin | undefined

  /** `awake` returns the nodes that run and are not paused. */
  constructor(awake: () => readonly PlannedNode[], sasl: PasswordLogin | undefined) {
    this.#awake = awake
    this.#sasl = sasl
  }

  /** Resolves when every awake node lists all of them. */
  async untilListed(): Promise<void> {
    await this.#until('the nodes do not know each other', async (clients) => {
      const known = await Promise.all([...clients.values()].map((client) => metadataOf(client, [])))
      return known.map(addressesIn).every((listed) => [...clients.keys()].every((id) => listed.has(id))) || null
    })
  }

  async create(given: readonly GivenTopic[]): Promise<void> {
    const topics = newTopics(given).map((topic) => ({ ...topic, numPartitions: topic.partitionCount }))
    if (topics.length === 0) return
    await this.#until('the topics were not created', async (clients) => {
      const response = await first(clients).request(createTopics, { topics, timeoutMs, validateOnly: false })
      for (const { name, errorCode, errorMessage } of response.topics)
        if (errorCode !== ErrorCode.TopicAlreadyExists) throwIfError(errorCode, `${name}: ${errorMessage}`)
      return true
    })
    await this.#until('the topics do not reach every node', async (clients) => {
      const names = topics.map(({ name }) => name)
      return (await viewsOf(clients, names)).every(({ errorCode }) => errorCode === ErrorCode.None) || null
    })
  }

  leaderOf(topic: string, partition: number): Promise<number> {
    return this.#until(
      `${topic}-${partition} has no leader`,
      async (clients) => (await led(clients, topic, partition))?.leaderId ?? null,
    )
  }

  /** The first call creates the coordinators' topic. Resolves to the number of its partitions. */
  coordinatorPartitions(topic: string, keyType: number): Promise<number> {
    return this.#until(`${topic} was not created`, async (clients) => {
      await lookUpCoordinator(first(clients), 'any', keyType).catch(ignoreTransient)
      const known = await viewsOf(clients, [topic])
      return Math.min(...known.map(({ partitions }) => partitions.length)) || null
    })
  }

  /** A node without a replica takes the leader's. Without `to`, another awake replica is chosen. */
  async move(topic: string, partition: number, to?: number): Promise<number> {
    const { leaderId, replicaNodes } = await this.#until(`${topic}-${partition} has no leader`, (clients) =>
      led(clients, topic, partition),
    )
    const awake = this.#awake().map(({ id }) => id)
    const target = to ?? [...replicaNodes, ...awake].find((id) => id !== leaderId && awake.includes(id))
    if (target === undefined || !awake.includes(target))
      throw new Error(
        `${topic}-${partition} cannot move: ${to === undefined ? 'no other node runs' : `node ${to} does not run`}`,
      )
    const replaced = replicaNodes.includes(target) ? target : leaderId
    const replicas = [target, ...replicaNodes.filter((id) => id !== replaced)]
    return this.#until(`node ${target} does not become the leader of ${topic}-${partition}`, async (clients) => {
      if ((await led(clients, topic, partition))?.leaderId === target) return target
      const client = clients.get(target)!
      const topics = [{ name: topic, partitions: [{ partitionIndex: partition, replicas }] }]
      await client.request(alterPartitionReassignmentsApi, { topics, timeoutMs, allowReplicationFactorChange: true })
      const topicPartitions = [{ topic, partitions: [partition] }]
      await client.request(electLeadersApi, { electionType: PREFERRED_ELECTION, topicPartitions, timeoutMs })
      return null
    })
  }

  /** Repeats the attempt until its result is not null. */
  #until<Result>(problem: string, attempt: (clients: Clients) => Promise<Result | null>): Promise<Result> {
    const notYet = new Error('the nodes do not show it yet')
    // A login may fail only because its user has not reached the node yet.
    const mayRetry = (error: unknown) => error === notYet || error instanceof ConnectionError || isTransient(error)
    return retrying({ timeoutMs: PATIENCE_MS, backoffMsMin: POLL_MS, mayRetry }, async () => {
      if (this.#awake().length === 0) throw new Error(`${problem}: no node runs`)
      const options = { timeoutMs, ...(this.#sasl && { sasl: this.#sasl }) }
      const clients = new Map<number, Client>()
      try {
        for (const { id, nodesPort: port } of this.#awake())
          clients.set(id, await Client.connect({ host: HOST, port }, options))
        const result = await attempt(clients)
        if (result === null) throw notYet
        return result
      } finally {
        for (const client of clients.values()) client.close()
      }
    }).catch((cause) => {
      throw mayRetry(cause) ? new Error(`${problem} after ${PATIENCE_MS / 1000} s`, { cause }) : cause
    })
  }
}

function first(clients: Clients): Client {
  return clients.values().next().value!
}

/** Resolves to the topics as each node has them. */
async function viewsOf(clients: Clients, names: readonly string[]) {
  return (await Promise.all([...clients.values()].map((client) => topicsOf(client, names)))).flat()
}

/** Resolves to null unless all nodes name the same leader, and that one serves. */
async function led(clients: Clients, topic: string, partitionIndex: number): Promise<MetadataResponsePartition | null> {
  const views = (await viewsOf(clients, [topic])).map(({ partitions }) => partitions[partitionIndex])
  const view = views.find((each) => each !== undefined)
  if (view === undefined) throw new RangeError(`there is no partition ${topic}-${partitionIndex}`)
  const leader = clients.get(view.leaderId)
  if (leader === undefined || views.some((each) => each?.leaderId !== view.leaderId)) return null
  const [end] = await offsetsAt(leader, [{ topic, partition: partitionIndex }], LATEST, { timeoutMs })
  return end!.errorCode === ErrorCode.None ? view : null
}
