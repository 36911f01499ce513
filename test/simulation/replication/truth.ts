// The invariants of every partition at every moment, whatever happens to its brokers.

import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import type { MetadataBatch, MetadataImage } from '../../../src/cluster/metadata/image.ts'
import type { PartitionImage } from '../../../src/cluster/metadata/topics.ts'
import { LogWatcher } from '../../../src/storage/log/log-watchers.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import type { Broker } from './broker.ts'
import type { TopicPlan } from './climate.ts'
import { type Election, electableOf, eligibleOf, isForced, isUnclean } from './elections.ts'
import { Losses } from './losses.ts'
import type { StoredBatch } from './stored-log.ts'

export type Check = (holds: boolean, invariant: () => string) => void

export interface Partition {
  readonly topicId: string
  readonly name: string
  readonly number: number
  readonly key: string
  readonly plan: TopicPlan
  /** Everything that any leader has committed, from `startOffset` on. */
  readonly committed: StoredBatch[]
  /** The leader of each epoch. */
  readonly leaders: Map<number, number>
  readonly elections: Map<number, Election>
  readonly losses: Losses
  /** Clients have deleted everything before it, on some replica at least. */
  deletedBefore: number
  /**
   * The same, whatever was lost since: a replica that had deleted records does not take them from another one again.
   */
  onceDeletedBefore: number
  /** After an unclean election nobody knows yet what the new leader has. */
  isOpen: boolean
  /**
   * The epoch of the last election that lost records, or may have. An earlier leader may still think that it commits
   * records.
   */
  lossEpoch: number
}

/**
 * A broker that could have been elected when an unclean leader was. It must be on its way out: the controller's next
 * batch says so.
 */
interface Leaving {
  readonly id: number
  readonly name: string
  readonly term: number
}

export class Truth {
  readonly partitions: Partition[] = []
  elections = 0
  isrChanges = 0
  losses = 0
  readonly #brokers: readonly Broker[]
  readonly #image: MetadataImage
  readonly #check: Check
  readonly #onVulnerable: (broker: Broker) => void
  #leaving: Leaving[] = []

  /**
   * `onVulnerable` is called when a broker begins to lead a partition, or its ISR changes: few brokers know of that
   * yet.
   */
  constructor(brokers: readonly Broker[], image: MetadataImage, check: Check, onVulnerable: (broker: Broker) => void) {
    this.#brokers = brokers
    this.#image = image
    this.#check = check
    this.#onVulnerable = onVulnerable
  }

  add(topicId: string, name: string, number: number, plan: TopicPlan): void {
    const key = `${topicId}-${number}`
    this.partitions.push({
      topicId,
      name,
      number,
      key,
      plan,
      committed: [],
      leaders: new Map(),
      elections: new Map(),
      losses: new Losses(),
      deletedBefore: 0,
      onceDeletedBefore: 0,
      isOpen: false,
      lossEpoch: -1,
    })
  }

  stateOf({ topicId, number }: Partition): PartitionImage {
    return this.#image.topics.byId(topicId)!.partitions[number]!
  }

  // --- metadata -----------------------------------------------------------------------------------------------------

  /** The image does not have it yet. */
  onCommitting({ records, epoch }: MetadataBatch): void {
    const awaited = this.#leaving.filter((each) => each.term === epoch)
    this.#leaving = []
    for (const record of records) if (record.type === 'PartitionChangeRecord') this.#onChanging(record, epoch)
    const isTold = ({ id }: Leaving) => records.some((record) => 'brokerId' in record && record.brokerId === id)
    this.#leaving = this.#leaving.filter((each) => !isTold(each))
    for (const each of awaited) {
      this.#check(isTold(each), () => `${each.name}: broker ${each.id} has everything, and another one is elected`)
    }
  }

