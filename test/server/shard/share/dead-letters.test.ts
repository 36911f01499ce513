import { expect, test, vi } from 'vitest'
import { crc32c } from '../../../../src/base/lib/crc32c.ts'
import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import { RecordBatchBuilder, type RecordToAppend } from '../../../../src/base/wire/record-batch-builder.ts'
import { type DeadLetterSource, DeadLetters } from '../../../../src/server/shard/share/dead-letters.ts'
import type { TopicRoute } from '../../../../src/storage/shard-storage/routes.ts'
import { rangesOf } from '../../../groups/share/history.ts'
import { batchOf } from '../../../kit/batches.ts'

const textOf = (bytes: Uint8Array | null | undefined) => (bytes ? Buffer.from(bytes).toString() : null)
const turn = () => new Promise(setImmediate)

/** The source has the offsets 10 to 19, of which 15 is large. */
function setUp(changes: object = {}) {
  const state = {
    topic: 'dlq.jobs' as string | null,
    copiesRecords: true,
    sourceTopic: 'jobs',
    exists: true,
    takesDeadLetters: true,
    createsTopics: false,
    maxMessageBytes: 1_000_000,
    error: ErrorCode.None as number,
    isDropped: false,
    controllerEpoch: 1,
    holdingGroups: [] as string[],
    ensureSecret: undefined as (() => Promise<void>) | undefined,
    ...changes,
  }
  const seen = {
    batches: [] as (readonly RecordToAppend[])[],
    partitions: [] as number[],
    done: [] as string[],
    warnings: [] as string[],
  }
  const sleepers: (() => void)[] = []
  const batch = batchOf(
    Array.from({ length: 10 }, (_, i) => ({ key: `k${i}`, value: i === 5 ? 'v'.repeat(2000) : `v${i}` })),
    { baseOffset: 10 },
  )
  const source: DeadLetterSource = {
    groupId: 'workers',
    partition: 3,
    get topic() {
      return state.sourceTopic
    },
    failureOf: () => null,
    payer: () => undefined,
    readBatch: async (offset) => (offset < 10 || offset > 19 ? null : batch),
    target: () => (state.topic === null ? null : { topic: state.topic, copiesRecords: state.copiesRecords }),
    onStuck: (_, problem) => seen.warnings.push(problem),
    onFlaw: (_, text) => seen.warnings.push(text),
    isDropped: () => state.isDropped,
    onAppended: (ranges) =>
      seen.done.push(...ranges.map(({ firstOffset, lastOffset }) => `${firstOffset}-${lastOffset}`)),
  }
  const deadLetters = new DeadLetters({
    settings: {
      'errors.deadletterqueue.topic.name.prefix': 'dlq.',
      'errors.deadletterqueue.auto.create.topics.enable': state.createsTopics,
      'node.id': 1,
    },
    routes: {
      topicByName: () => (state.exists ? ({} as TopicRoute) : undefined),
    },
    image: {
      get epoch() {
        return state.controllerEpoch
      },
      topics: { partitionCountOf: () => 2 },
      configs: {
        of: () => undefined,
        ofTopic: () => new Map([['errors.deadletterqueue.group.enable', `${state.takesDeadLetters}`]]),
      } as never,
    },
    authorizer: undefined,
    quotas: undefined,
    ensureSecret: state.ensureSecret,
    settingsOf: () => ({
      ...state,
      retentionMs: 1000,
      cleanupPolicy: { compact: false, delete: true },
      retentionHold: { groups: [], unlimitedGroups: state.holdingGroups, bytes: 0, ms: 0 },
    }),
    producer: {
      async produce(_topic, partition, records) {
        if (state.error === ErrorCode.None) seen.batches.push(records)
        seen.partitions.push(partition)
        return state.error
      },
    },
    createDeadLetterTopic: async () => {
      state.exists = true
      return ErrorCode.None
    },
    clock: { nowMs: () => 0, wallMs: () => 1234, sleep: () => new Promise((resolve) => sleepers.push(resolve)) },
  })
  const append = async (ranges: string, isRejected = true) => {
    deadLetters.append(
      source,
      rangesOf(ranges).map((range) => ({ ...range, deliveryCount: 2, isRejected })),
    )
    await turn()
  }
  const retry = async (times = 1) => {
    for (let i = 0; i < times; i++) {
      sleepers.shift()?.()
      await turn()
    }
  }
  return { state, seen, append, retry }
}

