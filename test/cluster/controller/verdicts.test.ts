// What the controller makes of the clocks, the log directories and the links that heartbeats report.

import { describe, expect, test } from 'vitest'
import { HOUR_MS } from '../../../src/base/lib/units.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { NO_MAJORITY } from '../../../src/base/model/health/verdicts.ts'
import { DirectoryChoice } from '../../../src/cluster/controller/directory-choice.ts'
import { featureRanges } from '../../../src/cluster/controller/feature-levels.ts'
import { currentVerdicts, verdictsOf } from '../../../src/cluster/metadata/health/verdicts.ts'
import { partitionRecord, topicRecord, uuid } from '../metadata/records.ts'
import { ClusterPlay } from './cluster-play.ts'

const T = 1_700_000_000_000
const MONTH_MS = 30 * 86_400_000
const HEARTBEAT_MS = 2000
/** These are the ids of the topics. The first and the offsets are on the first disks. */
const ON_FIRST = 1
const ON_SECOND = 2
const OFFSETS = 3

const firstOf = (id: number) => uuid(5000 + id)
const secondOf = (id: number) => uuid(6000 + id)

/** Node 1 is the active controller, and leads all partitions. */
class Day extends ClusterPlay {
  readonly ids: number[]
  readonly offsetsMs = new Map<number, number>()
  /** These brokers know how much time has passed. */
  readonly witnesses = new Set<number>()
  readonly full = new Map<number, string[]>()
  readonly unreached = new Map<number, number[]>()
  readonly leased = new Set<number>()
  readonly responses = new Map<number, { time?: { majorityMs: number }; leaseResponses?: { isRecalled: boolean }[] }>()
  #sequence = 0

  constructor(ids = [1, 2, 3], { nodeId = 1, kafkaId = -1 } = {}) {
    super({ nodeId, inSyncMinDefault: 2 })
    this.ids = ids
    for (const id of ids) {
      const features = id === kafkaId ? {} : { features: featureRanges() }
      this.register(id, { ...features, incarnationId: uuid(id), logDirs: [firstOf(id), secondOf(id)] })
      this.beat(id)
    }
    const partition = { replicas: ids, isr: ids, leader: 1, directories: ids.map(firstOf) }
    this.commit([topicRecord('__consumer_offsets', OFFSETS), partitionRecord(OFFSETS, 0, partition)])
    this.topic(ON_FIRST, ids).topic(ON_SECOND, ids, { directories: ids.map(secondOf) })
    this.rounds(1)
  }

  /** In a round each broker sends one heartbeat. */
  rounds(count: number, ids = this.ids): void {
    for (let round = 0; round < count; round++) {
      this.pass(HEARTBEAT_MS)
      for (const id of ids) this.report(id)
    }
  }

