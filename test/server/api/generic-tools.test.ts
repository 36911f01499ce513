// A generic tool describes a topic, a group or a broker, and then copies, writes back or deletes what it sees. Random
// resources go through these round trips. SEED chooses others.
import { expect, onTestFinished, test } from 'vitest'
import { changeableDefaults, settingsWithoutEffect } from '../../../src/base/config/changeable-defaults.ts'
import { GROUP_CONFIGS } from '../../../src/base/config/groups/group-configs.ts'
import { replicationRates } from '../../../src/base/config/replication-rates.ts'
import { topicConfigs } from '../../../src/base/config/topic-configs.ts'
import { CONFIG_DELETE, CONFIG_SET } from '../../../src/base/model/protocol-values.ts'
import type { DescribeConfigsResourceResult as Described } from '../../../src/base/wire/generated/32-describe-configs.ts'
import { alterConfigsApi } from '../../../src/base/wire/generated/33-alter-configs.ts'
import { describeStoredConfigs } from '../../../src/client/admin/stored-configs.ts'
import * as apis from '../../../src/client/apis.ts'
import type { Client } from '../../../src/client/client.ts'
import { connect, createTopics } from '../../kit/admin.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { WITH_KAFKA } from '../../kit/kafka.ts'
import { startKafka } from '../../kit/kafka-process.ts'
import { Random } from '../../kit/random.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { retry } from '../../kit/until.ts'

const SEED = Number(process.env.SEED ?? 1)
const ROUNDS = 12
const TOPIC = 2
const BROKER = 4
const GROUP = 32
const FROM_FILE = 4
const DEFAULT = 5

interface Resource {
  readonly resourceType: typeof TOPIC | typeof BROKER | typeof GROUP
  readonly resourceName: string
}
type Values = readonly Pick<Described, 'name' | 'value'>[]

const NAMES = {
  // Tiering needs a store, and no deletion of a config ends it, as on Apache Kafka.
  [TOPIC]: [...topicConfigs.keys()].filter((name) => !/^(millrace\.tier|remote\.storage)\./.test(name)),
  [GROUP]: [...GROUP_CONFIGS.keys()],
  // A limit on connections would shut the test out.
  [BROKER]: [...changeableDefaults.keys(), ...settingsWithoutEffect.keys()].filter((name) => !/^max\.conn/.test(name)),
}
const VALUES = [
  ...['true', 'TRUE ', 'false', '-1', '0', '1', '2', '5', '0.25', '6000', '20000', '50000', '2000000', '3000000000'],
  ...['compact', 'delete, compact', 'gzip', 'LogAppendTime', '*', '0:1', 'earliest', 'read_committed', 'dlq.jobs'],
  ...['durable', 'os', 'full', 'header', 'key', 'all', 'plan', 'drained', 'fatal'],
]

/** The product has its own list. This one has what the manual promises. */
function protects(name: string, value: string | null) {
  if (/^millrace\.(retention\.hold\.|balance\.(paused|state|leaving)|share\.retry\.backoff\.max)/.test(name))
    return true
  if (/^millrace\.share\.(attempts\.max|retry\.backoff\.ms)/.test(name)) return value !== '0'
  if (name === 'millrace.balance.mode') return value !== 'auto'
  if (/^millrace\.(deletion|balance\.exclude)|^confluent\..*validation$/.test(name)) return value === 'true'
  return ['millrace.durability=durable', 'millrace.records.check=full', 'millrace.share.ordering=key'].includes(
    `${name}=${value}`,
  )
}

async function startMillrace(settings = {}) {
  const broker = await TestBroker.start({ 'millrace.shards': 1, ...settings }, 'here')
  const client = await connect(broker)
  onTestFinished(async () => {
    client.close()
    await broker.destroy()
  })
  return client
}

async function describe(client: Client, resource: Resource, api = apis.describeConfigs) {
  const request = { resources: [{ ...resource, configurationKeys: null }] }
  const { results } = await client.request(api, { ...request, includeSynonyms: false, includeDocumentation: false })
  expect(results[0]!.errorCode).toBe(0)
  return results[0]!.configs
}

/** Resolves to the broker's message, or to null if it has made the changes. */
async function alter(client: Client, resource: Resource, configs: Values, configOperation: number, isWhole = false) {
  const api = isWhole ? alterConfigsApi : apis.incrementalAlterConfigs
  const changes = configs.map(({ name, value }) => ({ name, value, configOperation }))
  const request = { resources: [{ ...resource, configs: changes }], validateOnly: false }
  const { errorCode, errorMessage } = (await client.request(api as typeof apis.incrementalAlterConfigs, request))
    .responses[0]!
  return errorCode === 0 ? null : `${errorCode}: ${errorMessage}`
}

const replaceAll = (client: Client, resource: Resource, configs: Values) =>
  alter(client, resource, configs, CONFIG_SET, true)
const valuesOf = (configs: Values) => Object.fromEntries(configs.map(({ name, value }) => [name, value]))
const isWritable = ({ readOnly, isSensitive, value }: Described) => !readOnly && !isSensitive && value !== null

function setOn({ resourceType, resourceName }: Resource, configs: readonly Described[]) {
  const source = { [TOPIC]: 1, [GROUP]: 8, [BROKER]: resourceName === '' ? 3 : 2 }[resourceType]
  return configs.filter(({ configSource }) => configSource === source)
}

