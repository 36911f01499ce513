// The fetch call and its sessions (KIP-227) against fake partitions: no log, no socket, no thread.

import { beforeEach, describe, expect, test } from 'vitest'
import { LIMITS } from '../../../src/base/config/limits.ts'
import { Deadlines } from '../../../src/base/lib/deadlines.ts'
import { ANONYMOUS } from '../../../src/base/model/caller.ts'
import { ConnectionUse } from '../../../src/base/model/connection-use.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { COUNTER, Counters, createCountersMemory } from '../../../src/base/observe/counters.ts'
import { FetchResponse, readFetchResponse } from '../../../src/base/wire/generated/01-fetch.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { Reader } from '../../../src/base/wire/reader.ts'
import { type RecordsSource, Writer } from '../../../src/base/wire/writer.ts'
import type { BrokersImage } from '../../../src/cluster/metadata/brokers.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import { noQuotas } from '../../../src/cluster/quota/quotas.ts'
import { type Authorizer, allowAll } from '../../../src/cluster/security/authorizer.ts'
import { FetchCall, type FetchContext, OFFSETS_ONLY } from '../../../src/server/api/01-fetch.ts'
import { CallPool } from '../../../src/server/api/call-pool.ts'
import type { FetchPart } from '../../../src/server/api/fetch-part.ts'
import { FetchSessions } from '../../../src/server/api/fetch-sessions.ts'
import { Gate } from '../../../src/server/api/gate.ts'
import type { PartitionWatcher } from '../../../src/server/api/partition-watcher.ts'
import { takeTraffic } from '../../../src/server/shard/reports/topic-usage.ts'
import { Routes } from '../../../src/storage/shard-storage/routes.ts'
import { brokerRecord, partitionChange, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { seededRandom } from '../../kit/random.ts'
import { sessionSlots } from './session-slots.ts'
import { Strict } from './strict-authorizer.ts'

const VERSION = 12
const BY_ID = 13

interface Played {
  bytes: number
  highWatermark: number
  error: number
  /** Bytes that are written and wait for an fsync. */
  hasUncommitted?: boolean
}

class World implements FetchContext {
  readonly routes = new Routes(1)
  readonly brokers: BrokersImage
  readonly counters = new Counters(createCountersMemory(1), 0)
  readonly sessions: FetchSessions
  readonly nodeId = 1
  authorizer: Authorizer = allowAll
  throttleTimeMs = 0
  readonly fetchBytesMax = 10_000
  readonly metadataWaitMsMax = 500
  selectsByRack = false
  readonly followerWaitMsMax = 60_000
  nowMs = 0
  readonly played = new Map<string, Played>()
  readonly deadlines = new Deadlines<FetchCall>()
  readonly watched = new Set<PartitionWatcher>()
  /** The partitions that were read, in order. */
  readonly reads: string[] = []
  appended = 0
  readonly awaitingMetadata = new Set<FetchCall>()
  readonly #image = new MetadataImage()
  /** The parts whose reads the test completes. */
  readonly reading: FetchPart[] = []
  isSlow = false
  /** It is false for a follower outside the ISR. */
  mayIdle = true
  held = 0
  readonly resuming: FetchCall[] = []
  readonly pool: CallPool<FetchCall> = new CallPool(
    () =>
      new FetchCall(this.pool, new Gate(this.authorizer, { ...noQuotas, throttleTimeMs: () => this.throttleTimeMs })),
    {
      callsMax: 10,
      bytesMax: 1 << 20,
    },
  )

  constructor(sessionsMax = 2) {
    const random = seededRandom(1)
    this.sessions = new FetchSessions({
      slots: sessionSlots(sessionsMax),
      bytesMax: 1 << 30,
      partitionCount: () => 0,
      random: { uint32: random, bytes: () => new Uint8Array(0) },
    })
    const image = this.#image
    const records = [1, 2].flatMap((id) => [topicRecord(`t${id}`, id), ...[0, 1, 2].map((p) => partitionRecord(id, p))])
    const elsewhere = [
      brokerRecord(8, { rack: 'west' }),
      brokerRecord(9),
      partitionRecord(2, 3, { replicas: [9], isr: [9], leader: 9, leaderEpoch: 4 }),
    ]
    image.apply({ offset: 1, epoch: 1, records: [...records, ...elsewhere] })
    this.brokers = image.brokers
    for (const topic of image.topics.all()) {
      this.routes.addTopic(topic)
      for (let partition = 0; partition < topic.partitions.length; partition++)
        this.routes.addPartition(topic, partition)
    }
  }

  apply(record: MetadataRecord): void {
    this.#image.apply({ offset: this.#image.offset + 1, epoch: 1, records: [record] })
    for (const call of this.awaitingMetadata) call.wake()
    this.settle()
  }

  awaitMetadata(call: FetchCall): void {
    this.awaitingMetadata.add(call)
  }

  unawaitMetadata(call: FetchCall): void {
    this.awaitingMetadata.delete(call)
  }

  /** Tests of transactions are in scenarios/transactions.test.ts. */
  forEachAborted(): void {}

  /** Deletes the topic t1. */
  remove(): void {
    this.routes.removeTopic(this.routes.topicByName('t1')!.image)
    for (const partition of [0, 1, 2]) this.#tell('t1', partition)
  }

  /** Creates the topic t3. */
  createWide(partitionCount: number): void {
    const image = new MetadataImage()
    const partitions = Array.from({ length: partitionCount }, (_, partition) => partitionRecord(3, partition))
    image.apply({ offset: 1, epoch: 1, records: [topicRecord('t3', 3), ...partitions] })
    const topic = image.topics.byName('t3')!
    this.routes.addTopic(topic)
    for (const partition of partitions.keys()) this.routes.addPartition(topic, partition)
  }

  /** Recreates t1, with another id and one partition. */
  recreate(): void {
    const image = new MetadataImage()
    image.apply({ offset: 1, epoch: 1, records: [topicRecord('t1', 3), partitionRecord(3, 0)] })
    const topic = image.topics.byName('t1')!
    this.routes.addTopic(topic)
    this.routes.addPartition(topic, 0)
  }

  at(topic: string, partition: number): Played {
    const key = `${topic}-${partition}`
    let played = this.played.get(key)
    if (played === undefined) {
      played = { bytes: 0, highWatermark: 0, error: 0 }
      this.played.set(key, played)
    }
    return played
  }

  grow(topic: string, partition: number, bytes: number): void {
    const played = this.at(topic, partition)
    played.bytes += bytes
    played.highWatermark++
    this.#tell(topic, partition)
  }

  /** An error of 0 makes the partition healthy again. */
  fail(topic: string, partition: number, error: number): void {
    this.at(topic, partition).error = error
    this.#tell(topic, partition)
  }

  #tell(topic: string, partition: number): void {
    for (const watcher of [...this.watched]) {
      const { route } = watcher
      if (route!.topic.image.name === topic && route!.partition === partition) watcher.onGrown()
    }
    this.settle()
  }

  pass(ms: number): void {
    this.nowMs += ms
    for (let call = this.deadlines.popDue(this.nowMs); call !== undefined; call = this.deadlines.popDue(this.nowMs)) {
      call.onDeadline()
    }
    this.settle()
  }

  settle(): void {
    for (let i = 0; i < this.resuming.length; i++) this.resuming[i]!.resume()
    this.resuming.length = 0
  }

  read(part: FetchPart, bytesMax: number): void {
    this.reads.push(`${part.route!.topic.image.name}-${part.partition}`)
    if (bytesMax === OFFSETS_ONLY) {
      const { highWatermark, bytes, error } = this.at(part.route!.topic.image.name, part.partition)
      part.error = error
      part.highWatermark = highWatermark
      part.logStartOffset = 0
      part.mayIdle = bytes === 0
      part.call.onRead(part)
      return
    }
    this.reading.push(part)
    if (!this.isSlow) this.completeRead(bytesMax)
  }

  completeRead(bytesMax = 1 << 20): void {
    const part = this.reading.shift()!
    const played = this.at(part.route!.topic.image.name, part.partition)
    const { bytes, highWatermark, error, hasUncommitted = false } = played
    part.error = error
    part.hasUncommitted = hasUncommitted
    part.highWatermark = error === 0 ? highWatermark : -1
    part.logStartOffset = error === 0 ? 0 : -1
    // A read returns at least one batch of 100 bytes, and then as many whole batches as fit.
    part.byteLength = error !== 0 || bytes === 0 ? 0 : Math.min(bytes, Math.max(100, Math.floor(bytesMax / 100) * 100))
    part.rows = part.byteLength > 0 ? 1 : 0
    part.hasMore = part.byteLength < bytes
    part.mayIdle = this.mayIdle && error === 0 && bytes === 0 && !hasUncommitted
    this.held += part.rows
    part.call.onRead(part)
  }

  watch(watcher: PartitionWatcher): void {
    const cancel = () => {
      this.watched.delete(watcher)
      watcher.remoteWatch = null
    }
    watcher.remoteWatch = { cancel }
    this.watched.add(watcher)
    const { topic, partition } = watcher.route!
    if (this.at(topic.image.name, partition).highWatermark !== watcher.highWatermark) watcher.onGrown()
  }

  appendedBatches(): number {
    return this.appended
  }

  mayAwaitSync({ route }: PartitionWatcher): boolean {
    return this.at(route!.topic.image.name, route!.partition).hasUncommitted ?? false
  }

  resumeLater(call: FetchCall): void {
    this.resuming.push(call)
  }

  addDeadline(call: FetchCall): void {
    this.deadlines.add(call)
  }

  removeDeadline(call: FetchCall): void {
    this.deadlines.remove(call)
  }

  release(part: FetchPart): void {
    this.held -= part.rows
    part.rows = 0
    part.byteLength = 0
  }
}

