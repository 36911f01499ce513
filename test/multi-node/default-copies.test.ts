// Three nodes that have no setting on replicas: what they keep, and what they do not bring back.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { connect } from '../../src/apps/node-api/index.ts'
import { EARLIEST } from '../../src/base/model/offset-marks.ts'
import { offsetsAt } from '../../src/client/offset-requests.ts'
import { produceRecords } from '../../src/client/records.ts'
import { millrace } from '../apps/cli/millrace.ts'
import { createTopics, metadataOf } from '../kit/admin.ts'
import { temporaryDirectory } from '../kit/directories.ts'
import { QUICK_SETTINGS } from '../kit/settings.ts'
import { SmallCluster } from '../kit/small-cluster.ts'
import { until } from '../kit/until.ts'

const { 'offsets.topic.replication.factor': _, ...quickSettings } = QUICK_SETTINGS
const settings = { ...quickSettings, 'unclean.leader.election.interval.ms': 200 }
const cluster = new SmallCluster(temporaryDirectory('copies'), { settings })
const run = async (line: string, id = 1) => (await millrace(line, cluster.addressOf(id))).join('\n')
const RECORDS = Array.from({ length: 10 }, (_, index) => ({ value: `${index}` }))

beforeAll(async () => {
  await cluster.assignPorts()
  await Promise.all(cluster.ids.map((id) => cluster.format(id)))
  await Promise.all([1, 2].map((id) => cluster.start(id)))
})

afterAll(() => cluster.close())

async function startOf(topic: string): Promise<number> {
  let start = -1
  await cluster.atLeader(topic, async (client) => {
    const [found] = await offsetsAt(client, [{ topic, partition: 0 }], EARLIEST)
    start = found!.offset
    return found!.errorCode === 0
  })
  return start
}

test('topics that are created before the third node has ever started get three replicas', async () => {
  await until(async () => (await metadataOf(cluster.anyClient, [])).brokers.length === 2)
  expect(await run('topic create by-command')).toMatch(/^exit 0/)
  await millrace('produce by-producer', cluster.addressOf(2), { input: ['first\n'] })
  await using log = await connect({ bootstrap: cluster.addressOf(1) })
  await log.topic('by-program')
  expect(await run('consume by-producer --group early --from beginning --until-end')).toMatch(/^exit 0.*first/s)

  await cluster.start(3)
  for (const topic of ['by-command', 'by-producer', 'by-program', '__consumer_offsets']) {
    await until(async () => (await cluster.stateOf(topic)).isr === '1,2,3')
    expect((await log.admin.describeConfig({ topic }))['min.insync.replicas']).toBe('2')
  }
  expect(await run('status')).not.toContain('one copy')
})

test('status names a topic with one copy', async () => {
  await run('topic create alone --replication-factor 1')
  await until(async () => /^exit 0.*one copy, which is lost with its node: alone\./s.test(await run('status')))
})

test('deleted records stay deleted on a follower that was away, whether it fetches before it leads or not', async () => {
  const topics = ['caught-up', 'eligible', 'unclean']
  const configs = [{}, { 'min.insync.replicas': 2 }, { 'unclean.leader.election.enable': true }]
  const away = 3
  await createTopics(
    cluster.anyClient,
    topics.map((name, index) => ({
      name,
      assignments: [[name === 'caught-up' ? 2 : 1, away]],
      configs: configs[index]!,
    })),
  )
  const fill = (topic: string) =>
    cluster.atLeader(topic, (client) => produceRecords(client, topic, 0, RECORDS).then(() => true))
  await Promise.all([fill('eligible'), fill('unclean')])
  await cluster.stop(away)
  await fill('caught-up')
  for (const topic of topics) expect(await run(`topic delete-records ${topic} --before 3`)).toMatch(/^exit 0/)

  // The third node returns only after the leader of two of the topics has gone.
  await cluster.stop(1)
  await cluster.start(away)
  await until(async () => (await cluster.stateOf('eligible')).leader === away)
  await until(async () => (await cluster.stateOf('unclean')).leader === away)
  expect([await startOf('eligible'), await startOf('unclean')]).toEqual([3, 3])

  await cluster.start(1)
  await cluster.untilReplicas('caught-up', [2, away])
  await cluster.kill(2)
  await until(async () => (await cluster.stateOf('caught-up')).leader === away)
  expect(await startOf('caught-up')).toBe(3)
})
