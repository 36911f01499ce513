// Three brokers of Apache Kafka 0.11.0.0, the first release with record batches and transactions, on Java 8 with their
// ZooKeeper.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { jarsOf } from '../../../../../scripts/clients/lib/java.ts'
import { metadataOf, withClient } from '../../../../kit/admin.ts'
import { cached, install } from '../../../../kit/cache.ts'
import { NodeProcess } from '../../../../kit/node-process.ts'
import { freePort } from '../../../../kit/ports.ts'
import { type NodeSettings, propertiesOf } from '../../../../kit/settings.ts'
import { until } from '../../../../kit/until.ts'

const LOG_SETTINGS =
  'log4j.rootLogger=INFO,out\nlog4j.appender.out=org.apache.log4j.ConsoleAppender\nlog4j.appender.out.layout=org.apache.log4j.SimpleLayout\nlog4j.appender.out.target=System.err\n'

export async function startOldKafka(directory: string, settings: NodeSettings) {
  const java = cached('openjdk-8', (folder) =>
    install(['micromamba', 'create', '-y', '-q', '-p', join(folder, 'jdk'), '-c', 'conda-forge', 'openjdk=8']),
  )
  const classPath = `${jarsOf(['org.apache.kafka:kafka_2.12:0.11.0.0'])}:${mkdirSync(directory, { recursive: true })}`
  const launch = (name: string, main: string, properties: NodeSettings) => {
    writeFileSync(join(directory, `${name}.properties`), propertiesOf(properties).join('\n'))
    const command = [
      join(java, 'jdk/bin/java'),
      '-Xmx400m',
      '-XX:TieredStopAtLevel=1',
      '-XX:+UseSerialGC',
      '-cp',
      classPath,
      main,
      join(directory, `${name}.properties`),
    ]
    return new NodeProcess(command, { stderrPath: join(directory, `${name}.stderr`) })
  }
  writeFileSync(join(directory, 'log4j.properties'), LOG_SETTINGS)
  const ports = [await freePort(), await freePort(), await freePort(), await freePort()]
  const zooKeeper = { dataDir: join(directory, 'zookeeper'), clientPort: ports[0]!, clientPortAddress: '127.0.0.1' }
  const keeper = launch('zookeeper', 'org.apache.zookeeper.server.ZooKeeperServerMain', zooKeeper)
  await until(() => keeper.log.includes('binding to port'))
  const nodes = new Map<number, NodeProcess>()
  const addressOf = (id: number) => `127.0.0.1:${ports[id]}`
  const start = async (id: number) => {
    const own = {
      'broker.id': id,
      listeners: `PLAINTEXT://${addressOf(id)}`,
      'log.dirs': join(directory, `node-${id}`),
      'zookeeper.connect': addressOf(0),
    }
    nodes.set(
      id,
      launch(`node-${id}`, 'kafka.Kafka', { ...settings, ...own, 'log.cleaner.dedupe.buffer.size': 4 << 20 }),
    )
    await until(() => /\[Kafka Server \d\], started/.test(nodes.get(id)!.log), 120_000)
  }
  // This release's controller overlooks a broker that is back before it has seen it go.
  const kill = async (id: number) => {
    await nodes.get(id)!.kill()
    await until(
      () =>
        withClient({ port: ports[(id % 3) + 1]! }, async (client) => (await metadataOf(client, [])).brokers.length < 3),
      120_000,
    )
  }
  await Promise.all([1, 2, 3].map(start))
  return { addressOf, portOf: (id: number) => ports[id]!, start, kill }
}
