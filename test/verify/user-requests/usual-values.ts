// What one client has in the fields of its requests when nothing is odd. It remembers what responses have told it, so
// that it gets far into a protocol. Some of its names are long for its whole life.
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { KEY_HASHES } from '../../../src/base/model/key-hashes.ts'
import { ZERO_UUID } from '../../../src/base/model/uuid.ts'
import { TRANSACTIONAL } from '../../../src/base/wire/record-batch.ts'
import {
  RESOURCE_BROKER,
  RESOURCE_CLIENT_METRICS,
  RESOURCE_GROUP,
  RESOURCE_TOPIC,
} from '../../../src/cluster/metadata/configs.ts'
import type { Plain } from '../../base/wire/support/messages.ts'
import { batchOf } from '../../kit/batches.ts'
import type { Random } from '../../kit/random.ts'
import { type Config, chooseConfig, configValue } from './config-values.ts'
import { longText, oddText } from './odd-values.ts'
import { forEachScalar } from './requests.ts'
import type { Role } from './roles.ts'

/** The parts of the cluster that a client knows before its first request. */
export interface Scene {
  readonly nodeIds: readonly number[]
  readonly logDirectory: string
  /** Every client may use this topic, and none may delete it. */
  readonly shared: { readonly name: string; readonly topicId: string }
  /** Encodes a message of the consumer protocol, some of whose fields may be odd. */
  embed(name: string): string
}

/** A request repeats these members of earlier responses. */
const LEARNT = new Set(
  'memberId generationId memberEpoch producerId producerEpoch hmac clientInstanceId subscriptionId'.split(' '),
)
const RESOURCE_TYPES = {
  topic: RESOURCE_TOPIC,
  group: RESOURCE_GROUP,
  broker: RESOURCE_BROKER,
  subscription: RESOURCE_CLIENT_METRICS,
}
/** No node has this id, so that the removal of one is not what stops it. */
const ABSENT_NODE = 99

export class UsualValues {
  readonly clientId: string
  /** A function gives a new value for each request. */
  readonly #values: Map<string, unknown>
  readonly #random: Random
  readonly #ownsTopic: boolean
  #config: Config
  #sequence = 0
  #shareSessionEpoch = 0

