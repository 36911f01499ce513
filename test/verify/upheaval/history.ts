// One history: every kind of event happens at least once, in an order that the seed draws, while replicas are moving.
//
// Only two losses are excused. A partition whose only whole copy was on a wiped disk loses what it had. And one with
// unclean elections may lose what it took while two of its replicas were failing together.
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { upTo } from '../../apps/node-api/package.ts'
import { createTopics, describeQuorum, listReassignments } from '../../kit/admin.ts'
import { NodeProcess } from '../../kit/node-process.ts'
import { Random } from '../../kit/random.ts'
import { listed } from '../lib/parts.ts'
import type { Report } from '../lib/verify.ts'
import { Load } from './load.ts'
import { PATIENCE_MS, type PartitionState, RackedCluster } from './racked-cluster.ts'

const POLL_MS = 200
/** A new topic that no move has touched after this long may be where it belongs already. */
const MOVE_WAIT_MS = 15_000
/** A cluster is at rest when nothing has changed for several times its `millrace.balance.imbalance.ms`. */
const REST_MS = 15_000
const UNCLEAN = 'unclean.leader.election.enable'

interface TopicFacts {
  readonly factor: number
  readonly isUnclean: boolean
  partitionCount: number
}

export class Upheaval {
  readonly #random: Random
  readonly #report: Report
  readonly #cluster: RackedCluster
  readonly #load: Load
  readonly #topics = new Map<string, TopicFacts>()
  #createdCount = 0
  #leavingId: number | null = null

  constructor(seed: number, report: Report) {
    this.#random = new Random(seed)
    this.#report = report
    this.#cluster = new RackedCluster(report.directory)
    this.#load = new Load(this.#cluster)
  }

  async run(): Promise<void> {
    const { say, check } = this.#report
    await this.#cluster.found()
    await this.#untilSound()
    for (let i = 0; i < 6; i++) await this.#createTopic()

    const events = this.#drawEvents()
    let amidMovesCount = 0
    for (const event of events) {
      const moving = await this.#untilMoving()
      if (moving.length > 0) amidMovesCount++
      say(`${await event(moving)}, with ${moving.length} copies running`)
      await this.#untilSound()
    }
    check(2 * amidMovesCount > events.length, `${amidMovesCount} of ${events.length} events met running copies`)

    await this.#finishRemoval()
    await this.#checkRest()
    const { acknowledgedCount, anomalies } = await this.#load.end()
    check(anomalies.length === 0, `of ${acknowledgedCount} acknowledged records none is lost${listed(anomalies)}`)
    await this.#cluster.close()
  }

