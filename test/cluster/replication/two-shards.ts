// The two shards of a broker in the test's own thread, with real sockets and files. The test is the controller: it says
// which replicas a partition has. Each shard listens at a port of its own, so a test chooses the shard that has its
// connection.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { COUNTER, type CounterName, TotalCounters } from '../../../src/base/observe/counters.ts'
import type {
  MetadataRecord,
  PartitionChangeRecord,
  PartitionRecord,
} from '../../../src/base/wire/generated/metadata-records.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { packMetadata } from '../../../src/cluster/raft/packed-metadata.ts'
import type { IsrChange } from '../../../src/cluster/replication/isr-tracker.ts'
import { callingThread, ShardHandle } from '../../../src/server/broker/threads/shard-handle.ts'
import { runShard } from '../../../src/server/broker/threads/shard-thread.ts'
import { createSharedMemory } from '../../../src/server/shard/shared-memory.ts'
import { firstShards } from '../../../src/storage/shard-storage/placement.ts'
import { Client } from '../../kit/client.ts'
import { brokerRecord, configRecord, partitionChange, partitionRecord, topicRecord, uuid } from '../metadata/records.ts'

const SHARDS = 2
const ARENA_BYTES = 32 << 20
export const rackOf = (nodeId: number) => `rack-${nodeId}`
/** The log directory of each node. */
export const directoryOf = (nodeId: number) => uuid(2000 + nodeId)

/** A partition of a topic of its own. */
export interface TestPartition {
  readonly topic: string
  readonly topicId: string
  readonly shard: number
  /** A client whose connection is with the other shard. */
  readonly far: Client
  /** Clients whose connections are with the partition's shard. A connection's responses come in order. */
  readonly near: Client
  readonly spare: Client
  change(change: Partial<PartitionChangeRecord>): Promise<void>
}

export class TwoShards {
  readonly directory: string
  readonly #nodeId: number
  /** Brokers that take the same metadata. */
  readonly #others: TwoShards[] = []
  readonly #shards: ShardHandle[] = []
  readonly #clients: Client[] = []
  readonly #image = new MetadataImage()
  readonly #listening: number[] = []
  /** The ISR changes that the shards have proposed. */
  readonly isrChanges: IsrChange[] = []
  #topicCount = 0
  #counters!: TotalCounters
  /** The error that stopped a shard. */
  failure: Error | null = null

  static start(...overrides: string[]): Promise<TwoShards> {
    return TwoShards.startAs(1, ...overrides)
  }

  static async startAs(nodeId: number, ...overrides: string[]): Promise<TwoShards> {
    const one = new TwoShards(nodeId, await mkdtemp(join(tmpdir(), 'millrace-shards-')))
    await one.#start(overrides)
    return one
  }

  private constructor(nodeId: number, directory: string) {
    this.#nodeId = nodeId
    this.directory = directory
  }

