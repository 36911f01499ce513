// A group machine whose clock, log and clients are the test's. Appends are durable at once unless they are held.

import { type GroupMetadataValue, readGroupMetadataValue } from '../../../src/base/wire/generated/group-records.ts'
import type { CoordinatorRecord, Marker, TransactionProducer } from '../../../src/groups/coordinator/contract.ts'
import type { GroupEffects, GroupSettings } from '../../../src/groups/coordinator/groups/contract.ts'
import { GroupMachine } from '../../../src/groups/coordinator/groups/group-machine.ts'
import type { NewGroupPolicy } from '../../../src/groups/coordinator/groups/policy.ts'
import { CoordinatorMemory } from '../../../src/groups/coordinator/memory.ts'
import type { SharePartitionKey } from '../../../src/groups/coordinator/share/state-apis.ts'
import { callerNamed } from '../../base/model/callers.ts'
import { readerOf } from '../../base/wire/support/messages.ts'
import { CONSUMER_SETTINGS, SHARE_SETTINGS, STREAMS_SETTINGS, surroundings } from './topics.ts'

// biome-ignore lint/suspicious/noExplicitAny: tests inspect responses field by field
export type Response = any

export const SETTINGS: GroupSettings = {
  groupMinSessionTimeoutMs: 6000,
  groupMaxSessionTimeoutMs: 60_000,
  groupInitialRebalanceDelayMs: 3000,
  groupMaxSize: 100,
  batchBytesMax: 1_000_000,
  offsetMetadataMaxBytes: 10,
  offsetsRetentionMs: 100_000,
  offsetsRetentionCheckIntervalMs: 10_000,
  consumerGroup: () => CONSUMER_SETTINGS,
  streamsGroup: () => STREAMS_SETTINGS,
  shareGroup: () => SHARE_SETTINGS,
}

export const ORDERS = 'ordersAAAAAAAAAAAAAAAA'
const WALL_START_MS = 1_000_000

export const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values)

/** A subscription of the consumer protocol: version 0, topics, no user data. */
export function subscription(...topics: string[]): Uint8Array {
  const names = topics.flatMap((topic) => [0, topic.length, ...Buffer.from(topic)])
  return bytes(0, 0, 0, 0, 0, topics.length, ...names, 255, 255, 255, 255)
}

export interface JoinOptions {
  readonly version?: number
  readonly member?: string
  readonly instance?: string | null
  readonly type?: string
  readonly protocols?: Record<string, Uint8Array>
  readonly sessionMs?: number
  readonly rebalanceMs?: number
  readonly group?: string
}

/** A record in the log, or the marker of a transaction. */
interface LoggedRecord extends CoordinatorRecord {
  readonly transaction?: TransactionProducer | Marker | undefined
}

/** A deletion has neither an epoch nor an offset. */
export interface ShareCall extends SharePartitionKey {
  readonly ticket: number
  readonly stateEpoch?: number
  readonly startOffset?: number
}

export class Bench {
  nowMs = 0
  /** The offset of the wall clock from the true time. */
  jumpMs = 0
  /** It sends the requests. */
  principal = 'User:ANONYMOUS'
  /** The requests come from millrace's own client. */
  isMillrace = false
  /** Each takes a leader's log start offset. */
  readonly logStartCalls: ((offset: number) => void)[] = []
  readonly log: LoggedRecord[] = []
  readonly topicIds = new Map([['orders', ORDERS]])
  readonly partitionCounts = new Map<string, number>()
  /** Appends wait for `settle`. */
  holds = false
  /** The calls to share coordinators that wait for `completeShareCalls`. */
  readonly shareCalls: ShareCall[] = []
  readonly #settings: GroupSettings
  readonly #groupBytesMax: number
  readonly #policies: readonly NewGroupPolicy[]
  #machine!: GroupMachine
  #held: { ticket: number; records: readonly LoggedRecord[] }[] = []
  #tokens = 0
  #members = 0
  memory!: CoordinatorMemory
  readonly #responses = new Map<number, Response>()

  constructor(
    settings: Partial<GroupSettings> = {},
    groupBytesMax = Number.POSITIVE_INFINITY,
    policies: readonly NewGroupPolicy[] = [],
  ) {
    this.#policies = policies
    this.#groupBytesMax = groupBytesMax
    this.#settings = { ...SETTINGS, ...settings }
    this.restart()
  }