class RecordsWriter extends Writer {
  constructor() {
    super(new Uint8Array(1 << 18))
  }

  protected override appendRecords(source: RecordsSource): void {
    this.reserve(source.byteLength)
  }
}

interface Request {
  topics?: Record<string, Record<number, number>>
  forgotten?: Record<string, number[]>
  sessionId?: number
  sessionEpoch?: number
  maxWaitMs?: number
  minBytes?: number
  maxBytes?: number
  version?: number
  /** Set for a follower. */
  replicaId?: number
  idleWaitMs?: number
  /** Applies to all partitions. */
  leaderEpoch?: number
  namesTwice?: boolean
  rackId?: string
}

/** A call, and its response once it is ready: `t1-0 100` is a partition with 100 bytes, `t1-0 !3` one with an error. */
function begin(world: World, wanted: Request) {
  const call = world.pool.take()
  const version = wanted.version ?? VERSION
  call.apiKey = 1
  call.apiVersion = version
  call.caller = { principal: ANONYMOUS, clientId: '', clientHost: '', listenerName: 'PLAINTEXT' }
  const { request } = call
  request.reset()
  Object.assign(request, {
    maxWaitMs: wanted.maxWaitMs ?? 0,
    minBytes: wanted.minBytes ?? 1,
    maxBytes: wanted.maxBytes ?? 1 << 20,
    sessionId: wanted.sessionId ?? 0,
    sessionEpoch: wanted.sessionEpoch ?? -1,
    replicaId: wanted.replicaId ?? -1,
    idleWaitMs: wanted.idleWaitMs ?? -1,
    rackId: wanted.rackId ?? '',
  })
  const idOf = (name: string) => uuid(Number(name.slice(1)))
  for (const [name, partitions] of Object.entries(wanted.topics ?? {})) {
    const topic = request.topics.add()
    if (version >= BY_ID) topic.topicId = idOf(name)
    else topic.topic = name
    const named = Object.entries(partitions)
    for (const [partition, offset] of wanted.namesTwice ? [...named, ...named] : named) {
      const row = topic.partitions.add()
      row.partition = Number(partition)
      row.fetchOffset = offset
      row.partitionMaxBytes = 5000
      row.currentLeaderEpoch = wanted.leaderEpoch ?? -1
    }
  }
  for (const [name, partitions] of Object.entries(wanted.forgotten ?? {})) {
    const topic = request.forgottenTopicsData.add()
    if (version >= BY_ID) topic.topicId = idOf(name)
    else topic.topic = name
    topic.partitions = partitions
  }
  let response: Response | null = null
  call.owner = {
    id: 1,
    use: new ConnectionUse(),
    pin: () => {},
    ownSession: () => {},
    onReady() {
      const writer = new RecordsWriter()
      call.encode(writer)
      response = decode(writer.written(), version)
      call.finish()
    },
  }
  call.start(world)
  return { call, response: () => response }
}

