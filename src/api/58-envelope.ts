// Envelope (key 58), version 0: another broker hands on the request of one of its clients. On the controllers' listener only.
//
// The answer travels back as it would have gone to the client. An error of the envelope itself is for the broker: after
// NOT_CONTROLLER it asks the controller that is active now.
import type { Caller } from '../model/caller.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { DecodeError } from '../wire/errors.ts'
import { type EnvelopeRequest, type EnvelopeResponse, envelopeCodec } from '../wire/generated/58-envelope.ts'
import { type ControlContext, defineControlApi } from './define-api.ts'
import { isForwarded, readClientHost, readPrincipal, unwrapRequest, wrapAnswer } from './envelope.ts'

export const envelope = defineControlApi(
  envelopeCodec,
  async (request, context) => {
    const caller = callerOf(request, context)
    if (typeof caller === 'number') return refused(caller)
    const wrapped = decoded(() => unwrapRequest(request.requestData, caller))
    if (wrapped === null) return refused(ErrorCode.UnsupportedVersion)
    if (!isForwarded(wrapped.apiKey)) return refused(ErrorCode.InvalidRequest)
    const answer = await context.answerForwarded(wrapped)
    if (typeof answer === 'number') return refused(answer)
    return { responseData: wrapAnswer(wrapped, answer), errorCode: ErrorCode.None }
  },
  { clusterOperation: Operation.ClusterAction, errorResponse: ({ error }) => refused(error) },
)

/** The client behind the broker; an error if the envelope does not say who it is. */
function callerOf(
  { requestPrincipal, clientHostAddress }: EnvelopeRequest,
  { caller }: ControlContext,
): Omit<Caller, 'clientId'> | ErrorCode {
  const clientHost = readClientHost(clientHostAddress)
  if (clientHost === null) return ErrorCode.InvalidRequest
  const principal = requestPrincipal === null ? null : decoded(() => readPrincipal(requestPrincipal))
  if (principal === null) return ErrorCode.PrincipalDeserializationFailure
  return { principal, clientHost, listenerName: caller.listenerName }
}

function decoded<Result>(read: () => Result): Result | null {
  try {
    return read()
  } catch (error) {
    if (error instanceof DecodeError) return null
    throw error
  }
}

function refused(errorCode: ErrorCode): EnvelopeResponse {
  return { responseData: null, errorCode }
}