  #onChanging(record: Extract<AnyMetadataRecord, { type: 'PartitionChangeRecord' }>, term: number): void {
    const partition = this.#find(record.topicId, record.partitionId)
    if (partition === undefined) return
    const before = this.stateOf(partition)
    const isFirstForced = isForced(before, record)
    const { isUncleanAllowed, isDurable } = partition.plan
    this.#check(!isFirstForced || isUncleanAllowed, () => `${partition.name}: a replica counts as in sync that is not`)
    for (const id of record.isr ?? []) {
      const mayJoin = before.isr.includes(id) || record.leader === id || isFirstForced || this.#serves(id)
      this.#check(mayJoin, () => `${partition.name}: broker ${id} joins the ISR, and does not serve`)
    }
    if (record.isr !== null) this.isrChanges++
    const epoch = before.leaderEpoch + 1
    if (isFirstForced) this.#open(partition, epoch)
    if (record.leader < 0) {
      if (record.leader === -2 && before.leader > 0) this.#onVulnerable(this.#brokers[before.leader - 1]!)
      return
    }
    this.elections++
    if (isUnclean(record)) {
      this.#open(partition, epoch)
      const { name } = partition
      const serving = isFirstForced ? [] : electableOf(before).filter((id) => this.#serves(id))
      this.#leaving.push(...serving.map((id) => ({ id, name, term })))
    }
    // It may have everything by chance.
    const isTrusted = (id: number) => isDurable || !this.#brokers[id - 1]!.hasLostPower
    partition.elections.set(epoch, { eligible: eligibleOf(before).filter(isTrusted), isUnclean: partition.isOpen })
  }

