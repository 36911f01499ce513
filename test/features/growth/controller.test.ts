// What the controller decides about a topic that grows with its keys in order.
import { expect, test } from 'vitest'
import { featureRanges } from '../../../src/cluster/controller/feature-levels.ts'
import { alterGrowth } from '../../../src/features/growth/controller/alter-growth.ts'
import { reportCuts } from '../../../src/features/growth/controller/cuts.ts'
import { growTopic } from '../../../src/features/growth/controller/grow-topic.ts'
import { reportMoves } from '../../../src/features/growth/controller/key-moves.ts'
import { GROWTH_RULES } from '../../../src/features/growth/controller/rules.ts'
import { growthOf, releasedUpTo } from '../../../src/features/growth/metadata/growths.ts'
import { SEALED, SPENT, UNSEALED } from '../../../src/features/growth/model/growth.ts'
import type { MoveEvent } from '../../../src/features/growth/model/key-moves.ts'
import { ClusterPlay } from '../../cluster/controller/cluster-play.ts'
import { configRecord, hiddenConfigs, uuid } from '../../cluster/metadata/records.ts'

const TOPIC_ID = uuid(1)
const CURRENT = { features: featureRanges() }
const KAFKA = {
  features: featureRanges().map((each) =>
    each.name === 'metadata.version' ? { ...each, minSupportedVersion: 7 } : each,
  ),
}

class GrowthPlay extends ClusterPlay {
  constructor() {
    super({ rules: [GROWTH_RULES] })
    for (const id of [1, 2, 3]) {
      this.register(id, CURRENT)
      this.beat(id)
    }
    this.topic(1, [1, 2, 3])
  }

  get cuts(): readonly (readonly number[])[] | undefined {
    return growthOf(this.committed, TOPIC_ID)?.steps.map(({ cuts }) => cuts)
  }

  get partitionCount(): number {
    return this.committed.topics.byId(TOPIC_ID)!.partitions.length
  }

  get shownCount(): number {
    return this.committed.topics.partitionCountOf(this.committed.topics.byId(TOPIC_ID))
  }

  /** Returns the message of a refusal, or null. */
  grow(from: number, to: number, more = {}): string | null {
    const command = {
      topic: 't1',
      from,
      to,
      hash: 'murmur2',
      wallMs: 5,
      awaitsReconnects: false,
      validateOnly: false,
      ...more,
    } as const
    return this.decide(growTopic, command).result.error?.message ?? null
  }

  report(cut: number, leaderEpoch = this.partition().leaderEpoch): void {
    this.decide(reportCuts, { reports: [{ topicId: TOPIC_ID, from: 1, parent: 0, leaderEpoch, cut }] })
  }

  reportMove(event: MoveEvent, brokerId = 1, partitionEpoch = this.partition().partitionEpoch): void {
    const report = { topicId: TOPIC_ID, from: 1, parent: 0, event, brokerId, partitionEpoch }
    this.decide(reportMoves, { reports: [report], wallMs: 6 })
  }

  growToCopy(cut: number): this {
    this.grow(1, 3, { isCompacted: true })
    this.reportMove('following')
    this.growToCut(cut).reportMove('copied')
    return this
  }

  growToCut(cut: number): this {
    this.grow(1, 3)
    this.report(SEALED)
    this.report(cut)
    return this
  }
}

test('a parent is sealed, cut and spent in that order, by its current leader, across failovers', () => {
  const play = new GrowthPlay()
  expect(play.grow(1, 3, { validateOnly: true })).toBeNull()
  expect([play.partitionCount, play.cuts]).toEqual([1, undefined])
  expect(play.grow(1, 3)).toBeNull()
  expect([play.partitionCount, play.cuts]).toEqual([3, [[UNSEALED]]])

  play.report(40)
  expect(play.cuts).toEqual([[UNSEALED]])
  play.report(SEALED)
  play.failOver()
  play.beat(1, { wantFence: true })
  play.report(40, 0)
  expect(play.cuts).toEqual([[SEALED]])

  play.report(50)
  expect([play.cuts, play.partition().leaderEpoch]).toEqual([[[50]], 2])
  play.report(60)
  play.report(SEALED)
  expect(play.cuts).toEqual([[50]])
  play.report(SPENT)
  expect(play.cuts).toEqual([[SPENT]])
})

test('a repeated command changes nothing, and the next growth waits for the cuts', () => {
  const play = new GrowthPlay()
  play.grow(1, 3)
  expect([play.grow(1, 3), play.partitionCount]).toEqual([null, 3])
  expect(play.grow(3, 6)).toMatch(/is not finished/)
  play.report(SEALED)
  play.report(7)
  expect(play.grow(3, 6, { hash: 'crc32' })).toMatch(/placed by murmur2/)
  expect(play.grow(3, 7)).toMatch(/multiplied/)
  expect(play.grow(2, 4)).toMatch(/has 3 partitions by now/)
  expect([play.grow(3, 6), play.cuts]).toEqual([null, [[7], [UNSEALED, UNSEALED, UNSEALED]]])
})

test('a growth is refused where the order could not be kept', () => {
  const withKafka = new GrowthPlay()
  withKafka.register(4)
  expect(withKafka.grow(1, 2)).toMatch(/Broker 4 runs Apache Kafka/)

  const offline = new GrowthPlay()
  for (const id of [1, 2, 3]) offline.beat(id, { wantFence: true })
  expect(offline.grow(1, 2)).toMatch(/t1-0 has no leader/)
})

