// Generated from schema/46-list-partition-reassignments.schema by scripts/generate-codecs.mjs: change that.
// ListPartitionReassignments: the reassignments in progress.
//
// The tags from 10000 on are millrace's own. In the balancer's report, a figure of -1 is unknown.

import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const listPartitionReassignmentsApi = {
  key: 46, name: 'ListPartitionReassignments', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeListPartitionReassignmentsRequest, read: readListPartitionReassignmentsResponse,
} as const
export const listPartitionReassignmentsCodec = /* @__PURE__ */ codecOf(
  listPartitionReassignmentsApi,
  readListPartitionReassignmentsRequest,
  writeListPartitionReassignmentsResponse,
)

export interface ListPartitionReassignmentsRequest {
  timeoutMs: number
  topics: ListPartitionReassignmentsTopics[] | null
  withBalance?: boolean
}

export function readListPartitionReassignmentsRequest(
  reader: Reader,
  version: number,
): ListPartitionReassignmentsRequest {
  const into: ListPartitionReassignmentsRequest = {
    timeoutMs: 60000,
    topics: null,
  }
  into.timeoutMs = reader.readInt32()
  const topicsCount = reader.readNullableArrayCount(true, 3, 88)
  into.topics = topicsCount < 0 ? null : readItems(reader, version, topicsCount, readListPartitionReassignmentsTopics)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.withBalance = reader.readBool()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeListPartitionReassignmentsRequest(
  writer: Writer,
  version: number,
  value: ListPartitionReassignmentsRequest,
): void {
  writer.writeInt32(value.timeoutMs)
  writer.writeNullableArrayCount(value.topics === null ? -1 : value.topics.length, true)
  if (value.topics !== null) {
    for (const item of value.topics) writeListPartitionReassignmentsTopics(writer, version, item)
  }
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.withBalance !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeBool(value.withBalance)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface ListPartitionReassignmentsTopics {
  name: string
  partitionIndexes: number[]
}

function readListPartitionReassignmentsTopics(reader: Reader, _version: number): ListPartitionReassignmentsTopics {
  const into: ListPartitionReassignmentsTopics = {
    name: '',
    partitionIndexes: [],
  }
  into.name = reader.readString(true)
  into.partitionIndexes = reader.readInt32s(reader.readArrayCount(true, 4, 104))
  reader.skipTaggedFields()
  return into
}

function writeListPartitionReassignmentsTopics(
  writer: Writer,
  _version: number,
  value: ListPartitionReassignmentsTopics,
): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitionIndexes.length, true)
  writer.writeInt32s(value.partitionIndexes)
  writer.writeUnsignedVarint(0)
}

export interface ListPartitionReassignmentsResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
  topics: OngoingTopicReassignment[]
  balances?: BalanceReport[]
}

