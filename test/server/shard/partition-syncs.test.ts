// A coordinator on broker 9 has a partition of an `os` topic fsynced before a commit. Its replicas are on brokers 1, 2
// and 3.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { REPLICA_SYNCED, timestampOfLossAge } from '../../../src/base/model/offset-marks.ts'
import type { ListOffsetsRequest } from '../../../src/base/wire/generated/02-list-offsets.ts'
import { PartitionSyncs, type PartitionSyncsOptions } from '../../../src/server/shard/transactions/partition-syncs.ts'
import { brokerRecord, partitionChange, partitionRecord, topicRecord } from '../../cluster/metadata/records.ts'
import { imageOf } from '../api/harness.ts'

const WALL_MS = 1_800_000_000_000
/** The transaction has been open for so long. */
const OPEN_MS = 5000
const NO_LOSS = { timestamp: REPLICA_SYNCED }
const UNSUPPORTED = { errorCode: ErrorCode.UnsupportedVersion }

/** Null: the broker does not respond. */
type Respond = (
  broker: number,
  mark: number,
  setIsr: (isr: number[]) => void,
) => { errorCode?: number; timestamp?: number } | null

/** Resolves to the result, and to the brokers in the order of their requests. */
async function commit(isr: number[], respond: Respond): Promise<[ErrorCode, number[]]> {
  const image = imageOf(topicRecord('t', 1), partitionRecord(1, 0, { replicas: [1, 2, 3], leader: 1, isr }))
  const setIsr = (isr: number[]) =>
    image.apply({ offset: image.offset + 1, epoch: 1, records: [partitionChange(1, 0, { isr })] })
  const requested: number[] = []
  const send = async (broker: number, _codec: unknown, { topics }: ListOffsetsRequest) => {
    requested.push(broker)
    const result = respond(broker, topics[0]!.partitions[0]!.timestamp, setIsr)
    return result && { topics: [{ name: 't', partitions: [{ partitionIndex: 0, errorCode: 0, ...result }] }] }
  }
  let nowMs = 0
  const sleep = async (ms: number) => {
    nowMs += ms
  }
  const clock = { nowMs: () => nowMs, wallMs: () => WALL_MS + nowMs, sleep }
  const options = { nodeId: 9, image, clock, isDurable: () => false, brokerRequests: { send } }
  const syncs = new PartitionSyncs(options as unknown as PartitionSyncsOptions)
  return [await syncs.sync([{ topic: 't', partition: 0 }], WALL_MS - OPEN_MS), requested]
}

test('every replica in the ISR gets the request, including one that joins meanwhile', async () => {
  expect(await commit([1, 2], () => NO_LOSS)).toEqual([ErrorCode.None, [1, 2]])
  const joins: Respond = (broker, _, setIsr) => {
    if (broker === 2) setIsr([1, 2, 3])
    return NO_LOSS
  }
  expect(await commit([1, 2], joins)).toEqual([ErrorCode.None, [1, 2, 3]])
})

test('a silent follower delays the commit until it leaves the ISR', async () => {
  const [error] = await commit([1, 2], (broker) => (broker === 2 ? null : NO_LOSS))
  expect(error).toBe(ErrorCode.CoordinatorNotAvailable)
  let tries = 0
  const leaves: Respond = (broker, _, setIsr) => {
    if (broker === 2 && ++tries === 2) setIsr([1])
    return broker === 2 ? null : NO_LOSS
  }
  expect(await commit([1, 2], leaves)).toEqual([ErrorCode.None, [1, 2, 2]])
})

test.each([
  ['the leader within the transaction', 1, OPEN_MS - 1, ErrorCode.TransactionAbortable],
  ['the leader before the transaction', 1, OPEN_MS + 1, ErrorCode.None],
  ['a follower that has caught up since', 2, OPEN_MS - 1, ErrorCode.None],
])('a power cut of %s', async (_, victim, ageMs, expected) => {
  const [error] = await commit([1, 2], (broker) =>
    broker === victim ? { timestamp: timestampOfLossAge(ageMs) } : NO_LOSS,
  )
  expect(error).toBe(expected)
})

test('the replicas of Apache Kafka, which rejects the request, count as fsynced', async () => {
  expect(await commit([1, 2], () => UNSUPPORTED)).toEqual([ErrorCode.None, [1, 2]])
})

test('the only replica of a durable partition is asked if its broker may have restarted during the transaction', async () => {
  const only = partitionRecord(1, 0, { replicas: [1], leader: 1, isr: [1] })
  const image = imageOf(brokerRecord(1, { brokerEpoch: 1 }), topicRecord('t', 1), only)
  let wallMs = WALL_MS
  let requests = 0
  const send = async () => {
    requests++
    return { topics: [{ name: 't', partitions: [{ partitionIndex: 0, errorCode: 0, ...NO_LOSS }] }] }
  }
  const clock = { nowMs: () => 0, wallMs: () => wallMs }
  const options = { nodeId: 9, image, clock, isDurable: () => true, brokerRequests: { send } }
  const syncs = new PartitionSyncs(options as unknown as PartitionSyncsOptions)
  const requestsAfterCommit = async () => {
    wallMs += 100
    await syncs.sync([{ topic: 't', partition: 0 }], wallMs - 10)
    return requests
  }
  expect([await requestsAfterCommit(), await requestsAfterCommit()]).toEqual([1, 1])
  image.apply({ offset: image.offset + 1, epoch: 1, records: [brokerRecord(1, { brokerEpoch: 9 })] })
  expect([await requestsAfterCommit(), await requestsAfterCommit()]).toEqual([2, 2])
})