  async #start(overrides: readonly string[]): Promise<void> {
    const small = ['millrace.journal.bytes=4194304', 'message.max.bytes=400000', 'millrace.log.level=fatal']
    const { settings } = loadSettings({ overrides: [...small, 'log.initial.task.delay.ms=86400000', ...overrides] })
    const shared = createSharedMemory(SHARDS, ARENA_BYTES)
    this.#counters = new TotalCounters(shared.counters)
    this.#image.apply({ offset: 10, epoch: 1, records: [1, 2].map((id) => brokerRecord(id, { endPoints: [] })) })
    for (let shardIndex = 0; shardIndex < SHARDS; shardIndex++) {
      const thread = callingThread(runShard)
      const ignore = () => undefined
      const unused = () => Promise.reject(new Error('a shard calls the control thread, and there is none here'))
      this.#shards.push(
        new ShardHandle(
          thread,
          {
            verifyJwt: unused,
            limitProducers: unused,
            onSlowBroker: () => undefined,
            onLateFollower: () => undefined,
            onFetchFailure: () => undefined,
            markDamaged: () => undefined,
            noteDeletion: async () => true,
            handleRequest: unused,
            createTopics: unused,
            confirmMetadata: unused,
            takeProducerId: unused,
            ensureSecret: async () => undefined,
            createDeadLetterTopic: unused,
            areRegistered: unused,
            callFeature: unused,
            cleanLog: unused,
            onApplied: ignore,
            onVacated: ignore,
            onDisk: ignore,
            onDirectoryLost: ignore,
            // These shards never restart, so nothing has to be stored.
            storeLogStarts: async () => undefined,
            storeCleanOffsets: async () => undefined,
            alterIsr: (changes) => this.isrChanges.push(...changes),
            onFatal: (error) => {
              this.failure ??= error
            },
          },
          { index: shardIndex, shared, isNeeded: true },
        ),
      )
      const data = {
        shardIndex,
        nodeId: this.#nodeId,
        hasFollowers: true,
        isLate: false,
        clusterId: 'the-cluster',
        runEpoch: 1,
        settings,
        listenerNames: ['PLAINTEXT'],
        tls: { listeners: {}, toBrokers: null, toControllers: null, http: null },
        ownDecoyKey: 'secret',
        shared,
        recoveryPoints: [],
        lossMs: -1,
        untornTopics: [],
        directory: this.directory,
        directories: { ids: [directoryOf(this.#nodeId)], shards: SHARDS, isNeeded: true, isLost: false },
        logStarts: [],
        cleanOffsets: [],
      }
      thread.start(data)
    }
    await this.#each(({ call }) => call.begin(this.#image.copy(), { shards: firstShards(SHARDS) }))
    await this.#each(({ call }) => call.recover(null))
    await this.#each(({ call }) => call.checkpoint())
    await this.#each((shard) => shard.open())
    this.#listening.push(...(await this.#each(({ call }) => call.listen(0, '127.0.0.1', 0, 16))))
  }

  /** A topic with one partition, on this broker and on broker 2 if the record does not say otherwise. */
  async partition(
    record: Partial<PartitionRecord> = {},
    durability = 'durable',
    topic = `topic-${this.#topicCount}-${durability}`,
  ): Promise<TestPartition> {
    const id = ++this.#topicCount
    await this.apply(
      topicRecord(topic, id),
      configRecord(topic, 'millrace.durability', durability),
      partitionRecord(id, 0, { replicas: [1, 2], isr: [1, 2], directories: [1, 2].map(directoryOf), ...record }),
    )
    const image = this.#image.topics.byName(topic)!
    const { routes } = await this.#shards[0]!.changes.copyTables()
    const shard = routes.topics.get(image.topicId)!.shards[0]!
    // With more connections there, the far one is not moved to the partition's shard.
    const [near, spare, far] = await Promise.all([shard, shard, 1 - shard].map((each) => this.connect(each)))
    const change = (change: Partial<PartitionChangeRecord>) => this.apply(partitionChange(id, 0, change))
    return { topic, topicId: image.topicId, shard, far: far!, near: near!, spare: spare!, change }
  }

  /** Returns the sum of a counter over both shards. */
  count(name: CounterName): number {
    return this.#counters.get(COUNTER[name])
  }

  /** Resolves when both shards know it, and those of the brokers that go with this one. */
  async apply(...records: MetadataRecord[]): Promise<void> {
    const batch = { offset: this.#image.offset + records.length, epoch: 1, records }
    this.#image.apply(batch)
    const isKnown = this.#each(({ call }) => call.applyMetadata(packMetadata(batch)))
    await Promise.all([isKnown, ...this.#others.map((other) => other.apply(...records))])
  }

  /**
   * Joins two brokers into one cluster: they find each other, and metadata that is applied here reaches the other too.
   */
  async join(other: TwoShards): Promise<void> {
    this.#others.push(other)
    for (const each of [this, other]) {
      const endPoint = { name: 'PLAINTEXT', host: '127.0.0.1', port: each.#listening[0]!, securityProtocol: 0 }
      await this.apply(brokerRecord(each.#nodeId, { endPoints: [endPoint], rack: rackOf(each.#nodeId) }))
    }
  }

  async connect(shard = 0): Promise<Client> {
    const client = await Client.connect(this.#listening[shard]!)
    this.#clients.push(client)
    return client
  }

  async close(): Promise<void> {
    for (const client of this.#clients) client.close()
    await this.#each((shard) => shard.settle())
    await this.#each((shard) => shard.beginClose())
    await this.#each((shard) => shard.close(Number.POSITIVE_INFINITY))
    await this.#each((shard) => shard.end())
    await rm(this.directory, { recursive: true })
    if (this.failure !== null) throw this.failure
  }

  #each<Result>(step: (shard: ShardHandle) => Promise<Result>): Promise<Result[]> {
    return Promise.all(this.#shards.map(step))
  }
}
