import { mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect, test } from 'vitest'
import type { Environment } from '../../../src/base/config/environment.ts'
import { formatEndpoint } from '../../../src/base/config/listeners.ts'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { Broker } from '../../../src/server/broker/embedded-broker.ts'
import { imageVariables } from '../../kit/image.ts'

function load(environment: Environment, ...overrides: string[]) {
  return loadSettings({ overrides, environment })
}

test("a single node of Apache Kafka's compose files starts", () => {
  const { settings, notes } = load({
    CLUSTER_ID: '4L6g3nShT-eMCtK--X86sw',
    KAFKA_NODE_ID: '1',
    KAFKA_PROCESS_ROLES: 'broker,controller',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT',
    KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT_HOST://localhost:9092,PLAINTEXT://broker:19092',
    KAFKA_CONTROLLER_QUORUM_VOTERS: '1@broker:29093',
    KAFKA_LISTENERS: 'CONTROLLER://:29093,PLAINTEXT_HOST://:9092,PLAINTEXT://:19092',
    KAFKA_INTER_BROKER_LISTENER_NAME: 'PLAINTEXT',
    KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
    KAFKA_LOG_RETENTION_MS: '7000',
    KAFKA_HEAP_OPTS: '-Xmx1g',
  })
  expect(settings['advertised.listeners'].map(formatEndpoint)).toEqual([
    'PLAINTEXT_HOST://localhost:9092',
    'PLAINTEXT://broker:19092',
    'CONTROLLER://broker:29093',
  ])
  expect(settings['log.retention.ms']).toBe(7000)
  expect(notes.find((line) => line.startsWith('settings from'))).toMatch(
    /: KAFKA_ADVERTISED_LISTENERS, .*, KAFKA_PROCESS_ROLES$/,
  )
})

const inImage = (environment: Environment, ...overrides: string[]) =>
  load({ ...imageVariables(), ...environment }, ...overrides)

