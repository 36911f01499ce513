// What millrace acts on: Kafka's settings by Kafka's names, and its own, which begin with `millrace.`.
//
// Pure data. Kafka's facts (type, bounds, default) come from kafka-keys.ts; a default stands here only where ours differs.
import { KAFKA_KEYS } from './kafka-keys.ts'
import type { KeyFacts, ValueOf } from './values.ts'

const KAFKA_DEFINITIONS = {
  'process.roles': {
    default: 'broker,controller',
    documentation: 'The roles of this node. A broker serves clients, controllers keep the metadata of the cluster.',
  },
  'node.id': { default: '1', documentation: 'The number of this node.' },
  'broker.id': { documentation: 'The older name of `node.id`.' },
  'broker.rack': { documentation: 'Where the node stands. Replicas of a partition are spread over racks.' },
  'broker.heartbeat.interval.ms': { documentation: 'How often a broker tells the active controller that it lives.' },
  'broker.session.timeout.ms': {
    documentation: 'A broker that was not heard of for this time leads nothing any more. Controllers decide by it.',
  },
  'initial.broker.registration.timeout.ms': {
    documentation: 'A start fails if no controller has taken the broker in after this time.',
  },
  'log.dir.failure.timeout.ms': {
    documentation: 'A broker ends if it could tell no controller for this time that a log directory has failed.',
  },
  'controller.quorum.voters': {
    documentation:
      'The controllers, as `id@host:port`, if they never change. The same on every node. If neither this nor `controller.quorum.bootstrap.servers` is set, no other node can join this one.',
  },
  'controller.quorum.bootstrap.servers': {
    documentation:
      'Addresses of controllers, as `host:port`, if the metadata log says which nodes are controllers. It replaces `controller.quorum.voters`.',
  },
  'controller.quorum.auto.join.enable': {
    documentation:
      'Whether a new controller asks for its vote by itself, if the metadata log says which nodes are controllers.',
  },
  'controller.quorum.election.timeout.ms': {
    documentation: 'A controller that finds no leader stands for election after this time, or up to twice as long.',
  },
  'controller.quorum.fetch.timeout.ms': {
    documentation: 'A controller that could not fetch metadata from the leader for this time looks for another leader.',
  },
  'controller.quorum.request.timeout.ms': {
    documentation: 'How long a node waits for the answer of a controller before it asks again.',
  },
  'metadata.log.dir': {
    documentation:
      'The directory of the metadata log. If not set, the first of `log.dirs`. It gets partitions only if `log.dirs` names it too.',
  },
  'metadata.log.segment.bytes': { documentation: 'The size at which a new segment of the metadata log is begun.' },
  'metadata.log.max.record.bytes.between.snapshots': {
    documentation: 'After so much metadata log a snapshot takes its place.',
  },
  listeners: { default: 'PLAINTEXT://127.0.0.1:9092', documentation: 'Addresses to listen on, as `NAME://host:port`.' },
  'advertised.listeners': {
    documentation: 'Addresses that clients are told to connect to. If not set, these are the `listeners`.',
  },
  'listener.security.protocol.map': {
    documentation: 'The protocol of each listener name. Only PLAINTEXT is there yet.',
  },
  'inter.broker.listener.name': { documentation: 'The listener that brokers use to reach each other.' },
  'security.inter.broker.protocol': {
    documentation: 'The protocol that names this listener if `inter.broker.listener.name` is not set.',
  },
  'controller.listener.names': {
    default: '',
    documentation: 'The listeners that only controllers have. A broker names that of its controllers.',
  },
  'log.dir': { default: 'millrace-data', documentation: 'The data directory, if `log.dirs` is not set.' },
  'log.dirs': {
    documentation:
      'The data directories. A new partition goes where the fewest are. The broker ends if the first fails.',
  },
  'num.partitions': { documentation: 'Partitions of a new topic whose creator gives no number.' },
  'default.replication.factor': { documentation: 'Replicas of a new partition whose creator gives no number.' },
  'min.insync.replicas': {
    documentation:
      'Replicas that must have a batch before acks=all is answered. A partition with fewer replicas needs all of them.',
  },
  'replica.lag.time.max.ms': {
    documentation: 'A replica that has lacked records of its leader for this time is no longer in sync.',
  },
  'auto.leader.rebalance.enable': {
    documentation:
      'Whether the first replica of a partition gets the leadership back when it is in sync again. Controllers decide it.',
  },
  'leader.imbalance.check.interval.seconds': {
    documentation: 'The time between two looks at who leads instead of it.',
  },
  'unclean.leader.election.interval.ms': {
    documentation:
      'How long a partition without a leader waits for a replica that may lack records, if `unclean.leader.election.enable` allows that.',
  },
  'auto.create.topics.enable': {
    documentation: 'Whether a topic is created when a client asks for it and it does not exist.',
  },
  'delete.topic.enable': { documentation: 'Whether clients may delete topics.' },
  'message.max.bytes': { documentation: 'The largest record batch that is accepted.' },
  'socket.request.max.bytes': { documentation: 'The largest request. A longer one closes its connection.' },
  'max.connections': {
    default: '65536',
    documentation:
      'Connections at a time, and no more than file descriptors allow. Further ones are closed at once. Kafka has no limit.',
  },
  'max.connections.per.ip': {
    default: '32768',
    documentation: 'Connections at a time from one address. Further ones are closed at once. Kafka has no limit.',
  },
  'max.connections.per.ip.overrides': {
    documentation: 'The same limit for single addresses, as a list of `host:count`.',
  },
  'max.connection.creation.rate': {
    default: '10000',
    documentation: 'Connections accepted per second. Further ones wait in the backlog. Kafka has no limit.',
  },
  'connections.max.idle.ms': { documentation: 'A connection without traffic is closed after this time.' },
  'log.segment.bytes': { documentation: 'The size at which a new segment is begun.' },
  'log.index.interval.bytes': { documentation: 'Bytes of log between two entries of the offset index.' },
  'log.index.size.max.bytes': { documentation: 'The largest index of a segment.' },
  'log.roll.ms': { documentation: 'The age at which a new segment is begun.' },
  'log.roll.hours': { documentation: 'The same in hours, if `log.roll.ms` is not set.' },
  'log.roll.jitter.ms': {
    documentation:
      'The most time by which a new segment is begun earlier, at random, so that not all are begun at once.',
  },
  'log.roll.jitter.hours': { documentation: 'The same in hours, if `log.roll.jitter.ms` is not set.' },
  'log.flush.interval.messages': {
    documentation: 'A partition with `millrace.durability=os` is synced after this many records.',
  },
  'log.flush.interval.ms': { documentation: 'A partition with `millrace.durability=os` is synced after this time.' },
  'log.flush.scheduler.interval.ms': { documentation: 'The same, if `log.flush.interval.ms` is not set.' },
  'log.message.timestamp.type': {
    documentation: 'Whether records keep the time of their producer or get the time of their append.',
  },
  'log.message.timestamp.before.max.ms': { documentation: 'How far in the past the timestamp of a record may be.' },
  'log.message.timestamp.after.max.ms': { documentation: 'How far in the future the timestamp of a record may be.' },
  'log.initial.task.delay.ms': {
    documentation: 'The time from the start of the broker to its first search for segments to delete.',
  },
  'log.retention.check.interval.ms': { documentation: 'The time between two searches for segments to delete.' },
  'log.retention.ms': { documentation: 'Records are kept for at least this time; -1 keeps them for ever.' },
  'log.retention.minutes': { documentation: 'The same in minutes, if `log.retention.ms` is not set.' },
  'log.retention.hours': { documentation: 'The same in hours, if neither of the others is set.' },
  'log.retention.bytes': {
    documentation: 'The size beyond which a partition loses its oldest segments; -1 is no limit.',
  },
  'log.cleanup.policy': { documentation: 'What happens to old segments: `delete`, `compact`, or both.' },
  'log.cleaner.enable': { documentation: 'Whether topics whose policy is `compact` are compacted.' },
  'log.cleaner.threads': {
    documentation: 'The most threads that compact logs. They run only while there is a log to compact.',
  },
  'log.cleaner.backoff.ms': {
    documentation: 'The time to the next search for logs to compact when a search found none.',
  },
  'log.cleaner.dedupe.buffer.size': {
    documentation: 'Memory for the keys of logs that are being compacted, all threads together: 24 bytes a key.',
  },
  'log.cleaner.io.buffer.load.factor': { documentation: 'How full the memory for keys may get before a pass ends.' },
  'log.cleaner.io.buffer.size': { documentation: 'Memory for reading and writing during compaction.' },
  'log.cleaner.io.max.bytes.per.second': {
    documentation: 'The most bytes that compaction reads and writes per second.',
  },
  'log.cleaner.min.cleanable.ratio': { documentation: 'The share of a log that must be dirty before it is compacted.' },
  'log.cleaner.min.compaction.lag.ms': {
    documentation: 'A record stays for at least this time before compaction may remove it.',
  },
  'log.cleaner.max.compaction.lag.ms': {
    documentation: 'A log with dirty records is compacted after this time at the latest.',
  },
  'log.cleaner.delete.retention.ms': { documentation: 'How long compaction keeps tombstones.' },
  'producer.id.expiration.ms': {
    documentation: 'An idempotent producer is forgotten after this time without a write.',
  },
  'compression.type': {
    documentation: 'The codec that batches are stored with; `producer` keeps the codec of their producer.',
  },
  'compression.gzip.level': { documentation: 'The gzip level when the broker itself compresses.' },
  'compression.zstd.level': { documentation: 'The zstd level when the broker itself compresses.' },
  'fetch.max.bytes': { documentation: 'The most bytes of records in the answer to one fetch.' },
  'replica.fetch.response.max.bytes': { documentation: 'The most bytes of records that a follower asks for at once.' },
  'replica.fetch.max.bytes': { documentation: 'The same for each partition.' },
  'replica.fetch.wait.max.ms': {
    default: '100',
    documentation:
      'How long a leader lets a follower wait for new records. A partition whose leader changes may wait as long for its followers. Kafka has 500.',
  },
  'replica.fetch.backoff.ms': {
    documentation: 'How long a follower pauses after an error. If only metadata is late, it begins with 5 ms.',
  },
  'replica.selector.class': {
    documentation:
      'Which replica serves consumers. With `org.apache.kafka.common.replica.RackAwareReplicaSelector`, one in the rack that the consumer names (`client.rack`), if it is in sync. If not set, the leader.',
  },
  'replica.socket.timeout.ms': { documentation: 'How long another broker may take for an answer.' },
  'max.incremental.fetch.session.cache.slots': { documentation: 'Incremental fetch sessions at a time.' },
  'group.min.session.timeout.ms': { documentation: 'The shortest session timeout that a member may ask for.' },
  'group.max.session.timeout.ms': { documentation: 'The longest session timeout that a member may ask for.' },
  'group.initial.rebalance.delay.ms': {
    documentation: 'How long the first members of an empty group wait for others.',
  },
  'group.max.size': { documentation: 'The most members of a group.' },
  'offset.metadata.max.bytes': { documentation: 'The longest text that a client may commit with an offset.' },
  'offsets.retention.minutes': { documentation: 'How long the offsets of a group without members are kept.' },
  'offsets.retention.check.interval.ms': {
    documentation: 'The time between two searches for offsets that have expired.',
  },
  'offsets.commit.timeout.ms': {
    documentation: 'How long a coordinator waits for other replicas to have what a group commits.',
  },
  'offsets.load.buffer.size': {
    documentation: 'Bytes of committed offsets that a starting coordinator reads at once.',
  },
  'offsets.topic.num.partitions': {
    documentation: 'Partitions of the topic of committed offsets. Do not change it once the topic exists.',
  },
  'offsets.topic.replication.factor': {
    documentation:
      'Replicas of the topic of committed offsets. It is made when there are so many brokers. If not set, a single node makes one replica.',
  },
  'offsets.topic.segment.bytes': { documentation: 'The segment size of the topic of committed offsets.' },
  'transaction.max.timeout.ms': { documentation: 'The longest time that a producer may ask for its transactions.' },
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': {
    documentation: 'The time between two searches for transactions that take too long. They are aborted.',
  },
  'transactional.id.expiration.ms': { documentation: 'How long a transactional id is kept that nobody uses.' },
  'transaction.remove.expired.transaction.cleanup.interval.ms': {
    documentation: 'The time between two searches for transactional ids that have expired.',
  },
  'transaction.two.phase.commit.enable': {
    documentation: 'Whether a producer may ask for transactions that only it can end, and no timeout.',
  },
  'transaction.state.log.load.buffer.size': {
    documentation: 'Bytes of the state of transactions that a starting coordinator reads at once.',
  },
  'transaction.state.log.num.partitions': {
    documentation: 'Partitions of the topic with the state of transactions. Do not change it once the topic exists.',
  },
  'transaction.state.log.replication.factor': {
    documentation:
      'Replicas of the topic with the state of transactions. It is made when there are so many brokers. If not set, a single node makes one replica.',
  },
  'transaction.state.log.min.isr': {
    documentation:
      'How many replicas of the state of transactions must be in sync for a transaction to go on. If not set, one on a single node.',
  },
  'transaction.state.log.segment.bytes': {
    documentation: 'The segment size of the topic with the state of transactions.',
  },
} as const satisfies Readonly<Partial<Record<keyof typeof KAFKA_KEYS, { default?: string; documentation: string }>>>

