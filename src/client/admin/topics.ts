// Describes, creates and deletes topics.
import { PROTECTED, protectedMessage } from '../../base/config/protection/deletion-protection.ts'
import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { BROKER_DEFAULT } from '../../base/model/protocol-values.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import type { MetadataResponseTopic } from '../../base/wire/generated/03-metadata.ts'
import { createPartitions, createTopics, deleteTopics, metadata } from '../apis.ts'
import type { Client } from '../client.ts'
import { metadataOf, metadataRequest } from '../routing/metadata.ts'
import { mutateWithinQuota } from '../within-quota.ts'
import { type NamedValue, optionalConfigsOf } from './configs.ts'
import { errorLines } from './errors.ts'

export const TIMEOUT_MS = 30_000

export interface NewTopic {
  readonly partitions?: number | undefined
  readonly replicationFactor?: number | undefined
  readonly config?: readonly NamedValue[]
}

/**
 * Resolves to the named topics, or to all if `names` is null. Topics are sorted by name, and their partitions by index.
 */
export async function topicsOf(client: Client, names: readonly string[] | null): Promise<MetadataResponseTopic[]> {
  const { topics } = await metadataOf(client, names)
  for (const { partitions } of topics) partitions.sort((a, b) => a.partitionIndex - b.partitionIndex)
  return topics.sort((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1))
}

export async function createTopic(client: Client, name: string, options: NewTopic, validateOnly = false) {
  const { partitions = BROKER_DEFAULT, replicationFactor = BROKER_DEFAULT, config = [] } = options
  const wanted = { name, numPartitions: partitions, replicationFactor, assignments: [], configs: [...config] }
  const topics = await mutateWithinQuota([name], async () => {
    const response = await client.request(createTopics, { topics: [wanted], timeoutMs: TIMEOUT_MS, validateOnly })
    return { ...response, results: response.topics }
  })
  const { topicId, errorCode, errorMessage, numPartitions, replicationFactor: made } = topics[0]!
  if (errorCode !== 0) return { value: null, errors: errorLines(name, errorCode, errorMessage), errorCode }
  return {
    value: { topic: name, topicId, partitions: numPartitions, replicationFactor: made },
    errors: [],
  }
}

export async function addPartitions(client: Client, name: string, count: number, validateOnly: boolean) {
  const topics = [{ name, count, assignments: null }]
  const results = await mutateWithinQuota([name], () =>
    client.request(createPartitions, { topics, timeoutMs: TIMEOUT_MS, validateOnly }),
  )
  const { errorCode, errorMessage } = results[0]!
  if (errorCode !== 0) return { value: null, errors: errorLines(name, errorCode, errorMessage) }
  return { value: { topic: name, partitions: count }, errors: [] }
}

/** Resolves to the names without those that the broker reports as unknown. */
export async function existingTopics(client: Client, names: readonly string[]): Promise<string[]> {
  const unknown = (await topicsOf(client, names)).filter(
    ({ errorCode }) => errorCode === ErrorCode.UnknownTopicOrPartition,
  )
  return names.filter((name) => !unknown.some((topic) => topic.name === name))
}

/** DeleteTopics has no validateOnly, so Metadata tells whether each topic exists and the user may delete it. */
async function expectedDeletions(client: Client, names: readonly string[]) {
  const { topics } = await client.request(metadata, {
    ...metadataRequest(names),
    includeTopicAuthorizedOperations: true,
  })
  const spared = await protectedAmong(client, names)
  return topics.map(({ name, errorCode, topicAuthorizedOperations }) => {
    const isAllowed = (topicAuthorizedOperations & (1 << Operation.Delete)) !== 0
    const refusal = errorCode || (isAllowed ? 0 : ErrorCode.TopicAuthorizationFailed)
    if (refusal !== 0 || !spared.has(name!)) return { name, errorCode: refusal, errorMessage: null }
    return { name, errorCode: ErrorCode.PolicyViolation, errorMessage: protectedMessage(name!) }
  })
}

/** A user who may not describe a topic's configs learns of its protection only from the deletion itself. */
async function protectedAmong(client: Client, names: readonly string[]): Promise<Set<string>> {
  const resources = names.map((topic) => ({ topic }))
  const results = await optionalConfigsOf(client, resources, [PROTECTED])
  const found = results.filter(({ configs }) =>
    configs.some(({ name, value }) => name === PROTECTED && value === 'true'),
  )
  return new Set(found.map(({ resourceName }) => resourceName))
}

export async function deleteTopicsNamed(client: Client, names: readonly string[], isDryRun = false) {
  const send = async (left: readonly string[]) => {
    const topics = left.map((name) => ({ name, topicId: ZERO_UUID }))
    const response = await client.request(deleteTopics, { topics, topicNames: [...left], timeoutMs: TIMEOUT_MS })
    return { ...response, results: response.responses }
  }
  const responses = await (isDryRun ? expectedDeletions(client, names) : mutateWithinQuota(names, send))
  const deleted = responses.filter(({ errorCode }) => errorCode === 0).map(({ name }) => name)
  return {
    value: { deleted },
    errors: responses.flatMap(({ name, errorCode, errorMessage }) => errorLines(name ?? '', errorCode, errorMessage)),
  }
}
