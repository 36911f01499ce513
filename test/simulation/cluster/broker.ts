// A broker of the simulated cluster: a machine with a disk, on which one process runs after another. A process does
// what `src/server/broker/broker.ts` does with threads and sockets: it takes part in the quorum, registers, catches up
// with the metadata, recovers its logs, and serves.

import { OffsetPromises } from '../../../src/base/lib/offset-promises.ts'
import { isWithoutRoom, PatientDisk } from '../../../src/base/lib/patient-disk.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { NO_BROKER } from '../../../src/base/model/ids.ts'
import { createLog } from '../../../src/base/observe/log.ts'
import type { CommandOf, CommandType, Registration, ResultOf } from '../../../src/cluster/controller/commands.ts'
import { featureRanges } from '../../../src/cluster/controller/feature-levels.ts'
import type { MetadataBatch, MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { ShardFeed } from '../../../src/cluster/metadata/shard-feed.ts'
import type { QuorumDriver } from '../../../src/cluster/raft/quorum-driver.ts'
import type { IsrChange } from '../../../src/cluster/replication/isr-tracker.ts'
import type { ControlPlane } from '../../../src/server/broker/control/control-plane.ts'
import { MetadataBarrier } from '../../../src/server/broker/control/metadata-barrier.ts'
import { RunRecordKeeper } from '../../../src/server/broker/directories/run-record.ts'
import { AlterPartitionManager } from '../../../src/server/broker/lifecycle/alter-partition-manager.ts'
import {
  BrokerLifecycle,
  type LifecycleEffect,
  type LifecycleEvent,
} from '../../../src/server/broker/lifecycle/broker-lifecycle.ts'
import { DamageMarks } from '../../../src/server/broker/lifecycle/damage-marks.ts'
import { lastRunOf } from '../../../src/server/broker/registration.ts'
import type { Shard } from '../../../src/server/shard/shard.ts'
import { settleLastRun } from '../../../src/storage/journal/files.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import {
  removeCleanShutdown,
  writeCleanShutdown,
} from '../../../src/storage/shard-storage/checkpoint/clean-shutdown.ts'
import { LogStartCheckpoint } from '../../../src/storage/shard-storage/disk/log-start-checkpoint.ts'
import { removeDeletedDirectories } from '../../../src/storage/shard-storage/disk/renamed-directories.ts'
import {
  announceToLastRun,
  readLastRun,
  untornTopicsOf,
  writeRunRecord,
} from '../../../src/storage/shard-storage/recovery/last-run.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'
import type { QuorumPlace } from '../quorum-peers.ts'
import { SmallNode } from '../small-node.ts'
import { CLUSTER, DIRECTORY, directoryIdOf, envOf, formatDisk, startPlane } from './control-thread.ts'
import { firstRecords } from './controllers.ts'
import { FORGET_MS, type World } from './world.ts'

const REQUEST_TIMEOUT_MS = 1000
const ARENA_BYTES = 16 << 20
const log = createLog({ level: 'fatal', thread: 'control' })
const addressOf = (id: number) => `10.0.0.${id}`

export class SimulatedBroker implements QuorumPlace {
  readonly id: number
  disk = new FakeDisk()
  /** The numbers of boots of the machine, and of processes started on it. */
  boots = 1
  run = 0
  hasPower = true
  /** The shards get no metadata before this time, while the heartbeats go on. */
  staleUntilMs = 0
  #isDiskStuck = false
  /** Null while the broker is down. */
  process: BrokerProcess | null = null
  readonly #world: World

  constructor(world: World, id: number) {
    this.#world = world
    this.id = id
  }

  /** The broker is unfenced, and not shutting down. */
  get serves(): boolean {
    const { process } = this
    return process?.isUnfenced === true && !process.isStopping
  }

  /** Null while the broker recovers, or is down. */
  get node(): SmallNode | null {
    const { process } = this
    return process?.isOpen ? process.node : null
  }

  get listens(): boolean {
    return this.process !== null
  }

  get driver(): QuorumDriver | null {
    return this.process?.plane?.quorum ?? null
  }

  sleep(ms: number): Promise<void> {
    return this.#world.sleep(ms)
  }

