// The replicas and the minimum ISR of a topic where nobody has set either.
import { expect, test } from 'vitest'
import { BROKER_STATE } from '../../../src/base/config/balance-definitions.ts'
import { USES_MIN_ISR_FALLBACK } from '../../../src/base/config/protection/replication-defaults.ts'
import { topicValues } from '../../../src/base/config/topic-configs.ts'
import { SHORT_TOPIC } from '../../../src/cluster/controller/balance/short-topics.ts'
import { featureRanges } from '../../../src/cluster/controller/feature-levels.ts'
import { uuid } from '../metadata/records.ts'
import { ClusterPlay } from './cluster-play.ts'

class Play extends ClusterPlay {
  constructor(options: ConstructorParameters<typeof ClusterPlay>[0] = {}) {
    super({ elr: true, replicationFactorDefault: null, inSyncMinDefault: null, ...options })
  }

  override join(...ids: number[]): this {
    for (const id of ids) this.joinWith(id, { features: [...featureRanges(), USES_MIN_ISR_FALLBACK] })
    return this
  }

  joinWith(id: number, registration: Parameters<ClusterPlay['register']>[1]): this {
    this.register(id, registration)
    this.beat(id)
    return this
  }

  create(replicationFactor = -1, name = 't1', partitionCount = 1): this {
    const topic = { name, topicId: uuid(1), partitionCount, replicationFactor, assignments: [], configs: [] }
    expect(this.do('create-topics', { topics: [topic], validateOnly: false }).result[0]!.error).toBeNull()
    return this
  }

  reassign(replicas: number[] | null): void {
    const topics = [{ name: 't1', partitions: [{ partition: 0, replicas }] }]
    const { result } = this.do('alter-reassignments', { topics, allowReplicationFactorChange: true })
    expect(result[0]!.partitions[0]!.error).toBeNull()
  }

  /** Returns the replicas by rising id, and the minimum ISR on a broker with these settings. */
  copies(file: Record<string, string> = {}): string {
    const { configs, topics } = this.committed
    const minIsr = topicValues(configs.ofTopic(topics.byId(uuid(1))!.name), (name) => file[name])
    return `${this.partition().replicas.toSorted()} min ${minIsr.text('min.insync.replicas')}`
  }
}

test.each([
  [[1], '1 min 1'],
  [[1, 2], '1,2 min 1'],
  [[1, 2, 3], '1,2,3 min 2'],
  [[1, 2, 3, 4, 5], '1,2,3 min 2'],
])('a topic on the brokers %j has the replicas %s', (ids, copies) => {
  expect(
    new Play()
      .join(...ids)
      .create()
      .copies(),
  ).toBe(copies)
})

test('brokers that are down get their replicas all the same', () => {
  const play = new Play().join(1, 2, 3)
  for (const id of [2, 3]) play.beat(id, { wantFence: true })
  expect([play.create().copies(), play.state()]).toEqual(['1,2,3 min 2', '1@0 [1] []'])
})

test('a topic of the first broker gets the replicas of those that join later, also after a failover', () => {
  const play = new Play().join(1).create()
  expect(play.join(2).copies()).toBe('1,2 min 1')
  play.failOver()
  expect(play.join(3).copies()).toBe('1,2,3 min 2')
  expect(play.partition().addingReplicas).toEqual([2, 3])
  expect(SHORT_TOPIC.keys(play.committed)).toEqual([])
  expect(play.join(4).copies()).toBe('1,2,3 min 2')
})

test('a topic that is created while a broker shuts down gets that replica when it is back', () => {
  const play = new Play().join(1, 2, 3).topic(7, [3, 1])
  play.beat(3, { wantShutDown: true })
  expect(play.create().copies()).toBe('1,2 min 1')
  play.beat(3, { wantShutDown: true })
  play.pass(9000)
  for (const id of [1, 2]) play.beat(id)
  play.joinWith(3, { incarnationId: uuid(77) })
  expect(play.copies()).toBe('1,2,3 min 2')
})

