// Three whole brokers under faults, each with a controller. Their shards, journals, segments, recovery and coordinators
// are the production code, and so are their quorum, its metadata log, and every byte between them and their clients.
// Threads, sockets, disks and time are simulated. The same seed gives the same history.
//
// `../replication` and `../quorum` play the pure machines alone, and far more histories of them.

import { isMarkedDamaged } from '../../../src/base/model/directory-ids.ts'
import { RECOVERING } from '../../../src/base/model/protocol-values.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { Decider } from '../../../src/cluster/controller/state.ts'
import { RESOURCE_BROKER } from '../../../src/cluster/metadata/configs.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { ClientHistory } from '../../kit/client-history.ts'
import { seededRandom } from '../../kit/random.ts'
import { Agenda } from '../agenda.ts'
import { SimulatedBroker } from './broker.ts'
import { checkLogs, type Replica } from './check.ts'
import { Committer, Consumer, Producer } from './clients.ts'
import { BROKERS } from './control-thread.ts'
import { Controllers } from './controllers.ts'
import { type DamageClimate, Damages } from './damage.ts'
import { Faults, SYNC_MS_MAX } from './faults.ts'
import { Network } from './network.ts'
import { KIND_NAMES, SimulatedTopic } from './topics.ts'

const FIRST_CLIENT = 200
const START_MS = 10_000
const HEALING_MS = 20_000
/**
 * Each of two growths may wait ten seconds for a producer that ignores it, and then the groups catch up. The
 * parents of a compacted topic wait as long again before they drop their keys.
 */
const GROWING_MS = 60_000
/** Of the growing topics, one in this many is compacted. */
const COMPACTED_EVERY = 4
/** After the faults have ended, every partition has a leader within this time. */
const LED_MS = 8000
/** One history in this many has disks that are slow to open files. */
const SLOW_OPENS_EVERY = 3
const SCRUB_MS = 1000
const WALL_MS = 1_700_000_000_000
/** A process that has ended has no work in flight after this time. */
export const FORGET_MS = 100

export class Violation extends Error {
  override name = 'Violation'
}

/** A feature's clients take the place of the usual ones, on a single topic. */
export interface Play {
  /** Its counts join those of the world. */
  readonly outcome: object
  /** It says what has yet to happen, or is null. */
  readonly awaited: string | null
  begin(): void
  check(replicas: readonly Replica[]): void
  /** Returns what the feature's service would serve to a broker's shards. */
  controlOf(feature: string, decide: (decider: Decider<unknown>) => Promise<unknown>): object | undefined
}

export interface PlaySetup {
  /** These are added to the settings of the brokers. */
  readonly settings: readonly string[]
  create(world: World, topic: SimulatedTopic): Play
}

export interface Outcome {
  powerCuts: number
  /** Power cuts of all brokers at once. */
  blackouts: number
  kills: number
  stops: number
  /** Reassignments of partitions. */
  moves: number
  /** Replicas that went to another shard of their node. */
  leadersMoved: number
  followersMoved: number
  fullDisks: number
  stuckDisks: number
  /** Shortages of arena memory. */
  shortages: number
  divisions: number
  /** Elections of a quorum leader. */
  elections: number
  acknowledged: number
  /** Changes of the leader, and of the ISR. */
  leaders: number
  isrChanges: number
  truncations: number
  deletions: number
  /** Files that were damaged, and replicas that the controller has marked for it. */
  damages: number
  marks: number
  /** Losses of uncommitted records that needed an operator. */
  acceptedLosses: number
  simulatedMs: number
  /** A hash of all responses to producers, and of their times. */
  hash: number
}

type SeenLog = Pick<PartitionLog['partition'], 'leaderEpoch' | 'highWatermark' | 'isLeader'> & { endOffset: number }

export interface Setup {
  readonly isElrEnabled: boolean
  /** The metadata log names the voters (KIP-853), instead of the settings. */
  readonly isQuorumDynamic: boolean
  /** The bytes of metadata log between two snapshots. */
  readonly snapshotLogBytes: number
  readonly shardCount: number
  readonly journalBytes: number
  readonly valueBytesMax: number
  /** The longest pause of a producer. */
  readonly pauseMs: number
  readonly settings: readonly string[]
  readonly chaosMs: number
  /** The longest time between two faults. */
  readonly calmMs: number
}

