// Envelope (key 58), version 0: a broker forwards a client's request to the controller (KIP-590). Served on the
// controller listener only.
//
// The inner response is encoded as the client will get it. The envelope's own error is for the broker, which retries on
// the active controller after NOT_CONTROLLER.

import { Operation } from '../../base/model/acl.ts'
import type { Caller } from '../../base/model/caller.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { DecodeError } from '../../base/wire/errors.ts'
import { type EnvelopeRequest, type EnvelopeResponse, envelopeCodec } from '../../base/wire/generated/58-envelope.ts'
import { type ControlContext, defineControlApi } from './define-api.ts'
import { isForwarded, readClientHost, readPrincipal, unwrapRequest, wrapResponse } from './envelope.ts'

export const envelope = defineControlApi(
  envelopeCodec,
  async (request, context) => {
    const caller = callerOf(request, context)
    if (typeof caller === 'number') return errorResponse(caller)
    const wrapped = decoded(() => unwrapRequest(request.requestData, caller))
    if (wrapped === null) return errorResponse(ErrorCode.UnsupportedVersion)
    if (!isForwarded(wrapped.apiKey)) return errorResponse(ErrorCode.InvalidRequest)
    const body = await context.serveForwarded(wrapped)
    if (typeof body === 'number') return errorResponse(body)
    return { responseData: wrapResponse(wrapped, body), errorCode: ErrorCode.None }
  },
  { clusterOperation: Operation.ClusterAction, errorResponse: ({ code }) => errorResponse(code) },
)

/** Returns the client behind the broker, or an error if the envelope does not identify it. */
function callerOf(
  { requestPrincipal, clientHostAddress }: EnvelopeRequest,
  { caller }: ControlContext,
): Omit<Caller, 'clientId'> | ErrorCode {
  const clientHost = readClientHost(clientHostAddress)
  if (clientHost === null) return ErrorCode.InvalidRequest
  const principal = requestPrincipal === null ? null : decoded(() => readPrincipal(requestPrincipal))
  if (principal === null) return ErrorCode.PrincipalDeserializationFailure
  return { ...principal, clientHost, listenerName: caller.listenerName }
}

function decoded<Result>(read: () => Result): Result | null {
  try {
    return read()
  } catch (error) {
    if (error instanceof DecodeError) return null
    throw error
  }
}

function errorResponse(errorCode: ErrorCode): EnvelopeResponse {
  return { responseData: null, errorCode }
}
