// Serves the calls of base/model/private-calls.ts. Runs on the control thread.
import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { ArgumentOf, CallOutcome, PrivateMethod, ResultOfCall } from '../../base/model/private-calls.ts'
import { NO_RELOCATIONS } from '../../base/model/private-calls.ts'
import { describeGrowths } from '../../features/growth/api/growths.ts'
import type { ControlContext } from './define-api.ts'
import { isLike, serveJsonCall } from './json-shapes.ts'
import { clusterDenied, isClusterAllowed } from './permissions.ts'

interface Handler<Method extends PrivateMethod> {
  /** The caller needs this right on the cluster. With null, `serve` leaves out what the caller may not see. */
  readonly needs: Operation | null
  /** An argument must have these members, with these types. */
  readonly example: ArgumentOf<Method>
  /** Rejects with the reason if the call is refused. */
  serve(argument: ArgumentOf<Method>, context: ControlContext): Promise<ResultOfCall<Method>>
}

const HANDLERS: { readonly [Method in PrivateMethod]: Handler<Method> } = {
  describeDamage: {
    needs: Operation.Describe,
    example: { isComplete: false },
    serve: ({ isComplete }, context) => context.damage(isComplete),
  },
  acceptLosses: {
    needs: Operation.Alter,
    example: { losses: [{ topic: '', partition: 0, missingCount: 0 }] },
    serve: ({ losses }, context) => context.acceptLosses(losses),
  },
  describeGrowths: {
    needs: null,
    example: { topics: [''] },
    serve: async ({ topics }, context) => describeGrowths(topics, context),
  },
  describeRefusedProducers: {
    needs: Operation.Describe,
    example: { topic: '' },
    serve: async ({ topic }, context) => (await context.refusedProducers()).filter((each) => each.topic === topic),
  },
  describeLinks: {
    needs: Operation.Describe,
    example: {},
    serve: (_, context) => context.links(),
  },
  describeRelocations: {
    needs: Operation.Describe,
    example: {},
    serve: async (_, context) => context.relocations?.report() ?? { ...NO_RELOCATIONS, nodeId: context.nodeId },
  },
  describeTopicUsers: {
    needs: Operation.Describe,
    example: { topic: '' },
    serve: ({ topic }, context) => context.topicUsers(topic),
  },
}

/** The call is `{ method, argument }`, and the response a `CallOutcome`. */
export function servePrivateCall(bytes: Uint8Array, context: ControlContext): Promise<Uint8Array> {
  return serveJsonCall(bytes, HANDLERS, (method, argument) => outcomeOf(method, argument, context))
}

async function outcomeOf<Method extends PrivateMethod>(
  method: Method,
  argument: unknown,
  context: ControlContext,
): Promise<CallOutcome<Method>> {
  const handler: Handler<Method> = HANDLERS[method]
  if (handler.needs !== null && !isClusterAllowed(context, handler.needs)) return { error: clusterDenied }
  if (!isLike(argument, handler.example)) return refusal(`the argument of ${method} is malformed`)
  try {
    return { result: await handler.serve(argument, context) }
  } catch (error) {
    return refusal((error as Error).message)
  }
}

function refusal(message: string) {
  return { error: { code: ErrorCode.InvalidRequest, message } }
}
