// One run: workers and an operator use one share group while topics change, calls to the share coordinators fail or
// arrive late, appends fail and the group coordinator restarts.
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { Bench, ORDERS, type Response, type ShareCall } from '../../groups/coordinator/harness.ts'
import { SHARE_SETTINGS } from '../../groups/coordinator/topics.ts'
import { Random } from '../../kit/random.ts'
import { RETRY_MS } from './clients.ts'
import { Compactor } from './kafka-replay.ts'

const STEP_MS = 100
const FAULTS_MS = 40_000
/** The sessions of crashed workers end in this time, and the longest backoff does. */
const SETTLING_MS = 20_000
const SETTINGS = { ...SHARE_SETTINGS, sessionTimeoutMs: 6000, heartbeatIntervalMs: 1000, retryMsMax: 4000 }
const TOPICS = ['orders', 'refunds']

interface Worker {
  readonly memberId: string
  topics: string[]
  epoch: number
  /** Each is a topic id and a partition, with a space between. */
  assigned: string[]
  /** It sends its topics again after a change or an error. */
  isFull: boolean
  dueMs: number
  token: number | null
}

/** An initialization, which becomes the state of its partition if a share coordinator accepts it. */
interface State extends ShareCall {
  /** Later calls have higher numbers. */
  readonly number: number
  /** A worker has been told of it, and the operator has not asked for its deletion since. */
  isInUse: boolean
}

const keyOf = ({ topicId, partition }: Pick<ShareCall, 'topicId' | 'partition'>) => `${topicId} ${partition}`

export class ShareWorld {
  readonly violations: string[] = []
  readonly seen = { initializations: 0, deletions: 0, fenced: 0 }
  readonly #random: Random
  readonly #bench: Bench
  readonly #compactor = new Compactor()
  readonly #workers = new Set<Worker>()
  readonly #states = new Map<string, State>()
  /** Their senders have given up on them. */
  #late: State[] = []
  /** The operator's requests that delete state, until their responses. */
  #deletions: number[] = []
  #numbers = 0
  #hasFaults = true

