// The commands that keep running lose their only bootstrap broker, and the views describe the outage. The tests are one
// history of one cluster.
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { Polling } from '../../../src/apps/cli/polling.ts'
import { alterPartitionReassignmentsApi } from '../../../src/base/wire/generated/45-alter-partition-reassignments.ts'
import { quorumFrom } from '../../../src/client/admin/health/controllers.ts'
import { Client } from '../../../src/client/client.ts'
import { createTopics } from '../../kit/admin.ts'
import { SmallCluster } from '../../kit/small-cluster.ts'
import { millrace } from './millrace.ts'
import { following } from './records/running.ts'

const SOON = { timeout: 60_000, interval: 100 }
let cluster: SmallCluster
/** This node is the active controller, and leads the topics. */
let first: number
let others: number[]

const run = (line: string, input = '') => millrace(line, cluster.addressOf(others[0]!), { input: [input] })
const succeeds = (line: string) => vi.waitFor(async () => expect(await run(line)).toContain('exit 0'), SOON)
const shows = (line: string, pattern: RegExp) =>
  vi.waitFor(async () => expect((await run(line)).join('\n')).toMatch(pattern), SOON)

beforeAll(async () => {
  cluster = await SmallCluster.start({
    'offsets.topic.replication.factor': 3,
    'offsets.topic.num.partitions': 25,
    'share.coordinator.state.topic.replication.factor': 3,
    'share.coordinator.state.topic.num.partitions': 1,
  })
  first = (await quorumFrom(cluster.anyClient)).leaderId
  others = [1, 2, 3].filter((id) => id !== first)
  for (const topic of ['orders', 'load']) await cluster.create(topic, [first, ...others])
  await createTopics(cluster.anyClient, [{ name: 'single', assignments: [first, ...others].map((id) => [id]) }])
  for (const [partition, count] of [20, 60, 20].entries())
    await run(`produce single --partition ${partition}`, 'x\n'.repeat(count))
  await cluster.write('orders', 'before')
  await succeeds('group reset-offsets readers --topic orders --to-offset 0')
  await succeeds('config set --group workers share.auto.offset.reset=earliest')
})
afterAll(() => cluster.close())

test('`group watch`, `consume --share` and `perf` go on with another broker', async () => {
  const start = (line: string) => following(line, cluster.addressOf(first))
  const watch = start('group watch readers --interval 0.1')
  const worker = start('consume orders --share workers --no-dead-letters')
  const loads = [start('perf consume load --from end -t 600'), start('perf produce load --rate 50 -t 600')]
  await Promise.all([watch.sees('1 records behind'), worker.sees('before'), run('consume load --count 1')])
  await cluster.kill(first)
  await run('produce orders', 'after\n')
  await Promise.all([watch.sees('2 records behind'), worker.sees('after'), run('consume load --from end --count 10')])
  for (const each of [watch, worker, ...loads]) expect(await each.interrupt()).toContain('exit 0')
})

test("`status` has a line with a reason for each topic, the user's first", async () => {
  const lines = (await run('status')).filter((line) => line.includes(`  ${first} is fenced`))
  const names = lines.map((line) => line.split(' ')[0])
  expect([names[0], names.slice(1, 3).sort(), names.slice(3).sort()]).toEqual([
    'single',
    ['load', 'orders'],
    ['__consumer_offsets', '__share_group_state'],
  ])
  expect(lines).toContainEqual(expect.stringMatching(/^__consumer_offsets +25 under-replicated/))
})

test('`topic hot` says what it could not count', async () => {
  expect((await run('topic hot single')).slice(1)).toEqual([
    'single: at least 80 records in the last 5 min, and the keys of 80 were sampled',
    'no partition is hot in the 2 partitions that were counted',
    'no sampled key is hot',
    'the offsets of single-0 are unknown: offline, without a leader',
  ])
})

test('`topic hot` counts the records that the new leader got as a follower', async () => {
  await succeeds('topic delete-records orders --before 1')
  expect((await run('topic hot orders'))[1]).toMatch(/^orders: 2 records/)
})

test('`cluster spread` moves nothing when it refuses for too few brokers', async () => {
  const request = vi.spyOn(Client.prototype, 'request')
  expect((await run('cluster spread -r 3')).join('\n')).toContain('needs 3 unfenced brokers')
  expect(request.mock.calls.map(([api]) => api)).not.toContain(alterPartitionReassignmentsApi)
  request.mockRestore()
})

test('`cluster moves --wait` and `cluster spread` outlast their broker and the quorum', async () => {
  await cluster.anyClient.request(alterPartitionReassignmentsApi, {
    timeoutMs: 30_000,
    allowReplicationFactorChange: true,
    topics: [{ name: 'single', partitions: [{ partitionIndex: 1, replicas: [first] }] }],
  })
  await shows('cluster moves', /^single +1/m)
  const lost = others[1]!
  const use = vi.spyOn(Polling.prototype, 'use')
  const ended = ['cluster moves --wait', 'cluster spread -r 2'].map((line) => millrace(line, cluster.addressOf(lost)))
  const polled = () => new Set(use.mock.contexts.filter((_, i) => use.mock.settledResults[i]?.type === 'fulfilled'))
  await vi.waitFor(() => expect(polled().size).toBe(2), SOON)
  await cluster.kill(lost)
  // The nodes return at other ports.
  await Promise.all([first, lost].map((id) => cluster.start(id)))
  for (const output of await Promise.all(ended)) expect(output).toContain('exit 0')
})

test('`group watch` shows that all brokers are down, and fails only if they are at its start', async () => {
  const address = cluster.addressOf(first)
  const watch = following('group watch readers --interval 0.1', address)
  await watch.sees('2 records behind')
  await Promise.all([1, 2, 3].map((id) => cluster.kill(id)))
  await Promise.all([watch.sees('connection refused'), watch.sees('the total lag is unknown')])
  expect(await watch.interrupt()).toContain('exit 0')
  expect(await millrace('group watch readers', address)).toContain('exit 1')
})
