// One run: consumers of both protocols, or threads of Kafka Streams, use one group while messages get lost, appends
// fail and the coordinator restarts.
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { describeGroup } from '../../groups/coordinator/consumer/members.ts'
import { Bench, ORDERS } from '../../groups/coordinator/harness.ts'
import { CONSUMER_SETTINGS, STREAMS_SETTINGS } from '../../groups/coordinator/topics.ts'
import { Random } from '../../kit/random.ts'
import { ClassicClient, type Client, NewClient, SESSION_MS } from './clients.ts'
import { Compactor } from './kafka-replay.ts'
import { StreamsClient } from './streams-client.ts'

const STEP_MS = 100
const FAULTS_MS = 60_000
/** The sessions of crashed members end in this time, also after a rebalance has waited for them. */
const SETTLING_MS = 240_000
const TOPICS = ['orders', 'refunds']

interface Call {
  readonly token: number
  readonly sentMs: number
  readonly isJoin: boolean
  /** A lost response is noticed then. */
  readonly lostAtMs: number
}

export class World {
  readonly random: Random
  readonly violations: string[] = []
  readonly seen = { moves: 0, conversions: 0 }
  readonly #bench: Bench
  readonly #clients = new Map<Client, Call | null>()
  readonly #owners = new Map<string, Client>()
  readonly #classicOneIn: number
  /** In a large group another member often hides a bug. */
  readonly #clientsMax: number
  readonly regexOneIn: number
  /** Every fourth run has a streams group. */
  readonly #isStreams: boolean
  readonly #compactor = new Compactor()
  #names = 0
  #hasFaults = true

  constructor(seed: number) {
    this.random = new Random(seed)
    this.#classicOneIn = this.random.oneOf([2, 4, 1e9])
    this.#clientsMax = this.random.oneOf([2, 3, 6])
    this.regexOneIn = this.random.oneOf([1, 3])
    this.#isStreams = seed % 4 === 0
    const assignmentIntervalMs = this.random.oneOf([0, 1000])
    const consumer = {
      ...CONSUMER_SETTINGS,
      assignmentIntervalMs,
      assignors: [this.random.oneOf(['uniform', 'range'])],
    }
    const streams = {
      ...STREAMS_SETTINGS,
      assignmentIntervalMs,
      standbyReplicas: this.random.below(3),
      initialRebalanceDelayMs: 3000,
    }
    this.#bench = new Bench({ batchBytesMax: 1_000_000, consumerGroup: () => consumer, streamsGroup: () => streams })
    this.#bench.commit({ 0: 0 })
    this.#bench.holds = true
    this.#bench.topicIds.set('orders', ORDERS).set('refunds', 'refundsAAAAAAAAAAAAAAA')
    for (const topic of TOPICS) this.#bench.partitionCounts.set(topic, 1 + this.random.below(5))
  }

  get topicIds() {
    return this.#bench.topicIds
  }

  get partitionCounts() {
    return this.#bench.partitionCounts
  }

  run(): this {
    const bench = this.#bench
    while (bench.nowMs < FAULTS_MS && this.violations.length === 0) {
      if (this.random.chance(12)) this.#disturb()
      this.#step()
    }
    this.#hasFaults = false
    this.#settle()
    if (this.violations.length === 0) this.#changeLast()
    while (bench.heldCount > 0) bench.settle()
    this.#checkLog()
    return this
  }

