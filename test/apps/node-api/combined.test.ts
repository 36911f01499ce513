// The network client together with the brokers' other features.
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import type { StoredPosition } from '../../../src/index.ts'
import { millraceCommand, startBroker } from '../../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { killNodes } from '../../kit/node-process.ts'
import { runToEnd } from '../../kit/run.ts'
import { startTokenIssuer } from '../../kit/token-issuer.ts'
import { until } from '../../kit/until.ts'
import { Cluster, connect, EARLIEST, Engine, fill, QUICK_GROUPS, upTo, valuesIn } from './package.ts'

const directory = temporaryDirectory('combined')
const cluster = await Cluster.start({ memory: true, settings: QUICK_GROUPS })
afterAll(() => Promise.all([cluster.close(), killNodes()]).then(() => removeDirectory(directory)))

const millrace = (words: string, bootstrap = cluster.bootstrap) =>
  runToEnd(millraceCommand([...words.split(' '), '-b', bootstrap]))

async function open(options = {}) {
  const notices: string[] = []
  const log = await connect({ bootstrap: cluster.bootstrap, onNotice: (line) => notices.push(line), ...options })
  onTestFinished(() => log.close())
  return { log, notices }
}

test('a producer, both kinds of consumer and a worker use an added partition from its first record', async () => {
  const { log } = await open()
  const topic = await log.topic('grown', { partitions: 1 })
  const topics = ['grown']
  const seen = new Set<string>()
  for (const protocol of ['consumer', 'classic'] as const)
    log.consume({ group: protocol, topics, protocol, from: 'end' }, ({ partition }) =>
      seen.add(`${protocol} ${partition}`),
    )
  log.work({ group: 'workers', topics, config: EARLIEST }, ({ partition }) => seen.add(`worker ${partition}`))
  await until(() => fill(topic, 1).then(() => seen.size === 3))
  await millrace('topic alter grown --partitions 2 --force')
  await fill(await log.topic('grown', { partitions: 2 }), 1, 1)
  await expect.poll(() => seen.size).toBe(6)
})

test('reads and sends of a deleted topic fail, and only an explicit call brings it back', async () => {
  const { log } = await open()
  const topic = await log.topic('gone', { partitions: 1 })
  await fill(topic, 3)
  await millrace('topic delete gone')
  await expect(valuesIn(topic)).rejects.toMatchObject({ code: 'ERR_TOPIC_NOT_FOUND' })
  const missing = { code: 'ERR_TOPIC_NOT_FOUND', mayBeWritten: false }
  await Promise.all([
    expect(topic.send({ value: 'refused' })).rejects.toMatchObject(missing),
    expect(log.transaction('gone', (tx) => tx.send('gone', { value: 'refused' }))).rejects.toMatchObject({
      cause: missing,
    }),
  ])
  expect(await millrace('topic list')).not.toContain('gone')

  await log.topic('gone')
  expect(await topic.send({ value: 'again' })).toEqual({ partition: 0, offset: 0 })
  expect(await valuesIn(topic)).toEqual(['again'])
  await log.admin.deleteTopic('gone')
  expect(await (await log.topic('gone')).send({ value: 'at once' })).toEqual({ partition: 0, offset: 0 })
})

test('after an unclean election every stored position resumes where the logs differ, not at the start or past new records', async () => {
  const { log, notices } = await open()
  const config = { 'unclean.leader.election.enable': true, 'min.insync.replicas': 1 }
  const topic = await log.topic('truncated', { partitions: 1, replicas: 2, config })
  const topics = ['truncated']
  let stored: StoredPosition = { next: 0, epoch: null }
  let bare = 0
  const readTo = async (group: string, last: number) => {
    const seen: number[] = []
    const offsets = { sink: { load: () => stored }, 'bare-sink': { load: () => bare } }[group]
    const consumer = group.endsWith('workers')
      ? log.work({ group, topics }, ({ offset }) => seen.push(offset))
      : log.consumeBatches({ group, topics, offsets }, ({ records, next, epoch }) => {
          if (group === 'sink') stored = { next, epoch }
          if (group === 'bare-sink') bare = next
          seen.push(...records.map(({ offset }) => offset))
        })
    await until(() => seen.includes(last))
    return consumer.close().then(() => seen)
  }
  await fill(topic, 2)
  const follower = await cluster.leaderOf('truncated')
  const leader = await cluster.moveLeader('truncated')
  await cluster.stop(follower)
  await fill(topic, 2)
  const readers = ['reader', 'sink', 'bare-sink', 'workers', 'reset-workers']
  const late = log.consume({ group: 'late', topics, from: 'end' }, () => {})
  await Promise.all([...readers.map((group) => readTo(group, 3)), late.ready().then(() => late.close())])
  for (const group of ['reset', 'reset-workers']) await log.admin.resetOffsets(group, { topic: 'truncated' }, 'end')
  await cluster.kill(leader)
  await cluster.restart(follower)
  await fill(topic, 3)
  await cluster.restart(leader)
  const groups = [...readers, 'late', 'reset']
  expect(await Promise.all(groups.map((group) => readTo(group, 4)))).toEqual(groups.map(() => [2, 3, 4]))
  expect(notices.join()).toContain('truncated to offset 2')
})

test('a job whose release meets a change of leader keeps its wait', async () => {
  const { log } = await open()
  const topic = await log.topic('put-off', { partitions: 1, replicas: 3 })
  await topic.send({ value: 'later' })
  const seen: string[] = []
  const config = { 'share.record.lock.duration.ms': 60_000 }
  log.work({ group: 'put-off', topics: ['put-off'], config }, async ({ value, release }) => {
    if (seen.push(`${value}`) > 1) return
    await cluster.moveLeader('put-off')
    await topic.send({ value: 'next' })
    release({ delayMs: 600_000 })
  })
  await until(() => seen.length > 1)
  expect(seen).toEqual(['later', 'next'])
})

