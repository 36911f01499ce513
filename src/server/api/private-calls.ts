// Serves the calls of base/model/private-calls.ts, and those of features. Runs on the control thread.

import { ErrorCode } from '../../base/model/error-codes.ts'
import type { BrokerCall, CallOutcome } from '../../base/model/private-calls.ts'
import {
  ACCEPT_LOSSES,
  CHECK_SEALS,
  DESCRIBE_DAMAGE,
  DESCRIBE_HIDDEN,
  DESCRIBE_LINKS,
  DESCRIBE_RELOCATIONS,
  DESCRIBE_RIGHTS,
  DESCRIBE_SHARDS,
  DESCRIBE_TRAFFIC,
  DESCRIBE_VERDICTS,
  NO_RELOCATIONS,
  SEES_ALL_TRANSACTIONS,
} from '../../base/model/private-calls.ts'
import type { HandledByBroker } from './api-feature.ts'
import { checkSeals } from './dead-letter-rights.ts'
import type { ControlContext } from './define-api.ts'
import { describeHidden, seesAllTransactions } from './hidden-resources.ts'
import { isLike, serveJsonCall } from './json-shapes.ts'
import { describeRights } from './own-rights.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'
import { describeTraffic } from './topic-traffic.ts'
import { describeVerdicts } from './verdicts.ts'

export function atBroker<Argument, Result>(
  call: BrokerCall<Argument, Result>,
  serve: NoInfer<HandledByBroker<ControlContext, Argument, Result>['serve']>,
): HandledByBroker<ControlContext, Argument, Result> {
  return { call, serve }
}

const OWN_CALLS = [
  atBroker(DESCRIBE_DAMAGE, ({ isComplete }, context) => context.damage(isComplete)),
  atBroker(ACCEPT_LOSSES, ({ losses }, context) => context.acceptLosses(losses)),
  atBroker(CHECK_SEALS, async ({ letters }, { image }) => checkSeals(letters, image)),
  atBroker(DESCRIBE_HIDDEN, async (_, context) => describeHidden(context)),
  atBroker(SEES_ALL_TRANSACTIONS, async (_, context) => seesAllTransactions(context)),
  atBroker(DESCRIBE_LINKS, (_, context) => context.links()),
  atBroker(DESCRIBE_TRAFFIC, (_, context) => describeTraffic(context)),
  atBroker(DESCRIBE_SHARDS, async (_, context) => {
    const load = context.load()
    if (load === null) throw new Error('this node is not a broker')
    return { startedAtMs: load.startedAtMs, atMs: load.atMs, threads: context.shardTimes() }
  }),
  atBroker(DESCRIBE_VERDICTS, (_, context) => describeVerdicts(context)),
  atBroker(DESCRIBE_RELOCATIONS, async (_, { relocations, strays, nodeId }) => {
    const report = (await relocations?.report()) ?? { ...NO_RELOCATIONS, nodeId }
    return { ...report, warnings: [...report.warnings, ...((await strays?.warnings()) ?? [])] }
  }),
  atBroker(DESCRIBE_RIGHTS, async (query, context) => describeRights(query, context)),
]

/** The call is `{ method, argument }`, and the response a `CallOutcome`. */
export function servePrivateCall(bytes: Uint8Array, context: ControlContext): Promise<Uint8Array> {
  return serveJsonCall(bytes, brokerCallsOf(context.features), (handler, argument) =>
    outcomeOf(handler, argument, context),
  )
}

export function brokerCallsOf(features: ControlContext['features']): HandledByBroker<ControlContext>[] {
  return [...OWN_CALLS, ...features.flatMap(({ brokerCalls = [] }) => brokerCalls)]
}

async function outcomeOf(
  { call, serve }: HandledByBroker<ControlContext>,
  argument: unknown,
  context: ControlContext,
): Promise<CallOutcome<unknown>> {
  if (call.needs !== null && !isClusterAllowed(context, call.needs)) return { error: clusterDenied }
  if (!isLike(argument, call.example, call.optional)) return refusal(`the argument of ${call.method} is malformed`)
  try {
    return { result: await serve(argument, context) }
  } catch (error) {
    return refusal((error as Error).message)
  }
}

function refusal(message: string) {
  return { error: { code: ErrorCode.InvalidRequest, message } }
}
