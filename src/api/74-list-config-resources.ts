// ListConfigResources (key 74), versions 0-1: what DescribeConfigs may be asked of. Runs on the shard, from its image.
//
// Loggers, subscriptions to client metrics and groups may be asked for: there are none that have configs.
//
//   v0  subscriptions to client metrics only       v1  any kind; without one, all
import { RESOURCE_BROKER, RESOURCE_CLIENT_METRICS, RESOURCE_GROUP, RESOURCE_TOPIC } from '../metadata/configs.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { listConfigResourcesCodec } from '../wire/generated/74-list-config-resources.ts'
import { defineShardApi } from './define-api.ts'

const RESOURCE_BROKER_LOGGER = 8
const ANY_KIND_VERSION = 1

const kinds: ReadonlySet<number> = new Set([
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
    const asked = apiVersion < ANY_KIND_VERSION ? [RESOURCE_CLIENT_METRICS] : resourceTypes
    if (asked.some((type) => !kinds.has(type))) {
      return { errorCode: ErrorCode.UnsupportedVersion, configResources: [] }
    }
    const isAsked = (type: number) => asked.length === 0 || asked.includes(type)
    const brokers = isAsked(RESOURCE_BROKER) ? [...image.brokers.all()].filter(({ fenced }) => !fenced) : []
    const topics = isAsked(RESOURCE_TOPIC) ? [...image.topics.all()] : []
    return {
      errorCode: ErrorCode.None,
      configResources: [
        ...brokers.map(({ id }) => ({ resourceName: `${id}`, resourceType: RESOURCE_BROKER })),
        ...topics.map(({ name }) => ({ resourceName: name, resourceType: RESOURCE_TOPIC })),
      ],
    }
  },
  {
    clusterOperation: Operation.DescribeConfigs,
    errorResponse: ({ error }) => ({ errorCode: error, configResources: [] }),
  },
)
