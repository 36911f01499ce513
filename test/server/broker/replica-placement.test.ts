import { expect, test } from 'vitest'
import { createLog } from '../../../src/base/observe/log.ts'
import type { AssignReplicasToDirsRequest } from '../../../src/base/wire/generated/73-assign-replicas-to-dirs.ts'
import type { MetadataRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { MetadataImage } from '../../../src/cluster/metadata/image.ts'
import type { ControllerChannel } from '../../../src/server/broker/control/controller-channel.ts'
import type { DataDirectories } from '../../../src/server/broker/directories/data-directories.ts'
import { ReplicaPlacement } from '../../../src/server/broker/lifecycle/replica-placement.ts'
import { brokerRecord, configRecord, partitionRecord, topicRecord, uuid } from '../../cluster/metadata/records.ts'
import { FakeDisk } from '../../cluster/raft/fake-disk.ts'

const OWN = uuid(101)
const OTHER = uuid(102)
const REPLACED = uuid(103)

/** Resolves to the partitions of topic `t` that broker 1, with one online directory, assigns to it. */
async function placed(failure: Error | null = null, configs: MetadataRecord[] = []): Promise<number[]> {
  const image = new MetadataImage()
  const partitions = [
    { directories: [OWN, OTHER], isr: [1, 2] },
    { directories: [REPLACED, OTHER], isr: [2] },
    // No other replica has the records of this partition.
    { directories: [REPLACED, OTHER], isr: [1] },
    { directories: [], isr: [1, 2] },
    // The controller would elect these, too.
    { directories: [REPLACED, OTHER], leader: -1, isr: [], eligibleLeaderReplicas: [1] },
    { directories: [REPLACED, OTHER], leader: -1, isr: [], lastKnownElr: [1] },
    // No other replica could lead these.
    { replicas: [1], directories: [REPLACED], isr: [1] },
    { replicas: [1], directories: [REPLACED], leader: -1, isr: [], lastKnownElr: [1] },
    { replicas: [1, 3], directories: [REPLACED, uuid(104)], leader: -1, isr: [], lastKnownElr: [1] },
    // The leader of this partition commits nothing until the replica has copied the log.
    { directories: [REPLACED, OTHER], leader: 2, isr: [2], eligibleLeaderReplicas: [1] },
  ]
  const records = partitions.map((each, i) => partitionRecord(1, i, { replicas: [1, 2], ...each }))
  const brokers = [brokerRecord(1), { ...brokerRecord(2), fenced: false, logDirs: [OTHER] }]
  image.apply({ offset: 10, epoch: 1, records: [...brokers, topicRecord('t', 1), ...records, ...configs] })
  const requests: AssignReplicasToDirsRequest[] = []
  const directories = {
    metadata: { nodeId: 1 },
    ids: [OWN],
    all: [
      { path: '/own', identity: { directoryId: OWN }, failure: null },
      ...(failure === null ? [] : [{ path: '/failed', identity: null, failure }]),
    ],
  }
  const placement = new ReplicaPlacement({
    clock: { nowMs: () => 0, wallMs: () => 0, sleep: () => new Promise(() => undefined) },
    disk: new FakeDisk(),
    image,
    directories: directories as unknown as DataDirectories,
    channel: {
      request: async (_: unknown, request: AssignReplicasToDirsRequest) => {
        requests.push(request)
        return { errorCode: 0 }
      },
    } as unknown as ControllerChannel,
    given: {},
    brokerEpoch: () => 1,
    log: createLog({ level: 'fatal', thread: 'control' }),
  })
  while (requests.length === 0) await new Promise(setImmediate)
  placement.close()
  return requests[0]!.directories[0]!.topics[0]!.partitions.map(({ partitionIndex }) => partitionIndex)
}

test('replicas of a replaced disk start empty, unless no other replica has their records', async () => {
  expect(await placed()).toEqual([1, 3, 9])
})

const UNCLEAN = [configRecord('t', 'unclean.leader.election.enable', 'true')]

test('an unclean election gets a replica on a new disk only if no other replica can lead', async () => {
  expect(await placed(null, UNCLEAN)).toEqual([1, 3, 6, 7, 8, 9])
})

test('while a directory is offline, its replicas wait for it', async () => {
  expect(await placed(new Error('EIO'), UNCLEAN)).toEqual([3])
})
