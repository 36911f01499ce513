// The produce call against fake shards: which appends it starts, and what the client gets.

import { describe, expect, test } from 'vitest'
import { compressedBatch } from '../../../src/base/compression/record-batches.ts'
import { type TopicSettings, topicSettings } from '../../../src/base/config/topic-configs.ts'
import { crc32c } from '../../../src/base/lib/crc32c.ts'
import { RECORDS_WITH_INVALID_TIMESTAMP, RECORDS_WITHOUT_KEY } from '../../../src/base/model/append-results.ts'
import { ANONYMOUS } from '../../../src/base/model/caller.ts'
import { Codec } from '../../../src/base/model/codec.ts'
import { ConnectionUse } from '../../../src/base/model/connection-use.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import {
  type ProduceRequest,
  ProduceResponse,
  readProduceResponse,
} from '../../../src/base/wire/generated/00-produce.ts'
import { Reader } from '../../../src/base/wire/reader.ts'
import { LOG_APPEND_TIME, setBatchAttributes } from '../../../src/base/wire/record-batch.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import type { BrokersImage } from '../../../src/cluster/metadata/brokers.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import type { PartitionImage } from '../../../src/cluster/metadata/topics.ts'
import { noQuotas } from '../../../src/cluster/quota/quotas.ts'
import { type Authorizer, allowAll } from '../../../src/cluster/security/authorizer.ts'
import { ProduceCall, type ProduceContext, ProduceMessages } from '../../../src/server/api/00-produce.ts'
import type { Call } from '../../../src/server/api/call.ts'
import { CallPool } from '../../../src/server/api/call-pool.ts'
import { Gate } from '../../../src/server/api/gate.ts'
import { type PartitionRoute, Routes } from '../../../src/storage/shard-storage/routes.ts'
import { brokerRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { rows } from '../../kit/client.ts'
import { Strict } from './strict-authorizer.ts'

const VERSION = 9
const BY_ID = 13
const RECORDS_BYTES = 100

interface Append {
  call: ProduceCall
  rowIndex: number
  partition: string
  length: number
}

/** Topics t1 and t2 with three partitions each; t2-3 has its leader elsewhere. */
class World implements ProduceContext {
  readonly routes = new Routes(2)
  readonly brokers: BrokersImage
  readonly isLeaseExpired = () => false
  readonly isCandidate = ({ leader }: PartitionImage) => leader === 1
  authorizer: Authorizer = allowAll
  throttleTimeMs = 0
  /** The arena that holds the records of a request, from offset 0. */
  arena = arenaOf(new Uint8Array(1 << 16))
  readonly appends: Append[] = []
  readonly ready: Call[] = []
  /** All calls share these, as those of a shard do. */
  readonly messages = new ProduceMessages()
  readonly pool: CallPool<ProduceCall> = new CallPool(
    () =>
      new ProduceCall(
        this.pool,
        new Gate(this.authorizer, { ...noQuotas, throttleTimeMs: () => this.throttleTimeMs }),
        this.messages,
      ),
    {
      callsMax: 10,
      bytesMax: 1 << 20,
    },
  )
  /** Completes an append before it returns. */
  isQuick = false
  readonly configs = new Map<string, string>()

  constructor() {
    const image = new MetadataImage()
    const records = [1, 2].flatMap((id) => [topicRecord(`t${id}`, id), ...[0, 1, 2].map((p) => partitionRecord(id, p))])
    const elsewhere = [brokerRecord(9, { rack: 'r9' }), partitionRecord(2, 3, { leader: 9, leaderEpoch: 4 })]
    image.apply({ offset: 1, epoch: 1, records: [...records, ...elsewhere] })
    this.brokers = image.brokers
    for (const topic of image.topics.all()) {
      this.routes.addTopic(topic)
      for (let partition = 0; partition < topic.partitions.length; partition++)
        this.routes.addPartition(topic, partition)
    }
  }

  readonly requestPolicies = []
  readonly screens = []

  settingsOf(): TopicSettings {
    return topicSettings(this.configs, () => undefined)
  }

  append(
    call: ProduceCall,
    rowIndex: number,
    { topic, partition }: PartitionRoute,
    _offset: number,
    length: number,
  ): void {
    const appends = { call, rowIndex, partition: `${topic.image.name}-${partition}`, length }
    this.appends.push(appends)
    if (this.isQuick) this.complete(appends, 7)
  }

  complete({ call, rowIndex }: Append, baseOffset: number, error: number = ErrorCode.None, appendTimeMs = -1): void {
    call.onAppended(rowIndex, error, baseOffset, appendTimeMs, 0)
  }

  start(partitions: readonly string[], { acks = -1, version = VERSION, bytes = RECORDS_BYTES } = {}): ProduceCall {
    const call = this.pool.take()
    call.apiVersion = version
    call.caller = { principal: ANONYMOUS, clientId: '', clientHost: '', listenerName: 'PLAINTEXT' }
    call.owner = {
      id: 1,
      use: new ConnectionUse(),
      pin: () => {},
      ownSession: () => {},
      onReady: (ready) => this.ready.push(ready),
    }
    fill(call.request, partitions, acks, bytes)
    call.start(this)
    return call
  }
}

function arenaOf(bytes: Uint8Array) {
  return { bytes, view: new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength) }
}

