// Checks that millrace honours or rejects the features that protect data in Apache Kafka.
//
// First, millrace must know every setting that Kafka has. Then a Kafka node gets a `metadata.log.dir`, an ACL and a
// KIP-848 consumer group.
// millrace must refuse to start without the authorizer and change no file, serve with it, and preserve all three for
// Kafka. Last, a broker joins a Kafka controller that has all its default features.
//
//   npm run verify -- protections [--small]     needs a JDK, and Maven once

import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { javaCommand } from '../../scripts/clients/lib/java.ts'
import { KAFKA_KEYS } from '../../src/base/config/kafka-keys.ts'
import { topicConfigs } from '../../src/base/config/topic-configs.ts'
import { produceRecords } from '../../src/client/records.ts'
import { withClient } from '../kit/admin.ts'
import type { BrokerOptions } from '../kit/broker-process.ts'
import { BrokerProcess, formatMillrace, startBroker } from '../kit/broker-process.ts'
import { runKafka } from '../kit/kafka.ts'
import { startKafkaNode } from '../kit/kafka-process.ts'
import { freePort } from '../kit/ports.ts'
import { runToEnd } from '../kit/run.ts'
import { verify } from './lib/verify.ts'

const NAMES = new URL('./protections/Names.java', import.meta.url)
const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}

const tool = (name: string, words: string) => runKafka(`org.apache.kafka.tools.${name}`, ...words.split(' '))

await verify('protections', {}, async ({ small }, { directory, check }) => {
  const port = await freePort()
  const controllerPort = await freePort()
  const quorum = {
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `1@127.0.0.1:${controllerPort}`,
  }
  await compareNames()
  if (!small) await takeOverAndReturn()
  await joinController()

  async function compareNames() {
    const lines = (await runToEnd(javaCommand(NAMES))).trim().split('\n')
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

  async function takeOverAndReturn() {
    const data = join(directory, 'data')
    const metadata = join(directory, 'metadata')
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
    let kafka = await startKafkaNode(forKafka)
    await tool('TopicCommand', `${server} --create --topic orders`)
    await tool('AclCommand', `${server} --add --deny-principal User:mallory --topic orders`)
    await withClient({ port }, (client) => produceRecords(client, 'orders', 0, [{ value: 'by Kafka' }]))
    await consume()
    await kafka.stop()

    const before = hashOf([data, metadata])
    check(
      /has ACLs \(1\)/.test(await startError({ directory: data, settings })),
      "Kafka's ACL is rejected without an authorizer",
    )
    const lost = await startError({ directory: data, settings: { ...settings, 'metadata.log.dir': '' } })
    check(/Is metadata\.log\.dir not set/.test(lost), 'so are its partitions without their metadata')
    check(hashOf([data, metadata]) === before, 'no file has changed')

    const broker = await startBroker(forKafka)
    check(/User:mallory/.test(await tool('AclCommand', `${server} --list`)), "with Kafka's settings it has the ACL")
    await withClient({ port }, (client) => produceRecords(client, 'orders', 0, [{ value: 'by millrace' }]))
    check((await consume()).trim().endsWith('by millrace'), 'the KIP-848 group resumes from its committed offset')
    await withClient({ port }, (client) => produceRecords(client, 'orders', 0, [{ value: 'for Kafka' }]))
    await broker.stop()

    kafka = await startKafkaNode(forKafka)
    check(
      (await consume()).trim().endsWith('for Kafka'),
      'back with Kafka, the group resumes from its committed offset',
    )
    check(/User:mallory/.test(await tool('AclCommand', `${server} --list`)), 'and the ACL is there')
    await kafka.stop()
  }

  async function joinController() {
    const listeners = `CONTROLLER://127.0.0.1:${controllerPort}`
    const controller = {
      directory: join(directory, 'controller'),
      settings: { ...quorum, 'node.id': 1, 'process.roles': 'controller', listeners },
    }
    await startKafkaNode(controller)
    const broker = {
      directory: join(directory, 'broker'),
      settings: { ...quorum, 'node.id': 2, 'process.roles': 'broker' },
    }
    await formatMillrace({ ...broker.settings, 'log.dirs': broker.directory })

    const error = await startError(broker)
    check(error === '', `a broker joins a cluster with Kafka's default features ${error}`)
  }
})

/** Resolves to the last log line of a start that fails, and to an empty string if the broker serves. */
async function startError(options: BrokerOptions): Promise<string> {
  const broker = new BrokerProcess(options)
  try {
    await broker.ready()
    await broker.stop()
    return ''
  } catch {
    return broker.log.trim().split('\n').at(-1)!
  }
}

/** Hashes the directories without the lock file, which every start creates. */
function hashOf(directories: string[]) {
  const hash = createHash('sha256')
  const entries = directories.flatMap((path) => readdirSync(path, { recursive: true, withFileTypes: true }))
  for (const entry of entries.filter(({ name }) => name !== '.lock')) {
    const path = join(entry.parentPath, entry.name)
    hash.update(path).update(entry.isFile() ? readFileSync(path) : '')
  }
  return hash.digest('hex')
}
