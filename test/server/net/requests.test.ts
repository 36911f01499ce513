import { expect, test } from 'vitest'
import { RequestHeader, writeRequestHeader } from '../../../src/base/wire/request-header.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import { openGate } from '../../../src/server/api/gate.ts'
import { Connection, type ConnectionLoop } from '../../../src/server/net/connection.ts'
import { ConnectionHome } from '../../../src/server/net/connection-home.ts'
import { type ColdRequest, Requests, type RequestsOptions } from '../../../src/server/net/requests.ts'

const FETCH = 1
const METADATA = 3
const VOTE = 52

/**
 * Sends a request header from an IPv6 client. Returns whether the connection stays open, and what reached the cold
 * handlers.
 */
function send(requestApiKey: number, requestApiVersion: number): [boolean, ColdRequest[]] {
  const writer = new Writer()
  writeRequestHeader(writer, 2, Object.assign(new RequestHeader(), { requestApiKey, requestApiVersion }))
  const bytes = writer.written().slice()
  const cold: ColdRequest[] = []
  const requests = new Requests({
    shard: {
      alert() {},
      counters: { add() {} },
      core: { arena: { bytes, view: new DataView(bytes.buffer), blockOf: () => 0 } },
    },
    cold: { handle: (request: ColdRequest) => new Promise(() => cold.push(request)) },
    gate: openGate,
    log: { write: () => {} },
  } as unknown as RequestsOptions)
  const loop = { requestBytes: 0, nowMicros: () => 0, peerOf: () => '[::1]:40312' } as unknown as ConnectionLoop
  const connection = new Connection(loop, 0, 1, 0, 'INSIDE', -1, new ConnectionHome(0, true))
  return [requests.begin(connection, 0, bytes.length, true), cold]
}

test("a request reaches its handler with the connection's caller; an IPv6 host has Java's long form", () => {
  const caller = { principal: 'User:ANONYMOUS', clientHost: '/0:0:0:0:0:0:0:1', listenerName: 'INSIDE' }
  expect(send(METADATA, 12)).toMatchObject([true, [{ apiKey: METADATA, caller, call: { lendsRecords: false } }]])
})

test('Fetch never reaches the cold handlers, nor does an API or a version that brokers do not serve', () => {
  expect([send(FETCH, 12), send(VOTE, 0), send(METADATA, 99)]).toEqual(Array(3).fill([false, []]))
})
