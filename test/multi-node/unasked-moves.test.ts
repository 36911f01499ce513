// A real cluster in mode auto grows from one broker, and an operator watches, stops and resumes what the balancer does.
import { randomBytes } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { balanceOf } from '../../src/client/admin/balance.ts'
import { connect, upTo, valuesIn } from '../apps/node-api/package.ts'
import { parseBlocks, patternOf, runnerOf } from '../docs/manual.ts'
import { millraceCommand } from '../kit/broker-process.ts'
import { Cluster } from '../kit/cluster.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { NodeProcess } from '../kit/node-process.ts'
import { freePort } from '../kit/ports.ts'
import { run } from '../kit/run.ts'
import type { NodeSettings } from '../kit/settings.ts'
import { createTopic, partitionsBy, untilInSync } from '../verify/lib/cluster-admin.ts'

const CONTROLLER = 9
const directory = temporaryDirectory('unasked-moves')
const store = mkdirSync(join(directory, 'store'), { recursive: true })!

class GrowingCluster extends Cluster {
  /** By node, a wrong address that it advertises. */
  readonly misled = new Map<number, string>()

  override settingsOf(id: number): NodeSettings {
    const address = this.misled.get(id)
    return {
      ...super.settingsOf(id),
      ...(address !== undefined && { 'advertised.listeners': `PLAINTEXT://${address}` }),
    }
  }
}

const cluster = new GrowingCluster(directory, {
  ids: [1, 2, 3, CONTROLLER],
  rolesOf: (id) => (id === CONTROLLER ? 'controller' : 'broker'),
  launch: () => ({ shards: 2 }),
  settings: {
    'broker.heartbeat.interval.ms': 500,
    'millrace.balance.imbalance.ms': 1000,
    'millrace.balance.bytes.per.second': 30_000,
    'millrace.tier.url': `file://${store}`,
    'remote.log.manager.task.interval.ms': 300,
  },
})
await cluster.assignPorts()
await Promise.all(cluster.ids.map((id) => cluster.format(id)))
await Promise.all([cluster.start(CONTROLLER), cluster.start(1)])
afterAll(() => cluster.close().then(() => removeDirectory(directory)))

const commandOf = (words: string) => millraceCommand([...words.split(' '), '-b', cluster.addressOf(1)])
const millrace = (words: string) =>
  run(commandOf(words)).then(({ code, stdout, stderr }) => `${code} ${stdout}${stderr}`)
const unplayed = parseBlocks('docs/balancing.md').filter((block) => runnerOf(block).includes('unasked-moves'))
const balance = async () => (await cluster.withClient(1, balanceOf))!
const runningCopies = async () => (await balance()).moves.filter(({ progress }) => progress !== undefined)
const values = upTo(200).map(() => randomBytes(5000).toString('hex'))

/** Runs the next block of the manual, and compares its output. */
async function playBlock(): Promise<void> {
  const { lines, output } = unplayed.shift()!
  expect(await millrace(lines[0]!.replace('millrace ', ''))).toMatch(patternOf(`0 ${output}\n`))
}

async function withLog<Result>(action: (log: Awaited<ReturnType<typeof connect>>) => Promise<Result>): Promise<Result> {
  const log = await connect({ bootstrap: cluster.addressOf(1), onNotice() {} })
  return action(log).finally(() => log.close())
}

function fill(name: string): Promise<void> {
  return withLog(async (log) => {
    const topic = await log.topic(name)
    for (const value of values)
      await Promise.all(upTo(topic.partitions).map((partition) => topic.send({ value }, { partition })))
  })
}

test.each([
  ['a closed port', async () => `127.0.0.1:${await freePort()}`],
  ["another broker's address", async () => cluster.addressOf(1)],
])('a broker that advertises %s gets no replica', async (_, addressOf) => {
  if ((await partitionsBy(cluster, 1, 'orders')).length === 0) {
    await createTopic(cluster, 1, 'orders', [1, 1], { 'unclean.leader.election.enable': true })
    await fill('orders')
  }
  cluster.misled.set(2, await addressOf())
  await cluster.start(2)
  await expect.poll(() => millrace('cluster balance')).toContain('because broker 1 cannot reach it')
  expect(await millrace('cluster spread -r 2')).toMatch(/^1 .*broker 2 is unreachable/)
  expect((await balance()).brokers[1]).toMatchObject({ state: 'unreachable', replicaCount: 0 })
  await cluster.stop(2)
  cluster.misled.clear()
})

