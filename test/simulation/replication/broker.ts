// One simulated broker: a process that comes and goes, with its disk, its registration state, and one shard.

import type { Env } from '../../../src/base/lib/env.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { NO_EPOCH } from '../../../src/base/model/ids.ts'
import type { Log } from '../../../src/base/observe/log.ts'
import { fetchApi } from '../../../src/base/wire/generated/01-fetch.ts'
import type { AlterPartitionRequest } from '../../../src/base/wire/generated/56-alter-partition.ts'
import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import { featureRanges } from '../../../src/cluster/controller/feature-levels.ts'
import { type MetadataBatch, MetadataImage } from '../../../src/cluster/metadata/image.ts'
import type { IsrChange } from '../../../src/cluster/replication/isr-tracker.ts'
import { type ControllerChannel, NoControllerError } from '../../../src/server/broker/control/controller-channel.ts'
import { BrokerRun } from '../../../src/server/broker/directories/broker-run.ts'
import type { DataDirectories } from '../../../src/server/broker/directories/data-directories.ts'
import {
  AlterPartitionManager,
  type IsrRequester,
} from '../../../src/server/broker/lifecycle/alter-partition-manager.ts'
import {
  BrokerLifecycle,
  type LifecycleEffect,
  type LifecycleEvent,
} from '../../../src/server/broker/lifecycle/broker-lifecycle.ts'
import { lastRunOf } from '../../../src/server/broker/registration.ts'
import type { BrokerLinks } from '../../../src/server/shard/inter-broker/broker-links.ts'
import type { AppendCaller } from '../../../src/server/shard/produce/append.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { type LastRun, type RunRecord, UNKNOWN_RUN } from '../../../src/storage/shard-storage/recovery/last-run.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import type { Controllers } from './controllers.ts'
import type { Message } from './memory.ts'
import { CONTROLLERS, type Network } from './network.ts'
import { Shard, type ShardHost } from './shard.ts'
import type { Disk } from './storage.ts'
import type { StoredBatch } from './stored-log.ts'

export const CLUSTER_ID = 'simulated'
export const SESSION_MS = 1500
const TIMES = {
  intervalMs: 400,
  sessionMs: SESSION_MS,
  registrationMs: Number.POSITIVE_INFINITY,
  directoryFailureMs: Number.POSITIVE_INFINITY,
}
const CHECKPOINT_MS = 300
const NO_LOG = { info: () => undefined, warn: () => undefined } as unknown as Log

/** The broker's environment. */
export interface Surroundings {
  readonly nowMs: number
  readonly controllers: Controllers
  readonly network: Network
  readonly batchesAtOnce: number
  after(ms: number, action: () => void): void
  chance(): number
  diskMs(): number
  /** How long metadata is on its way to a broker. */
  metadataMs(): number
  /** Runs the continuations of a resolved promise before anything else happens. */
  settle(): void
  onLogOpened(broker: Broker, log: PartitionLog): void
  /** The broker's machine has lost these batches of a partition. */
  onPowerCut(key: string, batches: readonly StoredBatch[]): void
  /** A follower has removed records that its leader does not have. */
  onTruncated(): void
  onWarning(broker: Broker, fields: object, message: string): void
  /** Reports an error that would otherwise be swallowed. */
  onFailure(error: Error): void
}

/** Whether the change causes a write, or the removal of a reassigned replica's log. */
function takesPromises(record: AnyMetadataRecord): boolean {
  if (record.type === 'PartitionChangeRecord') return record.replicas !== null
  return record.type === 'TopicRecord' || record.type === 'RegisterBrokerRecord'
}

export class Broker implements ShardHost {
  readonly id: number
  readonly disk: Disk = new Map()
  readonly #world: Surroundings
  readonly links: BrokerLinks
  /** Null until it has caught up with the metadata. */
  shard: Shard | null = null
  /** The incarnation. Whatever an earlier one had in flight is ignored. */
  run = 0
  isUp = false
  isPaused = false
  /** Whether its machine has lost power since it last registered, and whether its disk has lost records. */
  hasLostPower = false
  hasLost = false
  #session = new BrokerLifecycle(TIMES, 0)
  /** The record that a process leaves on the disk for the next. */
  #record: RunRecord | null = null
  #cleanEpoch: number | null = null
  #isSameMachine = true
  #process: BrokerRun | null = null
  #isServing = false
  /** The metadata image until there is a shard, which has its own. */
  #image = new MetadataImage()
  #changes: AlterPartitionManager | null = null
  #held: (() => void)[] = []
  #isTicking = false
  #wakeAtMs = Number.POSITIVE_INFINITY
  /** The time at which its lifecycle is next stepped. */
  #stepAtMs = 0
  #isFetchingMetadata = false
  #isStopping = false