  constructor(role: Role, scene: Scene, random: Random) {
    const nameOf = (usual: string) => (random.chance(9) ? longText(random) : usual)
    const nameOrNull = (usual: string) => (random.chance(2) ? null : nameOf(usual))
    const get = (name: string) => () => this.of([name])
    const oneOf =
      (...values: unknown[]) =>
      () =>
        random.oneOf(values)
    const all = (names: string, value: unknown) => names.split(/\s+/).map((name) => [name, value] as const)
    const isClassic = role.apis.includes('JoinGroup')
    const isTransactional = role.apis.includes('EndTxn')
    this.#random = random
    this.#ownsTopic = role.apis.includes('CreateTopics')
    this.clientId = nameOf('client')

    const topic = this.#ownsTopic
      ? `topic-${random.below(1000)}`.padEnd(random.oneOf([0, 249]), 'x')
      : scene.shared.name
    // Some clients have a name in common, so they meet in a group or fence each other, whatever their kinds are.
    const number = random.chance(4) ? 0 : random.below(1e6)
    const group = nameOf(`group-${number}`)
    const resourceType = RESOURCE_TYPES[role.configures ?? 'topic']
    const resourceName = {
      topic,
      group,
      broker: random.oneOf(['', `${scene.nodeIds[0]}`]),
      subscription: nameOf('all'),
    }
    const protocol = nameOf('range')
    this.#config = chooseConfig(resourceType, random)

    this.#values = new Map<string, unknown>([
      ...all('name topic topicName topicNames subscribedTopicNames Subtopology.sourceTopics', topic),
      ...all('ConsumerProtocolSubscription.topics', topic),
      ['topicId', this.#ownsTopic ? ZERO_UUID : scene.shared.topicId],
      ...all('timeoutMs maxWaitMs rebalanceTimeoutMs', 300),
      ...all('replicaId currentLeaderEpoch lastFetchedEpoch timestamp sessionEpoch producerId producerEpoch', -1),
      ...all('maxBytes partitionMaxBytes maxRecords batchSize responsePartitionLimit', 1000),
      ...all('cursor DescribeConfigsResource.configurationKeys DescribeDelegationTokenRequest.owners', null),
      ...all('forgottenTopicsData CreatableTopic.assignments', []),
      ['numPartitions', oneOf(1, 1, 1, -1)],
      ['replicationFactor', oneOf(1, scene.nodeIds.length)],
      ['count', () => 2 + random.below(20)],
      ['CreatePartitionsTopic.assignments', null],
      ['DeleteTopicState.topicId', ZERO_UUID],
      ['acks', oneOf(1, -1)],
      ['records', () => this.#batch(isTransactional)],

      ...all('groupId group groupsNames DescribeGroupsRequest.groups groupIds coordinatorKeys', group),
      ['FindCoordinatorRequest.key', group],
      ['memberId', isClassic || isTransactional ? '' : nameOf(`member-${random.below(3)}`)],
      ...all('groupInstanceId instanceId', isTransactional ? null : nameOrNull(`instance-${random.below(3)}`)),
      ['rackId', nameOrNull('rack')],
      ['generationId', -1],
      ['memberEpoch', 0],
      ['generationIdOrMemberEpoch', get(isClassic ? 'generationId' : 'memberEpoch')],
      ['sessionTimeoutMs', 6000],
      ['protocolType', nameOf('consumer')],
      ...all('protocolName JoinGroupRequestProtocol.name', protocol),
      ['metadata', () => scene.embed('ConsumerProtocolSubscription')],
      ['assignment', () => scene.embed('ConsumerProtocolAssignment')],
      ['committedMetadata', ''],
      ['subscribedTopicRegex', random.oneOf([null, null, '.*', nameOf('s.*')])],
      ['ConsumerGroupHeartbeatRequest.topicPartitions', []],
      ...all('activeTasks standbyTasks warmupTasks copartitionGroups repartitionSourceTopics globalStores', []),
      ...all('taskOffsets taskEndOffsets', null),
      ['topology', () => (this.of(['memberEpoch']) === 0 ? undefined : null)],
      ['subtopologyId', nameOf('0')],
      ['processId', nameOf('process')],
      ['TopicInfo.name', nameOf('changelog')],
      ...all('TopicInfo.partitions TopicInfo.replicationFactor', 0),
      ['TopicInfo.topicConfigs', () => [{ key: this.#config[0], value: configValue(this.#config, random) }]],
      ['shareSessionEpoch', () => this.#shareSessionEpoch],
      ['acknowledgementBatches', () => (this.#values.has('firstOffset') ? undefined : [])],
      ['acknowledgeTypes', oneOf(1, 2, 3)],
      ['failure', () => (random.chance(3) ? oddText(random) : null)],

      ...all(
        'transactionalId v3AndBelowTransactionalId transactionalIds',
        isTransactional ? nameOf(`writer-${number}`) : null,
      ),
      ['v3AndBelowProducerId', get('producerId')],
      ['v3AndBelowProducerEpoch', get('producerEpoch')],
      ['transactionTimeoutMs', 10_000],
      ['committed', oneOf(true, false)],

      ['resourceType', resourceType],
      ['resourceName', resourceName[role.configures ?? 'topic']],
      ...all('CreatableTopicConfig.name AlterableConfig.name IncrementallyAlterableConfig.name', () =>
        this.#configName(resourceType),
      ),
      ['CreatableTopic.configs', () => (random.chance(3) ? undefined : [])],
      ['value', () => configValue(this.#config, random)],
      [
        'configOperation',
        () => random.oneOf(this.#config[1].type === 'LIST' ? [0, 1, 2, 2, 2, 2, 3] : [0, 0, 0, 0, 1, 2, 3]),
      ],

      ...all('principal principalFilter', `User:${nameOf('other').slice(5)}`),
      ...all('host hostFilter', '*'),
      ...all('resourceTypeFilter', RESOURCE_TOPIC),
      ['resourceNameFilter', topic],
      ...all('operation permissionType', 3),
      ['entityType', oneOf('user', 'client-id')],
      ...all('entityName principalName ScramCredentialUpsertion.name UserName.name', nameOf('other')),
      ['OpData.key', oneOf('producer_byte_rate', 'request_percentage', 'controller_mutation_rate')],
      ['OpData.value', 1000],
      ['deletions', () => (random.chance(4) ? undefined : [])],
      ['ScramCredentialDeletion.name', 'other'],
      ['mechanism', oneOf(1, 2)],
      ['iterations', 4096],
      ...all('salt saltedPassword', Buffer.from('a secret').toString('base64')),
      ['principalType', 'User'],
      ...all('ownerPrincipalType ownerPrincipalName clusterId', null),
      ...all('maxLifetimeMs renewPeriodMs expiryTimePeriodMs', 60_000),

      ...all('brokerId controllerId voterId', ABSENT_NODE),
      ['replicas', () => scene.nodeIds.filter((_, i) => i === 0 || random.chance(2))],
      ['DescribeQuorumRequest.topics', { topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
      ['path', scene.logDirectory],
      ['feature', oneOf('transaction.version', 'share.version', 'eligible.leader.replicas.version')],
      ['maxVersionLevel', oneOf(1, 2)],
      ['Listener.name', 'CONTROLLER'],
      // The quorum is static, so no controller connects to a new voter, whatever its host is.
      ['Listener.host', '127.0.0.1'],

      // These are members of private calls.
      ['from', oneOf(1, 1, 2)],
      ['to', oneOf(2, 4)],
      ['hash', oneOf(...KEY_HASHES)],
      ['isReleased', oneOf(true, true, false)],
    ])
  }

  readonly of = (names: readonly string[]): unknown => {
    const value = this.#values.get(names.find((name) => this.#values.has(name))!)
    return typeof value === 'function' ? value() : value
  }

  /** `errors` are the codes in the response. */
  learn(api: string, response: Plain, errors: readonly number[]): void {
    const isWanted = errors.length === 0 || api === 'JoinGroup'
    if (api === 'ShareFetch' || api === 'ShareAcknowledge') {
      this.#shareSessionEpoch = response.errorCode === 0 ? this.#shareSessionEpoch + 1 : 0
      this.#values.delete('firstOffset')
    }
    if (api === 'Produce' && errors.length === 0) this.#sequence++
    if (api === 'InitProducerId' || api === 'EndTxn') this.#sequence = 0
    if (api.endsWith('GroupHeartbeat') && errors.length > 0) this.#values.set('memberEpoch', 0)
    if (api === 'JoinGroup' && errors.includes(ErrorCode.UnknownMemberId)) return void this.#values.set('memberId', '')
    if (!isWanted || /^(Describe|List)/.test(api)) return
    const { members: _, ...own } = response
    forEachScalar(own, (name, value) => {
      const isOfTopic = name === 'topicId' && this.#ownsTopic && value !== ZERO_UUID
      const isAcquired = name === 'firstOffset' || name === 'lastOffset'
      if ((LEARNT.has(name) || isOfTopic || isAcquired) && value !== null && value !== -1) this.#values.set(name, value)
    })
  }

  /** Mostly it is the config of the last request, so that changes build on each other. */
  #configName(resourceType: number): string {
    if (this.#random.chance(this.#config[1].type === 'LIST' ? 6 : 2))
      this.#config = chooseConfig(resourceType, this.#random)
    return this.#config[0]
  }

  #batch(isTransactional: boolean): string {
    const producer = {
      attributes: TRANSACTIONAL,
      producerId: this.of(['producerId']) as number,
      producerEpoch: this.of(['producerEpoch']) as number,
      baseSequence: this.#sequence,
    }
    const record = { key: `key-${this.#random.below(5)}`, value: oddText(this.#random), timestampMs: Date.now() }
    return batchOf([record], isTransactional ? producer : {}).toString('base64')
  }
}