  /** Every new epoch mends what an earlier one has missed. So each of these changes is followed by nothing else. */
  #changeLast(): void {
    if (this.random.chance(3)) {
      this.#grow('refunds')
      this.#settle()
      return
    }
    const modern = [...this.#clients.keys()].filter((client) => client instanceof NewClient)
    const old = modern.find(({ instanceId }) => instanceId !== null)
    const others = modern.filter((client) => client !== old)
    if (others.length > 0 && this.random.chance(2)) {
      for (const client of others) this.#letLeave(client)
      this.#settle()
    }
    if (old === undefined) return
    this.#letLeave(old)
    const successor = this.random.chance(2)
      ? Object.assign(new NewClient(this, 'successor', old.instanceId, old.topics), { usesRegex: old.usesRegex })
      : new ClassicClient(this, 'successor', old.instanceId, this.#someTopics())
    this.#clients.set(successor, null)
    this.#settle()
    // If the successor has made the group classic, only a member that knows that it leads notices new partitions.
    this.#grow(successor.topics[0]!)
    this.#settle()
  }

  #letLeave(client: Client): void {
    client.isLeaving = true
    while (this.#clients.has(client)) this.#step()
  }

  #grow(topic: string): void {
    this.partitionCounts.set(topic, this.partitionCounts.get(topic)! + 1)
    this.#bench.topicsGrown(ORDERS)
  }

  #settle(): void {
    const endMs = this.#bench.nowMs + SETTLING_MS
    for (
      let settledMs = 0;
      settledMs < 12_000 && this.violations.length === 0;
      settledMs = this.#isSettled() ? settledMs + STEP_MS : 0
    ) {
      if (this.#bench.nowMs > endMs) this.violations.push('the group does not settle')
      this.#step()
    }
  }

  #disturb(): void {
    const { random } = this
    const bench = this.#bench
    const client: Client | undefined = random.oneOf([...this.#clients.keys(), undefined as never])
    const topics = this.#someTopics()
    const choice = random.below(12)
    if (client === undefined || choice < 3) this.#start(topics)
    else if (choice < 5) client.isLeaving = true
    else if (choice < 6) this.#clients.delete(client)
    else if (choice < 8) client.topics = topics
    else if (choice < 9 && client instanceof NewClient) client.usesRegex = !client.usesRegex
    else if (choice < 10) this.#grow(topics[0]!)
    else {
      // An append in flight may have reached the log.
      if (bench.heldCount > 0 && random.chance(2)) bench.timeOut()
      if (random.chance(3)) this.#compact()
      bench.restart()
      for (const [each, call] of this.#clients)
        if (call !== null) this.#clients.set(each, { ...call, lostAtMs: bench.nowMs })
    }
  }

  #someTopics(): string[] {
    return this.#isStreams ? TOPICS : this.random.oneOf([TOPICS, TOPICS, ['orders'], ['refunds']])
  }

  /** An instance id is reused only after its client has ended. */
  #start(topics: string[]): void {
    if (this.#clients.size >= this.#clientsMax) return
    const instanceId = this.random.oneOf([null, null, 'one', 'two'])
    if (instanceId !== null && [...this.#clients.keys()].some((each) => each.instanceId === instanceId)) return
    const Kind = this.#isStreams ? StreamsClient : this.random.chance(this.#classicOneIn) ? ClassicClient : NewClient
    this.#clients.set(new Kind(this, `consumer-${++this.#names}`, instanceId, topics), null)
  }

  #step(): void {
    const bench = this.#bench
    const fails = (oneIn: number) => this.#hasFaults && this.random.chance(oneIn)
    for (const [client, call] of this.#clients) {
      if (bench.nowMs - client.confirmedMs > SESSION_MS - 1000 && heldBy(client).length > 0) client.abandon()
      if (call === null && client.dueMs <= bench.nowMs) {
        const { apiKey, version, body } = client.request()
        const { heldCount } = bench
        const token = fails(30) ? -1 : bench.send(apiKey, version, body)
        if (apiKey >= 68 && bench.heldCount > heldCount && bench.response(token)?.errorCode === 0)
          this.violations.push('a response overtakes its records')
        const lostAtMs = token < 0 || fails(15) ? bench.nowMs + this.random.below(2000) : Number.POSITIVE_INFINITY
        if (client.hasLeft) this.#clients.delete(client)
        else
          this.#clients.set(client, {
            token,
            sentMs: bench.nowMs,
            lostAtMs,
            isJoin: 'memberEpoch' in body && body.memberEpoch === 0,
          })
      } else if (call !== null) {
        const response =
          call.lostAtMs === Number.POSITIVE_INFINITY
            ? bench.response(call.token)
            : call.lostAtMs <= bench.nowMs
              ? null
              : undefined
        if (response === undefined) continue
        if (response?.errorCode === 0) client.confirmedMs = call.sentMs
        if (call.isJoin && response?.errorCode === ErrorCode.FencedMemberEpoch) this.violations.push('a join is fenced')
        this.#clients.set(client, null)
        client.dueMs = bench.nowMs + client.onResponse(response)
      }
    }
    this.#checkOwners()
    if (this.#isStreams && this.random.chance(20)) this.#fitChangelogs()
    while (bench.heldCount > 0 && !fails(2)) {
      if (!fails(12)) bench.settle()
      else if (this.random.chance(2)) bench.settle(ErrorCode.NotEnoughReplicas)
      else bench.timeOut()
    }
    bench.pass(STEP_MS)
  }

  /** The broker creates a changelog, and an operator enlarges it after its source has grown. */
  #fitChangelogs(): void {
    const { topicIds, partitionCounts } = this
    for (const topic of TOPICS.filter((name) => partitionCounts.get(name) !== partitionCounts.get(`${name}-log`))) {
      topicIds.set(`${topic}-log`, `${topic}-log`.padEnd(22, 'A'))
      partitionCounts.set(`${topic}-log`, partitionCounts.get(topic)!)
      this.#bench.topicsGrown(ORDERS)
    }
  }

