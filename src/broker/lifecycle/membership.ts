// How this node becomes a broker of its cluster, and leaves it. A node that is a cluster of its own has its own controller decide
// (lone-membership.ts); any other asks the active one (cluster-membership.ts).
import type { Uuid } from '../../model/uuid.ts'
import type { QuorumLeader } from '../../raft/quorum-driver.ts'
import type { IsrChange } from '../../replication/isr-tracker.ts'
import type { ControlPlane } from '../control/control-plane.ts'
import type { Forwarding } from '../control/forwarding.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import type { IsrAsker } from './alter-partition-manager.ts'

/** `join`, `prepare`, `serve` and `leave` in this order. */
export interface Membership {
  /** Null: this node answers for itself what only the active controller can do. */
  readonly forwarding: Forwarding | null
  /** Resolves when the controllers know this broker, and the image has all that was committed before. */
  join(plane: Pick<ControlPlane, 'image' | 'current' | 'quorum'>, directories: DataDirectories): Promise<void>
  /** The shards are about to start. Resolves when metadata has the changes that they need not hear of one by one. */
  prepare(): Promise<void>
  /** Clients can connect. Resolves when they are sent to this broker. */
  serve(): Promise<void>
  /** Resolves when nothing depends on this broker any more. */
  leave(): Promise<void>
  /** Tells nobody. */
  close(): void
  /** Fails the node, and returns true from then on, once the image has a later process's registration under this broker's id. */
  endIfReplaced(): boolean
  onLeader(leader: QuorumLeader): void
  /** Every thread has the metadata up to and including `offset`. */
  onApplied(offset: number): void
  /** Other replicas are to be in sync, of partitions that `shard` leads. It is told of the answer, unless newer metadata comes first. */
  alterIsr(changes: readonly IsrChange[], shard: IsrAsker): void
  /** A log directory has failed, and those are left. */
  onDirectoryLost(lost: Uuid, left: readonly Uuid[]): void
  /** Records are refused for want of room, or taken again. */
  onDisk(isFull: boolean): void
}
