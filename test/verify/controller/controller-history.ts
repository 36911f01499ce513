// Generates a random history for a pair of controllers. Brokers register, shut down, miss heartbeats and lose log
// directories. Leaders change their ISRs, partitions are reassigned, and configs and features change.

import { randomUuid } from '../../../src/base/model/uuid.ts'
import { createTopicsCodec } from '../../../src/base/wire/generated/19-create-topics.ts'
import { createPartitionsCodec } from '../../../src/base/wire/generated/37-create-partitions.ts'
import { electLeadersCodec } from '../../../src/base/wire/generated/43-elect-leaders.ts'
import { incrementalAlterConfigsCodec } from '../../../src/base/wire/generated/44-incremental-alter-configs.ts'
import { alterPartitionReassignmentsCodec } from '../../../src/base/wire/generated/45-alter-partition-reassignments.ts'
import { listPartitionReassignmentsCodec } from '../../../src/base/wire/generated/46-list-partition-reassignments.ts'
import { alterPartitionCodec } from '../../../src/base/wire/generated/56-alter-partition.ts'
import { updateFeaturesCodec } from '../../../src/base/wire/generated/57-update-features.ts'
import { brokerRegistrationCodec } from '../../../src/base/wire/generated/62-broker-registration.ts'
import type { BrokerHeartbeatRequest } from '../../../src/base/wire/generated/63-broker-heartbeat.ts'
import { brokerHeartbeatCodec } from '../../../src/base/wire/generated/63-broker-heartbeat.ts'
import { unregisterBrokerCodec } from '../../../src/base/wire/generated/64-unregister-broker.ts'
import { allocateProducerIdsCodec } from '../../../src/base/wire/generated/67-allocate-producer-ids.ts'
import { assignReplicasToDirsCodec } from '../../../src/base/wire/generated/73-assign-replicas-to-dirs.ts'
import { Choices } from '../lib/choices.ts'
import { CLUSTER_NAME, ControllerPair } from './controller-pair.ts'
import type { KafkaController } from './kafka-controller.ts'

const BROKERS = [1, 2, 3, 4, 5]
const FEATURES = {
  'metadata.version': [7, 33],
  'kraft.version': [0, 1],
  'transaction.version': [0, 2],
  'group.version': [0, 1],
  'eligible.leader.replicas.version': [0, 1],
  'share.version': [0, 2],
  'streams.version': [0, 1],
} as const

/** The unusual fields of a heartbeat. The directories are chosen when it is sent. */
type Heartbeat = Partial<Pick<BrokerHeartbeatRequest, 'wantFence' | 'wantShutDown' | 'currentMetadataOffset'>> & {
  offlineLogDirs?: 'one'
  cordonedLogDirs?: 'some'
}

export class ControllerHistory extends Choices {
  readonly pair: ControllerPair

  constructor(random: () => number, kafka: KafkaController) {
    super(random)
    this.pair = new ControllerPair(kafka)
  }

