// Streams groups (KIP-1071) on a `Bench`.
import { describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { NO_PARTITIONS } from '../../../src/groups/coordinator/groups/modern/partitions.ts'
import { assignTasks } from '../../../src/groups/coordinator/groups/streams/assignor.ts'
import { toLists } from '../../../src/groups/coordinator/groups/streams/tasks.ts'
import { sizeTopology } from '../../../src/groups/coordinator/groups/streams/topology.ts'
import { Random } from '../../kit/random.ts'
import { internal, joining, STREAMS_UNCHANGED, subtopology } from '../../kit/streams-requests.ts'
import { Consumer, describeGroup, recordTypes } from './consumer/members.ts'
import { Bench, ORDERS, type Response, SETTINGS } from './harness.ts'
import { STREAMS_SETTINGS } from './topics.ts'

const COUNTING = {
  epoch: 0,
  subtopologies: [subtopology('0', { sourceTopics: ['orders'], stateChangelogTopics: [internal('log')] })],
}

function benchWith(settings = {}, topics: Record<string, number> = { log: 6 }): Bench {
  const bench = new Bench({ batchBytesMax: 1_000_000, streamsGroup: () => ({ ...STREAMS_SETTINGS, ...settings }) })
  for (const [name, count] of Object.entries(topics)) create(bench, name, count)
  return bench
}

function create(bench: Bench, name: string, count: number): void {
  bench.topicIds.set(name, name.padEnd(22, 'A'))
  bench.partitionCounts.set(name, count)
  bench.topicsGrown(ORDERS)
}

class Thread {
  epoch = 0
  tasks = { activeTasks: [], standbyTasks: [], warmupTasks: [] } as Response
  last: Response
  readonly #bench: Bench
  readonly #id: string

  constructor(bench: Bench, id: string, fields = {}) {
    this.#bench = bench
    this.#id = id
    this.beat({ ...joining(COUNTING, id), ...fields })
  }

  get active(): number[] {
    return this.tasks.activeTasks.flatMap(({ partitions }: Response) => partitions)
  }

  get standby(): number[] {
    return this.tasks.standbyTasks.flatMap(({ partitions }: Response) => partitions)
  }

  get statuses(): number[] {
    return this.last.status.map(({ statusCode }: Response) => statusCode)
  }

  beat(fields: object = this.tasks, version = 1): Response {
    this.last = this.#bench.request(88, version, {
      ...STREAMS_UNCHANGED,
      groupId: 'g',
      memberId: this.#id,
      memberEpoch: this.epoch,
      ...fields,
    })
    const { errorCode, memberEpoch, activeTasks, standbyTasks, warmupTasks } = this.last
    if (errorCode === 0) this.epoch = memberEpoch
    if (activeTasks !== null) this.tasks = { activeTasks, standbyTasks, warmupTasks }
    return this.last
  }
}

function settle(...threads: Thread[]): void {
  for (let round = 0; round < 4; round++) for (const thread of threads) thread.beat()
}

const described = (bench: Bench) =>
  bench.request(89, 0, { groupIds: ['g'], includeAuthorizedOperations: false }).groups[0]

test('a group has no tasks until its source topics and its internal topics exist', () => {
  const bench = benchWith({}, {})
  bench.topicIds.delete('orders')
  const a = new Thread(bench, 'a')
  expect([a.statuses, a.last.missingTopics, described(bench).groupState]).toEqual([[1], [], 'NotReady'])
  create(bench, 'orders', 4)
  expect(a.beat().missingTopics).toEqual([internal('log', 4)])
  expect([a.statuses, a.active]).toEqual([[3], []])
  create(bench, 'log', 4)
  a.beat()
  expect([a.statuses, a.active, described(bench).groupState]).toEqual([[], [0, 1, 2, 3], 'Stable'])
  create(bench, 'orders', 5)
  expect(a.beat().status).toEqual([
    { statusCode: 2, statusDetail: 'Existing topic log has 4 partitions, and the topology needs 5.' },
  ])
  expect(a.active).toEqual([])
})

test('an empty group waits for more members, and says so', () => {
  const bench = benchWith({ initialRebalanceDelayMs: 3000 })
  const a = new Thread(bench, 'a')
  const b = new Thread(bench, 'b')
  expect([a.statuses, a.epoch, b.active]).toEqual([[5], 1, []])
  bench.pass(3000)
  for (const thread of [a, b]) thread.beat()
  expect([a.statuses, a.active.length, b.active.length]).toEqual([[], 3, 3])
})