  report(id: number): void {
    const wallMsOf = (node: number) => T + this.nowMs + (this.offsetsMs.get(node) ?? 0)
    const { result } = this.do('heartbeat', {
      ...this.heartbeatOf(id),
      controllerWallMs: wallMsOf(this.controller.settings.cluster!.nodeId),
      health: [
        {
          wallMs: wallMsOf(id),
          fullLogDirs: this.full.get(id) ?? [],
          ...(this.witnesses.has(id) && { trustedMs: T + this.nowMs }),
        },
      ],
      unreachedBrokers: this.unreached.get(id) ?? [],
      leaseClaims: [{ sequence: ++this.#sequence, isHeld: this.leased.has(id), isWanted: false }],
    })
    if (result.error === null) this.responses.set(id, result)
  }

  get verdicts() {
    return Object.fromEntries(verdictsOf(this.committed).byNode)
  }

  get leaders(): number[] {
    return [ON_FIRST, ON_SECOND, OFFSETS].map((id) => this.partition(id).leader)
  }

  get isrs(): string[] {
    return [ON_FIRST, ON_SECOND, OFFSETS].map((id) => `${this.partition(id).isr}`)
  }
}

test('a healthy cluster writes nothing, and hears the time', () => {
  const day = new Day()
  const { offset } = day.committed
  day.offsetsMs.set(2, 59_000).set(3, -1000)
  day.rounds(10)
  expect([day.committed.offset, day.responses.get(2)!.time!.majorityMs]).toEqual([offset, T + day.nowMs])
})

describe('clocks', () => {
  test.each([MONTH_MS, -MONTH_MS, 61_000])(
    'one that is %i ms off is named, also on the active controller',
    (offsetMs) => {
      const day = new Day()
      day.offsetsMs.set(1, offsetMs)
      day.rounds(1)
      expect([day.responses.get(1)!.time!.majorityMs, day.verdicts]).toEqual([T + day.nowMs, {}])
      day.rounds(3)
      expect([day.verdicts, day.leaders]).toEqual([{ 1: { clock: { offsetMs, isDisputed: false } } }, [2, 2, 2]])
      day.do('elect-leaders', { election: 'preferred', partitions: null })
      expect([day.leaders, day.isrs]).toEqual([[2, 2, 2], Array(3).fill('1,2,3')])

      day.offsetsMs.clear()
      day.rounds(1)
      day.do('elect-leaders', { election: 'preferred', partitions: null })
      expect([day.verdicts, day.leaders]).toEqual([{}, [1, 1, 1]])
    },
  )

  test('a verdict outlasts the controller, and the silence of the other nodes', () => {
    const day = new Day()
    day.offsetsMs.set(1, MONTH_MS)
    day.rounds(4)
    const { verdicts } = day
    day.failOver()
    day.rounds(30, [1])
    expect([day.verdicts, day.responses.get(1)!.time!.majorityMs]).toEqual([verdicts, NO_MAJORITY])
  })

  test('clocks that are all set at once are not blamed', () => {
    const day = new Day()
    const { offset } = day.committed
    for (const id of day.ids) {
      day.offsetsMs.set(id, MONTH_MS)
      day.report(id)
    }
    day.rounds(5)
    expect(day.committed.offset).toBe(offset)
  })

  test('a broker that starts after all clocks have jumped hears the time that has passed, also from a new controller', () => {
    const day = new Day()
    for (const id of day.ids) day.offsetsMs.set(id, MONTH_MS)
    day.witnesses.add(1)
    day.failOver()
    day.rounds(1, [2, 3])
    expect(day.responses.get(3)!.time).toEqual({ majorityMs: NO_MAJORITY })
    day.rounds(1)
    expect(day.responses.get(3)!.time).toEqual({ majorityMs: T + day.nowMs + MONTH_MS, trustedMs: T + day.nowMs })
  })

  test('brokers that all start anew wait only briefly for one that stays down', () => {
    const day = new Day()
    day.failOver()
    day.rounds(4, [1, 2])
    expect(day.responses.get(2)!.time).toEqual({ majorityMs: T + day.nowMs })
  })

  test('of two nodes that disagree neither is believed, and neither hands over', () => {
    const day = new Day([1, 2])
    day.offsetsMs.set(1, MONTH_MS)
    day.rounds(5)
    expect([day.verdicts, day.leaders]).toEqual([
      { 2: { clock: { offsetMs: -MONTH_MS, isDisputed: true } } },
      [1, 1, 1],
    ])
    expect(day.ids.map((id) => day.responses.get(id)!.time!.majorityMs)).toEqual([NO_MAJORITY, NO_MAJORITY])
  })

  test('dead brokers are no voters, but one node alone is no majority', () => {
    const day = new Day([1, 2, 3, 4, 5])
    day.witnesses.add(1)
    day.rounds(20, [1, 2])
    expect(day.responses.get(1)!.time!.majorityMs).toBe(T + day.nowMs)
    day.rounds(20, [1])
    expect(day.responses.get(1)!.time!.majorityMs).toBe(NO_MAJORITY)
  })

  test('a minority that starts first after an outage is no majority, and one that was named never becomes one', () => {
    const day = new Day([1, 2, 3, 4, 5])
    day.failOver()
    day.rounds(20, [1, 2])
    expect(day.responses.get(1)!.time!.majorityMs).toBe(NO_MAJORITY)
    day.rounds(HOUR_MS / HEARTBEAT_MS, [1, 2])
    expect(day.responses.get(1)!.time!.majorityMs).toBe(T + day.nowMs)

    day.offsetsMs.set(1, MONTH_MS).set(2, MONTH_MS)
    day.rounds(5)
    const { verdicts } = day
    day.rounds(40, [1, 2])
    expect([Object.keys(verdicts), day.verdicts]).toEqual([['1', '2'], verdicts])
    expect(day.responses.get(1)!.time!.majorityMs).toBe(NO_MAJORITY)
  })

  test('a verdict is not shown while a controller of Apache Kafka is active, which would never end it', () => {
    const day = new Day([1, 2, 3, 4], { kafkaId: 4 })
    day.offsetsMs.set(2, MONTH_MS)
    day.rounds(4, [1, 2, 3])
    expect([-1, 4].map((activeId) => currentVerdicts(day.committed, activeId).size)).toEqual([1, 0])
  })

  test('an active controller that is no broker is judged too', () => {
    const day = new Day([1, 2, 3], { nodeId: 100 })
    day.offsetsMs.set(100, MONTH_MS)
    day.rounds(4)
    expect(day.verdicts).toEqual({ 100: { clock: { offsetMs: MONTH_MS, isDisputed: false } } })
  })
})

describe('a full log directory', () => {
  test('costs only its own partitions, and gets no new ones', () => {
    const day = new Day()
    day.full.set(1, [secondOf(1)]).set(2, [secondOf(2)])
    day.rounds(1)
    expect(day.leaders).toEqual([1, 3, 1])
    expect(day.isrs).toEqual(['1,2,3', '3', '1,2,3'])
    expect(new DirectoryChoice(day.controller).next(1)).toBe(firstOf(1))
  })

  test('leaves the offsets enough replicas for commits, and every partition its last one', () => {
    const day = new Day()
    for (const id of day.ids) {
      day.full.set(id, [firstOf(id)])
      day.rounds(1)
    }
    expect(day.leaders).toEqual([3, 1, 3])
    expect(day.isrs).toEqual(['3', '1,2,3', '2,3'])
  })

  test('keeps its replica out of the ISR until there is room', () => {
    const day = new Day()
    day.full.set(3, [firstOf(3)])
    day.rounds(1)
    expect(day.alterIsr([1, 2, 3])).toBe(ErrorCode.IneligibleReplica)
    day.full.clear()
    day.rounds(1)
    expect(day.alterIsr([1, 2, 3])).toBe(ErrorCode.None)
  })

  test('loses its leaderships only when the broker has given its lease back', () => {
    const day = new Day()
    const isRecalled = () => day.responses.get(1)!.leaseResponses![0]!.isRecalled
    day.leased.add(1)
    day.full.set(1, [firstOf(1)])
    day.rounds(3)
    expect([day.leaders, isRecalled()]).toEqual([[1, 1, 2], true])
    day.leased.clear()
    day.rounds(1)
    expect([day.leaders, isRecalled()]).toEqual([[2, 1, 2], false])
  })

  test('is left to its broker while another one runs Apache Kafka', () => {
    const day = new Day([1, 2, 3], { kafkaId: 3 })
    day.full.set(1, [firstOf(1)])
    day.rounds(1)
    expect(day.isrs).toEqual(Array(3).fill('1,2,3'))
  })
})

test.each([
  [{ 2: [1] }, 3],
  [{ 1: [2] }, 3],
  [{ 2: [1], 3: [1] }, 3],
  [{ 2: [3] }, 1],
])('with the broken links %j broker %i coordinates, whatever the lease says', (links, leader) => {
  const day = new Day()
  day.leased.add(1)
  for (const [from, to] of Object.entries(links)) day.unreached.set(Number(from), to)
  day.rounds(2)
  expect(day.leaders).toEqual([1, 1, leader])
  const { offset } = day.committed
  day.rounds(20)
  expect(day.committed.offset).toBe(offset)
})