test('a partition without a leader gets its replicas once it has one', () => {
  const play = new Play().join(1).create()
  play.beat(1, { wantFence: true })
  expect(play.join(2, 3).copies()).toBe('1 min 1')
  play.beat(1)
  expect(play.copies()).toBe('1,2,3 min 2')
})

test('a missing replica goes to a rack that has none', () => {
  const play = new Play().joinWith(1, { rack: 'a' }).create()
  play.beat(1, { wantFence: true })
  for (const [id, rack] of [...'aabc'].entries()) play.joinWith(id + 2, { rack })
  play.beat(1)
  expect(play.partition().replicas.toSorted()).toEqual([1, 4, 5])
})

test('a chosen replication factor stays', () => {
  expect(new Play().join(1).create(1).join(2, 3).copies()).toBe('1 min 1')
  expect(new Play({ replicationFactorDefault: 1 }).join(1, 2, 3).create().copies()).toBe('1 min 1')

  const setLater = new Play().join(1).create()
  setLater.replicationFactorDefault = 1
  setLater.failOver()
  expect(setLater.join(2, 3).copies()).toBe('1 min 1')

  const cancelled = new Play().join(1).create().join(2)
  cancelled.reassign(null)
  expect(cancelled.join(3).copies()).toBe('1 min 1')
})

test('the default of users does not lower that of internal topics', () => {
  for (const name of ['__consumer_offsets', '_schemas'])
    expect(new Play({ replicationFactorDefault: 1 }).join(1, 2, 3).create(-1, name).copies()).toBe('1,2,3 min 2')
})

test('the default minimum ISR follows a reassignment, and gives way to any setting', () => {
  const play = new Play().join(1, 2, 3).create(1)
  play.reassign([1, 2, 3])
  play.alterIsr([1, 2, 3])
  expect(play.copies()).toBe('1,2,3 min 2')
  expect(['1', '3'].map((value) => play.copies({ 'min.insync.replicas': value }))).toEqual([
    '1,2,3 min 1',
    '1,2,3 min 3',
  ])

  play.do('alter-topic-configs', { topics: [{ name: 't1', changes: [] }], isWhole: true, validateOnly: false })
  expect(play.copies()).toBe('1,2,3 min 2')
  play.reassign([1, 2])
  expect(play.copies()).toBe('1,2 min 1')
})

test('the default minimum ISR follows the lower replication factor of a removal', () => {
  const play = new Play().join(1, 2, 3).create()
  const changes = [{ name: BROKER_STATE, operation: 'set', value: 'leaving' } as const]
  play.do('alter-broker-configs', { brokers: [{ name: '3', changes }], isWhole: false, validateOnly: false })
  const place = { topicId: uuid(1), partition: 0, partitionEpoch: play.partition().partitionEpoch }
  const move = { ...place, kind: 'replica', goal: 'leaving', replicas: [1, 2], directory: null, note: null } as const
  const hints = { recovering: [], full: [], unfit: [], recalled: [], returnsLeaders: false }
  play.do('apply-moves', { moves: [move], endedNotes: [], hints })
  expect(play.copies()).toBe('1,2 min 1')
})

test('a topic from before keeps its minimum ISR, also when its replicas move', () => {
  const play = new Play().join(1, 2, 3, 4).topic(1, [1, 2, 3])
  play.reassign([1, 2, 4])
  play.alterIsr([1, 2, 3, 4])
  expect(play.copies()).toBe('1,2,4 min 1')
})

test('replicas are eligible only if every broker of the partition goes by the default minimum ISR', () => {
  const afterShrink = (play: Play) => {
    play.create().alterIsr([1])
    return play.state()
  }
  expect(afterShrink(new Play().join(1, 2, 3))).toBe('1@0 [1] [2,3]')
  expect(afterShrink(new Play().join(1, 2).joinWith(3, { features: featureRanges() }))).toBe('1@0 [1] []')
})
