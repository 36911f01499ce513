// Requests find the active controller, also while it changes. Real sockets on loopback.
import { afterEach, expect, test } from 'vitest'
import { wrapAnswer } from '../../src/api/envelope.ts'
import { ActiveController } from '../../src/broker/active-controller.ts'
import { ControllerChannel, NoControllerError } from '../../src/broker/control/controller-channel.ts'
import { NodeConnector } from '../../src/broker/node-connector.ts'
import { realClock } from '../../src/lib/real-env.ts'
import { ErrorCode } from '../../src/model/error-codes.ts'
import { loadNative } from '../../src/native/load.ts'
import { readEnvelopeRequest, writeEnvelopeResponse } from '../../src/wire/generated/58-envelope.ts'
import {
  allocateProducerIdsApi,
  writeAllocateProducerIdsResponse,
} from '../../src/wire/generated/67-allocate-producer-ids.ts'
import { type Answer, FakeController } from './fake-controller.ts'

const closing: { close(): void }[] = []
afterEach(() => {
  for (const each of closing.splice(0)) each.close()
})

async function start(answer: Answer): Promise<FakeController> {
  const controller = await FakeController.start(answer)
  closing.push(controller)
  return controller
}

function channelTo(controller: ActiveController, triesMs = 20_000): ControllerChannel {
  const { connect } = new NodeConnector(loadNative().resolveName, realClock)
  const channel = new ControllerChannel({ clock: realClock, controller, connect, nodeId: 7, answerMs: 60_000, triesMs })
  closing.push(channel)
  return channel
}

const ids = (errorCode: number): Answer => {
  return (_key, _reader, writer, apiVersion) => {
    const answer = { throttleTimeMs: 0, errorCode, producerIdStart: 4000, producerIdLen: 1000 }
    writeAllocateProducerIdsResponse(writer, apiVersion, answer)
    return undefined
  }
}
const REQUEST = { brokerId: 7, brokerEpoch: 38 }

test('a controller that is active no more names nobody: the request goes to the next one', async () => {
  const known = new ActiveController('CONTROLLER')
  const next = await start(ids(ErrorCode.None))
  const last = await start((...asked) => {
    // The quorum's driver hears of it meanwhile.
    setImmediate(() => known.set(next.leader(2)))
    return ids(ErrorCode.NotController)(...asked)
  })
  known.set(last.leader(1))
  expect(await channelTo(known).request(allocateProducerIdsApi, REQUEST)).toMatchObject({ producerIdStart: 4000 })
})

test('a controller that stops without a word does not keep the request when another is active', async () => {
  const known = new ActiveController('CONTROLLER')
  const next = await start(ids(ErrorCode.None))
  const silent = await start(() => {
    setImmediate(() => known.set(next.leader(2)))
    return false
  })
  known.set(silent.leader(1))
  // Long before the minute that it would wait for an answer.
  expect(await channelTo(known).request(allocateProducerIdsApi, REQUEST)).toMatchObject({ producerIdStart: 4000 })
})

test('a request waits for a controller, and for no longer than it may', async () => {
  const known = new ActiveController('CONTROLLER')
  const waiting = channelTo(known).request(allocateProducerIdsApi, REQUEST)
  known.set((await start(ids(ErrorCode.None))).leader(1))
  expect((await waiting).producerIdLen).toBe(1000)
  const none = new ActiveController('CONTROLLER')
  await expect(channelTo(none, 0).request(allocateProducerIdsApi, REQUEST)).rejects.toThrow(NoControllerError)
})

test("a client's request is answered with the bytes that the controller gives", async () => {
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
    const responseData = errorCode === ErrorCode.None ? wrapAnswer({ ...request, correlationId: 0 }, body) : null
    writeEnvelopeResponse(writer, apiVersion, { responseData, errorCode })
    return undefined
  })
  known.set(controller.leader(1))
  expect([...(await channelTo(known).forward(request))]).toEqual([1, 2, 3])
  expect(errors).toEqual([])
})
