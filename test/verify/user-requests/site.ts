// The secured nodes of one history: their settings, their users, and what an administrator does to them afterwards.
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import {
  ALL_OPERATIONS,
  CLUSTER_NAME,
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../../src/base/model/acl.ts'
import { alterConfigsApi } from '../../../src/base/wire/generated/33-alter-configs.ts'
import { describeQuorumApi } from '../../../src/base/wire/generated/55-describe-quorum.ts'
import { RESOURCE_BROKER } from '../../../src/cluster/metadata/configs.ts'
import { snapshotId } from '../../../src/cluster/raft/store/snapshot.ts'
import { alterGroup, Client } from '../../kit/client.ts'
import { Cluster } from '../../kit/cluster.ts'
import { freePort } from '../../kit/ports.ts'
import { aclOf, createAcls, logIn, setQuotas } from '../../kit/security.ts'
import type { NodeSettings } from '../../kit/settings.ts'
import { until } from '../../kit/until.ts'

const USERS = ['admin', 'operator', 'tenant', 'guest']
const PASSWORD = 'a-password'
const FILLER_BYTES = 30_000
/** Most histories cause several snapshots. With less, one that has made much metadata would do nothing else. */
const SNAPSHOT_BYTES = 10 * FILLER_BYTES
/** It keeps three nodes responsive on two cores. */
const THREE_NODES_PARTITIONS_MAX = 2000
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'

const SETTINGS: NodeSettings = {
  'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'sasl.mechanism.controller.protocol': 'PLAIN',
  ...Object.fromEntries(
    ['plaintext', 'controller'].map((listener) => [
      `listener.name.${listener}.plain.sasl.jaas.config`,
      `${PLAIN} username="admin" password="${PASSWORD}" ${USERS.map((user) => `user_${user}="${PASSWORD}"`).join(' ')};`,
    ]),
  ),
  'inter.broker.listener.name': 'PLAINTEXT',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin',
  'delegation.token.secret.key': 'a secret of all nodes',
  'metadata.log.max.record.bytes.between.snapshots': SNAPSHOT_BYTES,
  'millrace.journal.bytes': 16 << 20,
  'group.initial.rebalance.delay.ms': 0,
  'group.streams.initial.rebalance.delay.ms': 0,
  // With one partition each, the administrator's group and transaction share their logs with those of all users.
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'share.coordinator.state.topic.num.partitions': 1,
}

const SINGLE_REPLICAS: NodeSettings = {
  'offsets.topic.replication.factor': 1,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.min.isr': 1,
  'share.coordinator.state.topic.replication.factor': 1,
  'share.coordinator.state.topic.min.isr': 1,
}

/** Users may do everything but touch the administrator's things and the internal topics. Denies come first. */
const ACLS = ['tenant', 'operator'].flatMap((user) => {
  const deny = { permissionType: Permission.Deny }
  const denyPrefix = { ...deny, patternType: PatternType.Prefixed }
  const types = [ResourceType.Topic, ResourceType.Group, ResourceType.TransactionalId]
  const ofCluster = [Operation.Alter, Operation.AlterConfigs].filter(() => user === 'operator')
  return [
    aclOf(user, ALL_OPERATIONS, ResourceType.Topic, '_', denyPrefix),
    aclOf(user, Operation.Delete, ResourceType.Topic, 'shared', deny),
    ...types.map((type) => aclOf(user, ALL_OPERATIONS, type, 'kept', denyPrefix)),
    ...types.map((type) => aclOf(user, ALL_OPERATIONS, type, '*')),
    ...ofCluster.map((operation) => aclOf(user, operation, ResourceType.Cluster, CLUSTER_NAME)),
  ]
})

export function authorizationOf(user: string): string {
  return `Basic ${Buffer.from(`${user}:${PASSWORD}`).toString('base64')}`
}

/** A `lone` node has no controller listener, and takes another path through the controller than a quorum of one. */
export type Layout = 'lone' | 'quorum of one' | 'three nodes'

export class Site extends Cluster {
  readonly #layout: Layout
  readonly registryPorts = new Map<number, number>()

  /** No odd number is the id of a node, so no request removes one by chance. */
  constructor(directory: string, layout: Layout) {
    const nodeCount = layout === 'three nodes' ? 3 : 1
    super(directory, {
      ids: [11, 12, 13].slice(0, nodeCount),
      settings: {
        ...SETTINGS,
        ...(nodeCount === 1 && SINGLE_REPLICAS),
        ...(nodeCount > 1 && { 'millrace.metadata.partitions.max': THREE_NODES_PARTITIONS_MAX }),
      },
      launch: () => ({ shards: nodeCount === 1 ? 2 : 1 }),
      client: { sasl: { mechanism: 'PLAIN', username: 'admin', password: PASSWORD } },
    })
    this.#layout = layout
  }

  override async assignPorts(): Promise<void> {
    await super.assignPorts()
    for (const id of this.ids) this.registryPorts.set(id, await freePort())
  }

  override settingsOf(id: number): NodeSettings {
    const all = {
      ...super.settingsOf(id),
      'millrace.schema.registry.listener': `127.0.0.1:${this.registryPorts.get(id)}`,
    }
    if (this.#layout !== 'lone') return all
    const ofLoneNode = Object.entries(all).filter(([name]) => !/controller|listeners$|roles$/.test(name))
    return { ...Object.fromEntries(ofLoneNode), listeners: `PLAINTEXT://${this.addressOf(id)}` }
  }

  async logIn(id: number, username: string): Promise<Client> {
    const client = await Client.connect(this.portOf(id))
    const { errorCode } = await logIn(client, { mechanism: 'PLAIN', username, password: PASSWORD })
    if (errorCode !== 0) throw new Error(`${username} cannot log in: error ${errorCode}`)
    return client
  }

  async asAdmin<Result>(action: (client: Client) => Promise<Result>, id = this.ids[0]!): Promise<Result> {
    const client = await this.logIn(id, 'admin')
    return action(client).finally(() => client.close())
  }

  grantRights(): Promise<void> {
    return this.asAdmin((client) => createAcls(client, ACLS))
  }

  /** A quota of a user's own overrides the defaults that a history may set. */
  liftQuotas(): Promise<void> {
    const keys = ['producer_byte_rate', 'consumer_byte_rate', 'request_percentage', 'controller_mutation_rate']
    const values = Object.fromEntries(keys.map((key) => [key, 1e12]))
    return this.asAdmin(async (client) => {
      for (const user of USERS) await setQuotas(client, { user }, values)
      await setQuotas(client, { ip: '127.0.0.1' }, { connection_creation_rate: 1e9 })
    })
  }

  /** An operator may keep brokers from serving on purpose, as with `message.max.bytes=0`, and can undo that. */
  async resetBrokerConfigs(): Promise<void> {
    const resources = ['', `${this.ids[0]}`].map((resourceName) => ({
      resourceType: RESOURCE_BROKER,
      resourceName,
      configs: resourceName === '' ? [{ name: 'min.insync.replicas', value: '1' }] : [],
    }))
    const { responses } = await this.asAdmin((client) =>
      client.call(alterConfigsApi, { resources, validateOnly: false }),
    )
    const failed = responses.find(({ errorCode }) => errorCode !== 0)
    if (failed !== undefined) throw new Error(`the brokers' configs cannot be reset: ${failed.errorMessage}`)
  }

  /** Resolves when every node has a snapshot of all that was committed before. */
  takeSnapshots(): Promise<void> {
    return this.asAdmin(async (client) => {
      const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
      const { highWatermark } = (await client.call(describeQuorumApi, { topics })).topics[0]!.partitions[0]!
      const hasSnapshot = (id: number) =>
        readdirSync(join(this.dataOf(id), '__cluster_metadata-0')).some(
          (name) => (snapshotId(name)?.endOffset ?? -1) >= highWatermark,
        )
      let round = 0
      const haveSnapshots = async () => {
        const filler = `${round++}`.padEnd(FILLER_BYTES, 'x')
        await alterGroup(client, 'kept-filler', { 'streams.rack.aware.assignment.tags': filler })
        return this.ids.every(hasSnapshot)
      }
      await until(haveSnapshots, 40_000, 'a snapshot on every node')
    })
  }
}