test('a task moves only after its owner has given it up, and the history counts it', () => {
  const bench = benchWith()
  const a = new Thread(bench, 'a')
  const b = new Thread(bench, 'b')
  a.beat()
  a.beat({})
  b.beat()
  expect([a.active.length, b.active]).toEqual([3, []])
  settle(a, b)
  expect([...a.active, ...b.active].sort()).toEqual([0, 1, 2, 3, 4, 5])
  expect(describeGroup(bench, true).history.at(-1)).toMatchObject({
    cause: 'join',
    member: { memberId: 'b' },
    movedPartitions: 3,
  })
})

test('standbys go to other processes, follow the config, and become active when a process is lost', () => {
  const settings = { standbyReplicas: 0 }
  const bench = benchWith(settings)
  const [a, b, c] = ['one', 'one', 'two'].map((processId, i) => new Thread(bench, 'abc'[i]!, { processId })) as [
    Thread,
    Thread,
    Thread,
  ]
  settle(a, b, c)
  settings.standbyReplicas = 2
  settle(a, b, c)
  expect(describeGroup(bench, true).history.at(-1).cause).toBe('config')
  expect([c.standby, [...a.standby, ...b.standby].sort()]).toEqual([[...a.active, ...b.active].sort(), c.active])
  const warm = [a, b].map(({ active, standby }) => [...active, ...standby].sort())
  c.beat({ memberEpoch: -1 })
  settle(a, b)
  expect([a.active, b.active, a.standby, b.standby]).toEqual([...warm, [], []])
})

test('heartbeats keep their usual interval while a source topic is missing, because the client waits for two of them', () => {
  const bench = benchWith({ initialRebalanceDelayMs: 3000 })
  const { heartbeatIntervalMs } = STREAMS_SETTINGS
  bench.topicIds.delete('orders')
  const a = new Thread(bench, 'a')
  expect(a.last.heartbeatIntervalMs).toBe(heartbeatIntervalMs)
  create(bench, 'orders', 6)
  expect(a.beat().heartbeatIntervalMs).toBe(100)
  bench.topicIds.delete('orders')
  bench.topicsDeleted(ORDERS)
  expect(a.beat().heartbeatIntervalMs).toBe(heartbeatIntervalMs)
})

describe('a task changes its role in one step', () => {
  function pair(): [Bench, Thread, Thread] {
    const bench = benchWith({ standbyReplicas: 1 })
    return [bench, new Thread(bench, 'a'), new Thread(bench, 'b')]
  }

  test('from active to standby, and moves when its member has confirmed that', () => {
    const [, a, b] = pair()
    a.beat()
    b.beat()
    expect([a.active.length, a.standby.length, b.active]).toEqual([3, 3, []])
    settle(a, b)
    expect(b.active).toEqual(a.standby)
  })

  test('from standby to active, also if the response is lost and the coordinator restarts', () => {
    const [bench, a, b] = pair()
    settle(a, b)
    a.beat({ memberEpoch: -1 })
    const request = { ...b.tasks, memberEpoch: b.epoch }
    const promoted = { errorCode: 0, activeTasks: [{ partitions: [0, 1, 2, 3, 4, 5] }], standbyTasks: [] }
    expect(b.beat(request)).toMatchObject(promoted)
    bench.restart()
    expect(b.beat(request)).toMatchObject(promoted)
  })

  test('whichever members come and go, and in whichever order they hear of it', () => {
    const bench = benchWith({ standbyReplicas: 9 })
    const random = new Random(1)
    const threads = [new Thread(bench, 'first')]
    for (let step = 0; step < 500; step++) {
      if (random.chance(8) && threads.length < 4) threads.push(new Thread(bench, `${step}`))
      if (random.chance(8) && threads.length > 1)
        threads.splice(random.below(threads.length), 1)[0]!.beat({ memberEpoch: -1 })
      const thread = random.oneOf(threads)
      const before = [...thread.active, ...thread.standby]
      expect(thread.beat().errorCode).toBe(0)
      const { targetAssignment } = described(bench).members.find(
        ({ memberId }: Response) => memberId === thread.last.memberId,
      )
      const wanted = [...targetAssignment.activeTasks, ...targetAssignment.standbyTasks].flatMap(
        ({ partitions }) => partitions,
      )
      const after = [...thread.active, ...thread.standby]
      expect(before.filter((task) => wanted.includes(task) && !after.includes(task))).toEqual([])
      expect(new Set(after).size).toBe(after.length)
    }
  })
})

