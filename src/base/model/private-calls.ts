// Defines the calls that millrace's tools make to one broker, beyond Kafka's protocol. Each travels as JSON in one
// tagged field of a DescribeProducers request without topics, to which any other broker responds with no result.

import type { RefusedProducer, TopicGrowth, TopicUser } from '../../features/growth/model/growth.ts'
import type { DamageReport, LossAcceptance, LossRefusal } from './damage.ts'
import type { LinkReport } from './links.ts'

export interface PrivateCalls {
  describeDamage: { argument: { readonly isComplete: boolean }; result: DamageReport }
  acceptLosses: { argument: { readonly losses: readonly LossAcceptance[] }; result: readonly LossRefusal[] }
  /** Without names it describes all grown topics. Those that the caller may not describe are left out. */
  describeGrowths: { argument: { readonly topics: readonly string[] }; result: readonly TopicGrowth[] }
  describeRefusedProducers: { argument: { readonly topic: string }; result: readonly RefusedProducer[] }
  describeLinks: { argument: Record<string, never>; result: LinkReport }
  describeRelocations: { argument: Record<string, never>; result: RelocationReport }
  describeTopicUsers: { argument: { readonly topic: string }; result: readonly TopicUser[] }
}

export type PrivateMethod = keyof PrivateCalls
export type ArgumentOf<Method extends PrivateMethod> = PrivateCalls[Method]['argument']
export type ResultOfCall<Method extends PrivateMethod> = PrivateCalls[Method]['result']

/** A broker responds with neither a result nor an error if it does not know the method. */
export interface CallOutcome<Method extends PrivateMethod = PrivateMethod> {
  readonly result?: ResultOfCall<Method>
  readonly error?: { readonly code: number; readonly message: string }
}

/** A replica on its way to another log directory of its broker. */
export interface RelocationState {
  readonly topic: string
  readonly partition: number
  /** The path of the log directory that it goes to. */
  readonly to: string
  /** A broker copies one replica at a time, and the others are `queued`. */
  readonly state: 'queued' | 'copying' | 'waiting'
  /** What a `waiting` one waits for. */
  readonly reason: string | null
  readonly copiedBytes: number
  /** How many offsets the copy lacks; -1 while that is unknown. */
  readonly offsetLag: number
}

export interface FailedRelocation {
  readonly topic: string
  readonly partition: number
  readonly to: string
  readonly reason: string
}

export interface RelocationReport {
  readonly nodeId: number
  /** The one in progress comes first. A long queue is cut short. */
  readonly relocations: readonly RelocationState[]
  readonly count: number
  /** The latest failures. A new request for a replica removes its entry. */
  readonly failures: readonly FailedRelocation[]
  /** The start has found partition directories that it does not serve. */
  readonly warnings: readonly string[]
}

export const NO_RELOCATIONS: Omit<RelocationReport, 'nodeId'> = {
  relocations: [],
  count: 0,
  failures: [],
  warnings: [],
}
