// Partitions that move between nodes while they are written and read.

import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { findCoordinator, offsetCommit, offsetFetch } from '../../src/client/apis.ts'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { ZERO_UUID } from '../../src/model/uuid.ts'
import { listReassignments, reassign } from '../kit/admin.ts'
import { hasKafka, runKafka } from '../kit/kafka.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
import { until } from '../kit/until.ts'

const OFFSETS = '__consumer_offsets'
let cluster: SmallCluster

beforeAll(async () => {
  cluster = await SmallCluster.start({ 'offsets.topic.num.partitions': 1, 'replica.lag.time.max.ms': 5000 })
})

afterAll(() => cluster.close())

/** Writes one value after the other while `during` runs. Resolves to all of them. */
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

async function expectMoved(topic: string, replicas: readonly number[]): Promise<void> {
  expect(await reassign(cluster.anyClient, topic, replicas)).toBe(ErrorCode.None)
  await cluster.untilReplicas(topic, replicas)
}

const hasFiles = (id: number, topic: string) => existsSync(join(cluster.dataOf(id), `${topic}-0`))

test('a partition moves to two other nodes, to all three, and back to the first, while it is written', async () => {
  await cluster.create('moving', [1])
  const written = await writing('moving', async () => {
    await expectMoved('moving', [2, 3])
    await until(() => !hasFiles(1, 'moving'))
    await expectMoved('moving', [3, 1, 2])
    await expectMoved('moving', [1])
    await until(() => !hasFiles(2, 'moving') && !hasFiles(3, 'moving'))
  })
  expect(await cluster.valuesIn('moving', written.length)).toEqual(written)
  expect(await listReassignments(cluster.anyClient)).toEqual([])
})

test('a move to a node that is down waits for it; another one takes its place, or it is called off', async () => {
  await cluster.create('waiting', [1])
  await cluster.write('waiting', 'a')
  await cluster.kill(3)
  expect(await reassign(cluster.anyClient, 'waiting', [3])).toBe(ErrorCode.None)
  expect(await listReassignments(cluster.anyClient)).toEqual(['waiting +3 -1'])
  expect(await reassign(cluster.anyClient, 'waiting', null)).toBe(ErrorCode.None)
  expect(await listReassignments(cluster.anyClient)).toEqual([])
  expect(await reassign(cluster.anyClient, 'waiting', null)).toBe(ErrorCode.NoReassignmentInProgress)
  expect(await reassign(cluster.anyClient, 'waiting', [3])).toBe(ErrorCode.None)
  await expectMoved('waiting', [2])
  expect(await cluster.valuesIn('waiting', 1)).toEqual(['a'])
  expect(await reassign(cluster.anyClient, 'waiting', [3])).toBe(ErrorCode.None)
  await cluster.start(3)
  await cluster.untilReplicas('waiting', [3])
  expect(await cluster.valuesIn('waiting', 1)).toEqual(['a'])
})

test('the active controller is killed in the middle of a move: the next one ends it', async () => {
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

test.runIf(hasKafka)("Apache Kafka's tool moves a partition at a rate, and takes the rate back", async () => {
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

test('the offsets of groups get three replicas, and survive the node that had them', async () => {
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
    const answer = await client.request(offsetCommit, { ...member, topics })
    return answer.topics[0]!.partitions[0]!.errorCode === ErrorCode.None
  })
  const { leader } = await cluster.stateOf(OFFSETS)
  await expectMoved(OFFSETS, [leader, ...[1, 2, 3].filter((id) => id !== leader)])
  await cluster.kill(leader)
  let committed = -1
  await cluster.atLeader(OFFSETS, async (client) => {
    const asked = [{ name: 'read', topicId: ZERO_UUID, partitionIndexes: [0] }]
    const groups = [{ groupId: group, memberId: null, memberEpoch: -1, topics: asked }]
    const answer = await client.request(offsetFetch, { groupId: '', topics: null, groups, requireStable: false })
    committed = answer.groups[0]!.topics[0]?.partitions[0]?.committedOffset ?? -1
    return answer.groups[0]!.errorCode === ErrorCode.None
  })
  expect(committed).toBe(7)
})
