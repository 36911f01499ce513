// The rights that docs/acls.md lists for operating a cluster are enough, and each is needed. A deny on one topic makes
// no command say that all is well.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { BROKER_STATE } from '../../../../src/base/config/balance-definitions.ts'
import { countHiddenTopics, countReplicasOn } from '../../../../src/client/admin/hidden.ts'
import { createTopics, listReassignments, partitionsOf } from '../../../kit/admin.ts'
import { FIELD, flipBit, storedBatchAt } from '../../../kit/damage.ts'
import { removeDirectory, temporaryDirectory } from '../../../kit/directories.ts'
import { SecuredCluster } from '../../console/secured-cluster.ts'
import { Users } from './users.ts'

const ALL_BUT_PAYROLL = ['All cluster', 'All topic *', 'All group *', 'deny All topic payroll']
const cluster = new SecuredCluster(temporaryDirectory('rights'), {
  'millrace.balance.mode': 'plan',
  'millrace.scrub.interval.ms': 50,
})
let users: Users

beforeAll(async () => {
  await cluster.startAll()
  users = new Users(cluster.portOf(1), cluster.authority)
  await users.prepare('topic create orders -p 1 -r 3', 'produce orders')
}, 60_000)
afterAll(() => cluster.close().finally(() => removeDirectory(cluster.directory)))

test.for([
  ['acl list', 'Describe cluster'],
  ['user list', 'Describe cluster'],
  ['quota list', 'DescribeConfigs cluster'],
  ['quota set --user bob consumer_byte_rate=1000000', 'AlterConfigs cluster'],
  ['acl add -p User:bob -o Read -t orders', 'Alter cluster'],
  ['cluster balance', 'Describe cluster'],
  ['cluster moves', 'Describe cluster'],
  ['cluster balance pause', 'Describe cluster', 'AlterConfigs cluster'],
  ['cluster balance resume', 'Describe cluster', 'AlterConfigs cluster'],
  ['cluster reassign orders:0 1,2,3', 'Alter cluster', 'Describe topic orders'],
  ['cluster spread', 'Alter cluster', 'Describe topic *'],
  [
    'cluster can-stop 3 --wait 20',
    'Describe cluster',
    'DescribeConfigs cluster',
    'Describe topic *',
    'DescribeConfigs topic *',
  ],
  ['cluster drain 3', 'Alter cluster', 'AlterConfigs cluster'],
  ['cluster undrain 3', 'Alter cluster', 'AlterConfigs cluster'],
  [
    'topic grow orders --times 2 --hash murmur2',
    'Alter topic orders',
    'Read topic orders',
    'DescribeConfigs topic orders',
    'Describe cluster',
  ],
  ['topic delete-records orders:0 --before 1', 'Delete topic orders'],
])('%s needs the rights of the manual, and no more', async ([line, ...rights]) => {
  for (const missing of rights) {
    await users.give('alice', ...rights.filter((right) => right !== missing))
    expect(await users.run('alice', line!), missing).toMatch(
      /^exit 1.*(AUTHORIZATION_FAILED|may not describe|needs Describe)/s,
    )
  }
  await users.give('alice', ...rights)
  await expect.poll(() => users.run('alice', line!)).toMatch(/^exit 0/)
})

test('the rights to pause the balancer do not end a drain', async () => {
  await users.give('alice', 'Describe cluster', 'AlterConfigs cluster')
  expect(await users.run('alice', 'cluster undrain 3')).toMatch(/^exit 1.*needs Alter on the cluster/s)
  await users.prepare('cluster drain 3')
  expect(await users.run('alice', `config delete --broker 3 ${BROKER_STATE}`)).toMatch(/^exit 1.*needs Alter on/s)
  await users.prepare('cluster undrain 3')
})

