// The core has what every part of a shard may use. A part's options pick the members that it needs, and a feature
// assembles its parts from all of it.
//
// Owner: the shard.

import { LIMITS } from '../../base/config/limits.ts'
import type { TopicSettings } from '../../base/config/topic-configs.ts'
import { NodeTime } from '../../base/lib/node-time.ts'
import { PatientDisk } from '../../base/lib/patient-disk.ts'
import { DescriptorHolds } from '../../base/memory/descriptor-holds.ts'
import { SliceTables } from '../../base/memory/slices.ts'
import { Counters, TotalCounters } from '../../base/observe/counters.ts'
import { Histograms, TickClock } from '../../base/observe/histograms.ts'
import { SleepFlags } from '../../base/ring/sleep.ts'
import { nameTable, uuidTable } from '../../base/wire/intern.ts'
import type { ImageView } from '../../cluster/metadata/image.ts'
import type { PartitionLog } from '../../storage/log/partition-log.ts'
import { type PartitionRoute, Routes } from '../../storage/shard-storage/routes.ts'
import { ShardChannels, type ShardChannelsOptions } from './cross-shard/shard-channels.ts'
import { BrokerRequests, type BrokerRequestsOptions, type BrokersPart } from './inter-broker/broker-requests.ts'
import { LeaseMemory } from './produce/lease-memory.ts'
import type { CoreOptions } from './shard-options.ts'
import { helperThreadsOf, ringsOf } from './shared-memory.ts'

export type ShardCore = Readonly<ReturnType<typeof createShardCore>>

/** These lead to parts that are built from the core, so no constructor may call them. */
export interface CoreHooks extends Pick<ShardChannelsOptions, 'onMessage'>, Pick<BrokerRequestsOptions, 'local'> {
  openLog: (route: PartitionRoute) => PartitionLog | null
  settingsOf: (topic: string) => TopicSettings
  /** Returns the time of the current tick. */
  nowMs: () => number
  /** Schedules a tick, unless one is running. */
  wake: () => void
  /**
   * Schedules a tick, also while one is running. It is the `wake` of a part that may get work after its turn in the
   * tick.
   */
  wakeAgain: () => void
  /** Reports a failure of the shard's disk. */
  onFailure: (error: Error) => void
}

export function createShardCore(
  options: CoreOptions,
  image: ImageView,
  { openLog, onMessage, local, ...hooks }: CoreHooks,
) {
  const { shardIndex, nodeId, shared, settings, native, log, links, arena, arenas, hasFollowers = false } = options
  const time = new NodeTime(options.env.clock, shared.time)
  const clock = time.stampingClock
  const routes = new Routes(shared.shards, openLog, options.directories?.ids, nodeId, settings.cluster === null)
  const holds = new DescriptorHolds(shared.descriptorHolds)
  const sleep = new SleepFlags(shared.sleep)
  const listenerName = settings['inter.broker.listener.name']
  const newBrokerRequests = (
    limits: Pick<BrokerRequestsOptions, 'timeoutMs' | 'idleMsMax' | 'onFailed'>,
  ): BrokersPart => new BrokerRequests({ ...hooks, ...limits, nodeId, image, listenerName, local, links, clock })
  return {
    shardIndex,
    nodeId,
    hasFollowers,
    settings,
    native,
    /** Its wall time is that of stamps. */
    clock,
    time,
    random: options.env.random,
    log,
    links,
    image,
    routes,
    arena,
    arenas,
    holds,
    sleep,
    ...hooks,
    shardsMax: shared.shards,
    disk: new PatientDisk(options.env),
    crc32c: native.crc32c,
    brokers: image.brokers,
    names: nameTable(LIMITS.internedNamesMax),
    topicIds: uuidTable(LIMITS.internedNamesMax),
    tables: new SliceTables(arena, arenas, holds),
    counters: new Counters(shared.counters, shardIndex),
    /** The counters of all threads together. */
    totals: new TotalCounters(shared.counters),
    histograms: new Histograms(shared.histograms, shardIndex),
    keySeed: new Uint32Array(shared.keySeed),
    tick: new TickClock(),
    helperThreads: helperThreadsOf(shared, shardIndex),
    lease: new LeaseMemory(shared.lease),
    channels: new ShardChannels({
      thread: shardIndex,
      ...ringsOf(shared, shardIndex),
      credits: shared.ringCredits,
      sleep,
      wake: options.wake,
      onMessage,
    }),
    brokerRequests: newBrokerRequests({}),
    /** The result has connections of its own, and the shard must drive it as a part. */
    newBrokerRequests,
    /**
     * Messages between shards carry this version, so that a receiver can tell when its metadata is older than the
     * sender's.
     */
    metadataVersion: () => image.version,
    onReadFailure: (error: Error) => log.error({ err: error }, 'a read from a segment failed'),
  }
}