  constructor(seed: number) {
    this.#random = new Random(seed)
    const settings = { ...SETTINGS, assignmentIntervalMs: this.#random.oneOf([0, 1000]) }
    this.#bench = new Bench({ shareGroup: () => settings })
    this.#bench.holds = true
    for (const topic of TOPICS) this.#createAnew(topic)
  }

  run(): this {
    while (this.#bench.nowMs < FAULTS_MS) {
      if (this.#random.chance(6)) this.#disturb()
      this.#step()
    }
    this.#hasFaults = false
    this.#pass(SETTLING_MS)
    this.#checkSettled()
    const before = this.#described()
    this.#restart(true)
    if (this.#described() !== before) this.violations.push('the log does not hold the state')
    this.#checkDeletion()
    return this
  }

  #disturb(): void {
    const random = this.#random
    const bench = this.#bench
    const worker: Worker | undefined = random.oneOf([...this.#workers])
    const topics = random.oneOf([TOPICS, ['orders'], ['refunds']])
    const topicName = topics[0]!
    const choice = random.below(16)
    if (choice < 3) {
      const memberId = `worker-${++this.#numbers}`
      this.#workers.add({ memberId, topics, epoch: 0, assigned: [], isFull: true, dueMs: 0, token: null })
    } else if (choice < 8 && worker !== undefined) {
      if (choice < 6) this.#send(worker, -1)
      if (choice < 7) this.#workers.delete(worker)
      else Object.assign(worker, { topics, isFull: true, token: null })
    } else if (choice === 8) {
      bench.partitionCounts.set(topicName, bench.partitionCounts.get(topicName)! + 1)
      bench.topicsGrown(ORDERS)
    } else if (choice === 9) this.#createAnew(topicName)
    else if (choice === 10) this.#restart(random.chance(3))
    else if (choice < 14) {
      const partitions = [{ partitionIndex: random.below(2), startOffset: 5 }]
      bench.send(91, 0, { groupId: 'g', topics: [{ topicName, partitions }] })
    } else if (choice === 14) this.#deletions.push(bench.send(92, 0, { groupId: 'g', topics: [{ topicName }] }))
    else this.#deletions.push(bench.send(42, 2, { groupsNames: ['g'] }))
  }

  #createAnew(topic: string): void {
    const { topicIds, partitionCounts } = this.#bench
    const old = topicIds.get(topic) ?? ''
    topicIds.set(topic, `${topic}${++this.#numbers}`.padEnd(22, 'A'))
    partitionCounts.set(topic, 1 + this.#random.below(3))
    for (const [key, { topicId }] of this.#states) if (topicId === old) this.#states.delete(key)
    this.#bench.topicsDeleted(old)
  }

  #restart(isCompacted: boolean): void {
    const bench = this.#bench
    for (const call of bench.shareCalls.splice(0)) this.#serve(call, true)
    // An append in flight may have reached the log.
    if (bench.heldCount > 0 && this.#random.chance(2)) bench.timeOut()
    if (isCompacted) this.violations.push(...this.#compactor.compact(bench.log))
    bench.restart()
    this.#forgiveDeletions()
    this.#deletions = []
    for (const worker of this.#workers) Object.assign(worker, { token: null, isFull: true })
  }

  #pass(ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) this.#step()
  }

  #step(): void {
    const random = this.#random
    const bench = this.#bench
    const fails = (oneIn: number) => this.#hasFaults && random.chance(oneIn)
    this.#forgiveDeletions()
    for (const worker of this.#workers) {
      if (worker.token === null && worker.dueMs <= bench.nowMs) worker.token = this.#send(worker, worker.epoch)
      const response = bench.response(worker.token ?? 0)
      if (response !== undefined) this.#onResponse(worker, fails(15) ? null : response)
    }
    if (!fails(2)) bench.completeShareCalls((call) => this.#serve(call, fails(4)))
    if (this.#late.length > 0 && (!this.#hasFaults || random.chance(15))) this.#initialize(this.#late.shift()!)
    while (bench.heldCount > 0 && !fails(2)) {
      if (fails(24)) bench.timeOut()
      else bench.settle(fails(24) ? ErrorCode.NotEnoughReplicas : 0)
    }
    bench.pass(STEP_MS)
  }

  /** A deletion that was not refused may have begun. */
  #forgiveDeletions(): void {
    const responses = this.#deletions.map((token) => this.#bench.response(token))
    if (responses.some((each) => (each?.results?.[0] ?? each)?.errorCode !== ErrorCode.NonEmptyGroup))
      for (const state of this.#states.values()) state.isInUse = false
    this.#deletions = this.#deletions.filter((_, i) => responses[i] === undefined)
  }

  #send({ memberId, topics, isFull }: Worker, memberEpoch: number): number {
    const subscribedTopicNames = isFull ? topics : null
    return this.#bench.send(76, 1, { groupId: 'g', memberId, memberEpoch, rackId: null, subscribedTopicNames })
  }

  /** Null is a lost response. */
  #onResponse(worker: Worker, response: Response | null): void {
    const errorCode = response?.errorCode ?? ErrorCode.CoordinatorNotAvailable
    const dueMs = this.#bench.nowMs + (response?.heartbeatIntervalMs || RETRY_MS)
    Object.assign(worker, { token: null, isFull: errorCode !== 0, dueMs })
    if (errorCode === ErrorCode.GroupIdNotFound && worker.epoch === 0) this.violations.push('a join ends its worker')
    if (errorCode !== ErrorCode.CoordinatorNotAvailable) worker.epoch = response.memberEpoch
    if (!response?.assignment) return
    worker.assigned = response.assignment.topicPartitions.flatMap(({ topicId, partitions }: Response) =>
      partitions.map((partition: number) => keyOf({ topicId, partition })),
    )
    for (const key of worker.assigned.filter((each) => this.#keysOf(TOPICS).includes(each))) {
      if (this.#states.has(key)) this.#states.get(key)!.isInUse = true
      else this.violations.push(`${key} is assigned without state`)
    }
  }

  /**
   * Plays the share coordinators. No epoch orders a deletion, so in this model nothing overtakes one or is overtaken by
   * one.
   */
  #serve(call: ShareCall, isTimedOut: boolean): number {
    const state = { ...call, number: ++this.#numbers, isInUse: false }
    if (call.stateEpoch !== undefined && !isTimedOut) return this.#initialize(state)
    if (call.stateEpoch !== undefined) this.#late.push(state)
    else if (!isTimedOut || this.#random.chance(2)) {
      if (this.#states.get(keyOf(call))?.isInUse) this.violations.push('a partition in use is deleted')
      this.#states.delete(keyOf(call))
      this.#late = this.#late.filter((each) => keyOf(each) !== keyOf(call))
      this.seen.deletions++
    }
    return isTimedOut ? ErrorCode.CoordinatorNotAvailable : 0
  }

  #initialize(state: State): number {
    if (!this.#keysOf(TOPICS).includes(keyOf(state))) return ErrorCode.UnknownTopicOrPartition
    const old = this.#states.get(keyOf(state))
    if (old !== undefined && old.stateEpoch! > state.stateEpoch!) {
      this.seen.fenced++
      return ErrorCode.FencedStateEpoch
    }
    if (old !== undefined && old.number > state.number) this.violations.push('an initialization undoes a later one')
    if (old?.isInUse && state.startOffset === -1) this.violations.push('a partition in use loses its start')
    this.#states.set(keyOf(state), state)
    this.seen.initializations++
    return 0
  }

  #keysOf(topics: readonly string[]): string[] {
    const { topicIds, partitionCounts } = this.#bench
    return topics.flatMap((topic) =>
      Array.from({ length: partitionCounts.get(topic)! }, (_, partition) =>
        keyOf({ topicId: topicIds.get(topic)!, partition }),
      ),
    )
  }

  /** Every worker has partitions, only of its topics, and every such partition has a worker. */
  #checkSettled(): void {
    const workers = [...this.#workers]
    const all = new Set(workers.flatMap(({ assigned }) => assigned))
    const isSettled = ({ assigned, topics }: Worker) =>
      assigned.length > 0 &&
      assigned.every((key) => this.#keysOf(topics).includes(key)) &&
      this.#keysOf(topics).every((key) => all.has(key))
    if (!workers.every(isSettled)) this.violations.push('the group does not settle')
  }

  #described(): string {
    const { members, ...group } = this.#bench.request(77, 1, { groupIds: ['g'] }).groups[0]
    const { topics } = this.#bench.request(90, 1, { groups: [{ groupId: 'g', topics: null }] }).groups[0]
    return JSON.stringify([group, members.map(JSON.stringify).sort(), topics])
  }

  #checkDeletion(): void {
    const bench = this.#bench
    this.#workers.clear()
    this.#pass(SETTINGS.sessionTimeoutMs + 1000)
    this.#deletions.push(bench.send(42, 2, { groupsNames: ['g'] }))
    this.#pass(1000)
    if (this.#states.size > 0) this.violations.push('state outlives its group')
    if (bench.memory.heldBytes !== 0) this.violations.push(`a deleted group holds ${bench.memory.heldBytes} bytes`)
    this.violations.push(...this.#compactor.compact(bench.log))
    if (bench.log.some(({ value }) => value !== null)) this.violations.push('a record outlives its group')
  }
}