async function storedOn(client: Client, resource: Resource) {
  return valuesOf(setOn(resource, await describe(client, resource, describeStoredConfigs)))
}

/** Yields resources with random configs. A broker has none left afterwards. */
async function* randomResources(client: Client) {
  const random = new Random(SEED)
  for (let round = 0; round < ROUNDS; round++) {
    await createTopics(client, [{ name: `topic-${round}` }])
    for (const [resourceType, resourceName] of [
      [TOPIC, `topic-${round}`],
      [GROUP, `group-${round}`],
      [BROKER, round % 2 === 0 ? '1' : ''],
    ] as const) {
      const resource = { resourceType, resourceName }
      for (const name of NAMES[resourceType].filter((each) => random.chance(each.startsWith('millrace.') ? 2 : 4))) {
        const first = random.below(VALUES.length)
        for (const value of [...VALUES.slice(first), ...VALUES.slice(0, first)])
          if ((await alter(client, resource, [{ name, value }], CONFIG_SET)) === null) break
      }
      yield resource

      const left = Object.keys(await storedOn(client, resource)).map((name) => ({ name, value: null }))
      expect(await alter(client, resource, left, CONFIG_DELETE)).toBeNull()
      expect(await storedOn(client, resource)).toEqual({})
    }
  }
}

test(`writing back what is described changes no value (seed ${SEED})`, async () => {
  const client = await startMillrace({ 'log.retention.hours': 5 })
  for await (const resource of randomResources(client)) {
    const before = await describe(client, resource)
    const stored = await storedOn(client, resource)
    const own = setOn(resource, before)

    expect(await alter(client, resource, own, CONFIG_SET)).toBeNull()
    expect(await replaceAll(client, resource, own)).toBeNull()
    expect(await replaceAll(client, resource, own.filter(isWritable))).toBeNull()
    expect(await storedOn(client, resource)).toEqual(stored)

    const all = resource.resourceType === BROKER ? before.filter(isWritable) : before
    expect(await alter(client, resource, all, CONFIG_SET)).toBeNull()
    expect(valuesOf(await describe(client, resource))).toEqual(valuesOf(before))
  }
})

test(`deleting what is described leaves only the protections (seed ${SEED})`, async () => {
  const client = await startMillrace({ 'millrace.deletion.protected.default': true })
  const unsetNames = Object.keys(valuesOf(await describe(client, { resourceType: BROKER, resourceName: '1' })))
  const kept = new Set()
  let isWhole = false
  for await (const resource of randomResources(client)) {
    const protections = Object.entries(await storedOn(client, resource)).filter((each) => protects(...each))
    const own = setOn(resource, await describe(client, resource))
    isWhole = !isWhole
    if (isWhole) expect(await replaceAll(client, resource, [])).toBeNull()
    const named = isWhole ? own.filter(({ readOnly }) => readOnly) : own
    expect(await alter(client, resource, named, CONFIG_DELETE)).toBeNull()

    const after = await describe(client, resource)
    expect(setOn(resource, after)).toEqual([])
    expect(await storedOn(client, resource)).toEqual(Object.fromEntries(protections))
    for (const [name] of protections) kept.add(name)
    if (resource.resourceName !== '1') continue
    const added = after.filter(({ name, value }) => !unsetNames.includes(name) && !protects(name, value))
    expect(added).toEqual([])
  }
  expect(unsetNames.filter((name) => name.endsWith('throttled.rate'))).toEqual([])
  expect(kept.size).toBeGreaterThan(8)
})

test(`Apache Kafka takes a copy of what is described (seed ${SEED})`, WITH_KAFKA, async () => {
  const directory = temporaryDirectory('copies')
  const kafka = await startKafka({ directory: `${directory}/data` })
  onTestFinished(() => kafka.kill().then(() => removeDirectory(directory)))
  const target = await connect(kafka)
  onTestFinished(() => target.close())

  const client = await startMillrace()
  const ofKafka = await describe(target, { resourceType: BROKER, resourceName: '1' })
  const brokerNames = ofKafka.filter(({ readOnly }) => !readOnly).map(({ name }) => name)
  const refusals = []
  for await (const resource of randomResources(client)) {
    const { resourceType, resourceName } = resource
    const copied = (await describe(client, resource)).filter(
      (each) => isWritable(each) && each.configSource !== FROM_FILE && each.configSource !== DEFAULT,
    )
    // Kafka stores any name for a broker, and judges the values by its other settings.
    if (resourceType === BROKER) {
      const isListedOnlyIfSet = (name: string) => replicationRates.has(name) || name.endsWith('.offload.enable')
      expect(copied.filter(({ name }) => !brokerNames.includes(name) && !isListedOnlyIfSet(name))).toEqual([])
      continue
    }
    if (resourceType === TOPIC) await createTopics(target, [{ name: resourceName }])
    const refusal = await replaceAll(target, resource, copied)
    if (refusal !== null) refusals.push(`${resourceName}: ${refusal}`)
    else await retry(async () => expect(valuesOf(await describe(target, resource))).toMatchObject(valuesOf(copied)))
  }
  expect(refusals).toEqual([])
})
