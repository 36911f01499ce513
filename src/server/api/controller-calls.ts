// Serves the calls of base/model/controller-calls.ts, and those of features. Runs on the control thread of the active
// controller.
import { Operation } from '../../base/model/acl.ts'
import type { ControllerCall, ControllerOutcome } from '../../base/model/controller-calls.ts'
import {
  COMMIT_BARRIER,
  ENSURE_SECRET,
  LOG_OUT,
  NOTE_DELETION,
  NOTE_LOSS,
  type NotedLoss,
} from '../../base/model/controller-calls.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { refusalOf } from '../../cluster/controller/limits/unstorable-error.ts'
import { NotLeaderError } from '../../cluster/raft/proposals.ts'
import type { HandledByController } from './api-feature.ts'
import type { ControlContext, OwnContext } from './define-api.ts'
import { isLike, serveJsonCall } from './json-shapes.ts'
import { serveLogOut } from './log-out.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'

export const MALFORMED: ApiError = { code: ErrorCode.InvalidRequest, message: 'The call is malformed.' }

export function atController<Argument>(
  call: ControllerCall<Argument>,
  serve: NoInfer<HandledByController<ControlContext, Argument>['serve']>,
): HandledByController<ControlContext, Argument> {
  return { call, serve }
}

const commitBarrier = atController(COMMIT_BARRIER, async (_, context) => {
  const barrier = await context.submit('commit-barrier', {})
  return barrier.error ?? { endOffset: barrier.endOffset }
})

export const ensureSecret: HandledByController<OwnContext, Record<string, never>> = {
  call: ENSURE_SECRET,
  serve: (_, { submit, newUuid }) => submit('ensure-decoy-key', { key: newUuid() }),
}

export const noteLoss: HandledByController<OwnContext, NotedLoss> = {
  call: NOTE_LOSS,
  serve: (loss, { submit }) => submit('note-loss', loss),
}

const noteDeletion = atController(NOTE_DELETION, (deletion, { submit }) => submit('note-deletion', deletion))

/** The call is `{ method, argument }`, and the response a `ControllerOutcome`. */
export function serveControllerCall(bytes: Uint8Array, context: ControlContext): Promise<Uint8Array> {
  return serveJsonCall(bytes, controllerCallsOf(context.features), (handler, argument) =>
    outcomeOf(handler, argument, context),
  )
}

export function controllerCallsOf(features: ControlContext['features']): HandledByController<ControlContext>[] {
  return [
    commitBarrier,
    ensureSecret,
    noteLoss,
    noteDeletion,
    atController(LOG_OUT, serveLogOut),
    ...features.flatMap(({ controllerCalls = [] }) => controllerCalls),
  ]
}

async function outcomeOf(
  { call, serve }: HandledByController<ControlContext>,
  argument: unknown,
  context: ControlContext,
): Promise<ControllerOutcome> {
  if (!isLike(argument, call.example, call.optional)) return { error: MALFORMED }
  if (call.needs !== null && !isClusterAllowed(context, call.needs)) return { error: clusterDenied }
  try {
    const served = await serve(argument, context)
    return served !== null && 'code' in served ? { error: served } : { result: true, ...served }
  } catch (error) {
    // A broker may reach a standby controller, and repeats its call. A user's call comes in an envelope, which fails.
    if (!(error instanceof NotLeaderError) || call.needs !== Operation.ClusterAction) return { error: refusalOf(error) }
    return { error: { code: ErrorCode.NotController, message: error.message } }
  }
}
