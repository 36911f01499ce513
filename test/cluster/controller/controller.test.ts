import { expect, test } from 'vitest'
import { ErrorCode, errorName } from '../../../src/base/model/error-codes.ts'
import { isInSiteRange } from '../../../src/base/model/producer-ids.ts'
import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import type { CommandOf, CommandType, NewTopic, ResultOf } from '../../../src/cluster/controller/commands.ts'
import { Controller } from '../../../src/cluster/controller/controller.ts'
import {
  METADATA_VERSION,
  servedFeatures,
  validateFeatureLevels,
} from '../../../src/cluster/controller/feature-levels.ts'
import type { ControllerSettings, Decision } from '../../../src/cluster/controller/state.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { imageRecords } from '../../../src/cluster/metadata/image-records.ts'
import { partitionRecord, topicRecord, uuid } from '../metadata/records.ts'

const settings: ControllerSettings = {
  partitionCountDefault: 3,
  replicationFactorDefault: 1,
  deleteTopicEnable: true,
  partitionsPerCommandMax: 30_000,
}

/** A controller at work, and the log of all it appended. */
class Play {
  readonly log: AnyMetadataRecord[] = []
  readonly controller: Controller

  constructor(change: Partial<ControllerSettings> = {}, earlier: readonly AnyMetadataRecord[] = [], epoch = 1) {
    const committed = new MetadataImage()
    if (earlier.length > 0) committed.apply({ offset: earlier.length - 1, epoch: epoch - 1, records: earlier })
    this.controller = new Controller({ ...settings, ...change }, epoch, committed.copy(), earlier.length, 0)
    this.log.push(...earlier)
  }

  do<Type extends CommandType>(type: Type, command: CommandOf<Type>): Decision<ResultOf<Type>> {
    const { records: first, result } = this.controller.execute(type, command, 0)
    const records = [...first]
    while (this.controller.isUnfinished) records.push(...this.controller.nextPart())
    this.log.push(...records)
    return { records, result }
  }

  broker(brokerId: number, incarnation = 1, rack: string | null = null): number {
    const { result } = this.do('register-broker', {
      brokerId,
      incarnationId: uuid(brokerId * 1000 + incarnation),
      endPoints: [{ name: 'PLAINTEXT', host: 'localhost', port: 9092, securityProtocol: 0 }],
      features: [],
      rack,
      logDirs: [uuid(5000 + brokerId)],
    })
    if (result.error !== null) throw new Error(result.error.message)
    this.do('renew-leaderships', { brokerId })
    this.do('unfence-broker', { brokerId, brokerEpoch: result.brokerEpoch })
    return result.brokerEpoch
  }

  create(topics: Partial<NewTopic>[], validateOnly = false): string[] {
    const { result } = this.do('create-topics', {
      topics: topics.map((topic, index) => newTopic({ topicId: uuid(this.log.length + index), ...topic })),
      validateOnly,
    })
    return result.map((each) =>
      each.error === null
        ? `${each.name} ${each.partitionCount}x${each.replicationFactor}`
        : `${each.name} ${errorName(each.error.code)} ${each.error.message}`,
    )
  }

  replicas(name: string): (readonly number[])[] {
    return this.controller.image.topics.byName(name)!.partitions.map((partition) => partition.replicas)
  }
}

function newTopic(topic: Partial<NewTopic>): NewTopic {
  const defaults = {
    name: 't',
    topicId: uuid(1),
    partitionCount: -1,
    replicationFactor: -1,
    assignments: [],
    configs: [],
  }
  return { ...defaults, ...topic }
}

test('a new cluster begins with its features, once', () => {
  const play = new Play()
  play.do('bootstrap', {})
  play.do('bootstrap', {})
  expect(play.log).toEqual([
    { type: 'FeatureLevelRecord', name: 'metadata.version', featureLevel: METADATA_VERSION },
    { type: 'FeatureLevelRecord', name: 'transaction.version', featureLevel: 2 },
    { type: 'FeatureLevelRecord', name: 'group.version', featureLevel: 1 },
    { type: 'FeatureLevelRecord', name: 'share.version', featureLevel: 1 },
    { type: 'FeatureLevelRecord', name: 'streams.version', featureLevel: 1 },
  ])
})

