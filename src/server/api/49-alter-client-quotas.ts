// AlterClientQuotas (key 49), versions 0-1. Runs on the control thread, and responds when the change is committed.
import { Operation } from '../../base/model/acl.ts'
import { alterClientQuotasCodec } from '../../base/wire/generated/49-alter-client-quotas.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

export const alterClientQuotas = defineControlApi(
  alterClientQuotasCodec,
  async (request, { submit }) => {
    const results = await submit('alter-client-quotas', request)
    return { entries: results.map(({ entity, error }) => ({ ...errorFields(error), entity: [...entity] })) }
  },
  {
    clusterOperation: Operation.AlterConfigs,
    errorResponse: (error, { entries }) => ({
      entries: entries.map(({ entity }) => ({ ...errorFields(error), entity })),
    }),
  },
)
