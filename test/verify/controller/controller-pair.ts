// millrace's controller and Apache Kafka's, which get the same events and must come to the same records and responses.

import { UNASSIGNED } from '../../../src/base/model/directory-ids.ts'
import { errorName } from '../../../src/base/model/error-codes.ts'
import { RECOVERING } from '../../../src/base/model/protocol-values.ts'
import type { Codec } from '../../../src/base/wire/codec.ts'
import type { PartitionRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import { automaticAssignment } from '../../../src/cluster/controller/assignment.ts'
import { Controller } from '../../../src/cluster/controller/controller.ts'
import { balanceLeaders, electUncleanLeaders } from '../../../src/cluster/controller/elections.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { noQuotas } from '../../../src/cluster/quota/quotas.ts'
import { allowAll } from '../../../src/cluster/security/authorizer.ts'
import type { ControlContext, ShardContext } from '../../../src/server/api/define-api.ts'
import { controllerApis } from '../../../src/server/api/table.ts'
import { encoded, type KafkaController, readerOf, recordText } from './kafka-controller.ts'

const SESSION_MS = 9000
export const CLUSTER_NAME = 'the-cluster'
/** The value of `fenced` in a BrokerRegistrationChangeRecord that fences. */
const FENCE = 1

type Records = readonly AnyMetadataRecord[]

export class Difference extends Error {}

/**
 * The history has hit a known fault of Kafka's controller, after which nothing can be compared. Kafka's classes have
 * thrown an unexpected exception, or have mishandled the ELR (KIP-966): it keeps a replica that was reassigned away or
 * has lost its directory, it is used after it was cleared, or it is cleared for an offline partition, which then stays
 * offline. Or it has elected the partial copy of a reassignment.
 */
export class KafkaFails extends Error {}

export class ControllerPair {
  readonly #kafka
  /** The image that Kafka's records produce. */
  readonly #theirs = new MetadataImage()
  #hasClearedElr = false
  #hasElectedPartialCopy = false
  #nowMs = 0
  controller!: Controller
  /** A description of the last event, for a report. */
  step = ''

  constructor(kafka: KafkaController) {
    this.#kafka = kafka
  }

  get image(): MetadataImage {
    return this.controller.image
  }

  async begin(
    inSyncMinDefault: number,
    isUncleanElectionDefault: boolean,
    levels: Record<string, number>,
  ): Promise<void> {
    await this.#kafka.do('begin', inSyncMinDefault, isUncleanElectionDefault, SESSION_MS)
    const cluster = {
      clusterId: CLUSTER_NAME,
      nodeId: 100,
      sessionTimeoutMs: SESSION_MS,
      inSyncMinDefault,
      isUncleanElectionDefault,
      balanceIntervalMs: Infinity,
      uncleanElectionIntervalMs: Infinity,
    }
    const settings = {
      partitionCountDefault: 1,
      replicationFactorDefault: 1,
      deleteTopicEnable: true,
      partitionsPerCommandMax: 10_000,
      kraftVersion: 1,
      cluster,
    }
    const records: Records = [
      ...Object.entries(levels).map(([name, featureLevel]) => ({
        type: 'FeatureLevelRecord' as const,
        name,
        featureLevel,
      })),
      // Only millrace takes the first producer id at random, so both begin after a first block.
      { type: 'ProducerIdsRecord', brokerId: -1, brokerEpoch: -1, nextProducerId: 1000 },
    ]
    await this.#kafka.do('replay', 0, ...records.map(recordText))
    this.#applyTheirs(records)
    const image = new MetadataImage()
    image.apply({ offset: records.length - 1, epoch: 1, records })
    this.controller = new Controller(settings, 1, image.copy(), records.length, 0)
  }

  /**
   * Sends a request to both, and resolves to the records. New topics get the `ids`. With `compares` false only records
   * and errors must match.
   */
  async call<Request, Response>(
    codec: Codec<Request, Response>,
    version: number,
    request: NoInfer<Request>,
    { ids = [] as string[], compares = true } = {},
  ): Promise<Records> {
    const bytes = encoded((writer) => codec.writeRequest(writer, version, request))
    this.step = `${codec.name} v${version} ${JSON.stringify(request)}`
    const fenced = this.#fenced()
    const theirs = await this.#kafka.do(
      'call',
      this.controller.nextOffset,
      codec.key,
      version,
      bytes.toString('base64'),
      ...ids,
    )
    if (theirs.error?.startsWith('FAILS')) throw new KafkaFails(theirs.error)
    // Only Kafka refuses a reassignment that keeps a replica on a cordoned broker. The history goes on if the request
    // has changed nothing.
    if (
      codec.name === 'AlterPartitionReassignments' &&
      Buffer.from(theirs.response ?? []).includes('but all its log directories are cordoned')
    ) {
      if (theirs.records.length === 0) return []
      throw new KafkaFails('a part of the request names a cordoned broker')
    }
    // Kafka counts the replicas that a reassignment removes towards the replication factor of new partitions.
    const isMoving = ({ name }: { name: string }) =>
      this.image.topics.byName(name)?.partitions[0]?.removingReplicas.length
    if (codec.name === 'CreatePartitions' && (request as { topics: { name: string }[] }).topics.some(isMoving))
      throw new KafkaFails('a topic grows while its first partition is being reassigned')
    const records: AnyMetadataRecord[] = []
    const api = controllerApis.cold.get(codec.key)!
    const response = await api.handle(
      codec.readRequest(readerOf(bytes), version),
      this.#context(version, [...ids], records),
    )
    this.#applyTheirs(theirs.records)
    try {
      this.#compareRecords(theirs.records, records, fenced)
    } catch (error) {
      const usesClearedElr = this.#hasClearedElr && ['BrokerRegistration', 'UnregisterBroker'].includes(codec.name)
      const { brokerId } = request as { brokerId: number }
      const keepsEmptyReplica =
        codec.name === 'AssignReplicasToDirs' &&
        records.some(
          (record) => 'eligibleLeaderReplicas' in record && record.eligibleLeaderReplicas?.includes(brokerId) === false,
        )
      throw usesClearedElr || keepsEmptyReplica ? new KafkaFails((error as Error).message) : error
    }
    for (const record of theirs.records) this.#adoptDirectories(record)
    if (theirs.error !== null) {
      const { errorCode, results } = response as { errorCode?: number; results?: { errorCode: number }[] }
      const found = errorName(errorCode ?? results?.[0]?.errorCode ?? 0)
      if (found !== theirs.error) throw new Difference(`error ${theirs.error}, ours ${found}`)
    } else if (compares && theirs.response !== null) {
      const ours = encoded((writer) => codec.writeResponse(writer, version, response as Response))
      const both = [theirs.response, ours].map((each) => canonical(codec.readResponse(readerOf(each), version)))
      if (both[0] !== both[1]) throw new Difference(`response\n    theirs ${both[0]}\n    ours   ${both[1]}`)
    }
    return records
  }

  /** Advances the clock without expiring sessions. */
  async tick(): Promise<void> {
    await this.#kafka.do('time', ++this.#nowMs)
  }

  /** Advances the clock, and compares the fencing of every broker whose session expires. */
  async pass(durationMs: number): Promise<void> {
    const endMs = this.#nowMs + durationMs
    this.step = `until ${endMs} ms`
    while (this.#nowMs < endMs) {
      this.#nowMs = Math.min(endMs, Math.max(this.#nowMs + 1, this.controller.nextDeadlineMs()))
      await this.#kafka.do('time', this.#nowMs)
      for (;;) {
        const fenced = this.#fenced()
        const theirs = await this.#kafka.do('fence', this.controller.nextOffset)
        if (theirs.isMore && theirs.records.every((record) => 'brokerId' in record && fenced.includes(record.brokerId)))
          continue
        this.#applyTheirs(theirs.records)
        this.#compareRecords(theirs.records, this.controller.expire(this.#nowMs), fenced)
        if (!theirs.isMore) break
      }
    }
  }

  async compareElections(): Promise<void> {
    for (const [name, elect] of Object.entries({ balance: balanceLeaders, unclean: electUncleanLeaders })) {
      this.step = name
      const { records } = await this.#kafka.do(name)
      this.#noteElections(records)
      this.#compareRecords(records, elect(this.controller))
    }
  }

  /**
   * Placement is random, so only the leader's rack, the number of racks and the number of fenced replicas are compared.
   */
  async comparePlacements(factor: number): Promise<void> {
    this.step = `place ${factor}`
    const kindOf = (replicas: readonly number[]) => {
      const brokers = replicas.map((id) => this.image.brokers.get(id)!)
      const racks = new Set(brokers.map(({ rack }) => rack)).size
      return `led from ${brokers[0]!.rack}: ${racks} racks, ${brokers.filter(({ fenced }) => fenced).length} fenced`
    }
    const theirs = await this.#kafka.place(60, factor)
    const ours = automaticAssignment(this.controller, 0, 60, factor)
    if (theirs === null && 'code' in ours) return
    if (theirs === null || 'code' in ours) throw new Difference(`placement: ${theirs} and ${JSON.stringify(ours)}`)
    const kinds = new Set(theirs.map(kindOf))
    const found = new Set(ours.map(kindOf))
    if (![...found].every((kind) => kinds.has(kind)))
      throw new Difference(`placement\n    theirs ${[...kinds]}\n    ours   ${[...found]}`)
  }

  /** Returns the part of a request's context that these handlers use. It adds the controller's records to `records`. */
  #context(apiVersion: number, ids: string[], records: AnyMetadataRecord[]) {
    const submit: ControlContext['submit'] = async (type, command) => {
      const decision = this.controller.execute(type, command, this.#nowMs)
      records.push(...decision.records)
      while (this.controller.isUnfinished) records.push(...this.controller.nextPart())
      return decision.result
    }
    const used: Partial<ControlContext> = {
      apiVersion,
      submit,
      authorizer: allowAll,
      features: [],
      quotas: noQuotas,
      image: this.image,
      nodeId: 100,
      warn: () => undefined,
      warnOnce: () => undefined,
      newUuid: () => ids.shift()!,
      internalTopics: new Map(),
      brokerConfigs: [],
      balancer: () => null,
      wallMs: () => this.#nowMs,
    }
    // Kafka heeds every registered controller, so all of them are running here.
    const observers = Array.from(this.image.controllers.keys(), (id) => ({ id }))
    return { ...used, caller: {}, quorum: () => ({ voters: [], observers }) } as unknown as ControlContext &
      ShardContext
  }

  #fenced(): number[] {
    return [...this.image.brokers.all()].flatMap(({ id, fenced }) => (fenced ? [id] : []))
  }

  #compareRecords(theirs: Records, ours: Records, fenced: number[] = []): void {
    // Kafka fences a fenced broker again.
    const isRepeated = (record: AnyMetadataRecord) =>
      record.type === 'BrokerRegistrationChangeRecord' && record.fenced === FENCE && fenced.includes(record.brokerId)
    // With the ELR feature Kafka also stores the default of min.insync.replicas, which would override the brokers'
    // static configs.
    const isDefault = (record: AnyMetadataRecord) =>
      has(theirs, 'FeatureLevelRecord') &&
      record.type === 'ConfigRecord' &&
      record.resourceName === '' &&
      record.value === '1'
    if (this.#hasElectedPartialCopy) throw new KafkaFails('a replica that is still being added was elected uncleanly')
    if (has(ours, 'ClearElrRecord') && has(ours, 'PartitionChangeRecord'))
      throw new KafkaFails('an offline partition has lost its ELR')
    const textsOf = (records: Records) => records.map((record) => this.#textOf(record)).sort()
    const expected = textsOf(theirs.filter((record) => !isRepeated(record) && !isDefault(record)))
    // Only millrace notes when partitions were added.
    const isNote = (record: AnyMetadataRecord) =>
      record.type === 'ConfigRecord' && record.name.startsWith('millrace.added.')
    const found = textsOf(ours.filter((record) => !isNote(record)))
    if (expected.join('\n') === found.join('\n')) return
    const only = (from: string[], others: string[]) =>
      from.filter((each) => !others.includes(each)).join('\n           ')
    throw new Difference(`records\n    theirs ${only(expected, found)}\n    ours   ${only(found, expected)}`)
  }

  /**
   * Kafka's controller lets a broker with several log directories choose one (KIP-858), whereas millrace's chooses for
   * it.
   */
  #textOf(given: AnyMetadataRecord): string {
    const record = this.#withRecoveryState(given)
    if (!('directories' in record) || record.directories === null) return canonical(record)
    const replicas = record.replicas ?? this.#partitionOf(record).replicas
    const directories = record.directories.map((directory, index) => {
      const logDirs = this.image.brokers.get(replicas[index]!)?.logDirs ?? []
      return logDirs.length > 1 && (directory === UNASSIGNED || logDirs.includes(directory)) ? 'any' : directory
    })
    return canonical({ ...record, directories })
  }

  /** Only our record of an unclean election repeats that the partition is recovering. */
  #withRecoveryState(record: AnyMetadataRecord): AnyMetadataRecord {
    if (record.type !== 'PartitionChangeRecord' || record.leader < 0) return record
    const after = this.#theirs.topics.byId(record.topicId)?.partitions[record.partitionId]
    const isImplied = after?.leaderRecoveryState === RECOVERING && record.leaderRecoveryState === -1
    return isImplied ? { ...record, leaderRecoveryState: RECOVERING } : record
  }

  #applyTheirs(records: Records): void {
    if (records.length === 0) return
    const image = this.#theirs
    this.#hasClearedElr ||= has(records, 'ClearElrRecord')
    this.#noteElections(records)
    image.apply({ offset: image.offset + records.length, epoch: 1, records })
    for (const record of records) {
      const state =
        'partitionId' in record ? image.topics.byId(record.topicId)?.partitions[record.partitionId] : undefined
      if (state?.eligibleLeaderReplicas.some((id) => !state.replicas.includes(id)))
        throw new KafkaFails('the ELR has a replica that was reassigned away')
    }
  }

  #noteElections(records: Records): void {
    this.#hasElectedPartialCopy ||= records.some((record) => {
      if (record.type !== 'PartitionChangeRecord') return false
      const before = this.#theirs.topics.byId(record.topicId)?.partitions[record.partitionId]
      if (before === undefined) return false
      const complete = [...before.isr, ...before.eligibleLeaderReplicas]
      return before.addingReplicas.includes(record.leader) && !complete.includes(record.leader)
    })
  }

  #partitionOf({ topicId, partitionId }: { topicId: string; partitionId: number }) {
    return this.image.topics.byId(topicId)!.partitions[partitionId]!
  }

  /** Takes Kafka's unassigned directories into millrace's image, so that later events meet the same state. */
  #adoptDirectories(record: AnyMetadataRecord): void {
    if (!('directories' in record) || !record.directories?.includes(UNASSIGNED)) return
    const { topicId, partitionId, directories } = record
    this.image.topics.putPartition({
      type: 'PartitionRecord',
      topicId,
      partitionId,
      ...this.#partitionOf(record),
      directories,
    } as PartitionRecord)
  }
}

function has(records: Records, type: AnyMetadataRecord['type']): boolean {
  return records.some((record) => record.type === type)
}

/** Formats a value without error messages, and with keys and lists of objects sorted. */
function canonical(value: unknown): string {
  if (Array.isArray(value)) {
    const items = value.map(canonical)
    return `[${value.some((item) => typeof item === 'object') ? items.sort() : items}]`
  }
  if (value === null || typeof value !== 'object') return JSON.stringify(value)
  const fields = Object.entries(value).filter(([key]) => key !== 'errorMessage')
  return `{${fields
    .map(([key, field]) => `${key}: ${canonical(field)}`)
    .sort()
    .join(', ')}}`
}
