// Assembles a shard's parts for replication, as a leader and as a follower. A single node has none of them.
import { balanceSettings } from '../../../cluster/metadata/balance-state.ts'
import { BrokenLinks } from '../../../cluster/replication/broken-links.ts'
import type { IsrChangeResponse } from '../../../cluster/replication/isr-tracker.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { ShardCore } from '../shard-core.ts'
import type { ShardOptions } from '../shard-options.ts'
import { CopyThrottle } from './copy-throttle.ts'
import { DamageFences } from './damage-fences.ts'
import { EmptyPartitions } from './empty-partitions.ts'
import type { FollowedLogs } from './follower-changes.ts'
import { Handovers } from './handovers.ts'
import { IsrChanges } from './isr-changes.ts'
import { LowWatermarkWaits } from './low-watermark-waits.ts'
import { PeerProbes } from './peer-probes.ts'
import { ReplicaFetcherManager } from './replica-fetcher-manager.ts'
import { ReplicationThrottles } from './replication-throttles.ts'
import { SlowReplicas } from './slow-replicas.ts'

/**
 * Probes have their own connections, so that they never wait behind another request. A login across the globe takes
 * about 2 s.
 */
const PROBE_LIMITS = { timeoutMs: 5000, idleMsMax: 1000 }

type ReplicationHooks = Pick<
  ShardOptions,
  'alterIsr' | 'onSlowBroker' | 'markDamaged' | 'onLateFollower' | 'onFetchFailure' | 'noteDeletion'
>

const ignore = () => undefined

export type Replication = Readonly<ReturnType<typeof assembleReplication>>

export function assembleReplication(
  core: ShardCore,
  logs: FollowedLogs,
  openLogs: () => Iterable<PartitionLog>,
  hooks: ReplicationHooks,
) {
  const { alterIsr = ignore, markDamaged = ignore } = hooks
  const { onSlowBroker = ignore, onLateFollower = ignore, onFetchFailure = ignore } = hooks
  const { nodeId, image, links, settings } = core
  const brokenLinks = new BrokenLinks()
  // Like a slow follower, one with a broken link leaves an ISR early only if the balancer may act.
  const isCutOff = (replica: number) => {
    if (!brokenLinks.has(replica, nodeId)) return false
    const { mode, paused } = balanceSettings(image, settings)
    return mode === 'auto' && paused !== 'all'
  }
  const throttles = new ReplicationThrottles(core)
  const copies = new CopyThrottle(core, throttles)
  const peerRequests = core.newBrokerRequests({
    ...PROBE_LIMITS,
    onFailed: (id, why) => peers.onConnectionFailed(id, why),
  })
  const peers: PeerProbes = new PeerProbes(peerRequests, core.clock, onLateFollower)
  const isrChanges = new IsrChanges({ ...core, lagMsMax: settings['replica.lag.time.max.ms'], isCutOff, alterIsr })
  const handovers = new Handovers({ ...core, brokenLinks, isrChanges, openLogs })
  const emptyPartitions = new EmptyPartitions({ ...core, ...logs, isrChanges })
  return {
    /** This broker has become the leader of the log, or its ISR was updated. */
    onLed(log: PartitionLog): void {
      emptyPartitions.onLed(log)
      isrChanges.onLed(log)
      handovers.onLed(log)
    },
    onIsrAltered(responses: readonly IsrChangeResponse[]): void {
      emptyPartitions.onResponses(responses)
      isrChanges.onResponses(responses)
    },
    isrChanges,
    handovers,
    emptyPartitions,
    throttles,
    copies,
    peerRequests,
    peers,
    slowReplicas: new SlowReplicas({ ...core, peers, throttles, brokenLinks, onSlowBroker }),
    fences: new DamageFences({ ...core, markDamaged }),
    lowWatermarkWaits: new LowWatermarkWaits({ ...core, wake: core.wakeAgain, noteDeletion: hooks.noteDeletion }),
    /** Null without connections to other brokers. */
    followers:
      links === undefined
        ? null
        : new ReplicaFetcherManager({ ...core, ...logs, links, throttles, copies, onFetchFailure }),
  }
}
