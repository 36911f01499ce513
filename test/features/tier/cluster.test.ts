// Replicas of a tiered partition: new ones, and leaders that lack what the tier has.

import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { listOffsetsApi } from '../../../src/base/wire/generated/02-list-offsets.ts'
import { millrace } from '../../apps/cli/millrace.ts'
import { createTopics, reassign } from '../../kit/admin.ts'
import { batchOf } from '../../kit/batches.ts'
import { alterTopic, Client, deleteRecords, epochEnd, produce } from '../../kit/client.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { SmallCluster } from '../../kit/small-cluster.ts'
import { FIRST_MS, fill, numbers, OFTEN, offsetOf, read, TIERED, untilEvicted } from '../../kit/tiered-topic.ts'
import { until } from '../../kit/until.ts'

async function start(replicas: number[], settings = {}, configs = {}) {
  const directory = temporaryDirectory('tier')
  const cluster = await SmallCluster.start({ ...OFTEN, 'millrace.tier.url': `file://${directory}`, ...settings })
  onTestFinished(() => cluster.close().then(() => removeDirectory(directory)))
  await createTopics(cluster.anyClient, [
    { name: 'events', assignments: [replicas], configs: { ...TIERED, 'min.insync.replicas': '1', ...configs } },
  ])
  return { cluster, directory, at: (id: number) => Client.connect(cluster.portOf(id)) }
}

test("a new replica begins at the tier's end, and has its start, epochs and producers after a kill", async () => {
  const { cluster, at } = await start([1], { 'millrace.tier.roll.ms': 500 }, { 'local.retention.bytes': '0' })
  await fill(await at(1), 0, 200)
  await cluster.stop(1)
  await cluster.start(1)
  await fill(await at(1), 200, 450)
  await untilEvicted(await at(1), 450)
  await deleteRecords(await at(1), 'events', [[0, 15]])
  await reassign(cluster.anyClient, 'events', [2])
  await cluster.untilReplicas('events', [2])
  expect(cluster.processOf(2).log).toContain("truncating the log fully, to start at the tier's end")
  await cluster.kill(2)
  await cluster.start(2)
  await until(() => !existsSync(`${cluster.dataOf(1)}/events-0`))
  const client = await at(2)
  expect(await fill(client, 440, 450)).toBe(440)
  expect([await offsetOf(client, -2), (await epochEnd(client, 'events', 0, 0)).endOffset]).toEqual([15, 200])
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: FIRST_MS + 20 }]
  const { topics } = await client.call(listOffsetsApi, {
    replicaId: -1,
    isolationLevel: 0,
    topics: [{ name: 'events', partitions }],
    timeoutMs: 0,
  })
  expect(topics[0]!.partitions[0]).toMatchObject({ offset: 20, leaderEpoch: 0 })
  await fill(client, 450, 600)
  await untilEvicted(client, 600)
  expect(await read(client, 15)).toEqual(numbers(15, 600))
})

test("an unclean leader waits for the store, begins at the tier's end, and the old leader follows it", async () => {
  const { cluster, directory, at } = await start([1, 2], {}, { 'unclean.leader.election.enable': 'true' })
  await fill(await at(1), 0, 50)
  await cluster.stop(2)
  await fill(await at(1), 50, 450)
  await untilEvicted(await at(1), 400)
  await cluster.kill(1)
  renameSync(directory, `${directory}.away`)
  await cluster.start(2)
  await until(
    async () =>
      (await cluster.stateOf('events')).leader === 2 && cluster.processOf(2).log.includes('tiered storage fails'),
  )
  expect((await produce(await at(2), 'events', 0, batchOf(['early']))).errorCode).toBe(ErrorCode.NotLeaderOrFollower)
  renameSync(`${directory}.away`, directory)
  expect(await fill(await at(2), 1000, 1150, 8)).toBe(540)
  await cluster.start(1)
  await cluster.untilReplicas('events', [1, 2])
  await cluster.stop(2)
  await fill(await at(1), 1150, 1250, 8)
  await untilEvicted(await at(1), 600)
  expect(await read(await at(1))).toEqual([...numbers(0, 400), ...numbers(1000, 1250)])
})