/** A name is `topic-partition`. With `topic-` the topic has no partitions, and with `topic-0,1` it has two. */
function fill(request: ProduceRequest, partitions: readonly string[], acks: number, bytes: number): void {
  request.reset()
  request.acks = acks
  for (const name of partitions) {
    const dash = name.indexOf('-')
    const topic = name.slice(0, dash)
    const data = request.topicData.add()
    data.name = topic
    data.topicId = uuid(Number(topic.slice(1)))
    for (const index of name.slice(dash + 1).match(/[^,]+/g) ?? []) {
      const partition = data.partitionData.add()
      partition.index = Number(index)
      partition.recordsOffset = 0
      partition.recordsLength = bytes
    }
  }
}

function responseOf(call: ProduceCall): ProduceResponse {
  const writer = new Writer()
  call.encode(writer)
  const bytes = writer.written()
  const reader = new Reader()
  reader.reset(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0, bytes.length, 1 << 20)
  return readProduceResponse(reader, call.apiVersion, new ProduceResponse())
}

/** `topic-partition error offset`, in response order. */
function resultsOf(call: ProduceCall): string[] {
  const response = responseOf(call)
  const lines: string[] = []
  for (let t = 0; t < response.responses.count; t++) {
    const topic = response.responses.at(t)
    for (let p = 0; p < topic.partitionResponses.count; p++) {
      const { index, errorCode, baseOffset } = topic.partitionResponses.at(p)
      lines.push(`${call.apiVersion >= BY_ID ? topic.topicId : topic.name}-${index} ${errorCode} ${baseOffset}`)
    }
  }
  return lines
}

/** For each partition: the error, the indexes of invalid records, and the message. */
function recordErrorsOf(call: ProduceCall): [number, number[], string | null][] {
  const { responses } = responseOf(call)
  const resultsOf: [number, number[], string | null][] = []
  for (let t = 0; t < responses.count; t++) {
    const { partitionResponses } = responses.at(t)
    for (let p = 0; p < partitionResponses.count; p++) {
      const { errorCode, recordErrors, errorMessage } = partitionResponses.at(p)
      const indexes = Array.from({ length: recordErrors.count }, (_, i) => recordErrors.at(i).batchIndex)
      resultsOf.push([errorCode, indexes, errorMessage])
    }
  }
  return resultsOf
}

function batchOfKeys(keys: readonly (string | null)[]): Uint8Array {
  const builder = new RecordBatchBuilder(crc32c).begin()
  for (const key of keys) builder.add({ timestampMs: 0, key: key === null ? null : Buffer.from(key), value: null })
  return builder.finish()
}