test('two thousand partitions are written and consumed in order, with the least memory', async () => {
  const broker = await startBroker({ directory: `${directory}/wide`, shards: 2, settings: QUICK_GROUPS })
  const { log } = await open({ bootstrap: `127.0.0.1:${broker.port}`, memoryBytes: 8 << 20 })
  const topic = await log.topic('wide', { partitions: 2000 })
  for (const i of upTo(40_000)) while (!topic.append(i % 2000, { value: `${i}`.padEnd(500) })) await log.ready()
  await topic.flush()
  let inPlace = 0
  log.consume({ group: 'wide', topics: ['wide'], concurrency: 64 }, async ({ partition, offset, value }) => {
    if (Number(`${value}`) === offset * 2000 + partition) inPlace++
  })
  await expect.poll(() => inPlace).toBe(40_000)
})

test('committed records are read from the tier, also after a restore, where a conditional append finds the end', async () => {
  const start = async (name: string) => {
    const quick = {
      'millrace.tier.roll.ms': 1000,
      'remote.log.manager.task.interval.ms': 200,
      'log.retention.check.interval.ms': 200,
      'log.initial.task.delay.ms': 0,
    }
    const settings = { ...QUICK_GROUPS, ...quick, 'millrace.tier.url': `file://${directory}/${name}-tier` }
    const bootstrap = `127.0.0.1:${(await startBroker({ directory: `${directory}/${name}`, shards: 2, settings })).port}`
    return { bootstrap, ...(await open({ bootstrap, compression: 'zstd' })) }
  }
  mkdirSync(`${directory}/first-tier`)
  const first = await start('first')
  await first.log.topic('history', {
    partitions: 1,
    config: { 'remote.storage.enable': true, 'local.retention.ms': 1 },
  })
  await first.log
    .transaction('t', (tx) => tx.send('history', { value: 'aborted' }).then(() => Promise.reject()))
    .catch(() => {})
  await first.log.transaction('t', (tx) => tx.send('history', { value: 'kept' }))
  const hasSegment = (path: string) =>
    readdirSync(`${directory}/${path}`, { recursive: true }).some((name) => /\.log$/.test(`${name}`))
  await expect.poll(() => ['first-tier', 'first/history-0'].map(hasSegment)).toEqual([true, false])
  cpSync(`${directory}/first-tier`, `${directory}/second-tier`, { recursive: true })
  const second = await start('second')
  await millrace(`tier restore --all --force -o millrace.tier.url=file://${directory}/second-tier`, second.bootstrap)
  for (const { log } of [first, second]) {
    const topic = await log.topic('history')
    const seen = [] as string[]
    await expect(topic.send({ value: 'wrong' }, { expectedOffset: 0 })).rejects.toMatchObject({ endOffset: 4 })
    await topic.send({ value: 'new' }, { expectedOffset: 4 })
    log.consume({ group: 'g', topics: ['history'] }, ({ value }) => seen.push(`${value}`))
    await expect.poll(() => seen).toEqual(['kept', 'new'])
    expect(await valuesIn(topic)).toEqual(seen)
  }
})

test('SCRAM and OAuth logins are renewed while records flow', async () => {
  const issuer = await startTokenIssuer('secret')
  const mechanisms = {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-256,OAUTHBEARER',
  }
  const settings = { ...QUICK_GROUPS, ...issuer.settings, ...mechanisms, 'connections.max.reauth.ms': 1500 }
  const secured = await Cluster.start({
    nodes: 1,
    memory: true,
    settings,
    scram: ['SCRAM-SHA-256=[name=alice,password=secret]'],
  })
  onTestFinished(() => secured.close().then(issuer.close))
  const { bootstrap } = secured
  const scram = await open({ bootstrap, sasl: { mechanism: 'SCRAM-SHA-256', username: 'alice', password: 'secret' } })
  let tokenCount = 0
  let sentCount = 0
  const token = async () => {
    tokenCount++
    return issuer.issue('bob')
  }
  const oauth = await open({ bootstrap, sasl: { mechanism: 'OAUTHBEARER', token } })
  const topic = await scram.log.topic('t')
  const seen = [] as number[]
  oauth.log.consume({ group: 'g', topics: ['t'] }, ({ offset }) => seen.push(offset))
  await until(() => topic.send({ value: `${sentCount++}` }).then(() => tokenCount > 8))
  await expect.poll(() => seen).toEqual(upTo(sentCount))
  expect([scram.notices, oauth.notices]).toEqual([[], []])
})

test('the workers of node:cluster log to one directory', async () => {
  const options = { dir: `${directory}/lines`, topic: 'lines' }
  writeFileSync(
    `${directory}/workers.cjs`,
    `const [cluster, pino] = [require('node:cluster'), require(process.cwd() + '/node_modules/pino')]
    if (cluster.isPrimary) for (let i = 0; i < 3; i++) cluster.fork()
    else {
      const transport = pino.transport({ target: process.cwd() + '/dist/esm/pino.js', options: ${JSON.stringify(options)} })
      const logger = pino(transport)
      for (let n = 0; n < 5000; n++) logger.info({ n })
      transport.on('ready', () => cluster.worker.disconnect())
    }`,
  )
  await runToEnd([process.execPath, `${directory}/workers.cjs`])
  const engine = await Engine.open({ dir: options.dir })
  const lines = await valuesIn(await engine.topic('lines')).finally(() => engine.close())
  expect([lines.length, new Set(lines).size]).toEqual([15_000, 15_000])
})
