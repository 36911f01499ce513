// Plays histories of a cluster's controller: brokers register, send heartbeats and fall silent, and partitions show
// their leaders.

import type { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { RequestPartition } from '../../../src/base/wire/generated/56-alter-partition.ts'
import type { BrokerRegistrationRequest } from '../../../src/base/wire/generated/62-broker-registration.ts'
import type { BrokerHeartbeatRequest } from '../../../src/base/wire/generated/63-broker-heartbeat.ts'
import type { PartitionRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import type { CommandOf, CommandType, Registration, ResultOf } from '../../../src/cluster/controller/commands.ts'
import { Controller } from '../../../src/cluster/controller/controller.ts'
import type {
  ClusterSettings,
  ControllerState,
  Decision,
  FeatureRules,
  MetadataLimits,
  Outcome,
} from '../../../src/cluster/controller/state.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { partitionRecord, topicRecord, uuid } from '../metadata/records.ts'

const cluster: ClusterSettings = {
  clusterId: 'the-cluster',
  nodeId: 100,
  sessionTimeoutMs: 9000,
  balanceIntervalMs: Infinity,
  uncleanElectionIntervalMs: Infinity,
  inSyncMinDefault: 1,
  isUncleanElectionDefault: false,
}

/** Kafka 4.3.1 finalizes these features in a new cluster. */
const FEATURES = {
  'metadata.version': 30,
  'transaction.version': 2,
  'group.version': 1,
  'share.version': 1,
  'streams.version': 1,
}

interface PlayOptions {
  elr: boolean
  rules: FeatureRules[]
  limits: MetadataLimits
  replicationFactorDefault: number | null
}

export class ClusterPlay {
  /** A change takes effect with the next controller. */
  replicationFactorDefault: number | null
  nowMs = 0
  controller: Controller
  readonly committed = new MetadataImage()
  readonly #cluster: ClusterSettings
  readonly #limits: MetadataLimits | undefined
  readonly #rules: readonly FeatureRules[]

  constructor({
    elr = false,
    rules = [],
    limits,
    replicationFactorDefault = 1,
    ...settings
  }: Partial<ClusterSettings & PlayOptions> = {}) {
    this.replicationFactorDefault = replicationFactorDefault
    this.#rules = rules
    this.#limits = limits
    this.#cluster = { ...cluster, ...settings }
    const features = { ...FEATURES, 'eligible.leader.replicas.version': elr ? 1 : 0 }
    this.commit(
      Object.entries(features).map(([name, featureLevel]) => ({ type: 'FeatureLevelRecord', name, featureLevel })),
    )
    this.controller = this.#newController()
  }

  commit(records: readonly AnyMetadataRecord[]): void {
    if (records.length === 0) return
    this.committed.apply({ offset: this.committed.offset + records.length, epoch: 1, records })
  }

  /** The next term begins with what is committed. */
  failOver(): void {
    this.controller = this.#newController()
  }

  #newController(): Controller {
    const settings = {
      partitionCountDefault: 1,
      replicationFactorDefault: this.replicationFactorDefault,
      deleteTopicEnable: true,
      partitionsPerCommandMax: 10_000,
      kraftVersion: 1,
      cluster: this.#cluster,
      rules: this.#rules,
      ...(this.#limits && { limits: this.#limits }),
    }
    return new Controller(settings, 1, this.committed.copy(), this.committed.offset + 1, this.nowMs)
  }

  do<Type extends CommandType>(type: Type, command: CommandOf<Type>): Decision<ResultOf<Type>> {
    const outcome = this.controller.execute(type, command, this.nowMs)
    this.commit(outcome.records)
    while (this.controller.isUnfinished) this.commit(this.controller.nextPart())
    return outcome
  }

  /** Carries out a feature's command. */
  decide<Command, Result>(
    rule: (state: ControllerState, command: Command) => Outcome<Result>,
    command: NoInfer<Command>,
  ): Decision<Result> {
    return this.do('decide', (state) => rule(state, command)) as Decision<Result>
  }

  /** Lets time pass, in steps to each deadline. */
  pass(ms: number): AnyMetadataRecord[] {
    const endMs = this.nowMs + ms
    const all: AnyMetadataRecord[] = []
    for (;;) {
      this.nowMs = Math.min(endMs, Math.max(this.nowMs, this.controller.nextDeadlineMs()))
      const records = [...this.controller.expire(this.nowMs)]
      while (this.controller.isUnfinished) records.push(...this.controller.nextPart())
      this.commit(records)
      all.push(...records)
      if (records.length === 0 && this.nowMs === endMs) return all
    }
  }

  register(
    brokerId: number,
    change: Partial<Registration & Omit<BrokerRegistrationRequest, keyof Registration>> = {},
  ): ResultOf<'register-broker'> {
    return this.do('register-broker', {
      clusterId: 'the-cluster',
      brokerId,
      incarnationId: uuid(brokerId * 1000),
      endPoints: [],
      features: Object.entries({ ...FEATURES, 'eligible.leader.replicas.version': 1, 'kraft.version': 1 }).map(
        ([name, maxSupportedVersion]) => ({ name, minSupportedVersion: 0, maxSupportedVersion }),
      ),
      rack: null,
      logDirs: [uuid(5000 + brokerId)],
      previousBrokerEpoch: -1,
      ...change,
    }).result
  }

  /** Returns the heartbeat's response as text. */
  beat(brokerId: number, change: Partial<BrokerHeartbeatRequest> = {}): string {
    const { result } = this.do('heartbeat', { ...this.heartbeatOf(brokerId), ...change })
    if (result.error !== null) return `error ${result.error.code}`
    return result.shouldShutDown ? 'end' : result.isFenced ? 'fenced' : 'serve'
  }

  heartbeatOf(brokerId: number): BrokerHeartbeatRequest {
    return {
      brokerId,
      brokerEpoch: this.epochOf(brokerId),
      currentMetadataOffset: this.committed.offset,
      wantFence: false,
      wantShutDown: false,
      offlineLogDirs: [],
      cordonedLogDirs: null,
    }
  }

  /** Brokers that have registered and serve. */
  join(...brokerIds: number[]): this {
    for (const id of brokerIds) {
      this.register(id)
      this.beat(id)
    }
    return this
  }

  /** Topic `id`, called `t<id>`, with one partition. The first replica leads, and all are in sync. */
  topic(id: number, replicas: number[], change: Partial<PartitionRecord> = {}): this {
    const partition = {
      replicas,
      isr: replicas,
      leader: replicas[0]!,
      directories: replicas.map((each) => uuid(5000 + each)),
    }
    this.commit([topicRecord(`t${id}`, id), partitionRecord(id, 0, { ...partition, ...change })])
    // As if this controller had made it.
    this.failOver()
    return this
  }

  /** The controller decides only the first part of the command, and then fails over. */
  cutShort<Type extends CommandType>(type: Type, command: CommandOf<Type>): void {
    this.commit(this.controller.execute(type, command, this.nowMs).records)
    if (!this.controller.isUnfinished) throw new Error('it had one part only')
    this.failOver()
    this.do('bootstrap', {})
  }

  /** Counts the partitions that a broker leads, or for -1 those without a leader. */
  ledBy(brokerId: number): number {
    const { topics } = this.controller.image
    return [...topics.all()].flatMap(({ partitions }) => partitions).filter(({ leader }) => leader === brokerId).length
  }

  epochOf(brokerId: number): number {
    return this.controller.image.brokers.get(brokerId)?.epoch ?? -1
  }

  partition(id = 1) {
    return this.controller.image.topics.byId(uuid(id))!.partitions[0]!
  }

  /** `leader@epoch isr elr`, the last two as lists. */
  state(id = 1): string {
    const { leader, leaderEpoch, isr, eligibleLeaderReplicas } = this.partition(id)
    return `${leader}@${leaderEpoch} [${isr}] [${eligibleLeaderReplicas}]`
  }

  /** The leader sends AlterPartition with this ISR, and everything else unchanged. */
  alterIsr(isr: readonly number[], change: Partial<RequestPartition> & { from?: number } = {}): ErrorCode {
    const { leader, leaderEpoch, partitionEpoch, leaderRecoveryState } = this.partition()
    const { from = leader, ...rest } = change
    const newIsrWithEpochs = isr.map((brokerId) => ({ brokerId, brokerEpoch: this.epochOf(brokerId) }))
    const partition = {
      partitionIndex: 0,
      newIsr: [],
      newIsrWithEpochs,
      leaderEpoch,
      partitionEpoch,
      leaderRecoveryState,
    }
    const { result } = this.do('alter-partition', {
      brokerId: from,
      brokerEpoch: this.epochOf(from),
      topics: [{ topicId: uuid(1), partitions: [{ ...partition, ...rest }] }],
    })
    if (result.error !== null) return result.error.code
    return result.topics[0]!.partitions[0]!.errorCode as ErrorCode
  }
}
