// Says in a few words what an admin request asks to change, for the audit log. No summary has a secret or a config's
// value.
import { formatAcl } from '../../base/model/acl.ts'
import { formatEntity } from '../../base/model/quota.ts'
import type { Codec } from '../../base/wire/codec.ts'
import { createTopicsCodec } from '../../base/wire/generated/19-create-topics.ts'
import { deleteTopicsCodec } from '../../base/wire/generated/20-delete-topics.ts'
import { createAclsCodec } from '../../base/wire/generated/30-create-acls.ts'
import { deleteAclsCodec } from '../../base/wire/generated/31-delete-acls.ts'
import { alterConfigsCodec } from '../../base/wire/generated/33-alter-configs.ts'
import { createPartitionsCodec } from '../../base/wire/generated/37-create-partitions.ts'
import { createDelegationTokenCodec } from '../../base/wire/generated/38-create-delegation-token.ts'
import { incrementalAlterConfigsCodec } from '../../base/wire/generated/44-incremental-alter-configs.ts'
import { alterClientQuotasCodec } from '../../base/wire/generated/49-alter-client-quotas.ts'
import { alterUserScramCredentialsCodec } from '../../base/wire/generated/51-alter-user-scram-credentials.ts'
import { configsTunnelOf } from './api-feature.ts'
import { summarizeControllerCall } from './controller-calls.ts'
import type { ControlContext } from './define-api.ts'

type Features = ControlContext['features']
type Summary = (request: never, response: never, features: Features) => readonly string[] | null

function summary<Request, Response>(
  { key }: Codec<Request, Response>,
  of: (request: Request, response: Response, features: Features) => readonly string[] | null,
): [number, Summary] {
  return [key, of]
}

function configs({
  resources,
}: {
  resources: readonly { resourceName: string; configs: readonly { name: string }[] }[]
}): string[] {
  return resources.map(({ resourceName, configs }) => `${resourceName}: ${configs.map(({ name }) => name).join(', ')}`)
}

const SUMMARIES: ReadonlyMap<number, Summary> = new Map([
  summary(createTopicsCodec, ({ topics }) => topics.map(({ name }) => name)),
  summary(deleteTopicsCodec, (_, { responses }) => responses.map(({ name, topicId }) => name ?? topicId)),
  summary(createPartitionsCodec, ({ topics }) => topics.map(({ name, count }) => `${name}: ${count} partitions`)),
  summary(alterConfigsCodec, configs),
  summary(incrementalAlterConfigsCodec, (request, { responses }, features) => {
    if (request.call) return summarizeControllerCall(request.call, features)
    const tunnel = configsTunnelOf(request, features)
    return tunnel ? responses.map(({ resourceName }) => `${resourceName}: ${tunnel.summary}`) : configs(request)
  }),
  summary(createAclsCodec, ({ creations }) =>
    creations.map((acl) => formatAcl({ ...acl, patternType: acl.resourcePatternType })),
  ),
  summary(deleteAclsCodec, (_, { filterResults }) =>
    filterResults.flatMap(({ matchingAcls }) => matchingAcls.map(formatAcl)),
  ),
  summary(createDelegationTokenCodec, (_, { tokenId, principalName }) => [`token ${tokenId} of ${principalName}`]),
  summary(alterClientQuotasCodec, ({ entries }) =>
    entries.map(
      ({ entity, ops }) =>
        `${formatEntity(entity)}: ${ops.map(({ key, value, remove }) => `${key}=${remove ? '' : value}`).join(', ')}`,
    ),
  ),
  summary(alterUserScramCredentialsCodec, ({ deletions, upsertions }) => [
    ...deletions.map(({ name }) => `delete ${name}`),
    ...upsertions.map(({ name }) => `set ${name}`),
  ]),
])

/** Returns null for an API that has no summary. */
export function summarizeChange(
  apiKey: number,
  request: unknown,
  response: unknown,
  features: Features,
): readonly string[] | null {
  return SUMMARIES.get(apiKey)?.(request as never, response as never, features) ?? null
}
