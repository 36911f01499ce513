// Random histories of a leader, two followers and a controller. Requests and responses are lost, late, and retried;
// followers restart with less than they had; metadata is delayed.
//
// After each step every replica that the controller counts as in sync has everything that is committed.

import { describe } from 'vitest'
import type { TopicSettings } from '../../../src/base/config/topic-configs.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { Counters, createCountersMemory } from '../../../src/base/observe/counters.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import type { IsrChange, IsrChangeResponse } from '../../../src/cluster/replication/isr-tracker.ts'
import type { PartitionFetch } from '../../../src/server/shard/cross-shard/partition-fetch.ts'
import { createLeaseMemory, LeaseMemory } from '../../../src/server/shard/produce/lease-memory.ts'
import { IsrChanges } from '../../../src/server/shard/replica/isr-changes.ts'
import { countReplica } from '../../../src/server/shard/replica/replica-fetches.ts'
import { LogProgress } from '../../../src/storage/log/log-progress.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import type { RecoveredLog } from '../../../src/storage/log/recovered-log.ts'
import type { Routes } from '../../../src/storage/shard-storage/routes.ts'
import { seededIntegers } from '../../kit/random.ts'
import { atAll, testCanaries, testHistories } from '../../simulation/histories.ts'
import { brokerRecord, uuid } from '../metadata/records.ts'
import { type Bug, CANARIES } from './isr-canaries.ts'

const LEADER = 1
const FOLLOWERS = [2, 3]
const LAG_MS = 1000
const STEPS = 400

/** A log's offsets and its partition, without segments or tail. */
class Offsets extends LogProgress {
  readonly identity = { topicId: uuid(1), partition: 0 }
  readonly leaderEpochs = { latestStartOffset: 0 }

  constructor() {
    super(
      { minInSyncReplicas: 1, durable: true } as TopicSettings,
      { leaderEpoch: 0, logStartOffset: 0, endOffset: 0 } as RecoveredLog,
    )
  }

  append(count: number): void {
    this.advanceEnd(this.endOffset + count)
  }

  sync(): void {
    this.advanceDurable(this.endOffset)
    this.commit()
  }
}

interface Follower {
  brokerEpoch: number
  /** Everything before it is durable there. */
  end: number
}

class History {
  readonly #random: (below: number) => number
  readonly #bug: Bug
  readonly #log = new Offsets()
  readonly #image = new MetadataImage()
  readonly #isr: IsrChanges
  readonly #followers = new Map<number, Follower>()
  #nowMs = 0
  #epochs = 100
  /** The ISR as the controller has it. */
  #isrMembers = [LEADER]
  #partitionEpoch = 0
  /** The messages in flight to the leader. Each queue is delivered in order. */
  readonly #metadata: (() => void)[] = []
  readonly #responses: IsrChangeResponse[] = []
  readonly #fetches: { readonly replicaId: number; readonly replicaEpoch: number; readonly fetchOffset: number }[] = []
  #proposal: IsrChange | null = null
  joins = 0

  constructor(seed: number, bug: Bug = 'none') {
    this.#random = seededIntegers(seed)
    this.#bug = bug
    const log = this.#log as unknown as PartitionLog
    this.#isr = new IsrChanges({
      nodeId: LEADER,
      clock: { nowMs: () => this.#nowMs, wallMs: () => 0, sleep: async () => undefined },
      image: this.#image,
      routes: { topicById: () => ({ partitions: [{ log }] }) } as unknown as Routes,
      lease: new LeaseMemory(createLeaseMemory()),
      counters: new Counters(createCountersMemory(1), 0),
      lagMsMax: LAG_MS,
      isCutOff: () => false,
      alterIsr: (changes) => {
        this.#proposal = changes.at(-1)!
      },
      wake: () => undefined,
    })
    this.#image.apply({ offset: 10, epoch: 1, records: [brokerRecord(LEADER)] })
    for (const id of FOLLOWERS) this.#register(id, 0)
    while (this.#metadata.length > 0) this.#metadata.shift()!()
    this.#log.partition.makeLeader(0, { all: FOLLOWERS, inSync: [], partitionEpoch: 0 })
  }

