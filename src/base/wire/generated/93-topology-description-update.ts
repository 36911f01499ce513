// Generated from schema/93-topology-description-update.schema by scripts/generate-codecs.mjs: change that.
// StreamsGroupTopologyDescriptionUpdate (KIP-1331): a member sends the graph of its processors.

import { codecOf, type Unthrottled } from '../codec.ts'
import { type Reader, readItems } from '../reader.ts'
import type { Writer } from '../writer.ts'

export const streamsGroupTopologyDescriptionUpdateApi = {
  key: 93, name: 'StreamsGroupTopologyDescriptionUpdate', minVersion: 0, maxVersion: 0, flexibleFrom: 0,
  write: writeStreamsGroupTopologyDescriptionUpdateRequest, read: readStreamsGroupTopologyDescriptionUpdateResponse,
} as const
export const streamsGroupTopologyDescriptionUpdateCodec = /* @__PURE__ */ codecOf(
  streamsGroupTopologyDescriptionUpdateApi,
  readStreamsGroupTopologyDescriptionUpdateRequest,
  writeStreamsGroupTopologyDescriptionUpdateResponse,
)

export interface StreamsGroupTopologyDescriptionUpdateRequest {
  groupId: string
  memberId: string
  topologyEpoch: number
  topologyDescription: TopologyDescription
}

export function readStreamsGroupTopologyDescriptionUpdateRequest(
  reader: Reader,
  version: number,
): StreamsGroupTopologyDescriptionUpdateRequest {
  const into: StreamsGroupTopologyDescriptionUpdateRequest = {
    groupId: '',
    memberId: '',
    topologyEpoch: 0,
    topologyDescription: { subtopologies: [], globalStores: [] },
  }
  into.groupId = reader.readString(true)
  into.memberId = reader.readString(true)
  into.topologyEpoch = reader.readInt32()
  into.topologyDescription = readTopologyDescription(reader, version)
  reader.skipTaggedFields()
  return into
}

export function writeStreamsGroupTopologyDescriptionUpdateRequest(
  writer: Writer,
  version: number,
  value: StreamsGroupTopologyDescriptionUpdateRequest,
): void {
  writer.writeString(value.groupId, true)
  writer.writeString(value.memberId, true)
  writer.writeInt32(value.topologyEpoch)
  writeTopologyDescription(writer, version, value.topologyDescription)
  writer.writeUnsignedVarint(0)
}

export interface TopologyDescription {
  subtopologies: TopologyDescriptionSubtopology[]
  globalStores: TopologyDescriptionGlobalStore[]
}

function readTopologyDescription(reader: Reader, version: number): TopologyDescription {
  const into: TopologyDescription = {
    subtopologies: [],
    globalStores: [],
  }
  into.subtopologies = readItems(
    reader,
    version,
    reader.readArrayCount(true, 3, 88),
    readTopologyDescriptionSubtopology,
  )
  into.globalStores = readItems(
    reader,
    version,
    reader.readArrayCount(true, 15, 392),
    readTopologyDescriptionGlobalStore,
  )
  reader.skipTaggedFields()
  return into
}