test("a broker's epoch is its registration's offset; it is fenced until it says that it is ready", () => {
  const play = new Play()
  play.do('bootstrap', {})
  const registration = {
    brokerId: 1,
    incarnationId: uuid(1),
    endPoints: [],
    features: [],
    rack: null,
    logDirs: [],
  }
  expect(play.do('register-broker', registration).result).toEqual({ error: null, brokerEpoch: 5 })
  expect(play.controller.image.brokers.isAlive(1)).toBe(false)
  expect(play.do('register-broker', registration)).toEqual({ records: [], result: { error: null, brokerEpoch: 5 } })
  expect(play.do('unfence-broker', { brokerId: 1, brokerEpoch: 0 }).result.error?.code).toBe(ErrorCode.StaleBrokerEpoch)
  expect(play.do('unfence-broker', { brokerId: 2, brokerEpoch: 0 }).result.error?.code).toBe(ErrorCode.StaleBrokerEpoch)
  expect(play.do('unfence-broker', { brokerId: 1, brokerEpoch: 5 }).records).toHaveLength(1)
  expect(play.controller.image.brokers.isAlive(1)).toBe(true)
  expect(play.do('unfence-broker', { brokerId: 1, brokerEpoch: 5 }).records).toEqual([])
})

test('of several log directories a new partition has the one with the fewest', () => {
  const play = new Play()
  const brokerEpoch = play.broker(1)
  const change = { brokerId: 1, brokerEpoch, logDirs: [uuid(5001), uuid(5002), uuid(5003)] }
  const directoriesOf = (name: string) =>
    play.controller.image.topics.byName(name)!.partitions.map(({ directories }) => directories[0])
  play.create([{ name: 'before', partitionCount: 2 }])
  expect(play.do('change-log-dirs', change).result.error).toBe(null)
  play.create([{ name: 'after', partitionCount: 5 }])
  expect(directoriesOf('after')).toEqual([5002, 5003, 5002, 5003, 5001].map(uuid))
  play.do('delete-topics', { topics: [{ name: 'before', topicId: null }] })
  play.do('change-log-dirs', { ...change, logDirs: change.logDirs.slice(0, 2) })
  play.create([{ name: 'last', partitionCount: 2 }])
  expect(directoriesOf('last')).toEqual([5001, 5001].map(uuid))
  expect(play.do('change-log-dirs', { ...change, brokerEpoch: brokerEpoch + 1 }).result.error?.code).toBe(
    ErrorCode.StaleBrokerEpoch,
  )
})

test('a topic is its name, its configs, then its partitions', () => {
  const play = new Play()
  play.broker(1)
  expect(play.create([{ name: 'a', topicId: uuid(7), configs: [{ name: 'retention.ms', value: '5' }] }])).toEqual([
    'a 3x1',
  ])
  const types = play.log.map((record) => record.type)
  expect(types.slice(2)).toEqual([
    'TopicRecord',
    'ConfigRecord',
    'PartitionRecord',
    'PartitionRecord',
    'PartitionRecord',
  ])
  expect(play.log.at(-1)).toMatchObject({
    partitionId: 2,
    replicas: [1],
    isr: [1],
    leader: 1,
    directories: [uuid(5001)],
  })
  expect(play.controller.image.topics.byId(uuid(7))?.name).toBe('a')
})

test('validation alone writes nothing', () => {
  const play = new Play()
  play.broker(1)
  const before = play.log.length
  expect(play.create([{ name: 'a' }, { name: 'b', partitionCount: 0 }], true)).toEqual([
    'a 3x1',
    'b INVALID_PARTITIONS Number of partitions was set to an invalid non-positive value.',
  ])
  expect(play.log).toHaveLength(before)
  expect(play.create([{ name: 'a' }])).toEqual(['a 3x1'])
})

