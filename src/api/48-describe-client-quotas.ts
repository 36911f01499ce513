// DescribeClientQuotas (key 48), versions 0-1: always empty, because quotas are not enforced. Quotas that Apache Kafka
// stored in the metadata are kept for it.
import { Operation } from '../security/authorizer.ts'
import { describeClientQuotasCodec } from '../wire/generated/48-describe-client-quotas.ts'
import { defineShardApi } from './define-api.ts'
import { errorFields } from './errors.ts'

export const describeClientQuotas = defineShardApi(
  describeClientQuotasCodec,
  () => ({ ...errorFields(null), entries: [] }),
  {
    clusterOperation: Operation.DescribeConfigs,
    errorResponse: (error) => ({ ...errorFields(error), entries: null }),
  },
)
