// Settings of a node among others: roles, controllers, and addresses that the others can reach.
import { expect, test } from 'vitest'
import { loadSettings, requireLoneNode, SettingsError } from '../../../src/base/config/settings.ts'
import { internalTopics } from '../../../src/server/broker/internal-topics.ts'

const machine = { hostName: 'mill', coreCount: 2 }
const VOTERS = 'controller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.1:9193'
const NAMES = 'controller.listener.names=CONTROLLER'
const BOTH = ['listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093', NAMES]

function load(...overrides: string[]) {
  return loadSettings({ overrides }, machine)
}

function problems(...overrides: string[]): readonly string[] {
  try {
    load(...overrides)
  } catch (error) {
    if (error instanceof SettingsError) return error.problems
    throw error
  }
  throw new Error('these settings are accepted')
}

test('a broker has its own listeners, and names that of the controllers', () => {
  const { settings, warnings } = load('process.roles=broker', 'node.id=7', NAMES, VOTERS)
  expect(settings['process.roles']).toEqual(['broker'])
  expect(settings.cluster).toEqual({
    voters: [
      { id: 1, host: '127.0.0.1', port: 9093 },
      { id: 2, host: '127.0.0.1', port: 9193 },
    ],
    bootstrap: [],
    isSoleController: false,
  })
  expect(warnings).toEqual([])
  expect(problems('process.roles=broker', 'node.id=7', VOTERS, ...BOTH)).toEqual([
    expect.stringContaining('has CONTROLLER, which a node with process.roles=broker does not serve'),
  ])
})

test('a controller has no listener for clients', () => {
  const controller = ['process.roles=controller', NAMES, VOTERS]
  const { settings } = load(...controller, 'listeners=CONTROLLER://:9093')
  expect(settings['process.roles']).toEqual(['controller'])
  expect(settings['advertised.listeners']).toEqual([
    { name: 'CONTROLLER', host: '127.0.0.1', port: 9093, protocol: 'PLAINTEXT' },
  ])
  expect(problems(...controller, 'listeners=CONTROLLER://:9093,PLAINTEXT://127.0.0.1:9092')).toEqual([
    expect.stringContaining('has PLAINTEXT for clients, whom a node with process.roles=controller does not serve'),
  ])
})

test('a controller listener on all interfaces is advertised as its voter, or by the name of the host', () => {
  const advertised = (quorum: string) =>
    load('listeners=PLAINTEXT://:9092,CONTROLLER://0.0.0.0:9093', NAMES, quorum).settings['advertised.listeners'][1]
  expect(advertised('controller.quorum.voters=1@node-1:19093,2@node-2:9093')).toMatchObject({
    host: 'node-1',
    port: 19_093,
  })
  expect(advertised('controller.quorum.bootstrap.servers=node-1:9093')).toMatchObject({ host: 'mill', port: 9093 })
})

test('nodes of all roles may share their advertised listeners', () => {
  const shared = [NAMES, VOTERS, 'advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093']
  const namesOf = (...own: string[]) => load(...shared, ...own).settings['advertised.listeners'].map(({ name }) => name)
  expect(namesOf('process.roles=broker', 'node.id=7')).toEqual(['PLAINTEXT'])
  expect(namesOf('process.roles=controller', 'listeners=CONTROLLER://127.0.0.1:9093')).toEqual(['CONTROLLER'])
})

test('voters are read as Kafka reads them, and win over bootstrap servers', () => {
  const voters = 'controller.quorum.voters=1@old:1,2@CONTROLLER://[::1]:2,1@:3'
  const { settings, warnings } = load(...BOTH, voters, 'controller.quorum.bootstrap.servers=localhost:9093')
  expect(settings.cluster).toMatchObject({
    voters: [
      { id: 1, host: 'localhost', port: 3 },
      { id: 2, host: '::1', port: 2 },
    ],
    bootstrap: [],
  })
  expect(warnings).toEqual([
    expect.stringContaining('names a node twice'),
    expect.stringContaining('has no effect beside'),
  ])
})