test('a tier with other leader epochs is truncated only by consent, and a follower truncates below its local start', async () => {
  const { cluster, at } = await start([1, 2], {}, { 'unclean.leader.election.enable': 'true' })
  const allowUnclean = (value: string) => alterTopic(third, 'events', { 'unclean.leader.election.enable': value })
  const third = await at(3)
  await fill(await at(1), 0, 50)
  await cluster.stop(2)
  await fill(await at(1), 50, 450)
  await untilEvicted(await at(1), 400)
  await cluster.kill(1)
  // A leader without the store's URL cannot see that the tier goes further.
  const { settingsOf } = cluster
  cluster.settingsOf = (id) => ({ ...settingsOf.call(cluster, id), 'millrace.tier.url': '' })
  await cluster.start(2)
  cluster.settingsOf = settingsOf
  await fill(await at(2), 1000, 1200, 8)
  await allowUnclean('false')
  await cluster.stop(2)
  await cluster.start(2)
  await until(() => cluster.processOf(2).log.includes('other leader epochs than this log from offset 50 on'))
  await allowUnclean('true')
  await untilEvicted(await at(2), 200)
  await cluster.start(1)
  await cluster.untilReplicas('events', [1, 2])
  await cluster.stop(2)
  await fill(await at(1), 1200, 1400, 8)
  await untilEvicted(await at(1), 350)
  expect(await read(await at(1))).toEqual([...numbers(0, 50), ...numbers(1000, 1400)])
})

/** Leaves node 2 down with the offsets up to 249, and the leader without the evicted ones up to 399. */
async function startWithFullerFollower(lostRuns = [1]) {
  const started = await start([1, 2], {}, { 'local.retention.bytes': '-2' })
  const { cluster, directory, at } = started
  const leader = await at(1)
  await fill(leader, 0, 250)
  await cluster.stop(2)
  await fill(leader, 250, 450)
  await alterTopic(leader, 'events', { 'local.retention.bytes': 1 })
  await untilEvicted(leader, 400)

  const keys = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  for (const run of lostRuns) rmSync(`${directory}/${keys.filter((key) => key.endsWith('.log')).sort()[run]}`)
  const offline = async (line: string) =>
    (await millrace(`${line} -o millrace.tier.url=file://${directory}`)).join('\n')
  const segmentsOf = (id: number) =>
    readdirSync(`${cluster.dataOf(id)}/events-0`).filter((name) => name.endsWith('.log'))
  const consumeAt = (id: number) => millrace('consume events --until-end --format %o\\n', cluster.addressOf(id))
  return { ...started, offline, segmentsOf, consumeAt }
}

test.for(['tier repair --all --accept-loss', 'tier verify'])(
  'a follower uploads what `%s` finds lost, so that its replica can be moved away',
  async (line) => {
    const { cluster, at, offline, segmentsOf } = await startWithFullerFollower()
    expect(await offline(line)).toContain('offsets 100 to 199 are lost')
    await cluster.start(2)
    await cluster.untilReplicas('events', [1, 2])
    await until(() => !segmentsOf(2).includes('00000000000000000100.log'))

    await reassign(cluster.anyClient, 'events', [1, 3])
    await cluster.untilReplicas('events', [1, 3])
    expect(await read(await at(1))).toEqual(numbers(0, 450))
  },
)

// The follower must not skip to the tier's end, so it copies the incomplete offsets 300 to 399 through its leader.
test('with compaction a follower keeps such records until it leads, but not a run that it has only copied', async () => {
  const { cluster, at, offline, segmentsOf, consumeAt } = await startWithFullerFollower([1, 3])
  const status = async () => (await millrace(`status --bootstrap 127.0.0.1:${cluster.portOf(1)}`)).join('\n')
  await offline('tier repair --all --accept-loss')
  await alterTopic(await at(1), 'events', { 'cleanup.policy': 'compact,delete', 'min.compaction.lag.ms': 2 ** 50 })

  await cluster.start(2)
  await cluster.untilReplicas('events', [1, 2])
  await until(() => !segmentsOf(2).includes('00000000000000000000.log'))
  await until(async () => (await status()).includes('events-0: this follower has offsets 100 to 199'))

  await cluster.stop(1)
  await untilEvicted(await at(2), 300)
  expect(await consumeAt(2)).toEqual(['exit 0', ...[...numbers(0, 300), ...numbers(400, 450)].map(String)])
  expect(cluster.processOf(2).log.match(/between offsets \d+ and \d+/g)).toEqual(['between offsets 100 and 199'])
})