interface Response {
  error: number
  sessionId: number
  throttleTimeMs: number
  parts: string[]
  /** `t2-3: 9 in epoch 4`, then `9 at host9:9092`. */
  leaders: string[]
}

function decode(bytes: Uint8Array, version: number): Response {
  const reader = new Reader()
  reader.reset(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0, bytes.length, 1 << 20)
  const { errorCode, sessionId, throttleTimeMs, responses, nodeEndpoints } = readFetchResponse(
    reader,
    version,
    new FetchResponse(),
  )
  const parts: string[] = []
  const leaders: string[] = []
  for (let i = 0; i < responses.count; i++) {
    const { topic, topicId, partitions } = responses.at(i)
    const name =
      version >= BY_ID ? [1, 2].map((id) => (uuid(id) === topicId ? `t${id}` : '')).join('') || 'other' : topic
    for (let j = 0; j < partitions.count; j++) {
      const { partitionIndex, errorCode: error, recordsLength, currentLeader, preferredReadReplica } = partitions.at(j)
      const { leaderId, leaderEpoch } = currentLeader
      if (leaderId !== -1) leaders.push(`${name}-${partitionIndex}: ${leaderId} in epoch ${leaderEpoch}`)
      const response = preferredReadReplica < 0 ? recordsLength : `from ${preferredReadReplica}`
      parts.push(`${name}-${partitionIndex} ${error === 0 ? response : `!${error}`}`)
    }
  }
  for (let i = 0; i < nodeEndpoints.count; i++) {
    const { nodeId, host, port } = nodeEndpoints.at(i)
    leaders.push(`${nodeId} at ${host}:${port}`)
  }
  return { error: errorCode, sessionId, throttleTimeMs, parts, leaders }
}

/** The response of a fetch that does not wait. */
function send(world: World, wanted: Request): Response {
  return begin(world, wanted).response()!
}

let world: World

beforeEach(() => {
  world = new World()
})

const BOTH = { t1: { 0: 0, 1: 0 }, t2: { 2: 0 } }

describe('a caller that may not read everything', () => {
  const { TopicAuthorizationFailed: denied, UnknownTopicId } = ErrorCode

  test('gets the topics that it may read, and does not learn whether the others exist', () => {
    world.authorizer = new Strict('Read Topic t1')
    world.at('t1', 0).bytes = 100
    const topics = { t1: { 0: 0 }, t2: { 0: 0 }, t9: { 0: 0 } }
    expect(send(world, { topics }).parts).toEqual(['t1-0 100', `t2-0 !${denied}`, `t9-0 !${denied}`])
    const byId = send(world, { topics, version: BY_ID }).parts
    expect(byId).toEqual(['t1-0 100', `t2-0 !${denied}`, `other-0 !${UnknownTopicId}`])
  })

  test('cannot fetch as a follower without ClusterAction', () => {
    const topics = { t1: { 0: 0 } }
    world.authorizer = new Strict('Read Topic t1')
    expect(send(world, { topics, replicaId: 2 }).parts).toEqual([`t1-0 !${denied}`])
    world = new World()
    world.authorizer = new Strict('ClusterAction Cluster kafka-cluster')
    expect(send(world, { topics, replicaId: 2 }).parts).toEqual(['t1-0 0'])
  })
})

