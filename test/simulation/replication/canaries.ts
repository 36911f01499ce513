// Bugs that the simulation must find, each injected in place of the right code. Those with a KAFKA number are bugs that
// Apache Kafka had.

import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import type { FetchRequest } from '../../../src/base/wire/generated/01-fetch.ts'
import type { PartitionChangeRecord } from '../../../src/base/wire/generated/metadata-records.ts'
import { listOf } from '../../../src/base/wire/rows.ts'
import { Controller } from '../../../src/cluster/controller/controller.ts'
import { BrokersImage } from '../../../src/cluster/metadata/brokers.ts'
import { TopicsImage } from '../../../src/cluster/metadata/topics.ts'
import { HighWatermarkTracker } from '../../../src/cluster/replication/high-watermark.ts'
import { IsrTracker, type ProposedMember } from '../../../src/cluster/replication/isr-tracker.ts'
import { LeaderEpochs } from '../../../src/cluster/replication/leader-epochs.ts'
import type { Partition } from '../../../src/cluster/replication/partition.ts'
import { PartitionReads } from '../../../src/server/shard/fetch/partition-reads.ts'
import { Appends } from '../../../src/server/shard/produce/appends.ts'
import { EmptyPartitions } from '../../../src/server/shard/replica/empty-partitions.ts'
import { FetchedPartitions } from '../../../src/server/shard/replica/fetched-partitions.ts'
import { FollowedPartition } from '../../../src/server/shard/replica/followed-partition.ts'
import { IsrChanges } from '../../../src/server/shard/replica/isr-changes.ts'
import { PartitionResponses } from '../../../src/server/shard/replica/partition-responses.ts'
import { LogProgress } from '../../../src/storage/log/log-progress.ts'
import { LogWaits } from '../../../src/storage/log/log-waits.ts'
import { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { ProducerState } from '../../../src/storage/log/producers/producer-state.ts'
import { LogManager } from '../../../src/storage/shard-storage/log-manager.ts'
import type { Canary } from '../canary.ts'
import { around, replaceMethod, together } from '../replace-method.ts'
import { type Climate, type TopicPlan, UNDISTURBED } from './climate.ts'

const LACKS_COMMITTED = /is in sync and lacks \d+ committed batches/
const DIVERGES = /has another batch at \d+, where one is committed/

const TOPIC: TopicPlan = {
  partitionCount: 1,
  replicationFactor: 3,
  inSyncMin: 2,
  isDurable: true,
  isUncleanAllowed: false,
}
const THREE: Partial<Climate> = { brokerCount: 3, topics: [TOPIC], hasElr: false, silentMs: 0 }
const ELIGIBLE: Partial<Climate> = { ...THREE, hasElr: true, disturbances: ['power-cut', 'kill', 'restart', 'divide'] }
const ONE_NEEDED: Partial<Climate> = { ...THREE, topics: [{ ...TOPIC, inSyncMin: 1 }] }

/** Leaders change so often that followers have records which the next leader lacks. */
const RESTLESS: Partial<Climate> = {
  ...ONE_NEEDED,
  delayMsMax: 50,
  diskMsMax: 1,
  metadataMsMax: 300,
  loss: 0,
  batchesAtOnce: 3,
  calmMsMax: 300,
  producerCount: 3,
  produceMsMax: 60,
  disturbances: ['restart', 'elect-preferred', 'elect-preferred', 'kill'],
}
/** Leaders die as soon as they are elected. */
const FRAGILE: Partial<Climate> = {
  ...RESTLESS,
  fragility: 0.7,
  disturbances: ['kill', 'divide', 'elect-preferred'],
  metadataMsMax: 20,
}

/** Combines the undo functions of several replacements. */
const all =
  (...undo: (() => void)[]) =>
  () => {
    for (const each of undo) each()
  }

/**
 * `change` returns the command that the controller gets instead. `around` installs a replacement while the controller
 * decides.
 */
function replaceCommand(
  name: string,
  change: (controller: Controller, command: never) => unknown,
  around: () => () => void = () => () => undefined,
): () => void {
  return replaceMethod(
    Controller.prototype,
    'execute',
    (original: Controller['execute']) =>
      function (this: Controller, type: never, command: never, nowMs: number) {
        if (type !== name) return original.call(this, type, command, nowMs)
        const changed = change(this, command) as never
        const undo = around()
        try {
          return original.call(this, type, changed, nowMs)
        } finally {
          undo()
        }
      },
  )
}

const unchanged = (_controller: Controller, command: never) => command

export const CANARIES: Readonly<Record<string, Canary<Climate>>> = {
  'the high watermark passes replicas that were proposed for the ISR': {
    breaks: LACKS_COMMITTED,
    climate: ONE_NEEDED,
    install: () => replaceMethod(IsrTracker.prototype, 'joining', () => () => []),
  },
  'a new log does not wait for a replica that was proposed while the partition had none': {
    breaks: LACKS_COMMITTED,
    // Each partition has one first record, which must come while a proposal is in flight.
    climate: {
      ...ONE_NEEDED,
      brokerCount: 2,
      topics: [{ ...TOPIC, partitionCount: 8, replicationFactor: 2, inSyncMin: 1 }],
      silentMs: 2000,
      produceMsMax: 1000,
      calmMsMax: 1000,
      metadataMsMax: 300,
      disturbances: ['kill'],
    },
    install: () => replaceMethod(IsrChanges.prototype, 'resumeProposal', () => () => undefined),
  },
  'a follower without a log is not woken by the first record': {
    breaks: /an undisturbed cluster keeps its ISRs/,
    climate: { ...THREE, ...UNDISTURBED, silentMs: 500 },
    install: () => replaceMethod(EmptyPartitions.prototype, 'onLed', () => () => undefined),
  },
  'a leaving replica stops counting before the controller has confirmed the shrink': {
    breaks: LACKS_COMMITTED,
    climate: ONE_NEEDED,
    install: () => {
      const proposals = new WeakMap<IsrTracker, readonly ProposedMember[]>()
      return all(
        replaceMethod(
          IsrTracker.prototype,
          'propose',
          (original: IsrTracker['propose']) =>
            function (this: IsrTracker, ...given: Parameters<IsrTracker['propose']>) {
              const members = original.apply(this, given)
              if (members !== null) proposals.set(this, members)
              return members
            },
        ),
        around(HighWatermarkTracker.prototype, 'joining', (original, partition: Partition, replicas) => {
          const members = proposals.get(partition.isr!)
          proposals.delete(partition.isr!)
          if (members === undefined || replicas.length > 0) return original(replicas)
          const staying = members.map(({ brokerId }) => brokerId)
          return partition.isrCommitted(staying, 1)
        }),
      )
    },
  },
  'a leader does not compare epochs before it gives records': {
    breaks: DIVERGES,
    install: () => replaceMethod(LeaderEpochs.prototype, 'divergence', () => () => null),
  },
  'a follower fetches the next records before its fsync': {
    breaks: LACKS_COMMITTED,
    install: () => replaceMethod(FollowedPartition.prototype, 'isSafe', () => () => true),
  },
  'a leader counts records that its own disk may lose': {
    breaks: LACKS_COMMITTED,
    install: () =>
      replaceMethod(
        LogProgress.prototype,
        'promisedOffset',
        () =>
          function (this: LogProgress) {
            return this.endOffset
          },
      ),
  },
  'eligible replicas are ignored: another one is elected': {
    breaks: LACKS_COMMITTED,
    climate: ELIGIBLE,
    install: () =>
      replaceMethod(
        TopicsImage.prototype,
        'changePartition',
        (original: TopicsImage['changePartition']) =>
          function (this: TopicsImage, record: PartitionChangeRecord) {
            const partition = this.byId(record.topicId)!.partitions[record.partitionId]!
            const eligible = record.eligibleLeaderReplicas ?? partition.eligibleLeaderReplicas
            const other = partition.replicas.find((id) => !eligible.includes(id) && !partition.isr.includes(id))
            if (record.leader !== -1 || other === undefined) return original.call(this, record)
            return original.call(this, { ...record, leader: other, isr: [other] })
          },
      ),
  },
  'a replica joins the ISR before it has reached the current epoch (KAFKA-7128)': {
    breaks: LACKS_COMMITTED,
    climate: { ...FRAGILE, brokerCount: 4, topics: [{ ...TOPIC, replicationFactor: 4, inSyncMin: 1 }] },
    install: () => replaceMethod(LeaderEpochs.prototype, 'latestStartOffset', () => () => 0),
  },
  'a new leader does not note where its epoch begins (KAFKA-7415)': {
    breaks: DIVERGES,
    climate: FRAGILE,
    install: () => replaceMethod(PartitionLog.prototype, 'beginEpoch', () => () => false),
  },
  'a follower takes the high watermark before it has truncated its log (KAFKA-14704)': {
    breaks: DIVERGES,
    install: () =>
      around(PartitionResponses.prototype, 'apply', (apply, _, partition: FollowedPartition, data, block) => {
        if (data.divergingEpoch.epoch >= 0) partition.openLog?.partition.onLeaderHighWatermark(data.highWatermark)
        apply(partition, data, block)
      }),
  },
  'a broker that is fenced, or stops, joins the ISR (KAFKA-13916)': {
    breaks: /joins the ISR, and does not serve/,
    climate: { ...ONE_NEEDED, metadataMsMax: 300 },
    install: () =>
      all(
        replaceMethod(IsrChanges.prototype, 'mayJoin', () => () => true),
        replaceCommand('alter-partition', unchanged, () =>
          replaceMethod(
            BrokersImage.prototype,
            'get',
            (original: BrokersImage['get']) =>
              function (this: BrokersImage, id: number) {
                const broker = original.call(this, id)
                return broker === undefined ? undefined : { ...broker, fenced: false, inControlledShutdown: false }
              },
          ),
        ),
      ),
  },
  'records are committed while the ISR is too small (KAFKA-15583)': {
    breaks: /is eligible and lacks/,
    climate: ELIGIBLE,
    install: () =>
      replaceMethod(
        HighWatermarkTracker.prototype,
        'requireInSync',
        (original: HighWatermarkTracker['requireInSync']) =>
          function (this: HighWatermarkTracker) {
            return original.call(this, 1)
          },
      ),
  },
  'the high watermark stands still when the ISR shrinks (KAFKA-13091)': {
    breaks: /the high watermark .* could have moved before/,
    install: () =>
      replaceMethod(
        HighWatermarkTracker.prototype,
        'isrCommitted',
        (original: HighWatermarkTracker['isrCommitted']) =>
          function (this: HighWatermarkTracker, ...given: Parameters<HighWatermarkTracker['isrCommitted']>) {
            const { highWatermark } = this
            original.apply(this, given)
            this.highWatermark = highWatermark
            return false
          },
      ),
  },
  'a fully truncated log keeps its high watermark (KAFKA-9491, KAFKA-7414)': {
    breaks: /is committed, and the log begins at/,
    climate: { ...THREE, disturbances: ['delete-records', 'delete-records', 'divide', 'kill'] },
    install: () => replaceMethod(HighWatermarkTracker.prototype, 'learnCommitted', () => () => false),
  },
  'a leader counts the offset of a follower whose log has diverged (KAFKA-13141)': {
    breaks: LACKS_COMMITTED,
    hint: 697_315_811,
    climate: RESTLESS,
    install: () =>
      replaceMethod(
        PartitionReads.prototype,
        'read',
        (original: PartitionReads['read']) =>
          function (this: PartitionReads, ...given: Parameters<PartitionReads['read']>) {
            const result = original.apply(this, given)
            const [route, { replicaId, fetchOffset }, , { divergingEpoch }] = given
            if (divergingEpoch >= 0) route!.log!.partition.onReplicaFetched(replicaId, fetchOffset)
            return result
          },
      ),
  },
  'a broker that comes back goes on leading in its old epoch (KAFKA-18106)': {
    breaks: LACKS_COMMITTED,
    install: () =>
      replaceCommand('register-broker', unchanged, () =>
        replaceMethod(TopicsImage.prototype, 'all', () => () => [].values()),
      ),
  },
  'an unclean shutdown is taken for a clean one': {
    breaks: /is eligible and lacks/,
    climate: { ...ELIGIBLE, topics: [{ ...TOPIC, isDurable: false }] },
    install: () =>
      replaceCommand('register-broker', ({ image }, command: { readonly brokerId: number }) => {
        return { ...command, unprovenTopics: [], previousBrokerEpoch: image.brokers.get(command.brokerId)?.epoch ?? -1 }
      }),
  },
  'producers are not told that another broker leads': {
    breaks: /was acknowledged, and is lost/,
    climate: RESTLESS,
    // Two guards tell them, and either is enough.
    install: () =>
      together(
        replaceMethod(LogWaits.prototype, 'dismissProducers', () => () => undefined),
        around(Appends.prototype, 'acknowledge', (_original, appends, append) =>
          appends.complete(append, ErrorCode.None),
        ),
      ),
  },
  'a truncation leaves the producer state as it was (KAFKA-12153)': {
    breaks: /was acknowledged, and is lost/,
    climate: RESTLESS,
    install: () =>
      replaceMethod(
        PartitionLog.prototype,
        'truncateTo',
        (original: PartitionLog['truncateTo']) =>
          function (this: PartitionLog, ...[offset, segment]: Parameters<PartitionLog['truncateTo']>) {
            return original.call(this, offset, segment, this.producers)
          },
      ),
  },
  'recovery takes everything that is on the disk for committed': {
    breaks: /follows, and knows of \d+ before a leader does/,
    install: () =>
      replaceMethod(
        LogManager.prototype,
        'open',
        (original: LogManager['open']) =>
          function (this: LogManager, ...[route, state]: Parameters<LogManager['open']>) {
            return original.call(this, route, state, state.endOffset)
          },
      ),
  },
  'a follower does not learn of producers': {
    breaks: /is there twice/,
    climate: RESTLESS,
    install: () =>
      replaceMethod(
        PartitionLog.prototype,
        'trackProducers',
        (original: PartitionLog['trackProducers']) =>
          function (this: PartitionLog) {
            return this.partition.isLeader ? original.call(this) : new ProducerState()
          },
      ),
  },
  'a partition that is led here for a moment is removed from its fetch session for ever': {
    breaks: /partitions are healthy.* has the replicas .*, and in sync/,
    hint: 697_315_911,
    // The others keep the session open.
    climate: { ...RESTLESS, topics: [{ ...TOPIC, partitionCount: 3 }], disturbances: ['pause', 'elect-preferred'] },
    install: () => {
      const gone = new WeakMap<FetchedPartitions, FollowedPartition[]>()
      return all(
        around(FetchedPartitions.prototype, 'remove', (original, partitions, partition) => {
          original(partition)
          gone.set(partitions, [...(gone.get(partitions) ?? []), partition])
        }),
        // The request that lists the partition again also removes it.
        around(FetchedPartitions.prototype, 'fill', (original, partitions, request: FetchRequest, ...rest) => {
          original(request, ...rest)
          const listed = listOf(request.topics).flatMap((topic) => listOf(topic.partitions))
          const isListed = ({ route }: FollowedPartition) => listed.some((row) => row.partition === route.partition)
          const left = gone.get(partitions) ?? []
          gone.set(
            partitions,
            left.filter((each) => !isListed(each)),
          )
          for (const { route } of left.filter(isListed)) {
            const topic = request.forgottenTopicsData.add()
            topic.topicId = route.topic.image.topicId
            topic.partitions.push(route.partition)
          }
        }),
      )
    },
  },
}