test('a copy shows its progress, and a file that names the replication factor still applies', async () => {
  await cluster.start(2)
  await expect.poll(async () => (await runningCopies())[0]?.progress?.bytesPerSecond).toBeGreaterThan(0)
  expect(await millrace('cluster moves')).toMatch(
    /COPIED MB +MB\/S +AGE S\norders +\d +2 +2 +1 +1 +2 +[\d.]+ +[\d.]+ +\d+\n/,
  )
  await playBlock()

  writeFileSync(join(directory, 'topics.yaml'), 'topics:\n  orders:\n    replication-factor: 1\n')
  expect(await millrace(`apply ${join(directory, 'topics.yaml')}`)).toMatch(/^0 /)
})

test('a restart during that copy loses nothing, although the topic allows unclean elections', async () => {
  await cluster.stop(1)
  await cluster.start(1)
  expect(await runningCopies()).toHaveLength(1)
  for (const partition of upTo(2))
    expect(await withLog(async (log) => valuesIn(await log.topic('orders'), partition))).toEqual(values)
})

test('a cancelled move waits for resume, and a pause leaves a running one alone', async () => {
  const waitingStates = async () => (await balance()).moves.map(({ state }) => state)
  expect(await millrace('cluster moves --cancel')).toMatch(
    /^0 cancelled .* 1 partitions\n.*until millrace cluster balance resume/,
  )
  await expect.poll(waitingStates).toEqual(['paused'])
  expect(await millrace('status')).toContain('advice: the balancer repairs, but evens nothing out')

  expect(await millrace('cluster balance resume')).toMatch(/^0 /)
  await expect.poll(runningCopies).toHaveLength(1)

  await playBlock()
  expect(await millrace('cluster balance')).toContain('it is paused until')
  await playBlock()
  expect(await millrace('config set --broker= millrace.balance.bytes.per.second=50000000')).toMatch(/^0 /)
  expect(await millrace('cluster moves --wait')).toMatch(/^0 /)
})

test('a removed node that is started again is still leaving', async () => {
  const removal = new NodeProcess(commandOf('cluster remove 2'), { stderrPath: join(directory, 'remove') })
  await removal.waitForOutput(/stop node 2/)
  await cluster.stop(2)
  expect(await removal.exited).toBe(0)

  await cluster.start(2)
  await expect.poll(() => millrace('cluster balance')).toContain('stop node 2 now')
  expect(await millrace('cluster spread -r 2')).toMatch(/^1 .*broker 2 is leaving/)
  expect(await millrace('cluster undrain 2')).toMatch(/^0 /)
})

test('what the tier has does not count towards the size of a move', async () => {
  await millrace('cluster balance pause')
  await millrace('topic delete orders')
  await createTopic(cluster, 1, 'tiered', [1, 1], { 'remote.storage.enable': true, 'segment.bytes': 1 << 20 })
  await fill('tiered')
  await fill('tiered')
  const sizes = async () => {
    const { brokers, moves } = await balance()
    return { isAllLocal: brokers[0]!.sizeBytes! > 8e6, movesActiveSegment: moves[0]!.sizeBytes < 1 << 20 }
  }
  await expect.poll(sizes).toEqual({ isAllLocal: true, movesActiveSegment: true })
})

test('can-stop names what a stop would cost, and waits only for what can pass', async () => {
  await cluster.start(3)
  await createTopic(cluster, 1, 'wide', [[1, 2, 3]], { 'min.insync.replicas': 2 })
  await untilInSync(cluster, 1, ['wide'])
  await playBlock()
  expect(unplayed).toEqual([])
  expect(await millrace('cluster can-stop 1 --wait 3600')).toMatch(
    /^1 .*would go offline.*no replica to spare: tiered-0, tiered-1\n$/,
  )
  expect(await millrace('cluster can-stop 9 --wait 3600')).toMatch(/^1 .*needs 1 of its 1 voters/)
  expect(await millrace('cluster can-stop 7')).toMatch(/^1 .*no node 7/)

  // A frozen broker is still in the ISR.
  await cluster.processOf(3).suspend()
  const waiting = millrace('cluster can-stop 2 --wait 60')
  expect(await millrace('cluster can-stop 2')).toMatch(
    /^1 .*below min.insync.replicas, because another replica is down or behind: wide-0/,
  )
  cluster.processOf(3).signal('SIGCONT')
  expect(await waiting).toBe('0 node 2 can be stopped now\n')
})

test('can-stop does not count on a broker that has returned with a wrong address', async () => {
  await cluster.stop(3)
  cluster.misled.set(3, `127.0.0.1:${await freePort()}`)
  await cluster.start(3)
  await untilInSync(cluster, 1, ['wide'])
  expect(await millrace('cluster can-stop 2')).toMatch(
    /^1 .*because broker 3 cannot be reached at its advertised.*wide-0/s,
  )
})
