// Defines the settings that millrace acts on: Kafka's by Kafka's names, and its own, which begin with `millrace.`.
//
// Pure data. Kafka's facts (type, bounds, default) come from kafka-keys.ts; a default stands here only where ours
// differs.

import { BALANCE_DEFINITIONS } from './balance-definitions.ts'
import type { OfFeatures } from './features.ts'
import { CONFIG_FEATURES } from './features.ts'
import { OWN_SHARE_DEFINITIONS, SHARE_DEFINITIONS } from './groups/share-definitions.ts'
import { KAFKA_KEYS } from './kafka-keys.ts'
import { MILLRACE_DEFINITIONS } from './millrace-definitions.ts'
import { OWN_SECURITY_DEFINITIONS, QUOTA_DEFINITIONS, SECURITY_DEFINITIONS } from './security/definitions.ts'
import type { KeyFacts, ValueOf } from './values.ts'

const KAFKA_DEFINITIONS = {
  'process.roles': {
    default: 'broker,controller',
    documentation:
      'The KRaft roles of this node. A broker serves clients, and a controller stores the cluster metadata.',
  },
  'node.id': { default: '1', documentation: 'The id of this node, unique in its cluster.' },
  'broker.id': { documentation: 'The older name of `node.id`.' },
  'broker.rack': {
    documentation:
      'The rack or zone of this broker, for rack awareness. The replicas of a partition are spread over racks.',
  },
  'cordoned.log.dirs': {
    documentation:
      'The directories of `log.dirs` that get no new replicas, or `*` for all. It needs `metadata.version` 4.3 (KIP-1066).',
  },
  'broker.heartbeat.interval.ms': { documentation: 'How often a broker sends a heartbeat to the active controller.' },
  'broker.session.timeout.ms': {
    documentation: 'The controller fences a broker that sends no heartbeat for this long. Set it on the controllers.',
  },
  'initial.broker.registration.timeout.ms': {
    documentation: 'Startup fails if the broker cannot register with the active controller within this time.',
  },
  'log.dir.failure.timeout.ms': {
    documentation: 'A broker exits if it cannot report a failed log directory to the controller within this time.',
  },
  'controller.quorum.voters': {
    documentation:
      'The voters of a static quorum, as `id@host:port`, the same on every node. If neither this nor `controller.quorum.bootstrap.servers` is set, no other node can join this one.',
  },
  'controller.quorum.bootstrap.servers': {
    documentation:
      'Controller addresses, as `host:port`, for a dynamic quorum (KIP-853). It replaces `controller.quorum.voters`.',
  },
  'controller.quorum.auto.join.enable': {
    documentation: 'Whether a new controller adds itself to the voters of a dynamic quorum.',
  },
  'controller.quorum.election.timeout.ms': {
    documentation:
      'A controller that finds no quorum leader starts an election after this time, plus a random delay of up to the same.',
  },
  'controller.quorum.fetch.timeout.ms': {
    documentation: 'A controller that cannot fetch from the quorum leader for this long looks for a new leader.',
  },
  'controller.quorum.request.timeout.ms': {
    documentation: 'How long a node waits for a response from a controller before it retries.',
  },
  'metadata.log.dir': {
    documentation:
      'The directory of the metadata log. Defaults to the first of `log.dirs`. It holds partitions only if `log.dirs` lists it too.',
  },
  'metadata.log.segment.bytes': { documentation: 'The segment size of the metadata log.' },
  'metadata.log.max.record.bytes.between.snapshots': {
    documentation: 'A metadata snapshot is written after this many bytes of metadata records.',
  },
  listeners: { default: 'PLAINTEXT://127.0.0.1:9092', documentation: 'Addresses to listen on, as `NAME://host:port`.' },
  'advertised.listeners': {
    documentation: 'Addresses that clients and other nodes are told to connect to. Defaults to `listeners`.',
  },
  'listener.security.protocol.map': {
    documentation: 'The security protocol of each listener name: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL.',
  },
  'inter.broker.listener.name': {
    documentation: 'The listener that brokers use to reach each other. A single node need not name one.',
  },
  'security.inter.broker.protocol': {
    documentation: 'Selects the inter-broker listener by its protocol if `inter.broker.listener.name` is not set.',
  },
  'controller.listener.names': {
    default: '',
    documentation: 'The names of the controller listeners. A broker-only node sets it too, to reach the controllers.',
  },
  'log.dir': { default: 'millrace-data', documentation: 'The log directory, if `log.dirs` is not set.' },
  'log.dirs': {
    documentation:
      'The log directories. A new partition goes to the one with the fewest partitions. The broker exits if the first one fails.',
  },
  'num.partitions': { documentation: 'The default number of partitions of a new topic.' },
  'default.replication.factor': {
    documentation:
      'The replication factor of a new topic that names none. If not set, a topic gets one replica for each broker, up to three, and those that it lacks when further brokers join.',
  },
  'min.insync.replicas': {
    documentation:
      'The minimum ISR size at which a partition accepts writes with acks=all. It is capped at the replication factor. If not set, it is 2 for a topic that gets three replicas or more.',
  },
  'replica.lag.time.max.ms': {
    documentation: 'A follower that has not caught up with its leader for this long is removed from the ISR.',
  },
  'auto.leader.rebalance.enable': {
    documentation:
      'Whether leadership returns to the preferred leader once it is back in the ISR. Set it on the controllers.',
  },
  'leader.imbalance.check.interval.seconds': {
    documentation: 'How often the controller checks for partitions that are not led by their preferred leader.',
  },
  'unclean.leader.election.interval.ms': {
    documentation:
      'How often the controller tries an unclean election for offline partitions with `unclean.leader.election.enable`.',
  },
  'auto.create.topics.enable': {
    documentation: 'Whether a topic is created automatically when a client requests its metadata.',
  },
  'delete.topic.enable': { documentation: 'Whether clients may delete topics.' },
  'message.max.bytes': { documentation: 'The largest record batch that is accepted.' },
  'max.decompressed.message.bytes': {
    documentation: 'The largest record that is accepted in a compressed batch, after decompression.',
  },
  'socket.request.max.bytes': { documentation: 'The maximum size of a request. A larger one closes its connection.' },
  'max.connections': {
    default: '65536',
    documentation:
      'The maximum number of connections, further limited by file descriptors. Excess connections are closed at once. Kafka has no limit by default.',
  },
  'max.connections.per.ip': {
    default: '32768',
    documentation:
      'The maximum number of connections from one address. Excess connections are closed at once. Kafka has no limit by default.',
  },
  'max.connections.per.ip.overrides': {
    documentation: 'Overrides of `max.connections.per.ip`, as a list of `host:count`.',
  },
  'max.connection.creation.rate': {
    default: '10000',
    documentation:
      'Connections accepted per second. The rest wait in the listen backlog. Kafka has no limit by default.',
  },
  'connections.max.idle.ms': { documentation: 'An idle connection is closed after this time.' },
  'log.segment.bytes': { documentation: 'The size at which a new segment is rolled.' },
  'log.index.interval.bytes': { documentation: 'Bytes of log between two entries of the offset index.' },
  'log.index.size.max.bytes': { documentation: 'The maximum size of the offset or time index of a segment.' },
  'log.roll.ms': { documentation: 'The age at which a new segment is rolled.' },
  'log.roll.hours': { documentation: 'The segment age in hours, if `log.roll.ms` is not set.' },
  'log.roll.jitter.ms': {
    documentation: 'The maximum random time subtracted from the segment age, so that segments do not all roll at once.',
  },
  'log.roll.jitter.hours': { documentation: 'The roll jitter in hours, if `log.roll.jitter.ms` is not set.' },
  'log.flush.interval.messages': {
    documentation: 'A partition with `millrace.durability=os` is fsynced after this many records.',
  },
  'log.flush.interval.ms': {
    documentation: 'A partition with `millrace.durability=os` is fsynced at most this long after a write.',
  },
  'log.flush.scheduler.interval.ms': {
    documentation: 'The fsync interval of such a partition, if `log.flush.interval.ms` is not set.',
  },
  'log.message.timestamp.type': {
    documentation:
      'Whether records keep the timestamp of the producer (`CreateTime`) or get the time of the append (`LogAppendTime`).',
  },
  'log.message.timestamp.before.max.ms': { documentation: 'How far in the past the timestamp of a record may be.' },
  'log.message.timestamp.after.max.ms': { documentation: 'How far in the future the timestamp of a record may be.' },
  'log.initial.task.delay.ms': {
    documentation: 'The delay between startup and the first retention check.',
  },
  'log.retention.check.interval.ms': { documentation: 'How often retention checks for segments to delete.' },
  'log.retention.ms': { documentation: 'Records are retained for at least this long. -1 means no limit.' },
  'log.retention.minutes': { documentation: 'The retention time in minutes, if `log.retention.ms` is not set.' },
  'log.retention.hours': {
    documentation: 'The retention time in hours, if neither `log.retention.ms` nor `log.retention.minutes` is set.',
  },
  'log.retention.bytes': {
    documentation: 'The partition size above which the oldest segments are deleted. -1 means no limit.',
  },
  'log.cleanup.policy': { documentation: 'The default cleanup policy: `delete`, `compact`, or both.' },
  'log.cleaner.enable': { documentation: 'Whether the log cleaner compacts topics with the `compact` policy.' },
  'log.cleaner.threads': {
    documentation:
      'The maximum number of cleaner threads. They run only while there is a log to compact. If neither this, their memory nor their rate is set, there is up to one for every four shards, each with the default memory.',
  },
  'log.cleaner.backoff.ms': {
    documentation: 'How long the cleaner waits when there is no log to compact.',
  },
  'log.cleaner.dedupe.buffer.size': {
    documentation: 'Memory for the offset maps of all cleaner threads, at 24 bytes per key.',
  },
  'log.cleaner.io.buffer.load.factor': {
    documentation: 'How full an offset map may get before a compaction pass ends.',
  },
  'log.cleaner.io.buffer.size': { documentation: 'Memory for the read and write buffers of the cleaner.' },
  'log.cleaner.io.max.bytes.per.second': {
    documentation: 'Throttles the reads and writes of the cleaner to this many bytes per second.',
  },
  'log.cleaner.min.cleanable.ratio': { documentation: 'The dirty ratio that a log must reach before it is compacted.' },
  'log.cleaner.min.compaction.lag.ms': {
    documentation: 'The minimum time that a record stays uncompacted.',
  },
  'log.cleaner.max.compaction.lag.ms': {
    documentation:
      'The maximum time before a dirty record makes its log eligible for compaction. The active segment is closed for that only by an append.',
  },
  'log.cleaner.delete.retention.ms': { documentation: 'How long compaction keeps tombstones.' },
  'producer.id.expiration.ms': {
    documentation: 'The state of an idempotent producer expires after this long without a write.',
  },
  'compression.type': {
    documentation: 'The codec that batches are stored with; `producer` keeps the codec of their producer.',
  },
  'compression.gzip.level': { documentation: 'The gzip level when the broker itself compresses.' },
  'compression.zstd.level': { documentation: 'The zstd level when the broker itself compresses.' },
  'fetch.max.bytes': { documentation: 'The maximum bytes of records in a fetch response.' },
  'replica.fetch.response.max.bytes': {
    documentation: 'The maximum bytes of records that a follower requests in one fetch.',
  },
  'replica.fetch.max.bytes': {
    documentation: 'The maximum bytes of records that a follower requests for one partition in one fetch.',
  },
  'replica.fetch.wait.max.ms': {
    default: '100',
    documentation:
      'How long a follower fetch waits at the leader for new records. While all its partitions are idle, a leader of this release holds it for four fifths of `replica.socket.timeout.ms` instead, and responds at once to any change. With any other leader, a new partition may wait this long for its followers. The default in Kafka is 500.',
  },
  'replica.fetch.backoff.ms': {
    documentation: 'The backoff of a follower after a fetch error. If the cause is stale metadata, it starts at 5 ms.',
  },
  'replica.selector.class': {
    documentation:
      'Enables follower fetching (KIP-392). With `org.apache.kafka.common.replica.RackAwareReplicaSelector`, a consumer fetches from an in-sync replica in its `client.rack`. If not set, consumers fetch from the leader.',
  },
  'replica.socket.timeout.ms': {
    documentation:
      'The timeout of requests to other brokers. A follower notices within this time that a connection has broken without a sign, so an idle one fetches once in four fifths of it.',
  },
  'max.incremental.fetch.session.cache.slots': {
    documentation:
      'The maximum number of fetch sessions of consumers, on all shards together. Followers always get a session, and do not count.',
  },
  'group.min.session.timeout.ms': { documentation: 'The minimum session timeout of a group member.' },
  'group.max.session.timeout.ms': { documentation: 'The maximum session timeout of a group member.' },
  'group.initial.rebalance.delay.ms': {
    documentation: 'How long the first rebalance of an empty group waits for more members.',
  },
  'telemetry.max.bytes': {
    documentation: 'The maximum size of the metrics that a client pushes at once, also after decompression.',
  },
  'group.max.size': { documentation: 'The maximum number of members in a classic group.' },
  'group.consumer.session.timeout.ms': {
    documentation: 'A member of a consumer group (KIP-848) is removed if it sends no heartbeat for this long.',
  },
  'group.consumer.min.session.timeout.ms': { documentation: "The minimum of a group's `consumer.session.timeout.ms`." },
  'group.consumer.max.session.timeout.ms': { documentation: "The maximum of a group's `consumer.session.timeout.ms`." },
  'group.consumer.heartbeat.interval.ms': {
    documentation: 'The heartbeat interval in a consumer group. During a rebalance it is shorter.',
  },
  'group.consumer.min.heartbeat.interval.ms': {
    documentation: "The minimum of a group's `consumer.heartbeat.interval.ms`.",
  },
  'group.consumer.max.heartbeat.interval.ms': {
    documentation: "The maximum of a group's `consumer.heartbeat.interval.ms`.",
  },
  'group.consumer.assignment.interval.ms': {
    documentation: 'The least time between two target assignments of a consumer group.',
  },
  'group.consumer.min.assignment.interval.ms': {
    documentation: "The minimum of a group's `consumer.assignment.interval.ms`.",
  },
  'group.consumer.max.assignment.interval.ms': {
    documentation: "The maximum of a group's `consumer.assignment.interval.ms`.",
  },
  'group.consumer.max.size': { documentation: 'The maximum number of members in a consumer group.' },
  'group.consumer.assignors': {
    documentation:
      'The assignors that members may choose, of `uniform` and `range`. The first is the default. A member that asks for a custom class is rejected.',
  },
  'group.consumer.migration.policy': {
    documentation: 'Whether a classic group with members may become a consumer group, and back.',
  },
  'group.consumer.regex.refresh.interval.ms': {
    documentation:
      'How often a subscription by regular expression is checked against the ACLs again. New topics do not wait for it.',
  },
  'group.streams.session.timeout.ms': {
    documentation: 'A member of a streams group (KIP-1071) is removed if it sends no heartbeat for this long.',
  },
  'group.streams.min.session.timeout.ms': { documentation: "The minimum of a group's `streams.session.timeout.ms`." },
  'group.streams.max.session.timeout.ms': { documentation: "The maximum of a group's `streams.session.timeout.ms`." },
  'group.streams.heartbeat.interval.ms': {
    documentation: 'The heartbeat interval in a streams group. During a rebalance it is shorter.',
  },
  'group.streams.min.heartbeat.interval.ms': {
    documentation: "The minimum of a group's `streams.heartbeat.interval.ms`.",
  },
  'group.streams.max.heartbeat.interval.ms': {
    documentation: "The maximum of a group's `streams.heartbeat.interval.ms`.",
  },
  'group.streams.assignment.interval.ms': {
    documentation: 'The least time between two target assignments of a streams group.',
  },
  'group.streams.min.assignment.interval.ms': {
    documentation: "The minimum of a group's `streams.assignment.interval.ms`.",
  },
  'group.streams.max.assignment.interval.ms': {
    documentation: "The maximum of a group's `streams.assignment.interval.ms`.",
  },
  'group.streams.num.standby.replicas': {
    documentation: 'The standby replicas of each stateful task of a streams group.',
  },
  'group.streams.max.standby.replicas': { documentation: "The maximum of a group's `streams.num.standby.replicas`." },
  'group.streams.num.warmup.replicas': { documentation: 'Has no effect, since millrace assigns no warm-up tasks.' },
  'group.streams.max.warmup.replicas': { documentation: "The maximum of a group's `streams.num.warmup.replicas`." },
  'group.streams.initial.rebalance.delay.ms': {
    documentation: 'How long an empty streams group waits for more members before it assigns tasks.',
  },
  'group.streams.rack.aware.assignment.tags': {
    documentation:
      'The client tags that each member of a streams group should have. One that lacks any is told so. They do not affect the assignment.',
  },
  'group.streams.task.offset.interval.ms': {
    documentation: 'How often the members of a streams group report the offsets of their tasks.',
  },
  'group.streams.min.task.offset.interval.ms': {
    documentation: "The minimum of a group's `streams.task.offset.interval.ms`.",
  },
  'group.streams.acceptable.recovery.lag': {
    documentation: 'The lag at which the members of a streams group take a task for caught up.',
  },
  'group.streams.max.size': { documentation: 'The maximum number of members in a streams group.' },
  ...SHARE_DEFINITIONS,
  ...ofFeatures('kafkaSettings'),
  'offset.metadata.max.bytes': { documentation: 'The maximum size of the metadata of a committed offset.' },
  'offsets.retention.minutes': { documentation: 'How long the committed offsets of an empty group are retained.' },
  'offsets.retention.check.interval.ms': {
    documentation: 'How often the group coordinator checks for expired offsets.',
  },
  'offsets.commit.timeout.ms': {
    documentation: 'How long an offset commit waits to be replicated.',
  },
  'offsets.load.buffer.size': {
    documentation: 'The read size with which a group coordinator loads `__consumer_offsets`.',
  },
  'offsets.topic.num.partitions': {
    documentation: 'The number of partitions of `__consumer_offsets`. Do not change it once the topic exists.',
  },
  'offsets.topic.replication.factor': {
    documentation:
      'The replication factor of `__consumer_offsets`. If it is set, the topic is not created until the cluster has this many brokers. If not, the topic gets one replica for each broker, up to three.',
  },
  'offsets.topic.segment.bytes': { documentation: 'The segment size of `__consumer_offsets`.' },
  'transaction.max.timeout.ms': { documentation: 'The maximum `transaction.timeout.ms` that a producer may request.' },
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': {
    documentation: 'How often the transaction coordinator aborts transactions that have timed out.',
  },
  'transactional.id.expiration.ms': { documentation: 'An unused transactional id expires after this time.' },
  'transaction.remove.expired.transaction.cleanup.interval.ms': {
    documentation: 'How often the transaction coordinator removes expired transactional ids.',
  },
  'transaction.two.phase.commit.enable': {
    documentation: 'No effect: two-phase commit (KIP-939) needs InitProducerId version 6, which is not served.',
  },
  'transaction.state.log.load.buffer.size': {
    documentation: 'The read size with which a transaction coordinator loads `__transaction_state`.',
  },
  'transaction.state.log.num.partitions': {
    documentation: 'The number of partitions of `__transaction_state`. Do not change it once the topic exists.',
  },
  'transaction.state.log.replication.factor': {
    documentation:
      'The replication factor of `__transaction_state`. If it is set, the topic is not created until the cluster has this many brokers. If not, the topic gets one replica for each broker, up to three.',
  },
  'transaction.state.log.min.isr': {
    documentation:
      'The `min.insync.replicas` of `__transaction_state`. If neither this nor its replication factor is set, it is 1 until the topic has three replicas.',
  },
  'transaction.state.log.segment.bytes': {
    documentation: 'The segment size of `__transaction_state`.',
  },
  'share.coordinator.state.topic.num.partitions': {
    documentation: 'The number of partitions of `__share_group_state`. Do not change it once the topic exists.',
  },
  'share.coordinator.state.topic.replication.factor': {
    documentation:
      'The replication factor of `__share_group_state`. If it is set, the topic is not created until the cluster has this many brokers. If not, the topic gets one replica for each broker, up to three.',
  },
  'share.coordinator.state.topic.min.isr': {
    documentation:
      'The `min.insync.replicas` of `__share_group_state`. If neither this nor its replication factor is set, it is 1 until the topic has three replicas.',
  },
  'share.coordinator.state.topic.segment.bytes': { documentation: 'The segment size of `__share_group_state`.' },
  'share.coordinator.state.topic.prune.interval.ms': {
    documentation: 'How often a share coordinator deletes the records that snapshots have replaced.',
  },
  'share.coordinator.cold.partition.snapshot.interval.ms': {
    documentation: 'How often a share coordinator stores all its share partitions anew, if any has changed.',
  },
  'share.coordinator.snapshot.update.records.per.snapshot': {
    documentation: 'The number of updates of a share partition between two of its snapshots.',
  },
  'share.coordinator.load.buffer.size': {
    documentation: 'The read size with which a share coordinator loads `__share_group_state`.',
  },
  'share.coordinator.write.timeout.ms': { documentation: 'How long a share coordinator waits for the ISR.' },
  'config.providers': {
    documentation:
      'The names of the providers that resolve variables in settings. `config.providers.<name>.class` is the `FileConfigProvider`, `DirectoryConfigProvider` or `EnvVarConfigProvider` of Kafka.',
  },
  ...SECURITY_DEFINITIONS,
  ...QUOTA_DEFINITIONS,
} as const satisfies Readonly<Partial<Record<keyof typeof KAFKA_KEYS, { default?: string; documentation: string }>>>

