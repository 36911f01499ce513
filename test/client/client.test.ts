// The client against brokers that violate the protocol, or are older than the client.
import { createServer, type Server } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { metadata } from '../../src/client/apis.ts'
import { Client } from '../../src/client/client.ts'

let server: Server | undefined
afterEach(() => server?.close())

/** Starts a broker that sends what `respond` returns for each request, or nothing for null. */
async function broker(respond: (apiVersion: number, correlationId: number) => Buffer | null): Promise<number> {
  server = createServer((socket) => {
    socket.on('error', () => undefined)
    socket.on('data', (frame) => {
      const bytes = respond((frame as Buffer).readInt16BE(6), (frame as Buffer).readInt32BE(8))
      if (bytes !== null) socket.write(bytes)
    })
  })
  await new Promise<void>((resolve) => server!.listen(0, '127.0.0.1', resolve))
  return (server.address() as { port: number }).port
}

const int16 = (value: number) => Buffer.from([value >> 8, value])
const int32 = (value: number) => Buffer.from([value >> 24, value >> 16, value >> 8, value])
function frame(correlationId: number, body: Buffer): Buffer {
  return Buffer.concat([int32(4 + body.length), int32(correlationId), body])
}
/** Encodes an ApiVersions response in version 0. */
function versions(error: number, ...apis: [number, number, number][]): Buffer {
  return Buffer.concat([int16(error), int32(apis.length), ...apis.flat().map(int16)])
}

const connect = (port: number) => Client.connect({ host: '127.0.0.1', port }, { timeoutMs: 200 })

test('ApiVersions is retried in the version of an older broker, and common versions are negotiated', async () => {
  const requested: number[] = []
  const port = await broker((apiVersion, correlationId) => {
    requested.push(apiVersion)
    return frame(correlationId, apiVersion > 0 ? versions(35, [18, 0, 0]) : versions(0, [18, 0, 0], [3, 0, 5]))
  })
  const client = await connect(port)
  expect(requested).toEqual([4, 0])
  expect(client.versionOf(metadata)).toBe(5)
  expect(() => client.versionOf({ ...metadata, minVersion: 6 })).toThrow('serves Metadata in versions 0 to 5 only')
  expect(() => client.versionOf({ ...metadata, key: 7, name: 'Later' })).toThrow('does not serve Later')
  client.close()
})

test.each([
  ['names no version', () => versions(35)],
  ['names ours after it rejected it', () => versions(35, [18, 0, 4])],
])('a broker that %s is not retried for ever', async (_case, body) => {
  const port = await broker((_, correlationId) => frame(correlationId, body()))
  await expect(connect(port)).rejects.toThrow('names no version')
})

test.each([
  ['a response with a wrong correlation id', () => frame(77, versions(0)), 'its correlation id is 77, not 0'],
  ['a negative length', () => int32(-5), 'not a valid frame length'],
  ['a length beyond all bounds', () => int32(0x7fffffff), 'not a valid frame length'],
  ['a truncated response', () => frame(0, Buffer.from([0, 0])), 'cannot be decoded'],
  ['nothing', () => null, 'did not respond in 200 ms'],
])('%s is an error that says so', async (_case, respond, message) => {
  const port = await broker(respond)
  await expect(connect(port)).rejects.toThrow(message)
})

test('requests in flight reject when the connection ends, and so do later ones', async () => {
  let frames = 0
  const port = await broker((_, correlationId) => {
    if (frames++ === 0)
      return frame(
        correlationId,
        Buffer.concat([
          int16(0),
          Buffer.from([2]),
          int16(3),
          int16(0),
          int16(9),
          Buffer.from([0]),
          int32(0),
          Buffer.from([0]),
        ]),
      )
    return int32(-1)
  })
  const client = await connect(port)
  const request = {
    topics: null,
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
  const one = client.request(metadata, request)
  const two = client.request(metadata, request)
  await expect(one).rejects.toThrow('not a valid frame length')
  await expect(two).rejects.toThrow('not a valid frame length')
  await expect(client.request(metadata, request)).rejects.toThrow('not a valid frame length')
})

test('a signal ends a connection that waits for its broker, and one that is not open yet', async () => {
  const waiting = new AbortController()
  const port = await broker(() => {
    waiting.abort()
    return null
  })
  for (const signal of [waiting.signal, AbortSignal.abort()]) {
    await expect(Client.connect({ host: '127.0.0.1', port }, { signal })).rejects.toThrow('ABORT_ERR')
  }
})

test.each([-5, Number.NaN])('a timeout of %d is refused before a connection is made', async (timeoutMs) => {
  await expect(Client.connect({ host: '127.0.0.1', port: 1 }, { timeoutMs })).rejects.toThrow(RangeError)
})