describe('a produce request', () => {
  test('appends to the topics that the caller may write to; the others are denied, even unknown ones', () => {
    const world = new World()
    world.isQuick = true
    world.authorizer = new Strict('Write Topic t1')
    const { TopicAuthorizationFailed: denied, UnknownTopicId } = ErrorCode
    expect(resultsOf(world.start(['t1-0', 't2-0', 't3-0']))).toEqual([
      't1-0 0 7',
      `t2-0 ${denied} -1`,
      `t3-0 ${denied} -1`,
    ])
    const byId = resultsOf(world.start(['t2-0', 't3-0'], { version: BY_ID }))
    expect(byId).toEqual([`${uuid(2)}-0 ${denied} -1`, `${uuid(3)}-0 ${UnknownTopicId} -1`])
  })

  test('gets its results in request order, whatever order its appends complete in', () => {
    const world = new World()
    const call = world.start(['t1-2', 't2-0', 't1-1'])
    expect(world.appends.map(({ partition, length }) => `${partition} ${length}`)).toEqual([
      't1-2 100',
      't2-0 100',
      't1-1 100',
    ])
    world.complete(world.appends[2]!, 30)
    world.complete(world.appends[0]!, 10)
    expect(world.ready).toEqual([])
    world.complete(world.appends[1]!, 20)
    expect(world.ready).toEqual([call])
    expect(resultsOf(call)).toEqual(['t1-2 0 10', 't2-0 0 20', 't1-1 0 30'])
  })

  test('is ready once, even if every append completes before the next starts', () => {
    const world = new World()
    world.isQuick = true
    const call = world.start(['t1-0', 't1-1', 't2-2'])
    expect(world.appends.length).toBe(3)
    expect(world.ready).toEqual([call])
    expect(resultsOf(call)).toEqual(['t1-0 0 7', 't1-1 0 7', 't2-2 0 7'])
  })

  test('without partitions completes at once', () => {
    const world = new World()
    expect(world.ready).toEqual([world.start([])])
  })

  test('rejects invalid partitions and appends the rest', () => {
    const world = new World()
    const call = world.start(['t9-0', 't1-7', 't2-3', 't1-0', 't1--1'])
    expect(world.appends.map(({ partition }) => partition)).toEqual(['t1-0'])
    world.complete(world.appends[0]!, 5)
    expect(resultsOf(call)).toEqual([
      `t9-0 ${ErrorCode.UnknownTopicOrPartition} -1`,
      `t1-7 ${ErrorCode.UnknownTopicOrPartition} -1`,
      `t2-3 ${ErrorCode.NotLeaderOrFollower} -1`,
      't1-0 0 5',
      `t1--1 ${ErrorCode.UnknownTopicOrPartition} -1`,
    ])
  })

  test('on the wrong broker gets the current leader and its endpoint, from v10 on', () => {
    const world = new World()
    const leaderOf = (call: ProduceCall) => {
      const { responses, nodeEndpoints } = responseOf(call)
      const { leaderId, leaderEpoch } = responses.at(0).partitionResponses.at(0).currentLeader
      return [leaderId, leaderEpoch, ...Array.from({ length: nodeEndpoints.count }, (_, i) => nodeEndpoints.at(i))]
    }
    const node = { nodeId: 9, host: 'host9', port: 9092, rack: 'r9' }
    for (const version of [10, 13]) expect(leaderOf(world.start(['t2-3', 't2-3'], { version }))).toEqual([9, 4, node])
    expect(leaderOf(world.start(['t2-3'], { version: 9 }))).toEqual([-1, -1])
    world.brokers.setFenced(9, 19, true)
    expect(leaderOf(world.start(['t2-3'], { version: 13 }))).toEqual([9, 4])

    // The shard that owns the partition saw the leader change first.
    const late = world.start(['t1-0', 't1-1'], { version: 13 })
    world.complete(world.appends[1]!, 5)
    world.complete(world.appends[0]!, -1, ErrorCode.NotLeaderOrFollower)
    expect(leaderOf(late)).toEqual([1, 0])
  })

  test('by topic id finds the topic, and reports an unknown id', () => {
    const world = new World()
    const call = world.start(['t1-1', 't9-0'], { version: BY_ID })
    expect(world.appends.map(({ partition }) => partition)).toEqual(['t1-1'])
    world.complete(world.appends[0]!, 3)
    expect(resultsOf(call)).toEqual([`${uuid(1)}-1 0 3`, `${uuid(9)}-0 ${ErrorCode.UnknownTopicId} -1`])
  })

  test('with invalid acks, or without records, appends nothing', () => {
    const world = new World()
    expect(resultsOf(world.start(['t1-0'], { acks: 2 }))).toEqual([`t1-0 ${ErrorCode.InvalidRequiredAcks} -1`])
    expect(resultsOf(world.start(['t1-0'], { bytes: 0 }))).toEqual([`t1-0 ${ErrorCode.InvalidRecord} -1`])
    expect(world.appends).toEqual([])
  })

  test('gets no offset for a batch that the log rejected', () => {
    const world = new World()
    const call = world.start(['t1-0'])
    world.complete(world.appends[0]!, 12, ErrorCode.OutOfOrderSequenceNumber)
    expect(resultsOf(call)).toEqual([`t1-0 ${ErrorCode.OutOfOrderSequenceNumber} -1`])
  })

  test('with records that lack a key gets their indexes, from v8 on', () => {
    const world = new World()
    const batch = batchOfKeys(['a', null, '', null])
    world.arena = arenaOf(batch)
    for (const version of [7, 8, 9, 13]) {
      world.appends.length = 0
      const call = world.start(['t1-0', 't1-1', 't2-2'], { version, bytes: batch.length })
      // The appends complete out of request order.
      world.complete(world.appends[2]!, -1, RECORDS_WITHOUT_KEY)
      world.complete(world.appends[0]!, -1, RECORDS_WITHOUT_KEY)
      world.complete(world.appends[1]!, 5)
      const resultsOf = recordErrorsOf(call)
      const expected = version >= 8 ? [1, 3] : []
      expect(resultsOf.map(([errorCode, indexes]) => [errorCode, indexes])).toEqual([
        [ErrorCode.InvalidRecord, expected],
        [ErrorCode.None, []],
        [ErrorCode.InvalidRecord, expected],
      ])
      expect(resultsOf.map(([, , message]) => message !== null)).toEqual([version >= 8, false, version >= 8])
      call.finish()
    }
  })

  test('gets a bounded number of record errors, over all its partitions', () => {
    const world = new World()
    const batch = batchOfKeys(new Array(700).fill(null))
    world.arena = arenaOf(batch)
    const call = world.start(['t1-0', 't1-1'], { bytes: batch.length })
    for (const appends of world.appends) world.complete(appends, -1, RECORDS_WITHOUT_KEY)
    expect(recordErrorsOf(call).map(([errorCode, indexes]) => [errorCode, indexes.length])).toEqual([
      [ErrorCode.InvalidRecord, 700],
      [ErrorCode.InvalidRecord, 324],
    ])
  })

  describe('reports records with an invalid timestamp', () => {
    const NOW = 1_000_000_000_000

    function rejected(batch: Uint8Array): [number, number[], string | null][] {
      world.arena = arenaOf(batch)
      world.appends.length = 0
      const call = world.start(['t1-0'], { bytes: batch.length })
      world.complete(world.appends[0]!, -1, RECORDS_WITH_INVALID_TIMESTAMP, NOW)
      expect(responseOf(call).responses.at(0).partitionResponses.at(0).logAppendTimeMs).toBe(-1)
      return recordErrorsOf(call)
    }

    const world = new World()
    const batchOfTimes = (times: readonly number[], options = {}) => {
      const builder = new RecordBatchBuilder(crc32c).begin(options)
      for (const timestampMs of times) builder.add({ timestampMs, value: null })
      return builder.finish()
    }

    test.each([
      [{ 'message.timestamp.after.max.ms': '10' }, [NOW, NOW + 11, NOW + 10, 5, NOW + 99], [1, 4]],
      [{ 'message.timestamp.before.max.ms': '10' }, [NOW - 10, NOW - 11, -1, NOW, 0], [1, 4]],
    ])('%j', (configs, times, indexes) => {
      world.configs.clear()
      for (const [name, value] of Object.entries(configs)) world.configs.set(name, value)
      expect(rejected(batchOfTimes(times))).toEqual([
        [ErrorCode.InvalidTimestamp, indexes, 'The batch has records with an invalid timestamp.'],
      ])
    })

    test('and those whose producer set LogAppendTime', () => {
      world.configs.clear()
      world.configs.set('message.timestamp.type', 'LogAppendTime')
      const batch = batchOfTimes([NOW, NOW])
      setBatchAttributes(arenaOf(batch).view, 0, LOG_APPEND_TIME)
      expect(rejected(batch)).toEqual([[ErrorCode.InvalidTimestamp, [0, 1], expect.any(String)]])
    })

    test('in a compressed batch too, unless it is large', () => {
      world.configs.clear()
      const late = NOW + 1e9
      const short = compressedBatch(batchOfTimes([NOW, late]), Codec.Zstd, crc32c)
      const long = compressedBatch(batchOfTimes(new Array(200_000).fill(late)), Codec.Zstd, crc32c)
      expect(rejected(short)).toEqual([[ErrorCode.InvalidTimestamp, [1], expect.any(String)]])
      expect(rejected(long)).toEqual([[ErrorCode.InvalidTimestamp, [], expect.any(String)]])
    })
  })

  test('with acks=0 gets no response; an error closes the connection', () => {
    const world = new World()
    const good = world.start(['t1-0'], { acks: 0 })
    world.complete(world.appends[0]!, 1)
    expect([good.isSilent, good.mustClose]).toEqual([true, false])
    const bad = world.start(['t1-0', 't9-0'], { acks: 0 })
    world.complete(world.appends[1]!, 2)
    expect([bad.isSilent, bad.mustClose]).toEqual([true, true])
    const appends = world.start(['t9-0'], { acks: 1 })
    expect([appends.isSilent, appends.mustClose]).toEqual([false, false])
  })

  test('starts clean when its call is reused', () => {
    const world = new World()
    const first = world.start(['t1-0', 't9-9'], { acks: 0 })
    world.complete(world.appends[0]!, 1)
    first.finish()
    const second = world.start(['t2-1'])
    expect(second).toBe(first)
    expect([second.isSilent, second.mustClose, second.isReady]).toEqual([false, false, false])
    world.complete(world.appends[1]!, 44)
    expect(resultsOf(second)).toEqual(['t2-1 0 44'])
  })
})

