// Defines the state that travels with a topic to another cluster: what a feature keeps about a topic beside its
// configs, and without which a copy of the topic would be wrong.
//
// It is one member of the JSON that describes the topic, on the wire and in a store. Whoever copies topics passes it on
// without knowing it, through services/transfer/travelling.ts. On a node, the feature also has `describeTravelling`,
// `ApiFeature.travelling` and `FeatureRules.arrivalRecords`.

import type { Client } from '../client.ts'

/** Sends a request to any broker of a cluster. */
export type CallAnyBroker = <Response>(send: (broker: Client) => Promise<Response>) => Promise<Response>

export interface DescribedTopic {
  readonly name: string
  readonly topicId: string
  readonly partitions: number
}

/** A copy gets a new state, or cannot follow its source for the reason. */
export type Followed<State> = { readonly state: State } | { readonly obstacle: string }

export interface Restoration {
  readonly client: Client
  readonly topic: string
  /** The topic has its records at their old offsets, gets them from a client, or comes back empty. */
  readonly records: 'kept' | 'copied' | 'none'
  /** Repeats a request while the cluster is not ready for it. */
  retry(attempt: () => Promise<void>): Promise<void>
}

export interface TravellingState<State = unknown> {
  /** The name of the member is a stored format. */
  readonly member: string
  /**
   * Compares topics of the source, which has these numbers of partitions, with the local copies of the same names. The
   * result lacks those whose state is right.
   */
  follow(
    source: CallAnyBroker,
    local: Client,
    partitionCounts: ReadonlyMap<string, number>,
  ): Promise<Map<string, Followed<State>>>
  /** Resolves to the states of those topics that have one, by name. Rejects if a state does not fit its topic. */
  read(client: Client, topics: readonly DescribedTopic[]): Promise<Map<string, State>>
  /** Merges versions that were written at different times, the oldest first, for a topic with that many partitions. */
  merge(versions: readonly (State | undefined)[], partitionCount: number): State | null
  restore(state: State, restoration: Restoration): Promise<void>
}
