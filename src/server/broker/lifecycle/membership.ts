// How this node joins its cluster as a broker, and leaves it. A single node uses its own controller
// (lone-membership.ts). Any other node sends requests to the active controller (cluster-membership.ts).
import type { DamageMark } from '../../../base/model/damage.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { QuorumLeader } from '../../../cluster/raft/quorum-options.ts'
import type { IsrChange } from '../../../cluster/replication/isr-tracker.ts'
import type { ControlPlane } from '../control/control-plane.ts'
import type { Forwarding } from '../control/forwarding.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import type { IsrRequester } from './alter-partition-manager.ts'
import type { NodeLinks } from './node-links.ts'
import type { Assignment } from './replica-placement.ts'

/** `join`, `prepare`, `serve` and `leave` are called in this order. */
export interface Membership {
  /** Null on a single node, which handles the controller's requests itself. */
  readonly forwarding: Forwarding | null
  /** Null on a single node, and before `join`. */
  readonly links: NodeLinks | null
  /**
   * Resolves when the broker is registered, and the image has everything that was committed before the registration.
   */
  join(plane: Pick<ControlPlane, 'image' | 'current' | 'quorum'>, directories: DataDirectories): Promise<void>
  /** Called before the shards start. Resolves when the image has the changes that they need not receive one by one. */
  prepare(): Promise<void>
  /** Called when clients can connect. Resolves when the broker is unfenced. */
  serve(): Promise<void>
  /** Controlled shutdown. Resolves when nothing depends on this broker any more. */
  leave(): Promise<void>
  /** Stops without notifying the controller. */
  close(): void
  /**
   * Fails the node, and returns true from then on, once the image has a later process's registration under this
   * broker's id.
   */
  endIfReplaced(): boolean
  onLeader(leader: QuorumLeader): void
  /** Every thread has the metadata up to and including `offset`. */
  onApplied(offset: number): void
  /**
   * Requests ISR changes for partitions that `shard` leads. The shard gets the response, unless newer metadata arrives
   * first.
   */
  alterIsr(changes: readonly IsrChange[], shard: IsrRequester): void
  /** Has the controller mark replicas as damaged, or remove their marks. The metadata shows the result. */
  markDamaged(marks: readonly DamageMark[]): void
  /** Like `markDamaged`, but resolves only when the metadata has the marks. */
  fenceDamaged(marks: readonly DamageMark[]): Promise<void>
  /** Resolves when the metadata has the replicas in those directories, or has them no more on this broker. */
  place(assignments: readonly Assignment[]): Promise<void>
  /** The log directory `lost` has failed. `left` are the directories that are still online. */
  onDirectoryLost(lost: Uuid, left: readonly Uuid[]): void
  /** The disk has run out of space for records, or has space again. */
  onDisk(isFull: boolean): void
  onSlowBroker(brokerId: number): void
}
