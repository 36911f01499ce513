// ElectLeaders (key 43), versions 0-2: preferred and unclean leader election. Runs on the control thread, and responds
// when the new leaders are committed.
//
//   v1  election type, top-level error
import type { ApiError } from '../controller/commands.ts'
import { Operation } from '../model/acl.ts'
import { ErrorCode } from '../model/error-codes.ts'
import type { Unthrottled } from '../wire/codec.ts'
import {
  type ElectLeadersRequest,
  type ElectLeadersResponse,
  electLeadersCodec,
} from '../wire/generated/43-elect-leaders.ts'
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

function errorResponse(error: ApiError, { topicPartitions }: ElectLeadersRequest): Unthrottled<ElectLeadersResponse> {
  const replicaElectionResults = (topicPartitions ?? []).map(({ topic, partitions }) => ({
    topic,
    partitionResult: partitions.map((partitionId) => ({ partitionId, ...errorFields(error) })),
  }))
  return { errorCode: error.code, replicaElectionResults }
}