test.each<[string, Partial<NewTopic>, string]>([
  ['no name', { name: '' }, 'INVALID_TOPIC_EXCEPTION Topic name is invalid: the empty string is not allowed'],
  ['a dot', { name: '.' }, "INVALID_TOPIC_EXCEPTION Topic name is invalid: '.' is not allowed"],
  ['two dots', { name: '..' }, "INVALID_TOPIC_EXCEPTION Topic name is invalid: '..' is not allowed"],
  [
    'a blank',
    { name: 'a b' },
    "INVALID_TOPIC_EXCEPTION Topic name is invalid: 'a b' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'",
  ],
  ['250 characters', { name: 'x'.repeat(250) }, 'INVALID_TOPIC_EXCEPTION Topic name is invalid: the length of'],
  ['the metadata topic', { name: '__cluster_metadata' }, 'INVALID_REQUEST'],
  ['a name that exists', { name: 'old.topic' }, "TOPIC_ALREADY_EXISTS Topic 'old.topic' already exists."],
  [
    'a name that collides',
    { name: 'old_topic' },
    "INVALID_TOPIC_EXCEPTION Topic 'old_topic' collides with existing topic: old.topic",
  ],
  ['-2 partitions', { partitionCount: -2 }, 'INVALID_PARTITIONS'],
  ['no replicas', { replicationFactor: 0 }, 'INVALID_REPLICATION_FACTOR Replication factor must be larger than 0'],
  [
    'more replicas than brokers',
    { replicationFactor: 3 },
    'INVALID_REPLICATION_FACTOR Unable to replicate the partition 3 time(s): The target replication factor of 3 cannot be reached because only 2 broker(s) are registered.',
  ],
  ['too many partitions', { partitionCount: 30_001 }, 'POLICY_VIOLATION'],
  ['an unknown config', { configs: [{ name: 'foo', value: '1' }] }, 'INVALID_CONFIG Unknown topic config name: foo'],
  [
    'a config without a value',
    { configs: [{ name: 'retention.ms', value: null }] },
    'INVALID_CONFIG Null value not supported for topic configs: retention.ms',
  ],
  [
    'a config of the wrong type',
    { configs: [{ name: 'retention.ms', value: 'long' }] },
    'INVALID_CONFIG Invalid value long for configuration retention.ms: Not a number of type LONG',
  ],
  [
    'partitions both counted and assigned',
    { partitionCount: 1, assignments: [{ partition: 0, replicas: [1] }] },
    'INVALID_REQUEST A manual partition assignment was specified, but numPartitions was not set to -1.',
  ],
  [
    'replicas both counted and assigned',
    { replicationFactor: 1, assignments: [{ partition: 0, replicas: [1] }] },
    'INVALID_REQUEST A manual partition assignment was specified, but replication factor was not set to -1.',
  ],
  [
    'an unknown broker',
    { assignments: [{ partition: 0, replicas: [9] }] },
    'INVALID_REPLICA_ASSIGNMENT The manual partition assignment includes broker 9, but no such broker is registered.',
  ],
  [
    'a broker twice',
    { assignments: [{ partition: 0, replicas: [1, 1] }] },
    'INVALID_REPLICA_ASSIGNMENT The manual partition assignment includes the broker 1 more than once.',
  ],
  [
    'an empty assignment',
    { assignments: [{ partition: 0, replicas: [] }] },
    'INVALID_REPLICA_ASSIGNMENT The manual partition assignment includes an empty replica list.',
  ],
  [
    'a hole',
    { assignments: [{ partition: 1, replicas: [1] }] },
    'INVALID_REPLICA_ASSIGNMENT partitions should be a consecutive 0-based integer sequence',
  ],
  [
    'a partition twice',
    {
      assignments: [
        { partition: 0, replicas: [1] },
        { partition: 0, replicas: [2] },
      ],
    },
    'INVALID_REPLICA_ASSIGNMENT Found multiple manual partition assignments for partition 0',
  ],
  [
    'uneven replicas',
    {
      assignments: [
        { partition: 0, replicas: [1] },
        { partition: 1, replicas: [1, 2] },
      ],
    },
    'INVALID_REPLICA_ASSIGNMENT The manual partition assignment includes a partition with 2 replica(s), but this is not consistent with previous partitions, which have 1 replica(s).',
  ],
])('create topics refuses %s, and only that topic', (_, topic, expected) => {
  const play = new Play()
  play.broker(1)
  play.broker(2)
  play.create([{ name: 'old.topic' }])
  const before = play.log.length
  const [refused, good] = play.create([topic, { name: 'good', partitionCount: 1 }])
  expect(refused).toContain(expected)
  expect(good).toBe('good 1x1')
  expect(play.log).toHaveLength(before + 2)
})