test('a move keeps what the tier has lost and a follower cannot upload, and the replica can be brought back', async () => {
  const { cluster, at, offline, consumeAt } = await startWithFullerFollower()
  const strays = () => readdirSync(cluster.dataOf(2)).filter((name) => name.endsWith('-stray'))
  await offline('tier repair --all --accept-loss')
  await alterTopic(await at(1), 'events', { 'cleanup.policy': 'compact,delete', 'min.compaction.lag.ms': 2 ** 50 })
  await cluster.start(2)
  await cluster.untilReplicas('events', [1, 2])

  await reassign(cluster.anyClient, 'events', [1])
  await until(() => strays().length === 1)
  await until(() => cluster.processOf(2).log.includes('the tier has lost records at offsets 100 to 199'))

  await cluster.stop(2)
  expect(await millrace('cluster reassign events:0 1,2', cluster.addressOf(1))).toContain('exit 0')
  await cluster.start(2)
  await cluster.untilReplicas('events', [1, 2])
  expect(strays()).toEqual([])
  await cluster.stop(1)
  await untilEvicted(await at(2), 400)
  expect(await consumeAt(2)).toEqual(['exit 0', ...numbers(0, 450).map(String)])
})

test('a move keeps records whose loss in the tier nobody has noticed, and no others', async () => {
  const { cluster, directory, at } = await start([1, 2, 3], {}, { 'local.retention.bytes': '-2' })
  const namesAt = (id: number) => readdirSync(cluster.dataOf(id)).filter((name) => name.startsWith('events-0'))
  const objects = () =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((key) => /\.log$/.test(key))
  await fill(await at(1), 0, 250)
  await until(async () => (await offsetOf(await at(1), -5)) === 199)
  await reassign(cluster.anyClient, 'events', [1, 2])
  await until(() => namesAt(3).length === 0)

  rmSync(`${directory}/${objects().sort()[1]}`)
  await reassign(cluster.anyClient, 'events', [1])
  await until(() => namesAt(2).some((name) => name.endsWith('-stray')))
})

test('a follower that has copied an incomplete run goes on evicting', async () => {
  const { cluster, at, offline, segmentsOf, consumeAt } = await startWithFullerFollower([1, 3])
  await offline('tier repair --all --accept-loss')
  await cluster.start(2)
  await cluster.untilReplicas('events', [1, 2])
  await fill(await at(1), 450, 650)
  await until(() => segmentsOf(2).every((name) => Number.parseInt(name, 10) >= 500))
  // The leader learns of the follower's upload in its next round, which may come after the follower's eviction.
  await until(async () => (await consumeAt(1)).includes('100'))
  const lines = await consumeAt(1)
  expect(lines.slice(1, -1).map(Number)).toEqual([...numbers(0, 300), ...numbers(400, 650)])
  expect(lines.at(-1)).toContain('events-0: there is no record at offsets 300 to 399')
})

test('a new replica does not copy a run that a repair has left incomplete, and so goes on evicting', async () => {
  const { cluster, directory, at } = await start([1], {}, { 'local.retention.bytes': '1' })
  const leader = await at(1)
  await fill(leader, 0, 450)
  await untilEvicted(leader, 400)

  // The first response to the new replica has all of the first run, which is only an empty batch now.
  const keys = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  rmSync(`${directory}/${keys.filter((key) => key.endsWith('.log')).sort()[0]}`)
  const repair = await millrace(`tier repair --all --accept-loss -o millrace.tier.url=file://${directory}`)
  expect(repair.join('\n')).toContain('offsets 0 to 99 are lost')

  await reassign(cluster.anyClient, 'events', [1, 2])
  await cluster.untilReplicas('events', [1, 2])
  expect(cluster.processOf(2).log).toContain("truncating the log fully, to start at the tier's end")

  await fill(leader, 450, 650)
  const segments = () => readdirSync(`${cluster.dataOf(2)}/events-0`).filter((name) => name.endsWith('.log'))
  await until(() => segments().every((name) => Number.parseInt(name, 10) >= 500))
})
