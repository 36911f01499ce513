// How far a group has committed. It is asked again and again, whatever becomes of nodes meanwhile.
import { setTimeout as sleep } from 'node:timers/promises'
import { apis, ConnectionError } from '../../../dist/client/index.js'
import { coordinatorOf } from '../lib/cluster-admin.mjs'

const PAUSE_MS = 20
/** Without any progress. */
const STUCK_MS_MAX = 240_000

export class Progress {
  #cluster
  #group
  #request
  #client = null
  /** Records before the committed positions. */
  committed = 0

  constructor(cluster, group, topic, partitions) {
    this.#cluster = cluster
    this.#group = group
    const partitionIndexes = Array.from({ length: partitions }, (_, i) => i)
    const topics = [{ name: topic, topicId: 'AAAAAAAAAAAAAAAAAAAAAA', partitionIndexes }]
    const groups = [{ groupId: group, memberId: null, memberEpoch: -1, topics }]
    this.#request = { groupId: '', topics: null, groups, requireStable: false }
  }

  /** Resolves when so many records are committed, or when `isOver` returns true. */
  async reaches(count, isOver = () => false) {
    let movedAt = performance.now()
    while (this.committed < count && !isOver()) {
      const before = this.committed
      await this.look()
      if (this.committed > before) movedAt = performance.now()
      if (performance.now() - movedAt > STUCK_MS_MAX) {
        throw new Error(`${this.committed} records are committed, and for ${STUCK_MS_MAX / 1000} s no more`)
      }
      await sleep(PAUSE_MS)
    }
  }

  /** Asks the group's coordinator once for its offsets. `committed` does not change if no coordinator answers. */
  async look() {
    try {
      this.#client ??= await this.#connect()
      if (this.#client === null) return
      const { groups } = await this.#client.request(apis.offsetFetch, this.#request)
      const [{ errorCode, topics }] = groups
      if (errorCode === 0) {
        const offsets = topics.flatMap(({ partitions }) => partitions.map(({ committedOffset }) => committedOffset))
        this.committed = offsets.reduce((sum, offset) => sum + Math.max(0, offset), 0)
      } else this.#forget()
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error
      this.#forget()
    }
  }

  async #connect() {
    const [id] = this.#cluster.brokers
    if (id === undefined) return null
    const coordinator = await coordinatorOf(this.#cluster, id, this.#group)
    return this.#cluster.brokers.includes(coordinator) ? this.#cluster.connect(coordinator) : null
  }

  #forget() {
    this.#client?.close()
    this.#client = null
  }
}