export function readListPartitionReassignmentsResponse(
  reader: Reader,
  version: number,
): ListPartitionReassignmentsResponse {
  const into: ListPartitionReassignmentsResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: '',
    topics: [],
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  into.topics = readItems(reader, version, reader.readArrayCount(true, 3, 88), readOngoingTopicReassignment)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.balances = readItems(reader, version, reader.readArrayCount(true, 15, 288), readBalanceReport)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeListPartitionReassignmentsResponse(
  writer: Writer,
  version: number,
  value: Unthrottled<ListPartitionReassignmentsResponse> & Partial<ListPartitionReassignmentsResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  writer.writeArrayCount(value.topics.length, true)
  for (const item of value.topics) writeOngoingTopicReassignment(writer, version, item)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.balances !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeArrayCount(value.balances.length, true)
    for (const item of value.balances) writeBalanceReport(writer, version, item)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface OngoingTopicReassignment {
  name: string
  partitions: OngoingPartitionReassignment[]
}

function readOngoingTopicReassignment(reader: Reader, version: number): OngoingTopicReassignment {
  const into: OngoingTopicReassignment = {
    name: '',
    partitions: [],
  }
  into.name = reader.readString(true)
  into.partitions = readItems(reader, version, reader.readArrayCount(true, 8, 168), readOngoingPartitionReassignment)
  reader.skipTaggedFields()
  return into
}

function writeOngoingTopicReassignment(writer: Writer, version: number, value: OngoingTopicReassignment): void {
  writer.writeString(value.name, true)
  writer.writeArrayCount(value.partitions.length, true)
  for (const item of value.partitions) writeOngoingPartitionReassignment(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface OngoingPartitionReassignment {
  partitionIndex: number
  replicas: number[]
  addingReplicas: number[]
  removingReplicas: number[]
}

function readOngoingPartitionReassignment(reader: Reader, _version: number): OngoingPartitionReassignment {
  const into: OngoingPartitionReassignment = {
    partitionIndex: 0,
    replicas: [],
    addingReplicas: [],
    removingReplicas: [],
  }
  into.partitionIndex = reader.readInt32()
  into.replicas = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  into.addingReplicas = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  into.removingReplicas = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  reader.skipTaggedFields()
  return into
}

function writeOngoingPartitionReassignment(
  writer: Writer,
  _version: number,
  value: OngoingPartitionReassignment,
): void {
  writer.writeInt32(value.partitionIndex)
  writer.writeArrayCount(value.replicas.length, true)
  writer.writeInt32s(value.replicas)
  writer.writeArrayCount(value.addingReplicas.length, true)
  writer.writeInt32s(value.addingReplicas)
  writer.writeArrayCount(value.removingReplicas.length, true)
  writer.writeInt32s(value.removingReplicas)
  writer.writeUnsignedVarint(0)
}

export interface BalanceReport {
  mode: string
  restraint: string | null
  runningCount: number
  waitingCount: number
  obstacles: string[]
  notices: string[]
  brokers: BalancedBroker[]
  moves: BalanceMove[]
  paused?: string
  idleMsMax?: number
  remainingBytes?: number
}

function readBalanceReport(reader: Reader, version: number): BalanceReport {
  const into: BalanceReport = {
    mode: '',
    restraint: '',
    runningCount: 0,
    waitingCount: 0,
    obstacles: [],
    notices: [],
    brokers: [],
    moves: [],
  }
  const { view } = reader
  into.mode = reader.readString(true)
  into.restraint = reader.readNullableString(true)
  const at = reader.take(8)
  into.runningCount = view.getInt32(at)
  into.waitingCount = view.getInt32(at + 4)
  into.obstacles = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.notices = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.brokers = readItems(reader, version, reader.readArrayCount(true, 43, 168), readBalancedBroker)
  into.moves = readItems(reader, version, reader.readArrayCount(true, 19, 224), readBalanceMove)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.paused = reader.readString(true)
    } else if (tag === 10001) {
      const at = reader.take(8)
      into.idleMsMax = getInt64(view, at)
    } else if (tag === 10002) {
      const at = reader.take(8)
      into.remainingBytes = getInt64(view, at)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeBalanceReport(writer: Writer, version: number, value: BalanceReport): void {
  writer.writeString(value.mode, true)
  writer.writeNullableString(value.restraint, true)
  const at = writer.reserve(8)
  writer.view.setInt32(at, value.runningCount)
  writer.view.setInt32(at + 4, value.waitingCount)
  writer.writeArrayCount(value.obstacles.length, true)
  writer.writeStrings(value.obstacles, true)
  writer.writeArrayCount(value.notices.length, true)
  writer.writeStrings(value.notices, true)
  writer.writeArrayCount(value.brokers.length, true)
  for (const item of value.brokers) writeBalancedBroker(writer, version, item)
  writer.writeArrayCount(value.moves.length, true)
  for (const item of value.moves) writeBalanceMove(writer, version, item)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.paused !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeString(value.paused, true)
    writer.endTag(mark)
    tags++
  }
  if (value.idleMsMax !== undefined) {
    const mark = writer.beginTag(10001)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.idleMsMax)
    writer.endTag(mark)
    tags++
  }
  if (value.remainingBytes !== undefined) {
    const mark = writer.beginTag(10002)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.remainingBytes)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface BalancedBroker {
  id: number
  rack: string | null
  state: string
  replicaCount: number
  leaderCount: number
  sizeBytes: number
  inRate: number
  outRate: number
  diskPercent: number
  refusal?: string
}

function readBalancedBroker(reader: Reader, _version: number): BalancedBroker {
  const into: BalancedBroker = {
    id: 0,
    rack: '',
    state: '',
    replicaCount: 0,
    leaderCount: 0,
    sizeBytes: 0,
    inRate: 0,
    outRate: 0,
    diskPercent: 0,
  }
  const { view } = reader
  into.id = reader.readInt32()
  into.rack = reader.readNullableString(true)
  into.state = reader.readString(true)
  const at = reader.take(36)
  into.replicaCount = view.getInt32(at)
  into.leaderCount = view.getInt32(at + 4)
  into.sizeBytes = getInt64(view, at + 8)
  into.inRate = getInt64(view, at + 16)
  into.outRate = getInt64(view, at + 24)
  into.diskPercent = view.getInt32(at + 32)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.refusal = reader.readString(true)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeBalancedBroker(writer: Writer, _version: number, value: BalancedBroker): void {
  writer.writeInt32(value.id)
  writer.writeNullableString(value.rack, true)
  writer.writeString(value.state, true)
  const at = writer.reserve(36)
  writer.view.setInt32(at, value.replicaCount)
  writer.view.setInt32(at + 4, value.leaderCount)
  setInt64(writer.view, at + 8, value.sizeBytes)
  setInt64(writer.view, at + 16, value.inRate)
  setInt64(writer.view, at + 24, value.outRate)
  writer.view.setInt32(at + 32, value.diskPercent)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.refusal !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeString(value.refusal, true)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface BalanceMove {
  topic: string
  partition: number
  kind: string
  from: number[]
  to: number[]
  sizeBytes: number
  state: string
  reason: string
  progress?: MoveProgress[]
}

function readBalanceMove(reader: Reader, version: number): BalanceMove {
  const into: BalanceMove = {
    topic: '',
    partition: 0,
    kind: '',
    from: [],
    to: [],
    sizeBytes: 0,
    state: '',
    reason: '',
  }
  const { view } = reader
  into.topic = reader.readString(true)
  into.partition = reader.readInt32()
  into.kind = reader.readString(true)
  into.from = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  into.to = reader.readInt32s(reader.readArrayCount(true, 4, 16))
  const at = reader.take(8)
  into.sizeBytes = getInt64(view, at)
  into.state = reader.readString(true)
  into.reason = reader.readString(true)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      into.progress = readItems(reader, version, reader.readArrayCount(true, 33, 136), readMoveProgress)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeBalanceMove(writer: Writer, version: number, value: BalanceMove): void {
  writer.writeString(value.topic, true)
  writer.writeInt32(value.partition)
  writer.writeString(value.kind, true)
  writer.writeArrayCount(value.from.length, true)
  writer.writeInt32s(value.from)
  writer.writeArrayCount(value.to.length, true)
  writer.writeInt32s(value.to)
  const at = writer.reserve(8)
  setInt64(writer.view, at, value.sizeBytes)
  writer.writeString(value.state, true)
  writer.writeString(value.reason, true)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.progress !== undefined) {
    const mark = writer.beginTag(10000)
    writer.writeArrayCount(value.progress.length, true)
    for (const item of value.progress) writeMoveProgress(writer, version, item)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface MoveProgress {
  copiedBytes: number
  bytesPerSecond: number
  ageMs: number
  idleMs: number
}

function readMoveProgress(reader: Reader, _version: number): MoveProgress {
  const into: MoveProgress = {
    copiedBytes: 0,
    bytesPerSecond: 0,
    ageMs: 0,
    idleMs: 0,
  }
  const { view } = reader
  const at = reader.take(32)
  into.copiedBytes = getInt64(view, at)
  into.bytesPerSecond = getInt64(view, at + 8)
  into.ageMs = getInt64(view, at + 16)
  into.idleMs = getInt64(view, at + 24)
  reader.skipTaggedFields()
  return into
}

function writeMoveProgress(writer: Writer, _version: number, value: MoveProgress): void {
  const at = writer.reserve(32)
  setInt64(writer.view, at, value.copiedBytes)
  setInt64(writer.view, at + 8, value.bytesPerSecond)
  setInt64(writer.view, at + 16, value.ageMs)
  setInt64(writer.view, at + 24, value.idleMs)
  writer.writeUnsignedVarint(0)
}
