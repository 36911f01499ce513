// AlterPartitionReassignments (key 45), versions 0-1: partitions move to other replicas. Runs on the control thread; answered when the
// moves have begun.
//
//   v1  whether the number of replicas may change
import { Operation } from '../security/authorizer.ts'
import {
  type AlterPartitionReassignmentsResponse,
  alterPartitionReassignmentsCodec,
} from '../wire/generated/45-alter-partition-reassignments.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'

export const alterPartitionReassignments = defineControlApi(
  alterPartitionReassignmentsCodec,
  async ({ topics, allowReplicationFactorChange }, context): Promise<AlterPartitionReassignmentsResponse> => {
    const asked = topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex, replicas }) => ({ partition: partitionIndex, replicas })),
    }))
    const denial = isClusterAllowed(context, Operation.Alter) ? null : clusterDenied
    const answer =
      denial === null
        ? await context.submit('alter-reassignments', { topics: asked, allowReplicationFactorChange })
        : asked.map(({ name, partitions }) => ({
            name,
            partitions: partitions.map(({ partition }) => ({ partition, refusal: denial })),
          }))
    return {
      throttleTimeMs: 0,
      allowReplicationFactorChange,
      ...errorFields(denial),
      responses: answer.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partition, refusal }) => ({
          partitionIndex: partition,
          ...errorFields(refusal),
        })),
      })),
    }
  },
)
