// The shards of one node without sockets or threads: real shards on a fake disk, ticked by hand. So the power can be
// cut at every write, and what is recovered can be compared with what was acknowledged.

import pLimit from 'p-limit'
import { KAFKA_KEYS } from '../../src/base/config/kafka-keys.ts'
import { journalBatchBytesMax, LIMITS, replicationBytes } from '../../src/base/config/limits.ts'
import { loadSettings, type Settings } from '../../src/base/config/settings.ts'
import type { Clock } from '../../src/base/lib/env.ts'
import { NodeTime } from '../../src/base/lib/node-time.ts'
import { HOUR_MS } from '../../src/base/lib/units.ts'
import { Arena, ArenaView } from '../../src/base/memory/arena.ts'
import type { DamageMark } from '../../src/base/model/damage.ts'
import type { Native } from '../../src/base/native/contract.ts'
import { standIn } from '../../src/base/native/stand-in/stand-in.ts'
import { COUNTER, Counters } from '../../src/base/observe/counters.ts'
import { ErrorCounts } from '../../src/base/observe/error-counts.ts'
import { LimitedLog } from '../../src/base/observe/limited-log.ts'
import { createLog } from '../../src/base/observe/log.ts'
import { SLOTS_WORD } from '../../src/base/ring/descriptor.ts'
import { produceApi } from '../../src/base/wire/generated/00-produce.ts'
import { Writer } from '../../src/base/wire/writer.ts'
import type { ImageCopy, MetadataBatch } from '../../src/cluster/metadata/image.ts'
import type { IsrChange } from '../../src/cluster/replication/isr-tracker.ts'
import type { ProduceCall } from '../../src/server/api/00-produce.ts'
import { openGate } from '../../src/server/api/gate.ts'
import type { DeletionResult, OffsetResult } from '../../src/server/api/owner-calls.ts'
import { BRIEF_WAIT_MS, movePartitions } from '../../src/server/broker/scaling/partition-mover.ts'
import { ShardScaler, type ShardThreads } from '../../src/server/broker/scaling/shard-scaler.ts'
import { surveyLastRun } from '../../src/server/broker/threads/last-run-survey.ts'
import { clientsOf } from '../../src/server/net/clients.ts'
import { ShardRequests } from '../../src/server/net/cold-requests.ts'
import { connectionLimits } from '../../src/server/net/connection-limits.ts'
import { FrameLoop } from '../../src/server/net/frame-loop.ts'
import { Requests } from '../../src/server/net/requests.ts'
import type { Background } from '../../src/server/shard/background.ts'
import { recompressAll } from '../../src/server/shard/produce/recompress.ts'
import { repartitioned } from '../../src/server/shard/produce/repartition.ts'
import { Shard } from '../../src/server/shard/shard.ts'
import { createSharedMemory, ringsOf, type SharedMemory } from '../../src/server/shard/shared-memory.ts'
import { cleanLog } from '../../src/storage/cleaner/clean-log.ts'
import { withKeysOf } from '../../src/storage/cleaner/keep-keys.ts'
import { KeyHash } from '../../src/storage/cleaner/key-hash.ts'
import { removeOldJournals } from '../../src/storage/journal/files.ts'
import { removeNeededRun, storeNeededRun } from '../../src/storage/journal/needed-run.ts'
import type { PartitionLog } from '../../src/storage/log/partition-log.ts'
import { HIGH_WATERMARK } from '../../src/storage/log/read/commit-limit.ts'
import { findRecord } from '../../src/storage/log/read/record-search.ts'
import type { LogStartCheckpoint } from '../../src/storage/shard-storage/disk/log-start-checkpoint.ts'
import type { PartitionOffset } from '../../src/storage/shard-storage/disk/offset-checkpoint.ts'
import type { ShardDirectories } from '../../src/storage/shard-storage/disk/shard-directory.ts'
import { directoryOfShard, firstShards, shardsIn } from '../../src/storage/shard-storage/placement.ts'
import { holdEvidence, releaseEvidence } from '../../src/storage/shard-storage/recovery/held-evidence.ts'
import type { DisplacedPartition, Root } from '../../src/storage/shard-storage/relocation/whereabouts.ts'
import { FakeDisk, fakeEnv } from '../cluster/raft/fake-disk.ts'
import type { End, Wire } from './cluster/network.ts'
import { SimulatedReactor } from './cluster/reactor.ts'
import { FakeQueue } from './fake-queue.ts'

