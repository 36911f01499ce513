// Generates the settings of a node as people write them: one of the usual layouts, with a few changes and mistakes.
import { KAFKA_KEYS } from '../../../../src/base/config/kafka-keys.ts'
import type { KeyFacts } from '../../../../src/base/config/values.ts'
import type { Random } from '../../../kit/random.ts'

export type Written = Map<string, string>
type Change = (settings: Written, random: Random) => void

const MAP = 'listener.security.protocol.map'
const VOTERS = 'controller.quorum.voters'
const SERVERS = 'controller.quorum.bootstrap.servers'
const PLAIN_LOGIN =
  'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b";'

const BOUND_HOSTS = ['', '', '0.0.0.0', '0.0.0.0', 'kafka-1', 'localhost', '10.0.0.1', '[::]']
const ADVERTISED_HOSTS = ['kafka-1', 'kafka-1', 'kafka_1.example.com', 'localhost', '10.0.0.1', '']
const ODD_HOSTS = ['0.0.0.0', '[::]', '[::1]', '::1', '[fe80::1%eth0]', 'KAFKA-1', 'kafka 1', 'kafka/1', '<host>']

/** Earlier releases of Kafka, and the images of others, have these settings. */
const FORMER_KEYS = `advertised.host.name advertised.port auto.include.jmx.reporter broker.id.generation.enable
  confluent.balancer.enable confluent.license.topic.replication.factor confluent.metrics.enable
  confluent.support.metrics.enable control.plane.listener.name controlled.shutdown.max.retries
  controlled.shutdown.retry.backoff.ms create.topics delegation.token.master.key enable.kraft host.name
  inter.broker.protocol.version leader.imbalance.per.broker.percentage log.message.downconversion.enable
  log.message.format.version log.message.timestamp.difference.max.ms max.partition.fetch.bytes max.request.size
  offsets.commit.required.acks password.encoder.secret port quota.consumer.default quota.producer.default
  reserved.broker.max.id zookeeper.connection.timeout.ms zookeeper.metadata.migration.enable
  zookeeper.session.timeout.ms zookeeper.set.acl cluster.id kraft.cluster.id`.split(/\s+/)

const ODD_VALUES: Readonly<Record<string, readonly string[]>> = {
  'process.roles': ['', 'broker', 'controller', 'controller, broker', 'broker,broker', 'Broker', 'broker,'],
  'node.id': ['0', '2', '7', '-1', 'one', ''],
  'broker.id': ['1', '1', '7', '-1'],
  'broker.rack': ['a', 'zone\\=a', ''],
  'controller.listener.names': ['', 'controller', 'CONTROLLER,OTHER', 'CONTROLLER,CONTROLLER', 'PLAINTEXT'],
  'controller.quorum.auto.join.enable': ['true', 'false'],
  'inter.broker.listener.name': ['PLAINTEXT', 'INSIDE', 'inside', 'OUTSIDE', 'CONTROLLER', 'OTHER', ''],
  'security.inter.broker.protocol': ['PLAINTEXT', 'SSL', 'plaintext', 'TLS'],
  [VOTERS]: [
    '',
    '1@:9093',
    '1@0.0.0.0:9093',
    '1@CONTROLLER://kafka-1:9093',
    '1@a:9093,1@b:9093,2@c:9093',
    '1@[::1]:9093',
  ].concat(['kafka-1:9093', '1@kafka-1', '1@kafka-1:70000', '1@kafka-1:9093,2@kafka-2:0', '1@kafka 1:9093']),
  [SERVERS]: [
    '',
    'localhost:9093',
    'CONTROLLER://kafka-1:9093',
    'kafka-1:9093,kafka-2:9093',
    '1@kafka-1:9093',
    'kafka-1',
  ],
  'log.dirs': ['/a,/b', '/a,/a', '/a, /b', '/a,', ''],
  'log.dir': ['/c', '/c,/d', ''],
  'log.retention.hours': ['-1', '0', '1'],
  'log.retention.minutes': ['-5', '0', '30'],
  'log.retention.ms': ['-1', '0', '1000'],
  'log.retention.hour': ['9999'],
  'log.cleanup.policy': ['compact', 'compact,delete', 'delete,delete', '', 'Compact'],
  'message.max.bytes': ['10485760', '209715200', '2000000000', '2147483647'],
  'socket.request.max.bytes': ['1000000000', '2147483647'],
  'max.connections.per.ip': ['0', '10'],
  'max.connections.per.ip.overrides': ['10.0.0.1:5', 'kafka-1:0,[::1]:3', 'kafka-1'],
  'zookeeper.connect': ['zookeeper:2181'],
  'create.topic.policy.class.name': ['java.lang.Object'],
  'authorizer.class.name': [
    'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'kafka.security.authorizer.AclAuthorizer',
  ],
}

const ALL_KEYS = Object.entries<KeyFacts>(KAFKA_KEYS)
const GROUP_KEYS = ALL_KEYS.filter(
  ([key, { type }]) => /^group\.(consumer|share|streams)\./.test(key) && type === 'INT',
)

const CHANGES: readonly Change[] = [
  (settings, random) => settings.delete(random.oneOf([...settings.keys()])),
  setOddValue,
  setOddValue,
  setOddValue,
  (settings, random) => setByType(settings, random, random.oneOf(ALL_KEYS)),
  (settings, random) => setByType(settings, random, random.oneOf(ALL_KEYS)),
  (settings, random) => {
    const [key] = random.oneOf(GROUP_KEYS)
    const plain = (name: string) => name.replace(/\.(min|max|num)\./, '.')
    for (const each of GROUP_KEYS)
      if (plain(each[0]) === plain(key) && random.chance(2)) setByType(settings, random, each)
  },
  (settings, random) => settings.set(random.oneOf(FORMER_KEYS), '1'),
  changeList,
  changeList,
]