export class World {
  readonly agenda = new Agenda()
  readonly random: () => number
  readonly setup: Setup
  readonly network: Network
  readonly controllers: Controllers
  readonly brokers: readonly SimulatedBroker[]
  readonly topics: readonly SimulatedTopic[]
  readonly producers: Producer[] = []
  readonly consumers: Consumer[] = []
  readonly committers: Committer[] = []
  readonly history = new ClientHistory()
  readonly sessionMs = 1000
  readonly stepMs: number
  readonly inSyncMin: number
  readonly damages: Damages | null
  readonly play: Play | null
  /** Says what was damaged, for debugging a seed. */
  readonly harms: string[] = []
  isHealed = false
  isOver = false
  readonly outcome: Outcome = {
    powerCuts: 0,
    blackouts: 0,
    kills: 0,
    stops: 0,
    moves: 0,
    leadersMoved: 0,
    followersMoved: 0,
    fullDisks: 0,
    stuckDisks: 0,
    shortages: 0,
    divisions: 0,
    elections: 0,
    acknowledged: 0,
    leaders: 0,
    isrChanges: 0,
    truncations: 0,
    deletions: 0,
    damages: 0,
    marks: 0,
    acceptedLosses: 0,
    simulatedMs: 0,
    hash: 0,
  }
  readonly #seed: number
  #violation: Error | null = null
  readonly #faults = new Faults(this)
  /** The last observed state of each log, by broker, run and partition. */
  readonly #seen = new Map<string, SeenLog>()

  /**
   * With `damage`, one broker's disk damages its files, and every committed record has two replicas.
   */
  constructor(seed: number, damage: Partial<DamageClimate> | null = null, play: PlaySetup | null = null) {
    const hasPlay = play !== null
    const hasDamage = damage !== null
    this.#seed = seed
    this.random = seededRandom(seed)
    for (let i = 0; i < 4; i++) this.random()
    this.stepMs = this.oneOf(hasPlay ? [8, 16] : [4, 8])
    const valueBytesMax = this.oneOf([50, 400, 2500])
    this.setup = {
      isElrEnabled: this.chance() < 0.7 || hasDamage,
      isQuorumDynamic: this.chance() < 0.5,
      snapshotLogBytes: this.oneOf([3000, 20_000]),
      shardCount: this.oneOf([1, 2, 2]),
      journalBytes: 4 * this.oneOf([16, 32, 64]) * 1024,
      valueBytesMax,
      pauseMs: this.oneOf([20, 60, 200]),
      settings: [
        `node.id=${BROKERS[0]}`,
        'replica.lag.time.max.ms=1500',
        'replica.socket.timeout.ms=1500',
        `replica.fetch.wait.max.ms=${this.oneOf([50, 300])}`,
        'replica.fetch.backoff.ms=200',
        'offsets.topic.num.partitions=1',
        'log.retention.check.interval.ms=200',
        'log.initial.task.delay.ms=50',
        'log.cleaner.backoff.ms=100',
        ...(hasDamage ? [`millrace.scrub.interval.ms=${SCRUB_MS}`] : []),
        ...(play?.settings ?? []),
      ],
      chaosMs: this.oneOf(hasPlay ? [3000, 6000] : [1500, 3000]),
      calmMs: this.oneOf(hasPlay ? [1000, 2500] : [300, 1000]),
    }
    this.network = new Network(this.agenda, () => this.chance(), this.oneOf([1, 5, 30]))
    this.inSyncMin = this.oneOf(hasDamage ? [2] : [1, 2, 2])
    this.brokers = BROKERS.map((id) => new SimulatedBroker(this, id))
    this.controllers = new Controllers(this.brokers, (error) => this.fail(error))
    const configs = {
      'segment.bytes': `${(2 * valueBytesMax + 500) * this.oneOf([3, 10])}`,
      'index.interval.bytes': this.oneOf(['0', '4096']),
    }
    const kindOfPlay = seed % COMPACTED_EVERY === 0 ? 'compacted' : 'durable'
    const kinds = hasPlay ? ([kindOfPlay] as const) : [KIND_NAMES[seed % KIND_NAMES.length]!, this.oneOf(KIND_NAMES)]
    this.topics = kinds.map(
      (kind, i) =>
        new SimulatedTopic(
          i + 1,
          kind,
          this.oneOf(hasPlay ? [1, 2] : [1, 2, 3]),
          this.oneOf(hasDamage ? [3] : [2, 3, 3]),
          configs,
          () => this.#faults.exceedsDurability,
        ),
    )
    this.damages = hasDamage ? new Damages(this, damage) : null
    this.play = play?.create(this, this.topics[0]!) ?? null
  }