describe('a fetch with a newer leader epoch than the local metadata', () => {
  const wanted = { topics: { t1: { 0: 0 }, t2: { 3: 0 } }, leaderEpoch: 5 }

  test('waits for the metadata up to a limit, whatever its max wait is', () => {
    world.at('t1', 0).bytes = 100
    world.apply(partitionChange(1, 0, { leader: 1 }))
    const late = begin(world, wanted)
    world.pass(499)
    expect([late.response(), world.held]).toEqual([null, 0])
    world.pass(1)
    const { UnknownLeaderEpoch, NotLeaderOrFollower } = ErrorCode
    expect(late.response()!.parts).toEqual([`t1-0 !${UnknownLeaderEpoch}`, `t2-3 !${NotLeaderOrFollower}`])
    expect([world.awaitingMetadata.size, world.deadlines.size]).toEqual([0, 0])
  })

  test('is then served like a later fetch, since this broker may have become the leader', () => {
    const topics = { t2: { 3: 0 } }
    const early = begin(world, { topics, leaderEpoch: 5, maxWaitMs: 1000 })
    world.apply(partitionChange(1, 0, { isr: [1] }))
    expect(early.response()).toBe(null)
    world.pass(300)
    world.apply(partitionChange(2, 3, { leader: 1 }))
    // The metadata has come, and the fetch now waits for records.
    expect([early.response(), world.awaitingMetadata.size, world.watched.size]).toEqual([null, 0, 1])
    world.pass(699)
    expect(early.response()).toBe(null)
    world.grow('t2', 3, 100)
    expect(early.response()!.parts).toEqual(['t2-3 100'])
  })
})

describe('a consumer that names its rack', () => {
  const wanted = { topics: { t1: { 0: 0, 1: 0 } }, maxWaitMs: 1000, rackId: 'west' }

  beforeEach(() => {
    world.selectsByRack = true
    world.apply(partitionChange(1, 0, { replicas: [1, 8], isr: [1, 8] }))
    world.apply(partitionChange(1, 1, { replicas: [1, 8], isr: [1] }))
    for (const partition of [0, 1]) world.grow('t1', partition, 100)
  })

  test('is sent to the replica in that rack, if it is in the ISR', () => {
    expect(send(world, wanted).parts).toEqual(['t1-0 from 8', 't1-1 100'])
    // At the end of the partition, too.
    expect(send(world, { ...wanted, topics: { t1: { 0: 1 } } }).parts).toEqual(['t1-0 from 8'])
  })

  test('is served by the leader if it is a broker, is too old, is in the rack of the leader, or has an invalid offset', () => {
    for (const change of [{ replicaId: 8 }, { version: 10 }, { rackId: 'east' }, { rackId: '' }]) {
      expect(send(world, { ...wanted, ...change }).parts).toEqual(['t1-0 100', 't1-1 100'])
    }
    world.selectsByRack = false
    expect(send(world, wanted).parts).toEqual(['t1-0 100', 't1-1 100'])
    world.selectsByRack = true
    world.fail('t1', 0, ErrorCode.OffsetOutOfRange)
    expect(send(world, wanted).parts).toEqual([`t1-0 !${ErrorCode.OffsetOutOfRange}`, 't1-1 100'])
  })
})

