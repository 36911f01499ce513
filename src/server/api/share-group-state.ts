// InitializeShareGroupState (key 83), ReadShareGroupState (84), WriteShareGroupState (85), DeleteShareGroupState (86)
// and ReadShareGroupStateSummary (87): other brokers call this one's share coordinators. Runs on the connection's
// shard, which sends each partition to its coordinator.
//
//   v1 of 85 and 87  the number of settled records after the start offset (KIP-1226)

import { Operation } from '../../base/model/acl.ts'
import { callForEach } from '../../groups/coordinator/coordinator-calls.ts'
import {
  coordinatorKey,
  deleteState,
  initializeState,
  type PartitionRow,
  readState,
  readStateSummary,
  type StateApi,
  type StateRequest,
  type StateResponse,
  type StateResult,
  writeState,
} from '../../groups/coordinator/share/state-apis.ts'
import { type ColdApi, defineShardApi } from './define-api.ts'

export const shareGroupStateApis: readonly ColdApi[] = [
  define(initializeState),
  define(readState),
  define(writeState),
  define(deleteState),
  define(readStateSummary),
]

function define<Row extends PartitionRow, Result extends StateResult>(api: StateApi<Row, Result>): ColdApi {
  return defineShardApi(
    api.codec,
    async (request, { shareCoordinators }) => {
      const { groupId, topics } = request
      // As in Kafka, such a request gets an empty response.
      if (groupId === '' || topics.some(({ partitions }) => partitions.length === 0)) return { results: [] }
      const rows = topics.flatMap(({ topicId, partitions }) => partitions.map((row) => ({ topicId, row })))
      const results = await callForEach(rows, async ({ topicId, row }) => {
        const id = coordinatorKey(groupId, topicId, row.partition)
        const narrowed = { groupId, topics: [{ topicId, partitions: [row] }] }
        const { response, error } = await shareCoordinators.send(api.codec, id, narrowed)
        return response === null ? api.result(row.partition, error) : response.results[0]!.partitions[0]!
      })
      let next = 0
      return responseTo(request, () => results[next++]!)
    },
    {
      clusterOperation: Operation.ClusterAction,
      errorResponse: ({ code, message }, request) =>
        responseTo(request, ({ partition }) => api.result(partition, code, message)),
    },
  )
}

function responseTo<Row, Result>({ topics }: StateRequest<Row>, resultOf: (row: Row) => Result): StateResponse<Result> {
  return { results: topics.map(({ topicId, partitions }) => ({ topicId, partitions: partitions.map(resultOf) })) }
}