function writeTopologyDescription(writer: Writer, version: number, value: TopologyDescription): void {
  writer.writeArrayCount(value.subtopologies.length, true)
  for (const item of value.subtopologies) writeTopologyDescriptionSubtopology(writer, version, item)
  writer.writeArrayCount(value.globalStores.length, true)
  for (const item of value.globalStores) writeTopologyDescriptionGlobalStore(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface TopologyDescriptionSubtopology {
  subtopologyId: string
  nodes: TopologyDescriptionNode[]
}

function readTopologyDescriptionSubtopology(reader: Reader, version: number): TopologyDescriptionSubtopology {
  const into: TopologyDescriptionSubtopology = {
    subtopologyId: '',
    nodes: [],
  }
  into.subtopologyId = reader.readString(true)
  into.nodes = readItems(reader, version, reader.readArrayCount(true, 7, 184), readTopologyDescriptionNode)
  reader.skipTaggedFields()
  return into
}

function writeTopologyDescriptionSubtopology(
  writer: Writer,
  version: number,
  value: TopologyDescriptionSubtopology,
): void {
  writer.writeString(value.subtopologyId, true)
  writer.writeArrayCount(value.nodes.length, true)
  for (const item of value.nodes) writeTopologyDescriptionNode(writer, version, item)
  writer.writeUnsignedVarint(0)
}

export interface TopologyDescriptionNode {
  name: string
  nodeType: number
  sourceTopics: string[]
  sinkTopic: string | null
  stores: string[]
  successors: string[]
}

function readTopologyDescriptionNode(reader: Reader, _version: number): TopologyDescriptionNode {
  const into: TopologyDescriptionNode = {
    name: '',
    nodeType: 0,
    sourceTopics: [],
    sinkTopic: null,
    stores: [],
    successors: [],
  }
  into.name = reader.readString(true)
  into.nodeType = reader.readInt8()
  into.sourceTopics = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.sinkTopic = reader.readNullableString(true)
  into.stores = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  into.successors = reader.readStrings(reader.readArrayCount(true, 1, 16), true)
  reader.skipTaggedFields()
  return into
}

function writeTopologyDescriptionNode(writer: Writer, _version: number, value: TopologyDescriptionNode): void {
  writer.writeString(value.name, true)
  writer.writeInt8(value.nodeType)
  writer.writeArrayCount(value.sourceTopics.length, true)
  writer.writeStrings(value.sourceTopics, true)
  writer.writeNullableString(value.sinkTopic, true)
  writer.writeArrayCount(value.stores.length, true)
  writer.writeStrings(value.stores, true)
  writer.writeArrayCount(value.successors.length, true)
  writer.writeStrings(value.successors, true)
  writer.writeUnsignedVarint(0)
}

export interface TopologyDescriptionGlobalStore {
  source: TopologyDescriptionNode
  processor: TopologyDescriptionNode
}

function readTopologyDescriptionGlobalStore(reader: Reader, version: number): TopologyDescriptionGlobalStore {
  const into: TopologyDescriptionGlobalStore = {
    source: { name: '', nodeType: 0, sourceTopics: [], sinkTopic: null, stores: [], successors: [] },
    processor: { name: '', nodeType: 0, sourceTopics: [], sinkTopic: null, stores: [], successors: [] },
  }
  into.source = readTopologyDescriptionNode(reader, version)
  into.processor = readTopologyDescriptionNode(reader, version)
  reader.skipTaggedFields()
  return into
}

function writeTopologyDescriptionGlobalStore(
  writer: Writer,
  version: number,
  value: TopologyDescriptionGlobalStore,
): void {
  writeTopologyDescriptionNode(writer, version, value.source)
  writeTopologyDescriptionNode(writer, version, value.processor)
  writer.writeUnsignedVarint(0)
}

export interface StreamsGroupTopologyDescriptionUpdateResponse {
  throttleTimeMs: number
  errorCode: number
  errorMessage: string | null
}

export function readStreamsGroupTopologyDescriptionUpdateResponse(
  reader: Reader,
  _version: number,
): StreamsGroupTopologyDescriptionUpdateResponse {
  const into: StreamsGroupTopologyDescriptionUpdateResponse = {
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: '',
  }
  const { view } = reader
  const at = reader.take(6)
  into.throttleTimeMs = view.getInt32(at)
  into.errorCode = view.getInt16(at + 4)
  into.errorMessage = reader.readNullableString(true)
  reader.skipTaggedFields()
  return into
}

export function writeStreamsGroupTopologyDescriptionUpdateResponse(
  writer: Writer,
  _version: number,
  value: Unthrottled<StreamsGroupTopologyDescriptionUpdateResponse> & Partial<StreamsGroupTopologyDescriptionUpdateResponse>,
): void {
  const at = writer.reserve(6)
  writer.view.setInt32(at, value.throttleTimeMs ?? 0)
  writer.view.setInt16(at + 4, value.errorCode)
  writer.writeNullableString(value.errorMessage, true)
  if (value.errorCode !== 0) writer.noteError(value.errorCode)
  writer.writeUnsignedVarint(0)
}
