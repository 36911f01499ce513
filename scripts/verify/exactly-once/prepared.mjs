// Kills a node while a transaction is decided there and not over: its PREPARE… is in the log, and a marker is not.
//
// On one node a transaction stays in this state for a single sync. A request to the coordinator is mostly too late. So a waiting fetch
// reads the PREPARE… from the log.
import { setTimeout as sleep } from 'node:timers/promises'
import { apis, ConnectionError, fetchRecords, RefusedError } from '../../../dist/client/index.js'
import { readStateRecord } from '../../../dist/coordinator/transactions/transaction-records.js'
import { Status } from '../../../dist/coordinator/transactions/transaction-state.js'
import { partitionsBy } from '../lib/cluster-admin.mjs'

const STATES = '__transaction_state'
const LATEST = -1
const WAIT_MS_MAX = 2000
const REQUEST_MS_MAX = 60_000

export class PreparedKills {
  #cluster
  /** When a node was killed, and the ids that it had prepared just before. */
  #kills = []

  constructor(cluster) {
    this.#cluster = cluster
  }

  /** Resolves to the node: the first that has something prepared, or `preferred` if none has for a while. */
  async kill(preferred) {
    const watches = []
    for (const [partition, { leader }] of (await partitionsBy(this.#cluster, preferred, STATES)).entries()) {
      if (leader >= 0)
        watches.push({ id: leader, partition, client: await this.#cluster.connect(leader, REQUEST_MS_MAX) })
    }
    const found = await Promise.race([...watches.map(nextPrepared), sleep(WAIT_MS_MAX, null)])
    const id = found?.id ?? preferred
    const atMs = Date.now()
    await this.#cluster.kill(id)
    if (found !== null) this.#kills.push({ atMs, transactionalIds: found.transactionalIds })
    for (const { client } of watches) client.close()
    return id
  }

  /**
   * How many kills came between a PREPARE… and the last marker, as the log has it. COMPLETE… is written when the last marker is, and a
   * coordinator that did not get there sends all of them again.
   */
  async count() {
    const endings = await this.#endings()
    const isWithin = ({ atMs, transactionalIds }) =>
      endings.some(
        ({ transactionalId, preparedMs, completedMs }) =>
          preparedMs <= atMs && atMs < completedMs && transactionalIds.includes(transactionalId),
      )
    return this.#kills.filter(isWithin).length
  }

  async #endings() {
    const endings = []
    const [id] = this.#cluster.brokers
    for (const [partition, { leader }] of (await partitionsBy(this.#cluster, id, STATES)).entries()) {
      const prepared = new Map()
      for (const { key, value, timestampMs } of await this.#allRecords(leader, partition)) {
        const { transactionalId, state } = readStateRecord(key, value)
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

  async #allRecords(leader, partition) {
    const client = await this.#cluster.connect(leader, REQUEST_MS_MAX)
    const all = []
    for (let next = 0; ; next = all.at(-1).offset + 1) {
      const records = await fetchRecords(client, STATES, partition, next)
      if (records.length === 0) break
      all.push(...records)
    }
    client.close()
    return all
  }
}

/** Resolves to the leader and the transactional ids of the partition's next PREPARE… records. Never resolves if the leader is gone. */
async function nextPrepared({ id, partition, client }) {
  try {
    const topics = [
      { name: STATES, partitions: [{ partitionIndex: partition, currentLeaderEpoch: -1, timestamp: LATEST }] },
    ]
    const ends = await client.request(apis.listOffsets, { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 0 })
    for (let next = ends.topics[0].partitions[0].offset; ; ) {
      const records = await fetchRecords(client, STATES, partition, next, WAIT_MS_MAX)
      const states = records.map(({ key, value }) => readStateRecord(key, value))
      const lastStates = new Map(states.map(({ transactionalId, state }) => [transactionalId, state]))
      const transactionalIds = [...lastStates.keys()].filter((each) => isPrepared(lastStates.get(each)))
      if (transactionalIds.length > 0) return { id, transactionalIds }
      next = (records.at(-1)?.offset ?? next - 1) + 1
    }
  } catch (error) {
    if (!(error instanceof ConnectionError || error instanceof RefusedError)) throw error
    return new Promise(() => undefined)
  }
}

function isPrepared(state) {
  return state?.status === Status.PrepareCommit || state?.status === Status.PrepareAbort
}
