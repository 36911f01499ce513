// Generated from schema/share-state-records.schema by scripts/generate-codecs.mjs: change that.
// Records of __share_group_state, as Kafka's share coordinators write them.
//
// A key begins with an int16 that is 0 for a snapshot and 1 for an update, a value with its version. Both keys have the
// same fields. A snapshot's null value is a tombstone.
//
// The tags from 10000 on are millrace's own. A state that is too large for a snapshot is stored anew as updates, which
// then have the snapshot's `stateEpoch` and `createTimestamp`. `logEpoch` is the leader epoch of the log to which the
// offsets refer. `leaderEpoch` cannot tell that, since Kafka sets it to 0 at an initialization.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export interface ShareSnapshotKey {
  groupId: string
  topicId: string
  partition: number
}

export function readShareSnapshotKey(reader: Reader, _version: number): ShareSnapshotKey {
  const into: ShareSnapshotKey = {
    groupId: '',
    topicId: ZERO_UUID,
    partition: 0,
  }
  into.groupId = reader.readString(false)
  into.topicId = reader.readUuid()
  into.partition = reader.readInt32()
  return into
}

export function writeShareSnapshotKey(writer: Writer, _version: number, value: ShareSnapshotKey): void {
  writer.writeString(value.groupId, false)
  writer.writeUuid(value.topicId)
  writer.writeInt32(value.partition)
}

export interface ShareSnapshotValue {
  snapshotEpoch: number
  stateEpoch: number
  leaderEpoch: number
  startOffset: number
  deliveryCompleteCount: number
  createTimestamp: number
  writeTimestamp: number
  stateBatches: SnapshotBatch[]
  logEpoch: number
}