  constructor(world: Surroundings, id: number) {
    this.#world = world
    this.id = id
    this.links = { open: (_host, port, user) => world.network.open(this, port, user) }
  }

  get nodeId(): number {
    return this.id
  }

  get nowMs(): number {
    return this.#world.nowMs
  }

  get batchesAtOnce(): number {
    return this.#world.batchesAtOnce
  }

  get brokerEpoch(): number {
    return this.#session.brokerEpoch
  }

  /** The incarnation id of its process. */
  get incarnationId(): string | undefined {
    return this.#process?.incarnationId
  }

  get image(): MetadataImage {
    return this.shard?.image ?? this.#image
  }

  // --- lifecycle ----------------------------------------------------------------------------------------------------

  start(): void {
    if (this.isUp) return
    this.isUp = true
    this.run++
    this.#isStopping = false
    this.#session = new BrokerLifecycle(TIMES, this.nowMs)
    this.#image = new MetadataImage()
    this.#image.begin(this.#world.controllers.image.copy())
    const process = this.#newProcess()
    this.#process = process
    process.onMetadata(this.#image)
    const { run } = this
    process.announce().then(() => {
      if (run === this.run) this.later(0, () => this.#step({ type: 'applied', offset: this.#image.offset }))
    })
    this.settle()
    this.later(CHECKPOINT_MS, () => this.#checkpoint())
  }

  /** Crashes the process, and may lose some of its writes. */
  crash(isPowerCut: boolean): void {
    if (!this.isUp) return
    for (const [key, file] of this.disk) {
      const lost = file.crash(isPowerCut, (count) => Math.floor(this.#world.chance() * (count + 1)))
      if (lost.length === 0) continue
      this.hasLost = true
      if (isPowerCut) this.#world.onPowerCut(key, lost)
    }
    if (isPowerCut) {
      this.hasLostPower = true
      this.#isSameMachine = false
    }
    this.#end()
  }

  /** Begins a controlled shutdown. A start in progress is waited for. */
  stop(): void {
    if (!this.isUp || this.#isStopping) return
    this.#isStopping = true
    if (this.#isServing) this.enter(() => this.#step({ type: 'stop' }))
  }

  pause(): void {
    this.isPaused = true
  }

  resume(): void {
    if (!this.isPaused) return
    this.isPaused = false
    const held = this.#held
    this.#held = []
    const { run } = this
    const goOn = () => {
      for (const action of held) if (run === this.run) this.enter(action)
    }
    // The events that were queued meanwhile are delivered one by one, or all at once.
    if (this.#world.chance() < 0.5) this.enter(goOn)
    else goOn()
  }

  #end(): void {
    this.#process = null
    this.#isServing = false
    this.isUp = false
    this.isPaused = false
    this.run++
    this.shard?.end()
    this.shard = null
    this.#changes?.close()
    this.#changes = null
    this.#held = []
    this.#wakeAtMs = Number.POSITIVE_INFINITY
    this.#stepAtMs = 0
    this.#isFetchingMetadata = false
    this.#world.network.onEnded(this)
  }

  /** Everything that was appended goes to the disk. */
  #endInOrder(): void {
    if (this.shard?.isQuiet === false) {
      this.later(1, () => this.#endInOrder())
      return
    }
    for (const log of this.shard?.manager.logs ?? []) this.shard!.storage.close(log)
    this.#cleanEpoch = this.image.brokers.get(this.id)?.epoch ?? NO_EPOCH
    this.#end()
  }

  /** Schedules the action, which is dropped if this process has ended by then. */
  later(ms: number, action: () => void): void {
    const { run } = this
    this.#world.after(ms, () => {
      if (run === this.run) this.enter(action)
    })
  }

  /** Runs the action within a tick of the shard, if there is one. It waits while the process is paused. */
  enter(action: () => void): void {
    if (!this.isUp) return
    if (this.isPaused) {
      this.#held.push(action)
      return
    }
    const { shard } = this
    if (shard === null || this.#isTicking) {
      action()
      return
    }
    this.#isTicking = true
    shard.tick(action)
    this.#isTicking = false
    if (this.shard !== shard) return
    if (shard.hasMore) this.wake()
    else this.#wakeAt(shard.nextDeadlineMs())
  }

  wake(): void {
    this.#wakeAt(this.nowMs)
  }

  #wakeAt(atMs: number): void {
    if (!Number.isFinite(atMs) || (this.#wakeAtMs <= atMs && this.#wakeAtMs > this.nowMs)) return
    const at = Math.max(atMs, this.nowMs + 0.01)
    if (this.#wakeAtMs === at) return
    this.#wakeAtMs = at
    this.later(at - this.nowMs, () => {
      if (this.#wakeAtMs === at) this.#wakeAtMs = Number.POSITIVE_INFINITY
    })
  }

  #checkpoint(): void {
    if (this.shard !== null) this.shard.storage.checkpoint(this.shard.manager.logs)
    this.later(CHECKPOINT_MS, () => this.#checkpoint())
  }

  // --- requests of others -------------------------------------------------------------------------------------------

  serve(
    apiKey: number,
    version: number,
    message: Message,
    respond: (message: Message) => void,
    interruption?: AbortSignal,
  ): void {
    this.enter(() => {
      if (apiKey === fetchApi.key) this.shard!.fetch(version, message, respond, interruption)
      else respond(this.shard!.listOffsets(version, message))
    })
  }

  produce(topicId: string, partition: number, message: Message, acks: number, caller: AppendCaller): void {
    const { run } = this
    const onAppended: AppendCaller['onAppended'] = (...result) => {
      if (run === this.run) caller.onAppended(...result)
    }
    this.enter(() => this.shard!.produce(topicId, partition, message, acks, { onAppended }))
  }

  // --- the controllers ----------------------------------------------------------------------------------------------

  /** There is newer metadata than it has. */
  fetchMetadata(): void {
    if (!this.isUp || this.#isFetchingMetadata) return
    this.#isFetchingMetadata = true
    const { log } = this.#world.controllers
    const known = log.length
    this.later(this.#world.metadataMs(), () => {
      this.#isFetchingMetadata = false
      if (this.#world.network.isSevered(CONTROLLERS, this.id) || this.#world.network.isSevered(this.id, CONTROLLERS)) {
        this.later(100, () => this.fetchMetadata())
        return
      }
      let first = known
      while (first > 0 && log[first - 1]!.offset > this.image.offset) first--
      const { run } = this
      for (let i = first; i < known && run === this.run; i++) this.#apply(log[i]!)
      if (run === this.run && log.length > known) this.fetchMetadata()
    })
  }

  #apply(batch: MetadataBatch): void {
    if (this.shard === null) this.#image.apply(batch)
    else this.shard.applyMetadata(batch)
    this.#process!.onMetadata(this.image, batch.records)
    if (batch.records.some(takesPromises)) this.settle()
    this.#step({ type: 'applied', offset: batch.offset })
  }

  #step(event: LifecycleEvent): void {
    const { run } = this
    const effects: LifecycleEffect[] = []
    this.#session.step(event, this.nowMs, effects)
    for (const effect of effects) if (run === this.run) this.#carryOut(effect)
    if (run !== this.run) return
    const atMs = this.#session.nextDeadlineMs()
    if (!Number.isFinite(atMs) || (this.#stepAtMs <= atMs && this.#stepAtMs > this.nowMs)) return
    this.#stepAtMs = Math.max(atMs, this.nowMs + 0.01)
    this.later(this.#stepAtMs - this.nowMs, () => this.#step({ type: 'time' }))
  }

  #carryOut(effect: LifecycleEffect): void {
    const { controllers } = this.#world
    switch (effect.type) {
      case 'register': {
        const registration = this.#registration()
        this.#send<LifecycleEvent>(
          (respond) =>
            controllers.submit('register-broker', registration, (result) => {
              const brokerEpoch = result.error === null ? result.brokerEpoch : NO_EPOCH
              respond({ type: 'registered', error: result.error?.code ?? ErrorCode.None, brokerEpoch })
            }),
          (event) => this.#step(event),
          () => this.#step({ type: 'no-response' }),
        )
        break
      }
      case 'heartbeat': {
        const { offlineLogDirs } = effect.heartbeat
        const heartbeat = {
          ...effect.heartbeat,
          brokerId: this.id,
          offlineLogDirs: [...offlineLogDirs],
          cordonedLogDirs: null,
        }
        this.#send<LifecycleEvent>(
          (respond) =>
            controllers.submit('heartbeat', heartbeat, (result) => {
              if (result.error === null) respond({ type: 'heartbeat-response', ...result, error: ErrorCode.None })
              else
                respond({
                  type: 'heartbeat-response',
                  error: result.error.code,
                  isFenced: true,
                  shouldShutDown: false,
                })
            }),
          (event) => this.#step(event),
          () => this.#step({ type: 'no-response' }),
        )
        break
      }
      case 'caught-up':
        this.#open()
        break
      case 'unfenced':
        this.#isServing = true
        if (this.#isStopping) this.later(0, () => this.#step({ type: 'stop' }))
        break
      case 'may-stop':
        this.#endInOrder()
        break
      case 'fail':
        throw new Error(effect.reason)
    }
  }

  /** A clean shutdown leaves a record, from which the next process takes its previous broker epoch. */
  #lastRecord(): RunRecord | null {
    if (this.#cleanEpoch === null) return this.#record
    const idleRuns = this.#record?.brokerEpoch === this.#cleanEpoch ? (this.#record.idleRuns ?? []) : []
    return { brokerEpoch: this.#cleanEpoch, bootId: '', unsyncedTopics: [], idleRuns }
  }

  /** Keeps on the disk what the next start must know. */
  #newProcess(): BrokerRun {
    const directories = {
      all: [null],
      metadata: { nodeId: this.id },
      lastRun: async (): Promise<LastRun> => {
        const record = this.#lastRecord()
        if (record === null) return UNKNOWN_RUN
        return { ...UNKNOWN_RUN, ...record, unprovenTopics: this.#isSameMachine ? [] : record.unsyncedTopics }
      },
      announceRun: async (next: string) => {
        const record = this.#lastRecord()
        if (record !== null) this.#record = { ...record, idleRuns: [...(record.idleRuns ?? []), next] }
      },
      recordRun: async (record: RunRecord) => {
        this.#record = record
        this.#isSameMachine = true
      },
      beginRun: async () => {
        this.#cleanEpoch = null
        return null
      },
      lose: (_directory: unknown, error: Error) => this.onFailure(error),
    } as unknown as DataDirectories
    const env = {
      clock: { nowMs: () => 0, wallMs: () => 0 },
      random: { bytes: () => Buffer.from(uuid(10_000 * this.id + this.run), 'base64url') },
    } as unknown as Env
    return new BrokerRun(env, { 'node.id': this.id, given: {} }, directories, NO_LOG)
  }

  #registration() {
    return {
      brokerId: this.id,
      incarnationId: this.incarnationId!,
      endPoints: [{ name: 'PLAINTEXT', host: 'broker', port: this.id, securityProtocol: 0 }],
      features: featureRanges(),
      rack: null,
      logDirs: [uuid(2000 + this.id)],
      clusterId: CLUSTER_ID,
      isMigratingZkBroker: false,
      ...lastRunOf(this.#process!.last),
    }
  }

  /** It has the metadata of before its registration: the logs can be recovered. */
  #open(): void {
    const shard = new Shard(this, this.#image.copy())
    this.shard = shard
    this.#changes = new AlterPartitionManager({
      clock: { nowMs: () => this.nowMs, wallMs: () => this.nowMs, sleep: (ms) => this.#sleep(ms) },
      image: shard.image,
      channel: {
        request: (_api: unknown, request: unknown) => this.#alterPartition(request as AlterPartitionRequest),
      } as unknown as ControllerChannel,
      nodeId: this.id,
      brokerEpoch: () => this.#session.brokerEpoch,
      log: NO_LOG,
    })
    const { image } = shard
    const process = this.#process!
    const { run } = this
    const begun = process.begin(image).then(() => process.recovered(image))
    begun.then(() => run === this.run && this.later(this.#world.diskMs(), () => this.#step({ type: 'ready' })))
    this.settle()
    this.wake()
  }

  #send<Response>(
    serve: (respond: (response: Response) => void) => void,
    onResponse: (response: Response) => void,
    onNothing: () => void,
  ) {
    const { run } = this
    const mine = (action: () => void) => {
      if (run === this.run) this.enter(action)
    }
    this.#world.network.send<Response>(
      this.id,
      CONTROLLERS,
      serve,
      (response) => mine(() => onResponse(response)),
      () => mine(onNothing),
    )
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.later(ms, () => {
        resolve()
        this.#world.settle()
      })
    })
  }

  #alterPartition(request: AlterPartitionRequest): Promise<unknown> {
    const { controllers } = this.#world
    return new Promise((resolve, reject) => {
      this.#send<unknown>(
        (respond) =>
          controllers.submit('alter-partition', request, (result) => {
            if (result.error === null) respond({ errorCode: ErrorCode.None, topics: result.topics })
            else respond({ errorCode: result.error.code, topics: [] })
          }),
        (response) => {
          resolve(response)
          this.#world.settle()
        },
        () => {
          reject(new NoControllerError('no controller responds'))
          this.#world.settle()
        },
      )
    })
  }

  // --- for the shard ------------------------------------------------------------------------------------------------

  alterIsr(changes: readonly IsrChange[]): void {
    const { run } = this
    const sender: IsrRequester = {
      onIsrAltered: (responses) => {
        if (run === this.run) this.later(0, () => this.shard!.onIsrAltered(responses))
      },
    }
    this.later(0, () => {
      this.#changes!.submit(changes, sender)
      this.#world.settle()
    })
  }

  diskMs(): number {
    return this.#world.diskMs()
  }

  settle(): void {
    this.#world.settle()
  }

  random(): number {
    return this.#world.chance()
  }

  onLogOpened(log: PartitionLog): void {
    this.#world.onLogOpened(this, log)
  }

  onTruncated(): void {
    this.#world.onTruncated()
  }

  onWarning(fields: object, message: string): void {
    this.#world.onWarning(this, fields, message)
  }

  onFailure(error: Error): void {
    this.#world.onFailure(error)
  }
}
