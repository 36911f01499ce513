import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Environment } from '../../../src/base/config/environment.ts'
import { formatEndpoint } from '../../../src/base/config/listeners.ts'
import { loadSettings } from '../../../src/base/config/settings.ts'
import { Broker } from '../../../src/server/broker/embedded-broker.ts'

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
  ])
  expect(settings['log.retention.ms']).toBe(7000)
  expect(notes.find((line) => line.startsWith('settings from'))).toMatch(/: KAFKA_NODE_ID, .*, KAFKA_LOG_RETENTION_MS$/)
})

test('where only addresses to advertise are given, every interface is listened on', () => {
  const environment = { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://mill.example:19092', KAFKA_LISTENERS: '' }
  expect(load(environment).settings.listeners.map(formatEndpoint)).toEqual(['PLAINTEXT://0.0.0.0:19092'])
  const { settings } = load(environment, 'listeners=PLAINTEXT://127.0.0.1:9092')
  expect(settings.listeners.map(formatEndpoint)).toEqual(['PLAINTEXT://127.0.0.1:9092'])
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

test('data that an earlier start has in the default directory stays in use', () => {
  const before = process.cwd()
  // The working directory has no links in its path, and on a Mac the temporary directory has one.
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'millrace-environment-')))
  try {
    process.chdir(folder)
    const environment = { KAFKA_LOG_DIRS: join(folder, 'named') }
    expect(load(environment).settings['log.dirs']).toEqual([join(folder, 'named')])
    mkdirSync('millrace-data')
    writeFileSync('millrace-data/meta.properties', '')
    const { settings, warnings } = load(environment)
    expect(settings['log.dirs']).toEqual([join(folder, 'millrace-data')])
    expect(warnings[0]).toContain('(KAFKA_LOG_DIRS) does not count, for the data is in')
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
