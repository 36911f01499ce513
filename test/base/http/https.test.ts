// The HTTP port of a secured single node: HTTPS, the token of /metrics, and the metrics of security.
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { openOperatorPort } from '../../../src/base/http/operator-port.ts'
import { serveHttp } from '../../../src/base/http/server.ts'
import { AUTHORIZER_SETTINGS, PASSWORDS, TestAuthority } from '../../kit/certificates.ts'
import { bearer, send } from '../../kit/http.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { retry } from '../../kit/until.ts'

const TOKEN = 'the-token-of-the-console'
const METRICS_TOKEN = 'the-token-of-the-metrics'
const authority = new TestAuthority()
const httpAuthority = new TestAuthority('authority of HTTPS')
const { keystore, cert } = httpAuthority.issue('web')
let ca = httpAuthority.issuer.cert
let broker: TestBroker

beforeAll(async () => {
  broker = await TestBroker.start({
    ...authority.brokerSettings('SASL_SSL'),
    ...AUTHORIZER_SETTINGS,
    'millrace.shards': 2,
    'connection.failed.authentication.delay.ms': 0,
    'listener.name.http.ssl.keystore.location': keystore,
    'millrace.http.listener': '127.0.0.1:0',
    'millrace.http.ssl': true,
    'millrace.http.token': TOKEN,
    'millrace.http.metrics.token': METRICS_TOKEN,
  })
})

afterAll(async () => {
  await broker.destroy()
  await Promise.all([authority.remove(), httpAuthority.remove()])
})

const get = (path: string, token = '') => send(broker.httpPort, path, { ca, headers: bearer(token) })

async function metric(series: string): Promise<number> {
  const { text } = await get('/metrics', METRICS_TOKEN)
  return Number(
    text
      .split('\n')
      .find((line) => line.startsWith(`millrace_${series} `))
      ?.split(' ')[1],
  )
}

test('/metrics needs its own token, /healthz none, and plain HTTP gets nothing', async () => {
  for (const token of ['', TOKEN, `${METRICS_TOKEN}x`]) {
    expect(await get('/metrics', token)).toMatchObject({ status: 401, headers: { 'www-authenticate': 'Bearer' } })
  }
  expect((await get('/console/api/topics', METRICS_TOKEN)).status).toBe(401)
  // A view waits only two seconds, and the console's first one must also log in to the broker.
  await expect.poll(async () => (await get('/console/api/topics', TOKEN)).status).toBe(200)
  expect(await get('/healthz')).toMatchObject({ status: 200, text: 'ok\n' })
  await expect(send(broker.httpPort, '/healthz')).rejects.toThrow()
})

test('handshakes, logins and denials are counted', async () => {
  const names = ['tls_handshakes_total', 'logins_total', 'login_failures_total', 'denied_requests_total']
  const before = await Promise.all(names.map(metric))
  const logIn = (password: string) =>
    send(broker.httpPort, '/console/api/login', { ca, body: JSON.stringify({ user: 'alice', password }) })
  expect((await logIn(PASSWORDS.bob)).status).toBe(401)
  const { token } = JSON.parse((await logIn(PASSWORDS.alice)).text)
  expect((await get('/console/api/topics', token)).status).toBe(200)
  expect((await get('/console/api/configs?topic=any', token)).status).toBe(403)
  // The wrong password tries three mechanisms. The views share a connection, and only the last one is denied.
  expect((await Promise.all(names.map(metric))).map((value, i) => value - before[i]!)).toEqual([5, 2, 3, 1])
})

test('a renewed certificate is served, and its expiry is shown', async () => {
  const expiry = 'certificate_expiry_timestamp_seconds{listener="http"}'
  expect(await metric(expiry)).toBe(Date.parse(new X509Certificate(cert).validTo) / 1000)
  const renewed = authority.issue('web', { days: 20 })
  writeFileSync(keystore, renewed.key + renewed.cert)
  ca = authority.issuer.cert
  expect(await retry(() => metric(expiry))).toBe(Date.parse(new X509Certificate(renewed.cert).validTo) / 1000)
})

test('the probes give their reasons only with the token, and closing the port ends a handshake that hangs', async () => {
  const refusals: string[] = []
  const port = await openOperatorPort({
    host: '127.0.0.1',
    port: 0,
    tls: authority.issue('web'),
    metricsToken: METRICS_TOKEN,
    hasPublicMetrics: false,
    consolePages: null,
    metrics: async () => '',
    health: async () => ['orders-0 has failed'],
    readiness: async () => ['this broker is not in the ISR of orders-0'],
    onError: expect.unreachable as () => void,
    onRefused: (_, reason) => refusals.push(reason),
  })
  const silent = connect(port.port, '127.0.0.1').on('error', () => undefined)
  const health = (token: string) => send(port.port, '/healthz', { ca: authority.issuer.cert, headers: bearer(token) })
  expect(await health('')).toMatchObject({ status: 503, text: 'unhealthy\n' })
  expect(await health(METRICS_TOKEN)).toMatchObject({ status: 503, text: 'orders-0 has failed\n' })
  const probe = (path: string) => send(port.port, path, { ca: authority.issuer.cert })
  expect(await probe('/readyz')).toMatchObject({ status: 503, text: 'not ready\n' })
  expect(await probe('/livez')).toMatchObject({ status: 200, text: 'ok\n' })
  await expect(send(port.port, '/healthz')).rejects.toThrow()
  expect(refusals).toEqual(['this port speaks HTTPS, not HTTP'])
  port.close()
  await once(silent.resume(), 'close')
})

test('open connections outlast a new CA of clients, and end with the removal of one', async () => {
  const { key, cert } = authority.issue('port')
  const first = authority.issuer.cert
  const second = httpAuthority.issuer.cert
  const trusting = (ca: string) => ({ key, cert, ca, requestCert: true, rejectUnauthorized: false })
  const listener = { host: '127.0.0.1', port: 0, tls: trusting(first), onRefused: () => undefined }
  const server = await serveHttp(listener, { connectionsMax: 8, keepAliveTimeout: 0 }, (_, response) => response.end())
  onTestFinished(() => server.close())
  const socket = connectTls({ host: '127.0.0.1', port: server.port, ca: first }).on('error', () => undefined)
  const ask = () => {
    socket.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n')
    return once(socket, 'data')
  }
  await ask()

  server.renew(trusting(first + second))
  expect(String(await ask())).toMatch(/^HTTP\/1.1 200/)
  server.renew(trusting(second))
  await new Promise((resolve) => socket.on('close', resolve))
})
