// What Apache Kafka 4.4 stores takes effect in millrace, and a cluster of the release before it can still be joined.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, expect, test } from 'vitest'
import { realDisk } from '../../src/base/lib/real-env.ts'
import { listSnapshots } from '../../src/cluster/raft/store/snapshot.ts'
import { millrace } from '../apps/cli/millrace.ts'
import { startBroker, startNode } from '../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { kafkaCommand, PREVIOUS_KAFKA_VERSION, runKafka, WITH_KAFKA, WITH_PREVIOUS_KAFKA } from '../kit/kafka.ts'
import { formatKafka, startKafka, writeProperties } from '../kit/kafka-process.ts'
import { killNodes, NodeProcess } from '../kit/node-process.ts'
import { freePort } from '../kit/ports.ts'
import { runToEnd } from '../kit/run.ts'
import { CLUSTER_ID, nodeSettings, QUICK_SETTINGS, soleController } from '../kit/settings.ts'

const base = temporaryDirectory('kafka-releases')
const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': true,
}
const NODE = { 'node.id': 1, 'process.roles': 'broker,controller' }
const LATEST_LEVELS = /metadata.version +33 .*share.version +2 /s

afterEach(killNodes)
afterAll(() => removeDirectory(base))

const commandAt =
  (port: number) =>
  async (line: string, ...input: string[]) =>
    (await millrace(line, `127.0.0.1:${port}`, { input })).join('\n')

test(
  'the directory of a default node is served with its limit on decompressed records, and goes back',
  WITH_KAFKA,
  async () => {
    const options = {
      directory: join(base, 'default'),
      settings: { ...NODE, ...(await soleController(await freePort())) },
    }
    const kafka = await startKafka(options)
    const type = commandAt(kafka.port)
    await type('topic create t --partitions 1 --config max.decompressed.message.bytes=2000')
    // The body of a record has 7 bytes beside this value.
    const probe = async () => {
      expect(await type('produce t --compression gzip', 'a'.repeat(1993))).toMatch('exit 0')
      expect(await type('produce t --compression gzip', 'a'.repeat(1994))).toMatch('INVALID_RECORD')
      expect(await type('produce t --compression none', 'a'.repeat(1994))).toMatch('exit 0')
      expect(await type('feature list')).toMatch(LATEST_LEVELS)
      return (await type('consume t --from beginning --until-end')).match(/^a+$/gm)?.length
    }
    expect(await probe()).toBe(2)
    await kafka.stop()
    const broker = await startBroker(options)
    expect(await probe()).toBe(4)
    await broker.stop()
    await kafka.restart()
    expect(await probe()).toBe(6)
  },
)

test('a directory that kafka-storage has only formatted begins with its features and users', WITH_KAFKA, async () => {
  const options = {
    directory: join(base, 'formatted'),
    settings: { ...NODE, ...(await soleController(await freePort())) },
  }
  await formatKafka({ ...options, formatting: ['--add-scram', 'SCRAM-SHA-256=[name=alice,password=secret]'] })
  const type = commandAt((await startBroker(options)).port)
  expect(await type('feature list')).toMatch(LATEST_LEVELS)
  expect(await type('user list')).toMatch('alice')
})

test('a deny for an address range is refused below level 32, and denies from then on', WITH_KAFKA, async () => {
  const { port } = await startBroker({ directory: join(base, 'ranges'), settings: AUTHORIZER })
  const type = commandAt(port)
  const words = `--bootstrap-server 127.0.0.1:${port} --add --deny-principal User:* --deny-host 127.0.0.0/8 --operation Write --topic t`
  const deny = () => runKafka('org.apache.kafka.tools.AclCommand', ...words.split(' '))
  const allow = 'acl add --principal User:* --operation All --topic t --host 127.0.0.0/24'
  await type('topic create t')
  await expect(deny()).rejects.toThrow('metadata.version=32')
  expect(await type(`${allow} --host 10.0.0.1`)).toMatch('metadata.version=32')
  expect(await type('acl list')).not.toMatch('User:')
  await type('feature set metadata.version=32')
  expect(await type(allow)).toMatch('exit 0')
  expect(await type('produce t', 'x')).toMatch('exit 0')
  await deny()
  expect(await type('produce t', 'x')).toMatch('TOPIC_AUTHORIZATION_FAILED')
})

