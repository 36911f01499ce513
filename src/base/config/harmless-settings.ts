// Apache Kafka's settings that millrace does not act on and may ignore: no record, committed offset or access depends
// on them.
//
// Pure data. Each of Kafka's settings is in exactly one of definitions.ts, protective-settings.ts and this file; a test
// checks that.
// docs/settings.md shows this list.

export interface HarmlessSettings {
  /** A name that ends with `*` matches every name with that prefix. */
  readonly names: readonly string[]
  readonly reason: string
}

export const HARMLESS_SETTINGS: readonly HarmlessSettings[] = [
  {
    names: [
      'security.providers',
      'ssl.keymanager.algorithm',
      'ssl.protocol',
      'ssl.provider',
      'ssl.secure.random.implementation',
      'ssl.trustmanager.algorithm',
    ],
    reason:
      "They choose among Java's implementations. millrace uses OpenSSL, with the versions of `ssl.enabled.protocols`.",
  },
  {
    names: ['sasl.kerberos.*'],
    reason: 'They apply to GSSAPI, and GSSAPI prevents startup.',
  },
  {
    names: ['sasl.oauthbearer.assertion.*'],
    reason: 'They apply to the jwt-bearer grant, and a login that needs it prevents startup.',
  },
  {
    names: [
      'sasl.login.connect.timeout.ms',
      'sasl.login.read.timeout.ms',
      'sasl.login.refresh.*',
      'sasl.login.retry.*',
      'sasl.oauthbearer.jwks.endpoint.retry.*',
    ],
    reason: 'They time the requests to an identity provider. millrace has its own values.',
  },
  {
    names: ['sasl.oauthbearer.allow.unverified.*'],
    reason: 'They apply to a listener without an expected issuer or audience, and such a listener prevents startup.',
  },
  {
    names: ['sasl.oauthbearer.scope.claim.name'],
    reason: 'It names the scopes of a token, and no ACL depends on them.',
  },
  {
    names: ['early.start.listeners'],
    reason: 'Controller listeners always start early, and the others once the metadata is current.',
  },
  {
    names: [
      'remote.fetch.*',
      'remote.list.*',
      'remote.log.index.*',
      'remote.log.manager.copier.*',
      'remote.log.manager.copy.quota.*',
      'remote.log.manager.expiration.*',
      'remote.log.manager.fetch.quota.*',
      'remote.log.manager.follower.*',
      'remote.log.manager.task.retry.*',
      'remote.log.manager.thread.pool.size',
      'remote.log.metadata.*',
      'remote.log.reader.*',
      'remote.log.storage.manager.*',
      'follower.fetch.last.tiered.offset.enable',
    ],
    reason: "They tune Kafka's tiering and its plugins. millrace has its own store, cache and manifests.",
  },
  {
    names: ['group.share.assignors', 'group.share.dlq.manager.class.name', 'group.share.persister.class.name'],
    reason:
      'They name Java classes. Share groups have the assignor `simple`, and their state and dead letters are always stored.',
  },
  {
    names: ['group.coordinator.rebalance.protocols'],
    reason: 'The feature `group.version` decides whether the consumer protocol is served.',
  },
  {
    names: ['replication.quota.window.*', 'alter.log.dirs.replication.quota.window.*'],
    reason: 'They shape the throttling of replicas. They do not control access to records.',
  },
  {
    names: [
      'background.threads',
      'num.io.threads',
      'num.network.threads',
      'num.recovery.threads.per.data.dir',
      'num.replica.alter.log.dirs.threads',
      'num.replica.fetchers',
      'group.coordinator.append.linger.ms',
      'group.coordinator.background.threads',
      'group.coordinator.cached.buffer.max.bytes',
      'group.coordinator.threads',
      'group.consumer.assignor.offload.enable',
      'group.share.assignor.offload.enable',
      'group.streams.assignor.offload.enable',
      'share.coordinator.append.linger.ms',
      'share.coordinator.cached.buffer.max.bytes',
      'share.coordinator.threads',
      'queued.max.*',
      'delete.records.purgatory.*',
      'fetch.purgatory.*',
      'share.fetch.purgatory.*',
      'producer.purgatory.*',
      'socket.listen.backlog.size',
      'socket.receive.buffer.bytes',
      'socket.send.buffer.bytes',
      'replica.socket.receive.buffer.bytes',
      'replica.fetch.min.bytes',
      'controller.quorum.append.linger.ms',
      'controller.quorum.fetch.max.bytes',
      'controller.quorum.fetch.snapshot.max.bytes',
      'max.request.partition.size.limit',
    ],
    reason: "They size Kafka's threads, queues, buffers and batches. millrace has its own limits.",
  },
  {
    names: [
      'add.partitions.to.txn.retry.*',
      'controller.quorum.election.backoff.max.ms',
      'controller.quorum.retry.backoff.ms',
      'controller.socket.timeout.ms',
      'producer.id.expiration.check.interval.ms',
      'request.timeout.ms',
      'server.max.startup.time.ms',
      'socket.connection.setup.*',
    ],
    reason: 'They set timeouts, backoffs and check intervals. millrace has its own values.',
  },
  {
    names: [
      'log.flush.offset.checkpoint.interval.ms',
      'log.flush.start.offset.checkpoint.interval.ms',
      'replica.high.watermark.checkpoint.interval.ms',
    ],
    reason: 'They set how often Kafka writes its checkpoint files. millrace recovers from its journals.',
  },
  {
    names: [
      'metadata.log.max.snapshot.interval.ms',
      'metadata.log.segment.ms',
      'metadata.max.*',
      'internal.metadata.*',
    ],
    reason:
      'They schedule the snapshots and the retention of the metadata log. No part of it is deleted before a snapshot covers it.',
  },
  {
    names: [
      'compression.lz4.level',
      'offsets.topic.compression.codec',
      'share.coordinator.state.topic.compression.codec',
      'log.preallocate',
    ],
    reason: 'They change the disk space that records take, and not the records.',
  },
  {
    names: ['log.segment.delete.delay.ms'],
    reason: 'It lets reads of a deleted segment finish. In millrace, those reads keep its files open.',
  },
  {
    names: ['controlled.shutdown.enable', 'transaction.partition.verification.enable'],
    reason: 'They can disable a safeguard that is always enabled in millrace.',
  },
  {
    names: ['unstable.api.versions.enable', 'unstable.feature.versions.enable'],
    reason: 'They allow unreleased versions. A feature level that millrace does not know prevents startup.',
  },
  {
    names: ['kafka.metrics.*', 'metric.reporters', 'metrics.*', 'controller.performance.*'],
    reason: "They configure Kafka's metrics. millrace serves its own at `/metrics`.",
  },
]

const PATTERNS = HARMLESS_SETTINGS.flatMap(({ names }) => names)
const NAMES = new Set(PATTERNS)
const PREFIXES = PATTERNS.filter((pattern) => pattern.endsWith('*')).map((pattern) => pattern.slice(0, -1))

export function isHarmlessSetting(name: string): boolean {
  return NAMES.has(name) || PREFIXES.some((prefix) => name.startsWith(prefix))
}
