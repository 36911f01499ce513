// Generated from schema/35-describe-log-dirs.schema by scripts/generate-codecs.mjs: change that.
// DescribeLogDirs: the log directories, the space on their disks, and the size of each partition.
//
// v2 flexible   v3 top-level error   v4 total and usable bytes   v5 cordoned directories
//
// The tags from 10000 on are millrace's own. With `onlyLoad` it returns the broker's traffic counters.
// With `probe` it says whether the broker's store has that object, which `millrace tier restore` has just written.
// `tiers` has the state of tiered storage.
// `queueNotices` says what holds up share groups, and what they have lost.
// With `onlyConnections` it returns the busiest connections, and how many there are.
// `mirrorQuery` and `mirrorResult` are JSON: see features/mirror/model/mirror.ts.
// `metadataNotices` names the stored ACLs and configs that the broker does not understand.

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const describeLogDirsApi = {
  key: 35, name: 'DescribeLogDirs', minVersion: 1, maxVersion: 5, flexibleFrom: 2,
  write: writeDescribeLogDirsRequest, read: readDescribeLogDirsResponse,
} as const
export const describeLogDirsCodec = /* @__PURE__ */ codecOf(
  describeLogDirsApi,
  readDescribeLogDirsRequest,
  writeDescribeLogDirsResponse,
)

export interface DescribeLogDirsRequest {
  topics: DescribableLogDirTopic[] | null
  onlyLoad: boolean
  probe?: string
  onlyConnections?: boolean
  mirrorQuery?: Uint8Array
}

export function readDescribeLogDirsRequest(reader: Reader, version: number): DescribeLogDirsRequest {
  const flexible = version >= 2
  const into: DescribeLogDirsRequest = {
    topics: [],
    onlyLoad: false,
  }
  const topicsCount = reader.readNullableArrayCount(flexible, 3, 88)
  into.topics = topicsCount < 0 ? null : readItems(reader, version, topicsCount, readDescribableLogDirTopic)
  if (flexible) {
    for (let tags = reader.readTagCount(); tags > 0; tags--) {
      const tag = reader.readUnsignedVarint()
      const tagEnd = reader.readTagEnd()
      if (tag === 10000) {
        into.onlyLoad = reader.readBool()
      } else if (tag === 10010) {
        into.probe = reader.readString(true)
      } else if (tag === 10013) {
        into.onlyConnections = reader.readBool()
      } else if (tag === 10015) {
        into.mirrorQuery = reader.readBytes(true)
      } else reader.position = tagEnd
      reader.endTag(tagEnd)
    }
  }
  return into
}

export function writeDescribeLogDirsRequest(writer: Writer, version: number, value: DescribeLogDirsRequest): void {
  const flexible = version >= 2
  writer.writeNullableArrayCount(value.topics === null ? -1 : value.topics.length, flexible)
  if (value.topics !== null) {
    for (const item of value.topics) writeDescribableLogDirTopic(writer, version, item)
  }
  if (flexible) {
    const tagsMark = writer.beginTags()
    let tags = 0
    if (value.onlyLoad) {
      const mark = writer.beginTag(10000)
      writer.writeBool(value.onlyLoad)
      writer.endTag(mark)
      tags++
    }
    if (value.probe !== undefined) {
      const mark = writer.beginTag(10010)
      writer.writeString(value.probe, true)
      writer.endTag(mark)
      tags++
    }
    if (value.onlyConnections !== undefined) {
      const mark = writer.beginTag(10013)
      writer.writeBool(value.onlyConnections)
      writer.endTag(mark)
      tags++
    }
    if (value.mirrorQuery !== undefined) {
      const mark = writer.beginTag(10015)
      writer.writeBytes(value.mirrorQuery, true)
      writer.endTag(mark)
      tags++
    }
    writer.endTags(tagsMark, tags)
  }
}

export interface DescribableLogDirTopic {
  topic: string
  partitions: number[]
}

