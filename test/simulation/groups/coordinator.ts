// One coordinator under test: the machine, its log, a disk that takes its time, and power cuts that lose what is not
// durable yet. Bugs for canaries are put around the machine or over its parts, here and in canaries.ts.

import type { CoordinatorRecord, RequestEvent } from '../../../src/groups/coordinator/contract.ts'
import type { GroupSettings, GroupTopics } from '../../../src/groups/coordinator/groups/contract.ts'
import { GroupMachine } from '../../../src/groups/coordinator/groups/group-machine.ts'
import { CoordinatorMemory } from '../../../src/groups/coordinator/memory.ts'
import { callerNamed } from '../../base/model/callers.ts'
import { CONSUMER_SETTINGS, SHARE_SETTINGS, STREAMS_SETTINGS, surroundings } from '../../groups/coordinator/topics.ts'
import type { Random } from '../../kit/random.ts'
import type { Schedule } from './schedule.ts'
import { requestOverTheWire, responseOverTheWire } from './wire.ts'

export type Bug = Partial<{
  /** The machine learns at once that an append is durable. */
  readonly respondsBeforeAppend: boolean
  readonly assignsBeforeAppend: boolean
  readonly ignoresFailedAppends: boolean
  readonly dropsTombstones: boolean
  readonly seesOneTopicId: boolean
  request(event: RequestEvent): RequestEvent
  response(event: RequestEvent, response: Record<string, unknown>): void
}>

interface Append {
  readonly ticket: number
  readonly records: readonly CoordinatorRecord[]
}

export interface CoordinatorOptions {
  readonly schedule: Schedule
  readonly random: Random
  readonly settings: Omit<GroupSettings, 'consumerGroup' | 'streamsGroup' | 'shareGroup'>
  readonly topics: Pick<GroupTopics, 'idOf' | 'nameOf'>
  readonly bug: Bug
}

const WALL_START_MS = 1_700_000_000_000
const NOT_ENOUGH_REPLICAS = 19
const GROUP_KEY = 2
const JOIN_GROUP = 11
const decoder = new TextDecoder()

export class Coordinator {
  /** The durable records. */
  readonly log: CoordinatorRecord[] = []
  /** The number of times that the group had been deleted when each member id was issued. */
  readonly bornIn = new Map<string, number>()
  /** The coordinator incarnation that last gave each member a generation. */
  readonly joinedIn = new Map<string, number>()
  readonly #deletions = new Map<string, number>()
  readonly #options: CoordinatorOptions
  #machine: GroupMachine | null = null
  /** Counts restarts. Whatever was in flight in an earlier incarnation is dropped. */
  #incarnation = 0
  #nextToken = 1
  #nextMember = 1
  #appends: Append[] = []
  #isWriting = false
  #wakeAtMs = Number.POSITIVE_INFINITY
  /** The last ticket that a bug has settled too early. */
  #toldTicket = 0
  readonly #callers = new Map<number, { event: RequestEvent; reply: (response: unknown) => void }>()
  /** While faults happen, some appends fail. */
  appendsFail = false

  constructor(options: CoordinatorOptions) {
    this.#options = options
  }

  get isUp(): boolean {
    return this.#machine !== null
  }