const ARENA_BYTES = 16 << 20
const MESSAGE_BYTES_MAX = Number(KAFKA_KEYS['message.max.bytes'].default)
const TICKS_MAX = 30_000
const keyHash = new KeyHash(fakeEnv(new FakeDisk(), 1).random)
/** Retention never runs by default, so that records may be as old as a test likes. */
const RETENTION_NEVER = ['log.initial.task.delay.ms=9000000000000']

/** Runs background jobs in the same thread, at once. */
const background: Background = {
  recompress: async (job) => recompressAll(job, standIn.crc32c),
  findRecord: async (search) => findRecord(search),
  repartition: async (job) => repartitioned(job, standIn.crc32c),
  keepKeys: async (job) => withKeysOf(job, standIn.crc32c),
}

/** Caches of discarded nodes' memory and of settings, which take longer to create than a node takes to start. */
const spareMemory = new Map<string, SharedMemory[]>()
const settingsOf = new Map<string, Settings>()
const log = createLog({ level: 'fatal', thread: 'shard' })
const clientLog = new LimitedLog(log, 0, () => 0)

/** A node's identity in a cluster, and its network. Its clients use the same network. */
export interface Place {
  readonly nodeId: number
  readonly directoryId: string
  connect(address: string, port: number, end: End): Wire
  alterIsr(changes: readonly IsrChange[], shard: Shard): void
  markDamaged(marks: readonly DamageMark[]): void
  confirmMetadata(): Promise<boolean>
  /** Returns the methods that a feature's service would serve. */
  controlOf(feature: string): object | undefined
}

/** The log directories of a node that has several, and what a start has found in them. */
export interface Disks {
  readonly roots: readonly Root[]
  readonly logStarts: readonly LogStartCheckpoint[]
  readonly displaced: readonly DisplacedPartition[]
}

const LISTENER = 'PLAINTEXT'

/** The fields of a Produce request beside its batches. */
export interface ProduceFields {
  readonly apiVersion: number
  readonly transactionalId: string | null
}

const PLAIN: ProduceFields = { apiVersion: produceApi.maxVersion, transactionalId: null }

export interface Appended {
  error: number
  baseOffset: number
}

/** Counts of the events that tests want to have covered. */
export interface EventCounts {
  carriedBatches: number
  checkpoints: number
  checkpointBases: number
  batchesAhead: number
  cleanedLogs: number
  streamSyncs: number
  uncachedBytes: number
  /** Truncations that removed something. */
  truncations: number
  /** Partitions that went to another shard. */
  moves: number
  begunShards: number
  endedShards: number
}

export function noEvents(): EventCounts {
  return {
    carriedBatches: 0,
    checkpoints: 0,
    checkpointBases: 0,
    batchesAhead: 0,
    cleanedLogs: 0,
    streamSyncs: 0,
    uncachedBytes: 0,
    truncations: 0,
    moves: 0,
    begunShards: 0,
    endedShards: 0,
  }
}

