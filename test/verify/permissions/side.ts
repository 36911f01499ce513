// One of the two brokers that get the same requests from the same callers.
import { join } from 'node:path'
import { LOGIN_MODULES } from '../../../src/base/config/security/classes.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { apiVersionsApi } from '../../../src/base/wire/generated/18-api-versions.ts'
import { createTopicsApi } from '../../../src/base/wire/generated/19-create-topics.ts'
import { createDelegationTokenApi } from '../../../src/base/wire/generated/38-create-delegation-token.ts'
import { updateFeaturesApi } from '../../../src/base/wire/generated/57-update-features.ts'
import { METADATA_VERSION_MAX, VERSION_FEATURE } from '../../../src/cluster/controller/feature-levels.ts'
import type { ListenerKind } from '../../../src/server/api/table.ts'
import { loadCodecs, type Plain } from '../../base/wire/support/messages.ts'
import { startNode } from '../../kit/broker-process.ts'
import { AUTHORIZER_SETTINGS } from '../../kit/certificates.ts'
import { Client, ConnectionEnded, offsetAt } from '../../kit/client.ts'
import { commit, findCoordinators } from '../../kit/group-client.ts'
import { startKafka } from '../../kit/kafka-process.ts'
import { freePort } from '../../kit/ports.ts'
import { createAcls, logIn } from '../../kit/security.ts'
import { initProducer } from '../../kit/transaction-client.ts'
import { until } from '../../kit/until.ts'
import { SUPER_USER, TABLES, type Trial } from './callers.ts'

const password = 'secret'
const codecs = new Map((await loadCodecs()).map((codec) => [codec.message.name, codec]))
/** These APIs list what exists, so their callers get a group, a transactional id or a token first. */
const LISTS = /^(ListGroups|ListTransactions|DescribeDelegationToken)$/

export class Side {
  readonly #ports: Readonly<Record<ListenerKind, number>>
  readonly #topicIds = new Map<string, string>()

  constructor(ports: Record<ListenerKind, number>) {
    this.#ports = ports
  }

  static async start(make: 'kafka' | 'millrace', base: string, trials: readonly Trial[]): Promise<Side> {
    const ports = { broker: await freePort(), controller: await freePort() }
    const users = [SUPER_USER, ...trials.map(({ name }) => name)].map((user) => `user_${user}="${password}"`)
    const jaas = `${LOGIN_MODULES.PLAIN} required username="${SUPER_USER}" password="${password}" ${users.join(' ')};`
    const directory = join(base, make)
    const settings = {
      ...AUTHORIZER_SETTINGS,
      'node.id': 1,
      'process.roles': 'broker,controller',
      'log.dirs': directory,
      listeners: `CLIENTS://127.0.0.1:${ports.broker},CONTROLLER://127.0.0.1:${ports.controller}`,
      'listener.security.protocol.map': 'CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'inter.broker.listener.name': 'CLIENTS',
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': `1@127.0.0.1:${ports.controller}`,
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.mechanism.inter.broker.protocol': 'PLAIN',
      'sasl.mechanism.controller.protocol': 'PLAIN',
      'listener.name.clients.plain.sasl.jaas.config': jaas,
      'listener.name.controller.plain.sasl.jaas.config': jaas,
      'connection.failed.authentication.delay.ms': 0,
      'delegation.token.secret.key': password,
      'num.partitions': 1,
      'offsets.topic.num.partitions': 1,
      'offsets.topic.replication.factor': 1,
      'transaction.state.log.num.partitions': 1,
      'transaction.state.log.replication.factor': 1,
      'transaction.state.log.min.isr': 1,
    }
    await (make === 'kafka' ? startKafka({ directory, settings }) : startNode(base, settings, { shards: 2 }))
    const side = new Side(ports)
    await side.#as(SUPER_USER, 'broker', (client) => side.#prepare(client, trials))
    return side
  }

