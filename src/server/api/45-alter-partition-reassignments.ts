// AlterPartitionReassignments (key 45), versions 0-1: starts or cancels reassignments (KIP-455). Runs on the control
// thread, and responds when they have begun.
//
//   v1  whether the replication factor may change

import { Operation } from '../../base/model/acl.ts'
import {
  type AlterPartitionReassignmentsRequest,
  alterPartitionReassignmentsCodec,
} from '../../base/wire/generated/45-alter-partition-reassignments.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

export const alterPartitionReassignments = defineControlApi(
  alterPartitionReassignmentsCodec,
  async ({ topics, allowReplicationFactorChange }, context) => {
    const requested = topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex, replicas }) => ({ partition: partitionIndex, replicas })),
    }))
    const results = await context.submit('alter-reassignments', { topics: requested, allowReplicationFactorChange })
    const responses = results.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partition, error }) => ({ partitionIndex: partition, ...errorFields(error) })),
    }))
    return { allowReplicationFactorChange, ...errorFields(null), responses }
  },
  { clusterOperation: Operation.Alter, errorResponse },
)

function errorResponse(error: ApiError, { topics, allowReplicationFactorChange }: AlterPartitionReassignmentsRequest) {
  const responses = topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...errorFields(error) })),
  }))
  return { allowReplicationFactorChange, ...errorFields(error), responses }
}
