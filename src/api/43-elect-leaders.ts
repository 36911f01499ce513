// ElectLeaders (key 43), versions 0-2. Runs on the control thread; answered when the new leaders are committed.
//
//   v1  the kind of election, and an error of the whole request
import type { ApiError } from '../controller/commands.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import type { Unthrottled } from '../wire/codec.ts'
import {
  type ElectLeadersRequest,
  type ElectLeadersResponse,
  electLeadersCodec,
} from '../wire/generated/43-elect-leaders.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

/** By their numbers on the wire. */
const ELECTIONS = ['preferred', 'unclean'] as const

export const electLeaders = defineControlApi(
  electLeadersCodec,
  async (request, context) => {
    const { electionType, topicPartitions: partitions } = request
    const election = ELECTIONS[electionType]
    if (election === undefined) {
      return errorResponse(
        { error: ErrorCode.InvalidRequest, message: `Unknown election type ${electionType}` },
        request,
      )
    }
    const answer = await context.submit('elect-leaders', { election, partitions })
    const replicaElectionResults = answer.map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map(({ partition, refusal }) => ({
        partitionId: partition,
        ...errorFields(refusal),
      })),
    }))
    return { errorCode: ErrorCode.None, replicaElectionResults }
  },
  { clusterOperation: Operation.Alter, errorResponse },
)

function errorResponse(refusal: ApiError, { topicPartitions }: ElectLeadersRequest): Unthrottled<ElectLeadersResponse> {
  const replicaElectionResults = (topicPartitions ?? []).map(({ topic, partitions }) => ({
    topic,
    partitionResult: partitions.map((partitionId) => ({ partitionId, ...errorFields(refusal) })),
  }))
  return { errorCode: refusal.error, replicaElectionResults }
}