test('Kafka resumes a dead letter that was pending in millrace, and takes its hidden configs', WITH_KAFKA, async () => {
  const small = { ...QUICK_SETTINGS, 'share.coordinator.state.topic.num.partitions': 1 }
  const options = {
    directory: join(base, 'letters'),
    settings: { ...NODE, ...small, ...(await soleController(await freePort())) },
  }
  await formatKafka(options)
  const broker = await startBroker(options)
  const type = commandAt(broker.port)
  expect(await type('user add alice', 'secret')).toMatch('exit 0')
  await type('topic create jobs --partitions 1')
  await type('config set --broker 1 errors.deadletterqueue.topic.name.prefix=dead.')
  expect(
    await type(
      'config set --group g share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dead.jobs errors.deadletterqueue.copy.record.enable=true',
    ),
  ).toMatch('exit 0')
  await type('produce jobs', 'bad')
  expect(await type('consume jobs --share g --reject --count 1 --no-dead-letters')).toMatch('bad')
  await expect.poll(() => type('status')).toMatch('the topic does not exist')
  await broker.stop()
  await startKafka(options)
  await type('topic create dead.jobs --config errors.deadletterqueue.group.enable=true')
  await type('produce jobs', 'good')
  expect(await type('consume jobs --share g --count 1 --no-dead-letters --no-hold')).toMatch('good')
  await expect.poll(() => type('consume dead.jobs --from beginning --until-end')).toMatch('bad')
})

test(
  "millrace's own configs outlast the snapshots of Kafka, in a controller and in a broker that fetches one",
  WITH_KAFKA,
  async () => {
    const own = await soleController(await freePort())
    const settings = { ...NODE, ...own, ...QUICK_SETTINGS }
    const options = { directory: join(base, 'own-configs'), settings }
    await formatKafka(options)
    const first = await startBroker(options)
    const type = commandAt(first.port)
    for (const line of [
      'topic create held --config millrace.retention.hold.groups=billing',
      'topic create released --config millrace.retention.hold.groups=billing',
      'config delete --topic released millrace.retention.hold.groups',
      'topic create recreated --config millrace.retention.hold.groups=billing',
      'config set --group workers millrace.share.ordering=key',
    ])
      expect(await type(line)).toMatch('exit 0')
    await first.stop()

    // Kafka writes a snapshot after each change, and deletes the log before it.
    const forgetful = {
      'metadata.log.max.record.bytes.between.snapshots': 1,
      'metadata.log.segment.ms': 1,
      'metadata.max.retention.ms': 1,
      'metadata.max.retention.bytes': 1,
    }
    const kafka = await startKafka({ ...options, settings: { ...settings, ...forgetful } })
    const snapshots = () => listSnapshots(realDisk, join(options.directory, '__cluster_metadata-0'))
    expect(await type('topic delete recreated')).toMatch('exit 0')
    await expect.poll(() => type('topic create recreated')).toMatch('exit 0')
    await expect.poll(async () => (await snapshots()).some(({ endOffset }) => endOffset > 0)).toBe(true)
    const expectConfigsAt = async (port: number) => {
      const describe = (resource: string) => commandAt(port)(`config describe ${resource}`)
      expect(await describe('--topic held')).toMatch(/hold\.groups +billing/)
      for (const topic of ['released', 'recreated']) expect(await describe(`--topic ${topic}`)).not.toMatch('billing')
      expect(await describe('--group workers')).toMatch(/millrace\.share\.ordering +key/)
    }

    // A new broker can only begin with Kafka's snapshot.
    const firstSegment = join(options.directory, '__cluster_metadata-0', `${'0'.repeat(20)}.log`)
    await expect.poll(() => existsSync(firstSegment), { timeout: 100_000 }).toBe(false)
    const voters = `${own['controller.quorum.voters']}`
    const broker = await startNode(base, nodeSettings(base, 3, voters, { 'process.roles': 'broker' }))
    await expectConfigsAt(broker.port)
    await broker.stop()

    await kafka.stop()
    await expectConfigsAt((await startBroker(options)).port)
  },
)

test(
  'a broker joins a node of the previous release, which keeps its levels when millrace takes it over',
  WITH_PREVIOUS_KAFKA,
  async () => {
    const port = await freePort()
    const own = await soleController(port)
    const options = { directory: join(base, 'previous'), settings: { ...NODE, ...own } }
    const file = writeProperties(options)
    const java = (main: string, ...words: string[]) => kafkaCommand(main, words, { version: PREVIOUS_KAFKA_VERSION })
    await runToEnd(java('kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', file))
    const kafka = new NodeProcess(java('kafka.Kafka', file), { stderrPath: `${file}.stderr`, cwd: base })
    const broker = await startNode(
      base,
      nodeSettings(base, 2, `${own['controller.quorum.voters']}`, { 'process.roles': 'broker' }),
    )
    const type = commandAt(broker.port)
    await expect.poll(() => type('status')).toMatch('exit 0')
    await expect.poll(() => type('topic create t --partitions 2 --replication-factor 2')).toMatch('exit 0')
    expect(await type('produce t --partition 0', 'one')).toMatch('exit 0')
    expect(await type('produce t --partition 1', 'one')).toMatch('exit 0')
    await kafka.stop()
    await startBroker(options)
    await expect.poll(() => type('status')).toMatch('exit 0')
    expect(await type('consume t --from beginning --until-end')).toMatch('one\none')
    expect(await type('feature list')).toMatch(/metadata.version +30 .*share.version +1 /s)
    await expect.poll(() => type('feature set metadata.version=33 share.version=2')).toMatch('exit 0')
  },
)
