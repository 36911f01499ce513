// Reads the effective configs of topics with DescribeConfigs, from a mirror's source or from the local cluster. Unlike
// the admin client, it also speaks version 0, so that it works with sources as old as Apache Kafka 0.11.
//
// Thread: the mirror's. topics.ts calls it in every *pass*, which is one round of copying all but records
// (pass-context.ts).

import { chunksOf } from '../../../base/lib/chunks.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { DEFAULT_CONFIG, DYNAMIC_TOPIC_CONFIG } from '../../../base/model/protocol-values.ts'
import type {
  DescribeConfigsRequest,
  DescribeConfigsResourceResult,
} from '../../../base/wire/generated/32-describe-configs.ts'
import type { Reader } from '../../../base/wire/reader.ts'
import type { Writer } from '../../../base/wire/writer.ts'
import { TOPIC as TOPIC_RESOURCE_TYPE } from '../../../client/admin/configs.ts'
import { describeStoredConfigs } from '../../../client/admin/stored-configs.ts'
import type { ClientApi } from '../../../client/apis.ts'
import { type Client, RefusedError } from '../../../client/client.ts'
import { NAMES_PER_REQUEST_MAX } from '../../../services/transfer/session.ts'
import type { Remarks } from './remarks.ts'

// The reader rejects an array whose count is too large for the response, by these two sizes of an element. The smallest
// element is a config with two empty strings and three booleans. The size in memory is an estimate.
const ELEMENT_ENCODED_BYTES_MIN = 7
const ELEMENT_DECODED_BYTES = 64

export interface DescribedConfig {
  readonly name: string
  readonly value: string | null
  /** The value is set on the topic itself, and is not a default of the brokers. */
  readonly isOverride: boolean
}

// These three types have the fields that all versions of the response share, as far as a mirror needs them.
type ResponseConfig = Pick<DescribeConfigsResourceResult, 'name' | 'value' | 'configSource'>

interface ResponseResource {
  readonly errorCode: number
  readonly resourceName: string
  readonly configs: readonly ResponseConfig[]
}

interface ConfigsResponse {
  readonly results: readonly ResponseResource[]
}

/**
 * Resolves to the configs by topic name. `callBroker` chooses the cluster: it runs its argument at one of the brokers.
 * A topic that has an error code is left out, and gets a *remark*, a line for the operator (remarks.ts). If a request
 * fails as a whole, the call rejects.
 */
export async function describeTopicConfigs(
  callBroker: (send: (broker: Client) => Promise<ConfigsResponse>) => Promise<ConfigsResponse>,
  topicNames: readonly string[],
  remarks: Remarks,
): Promise<Map<string, readonly DescribedConfig[]>> {
  const configsByTopic = new Map<string, readonly DescribedConfig[]>()

  for (const chunk of chunksOf(topicNames, NAMES_PER_REQUEST_MAX)) {
    const resources = chunk.map((resourceName) => ({
      resourceType: TOPIC_RESOURCE_TYPE,
      resourceName,
      configurationKeys: null,
    }))
    const request = { resources, includeSynonyms: false, includeDocumentation: false }
    const { results } = await callBroker((broker) => broker.request(describeConfigsOfAnyVersion, request))

    for (const { resourceName, errorCode, configs } of results) {
      if (errorCode === ErrorCode.None) configsByTopic.set(resourceName, configs.map(toDescribedConfig))
      else remarks.addError([resourceName], resourceName, new RefusedError(errorCode, 'DescribeConfigs has failed'))
    }
  }
  return configsByTopic
}

function toDescribedConfig({ name, value, configSource }: ResponseConfig): DescribedConfig {
  return { name, value, isOverride: configSource === DYNAMIC_TOPIC_CONFIG }
}

/** Apache Kafka before 1.1 has only version 0. The generated codecs lack that version, so it is written out below. */
const describeConfigsOfAnyVersion: ClientApi<DescribeConfigsRequest, ConfigsResponse> = {
  ...describeStoredConfigs,
  minVersion: 0,
  write(writer, version, request) {
    if (version > 0) describeStoredConfigs.write(writer, version, request)
    else writeRequestV0(writer, request)
  },
  read(reader, version) {
    return version > 0 ? describeStoredConfigs.read(reader, version) : readResponseV0(reader)
  },
}

// In the calls below, `false` selects the encoding of versions that are not flexible.

function writeRequestV0(writer: Writer, { resources }: DescribeConfigsRequest): void {
  writer.writeArrayCount(resources.length, false)
  for (const { resourceType, resourceName } of resources) {
    writer.writeInt8(resourceType)
    writer.writeString(resourceName, false)
    // A null array of config names asks for all configs.
    writer.writeNullableArrayCount(-1, false)
  }
}

function readResponseV0(reader: Reader): ConfigsResponse {
  // The throttle time is not needed.
  reader.readInt32()
  return { results: readArrayV0(reader, readResourceV0) }
}

function readResourceV0(reader: Reader): ResponseResource {
  const errorCode = reader.readInt16()
  // The error message and the resource type are not needed.
  reader.readNullableString(false)
  reader.readInt8()

  const resourceName = reader.readString(false)
  const configs = readArrayV0(reader, readConfigV0)
  return { errorCode, resourceName, configs }
}

function readConfigV0(reader: Reader): ResponseConfig {
  const name = reader.readString(false)
  const value = reader.readNullableString(false)
  // The three booleans are read_only, is_default and is_sensitive.
  const [, isDefault] = reader.readInt8s(3)
  return { name, value, configSource: isDefault ? DEFAULT_CONFIG : DYNAMIC_TOPIC_CONFIG }
}

function readArrayV0<Element>(reader: Reader, readElement: (reader: Reader) => Element): Element[] {
  const length = reader.readArrayCount(false, ELEMENT_ENCODED_BYTES_MIN, ELEMENT_DECODED_BYTES)
  return Array.from({ length }, () => readElement(reader))
}
