// Assembles a shard's parts for replication, as a leader and as a follower. A single node has none of them.
import type { IsrChangeResponse } from '../../../cluster/replication/isr-tracker.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { ShardCore } from '../shard-core.ts'
import type { ShardOptions } from '../shard-options.ts'
import { CopyThrottle } from './copy-throttle.ts'
import { DamageFences } from './damage-fences.ts'
import { EmptyPartitions } from './empty-partitions.ts'
import type { FollowedLogs } from './follower-changes.ts'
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

export type Replication = Readonly<ReturnType<typeof assembleReplication>>

export function assembleReplication(
  core: ShardCore,
  logs: FollowedLogs,
  alterIsr: ShardOptions['alterIsr'] = () => undefined,
  onSlowBroker: ShardOptions['onSlowBroker'] = () => undefined,
  markDamaged: ShardOptions['markDamaged'] = () => undefined,
) {
  const { links, settings } = core
  const throttles = new ReplicationThrottles(core)
  const copies = new CopyThrottle(core, throttles)
  const peerRequests = core.newBrokerRequests(PROBE_LIMITS)
  const peers = new PeerProbes(peerRequests, core.clock)
  const isrChanges = new IsrChanges({ ...core, lagMsMax: settings['replica.lag.time.max.ms'], alterIsr })
  const emptyPartitions = new EmptyPartitions({ ...core, ...logs, isrChanges })
  return {
    /** This broker has become the leader of the log, or its ISR was updated. */
    onLed(log: PartitionLog): void {
      emptyPartitions.onLed(log)
      isrChanges.onLed(log)
    },
    onIsrAltered(responses: readonly IsrChangeResponse[]): void {
      emptyPartitions.onResponses(responses)
      isrChanges.onResponses(responses)
    },
    isrChanges,
    emptyPartitions,
    throttles,
    copies,
    peerRequests,
    peers,
    slowReplicas: new SlowReplicas({ ...core, peers, throttles, onSlowBroker }),
    fences: new DamageFences({ ...core, markDamaged }),
    lowWatermarkWaits: new LowWatermarkWaits({ ...core, wake: core.wakeAgain }),
    /** Null without connections to other brokers. */
    followers: links === undefined ? null : new ReplicaFetcherManager({ ...core, ...logs, links, throttles, copies }),
  }
}
