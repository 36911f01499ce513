// Defines millrace's own settings, which begin with `millrace.`. Those of security are in security/definitions.ts.
//
// Pure data.
import { COMPATIBILITY_LEVELS } from '../model/compatibility.ts'
import type { KeyFacts } from './values.ts'

export const MILLRACE_DEFINITIONS = {
  'millrace.shards': {
    type: 'INT',
    default: null,
    min: 1,
    max: 1024,
    documentation:
      'The maximum number of shards, the threads that serve connections and partitions. Defaults to the number of cores minus one, or fewer if memory, file descriptors or threads are short.',
  },
  'millrace.shards.gather.ms': {
    type: 'LONG',
    default: '60000',
    min: -1,
    documentation:
      'Shards begin as the load grows, and end after this many milliseconds in which fewer would have been enough. With -1, all shards run from the start, and partitions never move.',
  },
  'millrace.pin.threads': {
    type: 'BOOLEAN',
    default: 'false',
    documentation: 'Whether each shard is pinned to one CPU. Shards take separate physical cores first.',
  },
  'millrace.arena.bytes': {
    type: 'LONG',
    default: '268435456',
    min: 16_777_216,
    // Offsets into an arena are signed 32-bit words.
    max: 2_146_435_072,
    documentation:
      'The memory of a shard for requests, responses and recent batches, allocated on first use. If not set, it grows with `socket.request.max.bytes` and the journal size, and shrinks to fit the memory limit of the process.',
  },
  'millrace.journal.bytes': {
    type: 'LONG',
    default: '67108864',
    min: 1_048_576,
    documentation:
      'The initial size of the journal of a shard. If not set, it is at least eight times `message.max.bytes`, unless that would exceed 2 GB.',
  },
  'millrace.journal.bytes.max': {
    type: 'LONG',
    default: null,
    min: 1_048_576,
    documentation:
      'The size to which a journal may grow while many partitions are busy, so that their segments are fsynced less often. Defaults to eight times the initial size, or to no growth if `millrace.journal.bytes` is set.',
  },
  'millrace.write.once.bytes': {
    type: 'INT',
    default: null,
    min: 1,
    documentation:
      'A partition with at least this many bytes waiting writes them to its segment only, and the journal refers to them. If not set, it follows the speed of the disk: usually 1 MiB, and down to 30 KiB on a disk that is short of bandwidth.',
  },
  'millrace.stop.drains.max': {
    type: 'INT',
    default: '1000',
    min: -1,
    documentation:
      'With more recently written partitions than this, a clean shutdown leaves small amounts of records in the journals, which Apache Kafka cannot read. With -1, it always writes everything to segments.',
  },
  'millrace.io.uring.enable': {
    type: 'BOOLEAN',
    default: 'true',
    documentation:
      'Whether to use io_uring, where the kernel allows it, to fsync small appends and to batch receives and sends. Without it, threads do the fsyncs and each receive and send is a system call.',
  },
  'millrace.durability': {
    type: 'STRING',
    default: 'durable',
    values: ['durable', 'os'],
    documentation:
      'What acks=all guarantees. With `durable`, records are fsynced and survive a power cut. With `os`, they are in the page cache and survive a process crash, as in Kafka.',
  },
  'millrace.records.check': {
    type: 'STRING',
    default: 'full',
    values: ['full', 'header'],
    documentation:
      'Whether compressed batches are decompressed to validate their records, as in Kafka (`full`), or only batch headers are validated (`header`).',
  },
  'millrace.retention.hold.groups': {
    type: 'LIST',
    default: '',
    documentation:
      'Consumer groups that retention and compaction wait for. Records beyond their committed offsets are retained.',
  },
  'millrace.retention.hold.bytes': {
    type: 'LONG',
    default: '10737418240',
    min: 1,
    documentation:
      'The maximum bytes per partition, in whole segments, that are retained only for `millrace.retention.hold.groups`. Above it, the oldest records are deleted unread.',
  },
  'millrace.retention.hold.ms': {
    type: 'LONG',
    default: '604800000',
    min: 1,
    documentation:
      'The maximum time that records are retained only for `millrace.retention.hold.groups`. It restarts when the broker restarts.',
  },
  'millrace.retention.clock.jump.max.ms': {
    type: 'LONG',
    default: '3600000',
    min: 1,
    documentation:
      'Time-based retention ignores a clock jump larger than this, until the clock has run steadily for the length of the jump or for a day. The same holds for the time for which the node was down.',
  },
  'millrace.scrub.interval.ms': {
    type: 'LONG',
    default: '604800000',
    min: -1,
    documentation: 'How often each segment is read again to detect corruption. -1 disables scrubbing.',
  },
  'millrace.scrub.bytes.per.second.max': {
    type: 'LONG',
    default: '16777216',
    min: 65536,
    documentation: 'Throttles the scrubbing of each shard to this many bytes per second.',
  },
  'millrace.http.listener': {
    type: 'STRING',
    default: null,
    documentation:
      'The address of `/metrics`, `/healthz` and the console, as `host:port`. If not set, the node serves no HTTP.',
  },
  'millrace.http.token': {
    type: 'PASSWORD',
    default: null,
    documentation:
      'Bearer token for the console, 16 or more printable characters. Its holder acts as the node, in the schema registry too. If not set, a node that is not secured makes one for the console at each start, and prints it.',
  },
  'millrace.schema.registry.listener': {
    type: 'STRING',
    default: null,
    documentation: 'The address of the schema registry, as `host:port`. If not set, the broker has none.',
  },
  'millrace.schema.registry.compatibility': {
    type: 'STRING',
    default: 'BACKWARD',
    values: COMPATIBILITY_LEVELS,
    documentation:
      'The compatibility level of subjects, unless one is set through the registry. Give every broker the same.',
  },
  'millrace.first.request.timeout.ms': {
    type: 'INT',
    default: '30000',
    min: 1,
    documentation: 'The time for a new connection to log in. If you set it, it limits every first request.',
  },
  'millrace.request.progress.timeout.ms': {
    type: 'INT',
    default: '10000',
    min: 1,
    documentation:
      'A connection is closed if a partly received request neither completes nor grows by 4 KiB plus 1/64 of its size within each such interval.',
  },
  'millrace.connection.requests.max': {
    type: 'INT',
    default: '64',
    min: 1,
    max: 4096,
    documentation:
      'The maximum number of in-flight requests per connection. At the limit, the broker stops reading from the connection.',
  },
  'millrace.connection.request.bytes.max': {
    type: 'LONG',
    default: '33554432',
    min: 65_536,
    documentation:
      'The maximum memory of in-flight requests per connection. At the limit, the broker stops reading from the connection. A single request may be larger.',
  },
  'millrace.connection.output.bytes.max': {
    type: 'INT',
    default: '67108864',
    min: 1_048_576,
    documentation: 'The maximum bytes of unsent responses per connection. Above it, the connection is closed.',
  },
  'millrace.shard.output.bytes.max': {
    type: 'LONG',
    default: '536870912',
    min: 1_048_576,
    documentation: 'The maximum bytes of unsent responses per shard. Above it, the connection with the most is closed.',
  },
  'millrace.shard.request.bytes.max': {
    type: 'LONG',
    default: '536870912',
    min: 1_048_576,
    documentation:
      'The maximum memory of in-flight requests per shard. A request that exceeds it closes its connection.',
  },
  'millrace.rebalance.history.topic': {
    type: 'STRING',
    default: null,
    documentation: 'An existing topic to which the coordinator appends every completed rebalance, as JSON.',
  },
  'millrace.shard.group.bytes.max': {
    type: 'LONG',
    default: '268435456',
    min: 1_048_576,
    documentation:
      'The maximum memory of all shards together for groups, members and committed offsets. New ones are rejected at seven eighths of it, once their user has taken another 1/128.',
  },
  'millrace.shard.transaction.bytes.max': {
    type: 'LONG',
    default: '536870912',
    min: 1_048_576,
    documentation:
      'The maximum memory of all shards together for transactional ids. Each counts as 208 bytes and its name. New ids are rejected at seven eighths of it, once their user has taken another 1/128.',
  },
  'millrace.producers.max': {
    type: 'INT',
    default: '2000000',
    min: 100,
    documentation:
      'The number of idempotent and transactional producers that the node remembers. A producer counts once in each partition that it writes to. Beyond it, the user with the most loses those that have been idle for longest. The default is lower on a machine with little memory.',
  },
  'millrace.share.partition.open.records.max': {
    type: 'INT',
    default: '4000000',
    min: 10_000,
    max: 100_000_000,
    documentation:
      'The maximum number of records that wait or are in flight for one share group in one partition. A shard keeps twice as many in all.',
  },
  'millrace.shard.share.state.bytes.max': {
    type: 'LONG',
    default: '268435456',
    min: 1_048_576,
    documentation:
      'The maximum memory of all shards together for the states of share groups. New share partitions are rejected at seven eighths of it.',
  },
  'millrace.shard.index.bytes.max': {
    type: 'LONG',
    default: '134217728',
    min: 0,
    documentation:
      'The cache per shard for indexes of sealed segments, which take 1.5 MB per GB of 16 KB batches. Evicted indexes are read from disk again.',
  },
  'millrace.deletion.protected.default': {
    type: 'BOOLEAN',
    default: 'false',
    documentation:
      'Whether a new topic gets `millrace.deletion.protected=true`, unless it names that config or is internal. The active controller applies it.',
  },
  'millrace.metadata.ignore': {
    type: 'LIST',
    default: '',
    values: ['acls', 'tiering'],
    documentation:
      'Lets the node run although it does not enforce these parts of the metadata. With `acls`, a node without an authorizer runs, and every client may do everything. With `tiering`, a log directory of Apache Kafka opens without the records that only its remote tier has.',
  },
  // On a node with one shard, a topic took 7 KB of memory and a partition up to 1.7 KB. By those rates, the default
  // limits keep a thread within the heap of 4 GB that Node gives it on a machine with 16 GB.
  'millrace.metadata.topics.max': {
    type: 'INT',
    default: '200000',
    min: 1,
    documentation: 'The number of topics beyond which the controller refuses a new one. Internal topics are exempt.',
  },
  'millrace.metadata.partitions.max': {
    type: 'INT',
    default: '1000000',
    min: 1,
    documentation: 'The number of partitions in the cluster beyond which the controller refuses new ones.',
  },
  'millrace.metadata.bytes.max': {
    type: 'LONG',
    default: '67108864',
    min: 1,
    documentation:
      'The size beyond which the controller refuses more of one kind of metadata: ACLs, SCRAM users, quotas, the configs of topics, groups, brokers or subscriptions, or the state of growths or of mirrors. An entry counts with its strings and 64 bytes.',
  },
  'millrace.log.level': {
    type: 'STRING',
    default: 'info',
    values: ['trace', 'debug', 'info', 'warn', 'error', 'fatal'],
    documentation: 'The minimum level of log lines.',
  },
  'millrace.log.client.lines.max': {
    type: 'INT',
    default: '10',
    min: 1,
    documentation:
      'The maximum log lines about clients per second, level and thread. The rest are counted in one line.',
  },
} as const satisfies Readonly<Record<string, KeyFacts & { documentation: string }>>