test("ZooKeeper's address stops a node, unless it is left over beside the settings of KRaft", () => {
  const zooKeeper = 'zookeeper.connect=localhost:2181'
  for (const others of [[], ['broker.id=2'], ['process.roles=broker,controller'], [...BOTH, VOTERS]])
    expect(problems(zooKeeper, ...others)).toEqual([expect.stringContaining('asks for ZooKeeper')])
  for (const variable of ['KAFKA_ZOOKEEPER_CONNECT', 'KAFKA_CFG_ZOOKEEPER_CONNECT'])
    expect(() => loadSettings({ overrides: [], environment: { [variable]: 'zk:2181' } })).toThrow(
      `(${variable}) asks for`,
    )
  expect(load(zooKeeper, 'process.roles=broker,controller', ...BOTH, VOTERS).warnings).toEqual([
    'zookeeper.connect=(hidden) (-o) is unknown and ignored',
  ])
})

test('a lone controller is a quorum that brokers can join', () => {
  const { settings } = load(
    'process.roles=controller',
    NAMES,
    'listeners=CONTROLLER://127.0.0.1:9093',
    'controller.quorum.voters=1@127.0.0.1:9093',
  )
  expect(settings.cluster?.voters).toHaveLength(1)
})

test.each([
  [['process.roles=broker', NAMES], 'needs controller.quorum.bootstrap.servers or controller.quorum.voters'],
  [['process.roles=broker', NAMES, 'controller.quorum.voters='], 'needs controller.quorum.bootstrap.servers'],
  [['process.roles=broker', 'node.id=7', VOTERS], 'names no listener, and the nodes of a cluster reach controllers'],
  [['process.roles=broker', NAMES, VOTERS], 'names node.id=1, which does not have the controller role'],
  [[...BOTH, VOTERS, 'node.id=7'], 'does not name node.id=7, which has the controller role'],
  [[...BOTH, 'controller.quorum.voters=1@localhost:1,2@localhost:70000'], 'is not a list of id@host:port'],
  [[...BOTH, 'controller.quorum.voters=1@localhost:1,2@localhost:0'], 'has a port that no node can have'],
  [['process.roles='], 'names no role'],
  [[...BOTH, VOTERS, 'broker.heartbeat.interval.ms=0'], 'is below 1'],
  [[...BOTH, VOTERS, 'broker.session.timeout.ms=2000'], 'is not above broker.heartbeat.interval.ms=2000'],
  [
    ['process.roles=broker', 'node.id=7', NAMES, VOTERS, 'listener.security.protocol.map=PLAINTEXT:PLAINTEXT'],
    'names CONTROLLER, which listener.security.protocol.map does not',
  ],
  [
    ['process.roles=broker', 'node.id=7', NAMES, VOTERS, 'listener.security.protocol.map=CONTROLLER:SASL_SSL'],
    'sasl.mechanism.controller.protocol=GSSAPI (default) asks for GSSAPI',
  ],
])('%j: refused', (overrides, words) => {
  expect(problems(...overrides).join('\n')).toContain(words)
})

test('a broker that would tell nodes on other hosts to connect to themselves is rejected, and told what to set', () => {
  const broker = ['process.roles=broker', 'node.id=7', NAMES, 'controller.quorum.bootstrap.servers=10.0.0.1:9093']
  expect(problems(...broker)).toEqual([
    expect.stringMatching(/^listeners=.*127\.0\.0\.1.*10\.0\.0\.1 is another host: set advertised\.listeners/),
  ])
  // The only broker of a cluster may choose loopback, as many compose files do.
  expect(load(...broker, 'advertised.listeners=PLAINTEXT://localhost:9092').warnings).toEqual([
    expect.stringMatching(/^PLAINTEXT:\/\/localhost:9092 would tell .* before you add a broker$/),
  ])
  expect(load(...broker, 'advertised.listeners=PLAINTEXT://10.0.0.7:9092').settings.cluster).not.toBeNull()
  // Both on this machine, whatever it is called.
  const here = broker.with(3, 'controller.quorum.bootstrap.servers=mill:9093')
  expect(load(...here).settings.cluster).not.toBeNull()
})

