// Kills a node while one of its transactions is in PrepareCommit or PrepareAbort, before the last marker is written.
//
// On a single node that state lasts for one fsync, so a request to the coordinator usually comes too late. A
// long-polling fetch from `__transaction_state` sees it in time.

import { setTimeout as sleep } from 'node:timers/promises'
import { LATEST } from '../../../src/base/model/offset-marks.ts'
import * as apis from '../../../src/client/apis.ts'
import type { Client } from '../../../src/client/client.ts'
import { RefusedError } from '../../../src/client/client.ts'
import { ConnectionError } from '../../../src/client/connection.ts'
import type { FetchedRecord } from '../../../src/client/records.ts'
import { fetchRecords } from '../../../src/client/records.ts'
import { readStateRecord } from '../../../src/groups/coordinator/transactions/transaction-records.ts'
import { Status, type TransactionState } from '../../../src/groups/coordinator/transactions/transaction-state.ts'
import type { Cluster } from '../../kit/cluster.ts'
import { leadersBy } from '../lib/cluster-admin.ts'

const STATE_TOPIC = '__transaction_state'
const WAIT_MS = 2000
const REQUEST_TIMEOUT_MS = 60_000

export class PreparedKills {
  #cluster
  /** The time of each kill, and the transactional ids that were prepared just before it. */
  readonly #kills: { atMs: number; transactionalIds: string[] }[] = []

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Kills the first node that prepares a transaction, or `preferred` if none does soon. Resolves to its id. */
  async kill(preferred: number): Promise<number> {
    const watches = []
    for (const [partition, leader] of (await leadersBy(this.#cluster, preferred, STATE_TOPIC)).entries()) {
      if (leader >= 0)
        watches.push({ id: leader, partition, client: await this.#cluster.connect(leader, REQUEST_TIMEOUT_MS) })
    }
    const found = await Promise.race([...watches.map(nextPrepared), sleep(WAIT_MS, null)])
    const id = found?.id ?? preferred
    const atMs = Date.now()
    await this.#cluster.kill(id)
    if (found !== null) this.#kills.push({ atMs, transactionalIds: found.transactionalIds })
    for (const { client } of watches) client.close()
    return id
  }

  /**
   * Counts the kills that fell between a Prepare record and its Complete record. The coordinator writes that after the
   * last marker; one that did not get so far sends all markers again.
   */
  async count() {
    const endings = await this.#endings()
    return this.#kills.filter(({ atMs, transactionalIds }) =>
      endings.some(
        ({ transactionalId, preparedMs, completedMs }) =>
          preparedMs <= atMs && atMs < completedMs && transactionalIds.includes(transactionalId),
      ),
    ).length
  }

  async #endings() {
    const endings = []
    const id = this.#cluster.brokers[0]!
    for (const [partition, leader] of (await leadersBy(this.#cluster, id, STATE_TOPIC)).entries()) {
      const prepared = new Map<string, number>()
      for (const { key, value, timestampMs } of await this.#allRecords(leader, partition)) {
        const { transactionalId, state } = readStateRecord(key!, value)!
        if (state === null) continue
        const preparedMs = prepared.get(transactionalId)
        if (isPrepared(state)) prepared.set(transactionalId, preparedMs ?? timestampMs)
        else if (preparedMs !== undefined) {
          endings.push({ transactionalId, preparedMs, completedMs: timestampMs })
          prepared.delete(transactionalId)
        }
      }
    }
    return endings
  }

  async #allRecords(leader: number, partition: number) {
    const client = await this.#cluster.connect(leader, REQUEST_TIMEOUT_MS)
    const all: FetchedRecord[] = []
    for (let next = 0; ; next = all.at(-1)!.offset + 1) {
      const records = await fetchRecords(client, STATE_TOPIC, partition, next)
      if (records.length === 0) break
      all.push(...records)
    }
    client.close()
    return all
  }
}

/**
 * Resolves to the leader and the transactional ids of the partition's next Prepare records. Never resolves if the
 * leader is gone.
 */
async function nextPrepared({ id, partition, client }: { id: number; partition: number; client: Client }) {
  try {
    const topics = [
      { name: STATE_TOPIC, partitions: [{ partitionIndex: partition, currentLeaderEpoch: -1, timestamp: LATEST }] },
    ]
    const ends = await client.request(apis.listOffsets, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 0 })
    for (let next = ends.topics[0]!.partitions[0]!.offset; ;) {
      const records = await fetchRecords(client, STATE_TOPIC, partition, next, WAIT_MS)
      const states = records.map(({ key, value }) => readStateRecord(key!, value)!)
      const lastStates = new Map(states.map(({ transactionalId, state }) => [transactionalId, state]))
      const transactionalIds = [...lastStates.keys()].filter((each) => isPrepared(lastStates.get(each)))
      if (transactionalIds.length > 0) return { id, transactionalIds }
      next = (records.at(-1)?.offset ?? next - 1) + 1
    }
  } catch (error) {
    if (!(error instanceof ConnectionError || error instanceof RefusedError)) throw error
    return new Promise<never>(() => undefined)
  }
}

function isPrepared(state: TransactionState | null | undefined): boolean {
  return state?.status === Status.PrepareCommit || state?.status === Status.PrepareAbort
}