  #drawEvents(): ((moving: readonly PartitionState[]) => Promise<string>)[] {
    const faults = [this.#restart, this.#kill, this.#pause, this.#killTwo]
    const changes = [this.#returnEmpty, this.#addBroker, this.#beginRemoval, this.#deleteTopic, this.#growTopic]
    const left = [...faults, ...changes, ...upTo(3).map(() => this.#random.oneOf(faults))]
    return upTo(left.length).map(() => left.splice(this.#random.below(left.length), 1)[0]!.bind(this))
  }

  // --- events -------------------------------------------------------------------------------------------------------

  /** Most faults hit a broker that sends or receives a copy. */
  #victim(moving: readonly PartitionState[]): number {
    const { running } = this.#cluster
    const involved = moving.flatMap(({ leader, replicas, isr }) => [
      leader,
      ...replicas.filter((id) => !isr.includes(id)),
    ])
    const candidates = involved.filter((id) => running.includes(id))
    return this.#random.oneOf(candidates.length === 0 || this.#random.chance(4) ? running : candidates)
  }

  async #restart(moving: readonly PartitionState[]): Promise<string> {
    const id = this.#victim(moving)
    await this.#cluster.stop(id)
    await this.#cluster.start(id)
    return `node ${id} was restarted`
  }

  /** The longest absence makes the node count as lost. */
  async #kill(moving: readonly PartitionState[]): Promise<string> {
    const id = this.#victim(moving)
    const downMs = this.#random.oneOf([0, 3000, 16_000])
    await this.#cluster.kill(id)
    await sleep(downMs)
    await this.#cluster.start(id)
    return `node ${id} was killed for ${downMs / 1000} s`
  }

  /** The longest pause outlasts the session. */
  async #pause(moving: readonly PartitionState[]): Promise<string> {
    const id = this.#victim(moving)
    const pauseMs = this.#random.oneOf([1500, 3000, 12_000])
    await this.#cluster.processOf(id).suspend()
    await sleep(pauseMs)
    this.#cluster.processOf(id).signal('SIGCONT')
    return `node ${id} was paused for ${pauseMs / 1000} s`
  }

  async #killTwo(moving: readonly PartitionState[]): Promise<string> {
    const cluster = this.#cluster
    const first = this.#victim(moving)
    const second = this.#random.oneOf(cluster.running.filter((id) => id !== first))
    const sinceMs = Date.now()
    const before = await cluster.partitions()

    await cluster.kill(first)
    await sleep(this.#random.below(3000))
    await cluster.kill(second)
    await Promise.all([first, second].map((id) => cluster.start(id)))
    await this.#untilSound()

    for (const { topic, partition, replicas } of before) {
      const { isUnclean, factor } = this.#topics.get(topic)!
      if (isUnclean && factor > 1 && replicas.includes(first) && replicas.includes(second))
        this.#load.excuse(topic, partition, sinceMs)
    }
    return `nodes ${first} and ${second} were killed`
  }

  async #returnEmpty(moving: readonly PartitionState[]): Promise<string> {
    const cluster = this.#cluster
    const id = this.#victim(moving)
    await cluster.kill(id)
    const isFenced = async () => (await cluster.partitions()).every(({ leader }) => leader !== id)
    await this.#until(`node ${id} leads nothing`, isFenced)

    // No other broker has a whole copy of a partition that has gone offline.
    const orphans = (await cluster.partitions()).filter(({ leader }) => leader < 0)
    const replicated = orphans.filter(({ topic }) => this.#topics.get(topic)!.factor > 1)
    this.#report.check(replicated.length === 0, `only partitions with a single replica go offline with node ${id}`)
    for (const { topic, partition } of orphans) this.#load.excuse(topic, partition, 0)

    await rm(cluster.dataOf(id), { recursive: true })
    await cluster.join(id)

    // This is the manual's remedy for an offline partition.
    const waiting = new Set(orphans.map(({ topic }) => topic).filter((topic) => !this.#topics.get(topic)!.isUnclean))
    for (const topic of waiting) await cluster.command(`config set --topic ${topic} ${UNCLEAN}=true`)
    await this.#untilSound()
    for (const topic of waiting) await cluster.command(`config delete --topic ${topic} ${UNCLEAN}`)
    return `node ${id} returned empty, and ${orphans.length} partitions had no other whole copy`
  }

  async #addBroker(): Promise<string> {
    await this.#cluster.join(5)
    return 'broker 5 was added'
  }

  /** The command is ended at once, so the controller has to finish the removal through the later events. */
  async #beginRemoval(): Promise<string> {
    const cluster = this.#cluster
    const id = this.#random.oneOf(cluster.running.filter((each) => !cluster.voters.includes(each)))
    const stderrPath = join(cluster.directory, 'remove.stderr')
    const command = new NodeProcess(cluster.commandOf(`cluster remove ${id}`), { stderrPath })
    await command.waitForOutput(/is leaving/)
    await command.kill()
    this.#leavingId = id
    return `the removal of node ${id} was begun`
  }

  async #deleteTopic(moving: readonly PartitionState[]): Promise<string> {
    const topic = this.#topicAmong(moving)
    await this.#load.remove(topic)
    this.#topics.delete(topic)
    await this.#cluster.command(`topic delete ${topic}`)
    return `${topic} was deleted`
  }

  async #growTopic(moving: readonly PartitionState[]): Promise<string> {
    const topic = this.#topicAmong(moving)
    const facts = this.#topics.get(topic)!
    facts.partitionCount += 2
    await this.#cluster.command(`topic alter ${topic} --partitions ${facts.partitionCount} --force`)
    await this.#load.onGrown(topic, facts.partitionCount)

