// The server's side of a login, step by step, without sockets.
import { createHmac, generateKeyPairSync, randomBytes, sign } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, describe, expect, test } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { scramMechanism } from '../../../src/base/model/scram.ts'
import { type Login as ClientLogin, saslExchange } from '../../../src/base/sasl/client/exchange.ts'
import { hmacOf, keysOf, saltPassword, xor } from '../../../src/base/sasl/scram.ts'
import { parseScramCredential } from '../../../src/base/sasl/scram-credentials.ts'
import { JwtValidator, OUTAGE_MS_MAX } from '../../../src/base/sasl/server/jwt-validator.ts'
import { Login } from '../../../src/base/sasl/server/login.ts'
import { removeDirectory, temporaryDirectory } from '../../kit/directories.ts'
import { Random } from '../../kit/random.ts'
import { until } from '../../kit/until.ts'

const { None, SaslAuthenticationFailed, IllegalSaslState, UnsupportedSaslMechanism } = ErrorCode
const METADATA = 3
const HANDSHAKE = 17
const API_VERSIONS = 18
const AUTHENTICATE = 36
const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const
const NOW_MS = 1_800_000_000_000
const stored = ['SCRAM-SHA-256', 'SCRAM-SHA-512'].map((name) =>
  parseScramCredential(`${name}=[name=x,password=sécret]`, randomBytes),
)
const text = (bytes: Uint8Array) => Buffer.from(bytes).toString()

function server(reauthMs = 0) {
  const seen = { wallMs: NOW_MS, sleeps: [] as number[], failures: [] as string[] }
  const users = [
    ['alice', 'sécret'],
    ['bob', 'other'],
  ] as const
  const login = new Login({
    settings: {
      mechanisms: MECHANISMS.map((name) => ({ name, reauthMs, users, jwt: null })),
      frameBytesMax: 1000,
      failureDelayMs: 100,
    },
    credentials: {
      decoysOf: async () => ({ key: 'secret', iterations: [] }),
      scramKeysOf: async (user, { type }) => (['alice', 'a=b,c'].includes(user) ? stored[type - 1] : undefined),
      tokenOf: async (id, { type }) => ({
        ...stored[type - 1]!,
        identity: { principal: 'User:owner', expiresAtMs: NOW_MS + Number(id), isByToken: true },
      }),
      verifyJwt: async (token) =>
        token === 'good' ? { subject: 'alice', expiresAtMs: NOW_MS + 5000, keyId: 'key' } : { problem: 'it is bad' },
    },
    clock: { wallMs: () => seen.wallMs, sleep: async (ms) => void seen.sleeps.push(ms) },
    random: { bytes: randomBytes },
    onSuccess: () => undefined,
    onFailure: (_, { message }) => seen.failures.push(message),
  })
  const send = (token: string) => login.authenticate(Buffer.from(token))
  const run = async (client: ClientLogin) => {
    await login.handshake(client.mechanism, 1)
    const exchange = saslExchange(client)
    for (let step = await exchange.next(); ;) {
      const response = await login.authenticate(step.value!)
      if (response.errorCode === None) step = await exchange.next(response.authBytes)
      if (response.errorCode !== None || step.done) return response
    }
  }
  return { login, seen, send, run }
}

const alice = (mechanism: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512' = 'PLAIN', change = {}) => ({
  mechanism,
  username: 'alice',
  password: 'sécret',
  ...change,
})

describe('before its login a connection', () => {
  test('may send ApiVersions once, and again only after an unknown version', () => {
    const { login } = server()
    expect([false, false, true, true].map((isKnown) => login.admits(API_VERSIONS, isKnown, 20))).toEqual([
      true,
      true,
      true,
      false,
    ])
  })

  test('may send no other API, no token before the handshake, and no long frame', async () => {
    expect(
      [
        [METADATA, 20],
        [AUTHENTICATE, 20],
        [HANDSHAKE, 1001],
      ].map(([key, bytes]) => server().login.admits(key!, true, bytes!)),
    ).toEqual([false, false, false])
    const { login } = server()
    await login.handshake('PLAIN', 1)
    expect([AUTHENTICATE, METADATA, AUTHENTICATE].map((key) => login.admits(key, true, 20))).toEqual([
      true,
      false,
      false,
    ])
  })

  test.each(['plain', 'GSSAPI'])('is told the mechanisms if it names %s', async (name) => {
    const { login, seen } = server()
    expect(await login.handshake(name, 1)).toEqual({ errorCode: UnsupportedSaslMechanism, mechanisms: MECHANISMS })
    expect([login.hasFailed, seen.sleeps]).toEqual([true, [100]])
  })
})

