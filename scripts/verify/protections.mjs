// Does millrace honour or refuse what protects data in Apache Kafka? A node of Kafka has its metadata in metadata.log.dir, an ACL, and a
// consumer group of KIP-848. millrace refuses the ACL without changing a file, serves when told to ignore it, and leaves Kafka all three.
// Then a broker tries to join a controller of Kafka that has such groups switched on. First of all, Kafka has no setting that
// millrace does not know.
//
//   node scripts/verify/protections.mjs [--keep]     needs a JDK, and Maven once
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePorts } from '../../bench/compare/server.mjs'
import { deleteGroups } from '../../dist/client/apis.js'
import { Client, produceRecords } from '../../dist/client/index.js'
import { KAFKA_KEYS } from '../../dist/config/kafka-keys.js'
import { topicConfigs } from '../../dist/config/topic-configs.js'
import { ErrorCode } from '../../dist/model/error-codes.js'
import { launchBroker, startBroker } from './lib/broker.mjs'
import { kafkaClassPath, kafkaCommand } from './lib/kafka.mjs'
import { CLUSTER_ID } from './lib/kafka-controllers.mjs'
import { formatKafka, startKafkaNode } from './lib/kafka-node.mjs'
import { runToEnd } from './lib/process.mjs'
import { verify } from './lib/verify.mjs'

const CLI = fileURLToPath(new URL('../../dist/cli/millrace.js', import.meta.url))
const NAMES = fileURLToPath(new URL('./protections/Names.java', import.meta.url))
const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}

const tool = (name, words) => runToEnd(kafkaCommand(`org.apache.kafka.tools.${name}`, words.split(' ')))

