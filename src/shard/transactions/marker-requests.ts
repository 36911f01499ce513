// What a coordinator of transactions asks the leaders of partitions on other brokers: to write markers, and whether a
// transaction is open. Pure.
import type { Marker } from '../../coordinator/contract.ts'
import type { TopicPartition } from '../../coordinator/transactions/contract.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import {
  readWriteTxnMarkersResponse,
  type WritableTxnMarker,
  writeTxnMarkersApi,
  writeWriteTxnMarkersRequest,
} from '../../wire/generated/27-write-txn-markers.ts'
import {
  describeProducersApi,
  readDescribeProducersResponse,
  writeDescribeProducersRequest,
} from '../../wire/generated/61-describe-producers.ts'
import type { BrokerRequest } from '../inter-broker/broker-requests.ts'

/** The end of one transaction, in some partitions. */
export interface MarkerBatch {
  readonly end: Marker
  readonly partitions: readonly TopicPartition[]
}

/** The leader's error for a partition. */
export type MarkerErrors = (batch: MarkerBatch, at: TopicPartition) => ErrorCode

/** WriteTxnMarkers for all of them. Brokers that know only version 1 take any epoch that is not too low. */
export function writeMarkersQuestion(batches: readonly MarkerBatch[]): BrokerRequest<MarkerErrors> {
  const markers = batches.map(markerOf)
  return {
    apiKey: writeTxnMarkersApi.key,
    apiVersion: writeTxnMarkersApi.maxVersion,
    apiVersionMin: writeTxnMarkersApi.minVersion,
    write: (writer, version) => writeWriteTxnMarkersRequest(writer, version, { markers }),
    read: (reader, version) => {
      const errors = new Map<string, ErrorCode>()
      for (const { producerId, topics } of readWriteTxnMarkersResponse(reader, version).markers) {
        for (const { name, partitions } of topics) {
          for (const { partitionIndex, errorCode } of partitions) {
            errors.set(`${producerId} ${partitionIndex} ${name}`, errorCode as ErrorCode)
          }
        }
      }
      return ({ end }, { topic, partition }) =>
        errors.get(`${end.producerId} ${partition} ${topic}`) ?? ErrorCode.UnknownServerError
    },
  }
}

function markerOf({ end, partitions }: MarkerBatch): WritableTxnMarker {
  const byTopic = new Map<string, number[]>()
  for (const { topic, partition } of partitions) {
    const known = byTopic.get(topic)
    if (known === undefined) byTopic.set(topic, [partition])
    else known.push(partition)
  }
  const { producerId, producerEpoch, isCommit: transactionResult, coordinatorEpoch, transactionVersion } = end
  const topics = Array.from(byTopic, ([name, partitionIndexes]) => ({ name, partitionIndexes }))
  return { producerId, producerEpoch, transactionResult, topics, coordinatorEpoch, transactionVersion }
}

/** DescribeProducers: whether the partition has an open transaction of that producer. Null if its leader does not say. */
export function openTransactionQuestion(
  { topic, partition }: TopicPartition,
  id: number,
): BrokerRequest<boolean | null> {
  return {
    apiKey: describeProducersApi.key,
    apiVersion: describeProducersApi.maxVersion,
    write: (writer, version) => {
      const topics = [{ name: topic, partitionIndexes: [partition] }]
      writeDescribeProducersRequest(writer, version, { topics })
    },
    read: (reader, version) => {
      const answer = readDescribeProducersResponse(reader, version).topics[0]?.partitions[0]
      if (answer === undefined || answer.errorCode !== ErrorCode.None) return null
      return answer.activeProducers.some(
        ({ producerId, currentTxnStartOffset }) => producerId === id && currentTxnStartOffset >= 0,
      )
    },
  }
}