  /**
   * The initial config records. They bypass validation, so they may hold what no client could set, such as small
   * segments.
   */
  get firstConfigs(): readonly MetadataRecord[] {
    const inSyncMin = { name: 'min.insync.replicas', value: `${this.inSyncMin}` }
    return [
      { type: 'ConfigRecord', resourceType: RESOURCE_BROKER, resourceName: '', ...inSyncMin },
      ...this.topics.flatMap(({ configs }) => configs),
    ]
  }

  get wallMs(): number {
    return WALL_MS + this.agenda.nowMs
  }

  chance(): number {
    return this.random() / 2 ** 32
  }

  oneOf<Item>(items: readonly Item[]): Item {
    return items[this.random() % items.length]!
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.agenda.after(ms, resolve))
  }

  /**
   * Resolves when a file is open. On a slow disk some opens take as long as an fsync, so that the tasks of a shard
   * overtake each other.
   */
  async opened(): Promise<void> {
    if (this.#seed % SLOW_OPENS_EVERY === 0 && !this.isOver && this.chance() < 0.3) await this.sleep(this.syncMs())
  }

  /** The duration of the next fsync. */
  syncMs(): number {
    return this.chance() * this.#faults.syncMs
  }

  leaderOf(topic: string, partition: number): number {
    return this.controllers.image.topics.byName(topic)?.partitions[partition]?.leader ?? -1
  }

  /** Ends the history with the violation of an invariant. */
  fail(error: Error): void {
    const where = `seed ${this.#seed}, ${this.agenda.nowMs.toFixed(0)} ms`
    this.#violation ??= new Violation(`${where}: ${error.message}`, { cause: error })
  }

  /** Adds the response to a producer to the hash. */
  note(offset: number): void {
    this.outcome.hash = (Math.imul(this.outcome.hash ^ offset, 0x01000193) + this.agenda.nowMs) >>> 0
  }

  /** A broker has failed without an injected fault that explains it. */
  onFailed(broker: SimulatedBroker, error: Error): void {
    this.fail(new Error(`broker ${broker.id} has failed: ${error.message}`, { cause: error }))
  }

  async run(): Promise<Outcome> {
    try {
      for (const broker of this.brokers) await broker.format()
      for (const broker of this.brokers) broker.start()
      await this.#until('all brokers serve', START_MS, () => this.brokers.every(({ serves }) => serves))
      await this.#makeTopics()
      this.#begin()
      await this.#play(this.agenda.nowMs + this.setup.chaosMs)
      this.#heal()
      await this.#settle()
      const replicas = await checkLogs(this)
      this.play?.check(replicas)
      this.#sum()
      if (this.#violation !== null) throw this.#violation
    } catch (error) {
      if (!(error instanceof Violation)) this.fail(error as Error)
      throw this.#violation
    } finally {
      this.isOver = true
      for (const broker of this.brokers) broker.end('kill')
      await new Promise(setImmediate)
      // The next history reuses the memory of these nodes.
      const untilMs = this.agenda.nowMs + FORGET_MS
      while (this.agenda.playNext(untilMs));
    }
    return this.outcome
  }

  // ---- Time

  async #step(): Promise<void> {
    const { agenda } = this
    const untilMs = agenda.nowMs + this.stepMs
    while (agenda.playNext(untilMs));
    for (const { process } of this.brokers) process?.step()
    // This lets all pending promises run.
    await new Promise(setImmediate)
    for (const { process } of this.brokers) process?.checkFailure()
    for (const { disk } of this.brokers) if (disk.conflict !== null) this.fail(disk.conflict)
    this.#observe()
    if (this.#violation !== null) throw this.#violation
  }

  /** Checks that each leader epoch has one leader, and that committed records stay committed. */
  #observe(): void {
    for (const { name, partitions } of this.controllers.image.topics.all()) {
      for (const partition of partitions.keys()) {
        const leaders = new Map<number, number>()
        for (const broker of this.brokers) {
          const log = broker.logOf(name, partition)
          if (log === undefined) continue
          const { endOffset } = log
          const { isLeader, leaderEpoch, highWatermark } = log.partition
          const key = `${broker.id} ${broker.run} ${name}-${partition}`
          const before = this.#seen.get(key)
          this.#seen.set(key, { leaderEpoch, highWatermark, endOffset, isLeader })
          if (before !== undefined && endOffset < before.endOffset) {
            this.outcome.truncations++
            this.#faults.onTruncated(broker)
          }
          const isSameTerm = isLeader && before?.isLeader === true && before.leaderEpoch === leaderEpoch
          if (isSameTerm && highWatermark < before.highWatermark) {
            const offsets = `from ${before.highWatermark} to ${highWatermark}`
            this.fail(new Error(`${name}-${partition}: the high watermark of leader ${broker.id} falls ${offsets}`))
          }
          if (!isLeader) continue
          const other = leaders.get(leaderEpoch)
          if (other !== undefined) {
            this.fail(new Error(`${name}-${partition}: brokers ${other} and ${broker.id} lead in epoch ${leaderEpoch}`))
          }
          leaders.set(leaderEpoch, broker.id)
          this.#requireCommitted(broker.id, name, partition, log)
        }
      }
    }
  }

  async #play(untilMs: number): Promise<void> {
    while (this.agenda.nowMs < untilMs) await this.#step()
  }

  async #until(description: string | (() => string), ms: number, condition: () => boolean | undefined): Promise<void> {
    const deadlineMs = this.agenda.nowMs + ms
    while (condition() !== true) {
      if (this.agenda.nowMs >= deadlineMs) {
        const awaited = typeof description === 'string' ? description : description()
        this.fail(new Error(`not in ${ms} ms: ${awaited}. ${this.#state()}`))
        throw this.#violation
      }
      await this.#step()
    }
  }

  /** Checks that every ISR member of the current leader has the records below that leader's high watermark. */
  #requireCommitted(leader: number, name: string, partition: number, log: PartitionLog): void {
    const { leaderEpoch, highWatermark } = log.partition
    const known = this.controllers.image.topics.byName(name)!.partitions[partition]!
    if (known.leader !== leader || known.leaderEpoch !== leaderEpoch) return
    if (this.topics.some((topic) => topic.name === name && topic.mayLose)) return
    for (const id of known.isr) {
      // A marked replica cannot lead. It is in the ISR only so that producers go on, and may be copied anew there.
      if (isMarkedDamaged(known.directories[known.replicas.indexOf(id)])) continue
      const end = this.brokers[id - 1]!.logOf(name, partition)?.endOffset ?? highWatermark
      if (end >= highWatermark) continue
      const ends = `${highWatermark} is committed at broker ${leader}, and broker ${id} ends at ${end}`
      this.fail(new Error(`${name}-${partition}: ${ends}`))
    }
  }

  // ---- Topics, clients and faults

  async #makeTopics(): Promise<void> {
    const offsets = {
      name: '__consumer_offsets',
      topicId: uuid(999),
      partitionCount: 1,
      replicationFactor: 3,
      assignments: [],
      configs: [{ name: 'cleanup.policy', value: 'compact' }],
    }
    this.controllers.makeTopics([offsets, ...this.topics.map(({ asNew }) => asNew)])
    await this.#until('the topics are created', START_MS, () => this.leaderOf(this.topics.at(-1)!.name, 0) > 0)
  }

  #begin(): void {
    if (this.play === null) this.#startClients()
    else this.play.begin()
    this.#faults.begin()
    this.damages?.begin()
  }

  #startClients(): void {
    let place = FIRST_CLIENT
    for (const topic of this.topics) {
      for (let partition = 0; partition < topic.partitionCount; partition++) {
        this.producers.push(new Producer(this, topic, partition, place++))
        if (topic.isCompacted || topic.kind === 'shrinking') continue
        this.consumers.push(new Consumer(this, topic, partition, place++))
      }
    }
    this.committers.push(new Committer(this, place++))
    for (const each of [...this.producers, ...this.consumers, ...this.committers]) each.run()
  }

  #heal(): void {
    this.isHealed = true
    this.#faults.end()
    this.network.delayMsMax = 2
    for (const broker of this.brokers) broker.start()
  }

  // ---- After the faults

  async #settle(): Promise<void> {
    const partitions = () => [...this.controllers.image.topics.all()].flatMap((topic) => topic.partitions)
    await this.#until('every broker serves', HEALING_MS, () => this.brokers.every(({ serves }) => serves))
    const { damages } = this
    if (damages !== null) {
      await this.#play(this.agenda.nowMs + 3 * SCRUB_MS)
      await this.#until('the damaged replicas are repaired', HEALING_MS, () => damages.tendVictim())
    }
    await this.#until('every partition has a leader', LED_MS, () => partitions().every(({ leader }) => leader > 0))
    const { play } = this
    if (play !== null)
      await this.#until(
        () => play.awaited!,
        GROWING_MS,
        () => play.awaited === null,
      )
    await this.#until('all replicas are in sync', HEALING_MS, () => {
      return partitions().every(({ leader, isr, replicas, addingReplicas, removingReplicas }) => {
        const isReassigning = addingReplicas.length + removingReplicas.length > 0
        return leader > 0 && isr.length === replicas.length && !isReassigning
      })
    })
    await this.#until('every producer has its responses', HEALING_MS, () =>
      this.producers.every(({ isIdle }) => isIdle),
    )
    let areFetched = false
    Promise.all(
      this.committers.map(async (each) => {
        while (!(await each.check())) await this.sleep(50)
      }),
    ).then(() => {
      areFetched = true
    })
    await this.#until('committed offsets are fetched', HEALING_MS, () => areFetched)
    await this.#until('all nodes have the same metadata', HEALING_MS, () => this.controllers.areEqual)
    await this.#until('all replicas are equally long, and committed', HEALING_MS, () => this.#areEqual())
    this.isOver = true
    // The fsyncs in flight complete now, because no simulated time passes later.
    await this.#play(this.agenda.nowMs + SYNC_MS_MAX)
  }

  #areEqual(): boolean {
    for (const { name, partitions } of this.controllers.image.topics.all()) {
      for (const [partition, { replicas }] of partitions.entries()) {
        const logs = replicas.map((id) => this.brokers[id - 1]!.logOf(name, partition))
        const ends = new Set(logs.flatMap((log) => [log?.endOffset ?? -1, log?.highWatermark ?? -2]))
        if (ends.size > 1) return false
      }
    }
    return true
  }

  #sum(): void {
    const { outcome, controllers } = this
    outcome.acknowledged = this.history.acknowledgedCount
    outcome.elections = controllers.elections
    outcome.simulatedMs = this.agenda.nowMs
    Object.assign(outcome, this.play?.outcome)
    for (const record of controllers.batches.flatMap(({ records }) => records)) {
      if (record.type !== 'PartitionChangeRecord') continue
      if (record.leader >= 0) outcome.leaders++
      if (record.isr !== null) outcome.isrChanges++
      if (record.directories?.some(isMarkedDamaged)) outcome.marks++
      const topic = controllers.image.topics.byId(record.topicId)!.name
      // An unclean election is allowed only for topics that may lose records. For the others, each broker has
      // everything that it acknowledged.
      if (
        record.leaderRecoveryState !== RECOVERING ||
        this.topics.some(({ name, isLossy }) => name === topic && isLossy)
      )
        continue
      this.fail(new Error(`${topic}-${record.partitionId}: broker ${record.leader} leads by an unclean election`))
    }
  }

  /** The leadership history of a partition, for debugging a seed. */
  story(topic: string, partition: number): string {
    const { topicId } = this.controllers.image.topics.byName(topic)!
    const changes = this.controllers.batches.flatMap(({ records, offset }) =>
      records.flatMap((record) => {
        if (record.type === 'RegisterBrokerRecord') return `${offset} broker ${record.brokerId} registers`
        const isIts = record.type === 'PartitionChangeRecord' || record.type === 'PartitionRecord'
        if (!isIts || record.topicId !== topicId || record.partitionId !== partition) return []
        const { leader, isr, eligibleLeaderReplicas: elr, lastKnownElr, directories } = record
        const marks = directories === null ? '' : ` marked ${directories.map(isMarkedDamaged)}`
        return `${offset} leader ${leader} isr ${isr} elr ${elr} last ${lastKnownElr} ${record.leaderRecoveryState}${marks}`
      }),
    )
    return [...changes, this.#state()].join('\n')
  }

  #state(): string {
    const partitions = [...this.controllers.image.topics.all()].flatMap(({ name, partitions }) =>
      partitions.map(({ leader, leaderEpoch, isr, eligibleLeaderReplicas: elr }, partition) => {
        const ends = this.brokers.map((broker) => {
          const log = broker.logOf(name, partition)
          return log === undefined
            ? '-'
            : `${log.highWatermark}/${log.endOffset}${log.damage ? JSON.stringify(log.damage.stored) : ''}`
        })
        return `${name}-${partition}: ${leader}@${leaderEpoch} [${isr}] [${elr}] ${ends.join(' ')}`
      }),
    )
    const brokers = this.brokers.map(({ id, process }) => {
      return `${id} ${process === null ? 'is down' : process.isUnfenced ? 'serves' : process.isOpen ? 'is open' : 'starts'}`
    })
    return `\n${[...brokers, ...partitions, ...this.harms].join('\n')}`
  }
}

export class DamagedWorld extends World {
  constructor(seed: number, climate: Partial<DamageClimate> = {}) {
    super(seed, climate)
  }
}