describe('calls that share their messages', () => {
  /** For each topic its name or id, and `partition error offset leader [invalid records]`. Then the endpoints. */
  function outlineOf(call: ProduceCall): (string | number)[][] {
    const { responses, nodeEndpoints } = responseOf(call)
    const topics = rows(responses).map(({ name, topicId, partitionResponses }) => [
      call.apiVersion >= BY_ID ? topicId : name,
      ...rows(partitionResponses).map(({ index, errorCode, baseOffset, currentLeader, recordErrors }) => {
        const invalid = rows(recordErrors).map(({ batchIndex }) => batchIndex)
        return `${index} ${errorCode} ${baseOffset} ${currentLeader.leaderId} [${invalid}]`
      }),
    ])
    return [...topics, rows(nodeEndpoints).map(({ nodeId }) => nodeId)]
  }

  test('keep their own results, in whatever order they complete and are encoded', () => {
    const world = new World()
    const { InvalidRecord, NotLeaderOrFollower } = ErrorCode
    const batch = batchOfKeys(['a', null, null])
    world.arena = arenaOf(batch)
    const keyless = world.start(['t1-0,1'], { version: 10, bytes: batch.length })
    const elsewhere = world.start(['t2-3,0'], { version: BY_ID, acks: 1, bytes: 1 })
    const twice = world.start(['t2-', 't1-2', 't9-', 't1-2,0', 't2-'], { version: 10, bytes: 2 })
    const silent = world.start(['t2-1'], { acks: 0, bytes: 3 })
    expect([keyless, elsewhere, twice, silent].map(({ acks }) => acks)).toEqual([-1, 1, -1, 0])

    for (const index of [5, 2, 1, 6, 3, 4]) world.complete(world.appends[index]!, 10 * index)
    world.complete(world.appends[0]!, -1, RECORDS_WITHOUT_KEY)
    expect(world.ready).toEqual([elsewhere, silent, twice, keyless])
    const expected = new Map([
      [keyless, [['t1', `0 ${InvalidRecord} -1 -1 [1,2]`, '1 0 10 -1 []'], []]],
      [elsewhere, [[uuid(2), `3 ${NotLeaderOrFollower} -1 9 []`, '0 0 20 -1 []'], [9]]],
      [twice, [['t2'], ['t1', '2 0 30 -1 []'], ['t9'], ['t1', '2 0 40 -1 []', '0 0 50 -1 []'], ['t2'], []]],
    ])
    // Each call is encoded after each other one.
    for (const call of [keyless, elsewhere, twice, keyless, twice, elsewhere, keyless])
      expect(outlineOf(call)).toEqual(expected.get(call))
  })

  test('leave no error, leader or empty topic to the next use of a call', () => {
    const world = new World()
    const batch = batchOfKeys([null])
    world.arena = arenaOf(batch)
    const first = world.start(['t1-0', 't2-3', 't1-'], { version: 10, bytes: batch.length })
    world.complete(world.appends[0]!, -1, RECORDS_WITHOUT_KEY)
    expect(recordErrorsOf(first)[0]).toEqual([ErrorCode.InvalidRecord, [0], expect.any(String)])
    first.finish()

    const second = world.start(['t1-0,1,2'], { version: 10 })
    expect(second).toBe(first)
    const error = ErrorCode.OutOfOrderSequenceNumber
    for (const append of world.appends.slice(1)) world.complete(append, -1, error)
    expect(outlineOf(second)).toEqual([['t1', ...[0, 1, 2].map((index) => `${index} ${error} -1 -1 []`)], []])
    expect(recordErrorsOf(second).map(([, , message]) => message)).toEqual([null, null, null])
  })
})

test('the response has the throttle time that the gate gives', () => {
  const throttled = new World()
  throttled.throttleTimeMs = 250
  expect(responseOf(throttled.start(['t9-0'])).throttleTimeMs).toBe(250)
})
