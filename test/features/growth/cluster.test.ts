// A topic grows in a cluster in which a node misses metadata, or is down.
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { assignmentBytes } from '../../../src/base/wire/consumer-protocol.ts'
import { callBroker, callController } from '../../../src/client/admin/private-calls.ts'
import { grownTopicsAt } from '../../../src/features/growth/admin/state.ts'
import { DESCRIBE_STEADY_PARENTS, GROW_TOPIC } from '../../../src/features/growth/model/calls.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { createTopics, partitionsOf } from '../../kit/admin.ts'
import { batchOf } from '../../kit/batches.ts'
import { Client, produce } from '../../kit/client.ts'
import { type Cluster, startCluster } from '../../kit/cluster.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { findCoordinators, heartbeat, join, sync } from '../../kit/group-client.ts'
import { keyFor, numbered, ordersIn } from '../../kit/keyed-records.ts'
import { suspend } from '../../kit/node-process.ts'
import { QUICK_SETTINGS } from '../../kit/settings.ts'
import { retry, until } from '../../kit/until.ts'

/** The first node is the only controller. The second coordinates all groups. */
const CONTROLLER = 1
const COORDINATOR = 2
const SPARE = 3
let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster(temporaryDirectory('growth'), {
    // No node is fenced while it misses metadata.
    settings: { ...QUICK_SETTINGS, 'broker.session.timeout.ms': 60_000, 'group.initial.rebalance.delay.ms': 0 },
    rolesOf: (id) => (id === CONTROLLER ? 'broker,controller' : 'broker'),
    isGated: true,
  })
  await create('__consumer_offsets', COORDINATOR, { 'cleanup.policy': 'compact' })
})

afterAll(async () => {
  await cluster.close()
  await removeDirectory(cluster.directory)
})

function create(name: string, leader: number, configs = {}): Promise<void> {
  return cluster.withClient(COORDINATOR, (client) => createTopics(client, [{ name, assignments: [[leader]], configs }]))
}

async function run(line: string, input = ''): Promise<string> {
  return (await millrace(line, cluster.addressOf(CONTROLLER), { input: [input] })).join('\n')
}

/** This skips the checks of the command, which would notice a node that does not respond. */
function grow(topic: string, to: number): Promise<void> {
  const call = { topic, from: 1, to, hash: 'murmur2', awaitsReconnects: false, validateOnly: false } as const
  return cluster.withClient(CONTROLLER, (client) => callController(client, GROW_TOPIC, call))
}

const assignmentOf = (topic: string, partitions: number[]) =>
  Buffer.from(assignmentBytes([{ topic, partitions }], new Uint8Array(2)))

async function joinAsLeader(groupId: string) {
  const client = await Client.connect(cluster.portOf(COORDINATOR))
  await findCoordinators(client, [groupId])
  const joined = await retry(async () => {
    const response = await join(client, groupId, '', 30_000, 'consumer')
    expect(response.errorCode).toBe(0)
    return response
  })
  onTestFinished(() => client.close())
  return {
    assign: (assignment: Uint8Array) => sync(client, groupId, joined, { [joined.memberId]: assignment }),
    isRebalancing: async () => (await heartbeat(client, groupId, joined)) === ErrorCode.RebalanceInProgress,
  }
}

test('a coordinator that misses a growth hands out no child, and rebalances when it has caught up', async () => {
  await create('orders', CONTROLLER)
  await run('produce orders --key-separator :', numbered(0, 1))
  const { assign, isRebalancing } = await joinAsLeader('billing')

  cluster.isolate(COORDINATOR)
  await grow('orders', 2)
  const synced = await assign(assignmentOf('orders', [0, 1]))
  expect(synced).toEqual({ errorCode: 0, assignment: `${assignmentOf('orders', [0])}` })
  expect(await cluster.withClient(COORDINATOR, (client) => partitionsOf(client, 'orders'))).toHaveLength(1)
  expect(await isRebalancing()).toBe(false)

  cluster.reconnect(COORDINATOR)
  await until(isRebalancing)
})

test('an assignment keeps the partitions that do not exist', async () => {
  const { assign } = await joinAsLeader('tasks')
  const assignment = assignmentOf('no-such-topic', [0, 7])
  expect(await assign(assignment)).toEqual({ errorCode: 0, assignment: `${assignment}` })
})

test('a parent is not steady while its relay waits for a child', async () => {
  await create('stalled', CONTROLLER)
  await grow('stalled', 3)
  const client = await Client.connect(cluster.portOf(CONTROLLER))
  onTestFinished(() => client.close())
  const partitions = await cluster.withClient(CONTROLLER, (admin) => partitionsOf(admin, 'stalled'))
  const child = partitions.findIndex(({ leaderId }) => leaderId === SPARE)
  const { topicId } = (await cluster.withClient(CONTROLLER, (admin) => grownTopicsAt(admin, ['stalled'])))[0]!
  const isSteady = async () =>
    (await cluster.withClient(CONTROLLER, (admin) => callBroker(admin, DESCRIBE_STEADY_PARENTS, { topicId })))!.length >
    0
  const relay = (value: string) => produce(client, 'stalled', 0, batchOf([{ key: keyFor(child, 3), value }]))
  await until(async () => (await relay('first')).baseOffset < 0)
  await until(isSteady)

  const { pid } = cluster.processOf(SPARE)
  await suspend(pid)
  const relayed = relay('second')
  await until(async () => !(await isSteady())).finally(() => process.kill(pid, 'SIGCONT'))
  expect((await relayed).errorCode).toBe(ErrorCode.None)
  await until(isSteady)
})

test('a copy waits for the node that has a hidden partition, and says so', async () => {
  await create('table', CONTROLLER, { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': 3_600_000 })
  await run('produce table --key-separator :', numbered(0, 2))
  await suspend(cluster.processOf(SPARE).pid)
  await grow('table', 4)
  await cluster.kill(SPARE)

  const offline = /the hidden partitions table:\d are offline, and wait for broker 3/
  await retry(async () => expect(await run('topic describe table')).toMatch(offline))
  expect(await run('status')).toMatch(offline)
  await cluster.start(SPARE)
  await until(async () => (await run('topic describe table')).includes('has grown from 1 to 4'))
  const lines = (await run('consume table --group reader --until-end')).split('\n')
  expect(ordersIn(lines.filter((line) => line.startsWith('key')))).toEqual(['0,1'])
})

test('the command says that a topic was deleted during its copy', async () => {
  await create('doomed', CONTROLLER, { 'cleanup.policy': 'compact' })
  await run('produce doomed --key-separator :', numbered(0, 1))
  cluster.isolate(SPARE)
  const grown = run('topic grow doomed --times 4 --hash murmur2')
  await until(async () => (await run('topic describe doomed')).includes('doomed is growing'))
  expect(await run('topic delete doomed')).toMatch(/^exit 0/)
  expect(await grown).toMatch(/^exit 1.*it was deleted while it grew/s)
})
