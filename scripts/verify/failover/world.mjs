// Three nodes, topics with three replicas, and clients that write and read all the while. `end` says what became of their records.
import { setTimeout as sleep } from 'node:timers/promises'
import { apis } from '../../../dist/client/index.js'
import { electLeadersApi } from '../../../dist/wire/generated/43-elect-leaders.js'
import { fetch, forEachValue, Client as RecordClient } from '../lib/client.mjs'
import { ClientHistory } from '../lib/client-history.mjs'
import { STRESS_SETTINGS, TestCluster } from '../lib/test-cluster.mjs'
import { Producer } from './producer.mjs'
import { Reader } from './reader.mjs'

export { killNodes } from '../lib/node-process.mjs'

export const NODES = 3
const PARTITIONS = 6
/** Between two batches of a producer. */
const PAUSE_MS = 10
const READERS = 2
const POLL_MS = 20
const MEASURE_MS = 2000
const FULL_MS_MAX = 10_000
const GIVE_UP_MS = 60_000
const PREFERRED = 0
const NO_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAA'
const READ_BYTES = 4 << 20
const ORDERS = { name: 'orders', configs: { 'min.insync.replicas': 2 } }

export class World {
  cluster
  producers = []
  /** Nodes that stand still: they are asked for nothing. */
  silent = new Set()
  #readers = []
  #topics
  #histories = new Map()
  #report

  /**
   * `network`: for `TestCluster.start`. `keyBytes`: of each record, to fill segments. Every other producer has five batches in flight,
   * the others one.
   */
  static async begin(
    home,
    report,
    random,
    { topics = [ORDERS], settings = {}, network = {}, pauseMs = PAUSE_MS, keyBytes = 0 } = {},
  ) {
    const world = new World()
    world.#report = report
    world.#topics = topics
    world.cluster = await TestCluster.start(home, { ...STRESS_SETTINGS, ...settings }, network)
    await world.#createTopics()
    for (const { name: topic, isLossy = false } of topics) {
      const history = new ClientHistory()
      world.#histories.set(topic, history)
      for (let partition = 0; partition < PARTITIONS; partition++) {
        const client = { topic, partition, history, random }
        const inFlightMax = partition % 2 === 0 ? 5 : 1
        world.producers.push(new Producer(world.cluster, { ...client, inFlightMax, pauseMs, keyBytes, isLossy }))
        if (partition < READERS && !isLossy) world.#readers.push(new Reader(world.cluster, client))
      }
    }
    await world.untilFull()
    for (const client of [...world.producers, ...world.#readers]) client.run()
    await world.untilAnswered(world.producers)
    return world
  }

  /** Resolves to the quorum's leader and epoch. */
  async quorum() {
    for (;;) {
      const found = await this.#ask((client) => this.cluster.quorumBy(client))
      if (found !== null) return found
      await sleep(POLL_MS)
    }
  }

  /** Resolves to the active controller's node. */
  async controller() {
    return (await this.quorum()).leaderId
  }

  /** Restarts the active controller until node `id` is the one. */
  async moveController(id) {
    for (let active = await this.controller(); active !== id; active = await this.controller()) {
      await this.cluster.stop(active)
      await this.cluster.start(active)
      await this.untilFull()
    }
  }

  /** Returns the lines that running nodes have logged and that match. */
  logLines(pattern) {
    return this.cluster.running.flatMap((id) =>
      this.cluster
        .processOf(id)
        .log.split('\n')
        .filter((line) => pattern.test(line)),
    )
  }

  /** Producers send as fast as they are answered for a while, and from then on half as fast. */
  async runAtHalf() {
    const before = this.#answeredCount
    await sleep(MEASURE_MS)
    const answered = this.#answeredCount - before
    for (const producer of this.producers) producer.pauseMs = (2 * MEASURE_MS * this.producers.length) / answered
    this.#report.say(`${Math.round((answered * 1000) / MEASURE_MS)} batches a second at most; half of it from now on`)
  }

  get #answeredCount() {
    return this.producers.reduce((sum, { answeredCount }) => sum + answeredCount, 0)
  }

  /** { topic, partition, leaderId, leaderEpoch, isrNodes, replicaNodes } of all partitions, as one node knows them. */
  async partitions() {
    const { topics } = await this.#ask((client) =>
      client.request(apis.metadata, {
        topics: this.#topics.map(({ name }) => ({ topicId: NO_TOPIC_ID, name })),
        allowAutoTopicCreation: false,
        includeClusterAuthorizedOperations: false,
        includeTopicAuthorizedOperations: false,
      }),
    )
    return topics.flatMap(({ name, partitions }) => partitions.map((each) => ({ ...each, topic: name })))
  }