    const added = (await this.#cluster.partitions()).filter(
      (each) => each.topic === topic && each.partition >= facts.partitionCount - 2,
    )
    const hasItsFactor = added.every(({ isr }) => isr.length === facts.factor)
    this.#report.check(hasItsFactor, `the new partitions of ${topic} have its replication factor`)
    return `${topic} was grown`
  }

  #topicAmong(moving: readonly PartitionState[]): string {
    return this.#random.oneOf(moving.length > 0 ? moving.map(({ topic }) => topic) : [...this.#topics.keys()])
  }

  // --- between the events -------------------------------------------------------------------------------------------

  /** Topics take the six kinds in turn. All partitions begin on the same brokers, so the balancer has work. */
  async #createTopic(): Promise<void> {
    const factor = 1 + (this.#createdCount % 3)
    const isUnclean = this.#createdCount % 2 === 0
    const name = `t${this.#createdCount++}-${factor}-${isUnclean ? 'unclean' : 'clean'}`
    const brokers = this.#cluster.running.filter((id) => id !== this.#leavingId)
    const replicas = upTo(factor).map(() => brokers.splice(this.#random.below(brokers.length), 1)[0]!)

    const configs = { [UNCLEAN]: isUnclean, 'min.insync.replicas': factor === 3 ? 2 : 1 }
    const assignments = upTo(4).map(() => replicas)
    await this.#cluster.request((client) => createTopics(client, [{ name, assignments, configs }]))
    this.#topics.set(name, { factor, isUnclean, partitionCount: assignments.length })
    await this.#load.add(name)
  }

  async #untilMoving(): Promise<PartitionState[]> {
    const findMoving = async () =>
      (await this.#cluster.partitions()).filter(
        ({ topic, replicas }) => replicas.length > (this.#topics.get(topic)?.factor ?? 3),
      )
    if ((await findMoving()).length === 0) await this.#createTopic()

    for (const endMs = Date.now() + MOVE_WAIT_MS; ; await sleep(POLL_MS)) {
      const moving = await findMoving()
      if (moving.length > 0 || Date.now() > endMs) return moving
    }
  }

  /** Resolves when all voters are caught up, and each partition has as many in-sync replicas as its topic's factor. */
  async #untilSound(): Promise<void> {
    const cluster = this.#cluster
    await this.#until('all nodes serve, and all partitions are whole', async () => {
      const { currentVoters, highWatermark } = await cluster.request(describeQuorum)
      const { brokers } = await cluster.balance()
      const partitions = await cluster.partitions()
      return (
        currentVoters.length === 3 &&
        currentVoters.every(({ logEndOffset }) => logEndOffset >= highWatermark) &&
        cluster.running.every((id) =>
          brokers.some(({ node, state }) => node === id && !['fenced', 'slow'].includes(state)),
        ) &&
        partitions.every(
          ({ topic, leader, isr }) => leader >= 0 && isr.length >= (this.#topics.get(topic)?.factor ?? 0),
        )
      )
    })
  }

  async #until(description: string, condition: () => Promise<boolean>): Promise<void> {
    for (const endMs = Date.now() + PATIENCE_MS; !(await condition()); await sleep(POLL_MS)) {
      if (Date.now() < endMs) continue
      const state = { balance: await this.#cluster.balance(), partitions: await this.#cluster.partitions() }
      throw new Error(`timed out waiting until ${description}: ${JSON.stringify(state)}`)
    }
  }

  // --- the end ------------------------------------------------------------------------------------------------------

  async #finishRemoval(): Promise<void> {
    const cluster = this.#cluster
    const id = this.#leavingId!
    await cluster.command('config set --broker= millrace.balance.bytes.per.second=50000000')

    // A node that returned empty after it had been unregistered is a new one, and has to be removed anew.
    const command = new NodeProcess(cluster.commandOf(`cluster remove ${id}`), {
      stderrPath: join(cluster.directory, 'remove.stderr'),
    })
    await command.waitForOutput(/stop node/)
    await cluster.stop(id)
    this.#report.check((await command.exited) === 0, `node ${id} is removed`)
  }

  async #checkRest(): Promise<void> {
    const cluster = this.#cluster
    let layout = ''
    let changedMs = Date.now()
    await this.#until('the cluster is at rest', async () => {
      const { runningCount, waitingCount } = await cluster.balance()
      const partitions = await cluster.partitions()
      const now = partitions.map(
        ({ topic, partition, leader, replicas }) => `${topic}-${partition} ${leader} ${replicas}`,
      )
      if (runningCount + waitingCount > 0 || `${now.sort()}` !== layout) changedMs = Date.now()
      layout = `${now}`
      return Date.now() - changedMs >= REST_MS
    })

    const { obstacles } = await cluster.balance()
    const problems = [
      ...obstacles,
      ...(await cluster.request(listReassignments)),
      ...(await cluster.partitions())
        .filter(
          ({ topic, replicas, isr }) =>
            isr.length !== this.#topics.get(topic)!.factor || replicas.length !== isr.length,
        )
        .map((partition) => JSON.stringify(partition)),
      ...this.#load.silentSince(changedMs).map((name) => `${name} takes no records`),
    ]
    this.#report.check(problems.length === 0, `the cluster has come to rest, whole and writable${listed(problems)}`)
  }
}
