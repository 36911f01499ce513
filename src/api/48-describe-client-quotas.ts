// DescribeClientQuotas (key 48), versions 0-1: no client is limited, so none has a quota. Those that Apache Kafka had stored in
// this directory stay there for it.
import { Operation } from '../security/authorizer.ts'
import {
  type DescribeClientQuotasResponse,
  describeClientQuotasCodec,
} from '../wire/generated/48-describe-client-quotas.ts'
import { defineShardApi } from './define-api.ts'
import { errorFields } from './errors.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'

export const describeClientQuotas = defineShardApi(
  describeClientQuotasCodec,
  (_request, context): DescribeClientQuotasResponse => {
    const isAllowed = isClusterAllowed(context, Operation.DescribeConfigs)
    return { throttleTimeMs: 0, ...errorFields(isAllowed ? null : clusterDenied), entries: isAllowed ? [] : null }
  },
)
