// The HTTP port with more connections than it keeps.
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { type HttpOptions, openOperatorPort } from '../../../src/base/http/operator-port.ts'
import { createAuthority, issueCertificate } from '../../../src/base/tls/issue.ts'
import { send } from '../../kit/http.ts'
import { until } from '../../kit/until.ts'

const authority = createAuthority('test authority', 1)

async function open(more: Partial<HttpOptions> = {}): Promise<number> {
  const port = await openOperatorPort({
    host: '127.0.0.1',
    port: 0,
    tls: null,
    metricsToken: null,
    hasPublicMetrics: true,
    consolePages: { respond: () => expect.unreachable() },
    metrics: async () => '',
    health: async () => [],
    readiness: async () => [],
    onError: () => expect.unreachable(),
    onRefused() {},
    ...more,
  })
  onTestFinished(() => port.close())
  return port.port
}

/** Opens 100 connections beside one other, and resolves when the port has closed those that are too many. */
async function crowd(port: number, text: string, localAddress = '127.0.0.1'): Promise<void> {
  const sockets: Socket[] = []
  while (sockets.length < 100) {
    const socket = connect({ port, host: '127.0.0.1', localAddress }).on('error', () => undefined)
    sockets.push(socket.resume())
    await new Promise((resolve) => socket.write(text, resolve))
  }
  await until(() => sockets.filter(({ closed }) => !closed).length <= 63)
}

test.each([
  ['are silent', '', null],
  ['never end their headers', 'GET /livez HTTP/1.1\r\n', null],
  ['never end their body', 'POST /console/api/login HTTP/1.1\r\nhost: x\r\ncontent-length: 9\r\n\r\n{', null],
  ['stay after a response', 'GET /livez HTTP/1.1\r\nhost: x\r\n\r\n', null],
  ['never end their handshake', '\x16', issueCertificate(authority, { subject: 'web', hosts: ['127.0.0.1'], days: 1 })],
])('connections that %s fail neither a probe nor a scrape in flight', async (_, text, tls) => {
  const scrapes: ((text: string) => void)[] = []
  const port = await open({ tls, metrics: () => new Promise((resolve) => scrapes.push(resolve)) })
  const get = (path: string) => send(port, path, tls ? { ca: authority.cert } : {})
  const scrape = get('/metrics')
  await until(() => scrapes.length > 0)
  await crowd(port, text)
  expect(await get('/livez')).toMatchObject({ status: 200 })
  scrapes[0]!('up 1')
  expect(await scrape).toMatchObject({ status: 200, text: 'up 1' })
})

test("an address with many connections loses its own, and not another's that has yet to send", async () => {
  const port = await open()
  const probe = connect(port, '127.0.0.1')
  await once(probe, 'connect')
  await crowd(port, '', '127.0.0.2')
  probe.write('GET /livez HTTP/1.0\r\n\r\n')
  expect((await probe.toArray()).join('')).toContain('200 OK')
})