await verify('protections', {}, async (_, { directory, check }) => {
  const [port, controllerPort] = await freePorts(2)
  const quorum = {
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `1@127.0.0.1:${controllerPort}`,
  }
  await compareNames()
  await thereAndBack()
  await joinController()

  async function compareNames() {
    const lines = (await runToEnd(['java', '-cp', kafkaClassPath(), NAMES])).trim().split('\n')
    const known = [
      ...Object.keys(KAFKA_KEYS).map((name) => `broker ${name}`),
      // Kafka's tests make small segments with the last one.
      ...[...topicConfigs.keys(), 'internal.segment.bytes'].map((name) => `topic ${name}`),
    ]
    const unknown = lines.filter((line) => !known.includes(line))
    check(
      unknown.length === 0,
      `${lines.length} settings and topic configs of Kafka, and these are unknown: [${unknown}]`,
    )
  }

  async function thereAndBack() {
    const [data, metadata] = ['data', 'metadata'].map((name) => join(directory, name))
    const settings = {
      ...quorum,
      'node.id': 1,
      'process.roles': 'broker,controller',
      listeners: `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
      'metadata.log.dir': metadata,
      'num.partitions': 1,
      'offsets.topic.num.partitions': 1,
      'offsets.topic.replication.factor': 1,
    }
    const server = `--bootstrap-server 127.0.0.1:${port}`
    const consume = () =>
      tool(
        'consumer.ConsoleConsumer',
        `${server} --topic orders --group readers --command-property group.protocol=consumer --from-beginning --max-messages 1`,
      )
    const forKafka = { directory: data, settings: { ...settings, ...AUTHORIZER } }
    await formatKafka(data, forKafka.settings, ['-t', CLUSTER_ID])
    let kafka = await startKafkaNode(forKafka)
    await tool('TopicCommand', `${server} --create --topic orders`)
    await tool('AclCommand', `${server} --add --deny-principal User:mallory --topic orders`)
    await withClient((client) => produceRecords(client, 'orders', 0, [{ value: 'by Kafka' }]))
    await consume()
    await kafka.stop()

    const before = contentsOf([data, metadata])
    check(/authorizer\.class\.name=/.test(await lastWords(forKafka)), "Kafka's settings are refused")
    check(
      /has ACLs \(1\)/.test(await lastWords({ directory: data, settings })),
      'so is its ACL, without the authorizer',
    )
    const lost = await lastWords({ directory: data, settings: { ...settings, 'metadata.log.dir': '' } })
    check(/Is metadata\.log\.dir not set/.test(lost), 'so are its partitions without their metadata')
    check(contentsOf([data, metadata]) === before, 'no file has changed')

    const broker = await startBroker({ directory: data, settings: { ...settings, 'millrace.metadata.ignore': 'acls' } })
    await withClient((client) => produceRecords(client, 'orders', 0, [{ value: 'by millrace' }]))
    check((await deletionOf('readers')) === ErrorCode.NonEmptyGroup, 'the group of KIP-848 is not deleted')
    await broker.stop()

    kafka = await startKafkaNode(forKafka)
    check((await consume()).trim().endsWith('by millrace'), 'back with Kafka, the group goes on from its offset')
    check(/User:mallory/.test(await tool('AclCommand', `${server} --list`)), 'and the ACL is there')
    await kafka.stop()
  }

  async function joinController() {
    const listeners = `CONTROLLER://127.0.0.1:${controllerPort}`
    const controller = {
      directory: join(directory, 'controller'),
      settings: { ...quorum, 'node.id': 1, 'process.roles': 'controller', listeners },
    }
    await formatKafka(controller.directory, controller.settings, ['-t', CLUSTER_ID])
    const kafka = await startKafkaNode(controller)
    const broker = {
      directory: join(directory, 'broker'),
      settings: { ...quorum, 'node.id': 2, 'process.roles': 'broker' },
    }
    const given = Object.entries({ ...broker.settings, 'log.dirs': broker.directory })
    const overrides = given.flatMap((entry) => ['-o', entry.join('=')])
    await runToEnd([process.execPath, CLI, 'format', '-t', CLUSTER_ID, '-c', '/dev/null', ...overrides])

    const [, advice] = /kafka-features\.sh (downgrade[\w .=-]+)/.exec(await lastWords(broker)) ?? []
    check(advice !== undefined, `a cluster with Kafka's default features is refused: ${advice}`)
    await tool('FeatureCommand', `--bootstrap-controller 127.0.0.1:${controllerPort} ${advice}`)
    const running = await startBroker(broker)
    const raising = tool(
      'FeatureCommand',
      `--bootstrap-controller 127.0.0.1:${controllerPort} upgrade --feature group.version=1`,
    )
    const refusal = await raising.catch((error) => error.message)
    check(
      /Broker 2 does not support this feature/.test(refusal),
      'after that command it joins, and the features stay off',
    )
    await running.stop()
    await kafka.stop()
  }

  async function withClient(use) {
    const client = await Client.connect({ host: '127.0.0.1', port })
    return use(client).finally(() => client.close())
  }

  /** Resolves to the error, once the coordinator has loaded its groups. */
  async function deletionOf(group) {
    for (;;) {
      const { results } = await withClient((client) => client.request(deleteGroups, { groupsNames: [group] }))
      if (results[0].errorCode !== ErrorCode.CoordinatorLoadInProgress) return results[0].errorCode
    }
  }
})

/** Resolves to the last line of a start that fails, and to nothing if the broker serves. */
async function lastWords(options) {
  const broker = launchBroker(options)
  try {
    await broker.ready()
    await broker.stop()
    return ''
  } catch {
    return broker.log.trim().split('\n').at(-1)
  }
}

/** The lock file is left out: whoever looks at a directory takes it. */
function contentsOf(directories) {
  const hash = createHash('sha256')
  const entries = directories.flatMap((path) => readdirSync(path, { recursive: true, withFileTypes: true }))
  for (const entry of entries.filter(({ name }) => name !== '.lock')) {
    const path = join(entry.parentPath, entry.name)
    hash.update(path).update(entry.isFile() ? readFileSync(path) : '')
  }
  return hash.digest('hex')
}
