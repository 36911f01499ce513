// Responds to a request that comes in the middle of a SASL login, before its connection is closed.
//
// kafkajs and others take the challenge that rejects an OAUTHBEARER token for a success, and go on with Metadata or
// ApiVersions. They report ILLEGAL_SASL_STATE, whereas they would retry a closed connection in silence.
import { OPERATIONS_OMITTED } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { metadataCodec } from '../../base/wire/generated/03-metadata.ts'
import { apiVersionsCodec } from '../../base/wire/generated/18-api-versions.ts'
import type { Reader } from '../../base/wire/reader.ts'
import type { Writer } from '../../base/wire/writer.ts'
import { withoutPartitions } from './03-metadata.ts'
import { emptyResponse } from './18-api-versions.ts'

const errorCode = ErrorCode.IllegalSaslState

/** Returns null for an API with which no client begins. The response says nothing about the cluster. */
export function interruptedLoginResponse(
  apiKey: number,
  apiVersion: number,
  reader: Reader,
): ((writer: Writer) => void) | null {
  if (apiKey === apiVersionsCodec.key)
    return (writer) => apiVersionsCodec.writeResponse(writer, apiVersion, emptyResponse(errorCode))
  if (apiKey !== metadataCodec.key) return null
  const { topics } = metadataCodec.readRequest(reader, apiVersion)
  const response = {
    errorCode,
    brokers: [],
    clusterId: null,
    controllerId: -1,
    clusterAuthorizedOperations: OPERATIONS_OMITTED,
    topics: (topics ?? []).map(({ name, topicId }) => withoutPartitions(errorCode, name ?? '', topicId)),
  }
  return (writer) => metadataCodec.writeResponse(writer, apiVersion, response)
}