test("a dead letter has Kafka's headers, and no key or value by default", async () => {
  const { seen, append } = setUp({ copiesRecords: false })
  await append('12')
  await append('13', false)
  const [rejected, exceeded] = seen.batches.flat()
  expect(rejected!.headers!.map(({ key, value }) => `${key}=${textOf(value)}`)).toEqual([
    '__dlq.errors.topic=jobs',
    '__dlq.errors.partition=3',
    '__dlq.errors.offset=12',
    '__dlq.errors.group=workers',
    '__dlq.errors.delivery.count=2',
    '__dlq.errors.message=Offset rejected by client.',
  ])
  expect(textOf(exceeded!.headers![5]!.value)).toBe('Offset delivery count exceeded the threshold.')
  expect([rejected!.key, rejected!.value, rejected!.timestampMs]).toEqual([undefined, undefined, 1234])
  expect([seen.partitions, seen.done]).toEqual([
    [1, 1],
    ['12-12', '13-13'],
  ])
})

test('keys and values are copied in any order of offsets, as far as the log has them', async () => {
  const { seen, append } = setUp()
  await append('17 9-11')
  expect(seen.batches.flat().map(({ key, value }) => `${textOf(key)} ${textOf(value)}`)).toEqual([
    'k7 v7',
    'null null',
    'k0 v0',
    'k1 v1',
  ])
})

test("batches keep to the topic's limit, and a record beyond it goes without its copy", async () => {
  const { seen, append } = setUp({ maxMessageBytes: 1000 })
  await append('10-19')
  for (const records of seen.batches) {
    const builder = new RecordBatchBuilder(crc32c).begin()
    for (const record of records) builder.add(record)
    expect(builder.bytes).toBeLessThanOrEqual(1000)
  }
  expect(
    seen.batches
      .flat()
      .map(({ key }) => textOf(key) ?? '-')
      .join(''),
  ).toBe('k0k1k2k3k4-k6k7k8k9')
  expect(seen.done).toEqual(['10-12', '13-14', '15-17', '18-19'])
  expect(seen.warnings).toEqual([expect.stringContaining('offset 15 has no copy')])
})

test('a group that holds its topic keeps a record open until its letter has room for the value', async () => {
  const { state, seen, append, retry } = setUp({ maxMessageBytes: 1000, holdingGroups: ['workers'] })
  await append('14-16')
  await retry(8)
  expect([seen.done, seen.warnings[0]]).toEqual([['14-14'], "offset 15 exceeds the topic's max.message.bytes"])
  state.maxMessageBytes = 10_000
  await retry()
  expect(seen.batches.flat().map(({ key }) => textOf(key))).toEqual(['k4', 'k5', 'k6'])
})

test.each([
  [{ exists: false }, 'does not exist, and errors.deadletterqueue.auto.create.topics.enable is false'],
  [{ takesDeadLetters: false }, 'does not have errors.deadletterqueue.group.enable=true'],
  [{ sourceTopic: 'dlq.jobs' }, 'the group reads that topic'],
  [{ topic: 'payments' }, 'does not begin with errors.deadletterqueue.topic.name.prefix, which is dlq.'],
  [{ topic: '__consumer_offsets' }, 'two underscores'],
  [{ error: ErrorCode.NotEnoughReplicas }, 'NOT_ENOUGH_REPLICAS'],
])('with %j the records wait, and their source learns why', async (changes, words) => {
  const { state, seen, append, retry } = setUp(changes)
  await append('10')
  await append('12')
  await retry(8)
  expect([seen.done, seen.batches, [...new Set(seen.warnings)]]).toEqual([[], [], [expect.stringContaining(words)]])
  Object.assign(state, setUp().state)
  await retry()
  expect(seen.done).toEqual(['10-10', '12-12'])
})

test('the topic is created if the broker may', async () => {
  const { seen, append, retry } = setUp({ exists: false, createsTopics: true })
  await append('10')
  await retry()
  expect([seen.done, seen.warnings]).toEqual([['10-10'], []])
})

test.each([
  ['the group gives up its topic', { topic: null }, ['10-11']],
  ['the share partition is dropped', { isDropped: true, exists: true }, []],
])('the retries end when %s', async (_, changes, done) => {
  const { state, seen, append, retry } = setUp({ exists: false })
  await append('10-11')
  Object.assign(state, changes)
  await retry()
  expect([seen.done, seen.batches]).toEqual([done, []])
})

test('a controller that makes no secret is asked once, and its successor at once', async () => {
  const ensureSecret = vi.fn(async () => undefined)
  const { state, seen, append } = setUp({ ensureSecret })
  for (const offset of ['10', '11']) await append(offset)
  expect([seen.batches.length, ensureSecret.mock.calls.length]).toEqual([2, 1])
  state.controllerEpoch++
  await append('12')
  expect(ensureSecret).toHaveBeenCalledTimes(2)
})
