// A random history of a cluster's controller: brokers come, stop, fall silent and lose directories; leaders change their ISRs; partitions
// move; settings change. Each step is told to Apache Kafka's classes and to our controller, which must come to the same records and answer.
import { controllerApis } from '../../../dist/api/table.js'
import { automaticAssignment } from '../../../dist/controller/assignment.js'
import { Controller } from '../../../dist/controller/controller.js'
import { balanceLeaders, electUncleanLeaders } from '../../../dist/controller/elections.js'
import { MetadataImage } from '../../../dist/metadata/image.js'
import { UNASSIGNED } from '../../../dist/model/directory-ids.js'
import { errorName } from '../../../dist/model/error-codes.js'
import { randomUuid } from '../../../dist/model/uuid.js'
import { allowAll } from '../../../dist/security/authorizer.js'
import * as createTopics from '../../../dist/wire/generated/19-create-topics.js'
import * as createPartitions from '../../../dist/wire/generated/37-create-partitions.js'
import * as electLeaders from '../../../dist/wire/generated/43-elect-leaders.js'
import * as alterConfigsIncrementally from '../../../dist/wire/generated/44-incremental-alter-configs.js'
import * as alterReassignments from '../../../dist/wire/generated/45-alter-partition-reassignments.js'
import * as listReassignments from '../../../dist/wire/generated/46-list-partition-reassignments.js'
import * as alterPartition from '../../../dist/wire/generated/56-alter-partition.js'
import * as updateFeatures from '../../../dist/wire/generated/57-update-features.js'
import * as registration from '../../../dist/wire/generated/62-broker-registration.js'
import * as heartbeat from '../../../dist/wire/generated/63-broker-heartbeat.js'
import * as unregisterBroker from '../../../dist/wire/generated/64-unregister-broker.js'
import * as allocateProducerIds from '../../../dist/wire/generated/67-allocate-producer-ids.js'
import * as assignDirectories from '../../../dist/wire/generated/73-assign-replicas-to-dirs.js'
import { decoded, encoded, recordText } from './kafka-controller.mjs'

const SESSION_MS = 9000
const BROKERS = [1, 2, 3, 4, 5]
/** AssignReplicasToDirs. */
const ASSIGN_KEY = 73
const FEATURES = {
  'metadata.version': [7, 30],
  'kraft.version': [0, 1],
  'transaction.version': [0, 2],
  'group.version': [0, 1],
  'eligible.leader.replicas.version': [0, 1],
  'share.version': [0, 1],
  'streams.version': [0, 1],
}
/** In BrokerRegistrationChangeRecord. */
const FENCE = 1

export class Difference extends Error {}

/**
 * There is nothing to compare from here on. Kafka's classes threw what they never mean to throw; or they have left a replica eligible that
 * was moved away, and would lead with an empty log when it comes back; or they go by eligible replicas that they have cleared;
 * or they have cleared those of an offline partition, which then stays offline; or they keep a replica eligible whose directory is gone.
 */
export class KafkaFails extends Error {}

export class ControllerHistory {
  #random
  #kafka
  #controller
  /** The image that Kafka's records lead to. */
  #theirs = new MetadataImage()
  #hasCleared = false
  #nowMs = 0
  /** The last step, for a report. */
  step = ''

  constructor(random, kafka) {
    this.#random = random
    this.#kafka = kafka
  }

