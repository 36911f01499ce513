// Reads and changes the stored state of grown topics. features/growth/README.md explains the terms.
import {
  type ControllerCalls,
  type ControllerMethod,
  controllerCall,
  readOutcome,
} from '../../../base/model/controller-calls.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { configsOf } from '../../../client/admin/configs.ts'
import { callBroker } from '../../../client/admin/private-calls.ts'
import { incrementalAlterConfigs } from '../../../client/apis.ts'
import { type Client, RefusedError } from '../../../client/client.ts'
import type { TopicGrowth } from '../model/growth.ts'

export const STRAYS_CONFIG = 'millrace.growth.strays'

/** A topic that has grown with its keys in order. */
export type GrownTopic = TopicGrowth & { readonly growth: NonNullable<TopicGrowth['growth']> }

/** Resolves to those of the topics that have grown, or to all such topics for null. Apache Kafka has none. */
export async function grownTopicsAt(broker: Client, topics: readonly string[] | null): Promise<GrownTopic[]> {
  return (await growthsAt(broker, topics)).filter((each): each is GrownTopic => each.growth !== null)
}

/** This also has the compacted topics whose first growth is still hidden. */
export async function growthsAt(broker: Client, topics: readonly string[] | null): Promise<TopicGrowth[]> {
  if (topics?.length === 0) return []
  const described = await callBroker(broker, 'describeGrowths', { topics: topics ?? [] })
  return described?.filter(({ growth, comingGrowth }) => growth !== null || comingGrowth !== undefined) ?? []
}

/** It resolves to false if the user may not see the topic's configs. */
export async function acceptsStrays(broker: Client, topic: string): Promise<boolean> {
  const [result] = await configsOf(broker, [{ topic }], [STRAYS_CONFIG])
  return result?.configs.some(({ name, value }) => name === STRAYS_CONFIG && value === 'accept') ?? false
}

/** Rejects with a `RefusedError` unless the controller has carried the call out. */
export async function callController<Method extends ControllerMethod>(
  broker: Client,
  method: Method,
  argument: ControllerCalls[Method],
): Promise<void> {
  const { callResult } = await broker.request(incrementalAlterConfigs, controllerCall(method, argument))
  const { result, error } = readOutcome(callResult)
  if (error !== undefined) throw new RefusedError(error.code, error.message)
  if (result === undefined) {
    const message = 'the active controller is of Apache Kafka, or of a release of millrace before 0.4.0'
    throw new RefusedError(ErrorCode.UnsupportedVersion, message)
  }
}