  run(): void {
    const steps = [
      () => this.#log.append(1 + this.#random(5)),
      () => this.#log.sync(),
      () => this.#pass(this.#random(LAG_MS / 2)),
      () => this.#send(),
      () => this.#metadata.shift()?.(),
      () => this.#respond(),
      ...FOLLOWERS.flatMap((id) => [() => this.#sendFetch(id), () => this.#sendFetch(id), () => this.#receive(id)]),
      () => this.#deliverFetch(),
      () => this.#deliverFetch(),
      () => {
        if (this.#random(10) === 0) this.#restart(FOLLOWERS[this.#random(2)]!)
      },
    ]
    for (let i = 0; i < STEPS; i++) {
      steps[this.#random(steps.length)]!()
      this.#isr.run(this.#nowMs)
      this.#check()
    }
  }

  #check(): void {
    const { highWatermark } = this.#log
    for (const id of this.#isrMembers) {
      const end = id === LEADER ? this.#log.durableOffset : this.#followers.get(id)!.end
      if (end < highWatermark) throw new Error(`broker ${id} is in sync and ends at ${end}, before ${highWatermark}`)
    }
  }

  #pass(ms: number): void {
    this.#nowMs += ms
    this.#isr.nowMs = this.#nowMs
  }

  // --- followers ----------------------------------------------------------------------------------------------------

  /** Sends a follower's fetch at its durable log end. */
  #sendFetch(replicaId: number): void {
    const { brokerEpoch, end } = this.#followers.get(replicaId)!
    this.#fetches.push({ replicaId, replicaEpoch: brokerEpoch, fetchOffset: end })
  }

  /** Lets a follower copy a part of what the leader had at some time. */
  #receive(id: number): void {
    const follower = this.#followers.get(id)!
    follower.end += this.#random(this.#log.endOffset - follower.end + 1)
  }

  /** Connections are independent: an old one may be read last. */
  #deliverFetch(): void {
    const [fetch] = this.#fetches.splice(this.#random(this.#fetches.length), 1)
    if (fetch === undefined) return
    const replicaEpoch = this.#bug === 'forgets the epochs of brokers' ? -1 : fetch.replicaEpoch
    const request = { ...fetch, replicaEpoch, isFirstRead: true } as unknown as PartitionFetch
    const replicas = { isrChanges: this.#isr, lowWatermarkWaits: { onFetch: () => undefined } }
    countReplica(this.#image, replicas as never, this.#log as unknown as PartitionLog, request)
  }

  /** Restarts a follower with what its disk has kept. The controller removes it from the ISR. */
  #restart(id: number): void {
    this.#register(id, this.#random(this.#followers.get(id)!.end + 1))
    if (this.#isrMembers.includes(id)) this.#commit(this.#isrMembers.filter((each) => each !== id))
  }

  #register(id: number, end: number): void {
    const brokerEpoch = ++this.#epochs
    this.#followers.set(id, { brokerEpoch, end })
    this.#metadata.push(() => {
      const offset = this.#image.offset + 1
      this.#image.apply({ offset, epoch: 1, records: [brokerRecord(id, { brokerEpoch })] })
      this.#isr.onMetadataApplied()
    })
  }

  // --- the controller -----------------------------------------------------------------------------------------------

  #commit(members: number[]): void {
    this.#isrMembers = members
    const partitionEpoch = ++this.#partitionEpoch
    this.#metadata.push(() => {
      const log = this.#log as unknown as PartitionLog
      log.partition.updateIsr({ all: FOLLOWERS, inSync: members.filter((id) => id !== LEADER), partitionEpoch })
      this.#isr.onLed(log)
      this.#isr.onMetadataApplied()
    })
  }

  /** Retries the change, unless the control thread knows that it is out of date. */
  #send(): void {
    const change = this.#proposal
    if (change === null || this.#random(4) === 0) return
    const error = this.#judge(change)
    const isLost = this.#random(3) === 0
    if (isLost && this.#bug !== 'takes a lost response for a rejection') return
    this.#proposal = null
    this.#responses.push({
      change,
      error: isLost ? ErrorCode.IneligibleReplica : error,
      leaderEpoch: 0,
      partitionEpoch: this.#partitionEpoch,
      isr: this.#isrMembers,
    })
  }

  #judge({ partitionEpoch, members }: IsrChange): ErrorCode {
    if (partitionEpoch < this.#partitionEpoch) return ErrorCode.InvalidUpdateVersion
    const isEligible = members.every(({ brokerId, brokerEpoch }) => {
      return brokerId === LEADER || brokerEpoch < 0 || brokerEpoch === this.#followers.get(brokerId)!.brokerEpoch
    })
    if (!isEligible) return ErrorCode.IneligibleReplica
    if (members.length > this.#isrMembers.length) this.joins++
    this.#commit(members.map(({ brokerId }) => brokerId))
    return ErrorCode.None
  }

  #respond(): void {
    const response = this.#responses.shift()
    if (response !== undefined) this.#isr.onResponses([response])
  }
}

describe('every replica in the ISR has everything that is committed', () => {
  testHistories(
    'while replicas join again and again',
    500,
    (seed, bug?: Bug) => {
      const history = new History(seed, bug)
      history.run()
      return { joins: history.joins }
    },
    atAll(['joins']),
  )

  testCanaries(CANARIES, 500, (seed, _climate, bug) => new History(seed, bug).run())
})