function readDescribableLogDirTopic(reader: Reader, version: number): DescribableLogDirTopic {
  const flexible = version >= 2
  const into: DescribableLogDirTopic = {
    topic: '',
    partitions: [],
  }
  into.topic = reader.readString(flexible)
  into.partitions = reader.readInt32s(reader.readArrayCount(flexible, 4, 104))
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeDescribableLogDirTopic(writer: Writer, version: number, value: DescribableLogDirTopic): void {
  const flexible = version >= 2
  writer.writeString(value.topic, flexible)
  writer.writeArrayCount(value.partitions.length, flexible)
  writer.writeInt32s(value.partitions)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DescribeLogDirsResponse {
  throttleTimeMs: number
  errorCode: number
  results: DescribeLogDirsResult[]
  loads: BrokerLoad[] | null
  tiers: BrokerTier[] | null
  seesProbe?: boolean
  tierAdvice?: string[]
  queueNotices: string[]
  connectionCount?: number
  connections?: ListedConnection[]
  mirrorResult?: Uint8Array
  hasMirrors?: boolean
  metadataNotices?: string[]
}

export function readDescribeLogDirsResponse(reader: Reader, version: number): DescribeLogDirsResponse {
  const flexible = version >= 2
  const into: DescribeLogDirsResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    results: [],
    loads: null,
    tiers: null,
    queueNotices: [],
  }
  into.throttleTimeMs = reader.readInt32()
  if (version >= 3) into.errorCode = reader.readInt16()
  into.results = readItems(reader, version, reader.readArrayCount(flexible, 5, 152), readDescribeLogDirsResult)
  if (flexible) {
    for (let tags = reader.readTagCount(); tags > 0; tags--) {
      const tag = reader.readUnsignedVarint()
      const tagEnd = reader.readTagEnd()
      if (tag === 10000) {
        const loadsCount = reader.readNullableArrayCount(true, 47, 248)
        into.loads = loadsCount < 0 ? null : readItems(reader, version, loadsCount, readBrokerLoad)
      } else if (tag === 10001) {
        const tiersCount = reader.readNullableArrayCount(true, 31, 136)
        into.tiers = tiersCount < 0 ? null : readItems(reader, version, tiersCount, readBrokerTier)
      } else if (tag === 10010) {
        into.seesProbe = reader.readBool()
      } else if (tag === 10011) {
        into.tierAdvice = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
      } else if (tag === 10012) {
        into.queueNotices = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
      } else if (tag === 10013) {
        into.connectionCount = reader.readInt32()
      } else if (tag === 10014) {
        into.connections = readItems(reader, version, reader.readArrayCount(true, 38, 176), readListedConnection)
      } else if (tag === 10015) {
        into.mirrorResult = reader.readBytes(true)
      } else if (tag === 10016) {
        into.hasMirrors = reader.readBool()
      } else if (tag === 10044) {
        into.metadataNotices = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
      } else reader.position = tagEnd
      reader.endTag(tagEnd)
    }
  }
  return into
}

export function writeDescribeLogDirsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<DescribeLogDirsResponse> & Partial<DescribeLogDirsResponse>,
): void {
  const flexible = version >= 2
  writer.writeInt32(value.throttleTimeMs ?? 0)
  if (version >= 3) {
    writer.writeInt16(value.errorCode)
    if (value.errorCode !== 0) writer.noteError(value.errorCode)
  }
  writer.writeArrayCount(value.results.length, flexible)
  for (const item of value.results) writeDescribeLogDirsResult(writer, version, item)
  if (flexible) {
    const tagsMark = writer.beginTags()
    let tags = 0
    if (value.loads !== null) {
      const mark = writer.beginTag(10000)
      writer.writeNullableArrayCount(value.loads === null ? -1 : value.loads.length, true)
      if (value.loads !== null) {
        for (const item of value.loads) writeBrokerLoad(writer, version, item)
      }
      writer.endTag(mark)
      tags++
    }
    if (value.tiers !== null) {
      const mark = writer.beginTag(10001)
      writer.writeNullableArrayCount(value.tiers === null ? -1 : value.tiers.length, true)
      if (value.tiers !== null) {
        for (const item of value.tiers) writeBrokerTier(writer, version, item)
      }
      writer.endTag(mark)
      tags++
    }
    if (value.seesProbe !== undefined) {
      const mark = writer.beginTag(10010)
      writer.writeBool(value.seesProbe)
      writer.endTag(mark)
      tags++
    }
    if (value.tierAdvice !== undefined) {
      const mark = writer.beginTag(10011)
      writer.writeArrayCount(value.tierAdvice.length, true)
      writer.writeStrings(value.tierAdvice, true)
      writer.endTag(mark)
      tags++
    }
    if (value.queueNotices.length > 0) {
      const mark = writer.beginTag(10012)
      writer.writeArrayCount(value.queueNotices.length, true)
      writer.writeStrings(value.queueNotices, true)
      writer.endTag(mark)
      tags++
    }
    if (value.connectionCount !== undefined) {
      const mark = writer.beginTag(10013)
      writer.writeInt32(value.connectionCount)
      writer.endTag(mark)
      tags++
    }
    if (value.connections !== undefined) {
      const mark = writer.beginTag(10014)
      writer.writeArrayCount(value.connections.length, true)
      for (const item of value.connections) writeListedConnection(writer, version, item)
      writer.endTag(mark)
      tags++
    }
    if (value.mirrorResult !== undefined) {
      const mark = writer.beginTag(10015)
      writer.writeBytes(value.mirrorResult, true)
      writer.endTag(mark)
      tags++
    }
    if (value.hasMirrors !== undefined) {
      const mark = writer.beginTag(10016)
      writer.writeBool(value.hasMirrors)
      writer.endTag(mark)
      tags++
    }
    if (value.metadataNotices !== undefined) {
      const mark = writer.beginTag(10044)
      writer.writeArrayCount(value.metadataNotices.length, true)
      writer.writeStrings(value.metadataNotices, true)
      writer.endTag(mark)
      tags++
    }
    writer.endTags(tagsMark, tags)
  }
}

