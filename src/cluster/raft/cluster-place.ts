// Describes a node's place in its cluster, as its settings give it. Plain data.
import type { Endpoint, Voter } from './machine/replicas.ts'

export interface ClusterPlace {
  /** The voters of `controller.quorum.voters`; null if records name the voters. */
  readonly staticVoters: readonly Voter[] | null
  /** The servers of `controller.quorum.bootstrap.servers`, which are asked for the leader. */
  readonly bootstrap: readonly Endpoint[]
  /** The addresses of this node's controller. It is empty on a node that is only a broker. */
  readonly endpoints: readonly Endpoint[]
  /** The node has the controller role. */
  readonly isVoter: boolean
  /** The node has the broker role. */
  readonly isBroker?: boolean
  /** The node's settings name no other controller. */
  readonly isSoleController?: boolean
  /** The setting `controller.quorum.auto.join.enable`. */
  readonly joinsByItself?: boolean
}