  async begin() {
    const inSyncMinDefault = this.#of([1, 1, 2, 3])
    const isUncleanElectionDefault = this.#chance(0.2)
    await this.#kafka.do('begin', inSyncMinDefault, isUncleanElectionDefault, SESSION_MS)
    const cluster = {
      clusterId: 'the-cluster',
      nodeId: 100,
      sessionTimeoutMs: SESSION_MS,
      balanceIntervalMs: Infinity,
      uncleanElectionIntervalMs: Infinity,
      inSyncMinDefault,
      isUncleanElectionDefault,
    }
    const settings = {
      partitionCountDefault: 1,
      replicationFactorDefault: 1,
      deleteTopicEnable: true,
      partitionsPerCommandMax: 10_000,
      kraftVersion: 1,
      cluster,
    }
    const image = new MetadataImage()
    const levels = {
      'metadata.version': this.#of([25, 29, 30, 30]),
      'eligible.leader.replicas.version': this.#of([0, 1, 1]),
    }
    const records = Object.entries(levels).map(([name, featureLevel]) => {
      return { type: 'FeatureLevelRecord', name, featureLevel }
    })
    image.apply({ offset: records.length - 1, epoch: 1, records })
    await this.#kafka.do('replay', 0, ...records.map(recordText))
    this.#applyTheirs(records)
    this.#controller = new Controller(settings, 1, image.copy(), records.length, 0)
    for (const id of BROKERS) if (this.#chance(0.9)) await this.#register(id)
    for (const { id } of this.#brokers()) await this.#beat(id, {})
    for (let topic = 0; topic < 3; topic++) await this.#createTopic()
  }

  async next() {
    if (this.#image.topics.count === 0) return this.#createTopic()
    const steps = [
      [20, () => this.#alterPartition()],
      [16, () => this.#beat(this.#anyBroker(), this.#wish())],
      [6, () => this.#pass()],
      [5, () => this.#register(this.#of(BROKERS))],
      [8, () => this.#reassign()],
      [5, () => this.#elect()],
      [3, () => this.#compareElections()],
      [2, () => this.#comparePlacements()],
      [2, () => this.#assignDirectories()],
      [2, () => this.#alterConfig()],
      [2, () => this.#createPartitions()],
      [1, () => this.#createTopic()],
      [1, () => this.#updateFeatures()],
      [1, () => this.#unregister()],
      [1, () => this.#allocate()],
    ]
    let at = this.#random() * steps.reduce((sum, [weight]) => sum + weight, 0)
    for (const [weight, step] of steps) {
      at -= weight
      if (at < 0) return step()
    }
  }

  get #image() {
    return this.#controller.image
  }

  #brokers() {
    return [...this.#image.brokers.all()]
  }

  #fenced() {
    return this.#brokers().flatMap(({ id, fenced }) => (fenced ? [id] : []))
  }

  #anyBroker() {
    return this.#of(BROKERS)
  }

  #uuid() {
    return randomUuid((count) => Uint8Array.from({ length: count }, () => this.#random() * 256))
  }

  #of(items) {
    return items[Math.floor(this.#random() * items.length)]
  }

  #chance(part) {
    return this.#random() < part
  }

  /** Some of them, in any order. */
  #some(items, countMax = items.length) {
    const rest = [...items]
    const count = 1 + Math.floor(this.#random() * countMax)
    const chosen = []
    while (chosen.length < count && rest.length > 0) {
      chosen.push(...rest.splice(Math.floor(this.#random() * rest.length), 1))
    }
    return chosen
  }

  #anyPartition() {
    const topic = this.#of([...this.#image.topics.all()])
    const partition = Math.floor(this.#random() * topic.partitions.length)
    return { topic, partition, state: topic.partitions[partition] }
  }

  /** Asks both, and holds what they answer and write against each other. */
  async #ask(codec, key, version, request, { ids = [], compares = true } = {}) {
    const [write] = Object.entries(codec)
      .find(([name]) => /^write.*Request$/.test(name))
      .slice(1)
    const [read] = Object.entries(codec)
      .find(([name]) => /^read.*Request$/.test(name))
      .slice(1)
    const [readResponse] = Object.entries(codec)
      .find(([name]) => /^read.*Response$/.test(name))
      .slice(1)
    const bytes = encoded((writer) => write(writer, version, request))
    this.step = `${key} v${version} ${JSON.stringify(request)}`
    const offset = this.#controller.nextOffset
    const fenced = this.#fenced()
    const theirs = await this.#kafka.do('ask', offset, key, version, bytes.toString('base64'), ...ids)
    if (theirs.error?.startsWith('FAILS')) throw new KafkaFails(theirs.error)
    const left = [...ids]
    const records = []
    const api = controllerApis.cold.get(key)
    const context = {
      apiVersion: version,
      caller: {},
      authorizer: allowAll,
      image: this.#image,
      nodeId: 100,
      newUuid: () => left.shift(),
      internalTopics: new Map(),
      brokerConfigs: [],
      quorum: () => ({ voters: [] }),
      submit: async (type, command) => {
        const outcome = this.#controller.execute(type, command, this.#nowMs)
        records.push(...outcome.records)
        while (this.#controller.isUnfinished) records.push(...this.#controller.goOn())
        return outcome.answer
      },
    }
    const response = await api.handle(decoded(bytes, read, version), context)
    this.#applyTheirs(theirs.records)
    try {
      this.#compareRecords(theirs.records, records, fenced)
    } catch (error) {
      const goesByCleared = this.#hasCleared && (codec === registration || codec === unregisterBroker)
      const dropsEmptied =
        key === ASSIGN_KEY &&
        records.some((record) => record.eligibleLeaderReplicas?.includes(request.brokerId) === false)
      throw goesByCleared || dropsEmptied ? new KafkaFails(error.message) : error
    }
    for (const record of theirs.records) this.#takeDirectories(record)
    if (theirs.error !== null) {
      const found = errorName(response.errorCode ?? response.results?.[0]?.errorCode ?? 0)
      if (found !== theirs.error) throw new Difference(`error ${theirs.error}, ours ${found}`)
      return records
    }
    if (!compares || theirs.response === null) return records
    const ours = encoded((writer) => api.writeResponse(writer, version, response))
    const both = [theirs.response, ours].map((each) => withoutWords(decoded(each, readResponse, version)))
    if (both[0] !== both[1]) throw new Difference(`answer\n    theirs ${both[0]}\n    ours   ${both[1]}`)
    return records
  }

  #compareRecords(theirs, ours, fenced = []) {
    // Kafka fences a broker again that is fenced.
    const isNews = (record) => !(record.fenced === FENCE && fenced.includes(record.brokerId))
    // With the feature Kafka stores the default of min.insync.replicas, too, which would override the brokers' files.
    const setsFeature = theirs.some(({ type }) => type === 'FeatureLevelRecord')
    const isNeeded = ({ resourceName, value }) => !(setsFeature && resourceName === '' && value === '1')
    if (
      ours.some(({ type }) => type === 'ClearElrRecord') &&
      ours.some(({ type }) => type === 'PartitionChangeRecord')
    ) {
      throw new KafkaFails('an offline partition has lost its eligible replicas')
    }
    const both = [theirs.filter(isNews).filter(isNeeded), ours].map((records) =>
      records.map((record) => this.#plain(record)).sort(),
    )
    if (both[0].join('\n') !== both[1].join('\n')) {
      const only = (from, others) => from.filter((record) => !others.includes(record)).join('\n           ')
      throw new Difference(`records\n    theirs ${only(both[0], both[1])}\n    ours   ${only(both[1], both[0])}`)
    }
  }

  /** A broker with several directories chooses one itself under Kafka's controller; ours chooses. */
  #plain(record) {
    if (!('directories' in record) || record.directories === null) return canonical(record)
    const { replicas } = record.replicas === null ? this.#partitionOf(record) : record
    const directories = record.directories.map((directory, index) => {
      const { logDirs = [] } = this.#image.brokers.get(replicas[index]) ?? {}
      return logDirs.length > 1 && (directory === UNASSIGNED || logDirs.includes(directory)) ? 'any' : directory
    })
    return canonical({ ...record, directories })
  }

  #applyTheirs(records) {
    if (records.length === 0) return
    const image = this.#theirs
    this.#hasCleared ||= records.some(({ type }) => type === 'ClearElrRecord')
    image.apply({ offset: image.offset + records.length, epoch: 1, records })
    for (const { topicId, partitionId } of records) {
      const { replicas, eligibleLeaderReplicas = [] } = image.topics.byId(topicId)?.partitions[partitionId] ?? {}
      if (eligibleLeaderReplicas.every((id) => replicas.includes(id))) continue
      throw new KafkaFails('a replica that was moved away is eligible')
    }
  }

  #partitionOf({ topicId, partitionId }) {
    return this.#image.topics.byId(topicId).partitions[partitionId]
  }

  #takeDirectories(record) {
    if (!record.directories?.includes(UNASSIGNED)) return
    const { directories } = record
    const state = this.#partitionOf(record)
    const { topicId, partitionId } = record
    this.#image.topics.putPartition({ type: 'PartitionRecord', topicId, partitionId, ...state, directories })
  }

  async #register(brokerId) {
    const before = this.#image.brokers.get(brokerId)
    const isAmended = before !== undefined && !before.inControlledShutdown && this.#chance(0.1)
    const keeps = isAmended || (before !== undefined && this.#chance(0.8))
    const logDirs = keeps ? [...before.logDirs] : Array.from({ length: this.#of([1, 1, 2]) }, () => this.#uuid())
    const features = Object.entries(FEATURES).map(([name, [minSupportedVersion, maxSupportedVersion]]) => {
      return { name, minSupportedVersion, maxSupportedVersion }
    })
    if (this.#chance(0.03)) features.splice(Math.floor(this.#random() * features.length), 1)
    await this.#ask(registration, 62, this.#of([2, 3, 4, 4]), {
      brokerId,
      clusterId: this.#chance(0.02) ? 'other' : 'the-cluster',
      incarnationId: isAmended ? before.incarnationId : this.#uuid(),
      listeners: [{ name: 'PLAINTEXT', host: 'localhost', port: 9092, securityProtocol: 0 }],
      features,
      rack: this.#of([null, 'a', 'b']),
      isMigratingZkBroker: false,
      logDirs,
      previousBrokerEpoch: this.#chance(0.6) ? (before?.epoch ?? -1) : -1,
      // Kafka's brokers do not say these.
      incompleteBrokerEpoch: -1,
      unprovenTopics: [],
      idleRuns: [],
    })
  }

  #wish() {
    const at = this.#random()
    if (at < 0.6) return {}
    if (at < 0.7) return { wantFence: true }
    if (at < 0.85) return { wantShutDown: true }
    if (at < 0.88) return { wantShutDown: true, wantFence: true }
    if (at < 0.94) return { currentMetadataOffset: Math.max(0, this.#image.offset - 20) }
    return at < 0.97 ? { offlineLogDirs: 'one' } : { cordonedLogDirs: 'some' }
  }

  async #beat(brokerId, { offlineLogDirs, cordonedLogDirs, ...wish }) {
    const broker = this.#image.brokers.get(brokerId)
    const { logDirs = [] } = broker ?? {}
    // One heartbeat may tell of a failed directory and ask for an end of the fencing. Kafka then does both at once. Our controller
    // ends the fencing with the next heartbeat.
    const loses = offlineLogDirs !== undefined && broker?.fenced === false && logDirs.length > 1
    // A broker that stops goes on asking for it.
    if (broker?.inControlledShutdown) wish = { wantShutDown: true }
    const request = {
      brokerId,
      brokerEpoch: this.#chance(0.02) ? 1 : (broker?.epoch ?? 1),
      wantFence: false,
      wantShutDown: false,
      offlineLogDirs: loses && !broker.inControlledShutdown ? [this.#of(logDirs)] : [],
      cordonedLogDirs: cordonedLogDirs === undefined ? this.#of([null, []]) : this.#some(logDirs),
    }
    // Kafka forgets how far a broker is when its registration changes, until the next heartbeat.
    for (let isChanged = true; isChanged; ) {
      const heartbeats = { ...request, currentMetadataOffset: this.#image.offset, ...wish }
      const records = await this.#ask(heartbeat, 63, 2, heartbeats)
      isChanged = records.some(({ type }) => type === 'BrokerRegistrationChangeRecord')
      this.#nowMs += 1
      await this.#kafka.do('time', this.#nowMs)
    }
  }

  async #pass() {
    const endMs = this.#nowMs + Math.floor(this.#random() * 6000)
    this.step = `until ${endMs} ms`
    while (this.#nowMs < endMs) {
      this.#nowMs = Math.min(endMs, Math.max(this.#nowMs + 1, this.#controller.nextDeadlineMs()))
      await this.#kafka.do('time', this.#nowMs)
      for (;;) {
        const fenced = this.#fenced()
        const theirs = await this.#kafka.do('fence', this.#controller.nextOffset)
        if (theirs.isMore && theirs.records.every(({ brokerId }) => fenced.includes(brokerId))) continue
        this.#applyTheirs(theirs.records)
        this.#compareRecords(theirs.records, this.#controller.expire(this.#nowMs), fenced)
        if (!theirs.isMore) break
      }
    }
  }

  async #alterPartition() {
    const { topic, partition, state } = this.#anyPartition()
    const from = this.#chance(0.03) || state.leader < 0 ? this.#anyBroker() : state.leader
    const wanted = this.#chance(0.1) ? this.#some(BROKERS) : [...new Set([...state.isr, ...this.#some(state.replicas)])]
    const kept = this.#chance(0.4) ? this.#some(wanted) : wanted
    const isr = kept.includes(state.leader) || this.#chance(0.05) ? kept : [state.leader, ...kept]
    const off = () => (this.#chance(0.03) ? this.#of([-1, 1]) : 0)
    const epochOf = (id) => this.#image.brokers.get(id)?.epoch ?? 1
    const recovers = state.leaderRecoveryState === 1
    await this.#ask(alterPartition, 56, this.#of([2, 3, 3, 3]), {
      brokerId: from,
      brokerEpoch: epochOf(from) + off(),
      topics: [
        {
          topicId: this.#chance(0.01) ? this.#uuid() : topic.topicId,
          partitions: [
            {
              partitionIndex: partition + (this.#chance(0.01) ? 9 : 0),
              leaderEpoch: state.leaderEpoch + off(),
              newIsr: recovers && this.#chance(0.5) ? [state.leader] : isr,
              newIsrWithEpochs: (recovers && this.#chance(0.5) ? [state.leader] : isr).map((brokerId) => ({
                brokerId,
                brokerEpoch: this.#chance(0.1) ? -1 : epochOf(brokerId) + off(),
              })),
              leaderRecoveryState: this.#chance(0.1) ? 1 : recovers && this.#chance(0.5) ? 1 : 0,
              partitionEpoch: state.partitionEpoch + off(),
            },
          ],
        },
      ],
    })
  }

  async #reassign() {
    const { topic, partition, state } = this.#anyPartition()
    const isMoving = state.addingReplicas.length + state.removingReplicas.length > 0
    const cancels = this.#chance(isMoving ? 0.4 : 0.1)
    const target = this.#chance(0.02) ? [] : this.#some(this.#chance(0.95) ? this.#known() : [1, 1, 9], 4)
    const replicas = cancels || isMisunderstood(state, target) ? null : target
    const topics = [{ name: topic.name, partitions: [{ partitionIndex: partition, replicas }] }]
    const version = this.#of([0, 1])
    await this.#ask(alterReassignments, 45, version, {
      timeoutMs: 1000,
      allowReplicationFactorChange: version === 0 || this.#chance(0.8),
      topics,
    })
    await this.#ask(listReassignments, 46, 0, {
      timeoutMs: 1000,
      topics: this.#chance(0.5) ? null : [{ name: topic.name, partitionIndexes: [partition] }],
    })
  }

  #known() {
    const known = this.#brokers().map(({ id }) => id)
    return known.length > 0 ? known : [1]
  }

  async #elect() {
    const { topic, partition } = this.#anyPartition()
    const one = [{ topic: topic.name, partitions: [partition, ...(this.#chance(0.05) ? [77] : [])] }]
    const topicPartitions = this.#chance(0.2) ? null : one
    await this.#ask(
      electLeaders,
      43,
      2,
      { electionType: this.#of([0, 1]), topicPartitions, timeoutMs: 1000 },
      {
        compares: topicPartitions !== null,
      },
    )
  }

  async #compareElections() {
    for (const [name, elect] of [
      ['balance', balanceLeaders],
      ['unclean', electUncleanLeaders],
    ]) {
      this.step = name
      const { records } = await this.#kafka.do(name)
      this.#compareRecords(records, elect(this.#controller))
    }
  }

  /** Where chance may choose, only this is compared: how many racks a partition is in, and how many of its brokers are fenced. */
  async #comparePlacements() {
    const factor = this.#of([1, 2, 3, 4])
    this.step = `place ${factor}`
    const brokerOf = (id) => this.#image.brokers.get(id)
    const kindOf = (replicas) => {
      const racks = replicas.map((id) => brokerOf(id).rack)
      const fenced = replicas.filter((id) => brokerOf(id).fenced)
      return `led from ${racks[0]}: ${new Set(racks).size} racks, ${fenced.length} fenced`
    }
    const theirs = await this.#kafka.place(60, factor)
    const ours = automaticAssignment(this.#controller, 0, 60, factor)
    if ((theirs === null) !== 'error' in ours) throw new Difference(`placement: ${theirs} and ${JSON.stringify(ours)}`)
    if (theirs === null) return
    const [kinds, found] = [theirs, ours].map((placed) => new Set(placed.map(kindOf)))
    const isAlike = [...found].every((kind) => kinds.has(kind))
    if (!isAlike) throw new Difference(`placement\n    theirs ${[...kinds]}\n    ours   ${[...found]}`)
  }

  async #assignDirectories() {
    const { topic, partition, state } = this.#anyPartition()
    const brokerId = this.#chance(0.9) ? this.#of(state.replicas) : this.#anyBroker()
    const broker = this.#image.brokers.get(brokerId)
    const id = this.#chance(0.8) && broker !== undefined ? this.#of([...broker.logDirs]) : this.#uuid()
    const topics = [{ topicId: topic.topicId, partitions: [{ partitionIndex: partition }] }]
    await this.#ask(assignDirectories, 73, 0, {
      brokerId,
      brokerEpoch: broker?.epoch ?? 1,
      directories: [{ id, topics }],
    })
  }

  async #alterConfig() {
    const { topic } = this.#anyPartition()
    const [name, value] = this.#of([
      ['min.insync.replicas', this.#of(['1', '2', '3'])],
      ['unclean.leader.election.enable', this.#of(['true', 'false'])],
    ])
    const configOperation = this.#chance(0.7) ? 0 : 1
    const configs = [{ name, configOperation, value: configOperation === 0 ? value : null }]
    const resources = [{ resourceType: 2, resourceName: topic.name, configs }]
    await this.#ask(alterConfigsIncrementally, 44, 1, { resources, validateOnly: false })
  }

  async #createTopic() {
    const name = `topic-${this.#controller.nextOffset}`
    const known = this.#known()
    const first = this.#some(known, 3)
    const others = () => this.#some(known, known.length).slice(0, first.length)
    const assignments = Array.from({ length: this.#of([1, 2, 3]) }, (_, partitionIndex) => {
      return { partitionIndex, brokerIds: partitionIndex === 0 ? first : others() }
    })
    const configs = this.#chance(0.3) ? [{ name: 'min.insync.replicas', value: this.#of(['1', '2', '3']) }] : []
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }]
    const ids = [this.#uuid()]
    await this.#ask(createTopics, 19, 7, { topics, timeoutMs: 1000, validateOnly: false }, { ids, compares: false })
  }

  async #createPartitions() {
    const { topic } = this.#anyPartition()
    const count = topic.partitions.length + this.#of([0, 1, 2])
    const factor = topic.partitions[0].replicas.length
    // Else it is chance which partition's number Kafka goes by.
    if (topic.partitions.some(({ replicas }) => replicas.length !== factor)) return
    const assignments = Array.from({ length: count - topic.partitions.length }, () => ({
      brokerIds: this.#some(this.#known(), 5).slice(0, factor),
    }))
    const topics = [{ name: topic.name, count, assignments }]
    await this.#ask(createPartitions, 37, 3, { topics, timeoutMs: 1000, validateOnly: false })
  }

  async #updateFeatures() {
    const feature = this.#of([...Object.keys(FEATURES).filter((name) => name !== 'kraft.version'), 'unheard.of'])
    const maxVersionLevel =
      feature === 'metadata.version' ? this.#of([25, 28, 29, 30, 31]) : this.#of([-1, 0, 1, 1, 2, 3])
    const update = { feature, maxVersionLevel, allowDowngrade: false, upgradeType: this.#of([1, 1, 1, 2, 2, 3]) }
    await this.#ask(updateFeatures, 57, 2, {
      timeoutMs: 1000,
      featureUpdates: [update],
      validateOnly: this.#chance(0.1),
    })
  }

  async #unregister() {
    const brokerId = this.#anyBroker()
    // As an operator does: one that serves would only register again.
    if (this.#image.brokers.isAlive(brokerId)) return
    await this.#ask(unregisterBroker, 64, 0, { brokerId })
  }

  async #allocate() {
    const brokerId = this.#anyBroker()
    const brokerEpoch = this.#image.brokers.get(brokerId)?.epoch ?? 0
    await this.#ask(allocateProducerIds, 67, 0, { brokerId, brokerEpoch })
  }
}

/**
 * Kafka leaves `addingReplicas` and `removingReplicas` as they are where a later move adds or removes nobody. So it takes replicas away that
 * are to stay, and waits for some that are to go. Ours goes by the later move alone.
 */
function isMisunderstood({ replicas, addingReplicas, removingReplicas }, target) {
  const adds = target.some((id) => !replicas.includes(id))
  const removes = replicas.some((id) => !target.includes(id))
  return (!removes && removingReplicas.length > 0) || (!adds && !addingReplicas.every((id) => target.includes(id)))
}

/** Without the texts of messages and the order of lists of things, which may differ. */
function withoutWords(response) {
  return canonical(response, (key) => key !== 'errorMessage')
}

function canonical(value, isOf = () => true) {
  if (Array.isArray(value)) {
    const items = value.map((item) => canonical(item, isOf))
    return `[${value.some((item) => typeof item === 'object') ? items.sort() : items}]`
  }
  if (value === null || typeof value !== 'object') return JSON.stringify(value)
  const keys = Object.keys(value).filter(isOf).sort()
  return `{${keys.map((key) => `${key}: ${canonical(value[key], isOf)}`).join(', ')}}`
}
