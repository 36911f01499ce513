// DescribeClientQuotas (key 48), versions 0-1: the quotas of the entities that match a filter (KIP-546).

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { EntityType, type QuotaEntity } from '../../base/model/quota.ts'
import {
  type ComponentData,
  type DescribeClientQuotasRequest,
  describeClientQuotasCodec,
} from '../../base/wire/generated/48-describe-client-quotas.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { defineShardApi } from './define-api.ts'
import { errorFields } from './errors.ts'

/** A component matches one name, the default, or either. */
const MatchType = { Exact: 0, Default: 1, Any: 2 } as const

const errorResponse = (error: ApiError) => ({ ...errorFields(error), entries: null })

export const describeClientQuotas = defineShardApi(
  describeClientQuotasCodec,
  (request, { image }) => {
    const error = validateFilter(request.components)
    if (error !== null) return errorResponse(error)
    const entries = [...image.security.quotas.values()]
      .filter(({ entity }) => matches(entity, request))
      .map(({ entity, values }) => ({
        entity: [...entity],
        values: Array.from(values, ([key, value]) => ({ key, value })),
      }))
    return { ...errorFields(null), entries }
  },
  { clusterOperation: Operation.DescribeConfigs, errorResponse },
)

function matches(entity: QuotaEntity, { components, strict }: DescribeClientQuotasRequest): boolean {
  if (strict && entity.length !== components.length) return false
  return components.every(({ entityType, matchType, match }) =>
    entity.some((part) => part.entityType === entityType && (matchType === MatchType.Any || part.entityName === match)),
  )
}

function validateFilter(components: readonly ComponentData[]): ApiError | null {
  const invalid = (message: string) => ({ code: ErrorCode.InvalidRequest, message })
  const types = new Set<string>()
  for (const { entityType, matchType, match } of components) {
    if (entityType === '') return invalid('Invalid empty entity type.')
    if (types.has(entityType)) return invalid(`Entity type ${entityType} cannot appear more than once in the filter.`)
    types.add(entityType)
    if (!Object.values<string>(EntityType).includes(entityType)) {
      return { code: ErrorCode.UnsupportedVersion, message: `Unsupported entity type ${entityType}` }
    }
    if (!Object.values<number>(MatchType).includes(matchType)) return invalid(`Unknown match type ${matchType}`)
    if ((matchType === MatchType.Exact) !== (match !== null))
      return invalid('Only an exact match has a name, and it must have one.')
  }
  return types.has(EntityType.Ip) && types.size > 1
    ? invalid('An IP cannot be combined with a user or a client id.')
    : null
}
