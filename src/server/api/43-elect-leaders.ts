// ElectLeaders (key 43), versions 0-2: preferred and unclean leader election. Runs on the control thread, and responds
// when the new leaders are committed.
//
//   v1  election type, top-level error

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { Unthrottled } from '../../base/wire/codec.ts'
import {
  type ElectLeadersRequest,
  type ElectLeadersResponse,
  electLeadersCodec,
} from '../../base/wire/generated/43-elect-leaders.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import type { MetadataImage } from '../../cluster/metadata/image.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

/** Indexed by the election type on the wire. */
const ELECTIONS = ['preferred', 'unclean'] as const

export const electLeaders = defineControlApi(
  electLeadersCodec,
  async (request, context) => {
    const { electionType, topicPartitions: partitions } = request
    const election = ELECTIONS[electionType]
    if (election === undefined) {
      return errorResponse(
        { code: ErrorCode.InvalidRequest, message: `Unknown election type ${electionType}` },
        request,
      )
    }
    if (election === 'preferred')
      await context.balancer()?.recallLeases(standInsOf(context.image, request), request.timeoutMs)

    const results = await context.submit('elect-leaders', { election, partitions })
    const replicaElectionResults = results.map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map(({ partition, error }) => ({
        partitionId: partition,
        ...errorFields(error),
      })),
    }))
    return { errorCode: ErrorCode.None, replicaElectionResults }
  },
  { clusterOperation: Operation.Alter, errorResponse },
)

/** Returns the brokers that lead one of the requested partitions in place of its preferred leader. */
function standInsOf({ topics }: MetadataImage, { topicPartitions }: ElectLeadersRequest): number[] {
  const requested =
    topicPartitions?.map(({ topic, partitions }) =>
      partitions.map((index) => topics.byName(topic)?.partitions[index]),
    ) ?? Array.from(topics.all(), ({ partitions }) => partitions)

  const standIns = new Set<number>()
  for (const partitions of requested)
    for (const partition of partitions)
      if (partition !== undefined && partition.leader !== partition.replicas[0]) standIns.add(partition.leader)
  return [...standIns]
}

function errorResponse(error: ApiError, { topicPartitions }: ElectLeadersRequest): Unthrottled<ElectLeadersResponse> {
  const replicaElectionResults = (topicPartitions ?? []).map(({ topic, partitions }) => ({
    topic,
    partitionResult: partitions.map((partitionId) => ({ partitionId, ...errorFields(error) })),
  }))
  return { errorCode: error.code, replicaElectionResults }
}