  /** Resolves to how long it takes until every partition has a leader and all its replicas in sync. */
  async untilFull() {
    const startedAt = performance.now()
    let lacking = ['all']
    while (lacking.length > 0) {
      const found = await this.partitions()
      lacking = found.filter((each) => each.leaderId < 0 || each.isrNodes.length < NODES)
      if (found.length < this.#topics.length * PARTITIONS) lacking.push('a partition')
      if (lacking.length === 0) break
      if (performance.now() - startedAt > GIVE_UP_MS) {
        const lines = lacking.map(
          (each) => `${each.topic}-${each.partitionIndex} led by ${each.leaderId}, in sync ${each.isrNodes}`,
        )
        throw new Error(`not all replicas are in sync after ${GIVE_UP_MS} ms: ${lines.join('; ')}`)
      }
      await sleep(POLL_MS)
    }
    return performance.now() - startedAt
  }

  /** After the end of a fault. */
  async heal(times) {
    times.push(await this.untilFull())
  }

  checkFull(times) {
    const max = Math.max(...times)
    this.#report.check(
      max <= FULL_MS_MAX,
      `all replicas are in sync again ${max.toFixed(0)} ms after a heal at most (10 s)`,
    )
  }

  /** Resolves when each of the producers was answered after now, by another node than `except`. */
  async untilAnswered(producers, except = null) {
    const counts = new Map(producers.map((each) => [each, each.answeredCount]))
    const startedAt = performance.now()
    const waits = (each) => each.answeredCount === counts.get(each) || each.answeredBy === except
    while (producers.some(waits)) {
      if (performance.now() - startedAt > GIVE_UP_MS) {
        throw new Error(`no answer for ${GIVE_UP_MS} ms: ${producers.filter(waits).map(({ name }) => name)}`)
      }
      await sleep(1)
    }
  }

  /** Each node leads its part again. */
  async balance() {
    await this.#ask((client) =>
      client.request(electLeadersApi, { electionType: PREFERRED, topicPartitions: null, timeoutMs: GIVE_UP_MS }),
    )
  }

  /** Ends the load and holds what clients were told against what is there. */
  async end() {
    const { check, say } = this.#report
    const stopped = await Promise.all(this.producers.map((producer) => producer.stop(GIVE_UP_MS)))
    const open = this.producers.filter((_, i) => !stopped[i]).map(({ name }) => name)
    check(open.length === 0, `every batch was answered at last${open.length === 0 ? '' : `, but not of ${open}`}`)
    await this.untilFull()
    const finals = await this.#readAll()
    await Promise.all(this.#readers.map((reader) => reader.stop()))
    for (const { name, isLossy = false } of this.#topics) {
      const history = this.#histories.get(name)
      const lines = history.anomalies(finals)
      const take = (pattern) => {
        const found = lines.filter((line) => pattern.test(line))
        for (const line of found.slice(0, 5)) say(`  ${line}`)
        return found.length
      }
      const lost = take(/and is lost/)
      const count = history.acknowledgedCount
      if (isLossy) say(`${name}: ${lost} of ${count} acknowledged records lost, as is allowed there`)
      else check(lost === 0, `${name}: ${lost} of ${count} acknowledged records lost`)
      const twice = take(/is there twice/)
      check(twice === 0, `${name}: ${twice} records there twice`)
      const disordered = take(/was sent after/)
      check(disordered === 0, `${name}: ${disordered} records out of order`)
      const others = take(/^(?!.*(and is lost|is there twice|was sent after))/)
      check(others === 0, `${name}: ${others} other things that clients should not see`)
    }
    const troubles = [...this.producers, ...this.#readers].flatMap((client) => client.troubles)
    for (const line of troubles.slice(0, 5)) say(`  ${line}`)
    check(troubles.length === 0, `${troubles.length} errors that clients do not expect`)
  }

  async #readAll() {
    const finals = new Map()
    for (const { topic, partitionIndex, leaderId } of await this.partitions()) {
      const client = await RecordClient.connect(this.cluster.portOf(leaderId), this.cluster.hostOf(leaderId))
      const found = []
      let next = 0
      for (;;) {
        const [{ highWatermark, records }] = await fetch(client, topic, [[partitionIndex, next]], {
          bytesMax: READ_BYTES,
        })
        if (next >= highWatermark) break
        forEachValue(records, (offset, value) => {
          if (offset < next) return
          found.push([offset, value])
          next = offset + 1
        })
      }
      client.close()
      finals.set(`${topic}-${partitionIndex}`, found)
    }
    return finals
  }

  async #createTopics() {
    const topics = this.#topics.map(({ name, configs }) => ({
      name,
      numPartitions: PARTITIONS,
      replicationFactor: NODES,
      assignments: [],
      configs: Object.entries(configs).map(([key, value]) => ({ name: key, value: `${value}` })),
    }))
    const answer = await this.#ask((client) =>
      client.request(apis.createTopics, { topics, timeoutMs: GIVE_UP_MS, validateOnly: false }),
    )
    const refused = answer.topics.find(({ errorCode }) => errorCode !== 0)
    if (refused !== undefined) throw new Error(`${refused.name}: ${refused.errorMessage}`)
  }

  /** Asks any node that answers. */
  async #ask(question) {
    for (let i = 0; ; i++) {
      const speaking = this.cluster.running.filter((each) => !this.silent.has(each))
      const id = speaking[i % speaking.length]
      let client = null
      try {
        client = await this.cluster.connect(id)
        return await question(client)
      } catch (error) {
        if (i >= NODES * 10 || error.name === 'TypeError') throw error
        await sleep(POLL_MS)
      } finally {
        client?.close()
      }
    }
  }
}