describe.each(['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const)('%s', (mechanism) => {
  test('takes a UTF-8 password, and nothing more afterwards', async () => {
    const { login, run, send } = server()
    expect(await run(alice(mechanism))).toMatchObject({ errorCode: None, sessionLifetimeMs: 0 })
    expect([(await login.handshake(mechanism, 1)).errorCode, (await send('x')).errorCode]).toEqual([
      IllegalSaslState,
      IllegalSaslState,
    ])
    expect([login.result?.principal, login.admits(METADATA, true, 1e6)]).toEqual(['User:alice', true])
  })

  test('tells a wrong password and an unknown user the same, after the delay', async () => {
    const wrong = server()
    const unknown = server()
    const response = await wrong.run(alice(mechanism, { password: 'guess' }))
    expect(await unknown.run(alice(mechanism, { username: 'nobody' }))).toEqual(response)
    expect([response.errorCode, wrong.seen.sleeps, wrong.login.hasFailed, wrong.login.result]).toEqual([
      SaslAuthenticationFailed,
      [100],
      true,
      null,
    ])
    expect(wrong.seen.failures).not.toEqual(unknown.seen.failures)
  })
})

test('an authorization id must be empty or the user', async () => {
  const codeOf = async (mechanism: string, token: string) => {
    const { login, send } = server()
    await login.handshake(mechanism, 1)
    return (await send(token)).errorCode
  }
  const tokensOf = (id: string) => [
    codeOf('PLAIN', `${id}\0alice\0sécret`),
    codeOf('SCRAM-SHA-256', `n,a=${id},n=alice,r=abc`),
    codeOf('OAUTHBEARER', `n,a=${id},\x01auth=Bearer good\x01\x01`),
  ]
  expect(await Promise.all([...tokensOf('alice'), ...tokensOf('root')])).toEqual([
    None,
    None,
    None,
    ...Array(3).fill(SaslAuthenticationFailed),
  ])
})

describe('SCRAM', () => {
  const mechanism = scramMechanism('SCRAM-SHA-256')!
  async function codeWith(nonceOf: (nonce: string) => string, binding = 'biws') {
    const { login, send } = server()
    await login.handshake(mechanism.name, 1)
    const challenge = text((await send('n,,n=alice,r=abc')).authBytes)
    const { clientKey, storedKey } = keysOf(mechanism, await saltPassword(mechanism, 'sécret', stored[0]!.salt, 4096))
    const final = `c=${binding},r=${nonceOf(/^r=([^,]+)/.exec(challenge)![1]!)}`
    const proof = xor(clientKey, hmacOf(mechanism, storedKey, `n=alice,r=abc,${challenge},${final}`))
    return (await send(`${final},p=${proof.toString('base64')}`)).errorCode
  }

  test("takes its own nonce, or librdkafka's doubled one, and no other", async () => {
    const nonces = [(own: string) => own, (own: string) => `abc${own}`, (own: string) => `x${own}`, () => 'abc']
    expect(await Promise.all(nonces.map((each) => codeWith(each)))).toEqual([
      None,
      None,
      SaslAuthenticationFailed,
      SaslAuthenticationFailed,
    ])
    expect(await codeWith((own) => own, 'eSws')).toBe(SaslAuthenticationFailed)
  })

  test('unescapes names, and invents a stable salt for each unknown user', async () => {
    const { login, run } = server()
    await run(alice(mechanism.name, { username: 'a=b,c' }))
    expect(login.result?.principal).toBe('User:a=b,c')
    const saltOf = async (user: string) => {
      const { login, send } = server()
      await login.handshake(mechanism.name, 1)
      return /,s=(.*),i=4096$/.exec(text((await send(`n,,n=${user},r=abc`)).authBytes))![1]
    }
    expect(new Set(await Promise.all(['eve', 'eve', 'mallory'].map(saltOf))).size).toBe(2)
  })

  test('a delegation token logs in as its owner until it expires', async () => {
    const valid = server()
    const expired = server()
    expect(await valid.run(alice(mechanism.name, { username: '7000', isDelegationToken: true }))).toMatchObject({
      sessionLifetimeMs: 7000,
    })
    expect(valid.login.result).toMatchObject({ principal: 'User:owner', isByToken: true })
    expect(await expired.run(alice(mechanism.name, { username: '-1', isDelegationToken: true }))).toMatchObject({
      errorCode: SaslAuthenticationFailed,
    })
  })
})