describe('a fetch', () => {
  test('on the wrong broker, or with an older epoch, gets the current leader from v16 on', () => {
    const topics = { t1: { 0: 0, 1: 0 }, t2: { 3: 0 } }
    world.at('t1', 0).error = ErrorCode.FencedLeaderEpoch
    const leaders = ['t1-0: 1 in epoch 0', 't2-3: 9 in epoch 4', '9 at host9:9092']
    expect(send(world, { topics, version: 16 }).leaders).toEqual(leaders)
    expect(send(world, { topics, version: 15 }).leaders).toEqual([])
  })

  test('returns the available records at once, in request order', () => {
    world.grow('t1', 1, 300)
    world.grow('t2', 2, 100)
    expect(send(world, { topics: BOTH, maxWaitMs: 1000 }).parts).toEqual(['t1-0 0', 't1-1 300', 't2-2 100'])
    expect([world.held, world.deadlines.size, world.watched.size]).toEqual([0, 0, 0])
  })

  test('waits for min bytes over all its partitions, counted from its arrival', () => {
    world.nowMs = 5000
    const fetch = begin(world, { topics: BOTH, maxWaitMs: 1000, minBytes: 350 })
    world.grow('t1', 0, 100)
    world.grow('t1', 2, 900)
    world.grow('t2', 2, 200)
    world.pass(999)
    expect([fetch.response(), world.held, world.watched.size]).toEqual([null, 0, 3])
    world.grow('t1', 1, 100)
    expect(fetch.response()!.parts).toEqual(['t1-0 100', 't1-1 100', 't2-2 200'])
    expect([world.held, world.deadlines.size, world.watched.size]).toEqual([0, 0, 0])
  })

  test('returns the available records when its wait ends', () => {
    const fetch = begin(world, { topics: BOTH, maxWaitMs: 1000, minBytes: 350 })
    world.grow('t1', 0, 100)
    world.pass(1000)
    expect(fetch.response()!.parts).toEqual(['t1-0 100', 't1-1 0', 't2-2 0'])
  })

  test.each([
    ['waits for nothing', { maxWaitMs: 0 }],
    ['wants nothing', { maxWaitMs: 1000, minBytes: 0 }],
  ])('that %s waits for the fsync of written records rather than return nothing', (_, bounds) => {
    const one = world.at('t1', 0)
    one.hasUncommitted = true
    const fetch = begin(world, { topics: BOTH, ...bounds })
    expect(fetch.response()).toBeNull()
    one.hasUncommitted = false
    world.grow('t1', 0, 100)
    expect(fetch.response()!.parts).toEqual(['t1-0 100', 't1-1 0', 't2-2 0'])
  })

  test('does not wait for an fsync that never comes, nor when it has records or is hurried', () => {
    world.at('t1', 0).hasUncommitted = true
    const slow = begin(world, { topics: BOTH })
    world.pass(LIMITS.commitWaitMsMax - 1)
    expect(slow.response()).toBeNull()
    world.pass(1)
    expect(slow.response()!.parts).toEqual(['t1-0 0', 't1-1 0', 't2-2 0'])
    const hurried = begin(world, { topics: BOTH })
    hurried.call.hurry()
    world.settle()
    expect(hurried.response()!.parts).toEqual(['t1-0 0', 't1-1 0', 't2-2 0'])
    world.grow('t1', 1, 100)
    expect(send(world, { topics: BOTH }).parts).toEqual(['t1-0 0', 't1-1 100', 't2-2 0'])
    expect([world.held, world.deadlines.size, world.watched.size]).toEqual([0, 0, 0])
  })

  test('reports errors at once, together with the healthy partitions', () => {
    world.grow('t1', 1, 100)
    world.at('t2', 2).error = ErrorCode.OffsetOutOfRange
    const topics = { t1: { 0: 0, 1: 0, 7: 0 }, t2: { 2: 0, 3: 0 }, t9: { 0: 0 } }
    expect(send(world, { topics, maxWaitMs: 1000, minBytes: 9999 }).parts).toEqual([
      't1-0 0',
      't1-1 100',
      `t1-7 !${ErrorCode.UnknownTopicOrPartition}`,
      `t2-2 !${ErrorCode.OffsetOutOfRange}`,
      `t2-3 !${ErrorCode.NotLeaderOrFollower}`,
      `t9-0 !${ErrorCode.UnknownTopicOrPartition}`,
    ])
    expect(send(world, { topics: { t9: { 0: 0 } }, version: BY_ID }).parts).toEqual([
      `other-0 !${ErrorCode.UnknownTopicId}`,
    ])
  })

  test('respects its max bytes, except for the first batch', () => {
    for (const partition of [0, 1]) world.grow('t1', partition, 1000)
    world.grow('t2', 2, 1000)
    expect(send(world, { topics: BOTH, maxBytes: 1500 }).parts).toEqual(['t1-0 1000', 't1-1 500', 't2-2 0'])
    expect(send(world, { topics: BOTH, maxBytes: 1 }).parts).toEqual(['t1-0 100', 't1-1 0', 't2-2 0'])
    expect(world.held).toBe(0)
  })

  test('that is cancelled releases everything, whether it is waiting or reading', () => {
    const waiting = begin(world, { topics: BOTH, maxWaitMs: 1000 })
    waiting.call.cancel()
    world.settle()
    expect([world.deadlines.size, world.watched.size, waiting.response()]).toEqual([0, 0, null])
    world.grow('t1', 0, 100)
    world.isSlow = true
    const reading = begin(world, { topics: BOTH, maxWaitMs: 1000 })
    world.completeRead()
    reading.call.cancel()
    expect(world.held).toBe(1)
    world.completeRead()
    world.completeRead()
    expect([world.held, world.deadlines.size, reading.response()]).toEqual([0, 0, null])
    // Both calls are back in the pool, and can be reused.
    world.isSlow = false
    expect(send(world, { topics: BOTH }).parts).toEqual(['t1-0 100', 't1-1 0', 't2-2 0'])
  })

  test('may name a partition twice', () => {
    const fetch = begin(world, { topics: { t1: { 0: 0 }, t2: { 0: 0 } }, maxWaitMs: 1000 })
    world.grow('t2', 0, 100)
    expect(fetch.response()!.parts).toEqual(['t1-0 0', 't2-0 100'])
  })
})

test('a partial read is returned at once, and min bytes is capped at the size of a response', () => {
  world.grow('t1', 0, 9000)
  const topics = { t1: { 0: 0 } }
  expect(begin(world, { topics, maxWaitMs: 1000, minBytes: 8000 }).response()!.parts).toEqual(['t1-0 5000'])
  world.at('t1', 0).bytes = 2000
  expect(begin(world, { topics, maxWaitMs: 1000, minBytes: 8000 }).response()).toBeNull()
  expect(begin(world, { topics, maxWaitMs: 1000, minBytes: 8000, maxBytes: 2000 }).response()).not.toBeNull()
})