const kindOf = (own: string, named: string, isSingleNode = false) => {
  const key = named.includes('@') ? 'voters' : 'bootstrap.servers'
  const listeners = `listeners=PLAINTEXT://mill:9092,CONTROLLER://${own}`
  const overrides = [listeners, NAMES, `controller.quorum.${key}=${named}`]
  const { cluster } = loadSettings({ overrides, isSingleNode }, machine).settings
  if (cluster === null) return 'a single node'
  return cluster.isSoleController ? 'a sole controller' : 'one of several'
}

test.each([
  ['node-2:9093', 'node-1:9093,node-2:9093,node-3:9093', 'one of several'],
  ['node-2:9093', 'node-1:9093', 'one of several'],
  ['127.0.0.2:9093', '127.0.0.1:9093', 'one of several'],
  [':9093', 'node-1:9093', 'one of several'],
  [':9093', 'mill:9093,node-2:9093', 'one of several'],
  [':9093', 'localhost:9193', 'one of several'],
  [':9093', 'localhost:9093', 'a sole controller'],
  [':9093', 'mill:9093', 'a sole controller'],
  ['127.0.0.1:9093', 'localhost:9093', 'a sole controller'],
  ['node-1:9093', 'NODE-1:9093', 'a sole controller'],
  [':9093', '1@anywhere:9093', 'a sole controller'],
  [':9093', '', 'a single node'],
])('a node whose controller listens on %s, and that names %j, is %s', (own, named, kind) => {
  expect(kindOf(own, named)).toBe(kind)
  expect(kindOf(own, named, true)).toBe(kind === 'one of several' ? kind : 'a single node')
})

test('with fewer than three brokers, the controller chooses the replicas of internal topics, unless they are set', () => {
  let brokerCount = 2
  const transactionsOf = (...overrides: string[]) => {
    const { settings } = load(...BOTH, 'controller.quorum.voters=1@127.0.0.1:9093', ...overrides)
    const { replicationFactor, configs } = internalTopics(settings, () => brokerCount).get('__transaction_state')!
    return [replicationFactor, configs.find(({ name }) => name === 'min.insync.replicas')?.value]
  }
  expect(transactionsOf()).toEqual([-1, undefined])
  expect(transactionsOf('transaction.state.log.min.isr=1')).toEqual([-1, '1'])
  expect(transactionsOf('transaction.state.log.replication.factor=3')).toEqual([3, '2'])
  brokerCount = 3
  expect(transactionsOf()).toEqual([3, '2'])
})

test('a broker in another process can only be a cluster of its own', () => {
  const { settings } = load('process.roles=broker', 'node.id=7', NAMES, VOTERS)
  expect(() => requireLoneNode(settings, 'Broker.start')).toThrow(
    /^Broker\.start runs a node that is a cluster of its own/,
  )
  expect(() => requireLoneNode(load().settings, 'Broker.start')).not.toThrow()
})

test('committed offsets have three replicas in a cluster, as in Kafka, and one on a single node', () => {
  const factorOf = (...overrides: string[]) => load(...overrides).settings['offsets.topic.replication.factor']
  const broker = ['process.roles=broker', 'node.id=7', NAMES, VOTERS]
  expect([factorOf(), factorOf(...broker)]).toEqual([1, 3])
  const given = 'offsets.topic.replication.factor=2'
  expect([factorOf(given), factorOf(...broker, given)]).toEqual([2, 2])
})

test('the topic of the offsets takes long batches, unless a setting bounds them', () => {
  const limitWith = (...overrides: string[]) => {
    const { settings } = load(...BOTH, 'controller.quorum.voters=1@127.0.0.1:9093', ...overrides)
    const { configs } = internalTopics(settings, () => 1).get('__consumer_offsets')!
    return configs.find(({ name }) => name === 'max.message.bytes')?.value
  }
  expect(limitWith()).toBe('8388608')
  expect(limitWith('message.max.bytes=1048588')).toBeUndefined()
  expect(limitWith('socket.request.max.bytes=2000000')).toBeUndefined()
})