test("the records come in Kafka's order, and restore the group", () => {
  const bench = benchWith({ standbyReplicas: 1 })
  const a = new Thread(bench, 'a', { clientTags: [{ key: 'zone', value: 'z' }] })
  expect(recordTypes(bench)).toEqual([23, 19, 17, 21, 20, 22])
  const b = new Thread(bench, 'b')
  a.beat()
  const before = described(bench)
  bench.restart()
  expect(described(bench)).toEqual(before)
  settle(a, b)
  expect(described(bench)).toMatchObject({ groupState: 'Stable', groupEpoch: before.groupEpoch })
  b.beat({ memberEpoch: -1 })
  const logged = bench.log.length
  bench.pass(45_000)
  bench.request(42, 2, { groupsNames: ['g'] })
  expect(recordTypes(bench, logged)).toEqual([-22, -21, -19, 17, 20, -20, -17, -23, -2])
  expect(bench.memory.heldBytes).toBe(0)
})

test('an older epoch may commit the tasks that the member has held since then', () => {
  const bench = benchWith()
  const a = new Thread(bench, 'a')
  const first = a.epoch
  settle(a, new Thread(bench, 'b'))
  const commit = (partitionIndex: number) =>
    bench.request(8, 9, {
      groupId: 'g',
      memberId: 'a',
      generationIdOrMemberEpoch: first,
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics: [
        {
          name: 'orders',
          partitions: [{ partitionIndex, committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: '' }],
        },
      ],
    }).topics[0].partitions[0].errorCode
  const lost = [0, 1, 2, 3, 4, 5].find((partition) => !a.active.includes(partition))!
  expect([commit(a.active[0]!), commit(lost)]).toEqual([ErrorCode.None, ErrorCode.StaleMemberEpoch])
})

test('a member gets the endpoints whenever its epoch of them is behind', () => {
  const bench = benchWith()
  const a = new Thread(bench, 'a', { userEndpoint: { host: 'a', port: 80 } })
  const { endpointInformationEpoch, partitionsByUserEndpoint } = a.last
  const activePartitions = [{ topic: 'orders', partitions: [0, 1, 2, 3, 4, 5] }]
  expect(partitionsByUserEndpoint).toEqual([
    { userEndpoint: { host: 'a', port: 80 }, activePartitions, standbyPartitions: [] },
  ])
  expect(a.beat({ endpointInformationEpoch }).partitionsByUserEndpoint).toBe(null)
  new Thread(bench, 'b')
  expect(a.beat({ endpointInformationEpoch }).partitionsByUserEndpoint[0].activePartitions[0].partitions).toHaveLength(
    3,
  )
})

test('a shutdown reaches every member even from a former one, and lasts until the group is empty', () => {
  const bench = benchWith()
  const a = new Thread(bench, 'a')
  const b = new Thread(bench, 'b')
  a.beat({ memberEpoch: -1 })
  expect(a.beat({ memberEpoch: -1, shutdownApplication: true }).errorCode).toBe(ErrorCode.UnknownMemberId)
  b.beat()
  expect(b.statuses).toEqual([4])
  b.beat({ memberEpoch: -1 })
  expect(new Thread(bench, 'c').statuses).toEqual([])
})

test('a topology cannot change, and a member with an older one is told', () => {
  const bench = benchWith()
  new Thread(bench, 'a', { topology: { ...COUNTING, epoch: 1 } })
  expect(new Thread(bench, 'b').statuses).toEqual([0])
  expect(new Thread(bench, 'c', { topology: { ...COUNTING, epoch: 2 } }).last.errorCode).toBe(ErrorCode.InvalidRequest)
})

test('an empty classic group becomes a streams group and back, with its offsets', () => {
  const bench = benchWith()
  const classic = bench.stable()
  expect(new Thread(bench, 'a').last.errorCode).toBe(ErrorCode.GroupIdNotFound)
  bench.leave([classic])
  bench.commit({ 0: 5 })
  const a = new Thread(bench, 'a')
  expect(bench.response(bench.join()).errorCode).toBe(ErrorCode.InconsistentGroupProtocol)
  expect(new Consumer(bench, 'b').last.errorCode).toBe(ErrorCode.GroupIdNotFound)
  a.beat({ memberEpoch: -1 })
  const again = bench.stable()
  bench.restart()
  expect([described(bench).errorCode, bench.committed(0)]).toEqual([ErrorCode.GroupIdNotFound, 5])
  bench.leave([again])
  bench.pass(10 * SETTINGS.offsetsRetentionMs)
  expect(bench.memory.heldBytes).toBe(0)
})