export function generateSettings(random: Random): Written {
  const settings = random.chance(12) ? ofZooKeeper(random) : ofKRaft(random)
  for (let count = random.below(4); count > 0; count--) random.oneOf(CHANGES)(settings, random)
  return settings
}

function ofZooKeeper(random: Random): Written {
  return new Map([
    ['broker.id', `${random.below(3)}`],
    ['zookeeper.connect', 'zookeeper:2181'],
    ['advertised.listeners', `PLAINTEXT://${random.oneOf(ADVERTISED_HOSTS)}:9092`],
  ])
}

function ofKRaft(random: Random): Written {
  const roles = random.oneOf(['broker,controller', 'broker,controller', 'broker', 'controller'])
  const protocol = random.oneOf(['PLAINTEXT', 'PLAINTEXT', 'PLAINTEXT', 'PLAINTEXT', 'SSL', 'SASL_PLAINTEXT'])
  const ofBrokers = random.oneOf([[protocol], [protocol], ['INSIDE', 'OUTSIDE']])
  const names = [...(roles === 'controller' ? [] : ofBrokers), ...(roles === 'broker' ? [] : ['CONTROLLER'])]
  const endpoints = (listed: readonly string[], hosts: readonly string[]) =>
    listed
      .map((name) => `${name}://${random.oneOf(hosts)}:${9092 + [ofBrokers[0], 'CONTROLLER', 'OUTSIDE'].indexOf(name)}`)
      .join()
  const controllers = random.oneOf([['kafka-1'], ['localhost'], ['kafka-1', 'kafka-2', 'kafka-3']])
  const settings: Written = new Map([
    ['process.roles', roles],
    ['node.id', roles === 'broker' ? '4' : '1'],
    ['controller.listener.names', 'CONTROLLER'],
    ['listeners', endpoints(names, BOUND_HOSTS)],
    ['log.dirs', '/data'],
  ])
  if (random.chance(3)) settings.set(SERVERS, controllers.map((host) => `${host}:9093`).join())
  else settings.set(VOTERS, controllers.map((host, i) => `${i + 1}@${host}:9093`).join())
  if (!random.chance(4))
    settings.set(
      'advertised.listeners',
      endpoints(random.oneOf([ofBrokers, names, [...ofBrokers, 'CONTROLLER']]), ADVERTISED_HOSTS),
    )
  if (ofBrokers.length > 1 || !random.chance(3)) {
    const ofControllers = random.chance(3) ? 'PLAINTEXT' : protocol
    settings.set(MAP, [...ofBrokers.map((name) => `${name}:${protocol}`), `CONTROLLER:${ofControllers}`].join())
  }
  if (ofBrokers[0] !== 'PLAINTEXT') settings.set('inter.broker.listener.name', ofBrokers[0]!)
  if (protocol === 'SSL') settings.set('ssl.keystore.location', '/node.p12')
  if (protocol === 'SASL_PLAINTEXT') {
    for (const key of ['enabled.mechanisms', 'mechanism.inter.broker.protocol', 'mechanism.controller.protocol'])
      settings.set(`sasl.${key}`, 'PLAIN')
    for (const name of [...ofBrokers, 'CONTROLLER'])
      settings.set(`listener.name.${name.toLowerCase()}.plain.sasl.jaas.config`, PLAIN_LOGIN)
  }
  return settings
}

function setOddValue(settings: Written, random: Random): void {
  const [key, values] = random.oneOf(Object.entries(ODD_VALUES))
  settings.set(key, random.oneOf(values))
}

/** The values lie at and beyond the bounds of the setting, and around its default. */
function setByType(settings: Written, random: Random, [key, facts]: [string, KeyFacts]): void {
  const { type, min, max, values = [] } = facts
  const usual = Number(facts.default ?? 1000)
  const numbers = [0, 1, -1, usual, Math.floor(usual / 10), usual * 10, min, min && min - 1, max, max && max + 1]
  const texts = {
    BOOLEAN: ['true', 'false', 'TRUE', 'yes'],
    STRING: [...values, ...values.map((value) => value.toUpperCase()), 'other'],
    LIST: [...values, facts.default ?? 'other', 'other'],
    CLASS: ['java.lang.Object', 'com.example.Missing'],
    PASSWORD: ['secret'],
  }[type as string] ?? [...numbers.filter((each) => each !== undefined).map(String), '1.5', '1k']
  settings.set(key, random.chance(20) ? '' : random.oneOf(texts))
}

function changeList(settings: Written, random: Random): void {
  const key = random.oneOf(['listeners', 'advertised.listeners', MAP])
  const members = settings.get(key)?.split(',')
  if (members === undefined) return
  const at = random.below(members.length)
  const member = members[at]!
  const replacements = [
    [],
    [member, member],
    [member, ''],
    [` ${member} `],
    [member.toLowerCase()],
    [member.replace(/\/\/.*:/, `//${random.oneOf(ODD_HOSTS)}:`)],
    [member.replace(/\d+$/, random.oneOf(['9092', '9093', '0', '', '70000']))],
    [member.replace(/^\w+:(\/\/)?/, '')],
    [member, key === MAP ? random.oneOf(['OTHER:PLAINTEXT', 'OTHER:TLS', 'SSL:SSL']) : 'OTHER://kafka-1:9099'],
  ]
  settings.set(key, members.toSpliced(at, 1, ...random.oneOf(replacements)).join())
}