describe('a session', () => {
  const open = (version = VERSION) => send(world, { topics: BOTH, sessionEpoch: 0, version }).sessionId
  const next = (sessionId: number, sessionEpoch: number, wanted: Request = {}) =>
    send(world, { sessionId, sessionEpoch, ...wanted })

  test('gets only the partitions that have changed', () => {
    const id = open()
    expect(id).toBeGreaterThan(0)
    expect(next(id, 1)).toMatchObject({ error: 0, sessionId: id, parts: [] })
    world.grow('t1', 1, 100)
    expect(next(id, 2).parts).toEqual(['t1-1 100'])
    // The client has the records, and fetches from a later offset.
    world.at('t1', 1).bytes = 0
    expect(next(id, 3, { topics: { t1: { 1: 1 } } }).parts).toEqual([])
    expect(next(id, 4, { topics: { t2: { 0: 0 } }, forgotten: { t1: [0, 1] } }).parts).toEqual(['t2-0 0'])
    world.grow('t1', 0, 100)
    world.grow('t2', 2, 100)
    expect(next(id, 5).parts).toEqual(['t2-2 100'])
  })

  test('gets an error until it clears, and then hears that it has', () => {
    const id = open()
    world.fail('t1', 0, ErrorCode.KafkaStorageError)
    expect([next(id, 1).parts, next(id, 2).parts]).toEqual([['t1-0 !56'], ['t1-0 !56']])
    world.fail('t1', 0, 0)
    expect([next(id, 3).parts, next(id, 4).parts]).toEqual([['t1-0 0'], []])
  })

  test('waits for its partitions, and gets an empty response when the wait ends', () => {
    const id = open()
    const grown = begin(world, { sessionId: id, sessionEpoch: 1, maxWaitMs: 1000 })
    world.grow('t2', 2, 100)
    expect(grown.response()!.parts).toEqual(['t2-2 100'])
    world.at('t2', 2).bytes = 0
    const expired = begin(world, { sessionId: id, sessionEpoch: 2, maxWaitMs: 1000 })
    world.pass(1000)
    expect(expired.response()).toMatchObject({ error: 0, sessionId: id, parts: [] })
  })

  test('rotates the partition that each response begins with', () => {
    const id = open()
    for (const partition of [0, 1]) world.grow('t1', partition, 100)
    world.grow('t2', 2, 100)
    const first = [1, 2, 3, 4].map((epoch) =>
      next(id, epoch, { maxBytes: 100 }).parts.find((part) => part.endsWith(' 100')),
    )
    expect(first).toEqual(['t1-0 100', 't1-1 100', 't2-2 100', 't1-0 100'])
  })

  test('begins with the first partition that did not fit last time', () => {
    const id = open()
    for (const partition of [0, 1]) world.grow('t1', partition, 100)
    world.grow('t2', 2, 100)
    const served = [1, 2, 3].map((epoch) =>
      next(id, epoch, { maxBytes: 200 }).parts.filter((part) => part.endsWith(' 100')),
    )
    expect(served).toEqual([
      ['t1-0 100', 't1-1 100'],
      ['t2-2 100', 't1-0 100'],
      ['t1-1 100', 't2-2 100'],
    ])
  })

  test('by topic id reports that a known topic was deleted or recreated', () => {
    const topics = { t1: { 0: 0, 2: 0 } }
    const id = send(world, { topics, sessionEpoch: 0, version: BY_ID }).sessionId
    world.remove()
    const gone = ErrorCode.UnknownTopicOrPartition
    expect(next(id, 1, { version: BY_ID }).parts).toEqual([`t1-0 !${gone}`, `t1-2 !${gone}`])
    world.recreate()
    const another = ErrorCode.InconsistentTopicId
    expect(next(id, 2, { version: BY_ID }).parts).toEqual([`t1-0 !${another}`, `t1-2 !${gone}`])
    // A client that never knew the topic has only its id.
    const unknown = ErrorCode.UnknownTopicId
    expect(send(world, { topics, version: BY_ID }).parts).toEqual([`t1-0 !${unknown}`, `t1-2 !${unknown}`])
  })

  test('a recreated topic is detected before leader epochs are compared', () => {
    const id = send(world, { topics: { t1: { 0: 0 } }, leaderEpoch: 0, sessionEpoch: 0, version: BY_ID }).sessionId
    world.remove()
    world.recreate()
    const parts = next(id, 1, { topics: { t1: { 0: 0 } }, leaderEpoch: 7, version: BY_ID }).parts
    expect(parts).toEqual([`t1-0 !${ErrorCode.InconsistentTopicId}`])
  })

  test('a duplicate partition is returned once', () => {
    world.grow('t1', 0, 100)
    const { parts } = send(world, { topics: { t1: { 0: 0 } }, namesTwice: true, sessionEpoch: 0 })
    expect([parts, world.reads]).toEqual([['t1-0 100'], ['t1-0']])
  })

  test('by topic name continues with a recreated topic', () => {
    const id = send(world, { topics: { t1: { 0: 0 } }, sessionEpoch: 0 }).sessionId
    world.remove()
    expect(next(id, 1).parts).toEqual([`t1-0 !${ErrorCode.UnknownTopicOrPartition}`])
    world.recreate()
    world.grow('t1', 0, 100)
    expect(next(id, 2).parts).toEqual(['t1-0 100'])
  })

  test('reads only the partitions that have changed, however many it has', () => {
    const id = open()
    world.reads.length = 0
    const waiting = begin(world, { sessionId: id, sessionEpoch: 1, maxWaitMs: 1000, topics: { t1: { 0: 0 } } })
    expect([world.reads.splice(0), world.watched.size]).toEqual([['t1-0'], 3])
    world.grow('t2', 2, 100)
    expect([waiting.response()!.parts, world.reads.splice(0)]).toEqual([['t2-2 100'], ['t2-2']])
    // Records that arrive between two fetches are found by the next one.
    world.grow('t1', 1, 100)
    expect([next(id, 2).parts, world.reads.splice(0)]).toEqual([
      ['t2-2 100', 't1-1 100'],
      ['t2-2', 't1-1'],
    ])
    expect(send(world, { sessionId: id, sessionEpoch: -1 }).sessionId).toBe(0)
    expect(world.watched.size).toBe(0)
  })

  test('looks for records that wait for an fsync before it responds empty', () => {
    const id = open()
    world.at('t1', 1).hasUncommitted = true
    world.appended++
    const fetch = begin(world, { sessionId: id, sessionEpoch: 1 })
    expect(fetch.response()).toBeNull()
    world.at('t1', 1).hasUncommitted = false
    world.grow('t1', 1, 100)
    expect(fetch.response()!.parts).toEqual(['t1-1 100'])
  })

  test('serves one request at a time, and the one in flight completes when the session closes', () => {
    const id = open()
    const first = begin(world, { sessionId: id, sessionEpoch: 1, maxWaitMs: 1000 })
    expect(next(id, 1).error).toBe(ErrorCode.InvalidFetchSessionEpoch)
    expect(first.response()).toBeNull()
    expect(send(world, { topics: BOTH, sessionId: id, sessionEpoch: 0 }).parts).toHaveLength(3)
    world.settle()
    expect(first.response()).toMatchObject({ error: 0, parts: [] })
  })

  test('keeps its changes when a request is cancelled', () => {
    const id = open()
    const cancelled = begin(world, { sessionId: id, sessionEpoch: 1, maxWaitMs: 1000, minBytes: 200 })
    world.grow('t1', 0, 100)
    cancelled.call.cancel()
    world.settle()
    expect(next(id, 1).parts).toEqual(['t1-0 100'])
  })

  test('drops a partition that is both named and forgotten, and closes when it is empty', () => {
    const id = open()
    expect(next(id, 1, { topics: { t1: { 2: 0 } }, forgotten: { t1: [2] } }).parts).toEqual([])
    expect(next(id, 2, { forgotten: { t1: [0, 1], t2: [2] } })).toMatchObject({ error: 0, sessionId: 0, parts: [] })
    expect(next(id, 3).error).toBe(ErrorCode.FetchSessionIdNotFound)
  })

  test('rejects a wrong epoch, a switch between topic ids and names, and an unknown session id', () => {
    const id = open()
    expect(next(id, 2).error).toBe(ErrorCode.InvalidFetchSessionEpoch)
    expect(next(id, 1, { version: BY_ID }).error).toBe(ErrorCode.FetchSessionTopicIdError)
    expect(next(id + 1, 1).error).toBe(ErrorCode.FetchSessionIdNotFound)
    // The session is unchanged.
    expect(next(id, 1)).toMatchObject({ error: 0, sessionId: id, parts: [] })
    const byId = open(BY_ID)
    world.grow('t1', 0, 100)
    expect(next(byId, 1, { version: BY_ID }).parts).toEqual(['t1-0 100'])
  })

  test('closes on request, and can be replaced by a new one', () => {
    const id = open()
    expect(send(world, { topics: BOTH, sessionId: id, sessionEpoch: -1 })).toMatchObject({ error: 0, sessionId: 0 })
    expect(next(id, 1).error).toBe(ErrorCode.FetchSessionIdNotFound)
    const again = send(world, { topics: BOTH, sessionId: open(), sessionEpoch: 0 }).sessionId
    expect(next(again, 1).error).toBe(0)
  })

  test('an unused one is evicted for a new one; with a cache size of 0 there are none', () => {
    const a = open()
    const b = open()
    world.pass(60_000)
    next(a, 1)
    expect(open()).toBe(0)
    world.pass(60_000)
    const c = open()
    expect([next(a, 2).error, next(b, 1).error, next(c, 1).error]).toEqual([0, ErrorCode.FetchSessionIdNotFound, 0])
    world = new World(0)
    expect(open()).toBe(0)
  })

  test('accepts partition numbers that do not exist', () => {
    const id = open()
    const topics = { t1: { 2147483646: 0 } }
    expect(next(id, 1, { topics }).parts).toEqual([`t1-2147483646 !${ErrorCode.UnknownTopicOrPartition}`])
    expect(next(id, 2, { forgotten: { t1: [2147483646, -1, 5] } }).parts).toEqual([])
  })
})