const only = (fields: object) => ({
  topology: { epoch: 0, subtopologies: [subtopology('0', { sourceTopics: ['orders'], ...fields })] },
})

test.each([
  ['an empty instance id', { instanceId: ' ' }, ErrorCode.InvalidRequest],
  ['a join with tasks', { activeTasks: [{ subtopologyId: '0', partitions: [0] }] }, ErrorCode.InvalidRequest],
  ['a source by pattern', only({ sourceTopicRegex: ['o.*'] }), ErrorCode.InvalidRequest],
  ['no source', only({ sourceTopics: [] }), ErrorCode.StreamsInvalidTopology],
  ['a source twice', only({ sourceTopics: ['orders', 'orders'] }), ErrorCode.StreamsInvalidTopology],
  ['a changelog with a size', only({ stateChangelogTopics: [internal('log', 3)] }), ErrorCode.StreamsInvalidTopology],
  [
    'a repartition topic without a writer',
    only({ repartitionSourceTopics: [internal('r')] }),
    ErrorCode.StreamsInvalidTopology,
  ],
  [
    'an index beyond the topics',
    only({ copartitionGroups: [{ sourceTopics: [1], sourceTopicRegex: [], repartitionSourceTopics: [] }] }),
    ErrorCode.StreamsInvalidTopology,
  ],
])('%s is rejected, and leaves nothing', (_, fields, errorCode) => {
  const bench = benchWith()
  expect([new Thread(bench, 'a', fields).last.errorCode, bench.log.length, bench.memory.heldBytes]).toEqual([
    errorCode,
    0,
    0,
  ])
})

describe('a repartition topic', () => {
  const sizeOf = (partitions: number, isCopartitioned: boolean) => {
    const copartitionGroups = isCopartitioned
      ? [{ sourceTopics: [0], sourceTopicRegex: [], repartitionSourceTopics: [0] }]
      : []
    const subtopologies = [
      subtopology('1', {
        sourceTopics: ['table'],
        repartitionSourceTopics: [internal('r', partitions)],
        stateChangelogTopics: [internal('log')],
        copartitionGroups,
      }),
      subtopology('0', { sourceTopics: ['small', 'large'], repartitionSinkTopics: ['r'] }),
    ]
    const { problem, missingTopics } = sizeTopology(
      { epoch: 0, subtopologies },
      (name) => ({ small: 2, large: 8, table: 3 })[name],
    )
    return [problem!.statusCode, ...missingTopics.map((topic) => topic.partitions)]
  }
  test("is as large as its writer's largest source", () => expect(sizeOf(0, false)).toEqual([3, 8, 8]))
  test('keeps a fixed size', () => expect(sizeOf(2, false)).toEqual([3, 2, 3]))
  test('takes the size of a co-partitioned topic', () => expect(sizeOf(0, true)).toEqual([3, 3, 3]))
  test('cannot have both', () => expect(sizeOf(2, true)).toEqual([2]))
})