  /** Starts a new machine from the log. */
  restart(): void {
    const newMemberId = (prefix: string): string => `${prefix}-${++this.#members}`
    this.#held = []
    this.shareCalls.length = 0
    this.memory = new CoordinatorMemory(this.#groupBytesMax)
    this.#machine = new GroupMachine({
      settings: this.#settings,
      ...surroundings(this.topicIds, this.partitionCounts),
      policies: this.#policies,
      memory: this.memory.part(),
      newMemberId,
      trustedMs: () => this.#wallMs - this.jumpMs,
      findLogStart: (_topic, _partition, onResult) => this.logStartCalls.push(onResult),
    })
    const machine = this.#machine
    for (const { key, value, transaction } of this.log) {
      if (transaction === undefined) machine.replay(key, value)
      else if ('isCommit' in transaction) machine.replayEnd(transaction.producerId, transaction.isCommit)
      else machine.replayPending(key, value, transaction.producerId)
    }
    this.#machine.loaded(this.nowMs, this.#wallMs, this.#effects)
    this.#settleAll()
  }

  /** Returns the token, under which the response appears when it is sent. */
  send(apiKey: number, apiVersion: number, request: unknown): number {
    const token = ++this.#tokens
    this.#step({
      type: 'request',
      token,
      apiKey,
      apiVersion,
      caller: { ...callerNamed('client', '/10.0.0.1'), principal: this.principal, isMillrace: this.isMillrace },
      request,
    })
    return token
  }

  response(token: number): Response {
    return this.#responses.get(token)
  }

  request(apiKey: number, apiVersion: number, request: unknown): Response {
    return this.response(this.send(apiKey, apiVersion, request))
  }

  gone(token: number): void {
    this.#step({ type: 'gone', token })
  }

  topicsDeleted(...topicIds: string[]): void {
    this.#step({ type: 'metadata', grownTopicIds: [], deletedTopicIds: topicIds })
  }

  topicsGrown(...topicIds: string[]): void {
    this.#step({ type: 'metadata', grownTopicIds: topicIds, deletedTopicIds: [] })
  }

  /** Completes the calls that wait now, and returns them. */
  completeShareCalls(errorOf: (call: ShareCall) => number = () => 0): ShareCall[] {
    const calls = this.shareCalls.splice(0)
    for (const call of calls) this.#step({ type: 'share-state', ticket: call.ticket, error: errorOf(call) })
    return calls
  }

  /** Advances the clock, and fires every deadline on the way. */
  pass(ms: number): void {
    const endMs = this.nowMs + ms
    while (this.#machine.nextDeadlineMs() <= endMs) {
      this.nowMs = Math.max(this.nowMs, this.#machine.nextDeadlineMs())
      this.#step({ type: 'time' })
    }
    this.nowMs = endMs
  }

  /** Settles the oldest held append. */
  settle(error = 0): void {
    const { ticket, records } = this.#held.shift()!
    if (error === 0) this.log.push(...records)
    this.#step({ type: 'appended', ticket, error })
  }

  get heldCount(): number {
    return this.#held.length
  }

  /** Settles the oldest held append with a timeout. Its records are in the log all the same. */
  timeOut(): void {
    this.log.push(...this.#held[0]!.records)
    this.settle(7)
  }

  /** Returns the committed offsets as the metrics see them. */
  everyCommitted(): string[] {
    return Array.from(
      this.#machine.committedPositions(0),
      ({ group, topic, partition, committedOffset }) => `${group} ${topic} ${partition}: ${committedOffset}`,
    )
  }

  /** The last group record of the log. */
  lastGroupRecord(): GroupMetadataValue {
    const record = this.log.findLast(({ key, value }) => key[1] === 2 && value !== null)!
    return readGroupMetadataValue(readerOf(record.value!.subarray(2)), record.value![1]!)
  }

  join(options: JoinOptions = {}): number {
    const { version = 9, member = '', instance = null, type = 'consumer', group = 'g' } = options
    const protocols = Object.entries(options.protocols ?? { range: subscription('orders') })
    return this.send(11, version, {
      groupId: group,
      sessionTimeoutMs: options.sessionMs ?? 10_000,
      rebalanceTimeoutMs: options.rebalanceMs ?? 20_000,
      memberId: member,
      groupInstanceId: instance,
      protocolType: type,
      protocols: protocols.map(([name, metadata]) => ({ name, metadata })),
      reason: null,
    })
  }

  /** Joins in a dynamic member's two steps: it gets its member id, and then joins with it. */
  joinDynamic(options: JoinOptions = {}): { id: string; token: number } {
    const { memberId: id } = this.response(this.join(options))
    return { id, token: this.join({ ...options, member: id }) }
  }

  sync(member: string, generation: number, assignments: Record<string, Uint8Array> = {}, more: object = {}): number {
    return this.send(14, 5, {
      groupId: 'g',
      generationId: generation,
      memberId: member,
      groupInstanceId: null,
      protocolType: 'consumer',
      protocolName: 'range',
      assignments: Object.entries(assignments).map(([memberId, assignment]) => ({ memberId, assignment })),
      ...more,
    })
  }

  heartbeat(member: string, generation: number, instance: string | null = null, group = 'g'): number {
    const request = { groupId: group, generationId: generation, memberId: member, groupInstanceId: instance }
    return this.request(12, 4, request).errorCode
  }

  leave(...members: [member: string, instance?: string][]): Response {
    const named = members.map(([memberId, instance]) => ({ memberId, groupInstanceId: instance ?? null, reason: null }))
    return this.request(13, 5, { groupId: 'g', memberId: '', members: named })
  }

  commit(offsets: Record<number, number>, more: object = {}, version = 9, topic: object = {}): number {
    const partitions = Object.entries(offsets).map(([partition, committedOffset]) => ({
      partitionIndex: Number(partition),
      committedOffset,
      committedLeaderEpoch: 5,
      committedMetadata: 'm',
    }))
    const topics = [{ name: 'orders', topicId: ORDERS, partitions, ...topic }]
    const base = {
      groupId: 'g',
      generationIdOrMemberEpoch: -1,
      memberId: '',
      groupInstanceId: null,
      retentionTimeMs: -1,
    }
    return this.send(8, version, { ...base, topics, ...more })
  }

  /** Commits offsets in a transaction of `producerId`. */
  commitPending(offsets: Record<number, number>, producerId = 1, more: object = {}, version = 5): number {
    const partitions = Object.entries(offsets).map(([partition, committedOffset]) => ({
      partitionIndex: Number(partition),
      committedOffset,
      committedLeaderEpoch: 5,
      committedMetadata: 'm',
    }))
    return this.send(28, version, {
      transactionalId: 'pay',
      groupId: 'g',
      producerId,
      producerEpoch: 0,
      generationId: -1,
      memberId: '',
      groupInstanceId: null,
      topics: [version < 6 ? { name: 'orders', partitions } : { topicId: ORDERS, partitions }],
      ...more,
    })
  }

  /** Sends the marker of the producer's transaction. */
  end(producerId: number, isCommit: boolean): number {
    const token = ++this.#tokens
    const epochs = { producerEpoch: 0, coordinatorEpoch: 0, coordinatorEpochMax: 0 }
    this.#step({ type: 'marker', token, marker: { producerId, isCommit, transactionVersion: 2, ...epochs } })
    return token
  }

  commitErrors(token: number): number[] | undefined {
    return this.response(token)?.topics[0].partitions.map((each: Response) => each.errorCode)
  }

  /** Returns the partition's committed offset, or -1. */
  committed(partition: number, group = 'g'): number {
    return this.fetch([partition], group)[0].committedOffset
  }

  fetch(partitionIndexes: number[], group = 'g', requireStable = false): Response {
    const topics = [{ name: 'orders', topicId: ORDERS, partitionIndexes }]
    const groups = [{ groupId: group, memberId: null, memberEpoch: -1, topics }]
    return this.request(9, 8, { groupId: '', topics: null, groups, requireStable }).groups[0].topics[0].partitions
  }

  describe(group = 'g', version = 6): Response {
    return this.request(15, version, { groups: [group], includeAuthorizedOperations: false }).groups[0]
  }

  /** Makes a stable group of one dynamic member in generation 1. */
  stable(options: JoinOptions = {}): string {
    const { id, token } = this.joinDynamic(options)
    this.pass(SETTINGS.groupInitialRebalanceDelayMs)
    this.sync(id, this.response(token).generationId, { [id]: bytes(1) }, { protocolType: options.type ?? 'consumer' })
    return id
  }

  get #wallMs(): number {
    return WALL_START_MS + this.nowMs + this.jumpMs
  }

  readonly #effects: GroupEffects = {
    respond: (token: number, response: unknown): void => {
      if (this.#responses.has(token)) throw new Error(`token ${token} gets two responses`)
      this.#responses.set(token, response)
    },
    append: (ticket, records, transaction) => {
      this.#held.push({ ticket, records: records.map((record) => ({ ...record, transaction })) })
    },
    initializeShareState: (ticket, key, stateEpoch, startOffset) => {
      this.shareCalls.push({ ticket, ...key, stateEpoch, startOffset })
    },
    call: (ticket, start) => {
      const machine = this.#machine
      start((result) => {
        if (machine === this.#machine) this.#step({ type: 'result', ticket, result })
      })
    },
    deleteShareState: (ticket, key) => {
      this.shareCalls.push({ ticket, ...key })
    },
    appendMarker: (ticket, marker) => {
      this.#held.push({ ticket, records: [{ key: bytes(), value: null, transaction: marker }] })
    },
  }

  #step(event: Parameters<GroupMachine['step']>[0]): void {
    this.#machine.step(event, this.nowMs, this.#wallMs, this.#effects)
    this.#settleAll()
  }

  #settleAll(): void {
    if (!this.holds && this.#held.length > 0) this.settle()
  }
}
