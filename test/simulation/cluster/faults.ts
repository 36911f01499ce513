// The faults of a simulated cluster: nodes lose power, disks fill up or stall, the network is partitioned, replicas are
// reassigned. The world's seeded random numbers choose each fault and its time.
import type { DiskOperation, FakeDisk } from '../../cluster/raft/fake-disk.ts'
import type { SimulatedBroker } from './broker.ts'
import { BROKERS } from './control-thread.ts'
import type { SimulatedTopic } from './topics.ts'
import type { World } from './world.ts'

/** The longest fsync of a slow disk. */
export const SYNC_MS_MAX = 300
const NEEDS_ROOM: readonly DiskOperation[] = ['open', 'write', 'rename']

export class Faults {
  readonly #world: World
  /** The current upper bound of an fsync, for example of the metadata log. */
  syncMs = 5
  /**
   * More nodes have lost power than topics that are not durable promise to survive. They survive fewer than
   * `min.insync.replicas` nodes at a time, and only with eligible leader replicas (KIP-966).
   */
  exceedsDurability = false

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

  /** Ends all lasting faults. Brokers that are down stay down. */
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
        this.#cutPower([broker], forMs)
        break
      case 2:
        this.#cutPower(
          this.#world.brokers.filter((each) => each !== broker),
          forMs,
        )
        break
      case 3:
        this.#cutPower(this.#world.brokers, forMs)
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
        // Elects the preferred leaders, wherever they are in the ISR.
        this.#world.controllers.submit('elect-leaders', { election: 'preferred', partitions: null })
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
        this.#reassign(this.#world.oneOf(this.#world.topics))
        break
      case 19:
      case 20:
      case 21:
        this.#orphan(this.#world.oneOf(this.#world.topics))
    }
  }

  /**
   * Forces the election of another active controller. The old one is either isolated, and may still believe that it is
   * active, or loses power.
   */
  #removeController(forMs: number): void {
    const { brokers } = this.#world
    const broker = brokers.find(({ process }) => process?.plane?.isActive)
    if (broker === undefined) return
    if (this.#world.chance() < 0.5) this.#isolate(broker, BROKERS, forMs)
    else this.#cutPower([broker], forMs)
  }

  /**
   * Isolates a leader, so that it appends records that no other replica gets. They are truncated once another replica
   * has led.
   */
  #orphan({ name, partitionCount }: SimulatedTopic): void {
    const broker = this.#world.brokers[this.#world.leaderOf(name, this.#world.random() % partitionCount) - 1]
    if (broker !== undefined) this.#isolate(broker, BROKERS, this.#world.sessionMs * 1.3)
  }

  /** A replica has truncated its log. It may crash before it has anything else to write. */
  onTruncated(broker: SimulatedBroker): void {
    if (this.#world.isHealed || this.#world.chance() < 0.5) return
    this.#world.agenda.after(this.#world.chance() * 60, () => {
      if (!this.#world.isHealed) this.#cutPower([broker], 200)
    })
  }

  /** Reassigns one partition to two or three replicas. */
  #reassign({ name, partitionCount }: SimulatedTopic): void {
    this.#world.outcome.moves++
    const partition = this.#world.random() % partitionCount
    const first = this.#world.random() % BROKERS.length
    const replicas = [...BROKERS.slice(first), ...BROKERS.slice(0, first)].slice(
      0,
      this.#world.oneOf(this.#world.damages === null ? [2, 3] : [3]),
    )
    const topics = [{ name, partitions: [{ partition, replicas }] }]
    this.#world.controllers.submit('alter-reassignments', { topics, allowReplicationFactorChange: true })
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

  #cutPower(brokers: readonly SimulatedBroker[], forMs: number): void {
    // A topic that is not durable does not survive a power cut on one broker and damage on another.
    if (this.#world.damages !== null && this.#world.topics.some(({ isLossy }) => isLossy)) return
    this.#world.outcome.powerCuts += brokers.length
    if (brokers.length === this.#world.brokers.length) this.#world.outcome.blackouts++
    const others = this.#world.brokers.filter((each) => !brokers.includes(each))
    const topics = [...this.#world.controllers.image.topics.all()]
    const isWhole = topics.every(({ partitions }) =>
      partitions.every(({ isr, replicas }) => isr.length === replicas.length),
    )
    const isOne = brokers.length === 1 && isWhole && others.every(({ process }) => process?.isUnfenced)
    const isCovered = this.#world.setup.isElrEnabled && this.#world.inSyncMin > 1
    if (!isOne || !isCovered) this.exceedsDurability = true
    for (const broker of brokers) {
      broker.end('power-cut')
      this.#world.agenda.after(forMs * this.#world.chance(), () => broker.start())
    }
  }

  /** Fills the disk, so that only the space that the journals already have can be written. */
  #fill(disk: FakeDisk, forMs: number): void {
    disk.fault = (operation, path) => {
      if (!NEEDS_ROOM.includes(operation) || /\.journal-\d+$/.test(path)) return null
      disk.bytesFree = 0
      return 'ENOSPC'
    }
    this.#world.agenda.after(forMs, () => empty(disk))
  }

  /** Takes all arena memory except the reserve for replication, as slow consumers or heavy producers do. */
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