  #serves(id: number): boolean {
    const { fenced, inControlledShutdown } = this.#image.brokers.get(id)!
    return !fenced && !inControlledShutdown
  }

  /** From `epoch` on, the leader may lack committed records. */
  #open(partition: Partition, epoch: number): void {
    partition.isOpen = true
    partition.lossEpoch = epoch
  }

  /** The leader has everything that is committed, unless no electable replica has. */
  #checkLeading({ id }: Broker, partition: Partition, epoch: number): void {
    const { committed, plan, name, elections, losses } = partition
    // It may have been replaced, and not know that yet. After an unclean election the first who leads says what there
    // is.
    const state = this.stateOf(partition)
    const isOnly = eligibleOf(state).every((other) => other === id)
    const isReplaced = !isOnly && epoch < (partition.isOpen ? partition.lossEpoch : state.leaderEpoch)
    // The only replica that is left leads without an election. Then the last one counts.
    const { eligible = [id], isUnclean = partition.isOpen } = elections.get(epoch) ?? {}
    if (!isReplaced) partition.isOpen = false
    const broker = this.#brokers[id - 1]!
    // A replica that has lost deleted records does not know how far the deletion went.
    const deletedBefore = isUnclean || !plan.isDurable ? 0 : partition.deletedBefore
    const count = this.#heldBy(broker, partition, deletedBefore)
    if (count === committed.length && !isUnclean) return
    const hasAll = (other: number) =>
      this.#heldBy(this.#brokers[other - 1]!, partition, deletedBefore) === committed.length
    const isUnsynced = !plan.isDurable && committed.slice(count).every((batch) => losses.wasDropped(batch))
    const isAllowed =
      count === committed.length || (isUnclean && plan.isUncleanAllowed) || (isUnsynced && !eligible.some(hasAll))
    const { startOffset = 0, endOffset = 0 } = broker.disk.get(partition.key) ?? {}
    const first = committed[count]?.baseOffset ?? endOffset
    if (isAllowed) losses.begin(epoch, first)
    if (isReplaced) return
    this.#check(
      isAllowed,
      () => `${name}: broker ${id} leads without ${committed.length - count} committed batches, the first at ${first}`,
    )
    // The records that it has deleted itself may have been different ones.
    if (isUnclean) {
      for (const batch of committed.slice(0, count))
        if (batch.nextOffset > partition.deletedBefore && batch.baseOffset < startOffset) losses.add(batch)
    }
    // Records that other replicas have deleted are here, or come again.
    partition.deletedBefore = Math.max(startOffset, Math.min(partition.deletedBefore, first))
    if (count === committed.length) return
    this.losses++
    partition.lossEpoch = Math.max(partition.lossEpoch, epoch)
    for (const batch of committed.splice(count)) losses.add(batch)
  }

  /** A broker's machine has lost power, and with it these batches, which were not fsynced. */
  onPowerCut(key: string, batches: readonly StoredBatch[]): void {
    this.partitions.find((each) => each.key === key)?.losses.onPowerCut(batches)
  }

  onCommitted({ records }: MetadataBatch): void {
    for (const record of records) {
      if (record.type === 'RegisterBrokerRecord') {
        const broker = this.#brokers[record.brokerId - 1]!
        if (record.incarnationId !== broker.incarnationId) continue
        broker.hasLost = false
        broker.hasLostPower = false
      } else if (record.type === 'PartitionChangeRecord') {
        const partition = this.#find(record.topicId, record.partitionId)
        if (partition !== undefined && (record.isr !== null || record.eligibleLeaderReplicas !== null))
          this.#checkHeld(partition)
      }
    }
  }

  // --- logs ---------------------------------------------------------------------------------------------------------

  watch(broker: Broker, log: PartitionLog): void {
    const partition = this.#find(log.identity.topicId, log.identity.partition)
    if (partition === undefined) return
    const watch = new CommitWatch(broker, log, partition, this)
    log.waits.consumers.add(watch)
    watch.onGrown()
  }

  /** The log's high watermark has changed, or it has become a leader or a follower. */
  onMoved(watch: CommitWatch): void {
    const { broker, log, partition } = watch
    const { highWatermark, leaderEpoch, isLeader: leads } = log.partition
    const { name, committed, leaders, losses } = partition
    if (log.isClosed || watch.run !== broker.run) return
    const isLeading = leads && this.#leads(broker, partition)
    if (isLeading) {
      const leader = leaders.get(leaderEpoch) ?? broker.id
      this.#check(
        leader === broker.id,
        () => `${name}: brokers ${leader} and ${broker.id} lead in epoch ${leaderEpoch}`,
      )
      leaders.set(leaderEpoch, leader)
      if (watch.ledEpoch !== leaderEpoch) {
        watch.ledEpoch = leaderEpoch
        this.#checkLeading(broker, partition, leaderEpoch)
        this.#onVulnerable(broker)
      }
    }
    if (watch.epoch === leaderEpoch) {
      const fall = () =>
        `${name}: the high watermark of broker ${broker.id} falls from ${watch.highWatermark} to ${highWatermark}`
      // A fully truncated log is empty. Otherwise a log is truncated where its leader has lost records.
      const isTruncated = !leads && losses.isBefore(watch.highWatermark, -1, leaderEpoch)
      this.#check(highWatermark >= watch.highWatermark || highWatermark === log.logStartOffset || isTruncated, fall)
    }
    const isWithin = highWatermark >= log.logStartOffset
    this.#check(
      isWithin,
      () =>
        `${name}: on broker ${broker.id} ${highWatermark} is committed, and the log begins at ${log.logStartOffset}`,
    )
    const file = broker.disk.get(partition.key)
    const isNews = highWatermark > watch.highWatermark || watch.epoch !== leaderEpoch
    const before = watch.highWatermark
    watch.epoch = leaderEpoch
    watch.highWatermark = highWatermark
    if (!isNews || file === undefined) return
    if (leaderEpoch < partition.lossEpoch) {
      // Nobody has told it yet that what it commits is lost.
      if (leads && highWatermark > before) {
        losses.begin(partition.lossEpoch, before)
        for (const batch of file.batches.slice(file.indexOf(before), file.indexOf(highWatermark))) losses.add(batch)
      }
      return
    }
    // A fully truncated log has no records, and so no committed ones.
    const end = Math.max(committed.at(-1)?.nextOffset ?? 0, log.logStartOffset)
    const last = file.indexOf(highWatermark)
    for (let i = last - 1; i >= Math.max(0, last - COMPARED); i--) {
      const batch = file.batches[i]!
      // A leader that has deleted records does not know any more which they were.
      if (batch.nextOffset > end || batch.nextOffset <= partition.deletedBefore) continue
      // The log is about to be truncated.
      if (!leads && losses.has(batch)) continue
      const isSame = committed[indexOf(committed, batch.baseOffset)]?.isSame(batch) === true
      const differs = () =>
        `${name}: broker ${broker.id} has another batch at ${batch.baseOffset}, where one is committed`
      this.#check(isSame, differs)
    }
    if (highWatermark <= end) return
    // The log is about to be truncated, perhaps fully.
    const isLost = last > 0 ? losses.has(file.batches[last - 1]!) : losses.isBefore(highWatermark, -1, leaderEpoch)
    this.#check(
      isLeading || isLost,
      () => `${name}: broker ${broker.id} follows, and knows of ${highWatermark} before a leader does`,
    )
    if (!isLeading) return
    for (const batch of file.batches.slice(file.indexOf(end), last)) {
      committed.push(batch)
      losses.remove(batch)
    }
    this.#checkHeld(partition)
  }

  /** Whether the broker leads by its own metadata. An only replica commits whatever it has, whoever leads. */
  #leads({ id, image }: Broker, { topicId, number }: Partition): boolean {
    const known = image.topics.byId(topicId)?.partitions[number]
    return known !== undefined && (known.leader === id || known.replicas.length === 1)
  }

  /** Checks periodically that no leader's high watermark could be further. */
  checkLeaders(): void {
    for (const { shard, isPaused, id } of this.#brokers) {
      if (shard === null || isPaused) continue
      for (const log of shard.manager.logs) {
        if (log.isClosed || !log.partition.isLeader) continue
        const { highWatermark, promisedOffset, identity } = log
        const isLate = log.partition.localEndMoved(promisedOffset)
        const moved = () => `from ${highWatermark} to ${log.highWatermark}`
        this.#check(
          !isLate,
          () => `${identity.directory}: the high watermark of broker ${id} could have moved before ${moved()}`,
        )
      }
    }
  }

  /** Every electable replica has everything that is committed. */
  #checkHeld(partition: Partition): void {
    const { committed, name, plan } = partition
    if (committed.length === 0) return
    const { isr, eligibleLeaderReplicas } = this.stateOf(partition)
    if (partition.isOpen) return
    for (const id of [...isr, ...eligibleLeaderReplicas]) {
      const broker = this.#brokers[id - 1]!
      // The controllers do not know yet that it has lost something.
      if (!plan.isDurable && broker.hasLost) continue
      const count = this.#heldBy(broker, partition)
      const missing = () =>
        `${committed.length - count} committed batches, the first at ${committed[count]!.baseOffset}`
      const role = isr.includes(id) ? 'in sync' : 'eligible'
      this.#check(count === committed.length, () => `${name}: broker ${id} is ${role} and lacks ${missing()}`)
    }
  }

  /** How many of the committed batches it has, so that a crash does not take them. */
  #heldBy(broker: Broker, partition: Partition, deletedBefore = partition.deletedBefore): number {
    const { committed, key, plan } = partition
    const file = broker.disk.get(key)
    const last = committed.at(-1)
    if (last === undefined) return 0
    if (file === undefined) return 0
    const count = plan.isDurable ? file.syncedCount : file.writtenCount
    let index = count - 1
    while (index >= 0 && file.batches[index]!.baseOffset > last.baseOffset) index--
    // Compared from the end: what comes before the same batch is the same.
    let held = committed.length
    while (held > 0) {
      const batch = committed[held - 1]!
      if (batch.nextOffset <= Math.max(file.startOffset, deletedBefore)) return held
      while (index >= 0 && file.batches[index]!.baseOffset > batch.baseOffset) index--
      if (index >= 0 && file.batches[index]!.isSame(batch)) return held
      held--
    }
    return 0
  }

  // --- the end ------------------------------------------------------------------------------------------------------

  /** Someone leads, no reassignment is in flight, and all replicas are in sync. */
  isWhole(partition: Partition): boolean {
    const { leader, isr, replicas, addingReplicas, removingReplicas } = this.stateOf(partition)
    return leader > 0 && isr.length === replicas.length && addingReplicas.length + removingReplicas.length === 0
  }

  /** The batches, including the deleted ones. */
  allBatches(partition: Partition): readonly StoredBatch[] {
    const { committed, key } = partition
    const left = this.#brokers[this.stateOf(partition).leader - 1]!.disk.get(key)?.batches ?? []
    const first = left[0]?.baseOffset ?? Number.POSITIVE_INFINITY
    return [...committed.filter(({ baseOffset }) => baseOffset < first), ...left]
  }

  /** Null if every replica has the same, and knows that it is committed. */
  unrest(partition: Partition): string | null {
    const { leader, isr, replicas, addingReplicas, removingReplicas } = this.stateOf(partition)
    if (leader < 0) return 'has no leader'
    if (addingReplicas.length + removingReplicas.length > 0) return 'is being moved'
    if (isr.length < replicas.length) return `has the replicas ${replicas}, and in sync ${isr}`
    const leading = this.#brokers[leader - 1]!.disk.get(partition.key)
    for (const id of replicas) {
      const broker = this.#brokers[id - 1]!
      const log = broker.shard?.logOf(partition.topicId, partition.number) ?? null
      if ((leading?.endOffset ?? 0) === 0) continue
      if (log === null) return `has no log on broker ${id}`
      if (log.endOffset !== leading!.endOffset)
        return `ends at ${log.endOffset} on broker ${id}, and at ${leading!.endOffset}`
      if (log.highWatermark !== log.endOffset)
        return `ends at ${log.endOffset}, and broker ${id} knows ${log.highWatermark}`
    }
    return null
  }

  /** Replicas are equal batch by batch, and have everything that was committed. */
  checkAtRest(partition: Partition): void {
    const { name, committed, key, deletedBefore, onceDeletedBefore } = partition
    const { leader, replicas } = this.stateOf(partition)
    const fileOf = (id: number) => this.#brokers[id - 1]!.disk.get(key)
    const startOffset = Math.max(...replicas.map((id) => fileOf(id)?.startOffset ?? 0))
    this.#check(startOffset <= onceDeletedBefore, () => `${name}: nobody has deleted everything before ${startOffset}`)
    const from = Math.max(startOffset, deletedBefore)
    const batchesOf = (id: number) => fileOf(id)?.batches.filter(({ nextOffset }) => nextOffset > from) ?? []
    const batches = batchesOf(leader)
    for (const id of replicas) {
      const others = batchesOf(id)
      const isEqual = others.length === batches.length && batches.every((batch, i) => batch.isSame(others[i]!))
      this.#check(isEqual, () => `${name}: brokers ${leader} and ${id} have the same batches`)
    }
    const count = this.#heldBy(this.#brokers[leader - 1]!, partition)
    this.#check(count === committed.length, () => `${name}: ${committed.length - count} committed batches are lost`)
  }

  #find(topicId: string, number: number): Partition | undefined {
    return this.partitions.find((each) => each.topicId === topicId && each.number === number)
  }
}

/** How far back what is committed is compared again. */
const COMPARED = 20

/** A watcher that wakes whenever the log's high watermark moves. */
class CommitWatch extends LogWatcher {
  readonly broker: Broker
  readonly log: PartitionLog
  readonly partition: Partition
  readonly #truth: Truth
  /** The incarnation of the broker. */
  readonly run: number
  epoch = -1
  /** The last leader epoch in which it led. */
  ledEpoch = -1
  highWatermark = 0

  constructor(broker: Broker, log: PartitionLog, partition: Partition, truth: Truth) {
    super()
    this.broker = broker
    this.run = broker.run
    this.log = log
    this.partition = partition
    this.#truth = truth
  }

  override onGrown(): void {
    this.#truth.onMoved(this)
  }
}

/** The index of the batch that begins at `offset`; -1 if there is none. */
function indexOf(batches: readonly StoredBatch[], offset: number): number {
  for (let i = batches.length - 1; i >= 0; i--) {
    const { baseOffset } = batches[i]!
    if (baseOffset === offset) return i
    if (baseOffset < offset) return -1
  }
  return -1
}
