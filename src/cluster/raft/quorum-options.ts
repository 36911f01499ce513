// Defines what a node gives to the driver of its quorum (quorum-driver.ts), and how the driver calls back.
import type { Crc32c } from '../../base/lib/crc32c.ts'
import type { Env } from '../../base/lib/env.ts'
import type { MetadataBatch } from '../metadata/image.ts'
import type { MetadataSnapshot } from '../metadata/snapshot-difference.ts'
import type { ClusterPlace } from './cluster-place.ts'
import type { ConnectToNode } from './connections-driver.ts'
import type { QuorumTimes } from './machine/quorum-node.ts'
import type { Endpoint, ReplicaKey } from './machine/replicas.ts'
import type { SnapshotTask } from './store/make-snapshot.ts'
import type { RecoveredMetadata } from './store/recovery.ts'

/** `leaderId` is -1 while the leader is unknown. */
export interface QuorumLeader {
  readonly epoch: number
  readonly leaderId: number
  readonly endpoints: readonly Endpoint[]
}

export interface QuorumDriverOptions {
  readonly env: Env
  readonly logDirectory: string
  readonly self: ReplicaKey
  readonly clusterId: string
  readonly crc32c: Crc32c
  /** This is null on a lone node, which is a quorum of its own. */
  readonly cluster: ClusterPlace | null
  /** The node's other files show an earlier run, so a missing log is a lost one. */
  readonly hasRunBefore?: boolean
  /** Gets each batch once, in offset order. If it throws, the node fails. */
  onCommitted(batch: MetadataBatch): void
  /**
   * A snapshot is the whole state as of its offset, and replaces all before. One may come at any time. If this function
   * returns a promise, nothing else is handed over until it resolves, except at the start.
   */
  onSnapshot(snapshot: MetadataSnapshot): unknown
  /**
   * This node leads only once this names it. Everything before its term is then handed over, and `endOffset` is where
   * the term begins.
   */
  onLeader(leader: QuorumLeader): void
  /** Inspects the recovered metadata before the quorum writes to the disk. If it rejects, so does the start. */
  onRecovered?(recovered: RecoveredMetadata): Promise<void>
  /**
   * This is called once, when this node has first handed over all that the leader has committed. If it throws, the node
   * fails.
   */
  onCurrent?(): void
  /** See `QuorumOptions`. It must know of all that has been handed over. */
  readonly leavingUntil?: () => number
  /** Reports a line for the node's log, and may be called often. */
  onProblem?(what: string): void
  /** A file was missing or damaged, and is mended from its copy. */
  onMended?(path: string): void
  /** The default opens a socket. */
  readonly connect?: ConnectToNode
  readonly times?: QuorumTimes
  readonly segmentBytesMax?: number
  /** A snapshot is made after this many bytes of log. */
  readonly snapshotLogBytes?: number
  /** Makes snapshots on another thread. By default they are made on this one, in small steps. */
  makeSnapshot?(task: SnapshotTask): Promise<boolean>
}
