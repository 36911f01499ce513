// AlterPartition requests, with the test in the role of the controller.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { createLog } from '../../../src/base/observe/log.ts'
import type {
  AlterPartitionRequest,
  AlterPartitionResponse,
} from '../../../src/base/wire/generated/56-alter-partition.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import type { IsrChange, IsrChangeResponse } from '../../../src/cluster/replication/isr-tracker.ts'
import type { ControllerChannel } from '../../../src/server/broker/control/controller-channel.ts'
import { NoControllerError } from '../../../src/server/broker/control/controller-channel.ts'
import {
  AlterPartitionManager,
  type IsrRequester,
} from '../../../src/server/broker/lifecycle/alter-partition-manager.ts'
import { partitionChange, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'

interface Sent {
  /** The partitions of topic 1. */
  readonly partitions: readonly number[]
  readonly request: AlterPartitionRequest
  /** Responds with this error code for every partition, or fails the whole request with this error. */
  respond(error: ErrorCode | Error): Promise<void>
}

class Play {
  readonly image = new MetadataImage()
  readonly sent: Sent[] = []
  readonly changes: AlterPartitionManager
  readonly pausesMs: number[] = []

  constructor(partitionCount = 3) {
    const partitions = Array.from({ length: partitionCount }, (_, i) => partitionRecord(1, i, { replicas: [1, 2] }))
    this.image.apply({ offset: 10, epoch: 1, records: [topicRecord('t', 1), ...partitions] })
    const request = (_api: unknown, request: AlterPartitionRequest) =>
      new Promise<AlterPartitionResponse>((resolve, reject) => this.sent.push(sentOf(request, resolve, reject)))
    this.changes = new AlterPartitionManager({
      clock: {
        nowMs: () => 0,
        wallMs: () => 0,
        sleep: async (ms) => {
          this.pausesMs.push(ms)
        },
      },
      image: this.image,
      channel: { request } as unknown as ControllerChannel,
      nodeId: 1,
      brokerEpoch: () => 77,
      log: createLog({ level: 'fatal', thread: 'control' }),
    })
  }
}

function sentOf(
  request: AlterPartitionRequest,
  resolve: (response: AlterPartitionResponse) => void,
  reject: (error: Error) => void,
): Sent {
  const partitions = request.topics.flatMap((topic) => topic.partitions)
  return {
    request,
    partitions: partitions.map(({ partitionIndex }) => partitionIndex),
    respond: async (error) => {
      if (typeof error === 'object') reject(error)
      else {
        const topics = request.topics.map(({ topicId, partitions }) => ({
          topicId,
          partitions: partitions.map(({ partitionIndex, leaderEpoch, partitionEpoch, newIsr }) => ({
            partitionIndex,
            leaderEpoch,
            errorCode: error,
            leaderId: 1,
            isr: newIsr,
            leaderRecoveryState: 0,
            partitionEpoch: partitionEpoch + 1,
          })),
        }))
        resolve({ throttleTimeMs: 0, errorCode: ErrorCode.None, topics })
      }
      await new Promise((resolve) => setImmediate(resolve))
    },
  }
}

class Shard implements IsrRequester {
  readonly responses: IsrChangeResponse[] = []

  onIsrAltered(responses: readonly IsrChangeResponse[]): void {
    this.responses.push(...responses)
  }
}

const change = (partition: number, partitionEpoch = 0): IsrChange => ({
  topicId: uuid(1),
  partition,
  leaderEpoch: 3,
  partitionEpoch,
  members: [
    { brokerId: 1, brokerEpoch: 77 },
    { brokerId: 2, brokerEpoch: 88 },
  ],
})

const decided = ({ responses }: Shard) => responses.map(({ change, error, isr }) => [change.partition, error, isr])

test('one request is in flight, and the next has the changes that all shards have requested meanwhile', async () => {
  const { changes, sent } = new Play()
  const shards = [new Shard(), new Shard()] as const
  changes.submit([change(0)], shards[0])
  changes.submit([change(1)], shards[1])
  changes.submit([change(2)], shards[0])
  expect(sent.map(({ partitions }) => partitions)).toEqual([[0]])
  expect(sent[0]!.request).toMatchObject({
    brokerId: 1,
    brokerEpoch: 77,
    // With this field a leader from an unclean election reports that it has recovered.
    topics: [
      { partitions: [{ leaderEpoch: 3, newIsr: [1, 2], newIsrWithEpochs: change(0).members, leaderRecoveryState: 0 }] },
    ],
  })
  await sent[0]!.respond(ErrorCode.None)
  expect(sent[1]!.partitions).toEqual([1, 2])
  await sent[1]!.respond(ErrorCode.IneligibleReplica)
  expect(shards.map(decided)).toEqual([
    [
      [0, ErrorCode.None, [1, 2]],
      [2, ErrorCode.IneligibleReplica, [1, 2]],
    ],
    [[1, ErrorCode.IneligibleReplica, [1, 2]]],
  ])
  expect(sent).toHaveLength(2)
})

test('an undecided change is retried after a backoff', async () => {
  const { changes, sent, pausesMs } = new Play()
  const shard = new Shard()
  changes.submit([change(0)], shard)
  for (const [i, error] of [new NoControllerError('none'), ErrorCode.NotController, ErrorCode.None].entries()) {
    expect(shard.responses).toEqual([])
    await sent[i]!.respond(error)
  }
  expect([decided(shard), pausesMs.length]).toEqual([[[0, ErrorCode.None, [1, 2]]], 2])
})

test('newer metadata ends the retries, because the shard learns the outcome from it', async () => {
  const { changes, sent, image } = new Play()
  const shard = new Shard()
  changes.submit([change(0), change(1)], shard)
  image.apply({ offset: 11, epoch: 1, records: [partitionChange(1, 0, { isr: [1, 2] })] })
  await sent[0]!.respond(new NoControllerError('none'))
  expect(sent[1]!.partitions).toEqual([1])
  // The shard has the new metadata, and requests another change.
  changes.submit([change(0, 1)], shard)
  await sent[1]!.respond(ErrorCode.None)
  expect(sent[2]!.request.topics[0]!.partitions).toMatchObject([{ partitionIndex: 0, partitionEpoch: 1 }])
  changes.close()
  await sent[2]!.respond(new NoControllerError('none'))
  expect(sent).toHaveLength(3)
})