const OWN_DEFINITIONS = {
  ...MILLRACE_DEFINITIONS,
  ...BALANCE_DEFINITIONS,
  ...OWN_SHARE_DEFINITIONS,
  ...ofFeatures('settings'),
  ...OWN_SECURITY_DEFINITIONS,
}

type KafkaName = keyof typeof KAFKA_DEFINITIONS
type OwnName = keyof typeof OWN_DEFINITIONS
export type SettingName = KafkaName | OwnName

export interface Definition extends KeyFacts {
  readonly name: SettingName
  readonly documentation: string
}

type Merged<Theirs, Ours> = Omit<Theirs, keyof Ours> & Ours

type FactsOf<Name extends SettingName> = Name extends KafkaName
  ? Merged<(typeof KAFKA_KEYS)[Name], (typeof KAFKA_DEFINITIONS)[Name]>
  : Name extends OwnName
    ? (typeof OWN_DEFINITIONS)[Name]
    : never

/** Every setting as it was written, before those that depend on each other are resolved; null if it has no default. */
export type Values = {
  readonly [Name in SettingName]: ValueOf<FactsOf<Name>> | Extract<FactsOf<Name>['default'], null>
}

export const DEFINITIONS: ReadonlyMap<string, Definition> = new Map<string, Definition>([
  ...Object.entries(KAFKA_DEFINITIONS).map(([name, ours]): [string, Definition] => {
    const facts: KeyFacts = KAFKA_KEYS[name as KafkaName]
    return [name, { name: name as KafkaName, ...facts, ...ours }]
  }),
  ...inOrder(OWN_DEFINITIONS).map(([name, facts]): [string, Definition] => {
    return [name, { name: name as OwnName, ...facts }]
  }),
])

function ofFeatures<Member extends 'kafkaSettings' | 'settings'>(member: Member): OfFeatures<Member> {
  return Object.assign({}, ...CONFIG_FEATURES.map((feature) => feature[member]))
}

/** Returns the entries, with each one that has `after` behind the setting of that name. */
function inOrder<Facts extends object>(definitions: Record<string, Facts>): [string, Facts][] {
  const entries = Object.entries(definitions)
  const placed = entries.filter(([, facts]) => 'after' in facts)
  const behind = (name: string) => placed.filter(([, facts]) => 'after' in facts && facts.after === name)
  return entries.flatMap((entry) => (placed.includes(entry) ? [] : [entry, ...behind(entry[0])]))
}