test('the children of a compacted topic are shown when they have caught up, also after a failover', () => {
  const play = new GrowthPlay()
  play.commit([configRecord('t1', 'cleanup.policy', 'compact,delete')])
  play.failOver()
  expect(play.grow(1, 3)).toBeNull()
  play.failOver()
  play.report(SEALED)
  expect([play.partitionCount, play.shownCount, play.cuts]).toEqual([3, 1, undefined])
  expect([play.grow(1, 3), play.grow(1, 2)]).toEqual([null, expect.stringMatching(/is not finished/)])
  const topics = [{ name: 't1', partitions: [{ partition: 0, replicas: [1, 2] }] }]
  const reassigned = play.do('alter-reassignments', { topics, allowReplicationFactorChange: true }).result
  expect(JSON.stringify(reassigned)).toContain('can change when its growth has shown')

  play.reportMove('following')
  expect([play.shownCount, play.cuts]).toEqual([3, [[UNSEALED]]])
})

test('hidden partitions are not shown while they could take no records', () => {
  const play = new GrowthPlay()
  play.grow(1, 3, { isCompacted: true })
  for (const id of [1, 2, 3]) play.beat(id, { wantFence: true })
  play.reportMove('following')
  expect(play.shownCount).toBe(1)
  for (const id of [1, 2, 3]) play.beat(id)
  play.reportMove('following')
  expect(play.shownCount).toBe(3)
})

test('the hash of a topic whose records have moved cannot change', () => {
  const play = new GrowthPlay().growToCopy(7)
  play.reportMove('passed')
  for (const id of [1, 2, 3]) play.reportMove('dropped', id)
  const { name: topic } = play.committed.topics.byId(TOPIC_ID)!
  const { error } = play.decide(alterGrowth, { topic, change: { type: 'hash', hash: 'crc32' } }).result
  expect(error?.message).toMatch(/were moved by murmur2/)
})

test('a cut is spent when all replicas have dropped the keys within one partition epoch', () => {
  const play = new GrowthPlay().growToCopy(7)
  play.report(SPENT)
  for (const id of [1, 2, 3]) play.reportMove('dropped', id)
  expect(play.cuts).toEqual([[7]])

  play.reportMove('passed')
  const { partitionEpoch } = play.partition()
  for (const id of [1, 2]) play.reportMove('dropped', id)
  play.beat(2, { wantFence: true })
  play.reportMove('dropped', 3, partitionEpoch)
  for (const id of [1, 2, 3]) play.reportMove('dropped', id)
  expect(play.cuts).toEqual([[7]])

  const calm = new GrowthPlay().growToCopy(7)
  calm.reportMove('passed')
  for (const id of [1, 2, 3]) calm.reportMove('dropped', id)
  expect(growthOf(calm.committed, TOPIC_ID)!.steps).toMatchObject([{ cuts: [SPENT], moves: [{ formerCut: 7 }] }])
})

test('a broker that keeps no order cannot join until the cuts are spent', () => {
  const play = new GrowthPlay().growToCut(7)
  expect(play.register(4, KAFKA).error?.message).toMatch(/would not keep the keys of t1 in order/)
  play.report(SPENT)
  expect(play.register(4, KAFKA).error).toBeNull()
})

test('Apache Kafka shares no cluster with a protection from deletion', () => {
  const play = new GrowthPlay()
  const protect = (value: string) => {
    const topics = [
      { name: 't1', changes: [{ name: 'millrace.deletion.protected', operation: 'set' as const, value }] },
    ]
    return play.do('alter-topic-configs', { topics, isWhole: false, validateOnly: false }).result[0]!.error?.message
  }
  expect(protect('true')).toBeUndefined()
  expect(play.register(4, KAFKA).error?.message).toMatch(
    /would ignore millrace.deletion.protected=true of the topic t1/,
  )
  expect(protect('false')).toBeUndefined()
  expect(play.register(4, KAFKA).error).toBeNull()
  expect(protect('true')).toMatch(/^Node 4 runs Apache Kafka/)

  play.do('unregister-broker', { brokerId: 4 })
  const controller = { controllerId: 6, incarnationId: uuid(6), listeners: [], zkMigrationReady: false }
  play.do('register-controller', { ...controller, ...KAFKA })
  expect(protect('true')).toMatch(/^Node 6 runs/)
})

test('a release lasts until it is taken back, and a deletion leaves nothing of a growth', () => {
  const play = new GrowthPlay().growToCut(7)
  const alter = (type: 'release' | 'hold') => play.decide(alterGrowth, { topic: 't1', change: { type, group: 'g' } })
  alter('release')
  expect(releasedUpTo(play.committed, TOPIC_ID, 'g')).toBe(3)
  alter('hold')
  expect(releasedUpTo(play.committed, TOPIC_ID, 'g')).toBe(0)

  alter('release')
  play.do('delete-topics', { topics: [{ name: 't1', topicId: null }] })
  expect([...hiddenConfigs(play.committed).keys()].filter((name) => name.includes(TOPIC_ID))).toEqual([])
})

test('a restored growth must fit the partitions', () => {
  const play = new GrowthPlay().growToCut(7)
  play.decide(alterGrowth, { topic: 't1', change: { type: 'forget' } })
  expect(play.cuts).toBeUndefined()

  const restore = (to: number, cuts: number[]) => {
    const growth = { hash: 'crc32', steps: [{ from: 1, to, cuts }] } as const
    return play.decide(alterGrowth, { topic: 't1', change: { type: 'restore', growth } }).result.error?.message
  }
  for (const message of [restore(2, [5]), restore(3, []), restore(3, [-9])]) expect(message).toMatch(/does not fit/)
  expect([restore(3, [5]), play.cuts]).toEqual([undefined, [[5]]])
})