describe("a follower's session", () => {
  const FOLLOWER = { replicaId: 9, maxWaitMs: 100, idleWaitMs: 24_000 }
  const open = (topics: NonNullable<Request['topics']> = BOTH) =>
    send(world, { ...FOLLOWER, maxWaitMs: 0, topics, sessionEpoch: 0 }).sessionId

  test('is silent while its partitions are idle, and gets records at once', () => {
    const sessionId = open()
    const idle = begin(world, { ...FOLLOWER, sessionId, sessionEpoch: 1 })
    world.pass(23_999)
    expect(idle.response()).toBeNull()
    world.pass(1)
    expect(idle.response()).toMatchObject({ error: 0, parts: [] })

    const woken = begin(world, { ...FOLLOWER, sessionId, sessionEpoch: 2 })
    world.pass(5000)
    world.grow('t1', 1, 100)
    expect(woken.response()!.parts).toEqual(['t1-1 100'])
  })

  test('gets a new high watermark within max_wait_ms, however long it may be idle', () => {
    const sessionId = open()
    const early = begin(world, { ...FOLLOWER, sessionId, sessionEpoch: 1 })
    world.grow('t1', 1, 0)
    world.pass(100)
    expect(early.response()!.parts).toEqual(['t1-1 0'])

    const late = begin(world, { ...FOLLOWER, sessionId, sessionEpoch: 2 })
    world.pass(5000)
    world.grow('t1', 1, 0)
    world.pass(0)
    expect(late.response()!.parts).toEqual(['t1-1 0'])
  })

  test('stops waiting for the next request of its connection, unless it has not asked for the long wait', () => {
    const responseAfterRequest = (wanted: Request) => {
      const { call, response } = begin(world, { ...FOLLOWER, sessionId: open(), sessionEpoch: 1, ...wanted })
      call.onRequestBehind()
      world.settle()
      return response()
    }
    expect(responseAfterRequest({})).toMatchObject({ error: 0, parts: [] })
    expect(responseAfterRequest({ idleWaitMs: -1 })).toBeNull()
  })

  test('is the only kind that waits beyond max_wait_ms', () => {
    const sessionId = send(world, { topics: BOTH, sessionEpoch: 0 }).sessionId
    const consumer = begin(world, { sessionId, sessionEpoch: 1, maxWaitMs: 100, idleWaitMs: 24_000 })
    world.pass(100)
    expect(consumer.response()).not.toBeNull()
  })

  describe('with more changes than one fetch reads', () => {
    const COUNT = LIMITS.replicaFetchPartitionsMax + 10
    const openWide = () => {
      world.createWide(COUNT)
      return open({ t3: { ...new Array(COUNT).fill(0) } })
    }

    test('gets them in turns, without a wait between', () => {
      const sessionId = openWide()
      for (let partition = 0; partition < COUNT; partition++) world.at('t3', partition).highWatermark++
      world.sessions.wakeAll()

      const first = send(world, { ...FOLLOWER, sessionId, sessionEpoch: 1 })
      const second = begin(world, { ...FOLLOWER, sessionId, sessionEpoch: 2 })
      world.pass(100)
      expect(first.parts).toHaveLength(LIMITS.replicaFetchPartitionsMax)
      expect(new Set([...first.parts, ...second.response()!.parts]).size).toBe(COUNT)
    })

    test('pauses between turns if none of them ever becomes idle', () => {
      const sessionId = openWide()
      world.mayIdle = false
      world.sessions.wakeAll()

      const { response } = begin(world, { ...FOLLOWER, sessionId, sessionEpoch: 1 })
      expect(response()).toBeNull()
      world.pass(10)
      expect(response()).toMatchObject({ error: 0, parts: [] })
    })
  })
})