export interface DescribeLogDirsResult {
  errorCode: number
  logDir: string
  topics: DescribeLogDirsTopic[]
  totalBytes: number
  usableBytes: number
  isCordoned: boolean
}

function readDescribeLogDirsResult(reader: Reader, version: number): DescribeLogDirsResult {
  const flexible = version >= 2
  const into: DescribeLogDirsResult = {
    errorCode: 0,
    logDir: '',
    topics: [],
    totalBytes: -1,
    usableBytes: -1,
    isCordoned: false,
  }
  const { view } = reader
  into.errorCode = reader.readInt16()
  into.logDir = reader.readString(flexible)
  into.topics = readItems(reader, version, reader.readArrayCount(flexible, 3, 88), readDescribeLogDirsTopic)
  if (version >= 4) {
    const at = reader.take(16)
    into.totalBytes = getInt64(view, at)
    into.usableBytes = getInt64(view, at + 8)
  }
  if (version >= 5) into.isCordoned = reader.readBool()
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeDescribeLogDirsResult(writer: Writer, version: number, value: DescribeLogDirsResult): void {
  const flexible = version >= 2
  writer.writeInt16(value.errorCode)
  writer.writeString(value.logDir, flexible)
  writer.writeArrayCount(value.topics.length, flexible)
  for (const item of value.topics) writeDescribeLogDirsTopic(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  if (version >= 4) {
    const at = writer.reserve(16)
    setInt64(writer.view, at, value.totalBytes)
    setInt64(writer.view, at + 8, value.usableBytes)
  }
  if (version >= 5) writer.writeBool(value.isCordoned)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DescribeLogDirsTopic {
  name: string
  partitions: DescribeLogDirsPartition[]
}

function readDescribeLogDirsTopic(reader: Reader, version: number): DescribeLogDirsTopic {
  const flexible = version >= 2
  const into: DescribeLogDirsTopic = {
    name: '',
    partitions: [],
  }
  into.name = reader.readString(flexible)
  into.partitions = readItems(reader, version, reader.readArrayCount(flexible, 21, 104), readDescribeLogDirsPartition)
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeDescribeLogDirsTopic(writer: Writer, version: number, value: DescribeLogDirsTopic): void {
  const flexible = version >= 2
  writer.writeString(value.name, flexible)
  writer.writeArrayCount(value.partitions.length, flexible)
  for (const item of value.partitions) writeDescribeLogDirsPartition(writer, version, item)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface DescribeLogDirsPartition {
  partitionIndex: number
  partitionSize: number
  offsetLag: number
  isFutureKey: boolean
}

function readDescribeLogDirsPartition(reader: Reader, version: number): DescribeLogDirsPartition {
  const flexible = version >= 2
  const into: DescribeLogDirsPartition = {
    partitionIndex: 0,
    partitionSize: 0,
    offsetLag: 0,
    isFutureKey: false,
  }
  const { view } = reader
  const at = reader.take(21)
  into.partitionIndex = view.getInt32(at)
  into.partitionSize = getInt64(view, at + 4)
  into.offsetLag = getInt64(view, at + 12)
  into.isFutureKey = view.getInt8(at + 20) !== 0
  if (flexible) reader.skipTaggedFields()
  return into
}

function writeDescribeLogDirsPartition(writer: Writer, version: number, value: DescribeLogDirsPartition): void {
  const flexible = version >= 2
  const at = writer.reserve(21)
  writer.view.setInt32(at, value.partitionIndex)
  setInt64(writer.view, at + 4, value.partitionSize)
  setInt64(writer.view, at + 12, value.offsetLag)
  writer.view.setInt8(at + 20, value.isFutureKey ? 1 : 0)
  if (flexible) writer.writeUnsignedVarint(0)
}

export interface BrokerLoad {
  startedAtMs: number
  atMs: number
  connections: number
  writtenBytes: number
  writtenRecords: number
  readBytes: number
  produces: number[]
  syncs: number[]
}

function readBrokerLoad(reader: Reader, _version: number): BrokerLoad {
  const into: BrokerLoad = {
    startedAtMs: 0,
    atMs: 0,
    connections: 0,
    writtenBytes: 0,
    writtenRecords: 0,
    readBytes: 0,
    produces: [],
    syncs: [],
  }
  const { view } = reader
  const at = reader.take(44)
  into.startedAtMs = view.getFloat64(at)
  into.atMs = view.getFloat64(at + 8)
  into.connections = view.getInt32(at + 16)
  into.writtenBytes = getInt64(view, at + 20)
  into.writtenRecords = getInt64(view, at + 28)
  into.readBytes = getInt64(view, at + 36)
  into.produces = reader.readInt64s(reader.readArrayCount(true, 8, 16))
  into.syncs = reader.readInt64s(reader.readArrayCount(true, 8, 16))
  reader.skipTaggedFields()
  return into
}

function writeBrokerLoad(writer: Writer, _version: number, value: BrokerLoad): void {
  const at = writer.reserve(44)
  writer.view.setFloat64(at, value.startedAtMs)
  writer.view.setFloat64(at + 8, value.atMs)
  writer.view.setInt32(at + 16, value.connections)
  setInt64(writer.view, at + 20, value.writtenBytes)
  setInt64(writer.view, at + 28, value.writtenRecords)
  setInt64(writer.view, at + 36, value.readBytes)
  writer.writeArrayCount(value.produces.length, true)
  writer.writeInt64s(value.produces)
  writer.writeArrayCount(value.syncs.length, true)
  writer.writeInt64s(value.syncs)
  writer.writeUnsignedVarint(0)
}

export interface BrokerTier {
  tieredBytes: number
  pendingBytes: number
  pendingMs: number
  failures: number
  problem: string | null
  waitsFor: string | null
}

function readBrokerTier(reader: Reader, _version: number): BrokerTier {
  const into: BrokerTier = {
    tieredBytes: 0,
    pendingBytes: 0,
    pendingMs: 0,
    failures: 0,
    problem: '',
    waitsFor: '',
  }
  const { view } = reader
  const at = reader.take(28)
  into.tieredBytes = getInt64(view, at)
  into.pendingBytes = getInt64(view, at + 8)
  into.pendingMs = getInt64(view, at + 16)
  into.failures = view.getInt32(at + 24)
  into.problem = reader.readNullableString(true)
  into.waitsFor = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

function writeBrokerTier(writer: Writer, _version: number, value: BrokerTier): void {
  const at = writer.reserve(28)
  setInt64(writer.view, at, value.tieredBytes)
  setInt64(writer.view, at + 8, value.pendingBytes)
  setInt64(writer.view, at + 16, value.pendingMs)
  writer.view.setInt32(at + 24, value.failures)
  writer.writeNullableString(value.problem, true)
  writer.writeNullableString(value.waitsFor, true)
  writer.writeUnsignedVarint(0)
}

export interface ListedConnection {
  peer: string
  listener: string
  principal: string
  clientId: string | null
  software: string | null
  requests: number
  receivedBytes: number
  sentBytes: number
  countedMs: number
}

function readListedConnection(reader: Reader, _version: number): ListedConnection {
  const into: ListedConnection = {
    peer: '',
    listener: '',
    principal: '',
    clientId: '',
    software: '',
    requests: 0,
    receivedBytes: 0,
    sentBytes: 0,
    countedMs: 0,
  }
  const { view } = reader
  into.peer = reader.readString(true)
  into.listener = reader.readString(true)
  into.principal = reader.readString(true)
  into.clientId = reader.readNullableString(true)
  into.software = reader.readNullableString(true)
  const at = reader.take(32)
  into.requests = getInt64(view, at)
  into.receivedBytes = getInt64(view, at + 8)
  into.sentBytes = getInt64(view, at + 16)
  into.countedMs = getInt64(view, at + 24)
  reader.skipTaggedFields()
  return into
}

function writeListedConnection(writer: Writer, _version: number, value: ListedConnection): void {
  writer.writeString(value.peer, true)
  writer.writeString(value.listener, true)
  writer.writeString(value.principal, true)
  writer.writeNullableString(value.clientId, true)
  writer.writeNullableString(value.software, true)
  const at = writer.reserve(32)
  setInt64(writer.view, at, value.requests)
  setInt64(writer.view, at + 8, value.receivedBytes)
  setInt64(writer.view, at + 16, value.sentBytes)
  setInt64(writer.view, at + 24, value.countedMs)
  writer.writeUnsignedVarint(0)
}
