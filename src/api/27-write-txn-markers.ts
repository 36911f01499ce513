// WriteTxnMarkers (key 27), versions 1-2: ends transactions in the partitions that a request names. Coordinators send it, and
// operators with `kafka-transactions abort`. Runs on the shard of the connection, which asks the shards of the partitions; answered when
// the markers are committed.
//
//   v2  the version of the transaction, by which its marker's epoch is judged
import { forEachLimited } from '../lib/limited.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import {
  type WritableTxnMarker,
  type WritableTxnMarkerResult,
  writeTxnMarkersCodec,
} from '../wire/generated/27-write-txn-markers.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import { leaderError } from './leader-error.ts'
import { isClusterAllowed } from './permissions.ts'

const MARKERS_AT_ONCE = 64

/** Kafka's coordinator retries after these, or knows that it is fenced. After any other error it leaves the transaction open for ever. */
const UNDERSTOOD: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.None,
  ErrorCode.UnknownTopicOrPartition,
  ErrorCode.NotLeaderOrFollower,
  ErrorCode.NotEnoughReplicas,
  ErrorCode.NotEnoughReplicasAfterAppend,
  ErrorCode.RequestTimedOut,
  ErrorCode.KafkaStorageError,
  ErrorCode.InvalidProducerEpoch,
  ErrorCode.TransactionCoordinatorFenced,
])

export const writeTxnMarkers = defineShardApi(writeTxnMarkersCodec, async ({ markers }, context) => {
  const writes: (() => Promise<void>)[] = []
  // Kafka's coordinator reads only the last result of a producer, and a request may have several markers of one.
  const results = new Map<number, WritableTxnMarkerResult>()
  for (const marker of markers) {
    const { producerId } = marker
    const result = results.get(producerId) ?? { producerId, topics: [] }
    results.set(producerId, result)
    const topics = marker.topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => {
        const answer = { partitionIndex, errorCode: ErrorCode.None as ErrorCode }
        writes.push(async () => {
          answer.errorCode = await write(name, partitionIndex, marker, context)
        })
        return answer
      }),
    }))
    for (const topic of topics) result.topics.push(topic)
  }
  await forEachLimited(writes, MARKERS_AT_ONCE, (run) => run())
  return { markers: [...results.values()] }
})

async function write(
  topic: string,
  partition: number,
  marker: WritableTxnMarker,
  context: ShardContext,
): Promise<ErrorCode> {
  const isAllowed = isClusterAllowed(context, Operation.Alter) || isClusterAllowed(context, Operation.ClusterAction)
  if (!isAllowed) return ErrorCode.ClusterAuthorizationFailed
  const refusal = leaderError(topic, partition, context)
  if (refusal !== ErrorCode.None) return refusal
  const { producerId, producerEpoch, transactionResult: isCommit, coordinatorEpoch, transactionVersion } = marker
  if (producerId < 0 || producerEpoch < 0 || coordinatorEpoch < 0) return ErrorCode.InvalidRequest
  const route = context.routes.topicByName(topic)!.partitions[partition]!
  const { version } = context.image
  const asked = { producerId, producerEpoch, isCommit, coordinatorEpoch, transactionVersion }
  const error = await context.writeMarker(route, asked)
  if (UNDERSTOOD.has(error) || context.isAlone) return error
  // As a rule the coordinator's epoch is newer than this broker's metadata. The coordinator retries without a pause.
  await context.awaitMetadata(() => context.image.version > version)
  return ErrorCode.NotLeaderOrFollower
}