  #checkOwners(): void {
    const owners = new Set<string>()
    const ofProcesses = [...this.#clients.keys()].flatMap((client) =>
      client instanceof StreamsClient ? heldBy(client).map((task) => `${client.processId} ${task}`) : [],
    )
    if (new Set(ofProcesses).size < ofProcesses.length)
      this.violations.push(`a process holds a task twice at ${this.#bench.nowMs} ms`)
    for (const client of this.#clients.keys()) {
      for (const partition of client.owned) {
        if (owners.has(partition)) this.violations.push(`${partition} has two owners at ${this.#bench.nowMs} ms`)
        owners.add(partition)
        if (this.#owners.get(partition) !== client) this.seen.moves++
        this.#owners.set(partition, client)
      }
    }
  }

  /** Every client owns only partitions of its topics, and every such partition has an owner. */
  #isSettled(): boolean {
    const clients = [...this.#clients.keys()]
    const ofTopics = (topics: Iterable<string>) =>
      [...topics].flatMap((topic) =>
        Array.from({ length: this.partitionCounts.get(topic)! }, (_, i) => `${this.topicIds.get(topic)} ${i}`),
      )
    const owned = clients.reduce((sum, { owned }) => sum + owned.size, 0)
    if (owned !== ofTopics(new Set(clients.flatMap(({ topics }) => topics))).length) return false
    return clients.every(({ owned, topics }) => [...owned].every((partition) => ofTopics(topics).includes(partition)))
  }

  #checkLog(): void {
    const bench = this.#bench
    const state = () => {
      const { members, ...group } = this.#isStreams
        ? bench.request(89, 0, { groupIds: ['g'], includeAuthorizedOperations: false }).groups[0]
        : describeGroup(bench)
      const order = (a: { memberId: string }, b: { memberId: string }) => (a.memberId < b.memberId ? -1 : 1)
      return JSON.stringify(group.errorCode === 0 ? [group, members.sort(order)] : null, (key, value) =>
        key === 'topicPartitions' ? value.map(JSON.stringify).sort() : value,
      )
    }
    const before = state()
    this.#compact()
    bench.restart()
    if (state() !== before) this.violations.push('the log does not hold the state')
  }

  #compact(): void {
    this.violations.push(...this.#compactor.compact(this.#bench.log))
    this.seen.conversions = this.#compactor.uncompacted.filter(
      ({ key, value }) => value === null && key[1]! <= 3,
    ).length
  }
}

function heldBy(client: Client): string[] {
  return client instanceof StreamsClient ? [...client.owned, ...client.standby] : [...client.owned]
}
