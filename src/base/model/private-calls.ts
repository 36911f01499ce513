// Defines the calls that millrace's tools make to one broker, beyond Kafka's protocol. Each travels as JSON in one
// tagged field of a DescribeProducers request without topics, to which any other broker responds with no result.

import type { DamageReport, LossAcceptance, LossRefusal } from './damage.ts'
import type { RefusedProducer, TopicGrowth, TopicUser } from './growth.ts'
import type { LinkReport } from './links.ts'

export interface PrivateCalls {
  describeDamage: { argument: { readonly isComplete: boolean }; result: DamageReport }
  acceptLosses: { argument: { readonly losses: readonly LossAcceptance[] }; result: readonly LossRefusal[] }
  /** Without names it describes all grown topics. Those that the caller may not describe are left out. */
  describeGrowths: { argument: { readonly topics: readonly string[] }; result: readonly TopicGrowth[] }
  describeRefusedProducers: { argument: { readonly topic: string }; result: readonly RefusedProducer[] }
  describeLinks: { argument: Record<string, never>; result: LinkReport }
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
