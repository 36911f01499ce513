// ListConfigResources (key 74), versions 0-1: the resources that have configs. Runs on the connection's shard, from its
// image.
//
// A group or a subscription is listed if it has configs of its own. Each broker is also listed for its logger.
//
//   v0  client metrics subscriptions only       v1  any resource type; none means all

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { listConfigResourcesCodec } from '../../base/wire/generated/74-list-config-resources.ts'
import {
  RESOURCE_BROKER,
  RESOURCE_BROKER_LOGGER,
  RESOURCE_CLIENT_METRICS,
  RESOURCE_GROUP,
  RESOURCE_TOPIC,
} from '../../cluster/metadata/configs.ts'
import { defineShardApi } from './define-api.ts'

const ANY_TYPE_VERSION = 1

const knownTypes: ReadonlySet<number> = new Set([
  RESOURCE_TOPIC,
  RESOURCE_BROKER,
  RESOURCE_BROKER_LOGGER,
  RESOURCE_CLIENT_METRICS,
  RESOURCE_GROUP,
])

export const listConfigResources = defineShardApi(
  listConfigResourcesCodec,
  ({ resourceTypes }, context) => {
    const { image, apiVersion } = context
    const requested = apiVersion < ANY_TYPE_VERSION ? [RESOURCE_CLIENT_METRICS] : resourceTypes
    if (requested.some((type) => !knownTypes.has(type))) {
      return { errorCode: ErrorCode.UnsupportedVersion, configResources: [] }
    }
    const isRequested = (type: number) => requested.length === 0 || requested.includes(type)
    const brokers = [...image.brokers.all()].filter(({ fenced }) => !fenced)
    const ofBrokers = (resourceType: number) =>
      isRequested(resourceType) ? brokers.map(({ id }) => ({ resourceName: `${id}`, resourceType })) : []
    const topics = isRequested(RESOURCE_TOPIC) ? [...image.topics.all()] : []
    const named = [...image.configs.all()].filter(
      ({ type }) => (type === RESOURCE_GROUP || type === RESOURCE_CLIENT_METRICS) && isRequested(type),
    )
    return {
      errorCode: ErrorCode.None,
      configResources: [
        ...ofBrokers(RESOURCE_BROKER),
        ...ofBrokers(RESOURCE_BROKER_LOGGER),
        ...topics.map(({ name }) => ({ resourceName: name, resourceType: RESOURCE_TOPIC })),
        ...named.map(({ name, type }) => ({ resourceName: name, resourceType: type })),
      ],
    }
  },
  {
    clusterOperation: Operation.DescribeConfigs,
    errorResponse: ({ code }) => ({ errorCode: code, configResources: [] }),
  },
)