test('where only addresses to advertise are given, the image listens on every interface, and a host does not', () => {
  const bound = ({ settings }: ReturnType<typeof load>) => settings.listeners.map(formatEndpoint)
  const published = { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://mill.example:19092', KAFKA_LISTENERS: '' }
  const environment = { ...published, KAFKA_PROCESS_ROLES: 'broker,controller' }
  expect(bound(inImage(environment))).toEqual(['PLAINTEXT://0.0.0.0:19092'])
  expect(bound(inImage(environment, 'listeners=PLAINTEXT://127.0.0.1:1'))).toEqual(['PLAINTEXT://127.0.0.1:1'])
  expect(bound(load(environment))).toEqual(['PLAINTEXT://127.0.0.1:9092'])
  const two = {
    KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://mill:1,OUTSIDE://localhost:2',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT',
  }
  expect(bound(inImage(two))).toEqual(['PLAINTEXT://0.0.0.0:1', 'OUTSIDE://0.0.0.0:2'])
  // This is `docker run -p 19092:9092`.
  expect(bound(inImage(published))).toEqual(['PLAINTEXT://:9092'])
})

test("the image's defaults yield to every name of their settings, without a word", () => {
  expect(inImage({}).settings['log.dirs']).toEqual([resolve('/var/lib/millrace')])
  const own = [
    ...['KAFKA_LOG_DIR', 'KAFKA_LOG_DIRS', 'KAFKA_CFG_LOG_DIR', 'KAFKA_CFG_LOG_DIRS'].map((name) =>
      inImage({ [name]: '/own' }),
    ),
    inImage({}, 'log.dir=/own'),
  ]
  for (const { settings, warnings } of own) {
    expect(settings['log.dirs']).toEqual([resolve('/own')])
    expect(warnings.join()).not.toContain('overruled')
  }
  const { settings } = inImage({ KAFKA_CFG_MILLRACE_HTTP_LISTENER: '127.0.0.1:1' })
  expect(settings['millrace.http.listener']).toEqual({ host: '127.0.0.1', port: 1 })
})

test("a variable wins over Bitnami's name for it, in either order", () => {
  const variables = Object.entries({ KAFKA_NUM_PARTITIONS: '2', KAFKA_CFG_NUM_PARTITIONS: '3' })
  for (const order of [variables, variables.toReversed()]) {
    const { settings, warnings } = load(Object.fromEntries(order))
    expect(settings['num.partitions']).toBe(2)
    expect(warnings).toEqual([
      'num.partitions=3 (KAFKA_CFG_NUM_PARTITIONS) is overruled by num.partitions=2 (KAFKA_NUM_PARTITIONS)',
    ])
  }
})

test('an option wins, by another name of the same setting too', () => {
  const environment = { KAFKA_NUM_PARTITIONS: '3', KAFKA_BROKER_ID: '7', KAFKA_CFG_LOG_RETENTION_MS: '5' }
  const { settings, warnings } = load(environment, 'num.partitions=4', 'node.id=2', 'log.retention.hours=1')
  expect([settings['num.partitions'], settings['node.id'], settings['log.retention.ms']]).toEqual([4, 2, 3_600_000])
  expect(warnings).toContain('broker.id=7 (KAFKA_BROKER_ID) is overruled by node.id=2 (-o)')
})

test('an unknown variable stops nothing, and a near miss is said', () => {
  const environment = {
    KAFKA_PORT: 'tcp://10.0.0.1:9092',
    KAFKA_SERVICE_HOST: '10.0.0.1',
    KAFKA_ADVERTISED_LISTENER: 'PLAINTEXT://a:1',
    KAFKA_MILLRACE_SHARD: '2',
  }
  expect(load(environment).warnings).toEqual([
    'KAFKA_ADVERTISED_LISTENER is no setting; did you mean KAFKA_ADVERTISED_LISTENERS?',
    'KAFKA_MILLRACE_SHARD is no setting; did you mean KAFKA_MILLRACE_SHARDS?',
  ])
})

test('a wrong value is rejected with the name of its variable', () => {
  expect(() => load({ KAFKA_NUM_PARTITIONS: 'many' })).toThrow(
    'num.partitions=many (KAFKA_NUM_PARTITIONS) is not a whole number (INT)',
  )
})

test('no variable makes a node begin empty beside the data in the default directory', () => {
  const before = process.cwd()
  // The working directory has no links in its path, and on a Mac the temporary directory has one.
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'millrace-environment-')))
  try {
    process.chdir(folder)
    const environment = { KAFKA_LOG_DIRS: join(folder, 'named') }
    expect(load(environment).settings['log.dirs']).toEqual([join(folder, 'named')])
    mkdirSync('millrace-data')
    writeFileSync('millrace-data/meta.properties', '')
    expect(() => load(environment)).toThrow(`(KAFKA_LOG_DIRS) has no data, but ${join(folder, 'millrace-data')} has`)
    process.chdir(before)
    const inVolume = { MILLRACE_IMAGE_LOG_DIRS: join(folder, 'millrace-data'), KAFKA_LOG_DIR: join(folder, 'named') }
    expect(() => load(inVolume)).toThrow('(KAFKA_LOG_DIR) has no data')
    renameSync(inVolume.MILLRACE_IMAGE_LOG_DIRS, inVolume.KAFKA_LOG_DIR)
    expect(load(inVolume).settings['log.dirs']).toEqual([join(folder, 'named')])
  } finally {
    process.chdir(before)
    rmSync(folder, { recursive: true })
  }
})

test('a broker in somebody else’s process takes nothing from the environment', async () => {
  process.env.KAFKA_NUM_PARTITIONS = 'many'
  try {
    const broker = await Broker.start({ memory: true })
    await broker.close()
  } finally {
    delete process.env.KAFKA_NUM_PARTITIONS
  }
})