  /** Resolves to the highest version of each API, by key. */
  async versions(listener: ListenerKind): Promise<Map<number, number>> {
    const request = { clientSoftwareName: 'verify', clientSoftwareVersion: '1' }
    const { apiKeys } = await this.#as(null, listener, (client) => client.call(apiVersionsApi, request, 3))
    return new Map(apiKeys.map(({ apiKey, maxVersion }) => [apiKey, maxVersion]))
  }

  /** Resolves to null if the broker closes the connection. */
  send(trial: Trial, version: number): Promise<Plain | null> {
    const { of, name, user, listener } = trial
    const request = of.request({ name, topicId: this.#topicIds.get(name) ?? ZERO_UUID })
    const body = codecs.get(`${of.api}Request`)!.encode(version, request)
    return this.#as(user, listener, async (client) => {
      try {
        const reader = await client.request(keyOf(trial), version, (writer) => writer.writeRaw(body))
        const at = reader.position
        return codecs
          .get(`${of.api}Response`)!
          .decode(version, reader.bytes.subarray(at, at + reader.remaining), 1 << 26)
      } catch (error) {
        if (error instanceof ConnectionEnded) return null
        throw error
      }
    })
  }

  async #as<Result>(username: string | null, listener: ListenerKind, action: (client: Client) => Promise<Result>) {
    const client = await Client.connect(this.#ports[listener])
    try {
      const login = username === null ? null : await logIn(client, { mechanism: 'PLAIN', username, password })
      if (login?.errorCode) throw new Error(`${username} cannot log in: ${login.errorMessage}`)
      return await action(client)
    } finally {
      client.close()
    }
  }

  /** The topics come last, so that a broker which leads them has every ACL. */
  async #prepare(client: Client, trials: readonly Trial[]): Promise<void> {
    // Kafka starts at the last level and millrace at an earlier one, at which both refuse UnregisterController.
    const level = { feature: VERSION_FEATURE, maxVersionLevel: METADATA_VERSION_MAX, allowDowngrade: false }
    const featureUpdates = [{ ...level, upgradeType: 1 }]
    const raised = await client.call(updateFeaturesApi, { featureUpdates, timeoutMs: 60_000, validateOnly: false })
    if (raised.errorCode !== 0) throw new Error(`${VERSION_FEATURE} cannot be raised: ${raised.errorMessage}`)
    await createAcls(
      client,
      trials.flatMap(({ acls }) => acls),
    )
    const names = trials.filter(({ of, user }) => !of.isNew && user !== null && usesTopic(of)).map(({ name }) => name)
    const topics = [...names, 'last'].map((name) => ({
      name,
      numPartitions: 1,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    }))
    const created = await client.call(createTopicsApi, { topics, timeoutMs: 120_000, validateOnly: false })
    for (const { name, topicId } of created.topics) this.#topicIds.set(name, topicId)
    for (const { name } of topics)
      await until(async () => (await offsetAt(client, name, 0, -1)).errorCode === 0, 120_000)
    await until(async () => (await findCoordinators(client, ['last'])).coordinators[0]!.errorCode === 0)
    await initProducer(client, 'last')
    for (const { name } of trials.filter(({ of }) => LISTS.test(of.api))) {
      await until(async () => (await commit(client, name, 'last', { 0: 0 }))[0] === 0)
      await until(async () => (await initProducer(client, name)).errorCode === 0)
      const owner = { ownerPrincipalType: 'User', ownerPrincipalName: `${name}.owner` }
      await client.call(createDelegationTokenApi, { ...owner, renewers: [], maxLifetimeMs: -1 })
    }
  }
}

export function keyOf({ of }: Trial): number {
  return TABLES.flatMap(({ all }) => [...all.values()]).find(({ name }) => name === of.api)!.key
}

function usesTopic({ request, rights }: Trial['of']): boolean {
  const names = /"(name|topic|topicId|resourceName)":"own"/
  return (
    rights.some((right) => right.endsWith('Topic')) ||
    names.test(JSON.stringify(request({ name: 'own', topicId: 'own' })))
  )
}