export class SmallNode {
  readonly disk: FakeDisk
  /** The shards that take requests. */
  readonly shards: Shard[]
  readonly arenas: Arena[] = []
  readonly scaler: ShardScaler
  /** The first fatal error of a shard. */
  failure: Error | null = null
  /** How far the wall clock is ahead of the time since the start. */
  wallAheadMs = 1_700_000_000_000
  /** The ISR changes that the shards have sent to the controller. */
  readonly isrChanges: IsrChange[] = []
  /** See `ShardRecoveryOptions`. A test adds to it before the start. */
  readonly untornTopics: string[] = []
  /** The clean offsets that were stored last. */
  cleanOffsets: readonly PartitionOffset[] = []
  readonly #paths: readonly string[]
  readonly #queues: FakeQueue[] = []
  #nowMs = 0
  #sleepers: { readonly untilMs: number; readonly wake: () => void }[] = []
  /** How often a shard has called `wake`. Here the next tick always comes. */
  wakeCount = 0
  /** Whether writes on the shard's own thread complete at once. */
  isDiskQuick = false
  /** While this is set, nothing is written or fsynced. */
  isDiskStuck = false
  /** The time that passes between two ticks. */
  msPerTick = 1
  #batchesAhead = 0
  #truncations = 0
  #moves = 0
  #begunShards = 0
  #endedShards = 0
  /** Every shard that is ticked, also while it begins or ends. */
  readonly #threads: Shard[] = []
  readonly #newShard: (shardIndex: number, shardCount: number) => Shard
  readonly #requests = new Map<FrameLoop, Requests>()
  readonly #shared: SharedMemory
  /** The shards' frame loops, if the node has a `Place`. */
  readonly #loops: { readonly loop: FrameLoop; readonly reactor: SimulatedReactor }[] = []
  #arrived = 0