  start(): void {
    const { settings, topics } = this.#options
    const newMemberId = (prefix: string): string => `${prefix}-${this.#nextMember++}`
    const seen = this.#options.bug.seesOneTopicId ? { ...topics, idOf: () => 'BBBBBBBBBBBBBBBBBBBBBA' } : topics
    const unused = surroundings(new Map())
    const machine = new GroupMachine({
      settings: {
        ...settings,
        consumerGroup: () => CONSUMER_SETTINGS,
        streamsGroup: () => STREAMS_SETTINGS,
        shareGroup: () => SHARE_SETTINGS,
      },
      topics: { ...unused.topics, ...seen },
      pace: unused.pace,
      findLogStart: unused.findLogStart,
      memory: new CoordinatorMemory(1 << 30),
      newMemberId,
    })
    this.#machine = machine
    this.#toldTicket = 0
    for (const { key, value } of this.log) machine.replay(key, value)
    machine.loaded(this.#nowMs(), this.#wallMs(), this.#effects())
    this.#afterStep()
  }

  /** Cuts the power. None, some or all of the appends in flight survive. */
  powerCut(): void {
    const kept = this.#options.random.below(this.#appends.length + 1)
    for (const { records } of this.#appends.slice(0, kept)) this.#keep(records)
    this.#incarnation++
    this.#machine = null
    this.#appends = []
    this.#isWriting = false
    this.#wakeAtMs = Number.POSITIVE_INFINITY
    this.#callers.clear()
  }

  request(
    apiKey: number,
    apiVersion: number,
    clientId: string,
    request: unknown,
    reply: (response: unknown) => void,
  ): void {
    if (!this.#machine) return
    const token = this.#nextToken++
    const caller = callerNamed(clientId)
    const decoded = requestOverTheWire(apiKey, apiVersion, request)
    const requested: RequestEvent = { type: 'request', token, apiKey, apiVersion, caller, request: decoded }
    const event = this.#options.bug.request?.(requested) ?? requested
    this.#callers.set(token, { event, reply })
    this.#machine.step(event, this.#nowMs(), this.#wallMs(), this.#effects())
    this.#afterStep()
  }

  topicsDeleted(topicIds: readonly string[]): void {
    this.#step({ type: 'metadata', grownTopicIds: [], deletedTopicIds: topicIds })
  }

  #step(event: Parameters<GroupMachine['step']>[0]): void {
    if (!this.#machine) return
    this.#machine.step(event, this.#nowMs(), this.#wallMs(), this.#effects())
    this.#afterStep()
  }

  #effects() {
    return {
      respond: (token: number, response: unknown): void => {
        const caller = this.#callers.get(token)
        if (!caller) throw new Error(`token ${token} gets two responses, or belongs to no request`)
        this.#callers.delete(token)
        const { event, reply } = caller
        if (event.apiKey === JOIN_GROUP) this.#noteJoin(event, response)
        this.#options.bug.response?.(event, response as Record<string, unknown>)
        reply(responseOverTheWire(event.apiKey, event.apiVersion, response))
      },
      append: (ticket: number, records: readonly CoordinatorRecord[]): void => {
        this.#appends.push({ ticket, records })
      },
      appendMarker: unexpected,
      initializeShareState: unexpected,
      deleteShareState: unexpected,
      call: unexpected,
    }
  }

  #afterStep(): void {
    this.#tellEarly()
    this.#write()
    this.#wake()
  }

  #tellEarly(): void {
    const { respondsBeforeAppend, assignsBeforeAppend } = this.#options.bug
    if (!respondsBeforeAppend && !assignsBeforeAppend) return
    const early = this.#appends.filter(({ ticket, records }) => {
      const isGroup = records.some(({ key }) => key[1] === GROUP_KEY)
      return ticket > this.#toldTicket && (respondsBeforeAppend || isGroup)
    })
    // Tickets settle in order, so an early one takes those before it with it.
    const last = early.at(-1)?.ticket ?? this.#toldTicket
    const tickets = this.#appends.filter(({ ticket }) => ticket > this.#toldTicket && ticket <= last)
    this.#toldTicket = last
    for (const { ticket } of tickets) this.#step({ type: 'appended', ticket, error: 0 })
  }

  #write(): void {
    if (this.#isWriting || this.#appends.length === 0) return
    this.#isWriting = true
    const { random, schedule } = this.#options
    const coordinatorIncarnation = this.#incarnation
    schedule.after(random.below(30), () => {
      if (coordinatorIncarnation !== this.#incarnation) return
      const { ticket, records } = this.#appends.shift()!
      this.#isWriting = false
      const fails = this.appendsFail && random.chance(20)
      if (!fails) this.#keep(records)
      const error = fails && !this.#options.bug.ignoresFailedAppends ? NOT_ENOUGH_REPLICAS : 0
      if (ticket > this.#toldTicket) this.#step({ type: 'appended', ticket, error })
      this.#write()
    })
  }

  #keep(records: readonly CoordinatorRecord[]): void {
    for (const record of records) {
      if (record.value || !this.#options.bug.dropsTombstones) this.log.push(record)
      if (record.value || record.key[1] !== GROUP_KEY) continue
      const group = decoder.decode(record.key.subarray(4))
      this.#deletions.set(group, (this.#deletions.get(group) ?? 0) + 1)
    }
  }

  #noteJoin({ request }: RequestEvent, response: unknown): void {
    const { memberId, errorCode } = response as { memberId: string; errorCode: number }
    const { groupId } = request as { groupId: string }
    if (!this.bornIn.has(memberId)) this.bornIn.set(memberId, this.#deletions.get(groupId) ?? 0)
    if (errorCode === 0) this.joinedIn.set(memberId, this.#incarnation)
  }

  #wake(): void {
    const atMs = this.#machine!.nextDeadlineMs()
    if (atMs >= this.#wakeAtMs || atMs === Number.POSITIVE_INFINITY) return
    this.#wakeAtMs = atMs
    const coordinatorIncarnation = this.#incarnation
    this.#options.schedule.after(Math.max(0, atMs - this.#nowMs()), () => {
      if (coordinatorIncarnation !== this.#incarnation || this.#wakeAtMs !== atMs) return
      this.#wakeAtMs = Number.POSITIVE_INFINITY
      this.#step({ type: 'time' })
    })
  }

  #nowMs(): number {
    return this.#options.schedule.nowMs
  }

  #wallMs(): number {
    return WALL_START_MS + this.#options.schedule.nowMs
  }
}

function unexpected(): never {
  throw new Error('this simulation has neither transactions nor share groups')
}