export function readShareSnapshotValue(reader: Reader, version: number): ShareSnapshotValue {
  const into: ShareSnapshotValue = {
    snapshotEpoch: 0,
    stateEpoch: 0,
    leaderEpoch: 0,
    startOffset: 0,
    deliveryCompleteCount: -1,
    createTimestamp: 0,
    writeTimestamp: 0,
    stateBatches: [],
    logEpoch: -1,
  }
  const { view } = reader
  const at = reader.take(36)
  into.snapshotEpoch = view.getInt32(at)
  into.stateEpoch = view.getInt32(at + 4)
  into.leaderEpoch = view.getInt32(at + 8)
  into.startOffset = getInt64(view, at + 12)
  into.createTimestamp = getInt64(view, at + 20)
  into.writeTimestamp = getInt64(view, at + 28)
  into.stateBatches = readItems(reader, version, reader.readArrayCount(true, 20, 128), readSnapshotBatch)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0) {
      into.deliveryCompleteCount = reader.readInt32()
    } else if (tag === 10002) {
      into.logEpoch = reader.readInt32()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeShareSnapshotValue(writer: Writer, version: number, value: ShareSnapshotValue): void {
  const at = writer.reserve(36)
  writer.view.setInt32(at, value.snapshotEpoch)
  writer.view.setInt32(at + 4, value.stateEpoch)
  writer.view.setInt32(at + 8, value.leaderEpoch)
  setInt64(writer.view, at + 12, value.startOffset)
  setInt64(writer.view, at + 20, value.createTimestamp)
  setInt64(writer.view, at + 28, value.writeTimestamp)
  writer.writeArrayCount(value.stateBatches.length, true)
  for (const item of value.stateBatches) writeSnapshotBatch(writer, version, item)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.deliveryCompleteCount !== -1) {
    const mark = writer.beginTag(0)
    writer.writeInt32(value.deliveryCompleteCount)
    writer.endTag(mark)
    tags++
  }
  if (value.logEpoch !== -1) {
    const mark = writer.beginTag(10002)
    writer.writeInt32(value.logEpoch)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface SnapshotBatch {
  firstOffset: number
  lastOffset: number
  deliveryState: number
  deliveryCount: number
  retryAtMs: number
}

function readSnapshotBatch(reader: Reader, _version: number): SnapshotBatch {
  const into: SnapshotBatch = {
    firstOffset: 0,
    lastOffset: 0,
    deliveryState: 0,
    deliveryCount: 0,
    retryAtMs: 0,
  }
  const { view } = reader
  const at = reader.take(19)
  into.firstOffset = getInt64(view, at)
  into.lastOffset = getInt64(view, at + 8)
  into.deliveryState = view.getInt8(at + 16)
  into.deliveryCount = view.getInt16(at + 17)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      const at = reader.take(8)
      into.retryAtMs = getInt64(view, at)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeSnapshotBatch(writer: Writer, _version: number, value: SnapshotBatch): void {
  const at = writer.reserve(19)
  setInt64(writer.view, at, value.firstOffset)
  setInt64(writer.view, at + 8, value.lastOffset)
  writer.view.setInt8(at + 16, value.deliveryState)
  writer.view.setInt16(at + 17, value.deliveryCount)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.retryAtMs !== 0) {
    const mark = writer.beginTag(10000)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.retryAtMs)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface ShareUpdateValue {
  snapshotEpoch: number
  leaderEpoch: number
  startOffset: number
  deliveryCompleteCount: number
  stateBatches: UpdateBatch[]
  stateEpoch: number
  createTimestamp: number
  logEpoch: number
}

export function readShareUpdateValue(reader: Reader, version: number): ShareUpdateValue {
  const into: ShareUpdateValue = {
    snapshotEpoch: 0,
    leaderEpoch: 0,
    startOffset: 0,
    deliveryCompleteCount: -1,
    stateBatches: [],
    stateEpoch: -1,
    createTimestamp: -1,
    logEpoch: -1,
  }
  const { view } = reader
  const at = reader.take(16)
  into.snapshotEpoch = view.getInt32(at)
  into.leaderEpoch = view.getInt32(at + 4)
  into.startOffset = getInt64(view, at + 8)
  into.stateBatches = readItems(reader, version, reader.readArrayCount(true, 20, 128), readUpdateBatch)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 0) {
      into.deliveryCompleteCount = reader.readInt32()
    } else if (tag === 10000) {
      into.stateEpoch = reader.readInt32()
    } else if (tag === 10001) {
      const at = reader.take(8)
      into.createTimestamp = getInt64(view, at)
    } else if (tag === 10002) {
      into.logEpoch = reader.readInt32()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeShareUpdateValue(writer: Writer, version: number, value: ShareUpdateValue): void {
  const at = writer.reserve(16)
  writer.view.setInt32(at, value.snapshotEpoch)
  writer.view.setInt32(at + 4, value.leaderEpoch)
  setInt64(writer.view, at + 8, value.startOffset)
  writer.writeArrayCount(value.stateBatches.length, true)
  for (const item of value.stateBatches) writeUpdateBatch(writer, version, item)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.deliveryCompleteCount !== -1) {
    const mark = writer.beginTag(0)
    writer.writeInt32(value.deliveryCompleteCount)
    writer.endTag(mark)
    tags++
  }
  if (value.stateEpoch !== -1) {
    const mark = writer.beginTag(10000)
    writer.writeInt32(value.stateEpoch)
    writer.endTag(mark)
    tags++
  }
  if (value.createTimestamp !== -1) {
    const mark = writer.beginTag(10001)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.createTimestamp)
    writer.endTag(mark)
    tags++
  }
  if (value.logEpoch !== -1) {
    const mark = writer.beginTag(10002)
    writer.writeInt32(value.logEpoch)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface UpdateBatch {
  firstOffset: number
  lastOffset: number
  deliveryState: number
  deliveryCount: number
  retryAtMs: number
}

function readUpdateBatch(reader: Reader, _version: number): UpdateBatch {
  const into: UpdateBatch = {
    firstOffset: 0,
    lastOffset: 0,
    deliveryState: 0,
    deliveryCount: 0,
    retryAtMs: 0,
  }
  const { view } = reader
  const at = reader.take(19)
  into.firstOffset = getInt64(view, at)
  into.lastOffset = getInt64(view, at + 8)
  into.deliveryState = view.getInt8(at + 16)
  into.deliveryCount = view.getInt16(at + 17)
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000) {
      const at = reader.take(8)
      into.retryAtMs = getInt64(view, at)
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

function writeUpdateBatch(writer: Writer, _version: number, value: UpdateBatch): void {
  const at = writer.reserve(19)
  setInt64(writer.view, at, value.firstOffset)
  setInt64(writer.view, at + 8, value.lastOffset)
  writer.view.setInt8(at + 16, value.deliveryState)
  writer.view.setInt16(at + 17, value.deliveryCount)
  const tagsMark = writer.beginTags()
  let tags = 0
  if (value.retryAtMs !== 0) {
    const mark = writer.beginTag(10000)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.retryAtMs)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}
