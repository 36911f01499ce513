// Generated from schema/62-broker-registration.schema by scripts/generate-codecs.mjs: change that.
// BrokerRegistration: a starting broker registers with the controller.
//
// v1 migration from ZooKeeper   v2 log directories   v3 previous broker epoch   v4 features from level 0 on
//
// The last three fields are between nodes of millrace only: Apache Kafka skips tags that it does not know.

import { ZERO_UUID } from '../../model/uuid.ts'
import { getInt64, setInt64 } from '../../lib/int64.ts'
import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const brokerRegistrationApi = {
  key: 62, name: 'BrokerRegistration', minVersion: 0, maxVersion: 4, flexibleFrom: 0,
  write: writeBrokerRegistrationRequest, read: readBrokerRegistrationResponse,
} as const
export const brokerRegistrationCodec = /* @__PURE__ */ codecOf(
  brokerRegistrationApi,
  readBrokerRegistrationRequest,
  writeBrokerRegistrationResponse,
)

export interface BrokerRegistrationRequest {
  brokerId: number
  clusterId: string
  incarnationId: string
  listeners: Listener[]
  features: Feature[]
  rack: string | null
  isMigratingZkBroker: boolean
  logDirs: string[]
  previousBrokerEpoch: number
  incompleteBrokerEpoch: number
  unprovenTopics: string[]
  idleRuns: string[]
  knowsMirrors?: boolean
}

export function readBrokerRegistrationRequest(reader: Reader, version: number): BrokerRegistrationRequest {
  const into: BrokerRegistrationRequest = {
    brokerId: 0,
    clusterId: '',
    incarnationId: ZERO_UUID,
    listeners: [],
    features: [],
    rack: '',
    isMigratingZkBroker: false,
    logDirs: [],
    previousBrokerEpoch: -1,
    incompleteBrokerEpoch: -1,
    unprovenTopics: [],
    idleRuns: [],
  }
  const { view } = reader
  into.brokerId = reader.readInt32()
  into.clusterId = reader.readString(true)
  into.incarnationId = reader.readUuid()
  into.listeners = readItems(reader, version, reader.readArrayCount(true, 7, 72), readListener)
  into.features = readItems(reader, version, reader.readArrayCount(true, 6, 64), readFeature)
  into.rack = reader.readNullableString(true)
  if (version >= 1) into.isMigratingZkBroker = reader.readBool()
  if (version >= 2) into.logDirs = reader.readUuids(reader.readArrayCount(true, 16, 16))
  if (version >= 3) {
    const at = reader.take(8)
    into.previousBrokerEpoch = getInt64(view, at)
  }
  for (let tags = reader.readTagCount(); tags > 0; tags--) {
    const tag = reader.readUnsignedVarint()
    const tagEnd = reader.readTagEnd()
    if (tag === 10000 && version >= 3) {
      const at = reader.take(8)
      into.incompleteBrokerEpoch = getInt64(view, at)
    } else if (tag === 10001 && version >= 3) {
      into.unprovenTopics = reader.readUuids(reader.readArrayCount(true, 16, 16))
    } else if (tag === 10002 && version >= 3) {
      into.idleRuns = reader.readUuids(reader.readArrayCount(true, 16, 16))
    } else if (tag === 10003 && version >= 3) {
      into.knowsMirrors = reader.readBool()
    } else reader.position = tagEnd
    reader.endTag(tagEnd)
  }
  return into
}

