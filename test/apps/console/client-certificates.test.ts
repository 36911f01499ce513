// The console and the schema registry of a node whose users need a client certificate beside their password.

import { X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { PASSWORDS, TestAuthority } from '../../kit/certificates.ts'
import { bearer, type RequestOptions, send } from '../../kit/http.ts'
import { freePort } from '../../kit/ports.ts'
import { TestBroker } from '../../kit/test-broker.ts'
import { until } from '../../kit/until.ts'

const TOKEN = 'the-token-of-the-console'
const authority = new TestAuthority()
const other = new TestAuthority('another authority')
const trusted = authority.issue('alice')
const foreign = other.issue('alice')
const ca = authority.issuer.cert
const registryPort = await freePort()
const body = JSON.stringify({ user: 'alice', password: PASSWORDS.alice })
const basic = { authorization: `Basic ${btoa(`alice:${PASSWORDS.alice}`)}` }
const refusal = { status: 401, text: expect.stringContaining('requires a client certificate') }
const settings = {
  ...authority.brokerSettings('SASL_SSL'),
  'listener.name.sasl_ssl.ssl.client.auth': 'required',
  'millrace.http.listener': '127.0.0.1:0',
  'millrace.http.token': TOKEN,
  'millrace.schema.registry.listener': `127.0.0.1:${registryPort}`,
}
let broker: TestBroker

beforeAll(async () => {
  broker = await TestBroker.start({ ...settings, 'millrace.http.ssl': true })
})

afterAll(async () => {
  await broker.destroy()
  await Promise.all([authority.remove(), other.remove()])
})

const api = (path: string, options: RequestOptions) => send(broker.httpPort, `/console/api/${path}`, { ca, ...options })
const subjects = (options: RequestOptions) => send(registryPort, '/subjects', { ca, headers: basic, ...options })

test('a login, its session and the registry need a certificate that the listener trusts', async () => {
  const headers = bearer(JSON.parse((await api('login', { body, ...trusted })).text).token)
  const all = (shown: RequestOptions) =>
    Promise.all([api('login', { body, ...shown }), api('topics', { headers, ...shown }), subjects(shown)])
  expect(await all(trusted)).toMatchObject(Array(3).fill({ status: 200 }))
  for (const shown of [{}, foreign]) expect(await all(shown)).toMatchObject(Array(3).fill(refusal))
  expect(await subjects({ ...trusted, headers: {} })).toMatchObject({ status: 401 })
})

test('probes and the token need none', async () => {
  const headers = bearer(TOKEN)
  const responses = [send(broker.httpPort, '/livez', { ca }), api('topics', { headers }), subjects({ headers })]
  expect(await Promise.all(responses)).toMatchObject(Array(3).fill({ status: 200 }))
})

test("both follow the listener's truststore, also for an authority that is no root", async () => {
  // The first name in a certificate is its issuer's. Nobody checks the signature of one that is trusted.
  const der = Buffer.from(new X509Certificate(other.issuer.cert).raw)
  der.write('a third', der.indexOf('another'))
  writeFileSync(authority.truststore, ca + new X509Certificate(der))
  await until(async () => (await subjects(foreign)).status === 200)
  expect(await api('login', { body, ...foreign })).toMatchObject({ status: 200 })
})

test('over plain HTTP no user logs in', async () => {
  await broker.restart(settings)
  expect(await send(broker.httpPort, '/console/api/login', { body })).toMatchObject(refusal)
  expect(await send(registryPort, '/subjects', { headers: basic })).toMatchObject(refusal)
})
