// Rebalances reach the history topic, whichever broker and shard has the coordinator and whichever has the topic's
// partition.
import { afterAll, expect, test } from 'vitest'
import { createTopics, valuesIn } from '../kit/admin.ts'
import { Client } from '../kit/client.ts'
import { findCoordinators } from '../kit/group-client.ts'
import { ScriptedMember } from '../kit/scripted-member.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
import { retry, until } from '../kit/until.ts'

const cluster = await SmallCluster.start({
  'millrace.rebalance.history.topic': 'rebalances',
  'millrace.shards': 2,
  'offsets.topic.num.partitions': 6,
})
afterAll(() => cluster.close())

test('each group that forms leaves an entry with its cause and member', async () => {
  await createTopics(cluster.anyClient, [
    { name: 'rebalances', assignments: [[1, 2]] },
    { name: 'orders', partitions: 2 },
  ])
  const finder = await Client.connect(cluster.portOf(1))
  const connect = (groupId: string) => () =>
    retry(async () => Client.connect((await findCoordinators(finder, [groupId])).coordinators[0]!.port))
  // These ids hash to all six partitions.
  const groups = [...'abcdef']
  const members = groups.map(
    (groupId) =>
      new ScriptedMember(connect(groupId), { groupId, memberId: `of-${groupId}`, subscribedTopicNames: ['orders'] }),
  )
  const entries = async () => (await valuesIn(cluster.clients.get(1)!, 'rebalances', 0)).map((text) => JSON.parse(text))
  // Another node may have created the topic, and node 1 hears of it later.
  await retry(entries)
  await until(async () => (await entries()).length >= groups.length)
  const found = (await entries()).map(({ group, cause, member, movedPartitions }) => [
    group,
    cause,
    member.memberId,
    movedPartitions,
  ])
  expect(found.sort()).toEqual(groups.map((group) => [group, 'join', `of-${group}`, 2]))
  await Promise.all(members.map((member) => member.end()))
  finder.close()
})