  async begin() {
    await this.pair.begin(this.oneOf([1, 1, 2, 3]), this.chance(0.2), {
      'metadata.version': this.oneOf([25, 29, 30, 33]),
      'eligible.leader.replicas.version': this.oneOf([0, 1, 1]),
    })
    for (const id of BROKERS) if (this.chance(0.9)) await this.#register(id)
    for (const { id } of this.#brokers()) await this.#heartbeat(id, {})
    for (let topic = 0; topic < 3; topic++) await this.#createTopic()
  }

  async next() {
    if (this.#image.topics.count === 0) return this.#createTopic()
    return this.weighted([
      [20, () => this.#alterPartition()],
      [16, () => this.#heartbeat(this.#anyBroker(), this.#heartbeatFields())],
      [6, () => this.pair.pass(this.below(6000))],
      [5, () => this.#register(this.oneOf(BROKERS))],
      [8, () => this.#reassign()],
      [5, () => this.#elect()],
      [3, () => this.pair.compareElections()],
      [2, () => this.pair.comparePlacements(1 + this.below(4))],
      [2, () => this.#assignDirectories()],
      [2, () => this.#alterConfig()],
      [2, () => this.#createPartitions()],
      [1, () => this.#createTopic()],
      [1, () => this.#updateFeatures()],
      [1, () => this.#unregister()],
      [1, () => this.#allocate()],
    ])()
  }

  get #image() {
    return this.pair.image
  }

  #brokers() {
    return [...this.#image.brokers.all()]
  }

  #anyBroker() {
    return this.oneOf(BROKERS)
  }

  #uuid() {
    return randomUuid((count) => Uint8Array.from({ length: count }, () => this.random() * 256))
  }

  /** Chooses some of the items, in random order. */
  #some<Item>(items: readonly Item[], countMax = items.length): Item[] {
    const rest = [...items]
    const count = 1 + this.below(countMax)
    const chosen = []
    while (chosen.length < count && rest.length > 0) {
      chosen.push(...rest.splice(this.below(rest.length), 1))
    }
    return chosen
  }

  #anyPartition() {
    const topic = this.oneOf([...this.#image.topics.all()])
    const partition = this.below(topic.partitions.length)
    return { topic, partition, state: topic.partitions[partition]! }
  }

  async #register(brokerId: number) {
    const before = this.#image.brokers.get(brokerId)
    const isAmended = before !== undefined && !before.inControlledShutdown && this.chance(0.1)
    const keeps = isAmended || (before !== undefined && this.chance(0.8))
    const logDirs = keeps ? [...before!.logDirs] : Array.from({ length: this.oneOf([1, 1, 2]) }, () => this.#uuid())
    const features = Object.entries(FEATURES).map(([name, [minSupportedVersion, maxSupportedVersion]]) => {
      return { name, minSupportedVersion, maxSupportedVersion }
    })
    if (this.chance(0.03)) features.splice(this.below(features.length), 1)
    await this.pair.call(brokerRegistrationCodec, this.oneOf([2, 3, 4, 4]), {
      brokerId,
      clusterId: this.chance(0.02) ? 'other' : CLUSTER_NAME,
      incarnationId: isAmended ? before.incarnationId : this.#uuid(),
      listeners: [{ name: 'PLAINTEXT', host: 'localhost', port: 9092, securityProtocol: 0 }],
      features,
      rack: this.oneOf([null, 'a', 'b']),
      isMigratingZkBroker: false,
      logDirs,
      previousBrokerEpoch: this.chance(0.6) ? (before?.epoch ?? -1) : -1,
      // Kafka's brokers do not send these fields.
      incompleteBrokerEpoch: -1,
      unprovenTopics: [],
      idleRuns: [],
    })
  }

  #heartbeatFields(): Heartbeat {
    const at = this.random()
    if (at < 0.6) return {}
    if (at < 0.7) return { wantFence: true }
    if (at < 0.85) return { wantShutDown: true }
    if (at < 0.88) return { wantShutDown: true, wantFence: true }
    if (at < 0.94) return { currentMetadataOffset: Math.max(0, this.#image.offset - 20) }
    return at < 0.97 ? { offlineLogDirs: 'one' } : { cordonedLogDirs: 'some' }
  }

  async #heartbeat(brokerId: number, { offlineLogDirs, cordonedLogDirs, ...fields }: Heartbeat) {
    const broker = this.#image.brokers.get(brokerId)
    const { logDirs = [] } = broker ?? {}
    // One heartbeat may report a failed directory and request unfencing. Kafka then does both at once, whereas millrace
    // unfences the broker with the next heartbeat.
    const loses = offlineLogDirs !== undefined && broker?.fenced === false && logDirs.length > 1
    // A broker in controlled shutdown keeps requesting it.
    if (broker?.inControlledShutdown) fields = { wantShutDown: true }
    const request = {
      brokerId,
      brokerEpoch: this.chance(0.02) ? 1 : (broker?.epoch ?? 1),
      wantFence: false,
      wantShutDown: false,
      offlineLogDirs: loses && !broker.inControlledShutdown ? [this.oneOf(logDirs)] : [],
      cordonedLogDirs: cordonedLogDirs === undefined ? this.oneOf([null, []]) : this.#some(logDirs),
    }
    // Kafka forgets a broker's metadata offset when its registration changes, until the next heartbeat.
    for (let isChanged = true; isChanged;) {
      const heartbeats = { ...request, currentMetadataOffset: this.#image.offset, ...fields }
      const records = await this.pair.call(brokerHeartbeatCodec, 2, heartbeats)
      isChanged = records.some(({ type }) => type === 'BrokerRegistrationChangeRecord')
      await this.pair.tick()
    }
  }

  async #alterPartition() {
    const { topic, partition, state } = this.#anyPartition()
    const from = this.chance(0.03) || state.leader < 0 ? this.#anyBroker() : state.leader
    const wanted = this.chance(0.1) ? this.#some(BROKERS) : [...new Set([...state.isr, ...this.#some(state.replicas)])]
    const kept = this.chance(0.4) ? this.#some(wanted) : wanted
    const isr = kept.includes(state.leader) || this.chance(0.05) ? kept : [state.leader, ...kept]
    const off = () => (this.chance(0.03) ? this.oneOf([-1, 1]) : 0)
    const epochOf = (id: number) => this.#image.brokers.get(id)?.epoch ?? 1
    const recovers = state.leaderRecoveryState === 1
    await this.pair.call(alterPartitionCodec, this.oneOf([2, 3, 3, 3]), {
      brokerId: from,
      brokerEpoch: epochOf(from) + off(),
      topics: [
        {
          topicId: this.chance(0.01) ? this.#uuid() : topic.topicId,
          partitions: [
            {
              partitionIndex: partition + (this.chance(0.01) ? 9 : 0),
              leaderEpoch: state.leaderEpoch + off(),
              newIsr: recovers && this.chance(0.5) ? [state.leader] : isr,
              newIsrWithEpochs: (recovers && this.chance(0.5) ? [state.leader] : isr).map((brokerId) => ({
                brokerId,
                brokerEpoch: this.chance(0.1) ? -1 : epochOf(brokerId) + off(),
              })),
              leaderRecoveryState: this.chance(0.1) ? 1 : recovers && this.chance(0.5) ? 1 : 0,
              partitionEpoch: state.partitionEpoch + off(),
            },
          ],
        },
      ],
    })
  }

  async #reassign() {
    const { topic, partition, state } = this.#anyPartition()
    const isReassigning = state.addingReplicas.length + state.removingReplicas.length > 0
    const cancels = this.chance(isReassigning ? 0.4 : 0.1)
    const target = this.chance(0.02) ? [] : this.#some(this.chance(0.95) ? this.#known() : [1, 1, 9], 4)
    const replicas = cancels || confusesKafka(state, target) || meetsPartialCopy(state, target) ? null : target
    const topics = [{ name: topic.name, partitions: [{ partitionIndex: partition, replicas }] }]
    const version = this.oneOf([0, 1])
    await this.pair.call(alterPartitionReassignmentsCodec, version, {
      timeoutMs: 1000,
      allowReplicationFactorChange: version === 0 || this.chance(0.8),
      topics,
    })
    await this.pair.call(listPartitionReassignmentsCodec, 0, {
      timeoutMs: 1000,
      topics: this.chance(0.5) ? null : [{ name: topic.name, partitionIndexes: [partition] }],
    })
  }

  #known() {
    const known = this.#brokers().map(({ id }) => id)
    return known.length > 0 ? known : [1]
  }

  async #elect() {
    const { topic, partition } = this.#anyPartition()
    const one = [{ topic: topic.name, partitions: [partition, ...(this.chance(0.05) ? [77] : [])] }]
    const topicPartitions = this.chance(0.2) ? null : one
    await this.pair.call(
      electLeadersCodec,
      2,
      { electionType: this.oneOf([0, 1]), topicPartitions, timeoutMs: 1000 },
      { compares: topicPartitions !== null },
    )
  }

  async #assignDirectories() {
    const { topic, partition, state } = this.#anyPartition()
    const brokerId = this.chance(0.9) ? this.oneOf(state.replicas) : this.#anyBroker()
    const broker = this.#image.brokers.get(brokerId)
    const id = this.chance(0.8) && broker !== undefined ? this.oneOf([...broker.logDirs]) : this.#uuid()
    const topics = [{ topicId: topic.topicId, partitions: [{ partitionIndex: partition }] }]
    await this.pair.call(assignReplicasToDirsCodec, 0, {
      brokerId,
      brokerEpoch: broker?.epoch ?? 1,
      directories: [{ id, topics }],
    })
  }

  async #alterConfig() {
    const { topic } = this.#anyPartition()
    const [name, value] = this.oneOf<[string, string]>([
      ['min.insync.replicas', this.oneOf(['1', '2', '3'])],
      ['unclean.leader.election.enable', this.oneOf(['true', 'false'])],
    ])
    const configOperation = this.chance(0.7) ? 0 : 1
    const configs = [{ name, configOperation, value: configOperation === 0 ? value : null }]
    const resources = [{ resourceType: 2, resourceName: topic.name, configs }]
    await this.pair.call(incrementalAlterConfigsCodec, 1, { resources, validateOnly: false })
  }

  async #createTopic() {
    const name = `topic-${this.pair.controller.nextOffset}`
    const known = this.#known()
    const first = this.#some(known, 3)
    const others = () => this.#some(known, known.length).slice(0, first.length)
    const assignments = Array.from({ length: this.oneOf([1, 2, 3]) }, (_, partitionIndex) => {
      return { partitionIndex, brokerIds: partitionIndex === 0 ? first : others() }
    })
    const configs = this.chance(0.3) ? [{ name: 'min.insync.replicas', value: this.oneOf(['1', '2', '3']) }] : []
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }]
    const ids = [this.#uuid()]
    await this.pair.call(
      createTopicsCodec,
      7,
      { topics, timeoutMs: 1000, validateOnly: false },
      { ids, compares: false },
    )
  }

  async #createPartitions() {
    const { topic } = this.#anyPartition()
    const count = topic.partitions.length + this.oneOf([0, 1, 2])
    const factor = topic.partitions[0]!.replicas.length
    // Otherwise Kafka takes the replication factor from an arbitrary partition.
    if (topic.partitions.some(({ replicas }) => replicas.length !== factor)) return
    const assignments = Array.from({ length: count - topic.partitions.length }, () => ({
      brokerIds: this.#some(this.#known(), 5).slice(0, factor),
    }))
    const topics = [{ name: topic.name, count, assignments }]
    await this.pair.call(createPartitionsCodec, 3, { topics, timeoutMs: 1000, validateOnly: false })
  }

  async #updateFeatures() {
    const feature = this.oneOf([...Object.keys(FEATURES).filter((name) => name !== 'kraft.version'), 'unheard.of'])
    const maxVersionLevel =
      feature === 'metadata.version' ? this.oneOf([25, 28, 29, 30, 31, 32, 33, 34]) : this.oneOf([-1, 0, 1, 1, 2, 3])
    const update = { feature, maxVersionLevel, allowDowngrade: false, upgradeType: this.oneOf([1, 1, 1, 2, 2, 3]) }
    await this.pair.call(updateFeaturesCodec, 2, {
      timeoutMs: 1000,
      featureUpdates: [update],
      validateOnly: this.chance(0.1),
    })
  }

  async #unregister() {
    const brokerId = this.#anyBroker()
    // An operator unregisters only a dead broker: a live one would register again.
    if (this.#image.brokers.isAlive(brokerId)) return
    await this.pair.call(unregisterBrokerCodec, 0, { brokerId })
  }

  async #allocate() {
    const brokerId = this.#anyBroker()
    const brokerEpoch = this.#image.brokers.get(brokerId)?.epoch ?? 0
    await this.pair.call(allocateProducerIdsCodec, 0, { brokerId, brokerEpoch })
  }
}

/**
 * Kafka leaves `addingReplicas` and `removingReplicas` unchanged if a later reassignment adds or removes nothing. It
 * then removes replicas that should stay, and waits for some that should go. millrace follows the later reassignment
 * alone, so such requests are not generated.
 */
function confusesKafka(
  {
    replicas,
    addingReplicas,
    removingReplicas,
  }: Record<'replicas' | 'addingReplicas' | 'removingReplicas', readonly number[]>,
  target: number[],
) {
  const adds = target.some((id) => !replicas.includes(id))
  const removes = replicas.some((id) => !target.includes(id))
  return (!removes && removingReplicas.length > 0) || (!adds && !addingReplicas.every((id) => target.includes(id)))
}

/**
 * When a new target replaces a running one, Kafka counts a partial copy among the earlier replicas from then on.
 * millrace drops it or goes on adding it (src/cluster/controller/reassignments.ts), so such requests are not generated.
 */
function meetsPartialCopy(
  { replicas, addingReplicas, isr }: Record<'replicas' | 'addingReplicas' | 'isr', readonly number[]>,
  target: number[],
) {
  const adds = target.some((id) => !replicas.includes(id))
  return addingReplicas.some((id) => !isr.includes(id) && (adds || !target.includes(id)))
}