test('a hidden topic refuses what must see it, and is not named', async () => {
  await cluster.withClient(1, (admin) => createTopics(admin, [{ name: 'payroll', assignments: [[3]] }]))
  await users.prepare('produce payroll', 'produce payroll')
  await users.give('alice', ...ALL_BUT_PAYROLL)
  const file = `${cluster.directory}/state.json`
  for (const [line, refusal] of [
    ['cluster remove 3 -r 2', 'node 3 has 1 replicas of topics that this user may not describe'],
    ['cluster spread', 'may not describe 1 of the topics'],
    ['cluster can-stop 3', 'may not describe 1 of the topics'],
    [`state export ${file}`, 'may not describe 1 of the topics'],
    ['cluster drain 3', 'no other replica can lead: (hidden)'],
  ] as const) {
    const said = await users.run('alice', line)
    expect(said).toMatch(/^exit 1/)
    expect(said).toContain(refusal)
    expect(said).not.toContain('payroll')
  }
  await users.prepare('cluster undrain 3')
  const wanted = cluster.authority.write('topics: {}\n')
  expect(await users.run('alice', `apply ${wanted} --prune topics --dry-run`)).toContain('so those are not pruned')
})

test('where the broker cannot count, only proven rights pass', async () => {
  const alice = await users.connect('alice')
  const earlier = {
    isMillrace: false,
    serves: alice.serves.bind(alice),
    request: alice.request.bind(alice),
  } as never
  for (const [count, ...rights] of [
    [1, ...ALL_BUT_PAYROLL],
    ['some', 'Alter cluster', 'Describe topic *', 'deny All topic pay*'],
    ['some', 'Alter cluster', 'Describe topic orders'],
    [0, 'Alter cluster', 'Describe topic *', 'deny Write topic payroll'],
  ] as const) {
    await users.give('alice', ...rights)
    expect(await countHiddenTopics(earlier)).toBe(count)
    if (count !== 0) await expect(countReplicasOn(earlier, 3)).rejects.toThrow('needs Describe on all')
  }
  alice.close()
})

test('a loss is not accepted, and a move not overlooked, because its topic is hidden', async () => {
  await cluster.stop(3)
  const { path, position } = storedBatchAt(`${cluster.dataOf(3)}/payroll-0`, 0)
  flipBit(path, position + FIELD.record, 1)
  await cluster.start(3)
  await expect.poll(() => users.run('admin', 'topic accept-loss payroll --dry-run')).toMatch(/^exit 0/)
  await users.give('alice', ...ALL_BUT_PAYROLL)
  expect(await users.run('alice', 'topic accept-loss --all')).toMatch(/^exit 1.*1 damaged partitions are of topics/s)
  expect(await users.run('alice', 'topic accept-loss payroll')).toMatch(/^exit 1.*may not describe it/s)
  await users.give('alice', 'Alter cluster', 'Describe topic payroll')
  expect(await users.run('alice', 'topic accept-loss payroll')).toMatch(/^exit 0/)

  await cluster.stop(2)
  await users.prepare('cluster reassign payroll:0 3,2')
  await users.give('alice', ...ALL_BUT_PAYROLL)
  expect(await users.run('alice', 'cluster moves')).toContain('1 partitions that this user cannot see')
  expect(await users.run('alice', 'cluster moves --cancel')).toContain('cancelled the reassignment of 1 partitions')
  expect(await cluster.withClient(1, listReassignments)).toEqual([])
  await cluster.start(2)
}, 60_000)

test('a node that has no hidden replica is removed with Alter alone', async () => {
  await users.give('alice', 'Alter cluster', 'Describe topic *', 'deny All topic payroll')
  await cluster.stop(2)
  // Static voters keep their votes, which is all that is left of the node.
  expect(await users.run('alice', 'cluster remove 2 -r 2')).toContain('node 2 has no replicas any more')
  const partitions = await cluster.withClient(1, (admin) => partitionsOf(admin, 'orders'))
  expect(partitions.flatMap(({ replicaNodes }) => replicaNodes)).not.toContain(2)
}, 60_000)
