// CreatePartitions (key 37), versions 0-3. Runs on the control thread, and responds when the partitions are committed.
import { Operation } from '../../base/model/acl.ts'
import { createPartitionsCodec } from '../../base/wire/generated/37-create-partitions.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields, noTimeLeft } from './errors.ts'
import { withinMutationQuota } from './mutation-quota.ts'
import { divide, isTopicAllowed, topicDenied } from './permissions.ts'

const STRICT_QUOTA_VERSION = 3

export const createPartitions = defineControlApi(createPartitionsCodec, async (request, context) => {
  const { allowed, denied } = divide(request.topics, ({ name }) => isTopicAllowed(context, Operation.Alter, name))
  const topics = allowed.map(({ name, count, assignments }) => ({
    name,
    count,
    assignments: assignments?.map(({ brokerIds }) => brokerIds) ?? null,
  }))
  const { validateOnly, timeoutMs } = request
  const created =
    timeoutMs > 0
      ? await withinMutationQuota(context, {
          topics,
          validateOnly,
          strictFrom: STRICT_QUOTA_VERSION,
          partitionsOf: ({ name, count }) => count - (context.image.topics.byName(name)?.partitions.length ?? count),
          submit: (topics) => context.submit('create-partitions', { topics, validateOnly, wallMs: context.wallMs() }),
        })
      : topics.map(({ name }) => ({ name, error: noTimeLeft }))
  const results = [...created, ...denied.map(({ name }) => ({ name, error: topicDenied }))]
  return { results: results.map(({ name, error }) => ({ name, ...errorFields(error) })) }
})
