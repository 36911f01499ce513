// controller_mutation_rate (KIP-599): the partitions that CreateTopics, CreatePartitions and DeleteTopics may create or
// delete.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { QuotaKey } from '../../base/model/quota.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import type { ControlContext } from './define-api.ts'

const exceeded: ApiError = {
  code: ErrorCode.ThrottlingQuotaExceeded,
  message: 'The throttling quota has been exceeded.',
}

interface Result {
  readonly name: string | null
  readonly error: ApiError | null
}

interface Mutations<Topic, Done> {
  readonly topics: readonly Topic[]
  /** A request that changes nothing costs nothing. */
  readonly validateOnly?: boolean
  /** From this version on a topic over the quota is rejected. Older clients cannot retry that, and are only paused. */
  readonly strictFrom: number
  partitionsOf(topic: Topic): number
  submit(topics: readonly Topic[]): Promise<readonly Done[]>
}

/**
 * Submits the topics that the quota admits. The one that exhausts it still passes, and a topic that fails costs
 * nothing.
 */
export async function withinMutationQuota<Topic extends { readonly name: string | null }, Done extends Result>(
  { quotas, caller, apiVersion }: ControlContext,
  { topics, validateOnly, strictFrom, partitionsOf, submit }: Mutations<Topic, Done>,
): Promise<readonly (Done | (Topic & { error: ApiError }))[]> {
  if (!quotas.isActive || validateOnly) return submit(topics)
  const charge = (partitions: number) => quotas.charge(caller, QuotaKey.Mutation, partitions)
  const admitted: Topic[] = []
  const rejected: Topic[] = []
  const charged = new Map<string | null, number>()
  for (const topic of topics) {
    const isAdmitted = apiVersion < strictFrom || charge(0) === 0
    ;(isAdmitted ? admitted : rejected).push(topic)
    if (!isAdmitted || (topic.name !== null && charged.has(topic.name))) continue
    const partitions = Math.max(0, partitionsOf(topic))
    charged.set(topic.name, partitions)
    charge(partitions)
  }
  const results = await submit(admitted)
  for (const { name, error } of results) {
    if (error === null || name === null) continue
    charge(-(charged.get(name) ?? 0))
    charged.delete(name)
  }
  return [...results, ...rejected.map((topic) => ({ ...topic, error: exceeded }))]
}