test('a bad bearer token gets its error as a challenge, and fails whatever follows', async () => {
  for (const next of ['\x01', 'n,,\x01auth=Bearer good\x01\x01']) {
    const { login, send } = server()
    await login.handshake('OAUTHBEARER', 1)
    const { errorCode, authBytes } = await send('n,,\x01auth=Bearer bad\x01\x01')
    expect([errorCode, text(authBytes), (await send(next)).errorCode]).toEqual([
      None,
      '{"status":"invalid_token"}',
      SaslAuthenticationFailed,
    ])
  }
})

describe('re-authentication', () => {
  test.each([
    [0, 5000],
    [3000, 3000],
    [9000, 5000],
  ])('with a limit of %i ms a token of 5 s gives a session of %i ms', async (limit, expected) => {
    expect((await server(limit).run({ mechanism: 'OAUTHBEARER', token: 'good' })).sessionLifetimeMs).toBe(expected)
  })

  test('after the session only a handshake passes, which renews it, once a second', async () => {
    const { login, seen, run } = server(3000)
    await run(alice())
    seen.wallMs += 3001
    expect(login.admits(HANDSHAKE, true, 20)).toBe(true)
    await run(alice())
    expect([login.admits(METADATA, true, 20), (await login.handshake('PLAIN', 1)).errorCode]).toEqual([
      true,
      IllegalSaslState,
    ])
    seen.wallMs += 3001
    expect([login.admits(METADATA, true, 20), login.admits(HANDSHAKE, true, 20)]).toEqual([false, false])
  })

  test.each([alice('PLAIN', { username: 'bob', password: 'other' }), alice('SCRAM-SHA-256')])(
    'keeps principal and mechanism',
    async (other) => {
      const { login, run } = server(3000)
      await run(alice())
      expect([(await run(other)).errorCode, login.hasFailed]).toEqual([SaslAuthenticationFailed, true])
    },
  )
})

test('mutated tokens log nobody else in, and never throw', async () => {
  const seed = Number(process.env.SEED ?? 1)
  const random = new Random(seed)
  const valid = [
    '\0alice\0sécret',
    'n,,n=alice,r=abc,tokenauth=false',
    'c=biws,r=abc,p=AAAA',
    'n,a=alice,\x01auth=Bearer good\x01k=v\x01\x01',
  ]
  const pieces = [
    '\0',
    '\x01',
    ',',
    '=',
    '=2C',
    '=3',
    ',p=',
    'n=',
    'r=',
    '\n',
    '\ud800',
    ' '.repeat(5000),
    ',p='.repeat(2000),
  ]
  const mutated = () => {
    let token = random.oneOf(valid)
    for (let edits = random.below(4); edits > 0; edits--) {
      const at = random.below(token.length + 1)
      token =
        token.slice(0, at) + (random.below(2) === 0 ? random.oneOf(pieces) : '') + token.slice(at + random.below(3))
    }
    return token
  }
  for (let i = 0; i < Number(process.env.FUZZ_RUNS ?? 5000); i++) {
    const { login, send } = server()
    const mechanism = random.oneOf(MECHANISMS)
    await login.handshake(mechanism, random.below(2))
    for (let step = 0; step < 2 && !login.isComplete && !login.hasFailed; step++) await send(mutated())
    expect(login.isComplete || login.hasFailed, `seed ${seed}, run ${i}`).toBe(true)
    if (login.isComplete)
      expect([login.result!.principal, mechanism.startsWith('SCRAM')], `seed ${seed}, run ${i}`).toEqual([
        'User:alice',
        false,
      ])
  }
})