  async format(): Promise<void> {
    const { isElrEnabled } = this.#world.setup
    await formatDisk(this.#world, this.disk, this.id, [...firstRecords(isElrEnabled), ...this.#world.firstConfigs])
  }

  /** Stalls the disk until the next call, or until the process has ended. */
  holdDisk(isStuck: boolean): void {
    this.#isDiskStuck = isStuck
    const node = this.process?.node
    if (node) node.isDiskStuck = isStuck
  }

  /** Undefined while the log is not open here, or the partition is not known yet. */
  logOf(topic: string, partition: number): PartitionLog | undefined {
    const { node } = this
    if (node === null) return undefined
    const route = node.shards[0]!.routes.topicByName(topic)?.partitions[partition]
    // A broker that is no longer a replica has no log.
    return route?.placement === 'here' ? (node.logOf(topic, partition) ?? undefined) : undefined
  }

  start(): void {
    if (this.process !== null) return
    this.hasPower = true
    this.#isDiskStuck = false
    const sync = () => this.#sync()
    Object.defineProperty(this.disk, 'gate', { configurable: true, get: sync })
    this.disk.slowOpen = () => this.#world.opened()
    this.process = new BrokerProcess(this.#world, this, ++this.run)
    this.process.start()
  }

  /** A controlled shutdown, which leaves nothing to recover. Resolves when the process has ended. */
  async stop(): Promise<void> {
    const { process } = this
    if (!this.serves || process === null) return
    await process.stop()
    if (this.process === process) this.end('kill')
  }

  /** With `kill` only the process dies, and the machine stays up. */
  end(kind: 'kill' | 'power-cut'): void {
    const { process } = this
    if (process === null) return
    const { random, network } = this.#world
    this.process = null
    process.end()
    network.vanish(this.id, kind === 'kill')
    const { bytesFree, wasTamperedWith } = this.disk
    this.disk = kind === 'kill' ? this.disk.afterProcessKill() : this.disk.afterPowerCut(random)
    this.disk.bytesFree = bytesFree
    this.disk.wasTamperedWith = wasTamperedWith
    if (kind === 'kill') return
    this.boots++
    this.hasPower = false
  }

  /** Makes fsyncs take time, for example those of the metadata log. */
  async #sync(): Promise<void> {
    const { run } = this
    // Simulated time stands still once the history is over.
    if (this.#world.isOver) return
    await this.#world.sleep(this.#world.syncMs())
    while (this.#isDiskStuck && run === this.run) await this.#world.sleep(10)
  }
}

class BrokerProcess {
  /** Null while the process reads its metadata. */
  plane: ControlPlane | null = null
  node: SmallNode | null = null
  /** Its journals are open. */
  isOpen = false
  isUnfenced = false
  isStopping = false
  readonly #world: World
  readonly #broker: SimulatedBroker
  readonly #run: number
  readonly #incarnationId: string
  readonly #lifecycle: BrokerLifecycle
  #changes: AlterPartitionManager | null = null
  #marks: DamageMarks | null = null
  /** The disk of the control thread. */
  readonly #patient: PatientDisk
  #keeper: RunRecordKeeper | null = null
  #registration: Registration | null = null
  #onCaughtUp: () => void = () => undefined
  #onMayStop: () => void = () => undefined
  /** The active controller, as far as this process knows. */
  #activeId = NO_BROKER
  /** The metadata that the control thread has applied, and the shards have not. */
  #arrived: MetadataBatch[] = []
  /** Null before the shards start. */
  #feed: ShardFeed | null = null
  #barrier: MetadataBarrier | null = null
  readonly #applied = new OffsetPromises()
  /** Resolves when the move of a partition to another shard is over. Null while none moves. */
  #moving: Promise<void> | null = null
  #hasEnded = false

  constructor(world: World, broker: SimulatedBroker, run: number) {
    this.#world = world
    this.#broker = broker
    this.#run = run
    this.#patient = new PatientDisk(envOf(world, broker.disk))
    this.#incarnationId = uuid(broker.id * 100_000 + run)
    const times = { intervalMs: 200, sessionMs: world.sessionMs, registrationMs: 600_000, directoryFailureMs: 600_000 }
    this.#lifecycle = new BrokerLifecycle(times, world.agenda.nowMs)
  }

  start(): void {
    this.#start().catch((error: Error) => this.#fail(error))
  }

  end(): void {
    const wasOpen = this.isOpen
    this.#hasEnded = true
    this.isOpen = false
    this.#changes?.close()
    this.#marks?.close()
    this.plane?.halt().catch(() => undefined)
    const { node } = this
    // The node's work in flight must end first, because its memory is reused afterwards.
    if (node !== null && wasOpen) this.#world.agenda.after(FORGET_MS / 2, () => node.discard())
  }

  async stop(): Promise<void> {
    this.isStopping = true
    const mayStop = new Promise<void>((resolve) => {
      this.#onMayStop = resolve
    })
    this.#step({ type: 'stop' })
    await mayStop
    await this.#moving
    const { node } = this
    // A power cut replaces the broker's disk object, so this keeps the current one.
    const { disk } = this.#broker
    if (this.#hasEnded || node === null) return
    // From here on the node drives its own ticks.
    this.isOpen = false
    try {
      await node.close()
      const ends = node.shards.flatMap((shard) => shard.reports.logEnds())
      await writeCleanShutdown(disk, DIRECTORY, this.#lifecycle.brokerEpoch, ends)
    } catch (error) {
      // On a full disk the node leaves everything in the journals, as a kill does.
      if (!isWithoutRoom(error)) this.#fail(error as Error)
    }
    node.discard()
    // If this node leads the quorum, it resigns.
    await this.plane?.close()
  }

  /** Moves the partition to the next shard, as the balancer would. */
  moveToNextShard(topic: string, partition: number): void {
    const { node } = this
    if (node === null || !this.isOpen || this.isStopping || this.#moving !== null) return
    const route = node.shards[0]!.routes.topicByName(topic)?.partitions[partition]
    if (route?.placement !== 'here') return
    const role = node.logOf(topic, partition)?.partition.isLeader ? 'leadersMoved' : 'followersMoved'
    this.#moving = node.move(topic, partition, (route.shard + 1) % node.shards.length).then(
      (hasMoved) => {
        if (hasMoved) this.#world.outcome[role]++
        this.#moving = null
      },
      (error) => this.#fail(error),
    )
  }

  /** Runs one tick of all threads. A starting node drives its own ticks. */
  step(): void {
    this.#takeMetadata()
    this.#step({ type: 'time' })
    if (!this.isOpen) return
    this.node!.step()
  }

  /** Checks for a failure, after the promises of the tick have run. */
  checkFailure(): void {
    const failure = this.isOpen ? this.node!.failure : null
    if (failure !== null) this.#fail(failure)
  }

  async #start(): Promise<void> {
    const { disk, id, boots } = this.#broker
    const { image } = await this.#startPlane()
    if (this.#hasEnded) return
    const bootId = `${id}-${boots}`
    const last = await readLastRun(disk, DIRECTORY, bootId, 0)
    await announceToLastRun(disk, DIRECTORY, this.#incarnationId)
    const caughtUp = new Promise<void>((resolve) => {
      this.#onCaughtUp = resolve
    })
    this.#keeper = new RunRecordKeeper({
      settings: { 'node.id': id, given: {} },
      incarnationId: this.#incarnationId,
      bootId,
      unsyncedTopics: last.unsyncedTopics,
      lossMs: last.lossMs,
      isAlone: false,
      store: (record) => writeRunRecord(this.#patient, DIRECTORY, record),
      onFailure: (error) => this.#fail(error),
    })
    this.#registration = {
      ...lastRunOf(last),
      clusterId: CLUSTER.clusterId,
      brokerId: id,
      incarnationId: this.#incarnationId,
      endPoints: [{ name: 'PLAINTEXT', host: addressOf(id), port: 9092, securityProtocol: 0 }],
      features: featureRanges(),
      rack: null,
      logDirs: [directoryIdOf(id)],
    }
    this.#changes = new AlterPartitionManager({
      clock: envOf(this.#world, disk).clock,
      image,
      channel: { request: (_api, request) => this.#alterPartition(request as never) as never },
      nodeId: id,
      brokerEpoch: () => this.#lifecycle.brokerEpoch,
      log,
    })
    this.#marks = new DamageMarks({
      clock: envOf(this.#world, disk).clock,
      image,
      directories: { ids: [directoryIdOf(id)], metadata: { nodeId: id } as never },
      channel: { request: (_api, request) => this.#assignDirectories(request as never) as never },
      brokerEpoch: () => this.#lifecycle.brokerEpoch,
      log,
    })
    this.#step({ type: 'applied', offset: image.offset })
    this.#step({ type: 'time' })
    await caughtUp
    if (this.#hasEnded) return
    await removeCleanShutdown(disk, DIRECTORY)
    await this.#keeper.begin(image)
    await removeDeletedDirectories(disk, DIRECTORY)
    await settleLastRun(disk, DIRECTORY, disk.evictFile)
    await this.#openNode(disk, image, untornTopicsOf(last))
    if (this.#hasEnded) return
    await this.#keeper.recovered(image)
    if (this.#hasEnded) return
    this.#world.network.listen(id, (wire) => (this.isOpen ? this.node!.accept(wire) : null))
    this.#step({ type: 'ready' })
    // Shards also report the image that they have started from, and an idle cluster may never have a later batch.
    this.#step({ type: 'applied', offset: this.node!.shards[0]!.image.offset })
  }

  async #startPlane(): Promise<ControlPlane> {
    const { controllers } = this.#world
    const { id } = this.#broker
    const plane = await startPlane(this.#world, this.#broker, this.#incarnationId, {
      env: envOf(this.#world, this.#patient),
      onBatch: (batch, image) => {
        if (this.#hasEnded) return
        controllers.onCommitted(id, batch, image)
        this.#keeper?.onMetadata(image, batch.records)
        this.#arrived.push(...(this.#feed?.slicesOf(batch) ?? [batch]))
      },
      onLeader: ({ leaderId, epoch }) => {
        this.#activeId = leaderId
        if (leaderId === id && !this.#hasEnded) controllers.onLeads(id, epoch)
      },
    })
    if (this.#hasEnded) await plane.halt()
    this.plane = plane
    controllers.onStarted(plane.image)
    plane.failed.then((error) => this.#fail(error))
    return plane
  }

  async #openNode(disk: FakeDisk, image: MetadataImage, untornTopics: readonly string[]): Promise<void> {
    const { id } = this.#broker
    const world = this.#world
    const starts = await LogStartCheckpoint.open(
      this.#patient,
      DIRECTORY,
      (name) => image.topics.byName(name)?.topicId,
      () => undefined,
    )
    // The shards start from the current image, which includes the batches that have arrived.
    this.#arrived = []
    this.#feed = new ShardFeed(image, id)
    const { journalBytes, settings, shardCount } = world.setup
    const node = new SmallNode(
      disk,
      shardCount,
      this.#run,
      journalBytes,
      this.#feed.begin(),
      starts,
      settings,
      ARENA_BYTES,
      undefined,
      {
        nodeId: id,
        directoryId: directoryIdOf(id),
        connect: (address, _port, end) => world.network.connect(id, Number(address.split('.')[3]), end),
        alterIsr: (changes, shard) => this.#alterIsr(changes, shard),
        markDamaged: (marks) => this.#marks!.submit(marks),
        confirmMetadata: () => this.#confirmMetadata(),
        controlOf: (feature) => world.play?.controlOf(feature, (decider) => this.#request('decide', decider)),
      },
    )
    node.msPerTick = world.stepMs
    node.wallAheadMs = world.wallMs
    node.isDiskQuick = this.#run % 2 === 0
    this.node = node
    node.untornTopics.push(...untornTopics)
    await node.start({
      mayBeDamaged: this.#broker === world.damages?.victim,
      fence: (marks) => this.#marks!.ensure(marks),
    })
    if (this.#hasEnded) {
      node.discard()
      return
    }
    this.#patient.isPatient = true
    this.isOpen = true
  }

  /** A start on a full disk fails, and the process is restarted. */
  #fail(error: Error): void {
    if (this.#hasEnded) return
    if (!isWithoutRoom(error) || this.isOpen) this.#world.onFailed(this.#broker, error)
    else {
      this.#broker.end('kill')
      this.#world.agenda.after(300, () => this.#broker.start())
    }
  }

  // ---- Metadata

  /** Metadata is held back while the logs recover or a partition moves. */
  #takeMetadata(): void {
    const isRecovering = this.node !== null && !this.isOpen
    const isStale = this.#world.agenda.nowMs < this.#broker.staleUntilMs
    if (isRecovering || isStale || this.#moving !== null || this.#world.random() % 4 === 0) return
    for (const batch of this.#arrived.splice(0)) {
      for (const shard of this.node?.shards ?? []) shard.applyMetadata(batch)
      if (batch.isPart) continue
      this.#feed?.onApplied(batch.offset)
      this.#applied.reach(batch.offset)
      this.#step({ type: 'applied', offset: batch.offset })
    }
  }

  async #confirmMetadata(): Promise<boolean> {
    const { image } = this.plane!
    this.#barrier ??= new MetadataBarrier(image, envOf(this.#world, this.#patient).clock, async () => {
      const barrier = await this.#request('commit-barrier', {})
      if (barrier?.error !== null) throw new Error('no controller has committed the barrier')
      return barrier.endOffset
    })
    const isConfirmed = await this.#barrier.confirm()
    if (this.#arrived.length > 0) await this.#applied.wait(image.offset)
    return isConfirmed
  }

  // ---- Requests to the controller

  #step(event: LifecycleEvent): void {
    if (this.#hasEnded || this.#registration === null) return
    const effects: LifecycleEffect[] = []
    this.#lifecycle.step(event, this.#world.agenda.nowMs, effects)
    for (const effect of effects) this.#carryOut(effect)
  }

  #carryOut(effect: LifecycleEffect): void {
    const brokerId = this.#broker.id
    switch (effect.type) {
      case 'register':
        this.#request('register-broker', this.#registration!).then((response) => {
          if (response === null) return this.#step({ type: 'no-response' })
          const error = response.error?.code ?? ErrorCode.None
          const brokerEpoch = response.error === null ? response.brokerEpoch : -1
          this.#step({ type: 'registered', error, brokerEpoch })
        })
        break
      case 'heartbeat': {
        const { offlineLogDirs, ...heartbeat } = effect.heartbeat
        const request = {
          ...heartbeat,
          brokerId,
          offlineLogDirs: [...offlineLogDirs],
          cordonedLogDirs: null,
        }
        this.#request('heartbeat', request).then((response) => {
          if (response === null) return this.#step({ type: 'no-response' })
          const { isFenced, shouldShutDown } =
            response.error === null ? response : { isFenced: true, shouldShutDown: false }
          this.#step({
            type: 'heartbeat-response',
            error: response.error?.code ?? ErrorCode.None,
            isFenced,
            shouldShutDown,
          })
        })
        break
      }
      case 'caught-up':
        this.#onCaughtUp()
        break
      case 'may-stop':
        this.#onMayStop()
        break
      case 'unfenced':
        this.isUnfenced = true
        break
      case 'fail':
        this.#fail(new Error(effect.reason))
    }
  }

  #alterIsr(changes: readonly IsrChange[], shard: Shard): void {
    this.#changes?.submit(changes, {
      onIsrAltered: (responses) => {
        if (!this.#hasEnded) shard.replication!.isrChanges.onResponses(responses)
      },
    })
  }

  async #alterPartition(request: never): Promise<unknown> {
    const response = await this.#request('alter-partition', request)
    if (response === null) throw new Error('the controller does not respond')
    return response.error === null
      ? { errorCode: ErrorCode.None, topics: response.topics }
      : { errorCode: response.error.code, topics: [] }
  }

  async #assignDirectories(request: never): Promise<unknown> {
    const response = await this.#request('assign-directories', request)
    return { errorCode: response === null ? ErrorCode.RequestTimedOut : (response.error?.code ?? ErrorCode.None) }
  }

  /** Resolves to null on a timeout. The request may have been executed all the same. */
  #request<Type extends CommandType>(type: Type, command: CommandOf<Type>): Promise<ResultOf<Type> | null> {
    const { network, agenda, brokers } = this.#world
    const { id } = this.#broker
    const controller = brokers.find((broker) => broker.id === this.#activeId)
    if (controller === undefined) return Promise.resolve(null)
    return new Promise((resolve) => {
      agenda.after(REQUEST_TIMEOUT_MS, () => resolve(null))
      const respond = (result: ResultOf<Type> | null) =>
        network.after(() => {
          if (!network.areDivided(id, controller.id)) resolve(result)
        })
      network.after(() => {
        const plane = controller.process?.plane ?? null
        if (plane === null || network.areDivided(id, controller.id)) return
        plane.submit(type, command).then(respond, () => respond(null))
      })
    })
  }
}
