// Where the token of an OAUTHBEARER login comes from: a token endpoint on loopback, a file, or the caller.
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { pathToFileURL } from 'node:url'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { realClock } from '../../../../src/base/lib/real-env.ts'
import { bearerTokenOf, TokenUnavailableError } from '../../../../src/base/sasl/client/bearer-token.ts'
import { saslExchange } from '../../../../src/base/sasl/client/exchange.ts'
import { removeDirectory, temporaryDirectory } from '../../../kit/directories.ts'

const directory = temporaryDirectory('tokens')
const requests: string[] = []
let respond: (response: ServerResponse) => void
const endpoint = createServer(async (request, response) => {
  requests.push(`${request.url} ${request.headers.authorization} ${await text(request)}`)
  respond(response)
})

beforeAll(() => once(endpoint.listen(0, '127.0.0.1'), 'listening'))
afterEach(() => {
  requests.length = 0
  vi.restoreAllMocks()
})
afterAll(async () => {
  endpoint.close().closeAllConnections()
  await removeDirectory(directory)
})

function newLogin(tokenUrl = `http://127.0.0.1:${(endpoint.address() as AddressInfo).port}/token?key=planted`) {
  return { mechanism: 'OAUTHBEARER', tokenUrl, clientId: 'shop', clientSecret: 'planted', scope: 'a b' } as const
}

const issue = (response: ServerResponse) =>
  response.end(JSON.stringify({ access_token: `token-${requests.length}`, expires_in: 100 }))

test('a token is shared, replaced before it expires, and kept while the endpoint fails', async () => {
  const login = newLogin()
  const at = (seconds: number) => {
    vi.spyOn(realClock, 'nowMs').mockReturnValue(seconds * 1000)
    return bearerTokenOf(login)
  }
  respond = issue
  expect(await Promise.all([at(0), at(0)])).toEqual(['token-1', 'token-1'])
  expect(requests).toEqual([`/token?key=planted Basic ${btoa('shop:planted')} grant_type=client_credentials&scope=a+b`])
  expect([await at(69), await at(71)]).toEqual(['token-1', 'token-2'])
  respond = (response) => response.writeHead(503).end()
  expect(await at(170)).toBe('token-2')
  await expect(at(172)).rejects.toThrow(TokenUnavailableError)
})

test('a token that the broker rejects is acknowledged, and not used again', async () => {
  const login = newLogin()
  respond = issue
  const exchange = saslExchange(login)
  expect(`${(await exchange.next()).value}`).toBe('n,,\x01auth=Bearer token-1\x01\x01')
  expect(`${(await exchange.next(Buffer.from('{"status":"invalid_token"}'))).value}`).toBe('\x01')
  await expect(exchange.next(Buffer.of())).rejects.toThrow('rejected the token')
  expect(await bearerTokenOf(login)).toBe('token-2')
})

test.each<[string, typeof respond, string]>([
  ['refuses', (response) => response.writeHead(401).end('{"error":"invalid_client"}'), 'status 401 (invalid_client)'],
  ['redirects', (response) => response.writeHead(307, { location: '/elsewhere' }).end(), 'status 307'],
  ['sends a page', (response) => response.end('<html>planted'), 'has no bearer token'],
  ['sends a separator', (response) => response.end('{"access_token":"planted\\u0001x=y"}'), 'has no bearer token'],
  ['sends too much', (response) => response.end('x'.repeat(300_000)), 'more than 262144 bytes'],
  ['stalls', (response) => response.write('{'), 'no response in 500 ms'],
])('an endpoint that %s gives an error without a secret', async (name, behavior, reason) => {
  respond = behavior
  const message = await bearerTokenOf(newLogin(), name === 'stalls' ? 500 : undefined).catch((error) => error.message)
  expect(message).toContain(reason)
  expect(message).not.toContain('planted')
  expect(requests).toHaveLength(1)
})

test('a file is read for each login, as an editor saves it', async () => {
  const file = join(directory, 'a token')
  const login = newLogin(pathToFileURL(file).href)
  await expect(bearerTokenOf(login)).rejects.toThrow(`the token file ${file} cannot be read: ENOENT`)
  for (const token of ['one', 'two']) {
    writeFileSync(file, `\ufeff${token}\r\n`)
    expect(await bearerTokenOf(login)).toBe(token)
  }
})
