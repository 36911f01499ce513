// A millrace broker under an Apache Kafka controller: it follows that cluster's metadata and serves its topics.

import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErrorCode } from '../../src/base/model/error-codes.ts'
import { createAclsApi } from '../../src/base/wire/generated/30-create-acls.ts'
import { deleteAclsApi } from '../../src/base/wire/generated/31-delete-acls.ts'
import { createTopics, describeConfigs, incrementalAlterConfigs } from '../../src/client/apis.ts'
import { Client } from '../../src/client/client.ts'
import { produceRecords } from '../../src/client/records.ts'
import { RESOURCE_BROKER, RESOURCE_TOPIC } from '../../src/cluster/metadata/configs.ts'
import { leadersOf, valuesIn } from '../kit/admin.ts'
import type { BrokerProcess } from '../kit/broker-process.ts'
import { startNode } from '../kit/broker-process.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { runKafka, WITH_KAFKA } from '../kit/kafka.ts'
import { type KafkaProcess, startKafkaController } from '../kit/kafka-process.ts'
import { type NodeSettings, nodeSettings } from '../kit/settings.ts'
import { until } from '../kit/until.ts'

const ID = 2
let base: string
let controller: KafkaProcess
let broker: BrokerProcess
let client: Client
let settings: NodeSettings

beforeAll(async () => {
  base = temporaryDirectory('stranger')
  controller = await startKafkaController(join(base, 'controller'), {
    'broker.session.timeout.ms': 3000,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  })
  settings = nodeSettings(base, ID, `1@127.0.0.1:${controller.port}`, {
    'process.roles': 'broker',
    'log.dirs': ['a', 'b'].map((name) => join(base, name)).join(),
    'millrace.durability': 'os',
  })
  broker = await startNode(base, settings, { shards: 2 })
  client = await Client.connect({ host: '127.0.0.1', port: broker.port })
})

afterAll(async () => {
  client?.close()
  await broker?.kill()
  await controller?.stop()
  if (base !== undefined) await removeDirectory(base)
})

test(
  'a topic created by kafka-topics is served, with its partitions spread over the log directories',
  WITH_KAFKA,
  async () => {
    const server = `127.0.0.1:${broker.port}`
    const create = ['--create', '--topic', 'orders', '--partitions', '4']
    await runKafka('org.apache.kafka.tools.TopicCommand', '--bootstrap-server', server, ...create)
    await until(async () => (await leadersOf(client, 'orders')).join() === '2,2,2,2')
    for (const partition of [0, 1, 2, 3]) {
      await until(() =>
        produceRecords(client, 'orders', partition, [{ value: `${partition}` }]).then(
          () => true,
          () => false,
        ),
      )
      expect(await valuesIn(client, 'orders', partition)).toEqual([`${partition}`])
    }
  },
)

test(
  'clients are served during a restart of the controller, and can create topics afterwards',
  WITH_KAFKA,
  async () => {
    await controller.stop()
    await produceRecords(client, 'orders', 0, [{ value: 'without a controller' }])
    controller = await controller.restart()
    const topic = { name: 'later', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
    const response = await client.request(createTopics, { topics: [topic], timeoutMs: 20_000, validateOnly: false })
    expect(response.topics.map(({ errorCode }) => errorCode)).toEqual([0])
    await until(async () => (await leadersOf(client, 'later')).join() === '2')
    expect(await valuesIn(client, 'orders', 0)).toEqual(['0', 'without a controller'])
  },
)

test(
  'topics take millrace.* from the settings of the broker, since Kafka rejects it as a topic config',
  WITH_KAFKA,
  async () => {
    const name = 'millrace.durability'
    const value = 'os'
    const topic = { name: 'quick', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [{ name, value }] }
    const created = await client.request(createTopics, { topics: [topic], timeoutMs: 20_000, validateOnly: false })
    const resource = { resourceType: RESOURCE_TOPIC, resourceName: 'orders' }
    const altered = await client.request(incrementalAlterConfigs, {
      resources: [{ ...resource, configs: [{ name, configOperation: 0, value }] }],
      validateOnly: false,
    })
    for (const { errorCode, errorMessage } of [...created.topics, ...altered.responses]) {
      expect([errorCode, errorMessage]).toEqual([ErrorCode.InvalidConfig, `Unknown topic config name: ${name}`])
    }
    const described = await client.request(describeConfigs, {
      resources: [{ ...resource, configurationKeys: [name] }],
      includeSynonyms: false,
      includeDocumentation: false,
    })
    expect(described.results[0]!.configs).toMatchObject([{ name, value }])
  },
)

test(
  'a setting that would stop the broker does not reach the controller, which would store it',
  WITH_KAFKA,
  async () => {
    const configs = [{ name: 'cordoned.log.dirs', configOperation: 0, value: '/elsewhere' }]
    const resources = [{ resourceType: RESOURCE_BROKER, resourceName: `${ID}`, configs }]
    const { responses } = await client.request(incrementalAlterConfigs, { resources, validateOnly: false })
    expect(responses).toMatchObject([
      { errorCode: ErrorCode.InvalidRequest, errorMessage: expect.stringMatching(/^Nothing was altered: cordoned/) },
    ])
  },
)

test('an ACL stops the broker with a message, and it starts again when the ACL is deleted', WITH_KAFKA, async () => {
  const admin = await Client.connect({ host: '127.0.0.1', port: controller.port })
  // Mallory may do nothing with the topic `orders`.
  const denied = { operation: 2, permissionType: 2 }
  const resource = { resourceType: RESOURCE_TOPIC, resourceName: 'orders', resourcePatternType: 3 }
  await admin.request(createAclsApi, { creations: [{ ...resource, principal: 'User:mallory', host: '*', ...denied }] })
  expect(await broker.exited).toBe(1)
  expect(broker.log.trim().split('\n').at(-1)).toMatch('the metadata has ACLs (1)')
  client.close()
  await expect(startNode(base, settings, { shards: 2 })).rejects.toThrow('the metadata has ACLs (1)')

  const any = { resourceNameFilter: null, patternTypeFilter: 1, principalFilter: null, hostFilter: null }
  await admin.request(deleteAclsApi, { filters: [{ resourceTypeFilter: RESOURCE_TOPIC, ...any, ...denied }] })
  admin.close()
  broker = await startNode(base, settings, { shards: 2 })
  client = await Client.connect({ host: '127.0.0.1', port: broker.port })
  await until(async () => (await leadersOf(client, 'orders')).join() === '2,2,2,2')
  expect(await valuesIn(client, 'orders', 0)).toEqual(['0', 'without a controller'])
})

test(
  'a stop requests a controlled shutdown, and each partition has its files where the metadata says',
  WITH_KAFKA,
  async () => {
    client.close()
    await broker.stop()
    // The controller logs a moment after its response. A broker that leads no partition is granted an immediate
    // shutdown.
    await until(async () =>
      /has requested and been granted an? (controlled|immediate) shutdown/.test(controller.output),
    )
    const directories = await Promise.all(['a', 'b'].map((name) => readdir(join(base, name))))
    const counts = directories.map((names) => names.filter((name) => name.startsWith('orders-')).length)
    expect(counts).toEqual([2, 2])
  },
)
