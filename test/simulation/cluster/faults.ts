// What happens to a simulated cluster: nodes lose their power, disks are full or stand still, the network divides, partitions move. What
// comes next, and when, is the world's chance.
import type { DiskOperation, FakeDisk } from '../../raft/fake-disk.ts'
import type { SimulatedBroker } from './broker.ts'
import { BROKERS } from './control-thread.ts'
import type { SimulatedTopic } from './topics.ts'
import type { World } from './world.ts'

/** The longest time that a slow disk takes for one. */
export const SYNC_MS_MAX = 300
const NEEDS_ROOM: readonly DiskOperation[] = ['open', 'write', 'rename']

export class Faults {
  readonly #world: World
  /** The longest time that a sync takes: of the metadata log, for one. */
  syncMs = 5
  /**
   * More has lost its power than topics that are not durable promise to survive: that is less than `min.insync.replicas` nodes at a time,
   * and only where eligible leader replicas are kept.
   */
  haveTakenMuch = false

  constructor(world: World) {
    this.#world = world
  }

  begin(): void {
    const { agenda, setup, topics } = this.#world
    const deleteSome = () => {
      if (this.#world.isHealed) return
      for (const topic of topics) if (topic.kind === 'shrinking') this.#deleteRecords(topic)
      agenda.after(this.#world.chance() * 1000, deleteSome)
    }
    agenda.after(500, deleteSome)
    const moveSome = () => {
      if (this.#world.isHealed) return
      const { name, partitionCount } = this.#world.oneOf(topics)
      this.#world.oneOf(this.#world.brokers).process?.moveToNextShard(name, this.#world.random() % partitionCount)
      agenda.after(this.#world.chance() * 300, moveSome)
    }
    if (setup.shardCount > 1) agenda.after(500, moveSome)
    const disturb = () => {
      if (this.#world.isHealed) return
      this.#disturb()
      agenda.after(this.#world.chance() * setup.calmMs, disturb)
    }
    agenda.after(this.#world.chance() * 500, disturb)
  }

  /** All that lasts ends now. Brokers that are down stay down. */
  end(): void {
    const { brokers, network } = this.#world
    this.syncMs = 1
    for (const id of BROKERS) for (const other of BROKERS) network.join(id, other)
    for (const broker of brokers) {
      empty(broker.disk)
      broker.holdDisk(false)
    }
  }

  #disturb(): void {
    const broker = this.#world.oneOf(this.#world.brokers)
    const forMs = this.#world.chance() * 2500
    switch (this.#world.random() % 22) {
      case 0:
      case 1:
        this.#cut([broker], forMs)
        break
      case 2:
        this.#cut(
          this.#world.brokers.filter((each) => each !== broker),
          forMs,
        )
        break
      case 3:
        this.#cut(this.#world.brokers, forMs)
        break
      case 4:
      case 5:
        this.#world.outcome.kills++
        broker.end('kill')
        this.#world.agenda.after(forMs, () => broker.start())
        break
      case 6:
        this.#world.outcome.stuckDisks++
        broker.holdDisk(true)
        this.#world.agenda.after(forMs, () => broker.holdDisk(false))
        break
      case 7:
        this.#world.outcome.fullDisks++
        this.#fill(broker.disk, forMs)
        break
      case 8:
      case 9:
        this.#isolate(broker, BROKERS, forMs)
        break
      case 10:
        this.#isolate(broker, [this.#world.oneOf(BROKERS)], forMs)
        break
      case 11:
        this.#removeController(forMs)
        break
      case 12:
        this.syncMs = this.#world.oneOf([5, 60, SYNC_MS_MAX])
        break
      case 13:
        this.#world.network.breakOne()
        break
      case 14:
        // Back to the replicas that come first, wherever they are in sync.
        this.#world.controllers.ask('elect-leaders', { election: 'preferred', partitions: null })
        break
      case 15:
        this.#takeMemory(broker, forMs)
        break
      case 16:
        this.#world.outcome.stops++
        broker.stop().then(() => this.#world.agenda.after(forMs / 4, () => broker.start()))
        break
      case 17:
      case 18:
        this.#move(this.#world.oneOf(this.#world.topics))
        break
      case 19:
      case 20:
      case 21:
        this.#orphan(this.#world.oneOf(this.#world.topics))
    }
  }

  /** The others must elect another active controller. This one may still think that it is, or be gone. */
  #removeController(forMs: number): void {
    const { brokers } = this.#world
    const broker = brokers.find(({ process }) => process?.plane?.isActive)
    if (broker === undefined) return
    if (this.#world.chance() < 0.5) this.#isolate(broker, BROKERS, forMs)
    else this.#cut([broker], forMs)
  }

  /** A leader takes records that no other replica gets. They are cut when another one has led. */
  #orphan({ name, partitionCount }: SimulatedTopic): void {
    const broker = this.#world.brokers[this.#world.leaderOf(name, this.#world.random() % partitionCount) - 1]
    if (broker !== undefined) this.#isolate(broker, BROKERS, this.#world.sessionMs * 1.3)
  }

  /** A replica has cut its log. It may crash before it has anything else to write. */
  onTruncated(broker: SimulatedBroker): void {
    if (this.#world.isHealed || this.#world.chance() < 0.5) return
    this.#world.agenda.after(this.#world.chance() * 60, () => {
      if (!this.#world.isHealed) this.#cut([broker], 200)
    })
  }

  /** One partition gets other replicas, two or three. */
  #move({ name, partitionCount }: SimulatedTopic): void {
    this.#world.outcome.moves++
    const partition = this.#world.random() % partitionCount
    const first = this.#world.random() % BROKERS.length
    const replicas = [...BROKERS.slice(first), ...BROKERS.slice(0, first)].slice(0, this.#world.oneOf([2, 3]))
    const topics = [{ name, partitions: [{ partition, replicas }] }]
    this.#world.controllers.ask('alter-reassignments', { topics, allowReplicationFactorChange: true })
  }

  #deleteRecords({ name, partitionCount }: SimulatedTopic): void {
    const partition = this.#world.random() % partitionCount
    const broker = this.#world.brokers[this.#world.leaderOf(name, partition) - 1]
    const node = broker?.node
    const log = broker?.logOf(name, partition)
    if (!node || !log?.partition.isLeader) return
    const offset = log.logStartOffset + (this.#world.random() % (log.highWatermark - log.logStartOffset + 1))
    this.#world.outcome.deletions++
    node.deleteBefore(0, name, partition, offset).catch(() => undefined)
  }

  #cut(brokers: readonly SimulatedBroker[], forMs: number): void {
    this.#world.outcome.powerCuts += brokers.length
    if (brokers.length === this.#world.brokers.length) this.#world.outcome.blackouts++
    const others = this.#world.brokers.filter((each) => !brokers.includes(each))
    const topics = [...this.#world.controllers.image.topics.all()]
    const isWhole = topics.every(({ partitions }) =>
      partitions.every(({ isr, replicas }) => isr.length === replicas.length),
    )
    const isOne = brokers.length === 1 && isWhole && others.every(({ process }) => process?.isUnfenced)
    const isCovered = this.#world.setup.isElrEnabled && this.#world.inSyncMin > 1
    if (!isOne || !isCovered) this.haveTakenMuch = true
    for (const broker of brokers) {
      broker.end('power-cut')
      this.#world.agenda.after(forMs * this.#world.chance(), () => broker.start())
    }
  }

  /** Only what the journals have is left to write to. */
  #fill(disk: FakeDisk, forMs: number): void {
    disk.fault = (operation, path) => {
      if (!NEEDS_ROOM.includes(operation) || /\.journal-\d+$/.test(path)) return null
      disk.bytesFree = 0
      return 'ENOSPC'
    }
    this.#world.agenda.after(forMs, () => empty(disk))
  }

  /** As clients do that read slowly, or send much: nothing is left but what is kept for replicas. */
  #takeMemory({ node }: SimulatedBroker, forMs: number): void {
    if (node === null) return
    this.#world.outcome.shortages++
    for (const arena of node.arenas) {
      const blocks: number[] = []
      for (let offset = arena.allocate(1); offset >= 0; offset = arena.allocate(1)) blocks.push(arena.blockOf(offset))
      this.#world.agenda.after(forMs, () => {
        for (const block of blocks) arena.release(block)
      })
    }
  }

  #isolate({ id }: SimulatedBroker, from: readonly number[], forMs: number): void {
    this.#world.outcome.divisions++
    const others = from.filter((other) => other !== id)
    for (const other of others) this.#world.network.divide(id, other)
    this.#world.agenda.after(forMs, () => {
      for (const other of others) this.#world.network.join(id, other)
    })
  }
}

function empty(disk: FakeDisk): void {
  disk.fault = null
  disk.bytesFree = Number.POSITIVE_INFINITY
}