test('a name twice in one request is rejected once; names that would collide are rejected within it too', () => {
  const play = new Play()
  play.broker(1)
  expect(play.create([{ name: 'a' }, { name: 'b' }, { name: 'a' }, { name: 'x.y' }, { name: 'x_y' }])).toEqual([
    'a INVALID_REQUEST Duplicate topic name.',
    'b 3x1',
    'x.y 3x1',
    "x_y INVALID_TOPIC_EXCEPTION Topic 'x_y' collides with existing topic: x.y",
  ])
})

test('a manual assignment is taken as it is, and a fenced replica is not in the ISR', () => {
  const play = new Play()
  play.broker(1)
  play.do('register-broker', {
    brokerId: 2,
    incarnationId: uuid(9),
    endPoints: [],
    features: [],
    rack: null,
    logDirs: [],
  })
  const assignments = [
    { partition: 1, replicas: [1, 2] },
    { partition: 0, replicas: [2, 1] },
  ]
  expect(play.create([{ name: 'a', assignments }])).toEqual(['a 2x2'])
  expect(play.replicas('a')).toEqual([
    [2, 1],
    [1, 2],
  ])
  expect(play.controller.image.topics.byName('a')!.partitions[0]).toMatchObject({ isr: [1], leader: 1 })
  expect(play.create([{ name: 'b', assignments: [{ partition: 0, replicas: [2] }] }])).toEqual([
    'b INVALID_REPLICA_ASSIGNMENT All brokers specified in the manual partition assignment for partition 0 are fenced or in controlled shutdown.',
  ])
})

test('without a broker that is alive there is no topic', () => {
  const play = new Play()
  expect(play.create([{ name: 'a' }])[0]).toContain('INVALID_REPLICATION_FACTOR')
})

const suppliedTwice = 'The provided topic name maps to an ID that was already supplied.'

test('a topic is deleted by name or by id, and can be made again', () => {
  const play = new Play()
  play.broker(1)
  play.create([
    { name: 'a', topicId: uuid(1) },
    { name: 'b.b', topicId: uuid(2) },
    { name: 'c', topicId: uuid(3) },
  ])
  const { result } = play.do('delete-topics', {
    topics: [
      { name: 'a', topicId: null },
      { name: null, topicId: uuid(2) },
      { name: 'nope', topicId: null },
      { name: null, topicId: uuid(8) },
      { name: 'c', topicId: uuid(3) },
      { name: null, topicId: null },
    ],
  })
  expect(result.map((each) => [each.name, each.topicId, each.error && errorName(each.error.code)])).toEqual([
    ['a', uuid(1), null],
    ['b.b', uuid(2), null],
    ['nope', null, 'UNKNOWN_TOPIC_OR_PARTITION'],
    [null, uuid(8), 'UNKNOWN_TOPIC_ID'],
    ['c', uuid(3), 'INVALID_REQUEST'],
    [null, null, 'INVALID_REQUEST'],
  ])
  expect([...play.controller.image.topics.all()].map(({ name }) => name)).toEqual(['c'])
  expect(play.create([{ name: 'b_b' }, { name: 'a' }])).toEqual(['b_b 3x1', 'a 3x1'])
})