describe('bearer tokens', () => {
  const directory = temporaryDirectory('jwks')
  afterAll(() => removeDirectory(directory))
  const keys = {
    old: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
    new: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  }
  const publish = (...ids: (keyof typeof keys)[]) =>
    writeFileSync(
      join(directory, 'jwks'),
      JSON.stringify({ keys: ids.map((kid) => ({ ...keys[kid].publicKey.export({ format: 'jwk' }), kid })) }),
    )
  const now = NOW_MS / 1000
  const unsigned = (header: object, change: object = {}) =>
    [header, { sub: 'alice', iss: 'idp', aud: 'kafka', iat: now, exp: now + 60, ...change }]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.')
  const jwt = (change: object = {}, kid = 'old', key = keys.old) => {
    const signed = unsigned({ alg: 'ES256', kid }, change)
    return `${signed}.${sign('sha256', Buffer.from(signed), { key: key.privateKey, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`
  }
  function validator() {
    publish('old')
    const time = { ms: 0 }
    const settings = {
      jwksUrl: pathToFileURL(join(directory, 'jwks')).href,
      refreshMs: 3_600_000,
      issuer: 'idp',
      audiences: ['kafka'],
      subjectClaim: 'sub',
      clockSkewSeconds: 30,
    }
    const problems: string[] = []
    const timers: { ms: number; fire(): void }[] = []
    const sleep = (ms: number) => new Promise<void>((fire) => timers.push({ ms, fire }))
    const clock = { nowMs: () => time.ms, wallMs: () => NOW_MS, sleep }
    const events = { onProblem: (what: string) => problems.push(what), onWithdrawn() {} }
    return { time, timers, problems, tokens: new JwtValidator(settings, clock, events) }
  }

  test('need a signature of the provider, its issuer, our audience, exp, iat and sub', async () => {
    const { tokens } = validator()
    expect(await tokens.verify(jwt())).toEqual({
      subject: 'alice',
      expiresAtMs: NOW_MS + 60_000,
      keyId: expect.any(String),
    })
    expect(await tokens.verify(jwt({ exp: now - 20 }))).toHaveProperty('subject')
    const shared = unsigned({ alg: 'HS256', kid: 'old' })
    const secret = keys.old.publicKey.export({ type: 'spki', format: 'pem' })
    const bad = [
      `${unsigned({ alg: 'none' })}.`,
      `${shared}.${createHmac('sha256', secret).update(shared).digest('base64url')}`,
      jwt({}, 'old', keys.new),
      ...[{ iss: 'other' }, { aud: 'other' }, { exp: now - 31 }, { nbf: now + 31 }, { sub: ' ' }, { sub: 7 }].map(
        (change) => jwt(change),
      ),
      ...['iss', 'aud', 'exp', 'iat', 'sub'].map((claim) => jwt({ [claim]: undefined })),
      'a.b.c',
    ]
    for (const [i, token] of bad.entries()) expect(await tokens.verify(token), `${i}`).toHaveProperty('problem')
  })

  test('each key that fits the header is tried, and the claims are checked all the same', async () => {
    const { tokens } = validator()
    const listed = [keys.new, keys.old, keys.old].map(({ publicKey }) => ({
      ...publicKey.export({ format: 'jwk' }),
      kid: 'old',
    }))
    writeFileSync(join(directory, 'jwks'), JSON.stringify({ keys: listed }))
    for (const key of [keys.old, keys.new])
      expect(await tokens.verify(jwt({}, 'old', key))).toHaveProperty('subject', 'alice')
    const stranger = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    expect([await tokens.verify(jwt({}, 'old', stranger)), await tokens.verify(jwt({ aud: 'other' }))]).toEqual([
      { problem: expect.stringContaining('signature verification failed') },
      { problem: expect.stringContaining('"aud"') },
    ])
  })

  test('keys are fetched on a timer, more often while that fails, and expire after a long outage', async () => {
    const { tokens, time, timers } = validator()
    const fire = async () => {
      const { length } = timers
      timers.at(-1)!.fire()
      await until(() => timers.length > length)
    }
    void tokens.follow()
    await until(() => timers.length > 0)
    publish('new')
    await fire()
    expect(await tokens.verify(jwt())).toHaveProperty('problem')
    writeFileSync(join(directory, 'jwks'), 'down')
    await fire()
    await fire()
    expect(timers.map(({ ms }) => ms)).toEqual([3_600_000, 3_600_000, 1000, 2000])
    time.ms += 3_600_000 + OUTAGE_MS_MAX - 1
    expect(await tokens.verify(jwt({}, 'new', keys.new))).toHaveProperty('subject')
    time.ms += 1
    expect(await tokens.verify(jwt({}, 'new', keys.new))).toHaveProperty('problem')
    publish('old')
    await fire()
    expect(await tokens.verify(jwt())).toHaveProperty('subject')
  })

  test('an unknown key id refreshes the keys, once a minute, and keys outlive a provider that fails', async () => {
    const { tokens, time, problems } = validator()
    const signedByNew = jwt({}, 'new', keys.new)
    expect(await tokens.verify(signedByNew)).toHaveProperty('problem')
    publish('old', 'new')
    expect(await tokens.verify(signedByNew)).toHaveProperty('problem')
    time.ms += 60_000
    expect(await tokens.verify(signedByNew)).toHaveProperty('subject')
    writeFileSync(join(directory, 'jwks'), 'a secret')
    await tokens.refresh()
    expect([await tokens.verify(jwt()), problems]).toMatchObject([
      { subject: 'alice' },
      [expect.stringMatching(/no JSON object$/)],
    ])
  })
})