  constructor(
    disk: FakeDisk,
    shardCount: number,
    runEpoch: number,
    journalBytes: number,
    metadata: MetadataBatch | ImageCopy,
    logStarts: LogStartCheckpoint | null = null,
    overrides: readonly string[] = [],
    arenaBytes = ARENA_BYTES,
    inBackground: Background = background,
    place: Place | null = null,
    disks: Disks | null = null,
  ) {
    this.#paths = disks?.roots.map(({ path }) => path) ?? ['data']
    this.disk = disk
    // One more shard can begin, unless the node has connections, which no shard could take over here.
    const shardsMax = place === null ? shardCount + 1 : shardCount
    const shared = spareMemory.get(`${shardsMax} ${arenaBytes}`)?.pop() ?? createSharedMemory(shardsMax, arenaBytes)
    this.#shared = shared
    // By default no topic accepts larger batches than the journal does.
    const batchBytesMax = Math.min(journalBatchBytesMax(journalBytes), MESSAGE_BYTES_MAX)
    const settings = settingsWith([`message.max.bytes=${batchBytesMax}`, ...overrides])
    const native: Native = {
      ...standIn,
      createDiskQueue: (arenas, progress) => {
        const queue = new FakeQueue(disk, arenas, progress, () => this.isDiskQuick)
        this.#queues.push(queue)
        return queue
      },
      ringDoorbell: () => undefined,
      evictFile: disk.evictFile,
    }
    this.#newShard = (shardIndex, count) => {
      const arena = new Arena(shared.arenas[shardIndex]!)
      this.arenas[shardIndex] = arena
      const loop = place === null ? null : this.#openLoop(place, arena, shardIndex, settings, native)
      const number = directoryOfShard(shardIndex, this.#paths.length)
      const starts = disks?.logStarts[number] ?? logStarts
      const shard: Shard = new Shard({
        shardIndex,
        nodeId: place?.nodeId ?? 1,
        hasFollowers: this.hasFollowers,
        ...(loop !== null && {
          links: loop.links,
          clients: clientsOf(loop.connections, () => this.#requests.get(loop)!),
        }),
        directories: disks === null ? directoriesOf(place, count) : directoriesAmong(disks, number, count),
        ...(place !== null && { confirmMetadata: place.confirmMetadata }),
        ...(place !== null && { controlOf: place.controlOf }),
        alterIsr: (changes) => {
          if (place === null) this.isrChanges.push(...changes)
          else place.alterIsr(changes, shard)
        },
        markDamaged: (marks) => place?.markDamaged(marks),
        runEpoch,
        directory: this.#paths[number]!,
        isOnlyMemory: false,
        // No index stays in memory that could be read again.
        settings: {
          ...settings,
          'millrace.journal.bytes': journalBytes,
          'millrace.journal.bytes.max': journalBytes * this.journalTimesMax,
          'millrace.shard.index.bytes.max': 0,
        },
        env: { ...fakeEnv(disk, shardIndex), clock: this.clock },
        native,
        shared,
        arena,
        arenas: shared.arenas.map((memory, each) => (each === shardIndex ? arena : new ArenaView(memory))),
        doorbell: -1,
        log,
        background: inBackground,
        wake: () => {
          this.wakeCount++
        },
        onFatal: (error) => {
          this.failure ??= error
        },
        onRelieve: () => undefined,
        onAccepted: () => undefined,
        logStarts: starts?.starts ?? [],
        recoveryPoints: [],
        lossMs: -1,
        untornTopics: this.untornTopics,
        storeLogStarts: (changes) => starts!.store(changes),
        cleanOffsets: this.cleanOffsets,
        storeCleanOffsets: async (changes) => {
          this.cleanOffsets = changes.flatMap(({ offset, ...partition }) =>
            offset === null ? [] : [{ ...partition, offset }],
          )
        },
        clean: (job, { swapIn, signal }) => {
          const memory = { mapBytes: 24 << 10, mapLoadFactor: 0.9, bufferBytes: 8 << 10 }
          const throttle = async () => undefined
          return cleanLog(job, {
            disk,
            crc32c: native.crc32c,
            hash: keyHash,
            sieve: null,
            memory,
            signal,
            swapIn,
            throttle,
          })
        },
      })
      if (loop !== null) this.#serve(loop, shard, settings)
      this.#threads[shardIndex] = shard
      return shard
    }
    const shards = firstShards(shardCount)
    this.shards = shards.running.map((index) => this.#newShard(index, shardCount))
    for (const shard of this.shards) {
      if ('records' in metadata) shard.routes.begin({ shards }, () => shard.applyMetadata(metadata))
      else shard.begin(metadata, { shards })
    }
    this.scaler = new ShardScaler(this.#shardThreads(), shards)
  }

  /** Does what the control thread does with the threads of shards. A test applies no metadata during a change. */
  #shardThreads(): ShardThreads {
    const tasks = pLimit(1)
    return {
      directories: this.#paths.length,
      enginePlacement: null,
      shard: (index) => this.#threads[index]!.changes,
      launch: (index) => this.#newShard(index, index + 1).logs.storage.openEmpty(),
      join: (index, image, start) => {
        const shard = this.#threads[index]!
        shard.begin(structuredClone(image), structuredClone(start))
        return shard.open()
      },
      part: () => undefined,
      end: async (index) => {
        const shard = this.#threads[index]!
        await shard.retire()
        this.#threads.pop()
        shard.core.arena.bytes.fill(0)
        await removeOldJournals(this.disk, shard.options.directory, (each) => each === index)
      },
      withoutMetadata: (task) => tasks(task),
      onShards: ({ staying }) =>
        void this.shards.splice(0, this.shards.length, ...staying.map((index) => this.#threads[index]!)),
      sleep: this.clock.sleep,
    }
  }

  /** Begins one more shard, if the node may have it. */
  async beginShard(): Promise<void> {
    const index = this.shards.length
    if (index === this.#shared.shards) return
    const directory = directoryOfShard(index, this.#paths.length)
    await this.scaler.grow(directory, this.scaler.runningIn(directory).length + 1)
    this.#begunShards++
  }

  /** Empties and ends the last shard, unless its directory has no other. Resolves to false if it has stayed. */
  async endShard(): Promise<boolean> {
    const { scaler } = this
    const from = this.shards.length - 1
    const directory = directoryOfShard(from, this.#paths.length)
    const count = scaler.runningIn(directory).length
    if (count === 1) return false
    await scaler.keep(directory, count - 1)
    const partitions = await this.#threads[from]!.changes.weighByFill()
    const to = (i: number) => scaler.stayingIn(directory)[i % (count - 1)]!
    const obstacles = await scaler.move(
      partitions.map((each, i) => ({ ...each, from, to: to(i) })),
      2,
    )
    this.#moves += obstacles.filter((obstacle) => obstacle === null).length
    const hasEnded = (await scaler.endEmpty(directory)).length > 0
    if (hasEnded) this.#endedShards++
    else await scaler.keep(directory, count)
    return hasEnded
  }

  protected get hasFollowers(): boolean {
    return true
  }

  protected get journalTimesMax(): number {
    return 1
  }

  #openLoop(place: Place, arena: Arena, shardIndex: number, settings: Settings, native: Native): FrameLoop {
    const shared = this.#shared
    arena.keep(replicationBytes(arena.bytes.length))
    let reactor: SimulatedReactor | null = null
    const loop = new FrameLoop({
      shardIndex,
      listenerNames: [LISTENER],
      native: {
        ...native,
        createReactor: (tables, onTick) => {
          const { disk } = this
          reactor = new SimulatedReactor({ tables, onTick, disk, connect: (...to) => place.connect(...to) })
          return reactor
        },
      },
      arena,
      arenas: shared.arenas.map((memory, each) => (each === shardIndex ? arena : new ArenaView(memory))),
      clock: this.clock,
      counters: new Counters(shared.counters, shardIndex),
      errors: new ErrorCounts(shared.errors, shardIndex),
      limits: connectionLimits(settings),
      clientId: `broker-${place.nodeId}`,
      requestTimeoutMs: settings['replica.socket.timeout.ms'],
      log: clientLog,
      onEnded: () => undefined,
      onFatal: (error) => {
        this.failure ??= error
      },
    })
    this.#loops.push({ loop, reactor: reactor! })
    return loop
  }

  #serve(loop: FrameLoop, shard: Shard, settings: Settings): void {
    const data = { nodeId: shard.options.nodeId, clusterId: 'the-cluster', settings, shared: this.#shared }
    const fail = () => {
      this.failure ??= new Error('a shard calls the control thread, and there is none here')
      return new Promise<never>(() => undefined)
    }
    const cold = new ShardRequests(shard, data, openGate, { handleRequest: fail, createTopics: fail })
    this.#requests.set(loop, new Requests({ shard, cold, gate: openGate, log: clientLog }))
    loop.attach(shard, this.#requests.get(loop)!)
  }

  /** Accepts a connection, on the shards in turn. */
  accept(wire: Wire): End {
    const { loop, reactor } = this.#loops[this.#arrived++ % this.#loops.length]!
    const { descriptor, end } = reactor.arrive(wire)
    loop.connections.accept(descriptor, 0, -1)
    return end
  }

  get clock(): Clock {
    return {
      nowMs: () => this.#nowMs,
      wallMs: () => this.wallMs,
      sleep: (ms) => new Promise((wake) => this.#sleepers.push({ untilMs: this.#nowMs + ms, wake })),
    }
  }

  get wallMs(): number {
    return this.#nowMs + this.wallAheadMs
  }

  /**
   * Recovers, writes the first checkpoints and opens the journals, in the control thread's order. A crash takes only
   * what was not fsynced, so it rejects if recovery finds damage that the test has not caused.
   */
  async start({
    mayBeDamaged = false,
    handOver = async () => {},
    fence = async (_marks: readonly DamageMark[]) => {},
  } = {}): Promise<void> {
    // As on a single node, the clock of the start is trusted until it jumps.
    new NodeTime(this.clock, this.#shared.time).setTrusted(this.wallAheadMs, HOUR_MS)
    const survey = (_path: string, number: number) =>
      surveyLastRun(this.scaler.runningIn(number), (index) => this.shards[index]!.logs)
    const surveys = await this.settle(Promise.all(this.#paths.map(survey)))
    const recover = (shard: Shard, index: number) => shard.recover(surveys[directoryOfShard(index, surveys.length)])
    const reports = await this.settle(Promise.all(this.shards.map(recover)))
    const damaged = this.shards.flatMap(({ logs }) => [...logs.manager.logs]).find(isDamaged)
    if (damaged !== undefined && !mayBeDamaged) {
      throw new Error(`${damaged.identity.directory} is found damaged: ${JSON.stringify(damaged.damage!.stored)}`)
    }
    const offline = reports.flatMap(({ offlinePartitions }) => offlinePartitions)
    if (offline.length > 0 && !mayBeDamaged) {
      throw new Error(this.shards.flatMap(({ reports }) => reports.damage().replicas)[0]!.problem!)
    }
    for (const { batchesAhead } of reports) this.#batchesAhead += batchesAhead
    const held = [this.disk, this.#paths[0]!, this.shards[0]!.options.runEpoch, offline] as const
    await holdEvidence(...held)
    await this.settle(Promise.all(this.shards.map((shard) => shard.checkpoint())))
    for (const path of this.#paths) {
      await this.disk.syncDirectory(path)
      await storeNeededRun(this.disk, path, this.shards[0]!.options.runEpoch)
      await removeOldJournals(this.disk, path, (shard) => this.shards[shard]?.options.directory !== path)
    }
    await releaseEvidence(...held)
    await handOver()
    await fence(reports.flatMap(({ shortReplicas }) => shortReplicas))
    await this.settle(Promise.all(this.shards.map((shard) => shard.open())))
  }

  async close(): Promise<void> {
    for (const shard of this.shards) shard.beginClose()
    for (let i = 0; !this.shards.every((shard) => shard.isQuiet); i++) {
      if (i === TICKS_MAX) throw new Error('the node does not become idle')
      await this.tick()
    }
    const closed = await this.settle(Promise.all(this.shards.map((shard) => shard.close())))
    if (closed.every((logsLeft) => logsLeft === 0))
      for (const path of this.#paths) await removeNeededRun(this.disk, path)
  }

  /** Abandons the node, whatever it was doing. Another node may reuse its memory. */
  discard(): void {
    const { shards, arenas, rings, sleep, descriptorHolds, counters, histograms } = this.#shared
    for (const { lent } of arenas) new Int32Array(lent).fill(0)
    for (const thread of rings.keys())
      for (const ring of ringsOf(this.#shared, thread).writers) ring?.fill(0, 0, SLOTS_WORD)
    for (const memory of [sleep, descriptorHolds, counters, histograms]) new Uint8Array(memory).fill(0)
    const key = `${shards} ${arenas[0]!.bytes.byteLength}`
    const spare = spareMemory.get(key)
    if (spare === undefined) spareMemory.set(key, [this.#shared])
    else spare.push(this.#shared)
  }

  /** Adds to `deeds` what was done since the start. */
  count(counts: EventCounts): void {
    counts.batchesAhead += this.#batchesAhead
    counts.truncations += this.#truncations
    counts.moves += this.#moves
    counts.begunShards += this.#begunShards
    counts.endedShards += this.#endedShards
    for (const { counters } of this.shards) {
      counts.carriedBatches += counters.get(COUNTER.carriedBatches)
      counts.cleanedLogs += counters.get(COUNTER.cleanedLogs)
      counts.streamSyncs += counters.get(COUNTER.streamSyncs)
      counts.uncachedBytes += counters.get(COUNTER.uncachedBytes)
      counts.checkpoints += counters.get(COUNTER.checkpoints)
      counts.checkpointBases += counters.get(COUNTER.checkpointBases)
    }
  }

  /** Whether a shard writes to a journal file that it has added under load. */
  get isInGrownFile(): boolean {
    return this.shards.some((shard) => shard.logs.storage.journal.files.current >= LIMITS.journalFiles)
  }

  /** Whether this shard has a block for one more append. */
  hasRoom(via: number): boolean {
    const arena = this.arenas[via]!
    return arena.heldBytes() < arena.bytes.length
  }

  /** Appends as if the request had arrived on shard `via`. Resolves to the response, a tick later at the earliest. */
  append(
    via: number,
    topic: string,
    partition: number,
    batch: Uint8Array,
    acks = -1,
    timeoutMs = 30_000,
    { apiVersion, transactionalId }: ProduceFields = PLAIN,
  ): Promise<Appended> {
    const shard = this.shards[via]!
    const arena = this.arenas[via]!
    const body = new Writer()
    if (transactionalId !== null) body.writeNullableString(transactionalId, apiVersion >= produceApi.flexibleFrom)
    const bodyOffset = arena.allocate(body.position + batch.length)
    if (bodyOffset < 0) throw new Error('the arena is full')
    const offset = bodyOffset + body.position
    arena.bytes.set(body.written(), bodyOffset)
    arena.bytes.set(batch, offset)
    const block = arena.blockOf(offset)
    const route = shard.routes.topicByName(topic)!.partitions[partition]!
    const response = new Promise<Appended>((resolve) => {
      const call = {
        block,
        acks,
        timeoutMs,
        apiVersion,
        transactionalId,
        bodyOffset,
        onAppended: (_row: number, error: number, baseOffset: number) => resolve({ error, baseOffset }),
      }
      shard.produces.append(call as unknown as ProduceCall, 0, route, offset, batch.length, null)
    })
    arena.release(block)
    return response
  }

  /** Appends a leader's batches as a follower. Returns the error code, or -1 if the arena has no room. */
  follow(topic: string, partition: number, batches: Uint8Array): number {
    const log = this.logOf(topic, partition)
    const { shard } = this.shards[0]!.routes.topicByName(topic)!.partitions[partition]!
    const arena = this.arenas[shard]!
    const offset = arena.allocate(batches.length)
    if (offset < 0) return -1
    arena.bytes.set(batches, offset)
    const block = arena.blockOf(offset)
    const error = this.shards[shard]!.logs.followed.followerAppends.append(log, offset, batches.length, block)
    arena.release(block)
    return error
  }

  /** The partition's log, from the shard that owns it. */
  logOf(topic: string, partition: number): PartitionLog {
    const routeOn = (shard: number) => this.#threads[shard]!.routes.topicByName(topic)!.partitions[partition]!
    // While the partition moves, only its old and new shard know where it is.
    const shard = routeOn(routeOn(0).shard).shard
    return this.#threads[shard]!.routes.logOf(routeOn(shard))!
  }

  /** Moves the partition to another shard, as the control thread does. Resolves to false if it has stayed. */
  async move(topic: string, partition: number, to: number): Promise<boolean> {
    return (await this.moveAll(topic, [[partition, to]])) === 1
  }

  /** Moves these partitions to those shards at once. Resolves to the number that have moved. */
  async moveAll(topic: string, targets: readonly (readonly [partition: number, to: number])[]): Promise<number> {
    const { image, partitions } = this.shards[0]!.routes.topicByName(topic)!
    const moves = targets
      .map(([partition, to]) => ({
        topicId: image.topicId,
        partition,
        from: partitions[partition]!.shard,
        to,
      }))
      .filter(({ from, to }) => from !== to)
    if (moves.length === 0) return 0
    const options = { files: 'shared', waitMsMax: BRIEF_WAIT_MS } as const
    const obstacles = await movePartitions(new Map(this.shards.entries()), moves, options)
    const { length } = obstacles.filter((obstacle) => obstacle === null)
    this.#moves += length
    return length
  }

  /** Deletes the records before `offset`, as if the request had arrived on shard `via`. */
  deleteBefore(via: number, topic: string, partition: number, offset: number): Promise<DeletionResult> {
    const shard = this.shards[via]!
    const route = shard.routes.topicByName(topic)!.partitions[partition]!
    return shard.reading.ownerCalls.call(route, 'deleteBefore', { offset, timeoutMs: 30_000 })
  }

  offsetFor(via: number, topic: string, partition: number, timestamp: number): Promise<OffsetResult> {
    const { routes, reading } = this.shards[via]!
    const query = { timestamp, currentLeaderEpoch: -1, isolation: HIGH_WATERMARK, timeoutMs: 0 }
    return reading.ownerCalls.call(routes.topicByName(topic)!.partitions[partition]!, 'offsetFor', query)
  }

  /** Advances the clock by `ms`, and runs a tick. */
  async pass(ms: number): Promise<void> {
    this.#nowMs += ms
    await this.tick()
  }

  /** Truncates the log before the batch that contains `offset`, and resolves to the new log end. */
  async truncate(topic: string, partition: number, offset: number): Promise<number> {
    const { shard } = this.shards[0]!.routes.topicByName(topic)!.partitions[partition]!
    const log = this.logOf(topic, partition)
    const { endOffset } = log
    const end = await this.shards[shard]!.logs.followed.truncations.truncate(log, offset)
    if (end < endOffset) this.#truncations++
    return end
  }

  /** Empties the log and starts it at `offset`. */
  truncateFully(topic: string, partition: number, offset: number): Promise<number> {
    const { shard } = this.shards[0]!.routes.topicByName(topic)!.partitions[partition]!
    return this.shards[shard]!.logs.followed.truncations.truncateFully(this.logOf(topic, partition), offset)
  }

  /** One tick of every shard and one step of every disk thread. Throws what ended the node. */
  async tick(): Promise<void> {
    this.step()
    await new Promise((resolve) => setImmediate(resolve))
    if (this.disk.conflict !== null) throw this.disk.conflict
    if (this.failure !== null) throw this.failure
  }

  /** Like `tick`, but promises have not continued yet. */
  step(): void {
    this.#nowMs += this.msPerTick
    for (const { untilMs, wake } of this.#sleepers) if (untilMs <= this.#nowMs) wake()
    this.#sleepers = this.#sleepers.filter(({ untilMs }) => untilMs > this.#nowMs)
    if (!this.isDiskStuck) for (const queue of this.#queues) queue.step()
    for (const { reactor } of this.#loops) reactor.poll()
    if (this.#loops.length > 0) return
    for (const shard of this.#threads) {
      shard.beginTick(this.#nowMs)
      shard.work()
    }
  }

  /** Ticks until the promise is settled, up to a limit. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false
    promise.then(
      () => {
        isSettled = true
      },
      () => {
        isSettled = true
      },
    )
    for (let i = 0; !isSettled; i++) {
      if (i === TICKS_MAX) throw new Error('the promise does not settle')
      await this.tick()
    }
    return promise
  }
}

/** A standalone node. */
export class LoneNode extends SmallNode {
  protected override get hasFollowers(): boolean {
    return false
  }
}

/** A node whose journals grow under load. */
export class GrowingNode extends SmallNode {
  protected override get journalTimesMax(): number {
    return 2
  }
}

function directoriesOf(place: Place | null, shards: number): ShardDirectories {
  return { ids: place === null ? [] : [place.directoryId], shards, isNeeded: true, isLost: false }
}

/** The failure of either directory ends the node. */
function directoriesAmong({ roots, displaced }: Disks, number: number, shards: number): ShardDirectories {
  return {
    ids: roots.map(({ id }) => id),
    shards: shardsIn(firstShards(shards).running, number, roots.length).length,
    isNeeded: true,
    isLost: false,
    displaced: displaced.filter(({ home }) => home === number),
  }
}

function settingsWith(overrides: readonly string[]): Settings {
  const key = overrides.join()
  const known = settingsOf.get(key)
  if (known !== undefined) return known
  const { settings } = loadSettings({ overrides: [...RETENTION_NEVER, ...overrides] })
  settingsOf.set(key, settings)
  return settings
}

/**
 * A crash may keep an `os` topic's only batch of an epoch, and take that epoch's journal entry. The replica then copies
 * the batch again, which is no damage: see `doubtLoneEpochs`.
 */
function isDamaged({ damage, config }: PartitionLog): boolean {
  if (damage === null) return false
  const lacksNothing = damage.holes.length === 0 && damage.segments.size === 0 && !damage.isShort
  return config.durable || !lacksNothing
}