test.each([
  ['by name', [{ name: 'a' }, { name: 'a' }], ['a Duplicate topic name.']],
  ['by id', [{ topicId: uuid(1) }, { topicId: uuid(1) }], [`${uuid(1)} Duplicate topic id.`]],
  ['by name and by id', [{ name: 'a' }, { topicId: uuid(1) }], Array(2).fill(`a ${suppliedTwice}`)],
  [
    'by name twice and by id',
    [{ name: 'a' }, { topicId: uuid(1) }, { name: 'a' }],
    ['a Duplicate topic name.', `a ${suppliedTwice}`],
  ],
  ['that is not there', [{ name: 'nope' }, { name: 'nope' }], ['nope Duplicate topic name.']],
])('a topic that one request deletes more than once, %s, stays, and the others go', (_, references, results) => {
  const play = new Play()
  play.broker(1)
  play.create([{ name: 'a', topicId: uuid(1) }, { name: 'other' }])
  const topics = [...references, { name: 'other' }].map((each) => ({ name: null, topicId: null, ...each }))
  const { result } = play.do('delete-topics', { topics })
  expect(result.flatMap(({ name, topicId, error }) => (error ? `${name ?? topicId} ${error.message}` : []))).toEqual(
    results,
  )
  expect([...play.controller.image.topics.all()].map(({ name }) => name)).toEqual(['a'])
})

test('deletion can be switched off', () => {
  const play = new Play({ deleteTopicEnable: false })
  play.broker(1)
  play.create([{ name: 'a' }])
  const { result, records } = play.do('delete-topics', { topics: [{ name: 'a', topicId: null }] })
  expect([result[0]!.error?.code, records]).toEqual([ErrorCode.TopicDeletionDisabled, []])
})

test('a topic only grows, and by the replicas it has', () => {
  const play = new Play()
  play.broker(1)
  play.broker(2)
  play.create([{ name: 'a', partitionCount: 2, replicationFactor: 2 }, { name: 'b' }])
  const grow = (topics: CommandOf<'create-partitions'>['topics'], validateOnly = false) =>
    play
      .do('create-partitions', { topics, validateOnly })
      .result.map(({ name, error }) => [name, error && `${errorName(error.code)} ${error.message}`])
  expect(grow([{ name: 'a', count: 4, assignments: null }], true)).toEqual([['a', null]])
  expect(play.replicas('a')).toHaveLength(2)
  expect(
    grow([
      { name: 'a', count: 4, assignments: null },
      { name: 'x', count: 4, assignments: null },
      { name: 'b', count: 3, assignments: null },
    ]),
  ).toEqual([
    ['a', null],
    ['x', 'UNKNOWN_TOPIC_OR_PARTITION This server does not host this topic-partition.'],
    ['b', 'INVALID_PARTITIONS Topic already has 3 partition(s).'],
  ])
  expect(play.replicas('a').map((replicas) => replicas.length)).toEqual([2, 2, 2, 2])
  const twice = { name: 'b', count: 9, assignments: null }
  expect(grow([twice, twice])).toEqual([['b', 'INVALID_REQUEST Duplicate topic name.']])
  expect(grow([{ name: 'b', count: 2, assignments: null }])[0]![1]).toContain('2 would not be an increase')
  expect(grow([{ name: 'b', count: 5, assignments: [[2]] }])[0]![1]).toContain('only 1 assignment(s) were specified')
  expect(grow([{ name: 'b', count: 4, assignments: [[2, 1]] }])[0]![1]).toContain('INVALID_REPLICA_ASSIGNMENT')
  expect(grow([{ name: 'b', count: 4, assignments: [[2]] }])).toEqual([['b', null]])
  expect(play.replicas('b').at(-1)).toEqual([2])
  expect(grow([{ name: 'b', count: 2 ** 31 - 1, assignments: null }])[0]![1]).toContain('POLICY_VIOLATION')
})

test('producer ids come in blocks that never overlap, also over a restart', () => {
  const play = new Play()
  const brokerEpoch = play.broker(1)
  const allocate = (from: Play) => from.do('allocate-producer-ids', { brokerId: 1, brokerEpoch }).result
  const blocks = [allocate(play), allocate(play)]
  const { first } = blocks[0] as { first: number }
  expect(isInSiteRange(first)).toBe(true)
  expect(blocks).toEqual([
    { error: null, first, count: 1000 },
    { error: null, first: first + 1000, count: 1000 },
  ])
  expect(allocate(new Play({}, play.log, 2))).toMatchObject({ first: first + 2000 })
  const stale = play.do('allocate-producer-ids', { brokerId: 1, brokerEpoch: brokerEpoch + 1 })
  expect(stale).toMatchObject({ records: [], result: { error: { code: ErrorCode.StaleBrokerEpoch } } })
})