describe('the counted bytes', () => {
  const counted = () => ({
    consumed: world.counters.get(COUNTER.consumedBytes),
    replicated: world.counters.get(COUNTER.replicationSentBytes),
    byTopic: takeTraffic(world.routes.topics()).map(({ topic, outBytes }) => `${topic} ${outBytes}`),
  })

  test('are those of the response, however often a waiting fetch has read them', () => {
    world.at('t1', 0).bytes = 100
    const { response } = begin(world, { topics: BOTH, minBytes: 600, maxWaitMs: 500 })
    world.grow('t1', 0, 200)
    expect(counted()).toEqual({ consumed: 0, replicated: 0, byTopic: [] })
    world.grow('t2', 2, 400)
    expect(response()!.parts).toEqual(['t1-0 300', 't1-1 0', 't2-2 400'])
    expect(counted()).toEqual({ consumed: 700, replicated: 0, byTopic: ['t1 300', 't2 400'] })
  })

  test('of a follower are no consumption', () => {
    world.at('t1', 0).bytes = 100
    expect(send(world, { topics: { t1: { 0: 0 } }, replicaId: 2 }).parts).toEqual(['t1-0 100'])
    expect(counted()).toEqual({ consumed: 0, replicated: 100, byTopic: [] })
  })
})

test('the response has the throttle time that the gate gives', () => {
  world.throttleTimeMs = 250
  expect(begin(world, { topics: { t1: { 0: 0 } }, maxWaitMs: 0 }).response()!.throttleTimeMs).toBe(250)
})
