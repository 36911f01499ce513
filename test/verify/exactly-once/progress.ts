// Polls the committed offsets of a group, also while nodes are killed.

import { setTimeout as sleep } from 'node:timers/promises'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import * as apis from '../../../src/client/apis.ts'
import type { Client } from '../../../src/client/client.ts'
import { ConnectionError } from '../../../src/client/connection.ts'
import type { Cluster } from '../../kit/cluster.ts'
import { coordinatorOf } from '../lib/cluster-admin.ts'

const POLL_MS = 20
const STALL_TIMEOUT_MS = 240_000

export class Progress {
  #cluster
  #group
  #request
  #client: Client | null = null
  /** The sum of the committed offsets. */
  committed = 0

  constructor(cluster: Cluster, group: string, topic: string, partitions: number) {
    this.#cluster = cluster
    this.#group = group
    const partitionIndexes = Array.from({ length: partitions }, (_, i) => i)
    const topics = [{ name: topic, topicId: ZERO_UUID, partitionIndexes }]
    const groups = [{ groupId: group, memberId: null, memberEpoch: -1, topics }]
    this.#request = { groupId: '', topics: null, groups, requireStable: false }
  }

  /** Resolves when `count` records are committed, or `isOver` returns true. Rejects if the offsets stop advancing. */
  async reaches(count: number, isOver = () => false) {
    let advancedMs = performance.now()
    while (this.committed < count && !isOver()) {
      const before = this.committed
      await this.poll()
      if (this.committed > before) advancedMs = performance.now()
      if (performance.now() - advancedMs > STALL_TIMEOUT_MS) {
        throw new Error(`${this.committed} records are committed, with no progress for ${STALL_TIMEOUT_MS / 1000} s`)
      }
      await sleep(POLL_MS)
    }
  }

  /** Sends one OffsetFetch. `committed` does not change if no coordinator responds. */
  async poll() {
    try {
      this.#client ??= await this.#connect()
      if (this.#client === null) return
      const { groups } = await this.#client.request(apis.offsetFetch, this.#request)
      const { errorCode, topics } = groups[0]!
      if (errorCode === 0) {
        const offsets = topics.flatMap(({ partitions }) => partitions.map(({ committedOffset }) => committedOffset))
        this.committed = offsets.reduce((sum, offset) => sum + Math.max(0, offset), 0)
      } else this.#disconnect()
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error
      this.#disconnect()
    }
  }

  async #connect() {
    const [id] = this.#cluster.brokers
    if (id === undefined) return null
    const coordinator = await coordinatorOf(this.#cluster, id, this.#group)
    return this.#cluster.brokers.includes(coordinator) ? this.#cluster.connect(coordinator) : null
  }

  #disconnect() {
    this.#client?.close()
    this.#client = null
  }
}
