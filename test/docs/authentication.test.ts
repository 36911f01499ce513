// Starts a broker with each example of docs/authentication.md, and connects the command with the example's
// client.properties.
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { copyFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { SignJWT } from 'jose'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parseProperties } from '../../src/base/config/properties.ts'
import { millrace } from '../apps/cli/millrace.ts'
import { startBroker } from '../kit/broker-process.ts'
import { AUTHORIZER_SETTINGS, TestAuthority } from '../kit/certificates.ts'
import { freePort } from '../kit/ports.ts'
import { Page, parseBlocks } from './manual.ts'

const PAGE = 'docs/authentication.md'
const page = new Page(PAGE)
const authority = new TestAuthority()
const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const issuerUrl = () => `http://127.0.0.1:${(issuer.address() as AddressInfo).port}`

const issuer = createServer(async ({ url, headers }, response) => {
  if (url === '/keys')
    return response.end(JSON.stringify({ keys: [{ ...publicKey.export({ format: 'jwk' }), kid: 'one' }] }))
  if (headers.authorization !== `Basic ${btoa('alice:alice-secret')}`) return response.writeHead(401).end()
  const claims = new SignJWT({ sub: 'alice', iss: issuerUrl(), aud: 'millrace' }).setIssuedAt().setExpirationTime('5m')
  const token = await claims.setProtectedHeader({ alg: 'ES256', kid: 'one' }).sign(privateKey)
  return response.end(JSON.stringify({ access_token: token }))
})

beforeAll(async () => {
  await once(issuer.listen(0, '127.0.0.1'), 'listening')
  copyFileSync(authority.truststore, join(authority.directory, 'ca.pem'))
  copyFileSync(authority.issue('node').keystore, join(authority.directory, 'node.pem'))
  copyFileSync(authority.issue('CN=alice,O=Example').keystore, join(authority.directory, 'alice.pem'))
  vi.stubEnv('ALICE_PASSWORD', 'alice-secret')
})

afterAll(async () => {
  vi.unstubAllEnvs()
  issuer.close().closeAllConnections()
  await authority.remove()
})

const examples = new Set(parseBlocks(PAGE).flatMap(({ heading }) => (heading === 'TLS' ? [] : [heading])))

test.each([...examples])('with the example of %s, the client is User:alice', async (heading) => {
  const port = await freePort()
  const openPort = await freePort()
  const [ofBroker, ofClient] = [0, 1].map((nth) =>
    [...page.lines('TLS', nth), ...page.lines(heading, nth)]
      .join('\n')
      .replaceAll('/etc/millrace', authority.directory)
      .replaceAll('node-1:9092', `127.0.0.1:${port}`)
      .replaceAll('https://login.example.com', issuerUrl()),
  )
  const settings = Object.fromEntries(parseProperties(ofBroker!).map(({ key, value }) => [key, value]))
  // SCRAM's first user needs another way in.
  const isScram = heading === 'SCRAM'
  if (isScram) settings.listeners += `,PLAINTEXT://127.0.0.1:${openPort}`
  const superUsers = isScram ? 'User:ANONYMOUS;User:alice' : 'User:alice'
  const broker = await startBroker({
    directory: join(authority.directory, `${port}`),
    settings: { ...settings, ...AUTHORIZER_SETTINGS, 'super.users': superUsers, 'millrace.journal.bytes': 16 << 20 },
  })
  try {
    if (isScram) await millrace('user add alice', `127.0.0.1:${openPort}`, { input: ['alice-secret'] })
    expect(await millrace(`acl list --json --command-config ${authority.write(ofClient!)}`)).toEqual(['exit 0', '[]'])
  } finally {
    await broker.kill()
  }
})
