// Forwarding in an Envelope, compared with what Apache Kafka's brokers send.
import { expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { allowAll } from '../../../src/cluster/security/authorizer.ts'
import { envelope } from '../../../src/server/api/58-envelope.ts'
import type { ControlContext } from '../../../src/server/api/define-api.ts'
import {
  isForwarded,
  unwrapRequest,
  unwrapResponse,
  wrapRequest,
  wrapResponse,
} from '../../../src/server/api/envelope.ts'
import { Gate } from '../../../src/server/api/gate.ts'

const caller = {
  principal: 'User:ANONYMOUS',
  clientId: 'adminclient-1',
  clientHost: '/127.0.0.1',
  listenerName: 'PLAINTEXT',
}
const CREATE_TOPICS = { apiKey: 19, apiVersion: 7, caller, body: Uint8Array.of(1, 2, 3) }

const context = (response: Uint8Array | number, authorizer = allowAll) =>
  ({
    caller: { principal: 'User:broker', clientId: '2', clientHost: '/10.0.0.2', listenerName: 'CONTROLLER' },
    authorizer,
    serveForwarded: async (request: unknown) => {
      served.push(request)
      return response
    },
  }) as unknown as ControlContext
const served: unknown[] = []

test("principal and address are the bytes that Apache Kafka's brokers send", () => {
  const { requestPrincipal, clientHostAddress } = wrapRequest(CREATE_TOPICS)
  expect(Buffer.from(requestPrincipal!).toString('base64')).toBe('AAAFVXNlcgpBTk9OWU1PVVMAAA==')
  expect(Buffer.from(clientHostAddress).toString('base64')).toBe('fwAAAQ==')
})

test('the controller sees the client and its bytes, and the response is unwrapped without its header', async () => {
  const request = wrapRequest(CREATE_TOPICS)
  const { errorCode, responseData } = await envelope.handle(request, context(Uint8Array.of(9, 8)))
  expect(errorCode).toBe(ErrorCode.None)
  expect(served.pop()).toMatchObject({
    apiKey: 19,
    apiVersion: 7,
    caller: { ...caller, listenerName: 'CONTROLLER' },
    body: Uint8Array.of(1, 2, 3),
  })
  expect([...unwrapResponse(responseData!, 19, 7)]).toEqual([9, 8])
})

test('headers are those of the request inside, with and without tags', () => {
  for (const apiVersion of [2, 7]) {
    const wrapped = unwrapRequest(wrapRequest({ ...CREATE_TOPICS, apiVersion }).requestData, caller)!
    expect([...wrapped.body]).toEqual([1, 2, 3])
    expect([...unwrapResponse(wrapResponse(wrapped, Uint8Array.of(4)), 19, apiVersion)]).toEqual([4])
  }
})

const wrapped = wrapRequest(CREATE_TOPICS)
test.each([
  ['a controller that is active no more', wrapped, ErrorCode.NotController, ErrorCode.NotController],
  ['no address', { ...wrapped, clientHostAddress: new Uint8Array(3) }, 0, ErrorCode.InvalidRequest],
  ['no principal', { ...wrapped, requestPrincipal: null }, 0, ErrorCode.PrincipalDeserializationFailure],
  [
    'half a principal',
    { ...wrapped, requestPrincipal: wrapped.requestPrincipal!.subarray(0, 5) },
    0,
    ErrorCode.PrincipalDeserializationFailure,
  ],
  ['half a header', { ...wrapped, requestData: wrapped.requestData.subarray(0, 6) }, 0, ErrorCode.UnsupportedVersion],
  ['a request that is never forwarded', wrapRequest({ ...CREATE_TOPICS, apiKey: 3 }), 0, ErrorCode.InvalidRequest],
  [
    'an envelope in an envelope',
    wrapRequest({ ...CREATE_TOPICS, apiKey: 58, apiVersion: 0 }),
    0,
    ErrorCode.InvalidRequest,
  ],
])('%s: the envelope has an error, and no inner response', async (_, request, response, errorCode) => {
  expect(await envelope.handle(request, context(response))).toEqual({ responseData: null, errorCode })
})

test('a broker without ClusterAction may not forward requests', async () => {
  const nobody = { allows: () => false, allowsSome: () => false }
  const rejected = { responseData: null, errorCode: ErrorCode.ClusterAuthorizationFailed }
  expect(await new Gate(nobody).serve(envelope, wrapped, context(0, nobody))).toMatchObject(rejected)
})

test('CreateTopics goes to the active controller, InitProducerId and DescribeConfigs stay', () => {
  expect([19, 22, 32].map(isForwarded)).toEqual([true, false, false])
})
