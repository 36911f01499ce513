// The client's TLS and SASL against a real broker, which has a listener for each protocol.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AuthenticationError, Client, type ClientOptions } from '../../src/apps/node-api/index.ts'
import { createDelegationToken, fetch, metadata } from '../../src/client/apis.ts'
import { fetchRequest } from '../../src/client/record-requests.ts'
import { metadataRequest } from '../../src/client/routing/metadata.ts'
import { type BrokerProcess, startBroker } from '../kit/broker-process.ts'
import { PASSWORDS, saslSettings, TestAuthority } from '../kit/certificates.ts'
import { freePort } from '../kit/ports.ts'

const SESSION_MS = 1400
const authority = new TestAuthority()
const stranger = new TestAuthority('stranger')
const ca = authority.issuer.cert
const alice = { mechanism: 'PLAIN', username: 'alice', password: PASSWORDS.alice } as const
const PROTOCOLS = { OPEN: 'PLAINTEXT', MUTUAL: 'SSL', ELSEWHERE: 'SSL', LOGIN: 'SASL_SSL', BRIEF: 'SASL_PLAINTEXT' }
type Listener = keyof typeof PROTOCOLS
const ports = new Map<string, number>()
let broker: BrokerProcess

beforeAll(async () => {
  for (const name of Object.keys(PROTOCOLS)) ports.set(name, await freePort())
  const settings = {
    listeners: Array.from(ports, ([name, port]) => `${name}://127.0.0.1:${port}`).join(),
    'listener.security.protocol.map': Object.entries(PROTOCOLS)
      .map((pair) => pair.join(':'))
      .join(),
    'inter.broker.listener.name': 'OPEN',
    ...authority.storeSettings('node'),
    ...saslSettings('LOGIN'),
    ...saslSettings('BRIEF'),
    'listener.name.mutual.ssl.client.auth': 'required',
    'listener.name.elsewhere.ssl.keystore.location': authority.issue('node', { hosts: ['elsewhere.test'] }).keystore,
    'listener.name.brief.connections.max.reauth.ms': SESSION_MS,
    'millrace.journal.bytes': 16 << 20,
    'delegation.token.secret.key': 'a key for tests',
  }
  broker = await startBroker({ directory: `${authority.directory}/data`, settings })
})

afterAll(async () => {
  await broker.stop()
  await Promise.all([authority.remove(), stranger.remove()])
})

const connect = (listener: Listener, options: ClientOptions, host = '127.0.0.1') =>
  Client.connect({ host, port: ports.get(listener)! }, options)

async function visit(listener: Listener, options: ClientOptions, host?: string): Promise<void> {
  const client = await connect(listener, options, host)
  try {
    expect((await client.request(metadata, metadataRequest([]))).brokers[0]!.port).toBe(ports.get(listener))
  } finally {
    client.close()
  }
}

test('a client connects with a certificate, with a password, and without the check of the name', async () => {
  const { key, cert } = authority.issue('alice')
  await visit('MUTUAL', { tls: { ca: Buffer.from(ca), key, cert } }, 'localhost')
  await visit('LOGIN', { tls: { ca }, sasl: alice })
  await visit('ELSEWHERE', { tls: { ca, checkHostName: false } })
})

test('a delegation token logs in with SCRAM', async () => {
  const client = await connect('LOGIN', { tls: { ca }, sasl: alice })
  const request = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: -1 }
  const { errorCode, tokenId, hmac } = await client.request(createDelegationToken, request)
  client.close()
  expect(errorCode).toBe(0)
  const password = Buffer.from(hmac).toString('base64')
  await visit('LOGIN', {
    tls: { ca },
    sasl: { mechanism: 'SCRAM-SHA-512', username: tokenId, password, isDelegationToken: true },
  })
})

test.each<[string, Listener, ClientOptions, string]>([
  ['an unknown authority', 'LOGIN', { tls: true }, 'is not from a trusted CA'],
  [
    'another authority',
    'ELSEWHERE',
    { tls: { ca: stranger.issuer.cert, checkHostName: false } },
    'is not from a trusted CA',
  ],
  ['another host', 'ELSEWHERE', { tls: { ca } }, 'is for DNS:elsewhere.test, not for 127.0.0.1'],
  [
    'a wrong password',
    'LOGIN',
    { tls: { ca }, sasl: { ...alice, password: 'planted' } },
    'as alice with PLAIN: check the user name and the password',
  ],
  [
    'an unknown user',
    'BRIEF',
    { sasl: { mechanism: 'SCRAM-SHA-256', username: 'nobody', password: 'planted' } },
    'check the user name and the password',
  ],
  [
    'another mechanism',
    'BRIEF',
    { sasl: { mechanism: 'OAUTHBEARER', token: async () => 'planted' } },
    'use PLAIN or SCRAM-SHA-256 or SCRAM-SHA-512',
  ],
  ['a needless login', 'OPEN', { sasl: alice }, 'the listener has no SASL'],
])('%s is an AuthenticationError that names the cause', async (_, listener, options, reason) => {
  const error = await visit(listener, options).catch((error) => error)
  expect(error).toBeInstanceOf(AuthenticationError)
  expect(error.message).toContain(reason)
  expect(error.message).not.toContain('planted')
})

test.each<[string, Listener, ClientOptions, RegExp]>([
  ['no TLS', 'LOGIN', {}, /requires? TLS \(security.protocol SSL or SASL_SSL\)/],
  ['no login', 'LOGIN', { tls: { ca } }, /may require a SASL login \(security.protocol SASL_SSL\)/],
  ['no certificate', 'MUTUAL', { tls: { ca } }, /client('s)? certificate/],
  ['needless TLS', 'OPEN', { tls: { ca } }, /the listener may have no TLS/],
])('a client with %s learns what the listener may want', async (_, listener, options, reason) => {
  await expect(visit(listener, options)).rejects.toThrow(reason)
})

test.each<[object, string]>([
  [{ tls: { ca: 'ca.pem' } }, 'pass the contents of the file'],
  [{ tls: { cert: '-----BEGIN CERTIFICATE-----' } }, 'both cert and key'],
  [{ tls: { verify: false } }, 'has no option verify'],
  [{ ssl: true }, 'has no option ssl'],
  [{ sasl: { ...alice, mechanism: 'plain' } }, 'sasl.mechanism must be PLAIN'],
  [{ sasl: { mechanism: 'PLAIN', username: 'alice' } }, 'needs a username and a password'],
  [{ sasl: { mechanism: 'OAUTHBEARER' } }, 'sasl.token must be'],
])('the options %j are refused', async (options, reason) => {
  await expect(connect('OPEN', options)).rejects.toThrow(reason)
})

test('a connection outlives its session, with requests in flight, which keep their order', async () => {
  const client = await connect('BRIEF', { sasl: alice })
  await client.request(metadata, metadataRequest(['idle'], true))
  const endMs = performance.now() + SESSION_MS * 1.2
  const order: number[] = []
  let sent = 0
  const keepFetching = async () => {
    while (performance.now() < endMs) {
      const turn = sent++
      await client.request(fetch, fetchRequest('idle', [[0, 0]], { maxWaitMs: 10 }))
      order.push(turn)
    }
  }
  await Promise.all([keepFetching(), keepFetching(), keepFetching()])
  client.close()
  expect(order).toEqual(Array.from({ length: sent }, (_, turn) => turn))
})