export function writeBrokerRegistrationRequest(
  writer: Writer,
  version: number,
  value: BrokerRegistrationRequest,
): void {
  writer.writeInt32(value.brokerId)
  writer.writeString(value.clusterId, true)
  writer.writeUuid(value.incarnationId)
  writer.writeArrayCount(value.listeners.length, true)
  for (const item of value.listeners) writeListener(writer, version, item)
  writer.writeArrayCount(value.features.length, true)
  for (const item of value.features) writeFeature(writer, version, item)
  writer.writeNullableString(value.rack, true)
  if (version >= 1) writer.writeBool(value.isMigratingZkBroker)
  if (version >= 2) {
    writer.writeArrayCount(value.logDirs.length, true)
    writer.writeUuids(value.logDirs)
  }
  if (version >= 3) {
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.previousBrokerEpoch)
  }
  const tagsMark = writer.beginTags()
  let tags = 0
  if (version >= 3 && value.incompleteBrokerEpoch !== -1) {
    const mark = writer.beginTag(10000)
    const at = writer.reserve(8)
    setInt64(writer.view, at, value.incompleteBrokerEpoch)
    writer.endTag(mark)
    tags++
  }
  if (version >= 3 && value.unprovenTopics.length > 0) {
    const mark = writer.beginTag(10001)
    writer.writeArrayCount(value.unprovenTopics.length, true)
    writer.writeUuids(value.unprovenTopics)
    writer.endTag(mark)
    tags++
  }
  if (version >= 3 && value.idleRuns.length > 0) {
    const mark = writer.beginTag(10002)
    writer.writeArrayCount(value.idleRuns.length, true)
    writer.writeUuids(value.idleRuns)
    writer.endTag(mark)
    tags++
  }
  if (version >= 3 && value.knowsMirrors !== undefined) {
    const mark = writer.beginTag(10003)
    writer.writeBool(value.knowsMirrors)
    writer.endTag(mark)
    tags++
  }
  writer.endTags(tagsMark, tags)
}

export interface Listener {
  name: string
  host: string
  port: number
  securityProtocol: number
}

function readListener(reader: Reader, _version: number): Listener {
  const into: Listener = {
    name: '',
    host: '',
    port: 0,
    securityProtocol: 0,
  }
  const { view } = reader
  into.name = reader.readString(true)
  into.host = reader.readString(true)
  const at = reader.take(4)
  into.port = view.getUint16(at)
  into.securityProtocol = view.getInt16(at + 2)
  reader.skipTaggedFields()
  return into
}

function writeListener(writer: Writer, _version: number, value: Listener): void {
  writer.writeString(value.name, true)
  writer.writeString(value.host, true)
  const at = writer.reserve(4)
  writer.view.setUint16(at, value.port)
  writer.view.setInt16(at + 2, value.securityProtocol)
  writer.writeUnsignedVarint(0)
}

export interface Feature {
  name: string
  minSupportedVersion: number
  maxSupportedVersion: number
}

function readFeature(reader: Reader, _version: number): Feature {
  const into: Feature = {
    name: '',
    minSupportedVersion: 0,
    maxSupportedVersion: 0,
  }
  const { view } = reader
  into.name = reader.readString(true)
  const at = reader.take(4)
  into.minSupportedVersion = view.getInt16(at)
  into.maxSupportedVersion = view.getInt16(at + 2)
  reader.skipTaggedFields()
  return into
}

function writeFeature(writer: Writer, _version: number, value: Feature): void {
  writer.writeString(value.name, true)
  const at = writer.reserve(4)
  writer.view.setInt16(at, value.minSupportedVersion)
  writer.view.setInt16(at + 2, value.maxSupportedVersion)
  writer.writeUnsignedVarint(0)
}

export interface BrokerRegistrationResponse {
  throttleTimeMs: number
  errorCode: number
  brokerEpoch: number
}

export function readBrokerRegistrationResponse(reader: Reader, _version: number): BrokerRegistrationResponse {
  const into: BrokerRegistrationResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    brokerEpoch: -1,
  }
  const { view } = reader
  const at = reader.take(14)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.brokerEpoch = getInt64(view, at + 6)
  reader.skipTaggedFields()
  return into
}

export function writeBrokerRegistrationResponse(
  writer: Writer,
  _version: number,
  value: Unthrottled<BrokerRegistrationResponse> & Partial<BrokerRegistrationResponse>,
): void {
  const at = writer.reserve(14)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  setInt64(writer.view, at + 6, value.brokerEpoch)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
