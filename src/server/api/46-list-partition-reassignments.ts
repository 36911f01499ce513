// ListPartitionReassignments (key 46), version 0: the reassignments in progress. Runs on the control thread, from its
// image.

import { Operation } from '../../base/model/acl.ts'
import { listPartitionReassignmentsCodec } from '../../base/wire/generated/46-list-partition-reassignments.ts'
import { isReassigned } from '../../cluster/metadata/topics.ts'
import { defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'
import { withoutHiddenPartitions } from './hidden-resources.ts'

export const listPartitionReassignments = defineControlApi(
  listPartitionReassignmentsCodec,
  async ({ topics, withBalance }, context) => {
    const report = withBalance ? await context.balancer()?.report() : null
    // The commands that drain and remove a node refuse with these lines.
    const obstacles = report?.obstacles.map((line) => withoutHiddenPartitions(line, context)) ?? []
    const all = context.image.topics
    const requested =
      topics?.map(({ name, partitionIndexes }) => ({ topic: all.byName(name), partitions: partitionIndexes })) ??
      Array.from(all.all(), (topic) => ({ topic, partitions: topic.partitions.keys() }))
    const reassigning = requested.map(({ topic, partitions }) => ({
      name: topic?.name ?? '',
      partitions: Array.from(partitions).flatMap((partitionIndex) => {
        const partition = topic?.partitions[partitionIndex]
        if (partition === undefined || !isReassigned(partition)) return []
        const { replicas, addingReplicas, removingReplicas } = partition
        return [
          {
            partitionIndex,
            replicas: [...replicas],
            addingReplicas: [...addingReplicas],
            removingReplicas: [...removingReplicas],
          },
        ]
      }),
    }))
    return {
      ...errorFields(null),
      ...(report && { balances: [{ ...report, obstacles }] }),
      topics: reassigning.filter(({ partitions }) => partitions.length > 0),
    }
  },
  { clusterOperation: Operation.Describe, errorResponse: (error) => ({ ...errorFields(error), topics: [] }) },
)