test('a broker that comes back leads again, in a new leader epoch', () => {
  const play = new Play()
  play.broker(1)
  play.create([{ name: 'a', partitionCount: 2 }])
  const later = new Play({}, play.log, 2)
  later.broker(1, 2)
  for (const partition of later.controller.image.topics.byName('a')!.partitions) {
    expect(partition).toMatchObject({ leader: 1, leaderEpoch: 1, partitionEpoch: 1 })
  }
})

test('many records are a transaction, and half of one is aborted by the next leader', () => {
  const play = new Play()
  play.broker(1)
  const before = play.log.length
  play.create([{ name: 'small', partitionCount: 9_999 }])
  expect(play.log[before]!.type).toBe('TopicRecord')
  const middle = play.log.length
  play.create([{ name: 'large', partitionCount: 10_000 }])
  expect([play.log[middle]!.type, play.log.at(-1)!.type]).toEqual(['BeginTransactionRecord', 'EndTransactionRecord'])
  expect(play.controller.image.topics.byName('large')!.partitions).toHaveLength(10_000)
  expect(play.controller.nextOffset).toBe(play.log.length)

  const half = new Play({}, play.log.slice(0, -500), 2)
  expect(half.do('bootstrap', {}).records[0]!.type).toBe('AbortTransactionRecord')
  expect(half.controller.image.topics.byName('large')).toBeUndefined()
  expect(half.create([{ name: 'large', partitionCount: 1 }])).toEqual(['large 1x1'])
})

test('whoever applies the records has what the controller has', () => {
  const play = new Play()
  play.broker(1)
  play.broker(2, 1, 'r')
  play.create([
    { name: 'a', replicationFactor: 2, configs: [{ name: 'segment.bytes', value: '2000000' }] },
    { name: 'b' },
  ])
  play.do('delete-topics', { topics: [{ name: 'b', topicId: null }] })
  const image = new MetadataImage()
  image.apply({ offset: play.log.length - 1, epoch: 1, records: structuredClone(play.log) })
  expect([...imageRecords(image)]).toEqual([...imageRecords(play.controller.image)])
})

test('a feature moves only within what this node supports', () => {
  const play = new Play()
  play.do('bootstrap', {})
  const set = (name: string, level: number) =>
    play.do('update-features', { updates: [{ name, level, direction: 'upgrade' }], validateOnly: false, voterIds: [] })
  expect(set('metadata.version', METADATA_VERSION).result.error).toBeNull()
  expect(set('metadata.version', 34).result.error?.code).toBe(ErrorCode.InvalidUpdateVersion)
  expect(set('unheard.of', 1).result.error?.code).toBe(ErrorCode.InvalidUpdateVersion)
})

test('a replica that Kafka left in the ELR, with an empty ISR, leads again and joins the ISR', () => {
  const left = { leader: -1, isr: [], eligibleLeaderReplicas: [1], leaderEpoch: 3 }
  const play = new Play({}, [
    topicRecord('t', 1),
    partitionRecord(1, 0, left),
    partitionRecord(1, 1, { ...left, eligibleLeaderReplicas: [2] }),
  ])
  play.broker(1)
  const [first, other] = play.controller.image.topics.byName('t')!.partitions
  expect(first).toMatchObject({ leader: 1, isr: [1], eligibleLeaderReplicas: [], leaderEpoch: 4 })
  expect(other).toMatchObject({ leader: -1, isr: [] })
})

test("the levels of Kafka's features are accepted as far as they are known, and shown to clients", () => {
  const features = new Map([
    ['metadata.version', 30],
    ['transaction.version', 2],
    ['share.version', 1],
  ])
  expect(validateFeatureLevels(features)).toBeNull()
  expect(servedFeatures(features)).toEqual([...features])
  expect(validateFeatureLevels(new Map([['group.version', 2]]))).toMatch('requires group.version=2')
})
