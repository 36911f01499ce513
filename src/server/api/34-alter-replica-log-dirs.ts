// AlterReplicaLogDirs (key 34), versions 1-2: moves replicas to other log directories of this broker (KIP-113). Runs on
// the control thread. The response says only that a move has begun, and DescribeLogDirs shows how far it is.
import { groupBy } from '../../base/lib/group-by.ts'
import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import {
  type AlterReplicaLogDirsRequest,
  alterReplicaLogDirsCodec,
} from '../../base/wire/generated/34-alter-replica-log-dirs.ts'
import { defineControlApi, type PartitionName } from './define-api.ts'

export const alterReplicaLogDirs = defineControlApi(
  alterReplicaLogDirsCodec,
  (request, { relocations }) =>
    responseTo(request, (partition, path) => relocations?.request(partition, path) ?? ErrorCode.LogDirNotFound),
  { clusterOperation: Operation.Alter, errorResponse: ({ code }, request) => responseTo(request, () => code) },
)

/** A partition that is named twice goes to the last of its directories. */
function responseTo({ dirs }: AlterReplicaLogDirsRequest, errorOf: (name: PartitionName, path: string) => ErrorCode) {
  const wanted = new Map<string, PartitionName & { readonly path: string }>()
  for (const { path, topics } of dirs) {
    for (const { name: topic, partitions } of topics)
      for (const partition of partitions) wanted.set(`${topic} ${partition}`, { topic, partition, path })
  }
  const results = Array.from(
    groupBy([...wanted.values()], ({ topic }) => topic),
    ([topicName, ofTopic]) => ({
      topicName,
      partitions: ofTopic.map((each) => ({ partitionIndex: each.partition, errorCode: errorOf(each, each.path) })),
    }),
  )
  return { results }
}