test('the assignor is even, keeps a settled assignment, and gives no process a task twice', () => {
  for (let seed = 1; seed <= 500; seed++) {
    const random = new Random(seed)
    const subtopologies = ['a', 'b', 'c'].map((id) => ({
      id,
      taskCount: random.below(9),
      isStateful: random.chance(2),
    }))
    const standbys = random.below(3)
    let members: { processId: string; target: typeof NO_PARTITIONS }[] = []
    for (let round = 0; round < 6; round++) {
      members = [...members.filter(() => !random.chance(5)), { processId: `${random.below(4)}`, target: NO_PARTITIONS }]
      const targets = assignTasks(members, subtopologies, standbys)
      members = members.map((member, i) => ({ ...member, target: targets[i]! }))
      const tasks = (role: 'activeTasks' | 'standbyTasks') =>
        targets.map((target) =>
          toLists(target)[role].flatMap(({ subtopologyId, partitions }) =>
            partitions.map((each) => subtopologyId + each),
          ),
        )
      const active = tasks('activeTasks')
      const standby = tasks('standbyTasks')
      const countOf = (list: typeof subtopologies) => list.reduce((sum, { taskCount }) => sum + taskCount, 0)
      const copies = Math.min(standbys, new Set(members.map(({ processId }) => processId)).size - 1)
      const held = members.flatMap(({ processId }, i) =>
        [...active[i]!, ...standby[i]!].map((task) => `${processId} ${task}`),
      )
      const loads = active.map(({ length }) => length)
      expect(
        [
          new Set(active.flat()).size,
          standby.flat().length,
          new Set(held).size,
          Math.max(...loads) - Math.min(...loads) <= 1,
        ],
        `seed ${seed}`,
      ).toEqual([
        countOf(subtopologies),
        copies * countOf(subtopologies.filter(({ isStateful }) => isStateful)),
        held.length,
        true,
      ])
      const again = assignTasks(members, subtopologies, standbys)
      expect(
        again.map((target) => toLists(target).activeTasks),
        `seed ${seed}`,
      ).toEqual(targets.map((target) => toLists(target).activeTasks))
    }
  }
})

describe('a static member', () => {
  const leave = (instanceId: string) => ({ instanceId, memberEpoch: -2 })

  test('gets its tasks back without a new epoch, across a restart, and fences its predecessor', () => {
    const bench = benchWith({ standbyReplicas: 1, maxSize: 2 })
    const a = new Thread(bench, 'a', { instanceId: 'one' })
    const b = new Thread(bench, 'b')
    settle(a, b)
    const { tasks, epoch } = a
    const succeed = () =>
      new Thread(bench, 'c', { instanceId: 'one', processId: 'a', userEndpoint: { host: 'new', port: 1 } })
    expect(succeed().last.errorCode).toBe(ErrorCode.UnreleasedInstanceId)
    expect(b.beat({ memberEpoch: -2 }).errorCode).toBe(ErrorCode.InvalidRequest)
    expect(a.beat(leave('one')).memberEpoch).toBe(-2)
    bench.restart()
    settle(b)
    expect(succeed()).toMatchObject({ tasks, epoch })
    expect(a.beat({ instanceId: 'one', memberEpoch: epoch }).errorCode).toBe(ErrorCode.FencedInstanceId)
  })

  test('loses its tasks when its session ends', () => {
    const bench = benchWith()
    const a = new Thread(bench, 'a', { instanceId: 'one' })
    const b = new Thread(bench, 'b')
    settle(a, b)
    a.beat(leave('one'))
    for (const count of [3, 6]) {
      bench.pass(30_000)
      settle(b)
      expect(b.active).toHaveLength(count)
    }
  })

  test('brings no task into a process that holds it', () => {
    const bench = benchWith({ standbyReplicas: 1 })
    const a = new Thread(bench, 'a', { instanceId: 'one' })
    const b = new Thread(bench, 'b')
    settle(a, b)
    a.beat(leave('one'))
    const c = new Thread(bench, 'c', { instanceId: 'one', processId: 'b' })
    expect([c.active, c.standby]).toEqual([[], []])
    settle(b, c)
    expect(c.active).toHaveLength(3)
  })

  test('may join again, and starts after the application has shut down', () => {
    const bench = benchWith()
    new Thread(bench, 'a', { instanceId: 'one' })
    const again = new Thread(bench, 'a', { instanceId: 'one' })
    expect(again.active).toHaveLength(6)
    again.beat({ ...leave('one'), shutdownApplication: true })
    expect(new Thread(bench, 'b', { instanceId: 'one' }).last).toMatchObject({ errorCode: 0, status: [] })
  })
})

test('version 1 names missing client tags, and task offsets are described', () => {
  const bench = benchWith({ requiredTags: ['zone'] })
  const taskOffsets = [{ subtopologyId: '0', partition: 1, offset: 7 }]
  const a = new Thread(bench, 'a', { taskOffsets })
  expect([a.statuses, a.last.acceptableRecoveryLag, a.beat({}, 0).status]).toEqual([[6], 10_000, []])
  expect(a.beat({ clientTags: [{ key: 'zone', value: 'x' }], taskEndOffsets: taskOffsets }).status).toEqual([])
  expect(described(bench).members[0]).toMatchObject({ taskOffsets, taskEndOffsets: taskOffsets })
})
