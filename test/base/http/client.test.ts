// The HTTP client, against servers on loopback.
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { keepingAgent, sendHttp } from '../../../src/base/http/client.ts'
import { freePorts } from '../../kit/ports.ts'

const LIMITS = { timeoutMs: 60_000, responseBytesMax: 10 }

async function serve(respond: RequestListener): Promise<URL> {
  const server = createServer(respond).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`)
}

test('a redirect is a response like any other', async () => {
  const url = await serve((request, response) => request.pipe(response.writeHead(307, { location: '/other' })))
  expect(await sendHttp(url, { ...LIMITS, method: 'POST', body: 'secret' })).toMatchObject({
    status: 307,
    headers: { location: '/other' },
    bytes: Buffer.from('secret'),
  })
})

test.each<[string, RequestListener, object, string]>([
  ['is too long', (_, response) => response.end('x'.repeat(11)), {}, 'its response has more than 10 bytes'],
  ['never begins', () => undefined, { timeoutMs: 1 }, 'no response in 1 ms'],
  ['falls silent', (_, response) => response.write('x'), { timeout: 50 }, 'no response in 50 ms'],
  ['is cut short', (_, response) => response.write('x', () => response.destroy()), {}, 'aborted'],
])('a response that %s is an error', async (_, respond, options, message) => {
  await expect(sendHttp(await serve(respond), { ...LIMITS, ...options })).rejects.toThrow(message)
})

test('only a connection that was kept counts as closed while it was idle', async () => {
  let count = 0
  const url = await serve((_, response) => (count++ === 0 ? response.end() : response.destroy()))
  const agent = keepingAgent(url, 1)
  onTestFinished(() => agent.destroy())
  await sendHttp(url, { ...LIMITS, agent })
  await expect(sendHttp(url, { ...LIMITS, agent })).rejects.toMatchObject({ wasClosedWhileIdle: true })
  await expect(sendHttp(url, { ...LIMITS, agent })).rejects.toMatchObject({ wasClosedWhileIdle: false })
})

test('a request that was never sent says so', async () => {
  const [port] = await freePorts(1)
  await expect(sendHttp(new URL(`http://127.0.0.1:${port}`), LIMITS)).rejects.toMatchObject({ syscall: 'connect' })
})
