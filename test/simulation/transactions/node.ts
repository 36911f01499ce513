// A broker's process, assembled from the real classes that take part in transactions: one shard without disks or
// sockets.

import { loadSettings, type Settings } from '../../../src/base/config/settings.ts'
import { topicSettings } from '../../../src/base/config/topic-configs.ts'
import type { Clock, Disk } from '../../../src/base/lib/env.ts'
import { Pool } from '../../../src/base/lib/pool.ts'
import type { Arena } from '../../../src/base/memory/arena.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../src/base/model/ids.ts'
import { timestampOfLossAge } from '../../../src/base/model/offset-marks.ts'
import type { OtherReplicas } from '../../../src/cluster/replication/isr-tracker.ts'
import { allowAll } from '../../../src/cluster/security/authorizer.ts'
import { listOffsets } from '../../../src/server/api/02-list-offsets.ts'
import { offsetFetch } from '../../../src/server/api/09-offset-fetch.ts'
import { initProducerId } from '../../../src/server/api/22-init-producer-id.ts'
import { addPartitionsToTxn } from '../../../src/server/api/24-add-partitions-to-txn.ts'
import { addOffsetsToTxn } from '../../../src/server/api/25-add-offsets-to-txn.ts'
import { endTxn } from '../../../src/server/api/26-end-txn.ts'
import { writeTxnMarkers } from '../../../src/server/api/27-write-txn-markers.ts'
import { txnOffsetCommit } from '../../../src/server/api/28-txn-offset-commit.ts'
import { describeProducers } from '../../../src/server/api/61-describe-producers.ts'
import type { ColdApi, ControlContext, ShardContext } from '../../../src/server/api/define-api.ts'
import type { CallOwner } from '../../../src/server/api/owner-calls.ts'
import { assembleCoordination } from '../../../src/server/shard/coordination.ts'
import type { CoordinatorRequests } from '../../../src/server/shard/coordinators/coordinator-requests.ts'
import type { Coordinators } from '../../../src/server/shard/coordinators/coordinators.ts'
import type { Brokers, BrokersPart } from '../../../src/server/shard/inter-broker/broker-requests.ts'
import type { AppendCaller } from '../../../src/server/shard/produce/append.ts'
import { Produces, type ProducesOptions } from '../../../src/server/shard/produce/produces.ts'
import { FollowerAppends, type FollowerAppendsOptions } from '../../../src/server/shard/replica/follower-appends.ts'
import { activeProducers } from '../../../src/server/shard/reports/active-producers.ts'
import type { Transactions } from '../../../src/server/shard/transactions/transactions.ts'
import { Batch } from '../../../src/storage/log/batch.ts'
import { emptyLogAt } from '../../../src/storage/log/empty-log.ts'
import { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import type { AbortedTransaction } from '../../../src/storage/log/producers/aborted-transactions.ts'
import { AbortedSearch } from '../../../src/storage/log/read/aborted-search.ts'
import type { LoadedIndexes } from '../../../src/storage/log/segment/loaded-indexes.ts'
import type { PartitionRoute } from '../../../src/storage/shard-storage/routes.ts'
import { callerNamed } from '../../base/model/callers.ts'
import { arena, write } from '../replication/memory.ts'
import { notSimulated, simulatedCore } from '../shard-core.ts'
import { Metadata } from './metadata.ts'
import { type Leadership, type Partition, StoredBatch } from './partitions.ts'

export const WALL_START_MS = 1_700_000_000_000
/** The interval at which a coordinator checks for transactions that have timed out. */
const TIMEOUT_INTERVAL_MS = 1000
/** Stands for all other replicas. */
const OTHER = 0
const COMMIT_MS_MAX = 2000
const METADATA_WAIT_MS = 50
/** Segments are small, so that transactions span several. */
const SEGMENT_BYTES = 1000
const CALLER = callerNamed('client')

const nothing = (): void => undefined
const put = (bytes: Uint8Array) => write((writer) => writer.writeRaw(bytes)).offset
/** Without blocks, each piece is allocated on its own. */
const piecesArena = { ...arena, blockBytes: 0, allocate: (length: number) => put(new Uint8Array(length)) } as Arena

export const apis: ReadonlyMap<number, ColdApi> = new Map(
  [
    initProducerId,
    addPartitionsToTxn,
    addOffsetsToTxn,
    endTxn,
    txnOffsetCommit,
    offsetFetch,
    writeTxnMarkers,
    describeProducers,
    listOffsets,
  ].map((api) => [api.key, api as ColdApi]),
)

let settings: Settings | undefined
const topicConfig = { ...topicSettings(undefined, () => undefined), segmentBytes: SEGMENT_BYTES, minInSyncReplicas: 2 }

function settingsOf(): Settings {
  const interval = 'transaction.abort.timed.out.transaction.cleanup.interval.ms'
  settings ??= loadSettings({ overrides: [`${interval}=${TIMEOUT_INTERVAL_MS}`] }).settings
  return settings
}

export interface NodeHost {
  readonly id: number
  readonly nowMs: number
  readonly partitions: readonly Partition[]
  readonly level: number
  readonly lossMs: number
  isAlive(id: number): boolean
  /** Runs the action later, if the process is still alive. */
  later(ms: number, action: () => void): void
  /** Schedules a tick. */
  wake(): void
  diskMs(): number
  replicationMs(): number
  /** Called after a write that is not replicated yet. */
  onWritten(partition: Partition): void
  takeProducerId(): number
  readonly others: Pick<Brokers, 'send'>
}

export interface Produced {
  readonly topic: string
  readonly partition: number
  readonly apiVersion: number
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly batch: Uint8Array
}

export interface Fetched {
  readonly error: number
  readonly batches: readonly StoredBatch[]
  readonly aborted: readonly AbortedTransaction[]
}

/** The process's replica of a partition. */
interface Replica {
  readonly partition: Partition
  readonly log: PartitionLog
  batches: StoredBatch[]
}

export class Node {
  readonly metadata: Metadata
  readonly coordinators: Coordinators
  readonly #host: NodeHost
  readonly #clock: Clock
  readonly #produces: Produces
  readonly #requests: CoordinatorRequests
  readonly #transactions: Transactions
  readonly #followerAppends: FollowerAppends
  readonly #search = new AbortedSearch(null as unknown as Disk, null as unknown as LoadedIndexes, () =>
    Promise.reject(),
  )
  readonly #replicas = new Map<PartitionLog, Replica>()
  readonly #context: Partial<ShardContext & ControlContext>
  /** When the last record on its way to the other replicas is there. */
  readonly #replicatedMs = new Map<Partition, number>()

  constructor(host: NodeHost) {
    this.#host = host
    const { id: nodeId, others } = host
    const metadata = new Metadata(host.partitions, host.level, (id) => host.isAlive(id))
    this.metadata = metadata
    const { image, routes } = metadata
    const wake = () => host.wake()
    this.#clock = {
      nowMs: () => host.nowMs,
      wallMs: () => WALL_START_MS + host.nowMs,
      sleep: (ms) => new Promise((resolve) => host.later(ms, resolve)),
    }
    const clock = this.#clock
    const storage = {
      commits: { add: ({ log }: Batch) => this.#replicate(log) },
      drainer: { onAppended: (batch: Batch) => this.#keep(batch) },
      directWrites: {},
      batches: new Pool(() => new Batch()),
      isFull: false,
      isLost: false,
    }
    const brokerRequests: BrokersPart = {
      isLocal: (id) => id === nodeId,
      send: (to, codec, request) =>
        to === nodeId ? localBroker.handle(codec, request) : others.send(to, codec, request),
      run: nothing,
      nextDeadlineMs: () => Number.POSITIVE_INFINITY,
      beginClose: nothing,
    }
    const isDurable = (topic: string) => !host.partitions.some((each) => each.topic === topic && each.isSyncedLate)
    const core = simulatedCore({
      nodeId,
      image,
      routes,
      clock,
      wake,
      brokerRequests,
      arena: piecesArena,
      settings: settingsOf(),
      random: { uint32: () => 1, bytes: (count) => new Uint8Array(count) },
      settingsOf: (topic) => ({ ...topicConfig, durable: isDurable(topic) }),
      newBrokerRequests: () => brokerRequests,
    })
    const offsetFor = async ({ log }: PartitionRoute) => {
      // Followers are not simulated: only the leader can sync for the whole ISR.
      const leads = log !== null && this.#replicas.get(log)!.partition.leader === nodeId
      const error = leads ? log.partition.checkLeaderEpoch(-1) : ErrorCode.NotLeaderOrFollower
      if (error === ErrorCode.None) await this.#sync(log!)
      const ageMs = host.lossMs < 0 ? Number.POSITIVE_INFINITY : clock.wallMs() - host.lossMs
      return { error, offset: -1, timestamp: timestampOfLossAge(ageMs), leaderEpoch: -1 }
    }
    const services = {
      callOwner: offsetFor as CallOwner,
      awaitMetadata: () => clock.sleep(METADATA_WAIT_MS),
      suspect: () => undefined,
      takeProducerId: async () => host.takeProducerId(),
      moving: { isUnsettled: () => false },
    }
    const { coordinators, requests, transactions, markers, localBroker } = assembleCoordination(core, {
      ...services,
      // Commits time out sooner than a broker's, so that histories have such timeouts.
      produces: {
        append: notSimulated,
        appendInternal: (caller, index, route, offset, length, _timeoutMs, transaction) =>
          this.#produces.appendInternal(caller, index, route, offset, length, COMMIT_MS_MAX, transaction),
        awaitCommitted: (caller, index, route) => this.#produces.awaitCommitted(caller, index, route, COMMIT_MS_MAX),
        verifyTransaction: (route, producer) => this.#produces.verifyTransaction(route, producer),
      },
      scan: { batches: (log) => this.#scan(log) },
      sync: (log) => this.syncMarker(log),
      logs: () => [],
      trustedMs: () => clock.wallMs(),
      shareStates: notSimulated,
      defersTransaction: () => false,
      requestPolicies: [],
      groupPolicies: [],
      onShareCoordinator: notSimulated,
    })
    this.coordinators = coordinators
    this.#requests = requests
    this.#transactions = transactions
    this.#produces = new Produces({
      ...core,
      storage,
      directory: { isLost: false },
      requestPolicies: [],
      verificationRequests: transactions.verificationRequests,
    } as unknown as ProducesOptions)
    this.#followerAppends = new FollowerAppends({
      ...core,
      ...storage,
      commits: { add: nothing },
      onEpoch: nothing,
      wallMs: () => clock.wallMs(),
    } as unknown as FollowerAppendsOptions)
    this.#context = {
      requestPolicies: [],
      nodeId,
      image,
      routes,
      ...services,
      caller: CALLER,
      authorizer: allowAll,
      writeMarker: async (route, marker) => (await markers.write(route, marker)).error,
      activeProducers: async (names) => activeProducers(routes, names),
    }
    for (const partition of host.partitions) if (partition.leader === nodeId) this.#lead(partition)
    this.coordinators.open()
  }

  // --- ticks --------------------------------------------------------------------------------------------------------

  tick(action: () => void): void {
    const { nowMs } = this.#host
    this.#produces.beginTick(nowMs, this.#clock.wallMs(), this.#clock.wallMs())
    action()
    this.#produces.run()
    this.coordinators.run(nowMs)
    this.#transactions.run(nowMs)
  }

  get hasMore(): boolean {
    return this.#produces.hasQueued || this.coordinators.hasMore
  }

  nextDeadlineMs(): number {
    return Math.min(
      this.#produces.nextDeadlineMs(),
      this.coordinators.nextDeadlineMs(),
      this.#transactions.nextDeadlineMs(),
    )
  }

  end(): void {
    this.coordinators.close()
  }

  // --- metadata -----------------------------------------------------------------------------------------------------

  learn(partition: Partition, leadership: Leadership): void {
    const { metadata } = this
    const { leader, leaderEpoch } = leadership
    const leads = leader === this.#host.id
    // If another broker already leads by the time that this one learns of its election, it learns of both at once.
    if ((leads && partition.leaderEpoch !== leaderEpoch) || !metadata.learn(partition, leadership)) return
    const { log } = this.#routeOf(partition)
    if (leads) this.#lead(partition)
    else if (log !== null) {
      log.partition.enterEpoch(leaderEpoch)
      if (log.partition.isLeader) log.partition.makeFollower()
    }
    this.coordinators.partitionChanged(metadata.topic(partition.topic), partition.number)
  }

  /** Becomes the leader, with the records that the ISR has left to it. */
  #lead(partition: Partition): void {
    const route = this.#routeOf(partition)
    const replica = this.#catchUp(partition, route)
    const { log } = replica
    log.partition.enterEpoch(partition.leaderEpoch)
    partition.batches = replica.batches
    partition.isLed = true
    log.beginEpoch()
    log.partition.makeLeader(Math.min(log.highWatermark, partition.committedOffset), othersOf(partition))
    route.log = log
    this.#replicate(log)
  }

  /** The controllers have committed a new ISR. */
  onIsrChanged(partition: Partition): void {
    const { log } = this.#routeOf(partition)
    if (!log?.partition.isLeader || log.partition.leaderEpoch !== partition.leaderEpoch) return
    log.partition.updateIsr(othersOf(partition))
    this.#replicate(log)
  }

  #catchUp(partition: Partition, route: PartitionRoute): Replica {
    const { batches } = partition
    const known = route.log === null ? undefined : this.#replicas.get(route.log)
    const goesOn = known?.batches.every((batch, i) => batch === batches[i])
    if (known !== undefined && !goesOn) {
      known.log.close(ErrorCode.NotLeaderOrFollower)
      this.#replicas.delete(known.log)
    }
    const replica = known !== undefined && goesOn ? known : this.#newReplica(partition, route)
    const { log } = replica
    log.partition.enterEpoch(partition.leaderEpoch)
    for (const { bytes } of batches.slice(replica.batches.length)) {
      this.#followerAppends.append(log, put(bytes), bytes.length, 0)
    }
    replica.batches = batches
    log.advanceDurable(log.endOffset)
    return replica
  }

  #newReplica(partition: Partition, route: PartitionRoute): Replica {
    const { topic, number } = partition
    const identity = { topic, topicId: route.topic.image.topicId, partition: number, directory: partition.name }
    const rolls = { wallMs: 0, chance: () => 0 }
    const log = new PartitionLog(identity, route.topic.idWords, topicConfig, emptyLogAt(identity, 0), rolls)
    log.partition.makeLeader(0, othersOf(partition))
    const replica: Replica = { partition, log, batches: [] }
    this.#replicas.set(log, replica)
    return replica
  }

  #routeOf({ topic, number }: Partition): PartitionRoute {
    return this.metadata.routes.topicByName(topic)!.partitions[number]!
  }

  // --- logs ---------------------------------------------------------------------------------------------------------

  /** Drains the batch to its segment at once. */
  #keep({ log, offset, length }: Batch): void {
    log.tail!.shift()
    this.#replicas.get(log)!.batches.push(new StoredBatch(arena.bytes.slice(offset, offset + length)))
  }

  /** Writes the log to the disk and replicates it, in order. */
  #replicate(log: PartitionLog): void {
    const { partition } = this.#replicas.get(log)!
    const { endOffset } = log
    const { leaderEpoch } = log.partition
    const { nowMs } = this.#host
    const atMs = Math.max(this.#replicatedMs.get(partition) ?? 0, nowMs + this.#host.replicationMs())
    this.#replicatedMs.set(partition, atMs)
    const arrive = (): void => {
      if (log.isClosed || !log.partition.isLeader || log.partition.leaderEpoch !== leaderEpoch) return
      // The others follow another leader by now.
      if (partition.leaderEpoch !== leaderEpoch) return
      if (partition.isStalled) {
        this.#host.later(50, arrive)
        return
      }
      partition.commit(endOffset)
      if (endOffset > log.durableOffset) log.advanceDurable(endOffset)
      log.partition.onReplicaFetched(OTHER, endOffset)
      log.commit()
    }
    this.#host.later(atMs - nowMs, arrive)
    this.#host.onWritten(partition)
  }

  /** Fsyncs the log after a marker. A canary replaces this method. */
  syncMarker(log: PartitionLog): Promise<void> {
    return this.#sync(log)
  }

  /** Fsyncs everything that the log has now. */
  async #sync(log: PartitionLog): Promise<void> {
    const { partition, batches } = this.#replicas.get(log)!
    if (!partition.isSyncedLate) return
    const syncing = [...batches]
    await this.#clock.sleep(this.#host.diskMs())
    partition.synced(syncing)
  }

  async *#scan(log: PartitionLog): AsyncGenerator<Uint8Array<ArrayBuffer>> {
    await this.#clock.sleep(this.#host.diskMs())
    const { batches } = this.#replicas.get(log)!
    for (const { bytes, nextOffset } of [...batches]) if (nextOffset <= log.durableOffset) yield bytes
  }

  // --- requests -----------------------------------------------------------------------------------------------------

  async serve(apiKey: number, apiVersion: number, request: unknown): Promise<unknown> {
    const callsOf = (topic: string) => this.#requests.callsOf(topic, CALLER, apiVersion, { onGone: null })
    const calls = { groups: callsOf(OFFSETS_TOPIC), transactions: callsOf(TRANSACTIONS_TOPIC) }
    return apis.get(apiKey)!.handle(request, { ...this.#context, ...calls, apiVersion } as never)
  }

  produce({ topic, partition, apiVersion, transactionalId, batch }: Produced, respond: (error: number) => void): void {
    const onAppended: AppendCaller['onAppended'] = (_index, error) => respond(error)
    const call = { block: 0, acks: -1, timeoutMs: COMMIT_MS_MAX, apiVersion, transactionalId, onAppended }
    const route = this.metadata.routes.topicByName(topic)!.partitions[partition]!
    this.#produces.append(call as never, 0, route, put(batch), batch.length, null)
  }

  /** Fetches as a read_committed consumer does. */
  fetch(partition: Partition, offset: number): Fetched {
    const { log } = this.#routeOf(partition)
    const error = log?.partition.checkLeaderEpoch(-1) ?? ErrorCode.NotLeaderOrFollower
    if (error !== ErrorCode.None || offset >= log!.lastStableOffset) return { error, batches: [], aborted: [] }
    this.#search.run(log!, offset)
    const { limit, found: aborted } = this.#search
    const { batches } = this.#replicas.get(log!)!
    return { error, aborted, batches: batches.filter((each) => each.nextOffset > offset && each.nextOffset <= limit) }
  }

  /** Returns a unique name for each open transaction. */
  openTransactions(partition: Partition): readonly string[] {
    const open = this.#routeOf(partition).log?.transactions?.open ?? []
    return Array.from(open, ({ producerId, firstOffset }) => `producer ${producerId} from ${firstOffset} on`)
  }
}

function othersOf({ isStalled, partitionEpoch }: Partition): OtherReplicas {
  return { all: [OTHER], inSync: isStalled ? [] : [OTHER], partitionEpoch }
}
