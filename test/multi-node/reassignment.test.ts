// Reassigns partitions while clients write and read them.

import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { ZERO_UUID } from '../../src/base/model/uuid.ts'
import { findCoordinator, offsetCommit, offsetFetch } from '../../src/client/apis.ts'
import { listReassignments, reassign } from '../kit/admin.ts'
import { runKafka, WITH_KAFKA } from '../kit/kafka.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
import { until } from '../kit/until.ts'

const OFFSETS = '__consumer_offsets'
let cluster: SmallCluster

beforeAll(async () => {
  cluster = await SmallCluster.start({ 'offsets.topic.num.partitions': 1, 'replica.lag.time.max.ms': 5000 })
})

afterAll(() => cluster.close())

/** Produces one value after another while `during` runs, and resolves to all of them. */
async function writing(topic: string, during: () => Promise<void>): Promise<string[]> {
  const written: string[] = []
  let isOver = false
  const writer = async () => {
    while (!isOver) {
      const value = `${topic}-${written.length}`
      await cluster.write(topic, value)
      written.push(value)
    }
  }
  await Promise.all([
    writer(),
    during().finally(() => {
      isOver = true
    }),
  ])
  return written
}

async function expectReassigned(topic: string, replicas: readonly number[]): Promise<void> {
  expect(await reassign(cluster.anyClient, topic, replicas)).toBe(ErrorCode.None)
  await cluster.untilReplicas(topic, replicas)
}

const hasFiles = (id: number, topic: string) => existsSync(join(cluster.dataOf(id), `${topic}-0`))

test('a partition is reassigned to two other nodes, to all three, and back to the first, while it is written', async () => {
  await cluster.create('moving', [1])
  const written = await writing('moving', async () => {
    await expectReassigned('moving', [2, 3])
    await until(() => !hasFiles(1, 'moving'))
    await expectReassigned('moving', [3, 1, 2])
    await expectReassigned('moving', [1])
    await until(() => !hasFiles(2, 'moving') && !hasFiles(3, 'moving'))
  })
  expect(await cluster.valuesIn('moving', written.length)).toEqual(written)
  expect(await listReassignments(cluster.anyClient)).toEqual([])
})

test('a reassignment to a dead node waits for it, and can be replaced or cancelled', async () => {
  await cluster.create('waiting', [1])
  await cluster.write('waiting', 'a')
  await cluster.kill(3)
  expect(await reassign(cluster.anyClient, 'waiting', [3])).toBe(ErrorCode.None)
  expect(await listReassignments(cluster.anyClient)).toEqual(['waiting +3 -1'])
  expect(await reassign(cluster.anyClient, 'waiting', null)).toBe(ErrorCode.None)
  expect(await listReassignments(cluster.anyClient)).toEqual([])
  expect(await reassign(cluster.anyClient, 'waiting', null)).toBe(ErrorCode.NoReassignmentInProgress)
  expect(await reassign(cluster.anyClient, 'waiting', [3])).toBe(ErrorCode.None)
  await expectReassigned('waiting', [2])
  expect(await cluster.valuesIn('waiting', 1)).toEqual(['a'])
  expect(await reassign(cluster.anyClient, 'waiting', [3])).toBe(ErrorCode.None)
  await cluster.start(3)
  await cluster.untilReplicas('waiting', [3])
  expect(await cluster.valuesIn('waiting', 1)).toEqual(['a'])
})

test('the active controller is killed during a reassignment, and the next one completes it', async () => {
  const active = await cluster.activeController()
  const [from, to] = [1, 2, 3].filter((id) => id !== active) as [number, number]
  await cluster.create('orphaned', [from])
  const written = await writing('orphaned', async () => {
    expect(await reassign(cluster.anyClient, 'orphaned', [to])).toBe(ErrorCode.None)
    await cluster.kill(active)
    await cluster.untilReplicas('orphaned', [to])
  })
  expect(await cluster.valuesIn('orphaned', written.length)).toEqual(written)
  await cluster.start(active)
})

test("Apache Kafka's tool reassigns a partition with a throttle, and clears the throttle", WITH_KAFKA, async () => {
  await cluster.create('slow', [1])
  const written = await writing('slow', async () => {
    const plan = join(cluster.directory, 'plan.json')
    await writeFile(
      plan,
      JSON.stringify({ version: 1, partitions: [{ topic: 'slow', partition: 0, replicas: [3, 2] }] }),
    )
    const runTool = (...parameters: string[]) => {
      const server = ['--bootstrap-server', cluster.addressOf(1)]
      const tool = 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand'
      return runKafka(tool, ...server, '--reassignment-json-file', plan, ...parameters)
    }
    expect(await runTool('--execute', '--throttle', '1000000')).toContain('throttle limit was set to 1000000 B/s')
    await cluster.untilReplicas('slow', [3, 2])
    const verified = await runTool('--verify')
    expect(verified).toContain('Reassignment of partition slow-0 is completed.')
    expect(verified).toContain('Clearing broker-level throttles on brokers 1,2,3')
    expect(verified).toContain('Clearing topic-level throttles on topic slow')
  })
  expect(await cluster.valuesIn('slow', written.length)).toEqual(written)
})

test('committed offsets get three replicas, and survive the node that had them', async () => {
  const group = 'g'
  await cluster.create('read', [1])
  await cluster.anyClient.request(findCoordinator, { key: '', keyType: 0, coordinatorKeys: [group] })
  const member = {
    groupId: group,
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: null,
    retentionTimeMs: -1,
  }
  const offset = { partitionIndex: 0, committedOffset: 7, committedLeaderEpoch: -1, committedMetadata: '' }
  const topics = [{ name: 'read', topicId: ZERO_UUID, partitions: [offset] }]
  await cluster.atLeader(OFFSETS, async (client) => {
    const response = await client.request(offsetCommit, { ...member, topics })
    return response.topics[0]!.partitions[0]!.errorCode === ErrorCode.None
  })
  const { leader } = await cluster.stateOf(OFFSETS)
  await expectReassigned(OFFSETS, [leader, ...[1, 2, 3].filter((id) => id !== leader)])
  await cluster.kill(leader)
  let committed = -1
  await cluster.atLeader(OFFSETS, async (client) => {
    const requested = [{ name: 'read', topicId: ZERO_UUID, partitionIndexes: [0] }]
    const groups = [{ groupId: group, memberId: null, memberEpoch: -1, topics: requested }]
    const response = await client.request(offsetFetch, { groupId: '', topics: null, groups, requireStable: false })
    committed = response.groups[0]!.topics[0]?.partitions[0]?.committedOffset ?? -1
    return response.groups[0]!.errorCode === ErrorCode.None
  })
  expect(committed).toBe(7)
})
