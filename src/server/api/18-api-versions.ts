// ApiVersions (key 18), versions 0-5: the supported APIs, versions and features. It is the first request of most
// clients, and the only one that may come in an unknown version: see `writeUnsupportedApiVersions`.
//
//   v3  flexible encoding, client software, features       v4  features whose lowest version is 0 are no longer left
//                                                          out
//   v5  the cluster and the node that the client expects (KIP-1242)
//
// The response header is never flexible (see responseHeaderVersion), so that a client can read it in any version.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { HANDSHAKE_TAGS } from '../../base/model/peers.ts'
import type { Unthrottled } from '../../base/wire/codec.ts'
import {
  type ApiVersionsRequest,
  type ApiVersionsResponse,
  apiVersionsCodec,
} from '../../base/wire/generated/18-api-versions.ts'
import type { Writer } from '../../base/wire/writer.ts'
import { KRAFT_FEATURE, registeredFeatures, servedFeatures } from '../../cluster/controller/feature-levels.ts'
import type { ImageView } from '../../cluster/metadata/image.ts'
import { type AdvertisedApi, defineShardApi, type ShardContext } from './define-api.ts'

const SOFTWARE_VERSION = 3
const SOFTWARE_CHARACTERS_MAX = 200
/** Older clients fail to decode a lowest version of 0 (KAFKA-17011). */
const ZERO_MIN_VERSION = 4

export type Features = Pick<ApiVersionsResponse, 'supportedFeatures' | 'finalizedFeaturesEpoch' | 'finalizedFeatures'>

export const apiVersions = defineShardApi(apiVersionsCodec, (request, context) => {
  const { apiVersion, advertisedApis, image } = context
  if (apiVersion >= SOFTWARE_VERSION && !isClientSoftware(request)) return emptyResponse(ErrorCode.InvalidRequest)
  const error = validateTarget(request, context)
  if (error !== ErrorCode.None) return emptyResponse(error)
  const response = apiVersionsResponse(apiVersion, advertisedApis, featuresOf(image, context.kraftVersion()))
  return request.clientSoftwareName === 'millrace' ? { ...response, ...HANDSHAKE_TAGS } : response
})

/** A controller has no image while it starts. */
export function featuresOf(image: ImageView | undefined, kraftVersion: number): Features {
  const levels = image === undefined ? [] : servedFeatures(image.features)
  if (kraftVersion > 0) levels.push([KRAFT_FEATURE, kraftVersion])
  return {
    supportedFeatures: [...registeredFeatures],
    finalizedFeaturesEpoch: image?.offset ?? -1,
    finalizedFeatures: levels.map(([name, level]) => ({ name, minVersionLevel: level, maxVersionLevel: level })),
  }
}

/**
 * Another node may have taken over the address in a client's metadata. As in Kafka, a controller listener does not
 * check that.
 */
function validateTarget({ clusterId, nodeId }: ApiVersionsRequest, self: ShardContext): ErrorCode {
  if ((clusterId === null) !== (nodeId === -1)) return ErrorCode.InvalidRequest
  const isRight = clusterId === null || (clusterId === self.clusterId && nodeId === self.nodeId)
  return isRight ? ErrorCode.None : ErrorCode.RebootstrapRequired
}

export function apiVersionsResponse(
  apiVersion: number,
  apis: readonly AdvertisedApi[],
  features: Features,
): Unthrottled<ApiVersionsResponse> {
  return {
    ...emptyResponse(ErrorCode.None),
    ...features,
    apiKeys: apis.map(({ key, minVersion, maxVersion }) => ({ apiKey: key, minVersion, maxVersion })),
    supportedFeatures: features.supportedFeatures.filter(
      ({ minVersion }) => minVersion > 0 || apiVersion >= ZERO_MIN_VERSION,
    ),
  }
}

/**
 * Responds to an unknown version, whose request is not parsed. Every client can read version 0, and learns which
 * version to send.
 */
export function writeUnsupportedApiVersions(writer: Writer): void {
  const { key: apiKey, minVersion, maxVersion } = apiVersionsCodec
  const apiKeys = [{ apiKey, minVersion, maxVersion }]
  apiVersionsCodec.writeResponse(writer, 0, { ...emptyResponse(ErrorCode.UnsupportedVersion), apiKeys })
}

/**
 * The client's software name and version (KIP-511), kept for the connection's log lines. Empty if missing, invalid or
 * too long.
 */
export function clientSoftware(apiVersion: number, request: ApiVersionsRequest): string {
  const { clientSoftwareName: name, clientSoftwareVersion: version } = request
  const isShort = name.length + version.length <= SOFTWARE_CHARACTERS_MAX
  return apiVersion >= SOFTWARE_VERSION && isShort && isClientSoftware(request) ? `${name} ${version}` : ''
}

/** Letters and digits, with dots and dashes between them. */
export function isClientSoftware({ clientSoftwareName, clientSoftwareVersion }: ApiVersionsRequest): boolean {
  const pattern = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/
  return pattern.test(clientSoftwareName) && pattern.test(clientSoftwareVersion)
}

export function emptyResponse(errorCode: ErrorCode): Unthrottled<ApiVersionsResponse> {
  return {
    errorCode,
    apiKeys: [],
    supportedFeatures: [],
    finalizedFeaturesEpoch: -1,
    finalizedFeatures: [],
    zkMigrationReady: false,
    judgesConditions: false,
  }
}
