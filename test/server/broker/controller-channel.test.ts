// Requests reach the active controller, also during a failover. The sockets are real, on loopback.
import { afterEach, expect, test } from 'vitest'
import { realClock } from '../../../src/base/lib/real-env.ts'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { loadNative } from '../../../src/base/native/load.ts'
import { readEnvelopeRequest, writeEnvelopeResponse } from '../../../src/base/wire/generated/58-envelope.ts'
import {
  allocateProducerIdsApi,
  writeAllocateProducerIdsResponse,
} from '../../../src/base/wire/generated/67-allocate-producer-ids.ts'
import { wrapResponse } from '../../../src/server/api/envelope.ts'
import { ActiveController } from '../../../src/server/broker/active-controller.ts'
import { ControllerChannel, NoControllerError } from '../../../src/server/broker/control/controller-channel.ts'
import { NodeConnector } from '../../../src/server/broker/node-connector.ts'
import { FakeController, type Respond } from './fake-controller.ts'

const closing: { close(): void }[] = []
afterEach(() => {
  for (const each of closing.splice(0)) each.close()
})

async function start(respond: Respond): Promise<FakeController> {
  const controller = await FakeController.start(respond)
  closing.push(controller)
  return controller
}

function channelTo(controller: ActiveController, retryTimeoutMs = 20_000): ControllerChannel {
  const { connect } = new NodeConnector(loadNative().resolveName, realClock)
  const channel = new ControllerChannel({
    clock: realClock,
    controller,
    connect,
    nodeId: 7,
    requestTimeoutMs: 60_000,
    retryTimeoutMs,
  })
  closing.push(channel)
  return channel
}

const ids = (errorCode: number): Respond => {
  return (_key, _reader, writer, apiVersion) => {
    const response = { throttleTimeMs: 0, errorCode, producerIdStart: 4000, producerIdLen: 1000 }
    writeAllocateProducerIdsResponse(writer, apiVersion, response)
    return undefined
  }
}
const REQUEST = { brokerId: 7, brokerEpoch: 38 }

test('after NOT_CONTROLLER the request is retried at the next active controller', async () => {
  const known = new ActiveController('CONTROLLER')
  const next = await start(ids(ErrorCode.None))
  const last = await start((...request) => {
    // The quorum driver learns of the new leader meanwhile.
    setImmediate(() => known.set(next.leader(2)))
    return ids(ErrorCode.NotController)(...request)
  })
  known.set(last.leader(1))
  expect(await channelTo(known).request(allocateProducerIdsApi, REQUEST)).toMatchObject({ producerIdStart: 4000 })
})

test('a request to a controller that died silently is retried as soon as another is active', async () => {
  const known = new ActiveController('CONTROLLER')
  const next = await start(ids(ErrorCode.None))
  const silent = await start(() => {
    setImmediate(() => known.set(next.leader(2)))
    return false
  })
  known.set(silent.leader(1))
  // This resolves long before the request timeout of one minute.
  expect(await channelTo(known).request(allocateProducerIdsApi, REQUEST)).toMatchObject({ producerIdStart: 4000 })
})

test('a request waits for a controller, but no longer than its timeout', async () => {
  const known = new ActiveController('CONTROLLER')
  const waiting = channelTo(known).request(allocateProducerIdsApi, REQUEST)
  known.set((await start(ids(ErrorCode.None))).leader(1))
  expect((await waiting).producerIdLen).toBe(1000)
  const none = new ActiveController('CONTROLLER')
  await expect(channelTo(none, 0).request(allocateProducerIdsApi, REQUEST)).rejects.toThrow(NoControllerError)
})

test("a forwarded request gets the bytes of the controller's response", async () => {
  const known = new ActiveController('CONTROLLER')
  const request = {
    apiKey: 19,
    apiVersion: 7,
    caller: { principal: 'User:ANONYMOUS', clientId: 'admin', clientHost: '/127.0.0.1', listenerName: 'PLAINTEXT' },
    body: Uint8Array.of(1, 2, 3),
  }
  const errors = [ErrorCode.NotController, ErrorCode.None]
  const controller = await start((_key, reader, writer, apiVersion) => {
    const { requestData } = readEnvelopeRequest(reader, apiVersion)
    const errorCode = errors.shift()!
    const body = requestData.subarray(-3)
    const responseData = errorCode === ErrorCode.None ? wrapResponse({ ...request, correlationId: 0 }, body) : null
    writeEnvelopeResponse(writer, apiVersion, { responseData, errorCode })
    return undefined
  })
  known.set(controller.leader(1))
  expect([...(await channelTo(known).forward(request))]).toEqual([1, 2, 3])
  expect(errors).toEqual([])
})