const MILLRACE_DEFINITIONS = {
  'millrace.shards': {
    type: 'INT',
    default: null,
    min: 1,
    max: 1024,
    documentation:
      'Threads that serve connections and partitions. If not set, one per core but one, or fewer if memory or descriptors are short.',
  },
  'millrace.shards.gather.ms': {
    type: 'LONG',
    default: '60000',
    min: -1,
    documentation:
      'The first partitions begin on one shard, where a light load costs least, and spread as the load grows. They gather again when the shards have had little to do for so many milliseconds. -1: partitions are spread from the start, and stay where they are.',
  },
  'millrace.pin.threads': {
    type: 'BOOLEAN',
    default: 'false',
    documentation: 'Whether each shard is pinned to one core.',
  },
  'millrace.arena.bytes': {
    type: 'LONG',
    default: '268435456',
    min: 16_777_216,
    // Offsets into an arena are signed 32-bit words.
    max: 2_146_435_072,
    documentation:
      'Memory of a shard for requests, answers and recent batches, taken as it is used. If not set, it grows with `socket.request.max.bytes` and the journal, and shrinks to fit the memory of the process.',
  },
  'millrace.journal.bytes': {
    type: 'LONG',
    default: '67108864',
    min: 1_048_576,
    documentation:
      'Size of the journal of a shard, until it grows. If not set, at least eight times `message.max.bytes`.',
  },
  'millrace.journal.bytes.max': {
    type: 'LONG',
    default: null,
    min: 1_048_576,
    documentation:
      'The journal of a shard grows up to this size while many partitions are busy, so that their segments are synced less often. If not set, eight times its size; but a journal whose `millrace.journal.bytes` is set does not grow.',
  },
  'millrace.stop.drains.max': {
    type: 'INT',
    default: '1000',
    min: -1,
    documentation:
      'With more partitions than this, a stop leaves small remainders in the journals, which Apache Kafka does not read; -1 never does.',
  },
  'millrace.io.uring.enable': {
    type: 'BOOLEAN',
    default: 'true',
    documentation:
      'Whether io_uring syncs small appends and sends to many connections at once, where the kernel allows it. Without it, threads and one system call for each connection do that.',
  },
  'millrace.durability': {
    type: 'STRING',
    default: 'durable',
    values: ['durable', 'os'],
    documentation:
      'What acks=all promises: `durable` that records survive a power cut, `os` that they survive the process, as in Kafka.',
  },
  'millrace.records.check': {
    type: 'STRING',
    default: 'full',
    values: ['full', 'header'],
    documentation:
      'Whether compressed batches are opened and their records checked, as in Kafka (`full`), or only their headers (`header`).',
  },
  'millrace.retention.hold.groups': {
    type: 'LIST',
    default: '',
    documentation: 'Consumer groups that retention and compaction wait for. Records that they have not read are kept.',
  },
  'millrace.retention.hold.bytes': {
    type: 'LONG',
    default: '10737418240',
    min: 1,
    documentation:
      'The most bytes of a partition that are kept only for these groups, in whole segments. Beyond it the oldest are deleted unread.',
  },
  'millrace.retention.hold.ms': {
    type: 'LONG',
    default: '604800000',
    min: 1,
    documentation:
      'The longest time that something is kept only for these groups. It begins anew when the broker starts.',
  },
  'millrace.retention.clock.jump.max.ms': {
    type: 'LONG',
    default: '3600000',
    min: 1,
    documentation:
      'A clock that jumps by more than this makes no record old until it has run evenly for as long as it jumped, or for a day.',
  },
  'millrace.scrub.interval.ms': {
    type: 'LONG',
    default: '604800000',
    min: -1,
    documentation: 'Each sealed segment is read again once in this time, to find damage by the disk; -1 for never.',
  },
  'millrace.scrub.bytes.per.second.max': {
    type: 'LONG',
    default: '16777216',
    min: 65536,
    documentation: 'The most bytes per second that a shard reads to find such damage.',
  },
  'millrace.http.listener': {
    type: 'STRING',
    default: null,
    documentation: 'Address of `/metrics`, `/healthz` and the console, as `host:port`. If not set, there is none.',
  },
  'millrace.http.token': {
    type: 'PASSWORD',
    default: null,
    documentation:
      'Who has it may change things in the console, and see them where it is not open to all. 16 printable characters or more.',
  },
  'millrace.first.request.timeout.ms': {
    type: 'INT',
    default: '30000',
    min: 1,
    documentation: 'A new connection is closed if it sends no valid request in this time.',
  },
  'millrace.request.progress.timeout.ms': {
    type: 'INT',
    default: '10000',
    min: 1,
    documentation:
      'Once a request has begun, 4 KiB and a 64th of it, or its end, must arrive within each such time. Otherwise its connection is closed.',
  },
  'millrace.connection.requests.max': {
    type: 'INT',
    default: '64',
    min: 1,
    max: 4096,
    documentation: 'Unanswered requests of a connection. With this many, the broker reads no more from it.',
  },
  'millrace.connection.request.bytes.max': {
    type: 'LONG',
    default: '33554432',
    min: 65_536,
    documentation: 'The same limit in bytes of memory. A single request may be longer.',
  },
  'millrace.connection.output.bytes.max': {
    type: 'INT',
    default: '67108864',
    min: 1_048_576,
    documentation: 'Bytes of answers that a connection has not read yet. With more, it is closed.',
  },
  'millrace.shard.output.bytes.max': {
    type: 'LONG',
    default: '536870912',
    min: 1_048_576,
    documentation:
      'The same limit for all connections of a shard together. With more, the connection that has most is closed.',
  },
  'millrace.shard.request.bytes.max': {
    type: 'LONG',
    default: '536870912',
    min: 1_048_576,
    documentation: 'Memory of all unanswered requests of a shard. With more, their connections are closed.',
  },
  'millrace.shard.group.bytes.max': {
    type: 'LONG',
    default: '268435456',
    min: 1_048_576,
    documentation:
      'Memory of the groups of a shard, members and committed offsets. The last eighth is not given to new ones.',
  },
  'millrace.shard.transaction.bytes.max': {
    type: 'LONG',
    default: '536870912',
    min: 1_048_576,
    documentation:
      'Memory of the transactional ids of a shard, 250 MB for a million. The last eighth is not given to new ones.',
  },
  'millrace.shard.index.bytes.max': {
    type: 'LONG',
    default: '134217728',
    min: 0,
    documentation:
      'Memory of a shard for the indexes of sealed segments: 1.5 MB per GB of 16 KB batches. Other indexes are read from disk again.',
  },
  'millrace.metadata.ignore': {
    type: 'LIST',
    default: '',
    values: ['acls', 'tiering'],
    documentation:
      'Lets the node run though the metadata has these. With `acls` every client may do everything. With `tiering` the records in the remote tier are given up: Kafka deletes them later.',
  },
  'millrace.log.level': {
    type: 'STRING',
    default: 'info',
    values: ['trace', 'debug', 'info', 'warn', 'error', 'fatal'],
    documentation: 'The least important log lines that are written.',
  },
  'millrace.log.client.lines.max': {
    type: 'INT',
    default: '10',
    min: 1,
    documentation:
      'Log lines per second and level that a thread writes about what clients do. Further ones are counted in one line.',
  },
} as const satisfies Readonly<Record<string, KeyFacts & { documentation: string }>>

type KafkaName = keyof typeof KAFKA_DEFINITIONS
type MillraceName = keyof typeof MILLRACE_DEFINITIONS
export type SettingName = KafkaName | MillraceName

export interface Definition extends KeyFacts {
  readonly name: SettingName
  readonly documentation: string
}

type Merged<Theirs, Ours> = Omit<Theirs, keyof Ours> & Ours

type FactsOf<Name extends SettingName> = Name extends KafkaName
  ? Merged<(typeof KAFKA_KEYS)[Name], (typeof KAFKA_DEFINITIONS)[Name]>
  : Name extends MillraceName
    ? (typeof MILLRACE_DEFINITIONS)[Name]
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
  ...Object.entries(MILLRACE_DEFINITIONS).map(([name, facts]): [string, Definition] => {
    return [name, { name: name as MillraceName, ...facts }]
  }),
])
